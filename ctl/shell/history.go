package shell

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/sys/durable"
	"paceline/resources/host/logfile"
)

// History is a person's last lines in a file.
type History struct {
	path string
}

// OpenHistory returns the history in a file and the lines it holds, the oldest first. The file is made with the first
// line, its folder now. A file that others may read or write is made the user's own.
func OpenHistory(path string) (*History, []string, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, nil, fmt.Errorf("open the command history: %w", err)
	}
	h := &History{path: path}
	lines, err := h.read()
	if errors.Is(err, fs.ErrNotExist) {
		return h, nil, nil
	}
	if err != nil {
		return nil, nil, fmt.Errorf("read the command history: %w", err)
	}
	if err := os.Chmod(path, 0o600); err != nil {
		return nil, nil, fmt.Errorf("restrict permissions of the command history: %w", err)
	}
	if len(lines) > historyMax {
		lines = lines[len(lines)-historyMax:]
		err = h.write(lines)
	}
	return h, lines, err
}

func (h *History) read() ([]string, error) {
	end, _, err := logfile.Tail(h.path, historyBytes)
	if err != nil {
		return nil, err
	}
	var lines []string
	s := bufio.NewScanner(bytes.NewReader(end))
	s.Buffer(nil, historyBytes)
	for s.Scan() {
		if s.Text() != "" {
			lines = append(lines, s.Text())
		}
	}
	return lines, s.Err()
}

func (h *History) write(lines []string) error {
	if err := durable.Write(h.path, 0o600, []byte(strings.Join(lines, "\n")+"\n")); err != nil {
		return fmt.Errorf("truncate the command history: %w", err)
	}
	return nil
}

// Add keeps a line, unless it holds a secret: such a line is not kept at all, since one with its secret blotted out would do harm
// if it were run again.
func (h *History) Add(line string) error {
	if h == nil || strings.TrimSpace(line) == "" || strings.ContainsAny(line, "\r\n") || Secret(line) {
		return nil
	}
	f, err := os.OpenFile(h.path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return fmt.Errorf("write the command history: %w", err)
	}
	_, err = io.WriteString(f, line+"\n")
	return errors.Join(err, f.Close())
}

// A join or an access token, wherever it stands; a pair, which is a name with "=" or with a word behind it; and what a secret's name holds.
var (
	tokens  = regexp.MustCompile(`(?i)paceline(-access)?1\.|\bPL1-`)
	pairs   = regexp.MustCompile(`([\w.-]+)(?:["']?\s*=|\s+[^\s-])`)
	loosely = regexp.MustCompile(`(?i)passw|secret|passphrase|token|credential|private_?key|api_?key|login_?key`)
)

// Secret says whether a line looks as if it held a secret: a token, or the value of a parameter whose name is that of one.
func Secret(line string) bool {
	if tokens.MatchString(line) {
		return true
	}
	for at := 0; at < len(line); {
		m := pairs.FindStringSubmatchIndex(line[at:])
		if m == nil {
			return false
		}
		if name := line[at+m[2] : at+m[3]]; loosely.MatchString(name) || cib.SecretName(name) {
			return true
		}
		at += m[3]
	}
	return false
}
