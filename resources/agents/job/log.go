package job

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"paceline/resources"
	"paceline/resources/host/output"
)

// boundedLog is a file that keeps the beginning and end of its input within LogMax bytes. It is readable at any time.
type boundedLog struct {
	path string
	f    *os.File
	size int64
	lost int64 // omitted bytes

	secrets  []string
	line     string // the unfinished last line, unmasked
	lineSize int64  // its size in the file
}

func openLog(path string) (*boundedLog, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, fmt.Errorf("open the log of a run: %w", err)
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open the log of a run: %w", err)
	}
	return &boundedLog{path: path, f: f}, nil
}

// Write masks what it stores, because the log outlasts a reboot, and the node's earlier secrets do not. An unfinished line is stored again
// with its continuation. Write never fails, since a full disk must not kill a backup with a broken pipe.
func (l *boundedLog) Write(p []byte) (int, error) {
	text := l.line + string(p)
	end := strings.LastIndexByte(text, '\n') + 1
	if len(text)-end > tailMax {
		end = len(text)
	}
	l.size -= l.lineSize
	l.store(text[:end])
	l.line, l.lineSize = text[end:], l.store(text[end:])
	_ = l.f.Truncate(l.size) // what would remain is masked too
	return len(p), nil
}

// store appends a text, masked, and returns how many bytes that took. It drops what it cannot store.
func (l *boundedLog) store(text string) int64 {
	p := []byte(output.Hider(l.secrets)(text))
	if len(p) > LogMax/4 {
		l.lost += int64(len(p) - LogMax/4)
		p = slices.Concat([]byte("..."), p[len(p)-LogMax/4:])
	}
	if l.size+int64(len(p)) > LogMax {
		l.shorten()
	}
	k, _ := l.f.WriteAt(p, l.size)
	l.size += int64(k)
	return int64(k)
}

// shorten removes the middle of the log.
func (l *boundedLog) shorten() {
	const keep = (LogMax - logHead) / 2
	head, tail := make([]byte, logHead), make([]byte, keep)
	h, err := l.f.ReadAt(head, 0)
	if err != nil {
		return
	}
	t, err := l.f.ReadAt(tail, l.size-keep)
	if err != nil && !errors.Is(err, io.EOF) {
		return
	}
	l.lost += l.size - int64(h) - int64(t)
	text := slices.Concat(head[:h], fmt.Appendf(nil, "...\n[%d bytes omitted]\n...", l.lost), tail[:t]) // a secret that is cut is masked beside the dots
	f, err := os.OpenFile(l.path+".new", os.O_CREATE|os.O_TRUNC|os.O_RDWR, 0o600)
	if err != nil {
		return
	}
	if _, err = f.Write(text); err == nil {
		err = os.Rename(l.path+".new", l.path)
	}
	if err != nil {
		f.Close()
		return
	}
	l.f.Close()
	l.f, l.size = f, int64(len(text))
}

func (l *boundedLog) Close() error { return l.f.Close() }

// prune removes the logs of a job's older runs.
func prune(dir string) {
	files, err := os.ReadDir(dir)
	if err != nil {
		return
	}
	age := func(f os.DirEntry) time.Time {
		if info, err := f.Info(); err == nil {
			return info.ModTime()
		}
		return time.Time{}
	}
	slices.SortFunc(files, func(a, b os.DirEntry) int { return age(b).Compare(age(a)) })
	for _, f := range files[min(len(files), logsKept-1):] {
		_ = os.Remove(filepath.Join(dir, f.Name()))
	}
}

// maskLog removes the request's secrets from the log of a finished run, which an earlier release may have written unmasked.
func maskLog(path string, req resources.Request) {
	raw, _ := os.ReadFile(path) // the command may not have started
	text := output.Hider(output.Secrets(req))(string(raw))
	if text != string(raw) {
		_ = os.WriteFile(path, []byte(text), 0o600) // it is also masked when it is read
	}
}
