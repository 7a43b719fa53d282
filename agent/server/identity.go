package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/user"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"paceline/agent/api"
	"paceline/agent/server/access"
	"paceline/agent/sys/lists"
	"paceline/resources/host/statefile"
)

// identity is who asks.
type identity struct {
	caller
	user      string // for people: "alice@node2"
	allowed   bool
	refusal   string // why not allowed
	forwarded string // name of the node that forwarded the request; empty for the socket
	// remoteNode is the remote node on which the request was made.
	remoteNode string
}

type identityKey struct{}

func identityOf(ctx context.Context) identity {
	id, _ := ctx.Value(identityKey{}).(identity)
	return id
}

func withIdentity(ctx context.Context, id identity) context.Context {
	return context.WithValue(ctx, identityKey{}, id)
}

// Headers between nodes. They count only on connections whose certificate the cluster's key has signed.
const (
	headerUser      = "Paceline-User"
	headerForwarded = "Paceline-Forwarded"
	headerCaller    = "Paceline-Caller"
	headerCommitted = "Paceline-Committed" // in a response: the request must not be repeated
)

// ListenUnix makes the socket of a daemon: mode 0660, of the group that may use it, replacing one that a dead daemon left.
// It refuses if a living daemon answers there.
func (s *Server) ListenUnix(path string) (net.Listener, error) {
	if c, err := net.DialTimeout("unix", path, time.Second); err == nil {
		c.Close()
		return nil, fmt.Errorf("listen on %s: another daemon is already listening", path)
	}
	if err := statefile.Remove(path); err != nil {
		return nil, fmt.Errorf("remove the old socket: %w", err)
	}
	l, err := net.Listen("unix", path)
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(path, 0o660); err != nil {
		l.Close()
		return nil, err
	}
	if g, err := user.LookupGroup(s.Group); err == nil {
		if gid, err := strconv.Atoi(g.Gid); err == nil {
			if err := os.Chown(path, -1, gid); err != nil {
				s.Logger.Warn("the control socket is accessible to root only", "group", s.Group, "cause", err)
			}
		}
	}
	return l, nil
}

// ServeUnix answers requests on the socket until ctx ends, then waits briefly for those under way. It returns nil then.
func (s *Server) ServeUnix(ctx context.Context, l net.Listener) error {
	srv := httpServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id := identityOf(r.Context())
		if !id.allowed {
			writeError(w, api.Errorf(api.CodeForbidden, "access the cluster", "%s", id.refusal).
				WithHint("run the command as root, or ask to be added to group %s", s.Group))
			return
		}
		if by := r.Header.Get(api.HeaderProgram); by != "" && id.Super {
			id.user = api.ProgramOn(by, s.node(r.Context()))
			r = r.WithContext(withIdentity(r.Context(), id))
		}
		s.mux.ServeHTTP(w, r)
	}))
	srv.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		return withIdentity(ctx, s.peerOf(c))
	}
	return serveUntil(ctx, srv, l)
}

// PeerHandler answers requests of other nodes. The caller guarantees that only nodes of this cluster reach it.
func (s *Server) PeerHandler() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		from := r.Header.Get(headerForwarded)
		who := r.Header.Get(headerUser)
		if from == "" || who == "" {
			writeError(w, api.Errorf(api.CodeForbidden, "access the cluster", "the request does not identify its user"))
			return
		}
		if r.Method == http.MethodPost && r.URL.Path == nodeLogsPath {
			s.serveLogToMember(w, r)
			return
		}
		id := identity{user: who, allowed: true, forwarded: from}
		if err := json.Unmarshal([]byte(r.Header.Get(headerCaller)), &id.caller); err != nil {
			writeError(w, api.Errorf(api.CodeForbidden, "access the cluster", "the request does not identify its user: %v", err))
			return
		}
		s.mux.ServeHTTP(w, r.WithContext(withIdentity(r.Context(), id)))
	})
}

func httpServer(h http.Handler) *http.Server {
	return &http.Server{
		Handler:           h,
		ReadHeaderTimeout: 5 * time.Second,
		ReadTimeout:       api.RequestMax, // of the request itself, not of its answer
		IdleTimeout:       2 * time.Minute,
		MaxHeaderBytes:    64 << 10,
	}
}

func serveUntil(ctx context.Context, srv *http.Server, l net.Listener) error {
	done := make(chan error, 1)
	base, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	srv.BaseContext = func(net.Listener) context.Context { return base }
	go func() { done <- srv.Serve(l) }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	}
	// Streams and waits end with the base context; short requests may finish their reply.
	cancel()
	grace, stop := context.WithTimeout(context.Background(), time.Second)
	defer stop()
	if srv.Shutdown(grace) != nil {
		srv.Close()
	}
	<-done
	return nil
}

// peerOf asks the kernel who is at the other end of a connection to the socket.
func (s *Server) peerOf(c net.Conn) identity {
	uc, ok := c.(*net.UnixConn)
	if !ok {
		return identity{refusal: "the connection has no peer credentials"}
	}
	raw, err := uc.SyscallConn()
	if err != nil {
		return identity{refusal: err.Error()}
	}
	var cred *unix.Ucred
	var cerr error
	if err := raw.Control(func(fd uintptr) {
		cred, cerr = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED)
	}); err != nil || cerr != nil {
		return identity{refusal: fmt.Sprintf("read peer credentials: %v", errors.Join(err, cerr))}
	}
	uid := fmt.Sprint(cred.Uid)
	name := "uid " + uid
	u, err := user.LookupId(uid)
	if err == nil {
		name = u.Username
	}
	id := identity{user: name, caller: caller{User: access.User{Name: name}, UID: int(cred.Uid), PID: int(cred.Pid)}}
	if node := s.node(context.Background()); node != "" {
		id.user += "@" + node // where the command was typed
	}
	// The daemon's own user is as good as root: it could do by itself whatever it is asked for.
	id.Super = cred.Uid == 0 || int(cred.Uid) == os.Getuid()
	id.Groups = groupsOf(cred, u)
	if id.allowed = id.Super || slices.Contains(id.Groups, s.Group); !id.allowed {
		id.refusal = fmt.Sprintf("user %s is neither root nor in group %s", name, s.Group)
	}
	return id
}

// groupsOf lists the names of the groups of who is at the other end: the one of the process, and those of the user.
func groupsOf(cred *unix.Ucred, u *user.User) []string {
	gids := []string{strconv.Itoa(int(cred.Gid))}
	if u != nil {
		if more, err := u.GroupIds(); err == nil {
			gids = append(gids, more...)
		}
	}
	var out []string
	for _, gid := range gids {
		if g, err := user.LookupGroupId(gid); err == nil {
			out = lists.AppendNew(out, g.Name)
		}
	}
	return out
}
