package sites

import (
	"context"
	"fmt"
	"maps"
	"os"
	"sync"

	"paceline/agent/sites/register"
	"paceline/agent/sys/durable"
	"paceline/resources/host/statefile"
)

// File stores an arbitrator's state in one file, which is replaced atomically.
type File struct {
	path string

	mu    sync.Mutex
	state fileContents
}

type fileContents struct {
	PersistentState
	Place ArbitratorIdentity `json:"place"`
}

// OpenFile reads the file. A missing file means that the machine has not joined. An unreadable one is an error, because an acceptor that
// forgets its promises may grant a ticket twice.
func OpenFile(path string) (*File, error) {
	f := &File{path: path}
	if err := durable.ReadJSON(path, &f.state); statefile.IsFailure(err) {
		return nil, fmt.Errorf("%w (hint: if the file cannot be recovered, remove this arbitrator at a site, delete the file, and join again)", err)
	}
	return f, nil
}

// Load implements Storage.
func (f *File) Load() PersistentState {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.state.PersistentState
}

// Identity returns the arbitrator's name, address and key.
func (f *File) Identity() ArbitratorIdentity {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.state.Place
}

// View lists the members. It returns nil if the machine has not joined.
func (f *File) View() *View { return f.Load().view() }

func (f *File) update(by func(*fileContents)) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	next := f.state
	next.Records = maps.Clone(next.Records)
	by(&next)
	if err := durable.WriteJSON(f.path, 0o600, next); err != nil {
		return err
	}
	f.state = next
	return nil
}

// Init creates the state of a member with an empty roster.
func (f *File) Init(self, group string, at ArbitratorIdentity) error {
	return f.update(func(k *fileContents) { *k = fileContents{PersistentState{Self: self, Group: group}, at} })
}

// Remove deletes the file, and so ends the membership.
func (f *File) Remove() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.state = fileContents{}
	return os.Remove(f.path)
}

// SaveRecord implements Storage.
func (f *File) SaveRecord(_ context.Context, ticket string, r register.Record) error {
	return f.update(func(k *fileContents) {
		if k.Records == nil {
			k.Records = map[string]register.Record{}
		}
		k.Records[ticket] = r
	})
}

// SaveRoster implements Storage.
func (f *File) SaveRoster(_ context.Context, r Roster) error {
	return f.update(func(k *fileContents) { k.Roster = r })
}

// Confirm always succeeds: only the process that holds the port uses the file.
func (f *File) Confirm(context.Context) error { return nil }
