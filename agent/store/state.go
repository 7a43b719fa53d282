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
	revision       uint64
	configRevision uint64
	index, term    uint64 // of the last command
	format         int    // the highest of all entries so far
	cib            *cib.CIB
	secrets        []Secret // sorted by name
	history        history
	time           time.Time // when the last command was proposed; not part of a snapshot
}

func newState() *state {
	return &state{format: baseFormat, cib: &cib.CIB{}, history: history{base: &cib.Configuration{}}}
}

// Applied says what became of a command.
type Applied struct {
	Revision       uint64 // of the state after the command
	ConfigRevision uint64
	Index          uint64 // of the log entry
}

// step applies an entry. With an error the new state differs from the old in index, term and format only.
func (s *state) step(apply func(*cib.CIB, cib.Change) (*cib.CIB, error), e *entry, index, term uint64) (*state, Applied, error) {
	next := *s
	next.index, next.term, next.time = index, term, time.UnixMilli(e.Time)
	next.format = max(s.format, e.Version)
	if e.Base != 0 && e.Base != s.configRevision {
		return &next, Applied{}, &Conflict{Have: s.configRevision, Want: e.Base}
	}
	changed, secrets := s.cib, s.secrets
	var err error
	if e.Secret != nil {
		secrets, err = withSecret(s.secrets, *e.Secret)
	} else {
		changed, err = guarded(apply, s.cib, e.Change)
	}
	if err != nil {
		return &next, Applied{}, err
	}
	configured := !same(&s.cib.Configuration, &changed.Configuration)
	if configured || e.Secret != nil || !sameStatus(s.cib, changed) {
		next.revision++
		next.cib, next.secrets = changed, secrets
	}
	if configured {
		next.configRevision++
		next.history = s.history.with(commit{
			Revision: next.configRevision, Time: e.Time, User: e.User, Message: e.Message,
			Configuration: &changed.Configuration,
		})
	}
	return &next, Applied{Revision: next.revision, ConfigRevision: next.configRevision, Index: index}, nil
}

// sameStatus leaves out the counters of the header, which may rise with a change that sets what is set already.
func sameStatus(a, b *cib.CIB) bool {
	ha, hb := a.Header, b.Header
	ha.Epoch, ha.NumUpdates, hb.Epoch, hb.NumUpdates = 0, 0, 0, 0
	return same(ha, hb) && same(&a.Status, &b.Status)
}

// guarded turns a panic of the apply function into a refusal of the entry. The function is pure, so nothing is half done,
// and all nodes refuse alike; letting it pass would end every daemon of the cluster at the same entry, at each start.
func guarded(apply func(*cib.CIB, cib.Change) (*cib.CIB, error), c *cib.CIB, change cib.Change) (changed *cib.CIB, err error) {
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

// packed returns the state without its compact histories, and a table of those.
func (s *state) packed() (*state, *cib.StoppedTable) {
	if s.format < CompactFormat {
		return s, nil
	}
	rest := *s
	var stopped *cib.StoppedTable
	rest.cib, stopped = cib.PackStopped(s.cib)
	return &rest, stopped
}

func (s *state) encodeWith(stopped *cib.StoppedTable) ([]byte, error) {
	data, err := json.Marshal(snapshotFile{
		Version: s.format, Revision: s.revision, ConfigRevision: s.configRevision, Index: s.index, Term: s.term,
		CIB: mapHistory(s.cib, packCause), Base: s.history.base, History: s.history.commits, Secrets: s.secrets,
		Stopped: stopped,
	})
	if err != nil {
		return nil, fmt.Errorf("encode snapshot: %w", err)
	}
	return append(data, '\n'), nil
}

// write writes the snapshot, the state of one node after the other. Those of a large cluster are 100 MB, and while a buffer of that size is
// copied the whole daemon may stand still, for long enough to be missed.
func (s *state) write(w io.Writer) error {
	const list, gap = `"nodes":[`, "null"
	s, stopped := s.packed()
	frame, bare := *s, *s.cib
	frame.cib, bare.Status.Nodes = &bare, make([]*cib.NodeState, min(len(bare.Status.Nodes), 1))
	data, err := frame.encodeWith(stopped)
	if err != nil {
		return err
	}
	if len(bare.Status.Nodes) == 0 || bytes.Count(data, []byte(list+gap)) != 1 {
		if data, err = s.encodeWith(stopped); err == nil {
			_, err = w.Write(data)
		}
		return err
	}
	at := bytes.Index(data, []byte(list+gap)) + len(list)
	before := data[:at]
	for _, st := range s.cib.Status.Nodes {
		one, err := json.Marshal(st)
		if err != nil {
			return fmt.Errorf("encode snapshot: %w", err)
		}
		if _, err := w.Write(slices.Concat(before, one)); err != nil {
			return err
		}
		before = []byte(",")
	}
	_, err = w.Write(data[at+len(gap):])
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
	s := &state{
		revision: f.Revision, configRevision: f.ConfigRevision, index: f.Index, term: f.Term,
		format: f.Version, cib: mapHistory(f.CIB, unpackCause), secrets: f.Secrets,
	}
	s.history, err = restoreHistory(f.Base, f.History)
	if err != nil {
		return nil, err
	}
	if n := len(s.history.commits); n > 0 { // one configuration, not two equal ones, in memory
		s.history.commits[n-1].Configuration = &s.cib.Configuration
	}
	return s, nil
}
