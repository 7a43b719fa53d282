package postgres

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// The layout of WAL, which is the same in all supported versions (access/xlog_internal.h and access/xlogrecord.h).
const (
	shortPageHeader, longPageHeader = 24, 40
	recordHeader                    = 24
	recordChecksumAt                = 20
	xlogSwitch                      = 0x40 // a record of resource manager 0 after which the segment is unused
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// walFiles is the pg_wal directory of a copy.
type walFiles struct {
	dir           string
	segment, page LSN // sizes in bytes
}

func (s settings) walFiles(c control) (walFiles, error) {
	w := walFiles{s.inData("pg_wal"), LSN(c.number("Bytes per WAL segment")), LSN(c.number("WAL block size"))}
	if w.page < 1024 || w.segment < w.page {
		return w, errors.New("the control file has no valid WAL segment size")
	}
	return w, nil
}

// suffix is the name of the segment with a position, without the timeline.
func (w walFiles) suffix(at LSN) string {
	return fmt.Sprintf("%08X%08X", uint64(at)>>32, uint64(uint32(at))/uint64(w.segment))
}

// names returns the files that may have a position of a trail, best first: a timeline begins with a copy of the segment in which it forked.
func (w walFiles) names(t trail, at LSN) []string {
	var out []string
	ends := t.ends()
	for i, end := range slices.Backward(ends) {
		if (i == 0 || ends[i-1].at/w.segment <= at/w.segment) && (i == len(ends)-1 || at/w.segment <= end.at/w.segment) {
			out = append(out, fmt.Sprintf("%08X%s", end.timeline, w.suffix(at)))
		}
	}
	return out
}

// read returns bytes of one segment of a trail; nil if they are not there.
func (w walFiles) read(t trail, at, length LSN) []byte {
	for _, name := range w.names(t, at) {
		f, err := os.Open(filepath.Join(w.dir, name))
		if err != nil {
			continue
		}
		b := make([]byte, length)
		_, err = f.ReadAt(b, int64(at%w.segment))
		if errors.Join(err, f.Close()) == nil {
			return b
		}
	}
	return nil
}

// end returns the end of the last valid record, reading from the start of a record. page returns the page at a position, or nil.
func (w walFiles) end(from LSN, page func(at LSN) []byte) LSN {
	var current []byte
	at, loaded := from, ^LSN(0)
	// take passes the next n bytes of records to use, without page headers.
	take := func(n LSN, use func([]byte)) bool {
		for n > 0 {
			if begin := at - at%w.page; begin != loaded {
				if current, loaded = page(begin), begin; LSN(len(current)) != w.page || LSN(binary.NativeEndian.Uint64(current[8:])) != begin {
					return false // missing, or recycled
				}
			}
			if at%w.segment == 0 {
				at += longPageHeader
			} else if at%w.page == 0 {
				at += shortPageHeader
			}
			part := min(n, w.page-at%w.page)
			use(current[at%w.page:][:part])
			at, n = at+part, n-part
		}
		return true
	}
	end, previous := from, LSN(0)
	for {
		var header []byte
		var start LSN
		// A recycled segment has old records with valid checksums: only the link to the previous record tells them apart.
		if !take(recordHeader, func(b []byte) { header, start = append(header, b...), cmp.Or(start, at) }) ||
			previous != 0 && LSN(binary.NativeEndian.Uint64(header[8:])) != previous {
			return end
		}
		previous = start
		length, sum := LSN(binary.NativeEndian.Uint32(header)), uint32(0)
		if length < recordHeader || !take(length-recordHeader, func(b []byte) { sum = crc32.Update(sum, castagnoli, b) }) ||
			crc32.Update(sum, castagnoli, header[:recordChecksumAt]) != binary.NativeEndian.Uint32(header[recordChecksumAt:]) {
			return end
		}
		at = (at + 7) &^ 7
		if info, manager := header[16], header[17]; manager == 0 && info&0xF0 == xlogSwitch {
			at = (at + w.segment - 1) / w.segment * w.segment
		}
		end = at
	}
}

// scan returns the end of the WAL along a trail, from the start of a record.
func (w walFiles) scan(ctx context.Context, t trail, from LSN) LSN {
	size := min(w.segment, 1<<20)
	var chunk []byte
	begin := ^LSN(0)
	return w.end(from, func(at LSN) []byte {
		if at-at%size != begin {
			begin = at - at%size
			chunk = w.read(t, begin, size)
		}
		if chunk == nil || ctx.Err() != nil {
			return nil
		}
		return chunk[at-begin:][:w.page]
	})
}

func (s settings) historyFile(timeline int) string {
	return s.inData("pg_wal", fmt.Sprintf("%08X.history", timeline))
}

// trailTo returns the trail that ends at a point, according to the history files here.
func (s settings) trailTo(p point) (trail, error) {
	text, err := os.ReadFile(s.historyFile(p.timeline))
	if errors.Is(err, fs.ErrNotExist) { // as on the first timeline
		err = nil
	}
	return trail{parseHistory(string(text)), p}, err
}

// timelines returns those that have a history file here, in ascending order.
func (s settings) timelines() []int {
	entries, _ := os.ReadDir(s.inData("pg_wal")) // without the directory there are none
	var out []int
	for _, e := range entries {
		if name, ok := strings.CutSuffix(e.Name(), ".history"); ok {
			if n, err := strconv.ParseUint(name, 16, 31); err == nil {
				out = append(out, int(n))
			}
		}
	}
	return out
}

// onDisk is the WAL of a copy according to its files, whether or not a server is running.
type onDisk struct {
	trail     // includes what the data files are known to contain
	next  LSN // where the WAL files end: recovery needs this position next
}

func (s settings) onDisk(ctx context.Context) (onDisk, error) {
	c, err := s.control(ctx)
	if err != nil {
		return onDisk{}, err
	}
	w, err := s.walFiles(c)
	if err != nil {
		return onDisk{}, err
	}
	checkpoint := c.checkpoint()
	least := point{c.number("Min recovery ending loc's timeline"), c.position("Minimum recovery ending location")}
	if least.before(checkpoint) {
		least = checkpoint
	}
	from := checkpoint.at
	if label, ok := s.backupCheckpoint(); ok {
		from = label
	}
	// A later timeline counts once it has WAL here: a history file alone may have come from the primary or the archive.
	for _, timeline := range slices.Backward(s.timelines()) {
		if timeline <= least.timeline {
			break
		}
		t, err := s.trailTo(point{timeline: timeline})
		if err != nil {
			return onDisk{}, err
		}
		if len(t.past) > 0 && t.contains(least) {
			if t.at = w.scan(ctx, t, from); t.at > t.past[len(t.past)-1].at {
				return onDisk{t, t.at}, ctx.Err()
			}
		}
	}
	t, err := s.trailTo(least)
	next := w.scan(ctx, t, from)
	t.at = max(t.at, next)
	return onDisk{t, next}, errors.Join(err, ctx.Err())
}

// backupCheckpoint returns where recovery begins in a base backup or after pg_rewind, until the first start.
func (s settings) backupCheckpoint() (LSN, bool) {
	text, err := os.ReadFile(s.inData("backup_label"))
	if err != nil {
		return 0, false
	}
	_, rest, _ := strings.Cut(string(text), "CHECKPOINT LOCATION: ")
	line, _, _ := strings.Cut(rest, "\n")
	at, err := ParseLSN(strings.TrimSpace(line))
	return at, err == nil
}

// skipped is the history file of a timeline that was used elsewhere. PostgreSQL gives a promotion the first number without a history file, and
// replicas fetch the files of all numbers in between. Without a parent, the timeline is never followed.
var skipped = []byte("# paceline: this timeline was used by another node\n")

// skipTimelines makes the next promotion of a server on a timeline use the number next, or a higher one.
func (s settings) skipTimelines(current, next int) error {
	for n := current + 1; n < next; n++ {
		if !exists(s.historyFile(n)) {
			if err := s.write(s.historyFile(n), skipped, 0o600); err != nil {
				return err
			}
		}
	}
	return nil
}

// unskipTimelines removes what skipTimelines wrote for a promotion that did not happen: a server does not start with it as the latest timeline.
func (s settings) unskipTimelines() error {
	for _, n := range slices.Backward(s.timelines()) {
		text, err := os.ReadFile(s.historyFile(n))
		if err != nil || !bytes.Equal(text, skipped) {
			return err
		}
		if err := s.remove(s.historyFile(n)); err != nil {
			return err
		}
	}
	return nil
}
