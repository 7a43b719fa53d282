package postgres

import (
	"context"
	"errors"
	"slices"

	"paceline/resources/cluster"
)

// takeConsent reports whether the operator has set an attribute of a node to this resource, and removes it: a consent is valid once.
func (c *controller) takeConsent(ctx context.Context, node, name string) (bool, error) {
	if value, err := c.readAttribute(ctx, node, name); err != nil || value != c.s.resource {
		return false, err
	}
	err := errors.Join(c.r.c.Host.SetPermanent(ctx, node, name, ""), c.r.c.Host.SetTransient(ctx, node, name, ""))
	return err == nil, err
}

// expireConsents removes AcceptLoss from nodes while there is a primary: it does not cover the writes that follow.
func (c *controller) expireConsents(ctx context.Context, state cluster.State, nodes ...string) error {
	for _, n := range nodes {
		if !slices.ContainsFunc(state.Nodes, func(known cluster.Node) bool { return known.Name == n }) {
			continue
		}
		if taken, err := c.takeConsent(ctx, n, AcceptLoss); err != nil {
			return err
		} else if taken {
			c.log.Warn("accept-loss was removed unused, because the database has a primary", "node", n)
		}
	}
	return nil
}
