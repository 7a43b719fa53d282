package dashboard

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"sync"
	"time"

	"paceline/resources/host/clock"
)

// pageCache shares rendered pages between a user's windows.
type pageCache struct {
	mu      sync.Mutex
	version uint64 // of the feed's snapshot
	made    map[string]*cachedPage
}

// cachedPage is a recorded response. It may be read once done is closed.
type cachedPage struct {
	*httptest.ResponseRecorder
	at   time.Time
	done chan struct{}
}

// cached renders a page once per cluster state: after a change, all windows request it.
func (s *Server) cached(f sessionHandler) sessionHandler {
	return func(w http.ResponseWriter, r *http.Request, p *session) {
		version := p.feed.version()
		if version == 0 {
			f(w, r, p)
			return
		}
		a, mine := p.feed.cache.find(r.URL.RequestURI(), version, time.Now())
		if mine {
			func() {
				defer close(a.done) // even after a panic
				f(a, r, p)
			}()
		}
		if !clock.Wait(r.Context(), a.done) {
			return
		}
		maps.Copy(w.Header(), a.Header())
		w.WriteHeader(a.Code)
		_, _ = w.Write(a.Body.Bytes())
	}
}

// find returns the entry for a path, and whether the caller must render it.
func (a *pageCache) find(path string, version uint64, now time.Time) (*cachedPage, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.made == nil || a.version != version || len(a.made) > cacheMax {
		a.made, a.version = map[string]*cachedPage{}, version
	}
	if known := a.made[path]; known != nil && now.Sub(known.at) < cacheTTL {
		return known, false
	}
	x := &cachedPage{httptest.NewRecorder(), now, make(chan struct{})}
	a.made[path] = x
	return x, true
}
