package templates

import (
	"context"
	"net/netip"
	"slices"
	"strings"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
	"paceline/ctl/crm"
)

// Settings has the fields of a service that Set can change.
var Settings = &Template{Command: "service set", Fields: []api.AgentParameter{
	{Name: "vip", Type: "string", Short: "new virtual IP, with an optional /PREFIX"},
	{Name: "check", Type: "string", Short: "new health check: an http://, https:// or tcp:// URL, or 'none'"},
}}

// Parts lists the resources of a service: the top-level resource of that name with all that it contains, and the balancer of a farm.
func Parts(c *cib.Configuration, name string) (ids []string, err error) {
	var own cib.Configuration
	member := c.Resource(name + "-member")
	for _, r := range c.Resources {
		if r.ID == name || r.ID == name+"-balancer" && member != nil && settings.Of(c).Params(member)["balancer"] == r.ID {
			own.Resources = append(own.Resources, r)
		}
	}
	for r := range own.Walk() {
		ids = append(ids, r.ID)
	}
	if !slices.Contains(ids, name) || c.Resource(name).Agent.Class == "stonith" {
		return nil, api.Errorf(api.CodeNotFound, "", "there is no service %q", name).WithHint("`paceline service list` lists the services")
	}
	return ids, nil
}

// Remove deletes a service, which the cluster then stops in its previous order.
func Remove(c *cib.Configuration, name string) (*cib.Configuration, error) {
	ids, err := Parts(c, name)
	if err != nil {
		return nil, err
	}
	unmanaged := settings.Unmanaged(&cib.CIB{Configuration: *c}, "")
	if lists.Overlap(ids, unmanaged) {
		return nil, api.Errorf(api.CodeRefused, "remove "+name, "it is unmanaged or in maintenance, so it cannot be stopped in order").
			WithHint("end that first; `paceline doctor` shows the command")
	}
	if of := settings.Of(c); !of.OptionTrue("stop-removed-resources", true) && !of.Stopped(c.Resource(name), nil) {
		return nil, api.Errorf(api.CodeRefused, "remove "+name, "stop-removed-resources is false: stop it first")
	}
	next, _, err := crm.Update(c, "delete "+strings.Join(ids, " "))
	return next, err
}

// Set changes the virtual IP or the health check of a service.
func Set(c *cib.Configuration, name string, v Values) (*cib.Configuration, error) {
	ids, err := Parts(c, name)
	if err != nil {
		return nil, err
	}
	b, check := &builder{base: c}, name+"-check"
	if b.values, err = Settings.complete(v); err != nil {
		return nil, err
	}
	has := slices.Contains(ids, check)
	if b.values["vip"] != "" {
		if err := b.readdress(ids, check); err != nil {
			return nil, err
		}
	}
	switch text := b.values["check"]; {
	case text == "none" && has:
		b.object("delete " + check)
	case text == "none", text == "":
	case !has && (c.Resource(name).Kind != cib.KindGroup || c.Resource(check) != nil):
		return nil, invalid("check", "a check requires that %s is a group, and that the name %s is free", name, check)
	case has:
		kind, target, err := parseCheck(text)
		if err != nil {
			return nil, err
		}
		b.set(check, "kind", kind)
		b.set(check, "target", target)
	default:
		if err := b.check(check); err != nil {
			return nil, err
		}
		b.object("modgroup " + name + " add " + check)
	}
	next, _, err := crm.Update(b.base, b.text.String())
	return next, err
}

// set changes a parameter of an existing resource in b.base.
func (b *builder) set(id, name, value string) {
	b.base, _ = b.base.WithValue(id, cib.SectionParams, name, &value) // it fails only for an unknown resource
}

// readdress changes the one virtual IP among the resources.
func (b *builder) readdress(ids []string, check string) error {
	param := func(id, name string) string { return settings.Of(b.base).Params(b.base.Resource(id))[name] }
	owners := lists.WithoutFunc(ids, func(id string) bool { return param(id, "ip") == "" })
	if len(owners) != 1 {
		return invalid("vip", "the service has %d virtual IPs: use `paceline configure edit`", len(owners))
	}
	old := param(owners[0], "ip")
	b.set(owners[0], "ip", "") // so that it may keep its address
	address, prefix, err := b.vip()
	if err != nil {
		return err
	}
	if address != old && b.values["check"] == "" && slices.Contains(ids, check) && strings.Contains(param(check, "target"), old) {
		return invalid("check", "the health check uses the old address: give its new URL too")
	}
	if b.set(owners[0], "ip", address); prefix != "" {
		b.set(owners[0], "cidr_netmask", prefix)
	}
	return nil
}

// CheckAddress refuses the virtual IP that Set has put into next, if no node can hold it or its start would find it in use.
func CheckAddress(ctx context.Context, cluster Cluster, base, next *cib.Configuration, vip string) error {
	address, _, _ := strings.Cut(strings.TrimSpace(vip), "/")
	found, err := cluster.Inspect(ctx, nil, nil, []string{address})
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(found.Nodes, func(n api.Inspection) bool { return len(n.MissingSubnets) == 0 }) {
		return invalid("vip", "%s is not a host address in any node's subnet", address)
	}
	ip, _ := netip.ParseAddr(address) // Set has checked it
	owner := next.Resource(settings.Of(next).AddressOwner(ip))
	if owner == nil || settings.Of(base).AddressOwner(ip) != "" || !inUse(found.Nodes, address) {
		return nil
	}
	if detects, err := cib.ParseBool(settings.Of(next).Params(owner)["dad"]); err == nil && !detects {
		return nil // with proxy ARP, every address seems to be in use
	}
	return invalid("vip", "%s is already in use by another host", address)
}
