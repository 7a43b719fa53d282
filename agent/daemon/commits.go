package daemon

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/server/status"
	"paceline/agent/store"
)

// commitChanges remembers what each commit changed. Every status shows the last one, and comparing two large configurations
// costs more than the rest of the status.
type commitChanges struct {
	mu    sync.Mutex
	known map[commitKey][]api.Change
}

// commitKey identifies a commit. A revision alone does not: after a forced quorum, another lineage may reuse it.
type commitKey struct {
	revision uint64
	timeMS   int64
}

func (m *commitChanges) of(c store.Commit) []api.Change {
	key := commitKey{c.Revision, c.Time.UnixMilli()}
	m.mu.Lock()
	defer m.mu.Unlock()
	changes, ok := m.known[key]
	if !ok {
		changes = status.Differences(cmp.Or(c.Before, &cib.Configuration{}), c.After)
		m.remember(key, changes)
	}
	return slices.Clone(changes)
}

// remember keeps the newest commits, as many as the history has; m.mu is held.
func (m *commitChanges) remember(key commitKey, changes []api.Change) {
	if m.known == nil {
		m.known = map[commitKey][]api.Change{}
	}
	if m.known[key] = changes; len(m.known) > store.HistoryMax {
		delete(m.known, slices.MinFunc(slices.Collect(maps.Keys(m.known)), func(a, b commitKey) int { return cmp.Compare(a.timeMS, b.timeMS) }))
	}
}
