package api

import (
	"context"
	"net/url"
	"time"

	"paceline/agent/cib"
)

// Backup is the decrypted content of a backup file, as JSON. It is a stored format: fields are only added.
type Backup struct {
	Cluster       string                `json:"cluster"`
	Created       time.Time             `json:"created"`
	Configuration *cib.Configuration    `json:"configuration"`
	Secrets       map[string]string     `json:"secrets"` // values by name
	Files         map[string][]NodeFile `json:"files"`   // by node
}

// NodeFile is a file in a node's configuration directory.
type NodeFile struct {
	Path  string `json:"path"` // relative to that directory
	Mode  uint32 `json:"mode"` // permission bits
	Data  []byte `json:"data"`
	Owner string `json:"owner,omitempty"` // user:group, by name; empty for the daemon's own
}

// BackupRequest asks for a backup.
type BackupRequest struct {
	Passphrase string `json:"passphrase"`
}

// BackupReply is an encrypted backup.
type BackupReply struct {
	Schema  int      `json:"schema"`
	Data    []byte   `json:"data"`
	Secrets int      `json:"secrets"` // how many it contains
	Files   int      `json:"files"`
	Omitted []string `json:"omitted"` // what it lacks, and why
}

// FilesRequest restores files of a backup on a node.
type FilesRequest struct {
	Files []NodeFile `json:"files"`
}

// FilesReply says what became of the files. An existing file is never replaced.
type FilesReply struct {
	Schema  int      `json:"schema"`
	Written []string `json:"written"`
	Kept    []string `json:"kept"`            // those that exist with other content
	Notes   []string `json:"notes,omitempty"` // on owners that could not be restored
}

// Backup returns the configuration, the secrets and the nodes' files, encrypted with a passphrase.
func (c *Client) Backup(ctx context.Context, r BackupRequest) (*BackupReply, error) {
	return post[BackupReply](ctx, c, "/v1/cluster/backup", r, RequestMax)
}

// RestoreFiles creates the files that a node lacks.
func (c *Client) RestoreFiles(ctx context.Context, node string, r FilesRequest) (*FilesReply, error) {
	return post[FilesReply](ctx, c, "/v1/nodes/"+url.PathEscape(node)+"/files", r, RequestMax)
}
