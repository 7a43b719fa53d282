package server

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/server/status"
	"paceline/agent/sys/lists"
	"paceline/agent/sys/passphrase"
	"paceline/resources/host/parallel"
	"paceline/resources/host/secret"
)

// Files are the certificates and other files in the members' configuration directories.
type Files interface {
	// FilesDir is this node's configuration directory.
	FilesDir() string
	// CollectFiles returns a member's files, and a sentence for each one that is left out.
	CollectFiles(ctx context.Context, node string) (files []api.NodeFile, omitted []string, err error)
	// RestoreFiles creates the files that a member lacks.
	RestoreFiles(ctx context.Context, node string, files []api.NodeFile) (api.FilesReply, error)
}

func (s *handler) backup(ctx context.Context, q *request, r api.BackupRequest, snap status.Snapshot) (any, error) {
	if err := passphrase.Check(r.Passphrase); err != nil {
		return nil, q.usageError("%v", err)
	}
	live := s.Daemon.Live(ctx)
	secrets, err := s.Secrets.SecretValues()
	if err != nil {
		return nil, err
	}
	b := api.Backup{Cluster: live.Cluster, Created: time.Now(), Configuration: &snap.CIB.Configuration, Secrets: secrets}
	reply := &api.BackupReply{Secrets: len(b.Secrets)}
	b.Files, reply.Omitted = s.collectFiles(ctx, b.Configuration, live)
	for _, files := range b.Files {
		reply.Files += len(files)
	}
	reply.Omitted = nonNil(append(reply.Omitted, filesOutside(b.Configuration, s.Files.FilesDir())...))
	data, err := json.Marshal(b)
	if err == nil {
		reply.Data, err = passphrase.Encrypt(r.Passphrase, data)
	}
	return reply, err
}

// collectFiles asks all members at once. One that is offline does not prevent a backup.
func (s *handler) collectFiles(ctx context.Context, c *cib.Configuration, live status.Live) (files map[string][]api.NodeFile, omitted []string) {
	files = map[string][]api.NodeFile{}
	var mu sync.Mutex
	parallel.Each(c.Nodes, func(_ int, n *cib.Node) {
		if n.Type == cib.NodeRemote {
			return
		}
		own, left := []api.NodeFile(nil), []string{"its files, because it is offline"}
		if isAlive(live, n.Uname) {
			var err error
			if own, left, err = s.Files.CollectFiles(ctx, n.Uname); err != nil {
				left = []string{fmt.Sprintf("its files: %v", err)}
			}
		}
		mu.Lock()
		defer mu.Unlock()
		if len(own) > 0 {
			files[n.Uname] = own
		}
		for _, why := range left {
			omitted = append(omitted, n.Uname+": "+why)
		}
	})
	slices.Sort(omitted)
	return files, omitted
}

func isAlive(live status.Live, node string) bool {
	return slices.ContainsFunc(live.Members, func(m status.Member) bool { return m.Name == node && m.State == status.MemberAlive })
}

// filesOutside names the password files and certificates that a configuration refers to outside dir.
func filesOutside(c *cib.Configuration, dir string) []string {
	var out []string
	c.EachValue(func(_, _, value string) {
		path, isSecret := secret.File(value)
		if !isSecret && filepath.IsAbs(value) && slices.Contains([]string{".pem", ".crt", ".key", ".keytab"}, filepath.Ext(value)) {
			path = value
		}
		if path != "" && !strings.HasPrefix(filepath.Clean(path), dir+"/") {
			out = append(out, path+" is outside "+dir)
		}
	})
	return lists.SortUnique(out)
}

func (s *handler) restoreFiles(ctx context.Context, q *request, r api.FilesRequest) (any, error) {
	live := s.Daemon.Live(ctx)
	node := q.PathValue("node")
	if !isAlive(live, node) {
		return nil, q.notFound("it is offline, or not a member of this cluster")
	}
	reply, err := s.Files.RestoreFiles(ctx, node, r.Files)
	q.objects = append(q.objects, reply.Written...)
	return &reply, err
}
