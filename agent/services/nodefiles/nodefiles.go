// Package nodefiles backs up and restores what operators keep in the members' configuration directories: certificates and password files.
//
// Guarantees: the cluster key and the node's own configuration are neither read nor written; nothing outside the directory is; an existing
// file is never replaced; a restored file has its permission bits, and its owner if that exists.
//
// Tested with files.
package nodefiles

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"paceline/agent/api"
	"paceline/agent/network/nodeapi"
	"paceline/agent/network/peer"
)

const (
	// sizeMax bounds the files of one node in bytes, so that they are transferred within nodeapi.Timeout.
	sizeMax = 2 << 20
	// fileMax bounds one file, so that a stray large one does not displace the certificates.
	fileMax = sizeMax / 4
	// temporary begins the name of a file that is being written, here and in package durable.
	temporary = ".new-"
)

// collected are the files of one node.
type collected struct {
	Files   []api.NodeFile `json:"files"`
	Omitted []string       `json:"omitted"`
}

// Any member may make these calls: it has the cluster key, and so can run anything on this node.
var (
	collectCall = nodeapi.Call[nodeapi.None, collected]{Method: "GET", Path: "/node/v1/files", Max: 4 * sizeMax}
	restoreCall = nodeapi.Call[[]api.NodeFile, api.FilesReply]{Method: "POST", Path: "/node/v1/files", Max: 4 * sizeMax}
)

// Files implements server.Files.
type Files struct {
	dir     string
	own     []string
	cluster nodeapi.Cluster
}

// New returns the service for a directory, and registers its handlers at s. own are the paths of the daemon's files in it.
func New(dir string, own []string, cluster nodeapi.Cluster, s *nodeapi.Server) *Files {
	f := &Files{dir: dir, own: own, cluster: cluster}
	collectCall.Handle(s, func(context.Context, peer.Identity, nodeapi.None) (collected, error) { return f.collect() })
	restoreCall.Handle(s, func(_ context.Context, _ peer.Identity, files []api.NodeFile) (api.FilesReply, error) {
		return f.restore(files)
	})
	return f
}

// FilesDir implements server.Files.
func (f *Files) FilesDir() string { return f.dir }

// CollectFiles implements server.Files.
func (f *Files) CollectFiles(ctx context.Context, node string) (files []api.NodeFile, omitted []string, err error) {
	c, err := collectCall.AskNode(ctx, f.cluster, node, nodeapi.None{})
	return c.Files, c.Omitted, err
}

// RestoreFiles implements server.Files.
func (f *Files) RestoreFiles(ctx context.Context, node string, files []api.NodeFile) (api.FilesReply, error) {
	return restoreCall.AskNode(ctx, f.cluster, node, files)
}

// isOwn reports whether a file is the daemon's, or a temporary copy of one.
func (f *Files) isOwn(name string) bool {
	return strings.HasPrefix(path.Base(name), temporary) || slices.Contains(f.own, filepath.Join(f.dir, name))
}

func (f *Files) collect() (out collected, err error) {
	root, err := os.OpenRoot(f.dir)
	if err != nil {
		return out, err
	}
	defer root.Close()
	room := int64(sizeMax)
	err = fs.WalkDir(root.FS(), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || f.isOwn(name) {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		switch full := filepath.Join(f.dir, name); {
		case !info.Mode().IsRegular():
			out.Omitted = append(out.Omitted, full+" is not a regular file")
		case info.Size() > fileMax:
			out.Omitted = append(out.Omitted, fmt.Sprintf("%s is larger than %d KiB", full, fileMax>>10))
		case info.Size() > room:
			out.Omitted = append(out.Omitted, fmt.Sprintf("%s exceeds the limit of %d MiB per node", full, sizeMax>>20))
		default:
			data, err := root.ReadFile(name)
			if err != nil {
				return err
			}
			room -= int64(len(data))
			out.Files = append(out.Files, api.NodeFile{Path: name, Mode: uint32(info.Mode().Perm()), Data: data, Owner: ownerOf(full, info)})
		}
		return nil
	})
	return out, err
}

// ownerOf returns names, because a new machine assigns other IDs. Unlike package user in a static binary, stat and chown know LDAP accounts.
func ownerOf(path string, info fs.FileInfo) string {
	if st := info.Sys().(*syscall.Stat_t); int(st.Uid) == os.Getuid() && int(st.Gid) == os.Getgid() {
		return ""
	}
	out, _ := exec.Command("stat", "--printf=%U:%G", path).Output() // on failure, the file is saved without an owner
	return string(out)
}

func (f *Files) restore(files []api.NodeFile) (api.FilesReply, error) {
	out := api.FilesReply{Written: []string{}, Kept: []string{}}
	for _, file := range files {
		if !fs.ValidPath(file.Path) || file.Path == "." || f.isOwn(file.Path) {
			return out, fmt.Errorf("%q is not a file that a backup can contain", file.Path)
		}
	}
	root, err := os.OpenRoot(f.dir)
	if err != nil {
		return out, err
	}
	defer root.Close()
	for _, file := range files {
		full := filepath.Join(f.dir, file.Path)
		switch err := create(root, file); {
		case err == nil:
			out.Written = append(out.Written, full)
			if file.Owner != "" && exec.Command("chown", "-h", "--", file.Owner, full).Run() != nil {
				out.Notes = append(out.Notes, fmt.Sprintf("cannot give %s to its owner %s; run chown when that account exists", full, file.Owner))
			}
		case !errors.Is(err, errExists):
			return out, fmt.Errorf("restore %s: %w", full, err)
		case !hasContent(root, file):
			out.Kept = append(out.Kept, full)
		}
	}
	return out, nil
}

func hasContent(root *os.Root, file api.NodeFile) bool {
	if info, err := root.Stat(file.Path); err != nil || !info.Mode().IsRegular() || info.Size() != int64(len(file.Data)) {
		return false
	}
	data, err := root.ReadFile(file.Path)
	return err == nil && bytes.Equal(data, file.Data)
}

var errExists = errors.New("the file exists")

// create writes a file whole or not at all, so that a repeated restore does not keep half of one.
func create(root *os.Root, file api.NodeFile) error {
	if _, err := root.Lstat(file.Path); err == nil {
		return errExists
	}
	if err := root.MkdirAll(path.Dir(file.Path), 0o700); err != nil {
		return err
	}
	temp := path.Join(path.Dir(file.Path), temporary+rand.Text())
	w, err := root.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = root.Remove(temp) }() // the link keeps the content
	_, err = w.Write(file.Data)
	if err := errors.Join(err, w.Chmod(fs.FileMode(file.Mode).Perm()), w.Sync(), w.Close()); err != nil {
		return err
	}
	return root.Link(temp, file.Path) // unlike a rename, it replaces nothing
}
