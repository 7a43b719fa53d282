package postgres

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// pg_rewind overwrites every file that the primary has too, including those that belong to one node: its configuration, certificate and key.
// They are saved beside the data directory first, and written back afterwards or at the next start.

// ownFilesMax is the size in bytes of the largest entry of the data directory that is saved. Larger ones are logs or dumps.
const ownFilesMax = 1 << 20

// savedFile is a file below the data directory.
type savedFile struct {
	Name string      `json:"name"`
	Mode fs.FileMode `json:"mode"`
	Text []byte      `json:"text"`
}

func (s settings) ownFiles() string { return s.datadir + ".own-files" }

// saveOwnFiles saves the files in the entries of the data directory that are not data, and that the primary has too.
func (s settings) saveOwnFiles(theirs []string) error {
	var files []savedFile
	data := os.DirFS(s.datadir)
	save := func(name string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			info, err1 := d.Info()
			text, err2 := fs.ReadFile(data, name)
			if err = errors.Join(err1, err2); err == nil {
				files = append(files, savedFile{name, info.Mode().Perm(), text})
			}
		}
		if errors.Is(err, fs.ErrPermission) { // the server does not use what it cannot read
			return nil
		}
		return err
	}
	err := s.asOwner(func() error {
		entries, err := os.ReadDir(s.datadir)
		for _, e := range entries {
			if !s.isData(e) || slices.Contains(dataNames, e.Name()) || !slices.Contains(theirs, e.Name()) || e.Type()&fs.ModeSymlink != 0 {
				continue
			}
			if size, _ := sizeOf(s.inData(e.Name())); size <= ownFilesMax { // save meets the same errors
				err = errors.Join(err, fs.WalkDir(data, e.Name(), save))
			}
		}
		return err
	})
	if err != nil {
		return err
	}
	text, err := json.Marshal(files)
	if err != nil {
		return err
	}
	return s.writeNamed(s.ownFiles(), text)
}

// returnOwnFiles writes the saved files back if a rewind has changed the data, and removes the copy.
func (s settings) returnOwnFiles() error {
	if !exists(s.ownFiles()) {
		return nil
	}
	var files []savedFile
	if exists(s.unfinishedFile()) {
		text, err := s.readFile(s.ownFiles())
		if err == nil {
			err = json.Unmarshal(text, &files)
		}
		if err != nil {
			return fmt.Errorf("read %s: %w", s.ownFiles(), err)
		}
	}
	for _, f := range files {
		path := s.inData(f.Name)
		if now, err := s.readFile(path); err == nil && bytes.Equal(now, f.Text) {
			continue
		}
		if err := errors.Join(s.makeDir(filepath.Dir(path), 0o700), s.write(path, f.Text, f.Mode), syncDir(filepath.Dir(path))); err != nil {
			return err
		}
	}
	return s.removeNamed(s.ownFiles())
}
