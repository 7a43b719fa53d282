package membership

import (
	"maps"
	"strconv"
	"sync"
	"time"

	"paceline/agent/sys/lists"

	"github.com/hashicorp/serf/serf"
)

// Tags that a member carries through the gossip.
const (
	tagID          = "id"
	tagIncarnation = "inc"
	tagBoot        = "boot"
	tagPeerPort    = "pp"
	tagRole        = "role"
	tagVersion     = "ver"
	tagLogFormat   = "fmt"
	tagLineage     = "lin"
	tagLinks       = "links"
	tagPatient     = "nt" // tells 852a561 that this node knows node-timeout
	// tagLeaving is set by a member that is about to leave. Serf alone would take an old leave message of an earlier
	// incarnation for the reason of a crash; tags belong to one incarnation.
	tagLeaving = "leaving"
)

// table turns serf's events into views.
type table struct {
	mu      sync.Mutex // never held while calling into serf: serf calls the guard with its own locks held
	members map[string]entry
	newest  View
	news    bool      // the members differ from it
	views   chan View // capacity 1, latest wins
	// exited reports whether the daemon of a member that was alive until now has exited on a running machine; it may be nil.
	exited func(Member) bool
}

// entry is a member, and whether it announced that it leaves.
type entry struct {
	Member
	leaving bool
}

func newTable() *table {
	return &table{members: map[string]entry{}, views: make(chan View, 1)}
}

// apply takes an event in, for the next view. It returns the members that changed.
func (t *table) apply(e serf.MemberEvent, now time.Time) []Member {
	t.mu.Lock()
	defer t.mu.Unlock()
	var changed []Member
	for _, m := range e.Members {
		old, known := t.members[m.Name]
		if e.Type == serf.EventMemberReap {
			// Only those that left: a failed member stays until Forget.
			if known {
				t.drop(old.Member)
				changed = append(changed, old.Member)
			}
			continue
		}
		next := fromSerf(m)
		switch e.Type {
		case serf.EventMemberJoin, serf.EventMemberUpdate:
			next.Status = Alive
		case serf.EventMemberLeave:
			next.Status = Left
			if !next.leaving {
				next.Status = Failed
			}
		case serf.EventMemberFailed:
			next.Status = Failed
		default:
			continue
		}
		next.Since = now
		if known && old.Status == next.Status && old.Incarnation == next.Incarnation {
			next.Since, next.Refused = old.Since, old.Refused
		} else if next.Status == Failed && old.Status == Alive && t.exited != nil {
			next.Refused = t.exited(old.Member)
		}
		t.members[m.Name] = next
		if !known || old.Member != next.Member {
			changed = append(changed, next.Member)
		}
	}
	t.news = t.news || len(changed) > 0
	return changed
}

// show publishes a view if anything changed since the last, and returns how many members that has; else 0.
func (t *table) show() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.news {
		return 0
	}
	t.publish()
	return len(t.newest.Members)
}

// forget takes a member that is not alive out.
func (t *table) forget(name string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	e, ok := t.members[name]
	if !ok || e.Status == Alive {
		return false
	}
	t.drop(e.Member)
	t.publish()
	return true
}

// drop takes a member out that is gone, with the names that its machine had before. The caller holds the lock.
func (t *table) drop(gone Member) {
	maps.DeleteFunc(t.members, func(name string, e entry) bool {
		return name == gone.Name || gone.ID != "" && e.ID == gone.ID && e.Status != Alive
	})
}

// publish makes the next view the one to be read. The caller holds the lock.
func (t *table) publish() {
	v := t.next()
	t.newest, t.news = v, false
	select {
	case <-t.views: // nobody took the last one: it is out of date
	default:
	}
	t.views <- v // has room: only publish sends, under the lock
}

func (t *table) view() View {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.newest
}

func (t *table) next() View {
	v := View{Seq: t.newest.Seq + 1, Members: make([]Member, 0, len(t.members))}
	names := make(map[string]int, len(t.members)) // by ID: how many it has
	for _, e := range t.members {
		names[e.ID]++
	}
	for _, name := range lists.SortedKeys(t.members) {
		if m := t.members[name].Member; names[m.ID] == 1 || !t.renamed(m) {
			v.Members = append(v.Members, m)
		}
	}
	return v
}

// renamed says whether a machine is known by another name since: its ID is who it is, and the gossip keeps the old name for a while.
func (t *table) renamed(m Member) bool {
	for _, o := range t.members {
		if o.ID == "" || o.ID != m.ID || o.Name == m.Name {
			continue
		}
		if here, there := m.Status == Alive, o.Status == Alive; here != there {
			if there {
				return true
			}
		} else if o.Since.After(m.Since) || o.Since.Equal(m.Since) && o.Name > m.Name {
			return true
		}
	}
	return false
}

// fromSerf reads a member without its status.
func fromSerf(m serf.Member) entry {
	peerPort, _ := strconv.Atoi(m.Tags[tagPeerPort])
	logFormat, _ := strconv.Atoi(m.Tags[tagLogFormat]) // older releases announce none
	lineage, _ := strconv.ParseUint(m.Tags[tagLineage], 10, 64)
	return entry{
		Member: Member{
			Name: m.Name, ID: m.Tags[tagID], Incarnation: m.Tags[tagIncarnation], Boot: m.Tags[tagBoot],
			Addr: m.Addr.String(), Port: int(m.Port), PeerPort: peerPort,
			Links: m.Tags[tagLinks], Role: m.Tags[tagRole], Version: m.Tags[tagVersion], LogFormat: logFormat, Lineage: lineage,
			Standing: m.Tags[tagStanding],
		},
		leaving: m.Tags[tagLeaving] != "",
	}
}
