package executor

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"paceline/agent/sys/durable"
	"paceline/agent/sys/lists"
	"paceline/agent/transition"
	"paceline/resources/host/statefile"
	"paceline/resources/host/watch"
)

// JournalName is the journal's file name in the data folder; rotated files have .1 (newest) and so on after it.
const JournalName = "journal.jsonl"

// journalFile is the part of a file that the journal needs; tests put disks that fail in its place.
type journalFile interface {
	Write([]byte) (int, error)
	Datasync() error
	Truncate(size int64) error
	Close() error
}

// diskFile allocates space ahead of its end, so that a node whose disk fills up can still save a new term, and is not fenced for lack of a session.
type diskFile struct {
	*os.File
	due int // bytes until the next allocation
}

func (f *diskFile) Write(p []byte) (int, error) {
	if f.due -= len(p); f.due < 0 {
		if end, err := f.Seek(0, io.SeekEnd); err == nil && unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_KEEP_SIZE, end, journalReserve) == nil {
			f.due = journalReserve / 4
		}
	}
	return f.File.Write(p)
}

func (f *diskFile) Datasync() error { return unix.Fdatasync(int(f.Fd())) }

// journal appends lines to the truth journal and keeps the State that they add up to. One goroutine writes: lines that
// arrive while the disk is busy are written and synced together: a change costs one sync of the disk (0.2 to 0.4 ms on a
// virtual one), sixteen at once a tenth of that each (BenchmarkBegin).
type journal struct {
	changed watch.Signal // of state

	path string
	log  *slog.Logger
	open func(path string) (journalFile, error) // for appending
	fill func(*Entry)                           // sets node, times, pid

	syncDir func(path string) error // but in tests, that of the package

	mu    sync.Mutex // never held across the disk
	state State
	seq   int64

	forced atomic.Bool // the state knows lines that the file has not: as dirty
	reqs   chan *appendRequest
	quit   chan struct{}
	done   chan struct{}

	// Of the writing goroutine alone:
	file     journalFile
	size     int64
	head     int64 // size of its checkpoint
	dirty    bool  // the file does not tell all: nothing more is written to it before it has been rotated
	unsynced bool
	maxBytes int64
}

type appendRequest struct {
	entry Entry
	sync  bool
	line  []byte
	reply chan error // capacity 1; nil if nobody waits
}

var errJournalClosed = errors.New("the operation log is closed")

// openJournal reads what is there, cuts a torn tail off, and starts writing behind it.
func openJournal(dir string, log *slog.Logger, open func(string) (journalFile, error), fill func(*Entry)) (*journal, error) {
	if open == nil {
		open = openDisk
	}
	j := &journal{
		path: filepath.Join(dir, JournalName), log: log, open: open, fill: fill, syncDir: durable.SyncDir,
		reqs: make(chan *appendRequest, journalQueue), quit: make(chan struct{}), done: make(chan struct{}),
		maxBytes: RotateBytes,
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	entries, good, err := readJournal(j.path)
	switch {
	case errors.As(err, new(*DamageError)):
		log.Error("the operation log is damaged; keeping its intact lines", "path", j.path, "cause", err)
	case statefile.IsFailure(err):
		return nil, err
	}
	j.state = Fold(entries)
	j.seq = j.state.Seq
	if j.file, err = open(j.path); err != nil {
		return nil, err
	}
	if st, err := os.Stat(j.path); err == nil && st.Size() > good {
		log.Warn("truncating an incomplete last line of the operation log, probably left by a crash", "path", j.path, "bytes", st.Size()-good)
		if err := j.file.Truncate(good); err != nil {
			j.file.Close()
			return nil, fmt.Errorf("truncate the incomplete line: %w", err)
		}
	}
	if err := durable.SyncDir(dir); err != nil { // or a power cut takes a new file away, and the highest term with it
		j.file.Close()
		return nil, err
	}
	j.size = good
	go j.write()
	return j, nil
}

func openDisk(path string) (journalFile, error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return nil, err
	}
	return &diskFile{File: f}, nil
}

// view calls f with the state, which f must neither change nor keep.
func (j *journal) view(f func(*State)) {
	j.mu.Lock()
	defer j.mu.Unlock()
	f(&j.state)
}

// nextCall returns a call number that was never given out.
func (j *journal) nextCall() int64 { return j.advanceCall(1) }

// stamp fills in what every line has, and numbers it.
func (j *journal) stamp(e Entry) Entry {
	j.fill(&e)
	j.mu.Lock()
	defer j.mu.Unlock()
	j.seq++
	e.Seq = j.seq
	return e
}

// apply makes the state know a line.
func (j *journal) apply(e Entry) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.state.Apply(e)
	j.changed.Notify()
}

// append writes the line, and with sync waits until the disk has it. After an error the line counts as not written,
// and the state does not know it.
func (j *journal) append(e Entry, sync bool, wait time.Duration) error {
	req, err := j.request(e, sync)
	if err != nil {
		return err
	}
	req.reply = make(chan error, 1)
	timeout := time.After(wait)
	select {
	case j.reqs <- req:
	case <-j.done:
		return errJournalClosed
	case <-timeout:
		return fmt.Errorf("the operation log's disk has not accepted a write for %v", wait)
	}
	select {
	case err := <-req.reply:
		return err
	case <-j.done:
		select {
		case err := <-req.reply:
			return err
		default:
			return errJournalClosed
		}
	case <-timeout:
		return fmt.Errorf("the operation log's disk has not responded for %v", wait)
	}
}

// note writes the line when there is time; it is known to the state at once.
func (j *journal) note(e Entry) {
	req, err := j.request(e, false)
	if err != nil {
		j.log.Error("cannot encode an operation log entry", "cause", err)
		return
	}
	j.apply(req.entry)
	select {
	case j.reqs <- req:
	default:
		j.forced.Store(true)
		j.log.Error("the operation log's disk is too slow; dropped an entry", "kind", string(e.Kind))
	}
}

// force makes the state know the line although the file does not have it. The next file will.
func (j *journal) force(e Entry) {
	j.apply(j.stamp(e))
	j.forced.Store(true)
}

func (j *journal) request(e Entry, sync bool) (*appendRequest, error) {
	e = j.stamp(e)
	line, err := json.Marshal(e)
	if err != nil {
		return nil, fmt.Errorf("encode operation log entry: %w", err)
	}
	if len(line) >= LineMax {
		return nil, fmt.Errorf("encode operation log entry: %d bytes exceed the limit of %d", len(line), LineMax)
	}
	return &appendRequest{entry: e, sync: sync, line: append(line, '\n')}, nil
}

// close writes what waits, syncs and closes.
func (j *journal) close() {
	close(j.quit)
	<-j.done
}

func (j *journal) write() {
	defer close(j.done)
	var idle <-chan time.Time
	for {
		select {
		case r := <-j.reqs:
			j.batch(r)
			if j.unsynced {
				idle = time.After(syncIdle)
			}
		case <-idle:
			j.sync()
		case <-j.quit:
			for len(j.reqs) > 0 {
				j.batch(<-j.reqs)
			}
			j.sync()
			j.file.Close()
			return
		}
	}
}

// batch writes r and what waits behind it.
func (j *journal) batch(r *appendRequest) {
	batch := []*appendRequest{r}
	for len(batch) < journalBatch && len(j.reqs) > 0 {
		batch = append(batch, <-j.reqs)
	}
	var buf bytes.Buffer
	for _, r := range batch {
		buf.Write(r.line)
	}
	err := j.put(buf.Bytes())
	var syncing []*appendRequest
	for _, r := range batch {
		if r.sync && err == nil {
			syncing = append(syncing, r)
		} else {
			j.finish(r, err)
		}
	}
	if len(syncing) > 0 {
		err = j.sync()
	}
	for _, r := range syncing {
		j.finish(r, err)
	}
}

// finish answers a request whose sender waits, and applies its entry if it was written.
func (j *journal) finish(r *appendRequest, err error) {
	if r.reply == nil { // of note: applied already
		return
	}
	if err == nil {
		j.apply(r.entry)
	}
	r.reply <- err
}

// put writes lines. After an error the file ends in half a line: a new one follows.
func (j *journal) put(p []byte) error {
	j.dirty = j.forced.Swap(false) || j.dirty
	if j.dirty || j.size+int64(len(p)) > max(j.maxBytes, 4*j.head) {
		if err := j.rotate(); err != nil {
			err = fmt.Errorf("rotate operation log: %w", err)
			if j.dirty {
				return fmt.Errorf("write operation log: %w", err)
			}
			j.log.Error("cannot rotate the operation log; it keeps growing", "cause", err)
		}
	}
	n, err := j.file.Write(p)
	j.size += int64(n)
	j.unsynced = true
	if err != nil {
		j.dirty = true // it ends in half a line
		return fmt.Errorf("write operation log: %w", err)
	}
	return nil
}

// sync brings the file to the disk. After a failure nobody knows which pages the disk has, and the kernel counts them as
// clean: so the next line goes into a new file that tells everything again.
func (j *journal) sync() error {
	if !j.unsynced {
		return nil
	}
	j.unsynced = false
	if err := j.file.Datasync(); err != nil {
		j.dirty = true
		return fmt.Errorf("sync operation log: %w", err)
	}
	return nil
}

// rotate starts a new file with a checkpoint at its head. The old one is kept as .1; there is always a whole one of the
// name.
func (j *journal) rotate() error {
	head := Entry{Kind: KindCheckpoint}
	j.fill(&head)
	state := j.snapshot()
	head.Seq, head.State = state.Seq, &state
	line, err := json.Marshal(head)
	if err != nil {
		return err
	}
	if len(line) >= journalLineMax {
		return fmt.Errorf("the state to carry over takes %d bytes, more than the limit of %d", len(line), journalLineMax)
	}
	fresh := j.path + ".new"
	if err := statefile.Remove(fresh); err != nil {
		return err
	}
	f, err := j.open(fresh)
	if err != nil {
		return err
	}
	n, err := f.Write(append(line, '\n'))
	if err == nil {
		err = f.Datasync()
	}
	if err == nil {
		if err = j.replace(fresh); err != nil {
			j.dirty = true // the name may lead to the new file already: nothing may go into the old one alone
		}
	}
	if err != nil {
		f.Close()
		os.Remove(fresh)
		return err
	}
	if j.unsynced {
		j.file.Datasync() // the old file is for people and checkers; the new one tells all that counts
	}
	j.file.Close()
	j.file, j.size, j.head, j.dirty, j.unsynced = f, int64(n), int64(n), false, false
	return nil
}

func (j *journal) replace(fresh string) error {
	name := func(i int) string { return j.path + "." + strconv.Itoa(i) }
	for i := JournalsKept - 1; i >= 1; i-- {
		if err := os.Rename(name(i), name(i+1)); statefile.IsFailure(err) {
			return err
		}
	}
	if err := os.Link(j.path, name(1)); statefile.IsFailure(err) {
		return err
	}
	if err := os.Rename(fresh, j.path); err != nil {
		return err
	}
	return j.syncDir(filepath.Dir(j.path))
}

// unacked returns the results that sent does not have, in order.
func (j *journal) unacked(sent map[int64]bool) []transition.Result {
	j.mu.Lock()
	defer j.mu.Unlock()
	return lists.Filter(j.state.Unacked, func(r transition.Result) bool { return !sent[r.CallID] })
}

// snapshot returns a copy of the state.
func (j *journal) snapshot() State {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.state.clone()
}

// advanceCall gives out n call numbers, and returns the last.
func (j *journal) advanceCall(n int64) int64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.state.CallID += n
	return j.state.CallID
}
