package ocftools

import (
	"cmp"
	"context"
	"strings"

	"paceline/agent/cib"
)

// nodeName returns a node's name as the cluster spells it, because Pacemaker ignores letter case. It returns "" for the aliases of the
// local node, and an unknown name unchanged.
func (c *call) nodeName(name string) string {
	name, _ = c.knownNode(name)
	return name
}

// knownNode is nodeName, with an error if the coordinator knows no such node.
func (c *call) knownNode(name string) (string, error) {
	switch strings.ToLower(name) {
	case "", "localhost", "auto":
		return "", nil
	}
	if name == c.env("OCF_RESKEY_CRM_meta_on_node") {
		return name, nil
	}
	if r, err := c.daemon.LastConfiguration(c.ctx); err == nil && r.Configuration != nil {
		if found := spelling(r.Configuration.Nodes, name); found != "" {
			return found, nil
		}
	}
	ctx, cancel := context.WithTimeout(c.ctx, coordinatorWait)
	defer cancel()
	r, err := c.daemon.Configuration(ctx, 0)
	if err != nil || len(r.Configuration.Nodes) == 0 {
		return name, nil // the request itself reports the error, or does without a coordinator
	}
	if found := spelling(r.Configuration.Nodes, name); found != "" || c.file() != nil { // a file may have a node only in its status
		return cmp.Or(found, name), nil
	}
	return name, fail(exitNoSuch, "there is no node %q in the cluster: `crm_node --list` prints the names", name)
}

// spelling finds a name in any letter case, and prefers an exact match.
func spelling(nodes []*cib.Node, name string) (found string) {
	for _, n := range nodes {
		if strings.EqualFold(n.Uname, name) && found != name {
			found = n.Uname
		}
	}
	return found
}
