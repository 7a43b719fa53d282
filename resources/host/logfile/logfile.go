// Package logfile reads the end of logs.
package logfile

import (
	"io"
	"os"
	"strings"
)

// Tail returns the last bytes of a file, at most limit of them, and whether it has earlier ones.
func Tail(path string, limit int64) (data []byte, cut bool, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, false, err
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && info.Size() > limit {
		if _, err := f.Seek(info.Size()-limit, io.SeekStart); err != nil {
			return nil, false, err
		}
		cut = true
	}
	data, err = io.ReadAll(io.LimitReader(f, limit))
	return data, cut, err
}

// LastLine returns the last line of a text that is not blank, trimmed.
func LastLine(text string) string {
	text = strings.TrimSpace(text)
	return strings.TrimSpace(text[strings.LastIndexByte(text, '\n')+1:])
}
