package ocftools

import (
	"context"
	"strings"
)

// nodeName returns a node's name as the cluster spells it, because Pacemaker ignores letter case. It returns "" for the aliases of the
// local node, and an unknown name unchanged.
func (c *call) nodeName(name string) string {
	switch strings.ToLower(name) {
	case "", "localhost", "auto":
		return ""
	}
	if name == c.env("OCF_RESKEY_CRM_meta_on_node") {
		return name
	}
	r, err := c.daemon.LastConfiguration(c.ctx)
	if err != nil || r.Configuration == nil || len(r.Configuration.Nodes) == 0 { // a file, or a node that holds no log
		ctx, cancel := context.WithTimeout(c.ctx, coordinatorWait)
		defer cancel()
		r, err = c.daemon.Configuration(ctx, 0)
	}
	if err != nil {
		return name // the request itself reports the error, or does without a coordinator
	}
	found := name
	for _, n := range r.Configuration.Nodes {
		if n.Uname == name {
			return name
		} else if strings.EqualFold(n.Uname, name) {
			found = n.Uname
		}
	}
	return found
}
