package resources

import (
	"context"
	"testing"

	"paceline/agent/api"
	"paceline/integration/lab/cluster"
)

// The network of an address is without a link on all nodes, as when its switch starts anew: the address is back soon after the links are,
// and nobody has to clean up.
func TestAddressIsBackWithItsLink(t *testing.T) {
	o := storyLab(t, 2)
	o.Links = 2
	c := start(t, cluster.Options{Lab: o})
	must(t, c.Load(t.Context(), "property stonith-enabled=false\n"+
		"primitive ip ocf:paceline:vip params ip=10.77.1.200 cidr_netmask=24 nic=eth1 op monitor interval=10s\n"))
	up := func(s *api.Status) bool { return cluster.Where(s, "ip") != "" }
	ctx, cancel := context.WithTimeout(t.Context(), 4*storyMax)
	defer cancel()
	_, err := c.Await(ctx, "the address", up)
	must(t, err)
	link := func(up bool) {
		for _, n := range c.Nodes() {
			must(t, n.SetInterface("eth1", up))
		}
	}
	link(false)
	_, err = c.Await(ctx, "both nodes to have failed to start it", func(s *api.Status) bool {
		failed := map[string]bool{}
		for _, f := range s.Failures {
			failed[f.Node] = failed[f.Node] || f.Resource == "ip" && f.Operation == "start"
		}
		return failed["node1"] && failed["node2"] && !up(s)
	})
	must(t, err)
	link(true)
	_, err = c.Await(ctx, "the address to be back", up)
	must(t, err)
	must(t, c.Proof())
}
