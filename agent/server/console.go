package server

import (
	"context"
	"io"
	"net/http"
	"time"

	"paceline/agent/api"
)

// Consoles gives access to the consoles of this node's virtual machines. Both methods return CodeNotFound if the VM is not running.
type Consoles interface {
	// Console copies the VM's output to w until the VM or ctx ends. The first write is immediate and may be empty.
	Console(ctx context.Context, resource string, w io.Writer) error
	TypeOnConsole(ctx context.Context, resource string, keys []byte) error
}

// proxyToNode forwards a request to the node that it names and streams the response back. It returns false if that is this node.
func (s *handler) proxyToNode(ctx context.Context, q *request) (bool, error) {
	route, err := s.namedNode(ctx, q)
	if route.Local || err != nil {
		return !route.Local, err
	}
	resp, err := s.sendChecked(ctx, route, q.who, q.Method, q.URL.RequestURI(), q.body)
	if err != nil {
		return true, err
	}
	defer resp.Body.Close()
	w := flushWriter{q.w}
	_, _ = w.Write(nil)          // sends the headers immediately
	_, _ = io.Copy(w, resp.Body) // either side may end the stream
	return true, nil
}

func (s *handler) console(ctx context.Context, q *request) (any, error) {
	q.w.Header().Set("Content-Type", "application/octet-stream")
	if forwarded, err := s.proxyToNode(ctx, q); forwarded {
		return nil, err
	}
	if err := s.Consoles.Console(ctx, q.PathValue("resource"), flushWriter{q.w}); err != nil && ctx.Err() == nil {
		return nil, err
	}
	return nil, nil
}

func (s *handler) typeOnConsole(ctx context.Context, q *request) (any, error) {
	ctx, cancel := context.WithTimeout(ctx, api.RequestMax)
	defer cancel()
	if forwarded, err := s.proxyToNode(ctx, q); forwarded {
		return nil, err
	}
	return nil, s.Consoles.TypeOnConsole(ctx, q.PathValue("resource"), q.body)
}

// flushWriter flushes after every write. A client that stops reading ends the request.
type flushWriter struct{ w http.ResponseWriter }

func (p flushWriter) Write(b []byte) (int, error) {
	control := http.NewResponseController(p.w)
	_ = control.SetWriteDeadline(time.Now().Add(api.RequestMax)) // not every transport supports deadlines
	n, err := p.w.Write(b)
	_ = control.Flush()                       // after an error, the next write fails
	_ = control.SetWriteDeadline(time.Time{}) // with HTTP/2, it would also end an idle stream
	return n, err
}
