package store

import "go.etcd.io/bbolt"

// SaveCommitIndex writes to disk how much of the log is committed. Otherwise that is written only with the next entry, and a node that
// starts without a leader lacks the last change in its Snapshot.
func (s *Store) SaveCommitIndex() error {
	r, err := s.enter()
	if err != nil {
		return err
	}
	defer r.leave()
	committed := r.committed()
	return r.disk.change(func(_ *bbolt.Tx, next *tail, _ *position) error {
		next.commit = min(max(next.commit, committed), next.last)
		return nil
	})
}
