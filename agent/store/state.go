package store

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"paceline/agent/cib"
)

// state is everything that the log determines: the same entries give the same state, and the same snapshot bytes, on
// every node. It is immutable: step makes a new one that shares what did not change.
type state struct {
	Snapshot

	format  int // the highest of all entries so far
	history history
}

// applyFunc is the type of cib.Apply.
type applyFunc func(*cib.CIB, cib.Change) (*cib.CIB, error)

func newState() *state {
	return &state{Snapshot: Snapshot{CIB: &cib.CIB{}}, format: baseFormat, history: history{base: &cib.Configuration{}}}
}

// Applied says what became of a command.
type Applied struct {
	Revision       uint64 // of the state after the command
	ConfigRevision uint64
}

// step applies an entry. With an error the new state differs from the old in index, term and format only.
func (s *state) step(apply applyFunc, e *entry, index, term uint64) (*state, Applied, error) {
	next := *s
	next.Index, next.Term, next.Time = index, term, time.UnixMilli(e.Time)
	next.format = max(s.format, e.Version)
	if e.Base != 0 && e.Base != s.ConfigRevision {
		return &next, Applied{}, &Conflict{Have: s.ConfigRevision, Want: e.Base}
	}
	changed, secrets := s.CIB, s.Secrets
	var err error
	if e.Secret != nil {
		secrets, err = withSecret(s.Secrets, *e.Secret)
	} else {
		changed, err = guarded(apply, s.CIB, e.Change)
	}
	if err != nil {
		return &next, Applied{}, err
	}
	configured := !same(&s.CIB.Configuration, &changed.Configuration)
	if configured || e.Secret != nil || !sameStatus(s.CIB, changed) {
		next.Revision++
		next.CIB, next.Secrets = changed, secrets
	}
	if configured {
		next.ConfigRevision++
		next.history = s.history.with(commit{
			Revision: next.ConfigRevision, Time: e.Time, User: e.User, Message: e.Message,
			Configuration: &changed.Configuration,
		})
	}
	return &next, Applied{Revision: next.Revision, ConfigRevision: next.ConfigRevision}, nil
}

// sameStatus leaves out the counters of the header, which may rise with a change that sets what is set already.
func sameStatus(a, b *cib.CIB) bool {
	ha, hb := a.Header, b.Header
	ha.Epoch, ha.NumUpdates, hb.Epoch, hb.NumUpdates = 0, 0, 0, 0
	return same(ha, hb) && same(&a.Status, &b.Status)
}

// guarded turns a panic of the apply function into a refusal of the entry. The function is pure, so nothing is half done,
// and all nodes refuse alike; letting it pass would end every daemon of the cluster at the same entry, at each start.
func guarded(apply applyFunc, c *cib.CIB, change cib.Change) (changed *cib.CIB, err error) {
	defer func() {
		if p := recover(); p != nil {
			changed, err = nil, &applyPanic{fmt.Sprint(p)}
		}
	}()
	changed, err = apply(c, change)
	if err == nil && changed == nil {
		err = errors.New("apply the change: no resulting state")
	}
	return changed, err
}

type applyPanic struct{ value string }

func (e *applyPanic) Error() string { return "apply the change: broken invariant: " + e.value }

// request is reserved by format 1. No release has written one.
type request struct {
	ID             string `json:"id"`
	Revision       uint64 `json:"revision"`
	ConfigRevision uint64 `json:"config_revision"`
}

type snapshotFile struct {
	Version        int                `json:"v"`
	Revision       uint64             `json:"revision"`
	ConfigRevision uint64             `json:"config_revision"`
	Index          uint64             `json:"index"`
	Term           uint64             `json:"term"`
	CIB            *cib.CIB           `json:"cib"`
	Base           *cib.Configuration `json:"history_base"`
	History        []commit           `json:"history,omitempty"`
	Requests       []request          `json:"requests,omitempty"`
	Secrets        []Secret           `json:"secrets,omitempty" format:"3"`
	Stopped        *cib.StoppedTable  `json:"stopped,omitempty" format:"4"` // left out of CIB
}

// file returns the stored form of the state. Its CIB is a shallow copy.
func (s *state) file() *snapshotFile {
	f := &snapshotFile{
		Version: s.format, Revision: s.Revision, ConfigRevision: s.ConfigRevision, Index: s.Index, Term: s.Term,
		CIB: s.CIB, Base: s.history.base, History: s.history.commits, Secrets: s.Secrets,
	}
	if s.format >= CompactFormat {
		f.CIB, f.Stopped = cib.PackStopped(f.CIB)
	}
	f.CIB = mapHistory(f.CIB, packCause)
	return f
}

// write writes the snapshot, the state of one node after the other. Those of a large cluster are 100 MB, and while a buffer of that size is
// copied the whole daemon may stand still, for long enough to be missed.
func (s *state) write(w io.Writer) error {
	const list, gap = `"nodes":[`, "null"
	f := s.file()
	nodes := f.CIB.Status.Nodes
	f.CIB.Status.Nodes = []*cib.NodeState{nil}
	data, err := json.Marshal(f)
	if err != nil || len(nodes) == 0 || bytes.Count(data, []byte(list+gap)) != 1 {
		f.CIB.Status.Nodes = nodes
		return json.NewEncoder(w).Encode(f)
	}
	at := bytes.Index(data, []byte(list+gap)) + len(list)
	before := data[:at]
	for _, st := range nodes {
		one, err := json.Marshal(st)
		if err != nil {
			return fmt.Errorf("encode snapshot: %w", err)
		}
		if _, err := w.Write(slices.Concat(before, one)); err != nil {
			return err
		}
		before = []byte(",")
	}
	_, err = w.Write(append(data[at+len(gap):], '\n'))
	return err
}

func decodeState(r io.Reader) (*state, error) {
	data, err := io.ReadAll(r)
	if err != nil {
		return nil, fmt.Errorf("read snapshot: %w", err)
	}
	var f snapshotFile
	if err := decodeStrictly(data, &f); err != nil || !readable(f.Version) {
		mismatch, err := versionMismatch("snapshot", data, err)
		if err != nil {
			return nil, fmt.Errorf("decode snapshot: %w", err)
		}
		return nil, &versionError{mismatch}
	}
	if f.CIB == nil || f.Base == nil {
		return nil, errors.New("decode snapshot: it holds no state")
	}
	if f.CIB, err = cib.UnpackStopped(f.CIB, f.Stopped); err != nil {
		return nil, fmt.Errorf("decode snapshot: %w", err)
	}
	s := &state{format: f.Version, Snapshot: Snapshot{
		Revision: f.Revision, ConfigRevision: f.ConfigRevision, Index: f.Index, Term: f.Term,
		CIB: mapHistory(f.CIB, unpackCause), Secrets: f.Secrets,
	}}
	s.history, err = restoreHistory(f.Base, f.History)
	if err != nil {
		return nil, err
	}
	if n := len(s.history.commits); n > 0 { // one configuration, not two equal ones, in memory
		s.history.commits[n-1].Configuration = &s.CIB.Configuration
	}
	return s, nil
}
