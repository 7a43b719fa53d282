package apitest

import (
	"context"

	"paceline/agent/api"
	"paceline/agent/scheduler"
	"paceline/agent/server"
)

// Services returns the in-memory cluster as the backend of a server; nil while the node is unconfigured.
func (c *Cluster) Services() *server.Cluster {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.State.Cluster == "" {
		return nil
	}
	return &server.Cluster{
		State: c, Peers: c, Membership: c, Fencing: c, Keys: c, Secrets: c, Files: c, Agents: c, Attributes: c, Past: c, Diagnostics: c, Software: c,
		Names: c, Jobs: c, Logs: c, Consoles: c, Migrations: c, Alerts: c, Sites: c, SiteAudit: c,
		CannotWait: func() bool { return false },
	}
}

// Planned returns no plan, so the server computes its own.
func (c *Cluster) Planned(context.Context) (*scheduler.Result, uint64) { return nil, 0 }

// CancelMigration is not supported.
func (c *Cluster) CancelMigration(context.Context, string, string) bool { return false }

// RotateKey is not supported.
func (c *Cluster) RotateKey(context.Context, api.KeyRotateRequest) (api.KeyRotateReply, error) {
	return api.KeyRotateReply{}, unsupported("cluster key")
}

// RenewKey is not supported.
func (c *Cluster) RenewKey(context.Context, string) (api.KeyRotateReply, error) {
	return api.KeyRotateReply{}, unsupported("cluster key")
}

// BrowsersAuthority is not supported.
func (c *Cluster) BrowsersAuthority(context.Context) (string, error) {
	return "", unsupported("cluster key")
}

// Set is not supported.
func (c *Cluster) Set(context.Context, api.AttributesRequest) error {
	return unsupported("attributes of agents")
}

// Get is not supported.
func (c *Cluster) Get(context.Context, api.Attribute) ([]api.Attribute, error) {
	return nil, unsupported("attributes of agents")
}

// Disks is not supported.
func (c *Cluster) Disks(context.Context, api.DisksRequest) (api.DisksReply, error) {
	return api.DisksReply{}, unsupported("shared disks")
}

func unsupported(what string) error {
	return api.Errorf(api.CodeRefused, "", "a cluster in memory has no %s", what)
}
