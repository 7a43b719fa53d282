// Package statefile reads and writes the files in which agents keep their state.
package statefile

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// Write replaces a file atomically: a reader sees the old content or the new. It does not sync, so readers must tolerate a torn file
// after a power cut. The directory must exist.
func Write[T any](path string, mode os.FileMode, state T) error {
	b, err := json.Marshal(state)
	if err != nil {
		return err
	}
	temporary := path + ".new"
	if err = os.WriteFile(temporary, b, mode); err == nil {
		err = os.Rename(temporary, path)
	}
	if err != nil {
		_ = os.Remove(temporary)
	}
	return err
}

// Create is Write, and makes the directory if it is missing.
func Create[T any](path string, mode os.FileMode, state T) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return Write(path, mode, state)
}

// Read decodes the file that Write has written.
func Read[T any](path string, state *T) error {
	b, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return json.Unmarshal(b, state)
}

// Remove removes a file, which need not exist.
func Remove(path string) error {
	if err := os.Remove(path); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}

// Exists reports whether a path leads to a file of any type.
func Exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// IsDir reports whether a path leads to a directory.
func IsDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// IsRegular reports whether a path leads to a regular file.
func IsRegular(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// Text returns the content of a file without surrounding space, or "" if it cannot be read.
func Text(path string) string {
	b, _ := os.ReadFile(path)
	return strings.TrimSpace(string(b))
}

// IsFailure reports whether an error is more than the absence of a file.
func IsFailure(err error) bool { return err != nil && !errors.Is(err, fs.ErrNotExist) }
