package mount

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
)

// entry is one line of the mount table.
type entry struct {
	id, parent int
	device     string // major:minor
	root       string // the part of the file system that is mounted
	point      string
	options    string // of this mount
	fstype     string
	source     string
	super      string // options of the file system
}

// readOnly says whether writing is refused, by the mount or by the file system. That may have been turned so after an error: newer kernels
// write it as emergency_ro, and statfs(2) knows nothing of it.
func (e entry) readOnly() (mount, super bool) {
	return hasOption(e.options, "ro"), hasOption(e.super, "ro") || hasOption(e.super, "emergency_ro")
}

// shutDown says whether the file system was given up after an error, as far as its kind writes it down.
func (e entry) shutDown() bool { return hasOption(e.super, "shutdown") }

func hasOption(list, name string) bool {
	return slices.Contains(strings.Split(list, ","), name)
}

// table reads the mount table of a process ("self": ours), in the order in which mounts were made.
func table(process string) ([]entry, error) {
	b, err := os.ReadFile("/proc/" + process + "/mountinfo")
	if err != nil {
		return nil, fmt.Errorf("read mount table: %w", err)
	}
	return parseTable(b), nil
}

// parseTable reads mountinfo(5). Lines that it does not understand are left out.
func parseTable(b []byte) []entry {
	var out []entry
	lines := bufio.NewScanner(bytes.NewReader(b))
	lines.Buffer(nil, 1<<20) // overlays have options of many kilobytes
	for lines.Scan() {
		left, right, ok := strings.Cut(lines.Text(), " - ")
		l, r := strings.Fields(left), strings.Fields(right)
		if !ok || len(l) < 6 || len(r) < 2 {
			continue
		}
		e := entry{device: l[2], root: unescape(l[3]), point: unescape(l[4]), options: l[5], fstype: r[0], source: unescape(r[1])}
		e.id, _ = strconv.Atoi(l[0])
		e.parent, _ = strconv.Atoi(l[1])
		if len(r) > 2 {
			e.super = r[2]
		}
		out = append(out, e)
	}
	return out
}

// unescape undoes the octal escapes of blanks, tabs, newlines and backslashes.
func unescape(s string) string {
	if !strings.Contains(s, `\`) {
		return s
	}
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		if s[i] == '\\' && i+3 < len(s) {
			if n, err := strconv.ParseUint(s[i+1:i+4], 8, 8); err == nil {
				b.WriteByte(byte(n))
				i += 3
				continue
			}
		}
		b.WriteByte(s[i])
	}
	return b.String()
}
