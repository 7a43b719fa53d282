package dashboard

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"paceline/agent/api"
	"paceline/resources/host/clock"
	"paceline/resources/host/watch"
)

// feed is the cluster watch that a session's pages share. It runs while one of them is open, and keeps the last status.
type feed struct {
	ctx context.Context
	api *api.Client

	mu      sync.Mutex
	stop    context.CancelFunc // of the watch; nil while none runs
	readers int
	owners  int // sessions with the same token
	closed  bool
	last    snapshot
	parts   []part // of last, as made for version made
	made    uint64
	texts   map[cursor][]byte // encoded updates, shared by pages
	changed watch.Signal      // last changed

	cache   pageCache
	details detailCache
}

// snapshot is a feed's latest state.
type snapshot struct {
	version uint64
	status  *api.Status // nil until the first came
	details details
	lost    error     // why updates have stopped; nil while connected
	since   time.Time // of lost
	ended   bool      // access has ended
}

// part is a piece of a page that is sent when it changes.
type part struct {
	ID      string `json:"id"`
	HTML    string `json:"html"`
	version uint64 // of the last change
}

// cursor is the version that a page has, and the parts that it wants.
type cursor struct {
	version uint64
	all     bool // else the head alone
}

// update is the event that a page receives after a change.
type update struct {
	Version uint64 `json:"version"`
	Beat    int64  `json:"beat"` // maximum time until the next event, in milliseconds
	Ended   bool   `json:"ended,omitempty"`
	Parts   []part `json:"parts"`
}

func newFeed(ctx context.Context, c *api.Client) *feed {
	return &feed{ctx: ctx, api: c, owners: 1}
}

// open starts the watch if needed. The caller must call release.
func (f *feed) open() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.readers++
	if f.stop == nil && !f.closed {
		ctx, cancel := context.WithCancel(f.ctx)
		f.stop = cancel
		go f.watch(ctx)
	}
}

func (f *feed) release() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.readers--; f.readers == 0 && f.stop != nil {
		f.stop()
		f.stop = nil
	}
}

// share adds an owner, unless the feed has ended.
func (f *feed) share() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed || f.last.ended {
		return false
	}
	f.owners++
	return true
}

// close removes an owner. The last one ends the feed and its open pages.
func (f *feed) close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.owners--; f.owners > 0 {
		return
	}
	f.closed = true
	if f.stop != nil {
		f.stop()
		f.stop = nil
	}
	f.put(func(s *snapshot) { s.ended, s.lost = true, errors.New("the session has ended") })
}

// put modifies the snapshot. f.mu must be held.
func (f *feed) put(set func(*snapshot)) {
	set(&f.last)
	f.last.version++
	f.changed.Notify()
}

// watch follows the cluster until ctx ends or access is denied. It reconnects after other errors.
func (f *feed) watch(ctx context.Context) {
	for ctx.Err() == nil {
		var failed error
		for st, err := range f.api.Watch(ctx) {
			if err != nil {
				failed = err
				break
			}
			d := f.details.load(ctx, f.api, st)
			f.putIfActive(ctx, func(s *snapshot) { s.status, s.details, s.lost = st, d, nil })
			clock.Sleep(ctx, renderPause) // rate-limits rendering
		}
		f.putIfActive(ctx, func(s *snapshot) {
			if s.lost == nil {
				s.since = time.Now()
			}
			s.lost, s.ended = failed, forbidden(failed)
		})
		if forbidden(failed) {
			return
		}
		clock.Sleep(ctx, watchPause)
	}
}

// putIfActive is put with locking, unless the watch has been canceled.
func (f *feed) putIfActive(ctx context.Context, set func(*snapshot)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if ctx.Err() == nil {
		f.put(set)
	}
}

func forbidden(err error) bool {
	return errors.Is(err, &api.Error{Code: api.CodeForbidden})
}

// next waits for a page's next update, and returns it with its version.
func (f *feed) next(ctx context.Context, has cursor, base string) (version uint64, text []byte, ended bool) {
	for {
		f.mu.Lock()
		if f.last.version > has.version {
			defer f.mu.Unlock()
			return f.last.version, f.encodeUpdate(has, base), f.last.ended
		}
		changed := f.changed.Next()
		f.mu.Unlock()
		if !clock.Wait(ctx, changed) {
			return 0, nil, false
		}
	}
}

// encodeUpdate encodes an update once for all pages with the same cursor. f.mu must be held.
func (f *feed) encodeUpdate(has cursor, base string) []byte {
	if f.made != f.last.version {
		f.parts, f.made, f.texts = partsOf(f.parts, f.last, base), f.last.version, map[cursor][]byte{}
	}
	if text := f.texts[has]; text != nil {
		return text
	}
	n := update{Version: f.last.version, Beat: heartbeat.Milliseconds(), Ended: f.last.ended, Parts: []part{}} // the script needs a list, not null
	for _, p := range f.parts {
		if p.version > has.version && (has.all || p.ID == "head") {
			n.Parts = append(n.Parts, p)
		}
	}
	text, err := json.Marshal(n)
	if err != nil {
		panic(err) // it holds only strings and numbers
	}
	f.texts[has] = text
	return text
}

// version returns the snapshot's version; 0 if the watch is stopped or disconnected.
func (f *feed) version() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.stop == nil || f.last.lost != nil {
		return 0
	}
	return f.last.version
}

// current returns the watch's snapshot, or fetches the status if there is none.
func (f *feed) current(ctx context.Context) snapshot {
	f.mu.Lock()
	last, live := f.last, f.stop != nil && f.last.status != nil
	f.mu.Unlock()
	if live {
		return last
	}
	st, err := f.api.Status(ctx)
	if err != nil {
		return snapshot{lost: err, since: time.Now(), ended: forbidden(err)}
	}
	return snapshot{status: st, details: f.details.load(ctx, f.api, st)}
}
