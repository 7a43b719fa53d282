package output

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"
)

// unfinishedWait is how long a last line without a line end is held back: the rest of it, or of a secret in it, may follow.
const unfinishedWait = 2 * time.Second

// rotated is the name of a log's previous file.
func rotated(path string) string { return path + ".1" }

// position is a place in a log file. It is the cursor, and stays valid when the file is renamed.
type position struct {
	inode  uint64
	offset int64
	sum    uint16 // of the bytes before it, to notice a file that was rewritten in place
}

// chunk is the end of a file.
type chunk struct {
	data []byte
	end  position
	// resumed is true if the cursor was in this file, and cut if lines before data were left out.
	resumed, cut bool
}

// ReadFile returns the end of a log file and of its previous file. A missing file is an empty log.
func ReadFile(path string, q Query) (Page, error) {
	var from position
	_, _ = fmt.Sscanf(q.Cursor, "%d-%d-%d", &from.inode, &from.offset, &from.sum) // any other cursor is in no file
	last, err := readChunk(path, from, PageMax, q)
	if err != nil {
		return Page{}, err
	}
	if q.Failure && q.Cursor != "" && !last.resumed { // a rotated or rewritten file may hold earlier runs anywhere
		return Page{}, nil
	}
	if !last.resumed && !last.cut {
		before, err := readChunk(rotated(path), from, PageMax-int64(len(last.data)), q)
		if err == nil && before.end.inode != 0 {
			last.data, last.resumed, last.cut = append(before.data, last.data...), before.resumed, before.cut
			if last.end.inode == 0 {
				last.end = before.end
			}
		}
	}
	var lines []string
	for line := range strings.Lines(string(last.data)) {
		lines = append(lines, strings.TrimSuffix(line, "\n"))
	}
	excess := max(0, len(lines)-q.Lines)
	return Page{
		Source: path, Lines: slices.Clone(lines[excess:]), Cursor: fmt.Sprintf("%d-%d-%d", last.end.inode, last.end.offset, last.end.sum),
		Skipped: q.Cursor != "" && (excess > 0 || last.cut || from.inode != 0 && !last.resumed),
	}, nil
}

// readChunk reads at most the last limit bytes of a file, in whole lines, and from the cursor on if that is in this file.
func readChunk(path string, from position, limit int64, q Query) (chunk, error) {
	// The service's user may own the directory: a link there must not make root show another file.
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return chunk{}, nil
	case errors.Is(err, syscall.ELOOP):
		return chunk{}, fmt.Errorf("the log file %s is a symbolic link, which is not followed", path)
	case err != nil:
		return chunk{}, err
	}
	defer func() { _ = f.Close() }() // nothing was written
	var st syscall.Stat_t
	if err := syscall.Fstat(int(f.Fd()), &st); err != nil {
		return chunk{}, fmt.Errorf("stat %s: %w", path, err)
	}
	if st.Mode&syscall.S_IFMT != syscall.S_IFREG || st.Nlink > 1 {
		return chunk{}, fmt.Errorf("the log file %s is not a regular file with a single name", path)
	}
	modified := time.Unix(st.Mtim.Unix())
	if modified.Before(q.Since.Add(-time.Second)) { // file times are coarse
		return chunk{}, nil
	}
	sum := func(offset int64) (sum uint16) {
		if data := make([]byte, min(offset, 4096)); q.Failure { // other cursors go to users, who see only masked text
			_, _ = f.ReadAt(data, offset-int64(len(data))) // an error changes the sum
			sum = uint16(crc32.ChecksumIEEE(data))
		}
		return sum
	}
	c := chunk{resumed: from.inode == st.Ino && from.offset >= 0 && from.offset <= st.Size && from.sum == sum(from.offset), end: position{inode: st.Ino}}
	if c.resumed {
		c.end.offset = from.offset
	}
	if c.cut = st.Size-c.end.offset > limit; c.cut {
		c.end.offset = st.Size - limit
	}
	c.data = make([]byte, st.Size-c.end.offset)
	n, err := f.ReadAt(c.data, c.end.offset)
	if err != nil && !errors.Is(err, io.EOF) {
		return chunk{}, err
	}
	if c.data = c.data[:n]; !q.Failure && time.Since(modified).Abs() < unfinishedWait {
		c.data = c.data[:bytes.LastIndexByte(c.data, '\n')+1]
	}
	c.end.offset += int64(len(c.data))
	c.end.sum = sum(c.end.offset)
	if c.cut {
		_, c.data, _ = bytes.Cut(c.data, []byte("\n"))
	}
	if len(c.data) > 0 && c.data[len(c.data)-1] != '\n' {
		c.data = append(c.data, '\n')
	}
	return c, nil
}
