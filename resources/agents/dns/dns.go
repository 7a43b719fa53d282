// Package dns is the native agent ocf:paceline:dns: an authoritative server whose records follow the cluster's active resources.
//
// Guarantees: a response names only reachable nodes on which the resource is active in the latest known state; virtual IPs are always
// returned. A node whose state may be stale closes its port, so that resolvers try another. Other zones get REFUSED; there is no recursion.
//
// Package names selects a name's addresses. A response is a pure function of these and the query (zone.go).
package dns

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"paceline/resources"
	"paceline/resources/agents/dns/names"
	"paceline/resources/cluster"
	"paceline/resources/host/clock"
	"paceline/resources/host/supervisor"
	"paceline/resources/host/watch"
	"paceline/resources/native"
)

var Agent = supervisor.Builtin("dns")

// retry is the pause after a port could not be opened.
const retry = time.Second

var meta = resources.MetaData{
	Name: "dns", AgentVersion: "1.0",
	ShortDesc: "Authoritative DNS server whose records follow the cluster's active resources",
	LongDesc: "Run this resource as a clone, and delegate the zone to some of the nodes. Each name resolves to the addresses of the nodes on which its " +
		"resource is active or, if the resource is a virtual IP, to that address. This agent runs only inside the paceline daemon, which tracks the " +
		"active resources. For several zones, configure one resource for each; they share the port.",
	Parameters: append(slices.Clone(names.Parameters), []resources.Parameter{
		names.Empty, names.Static,
		{Name: "rate", Type: "integer", Default: "200", Reloadable: true,
			ShortDesc: "Rate limit: UDP responses per second for each client network (/24, or /56 for IPv6); 0 means no limit",
			LongDesc:  "Clients above the limit get a truncated response, no larger than their query, which makes them retry over TCP. This prevents amplification attacks."},
		{Name: "places", Reloadable: true, ShortDesc: "File that maps clients to sites (GeoDNS); each client is sent to the nearest site where the service is active",
			LongDesc: "Each line has a network, a country code (DE) or * for all other clients, followed by the sites, nearest first. A node's site is its node " +
				"attribute site; for nearest: records it is the node's cluster. The file must exist on every node, and is reloaded when it changes."},
		{Name: "mmdb", Reloadable: true, ShortDesc: "GeoIP database in MaxMind format, required for country codes in the places file"},
		{Name: "listen", ShortDesc: "Addresses or networks to listen on, separated by spaces; each node uses those of its addresses that match, by default its cluster address",
			LongDesc: "The cluster's virtual IPs match, too: the node that has one answers on it. Other addresses that a node gains are used from the next monitor."},
		{Name: "port", Type: "integer", Default: "53", ShortDesc: "UDP and TCP port to listen on"},
	}...),
	Actions: supervisor.Actions(supervisor.Timeouts{resources.ReloadAgent: 20 * time.Second}),
}

// config holds a resource's parsed parameters.
type config struct {
	*names.Zone
	rate   int            // UDP responses per second and client network; 0 means no limit
	listen []netip.Prefix // empty means the node's cluster address
	port   int
	params map[string]string
}

// readConfig parses a resource's parameters. Errors name the parameter.
func readConfig(params map[string]string) (config, error) {
	v := resources.NewValues(&meta, params)
	c := config{rate: v.Int("rate", 0, 1_000_000), port: v.Int("port", 1, 65535), params: params}
	for _, text := range strings.Fields(v.String("listen")) {
		p, err := netip.ParsePrefix(text)
		if a, bad := netip.ParseAddr(text); bad == nil {
			if a.IsUnspecified() {
				v.Failf("listen", "%s is not an address of a node; use %[1]s/0 to listen on all of them", a)
			}
			p, err = netip.PrefixFrom(a, a.BitLen()), nil
		}
		if err != nil {
			v.Failf("listen", "invalid address or network %q (example: 10.0.0.0/24)", text)
		}
		c.listen = append(c.listen, p.Masked())
	}
	var err error
	if c.Zone, err = names.Read(params); err != nil {
		return c, err
	}
	return c, v.Err()
}

// Runner is the agent.
type Runner struct {
	*native.Agent
	view      cluster.View
	notes     native.Notes
	answers   responseCounts
	log       *slog.Logger
	loops     supervisor.Supervisor[*instance]
	listeners listeners
}

// instance is the state of one served zone.
type instance struct {
	resource  string
	served    *served
	listeners *listeners
	log       *slog.Logger
	wake      chan struct{} // requests a reconcile

	mu        sync.Mutex // held while the port opens or closes
	config    config
	bound     []netip.AddrPort // empty while the port is closed
	missing   []string
	built     *zone // the last zone built, and its inputs
	inputs    zoneInputs
	places    *Places // nil without GeoDNS
	placesErr error   // why the places files cannot be reloaded
	err       error   // why the port cannot be opened at some address
}

// zoneInputs is what a zone is built from.
type zoneInputs struct {
	config *names.Zone
	places *Places
	state  cluster.State
}

// New creates the agent.
func New(c cluster.Config) *Runner {
	r := &Runner{view: c.Host, notes: native.NewNotes(c.RunDir, "dns"), log: supervisor.Logger(c.Logger)}
	r.Agent = &native.Agent{
		Meta: meta,
		Operations: map[string]native.Operation{
			resources.Start: r.start, resources.Stop: r.stop, resources.Monitor: r.monitor, resources.ReloadAgent: r.reload,
			resources.ValidateAll: r.validate,
		},
		Requires: func(_ context.Context, req resources.Request) resources.Result {
			c, err := readConfig(req.Params)
			if err == nil && len(c.listen) > 0 {
				var s cluster.State
				if r.view != nil {
					s, _ = r.view.Now()
				}
				_, err = c.endpoints(s)
			}
			if err == nil {
				_, err = ReadPlaces(req.Params, nil)
			}
			if err != nil {
				return supervisor.Unavailable(err)
			}
			return resources.Result{}
		},
		Parse: func(req resources.Request) resources.Result {
			_, err := readConfig(req.Params)
			return native.Refuse(err)
		},
	}
	return r
}

// validate also checks that the names' resources are configured.
func (r *Runner) validate(_ context.Context, req resources.Request) resources.Result {
	c, err := readConfig(req.Params)
	if err != nil {
		return native.Refuse(err)
	}
	if r.view == nil {
		return resources.Result{}
	}
	p, err := ReadPlaces(req.Params, nil)
	if err != nil {
		return supervisor.Unavailable(err)
	}
	if s, _ := r.view.Now(); s.MayAnswer() == "" {
		if site := p.unknownSite(s); site != "" {
			return supervisor.Invalidf("parameter places: no node has the attribute site=%s, and no site has that name", site)
		}
		if z := makeZone(c.Zone, req.Resource, s, nil); len(z.missing) > 0 {
			return supervisor.Invalidf("parameter records: %s", unknown(z.missing))
		}
	}
	return resources.Result{}
}

func unknown(missing []string) string {
	return "no primitive, group or clone is named " + strings.Join(missing, " or ")
}

var errOutside = errors.New("the dns agent runs only inside the paceline daemon, which tracks the active resources")

func (r *Runner) start(ctx context.Context, req resources.Request) resources.Result {
	if r.view == nil {
		return supervisor.Unavailable(errOutside)
	}
	c, err := readConfig(req.Params)
	if err != nil {
		return native.Refuse(err)
	}
	if r.loops.Get(req.Resource) != nil {
		return resources.Result{}
	}
	places, err := ReadPlaces(req.Params, nil)
	if err != nil {
		return supervisor.Unavailable(err)
	}
	native.Doing(ctx, "waiting for the resource state from the coordinator")
	for {
		s, changed := r.view.Now()
		if s = s.For(req.Resource); s.MayAnswer() == "" && !c.Awaits(s) {
			break
		}
		if !clock.Wait(ctx, changed) {
			return supervisor.Failf("%s: the port stays closed", cmp.Or(s.MayAnswer(), "other sites have not reported their active resources yet"))
		}
	}
	native.Doing(ctx, "opening port %d", c.port)
	v := r.newInstance(req.Resource, c)
	v.places = places
	s, _ := r.view.Now()
	v.reconcile(ctx, s.For(v.resource))
	if v.err != nil {
		v.shutdown()
		return supervisor.PrivilegedResult(v.err)
	}
	if err := r.notes.Save(req.Resource, c.Origin); err != nil {
		v.shutdown()
		return supervisor.Result(err)
	}
	r.supervise(ctx, v)
	return resources.Result{}
}

func (r *Runner) newInstance(resource string, c config) *instance {
	name := cluster.Base(resource)
	return &instance{
		resource: resource, served: newServed(name, c.Origin, r.answers.of(name)), listeners: &r.listeners, log: r.log, config: c, wake: make(chan struct{}, 1),
	}
}

// supervise keeps the answers up to date until the resource is stopped.
func (r *Runner) supervise(ctx context.Context, v *instance) {
	r.loops.Start(ctx, v.resource, v, func(ctx context.Context) {
		defer v.shutdown()
		for ctx.Err() == nil {
			s, changed := r.view.Now()
			var again <-chan time.Time
			if !v.reconcile(ctx, s.For(v.resource)) {
				again = time.After(retry)
			}
			select {
			case <-ctx.Done():
			case <-changed:
			case <-v.wake:
			case <-again:
			}
		}
	})
}

// reconcile serves the given state, or closes the port if the node must not answer. It returns false if the port cannot be opened.
func (v *instance) reconcile(ctx context.Context, s cluster.State) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	if why := s.MayAnswer(); why != "" {
		if len(v.bound) > 0 {
			v.log.Warn("not serving DNS on this node: the port is closed", "res", v.resource, "err", why)
		}
		v.unbind()
		v.err = nil
		return true
	}
	v.readPlaces()
	z := v.zone(s)
	if !slices.Equal(z.missing, v.missing) && len(z.missing) > 0 {
		v.log.Warn("DNS names refer to missing resources and have no address", "res", v.resource, "err", unknown(z.missing))
	}
	v.missing = z.missing
	v.served.zone.Store(z)
	v.served.rate.Store(int64(v.config.rate))
	err := v.listen(ctx, s)
	if err != nil && (v.err == nil || v.err.Error() != err.Error()) {
		v.log.Warn("cannot serve DNS on this node", "res", v.resource, "err", err)
	}
	v.err = err
	return err == nil
}

// zone returns the zone for a state, rebuilding it only if its inputs have changed.
func (v *instance) zone(s cluster.State) *zone {
	name := cluster.Base(v.resource)
	of := zoneInputs{v.config.Zone, v.places, v.config.Narrow(s, name)}
	if v.built == nil || v.inputs.config != of.config || v.inputs.places != of.places || !reflect.DeepEqual(v.inputs.state, of.state) {
		v.built, v.inputs = makeZone(of.config, name, of.state, of.places).pack(), of
	}
	return v.built
}

// readPlaces reloads the places files if they have changed. On an error it keeps the previous contents.
func (v *instance) readPlaces() {
	p, err := ReadPlaces(v.config.params, v.places)
	if err == nil {
		v.places = p
	} else if v.placesErr == nil || v.placesErr.Error() != err.Error() {
		v.log.Warn("cannot reload the places or mmdb file; using the previous contents", "res", v.resource, "err", err)
	}
	v.placesErr = err
}

// listen opens and closes ports to match the node's addresses and the virtual IPs. If none matches any longer, the open ones stay.
func (v *instance) listen(ctx context.Context, s cluster.State) error {
	wanted, err := v.config.endpoints(s)
	if err != nil {
		return err
	}
	v.bound = slices.DeleteFunc(v.bound, func(at netip.AddrPort) bool {
		gone := !slices.ContainsFunc(wanted, func(e endpoint) bool { return e.AddrPort == at })
		if gone {
			v.listeners.remove(at, v.served)
		}
		return gone
	})
	for _, at := range wanted {
		if slices.Contains(v.bound, at.AddrPort) {
			continue
		}
		if failed := v.listeners.add(ctx, at, v.served, v.log); failed == nil {
			v.bound = append(v.bound, at.AddrPort)
		} else if err == nil {
			err = failed
		}
	}
	return err
}

// unbind stops serving at all addresses. The caller holds mu.
func (v *instance) unbind() {
	for _, at := range v.bound {
		v.listeners.remove(at, v.served)
	}
	v.bound = nil
}

func (v *instance) shutdown() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.unbind()
}

func (r *Runner) stop(_ context.Context, req resources.Request) resources.Result {
	r.loops.Stop(req.Resource)
	return supervisor.Result(r.notes.Forget(req.Resource))
}

// monitor also resumes serving after a daemon restart.
func (r *Runner) monitor(ctx context.Context, req resources.Request) resources.Result {
	var zone string
	if v := r.loops.Get(req.Resource); v != nil {
		v.mu.Lock()
		defer v.mu.Unlock()
		watch.Wake(v.wake)                    // files and addresses may have changed
		if v.err != nil && len(v.bound) > 0 { // a restart would fail, and end the service at the other addresses
			return resources.Errorf(resources.Degraded, "%v", v.err)
		}
		return supervisor.PrivilegedResult(v.err)
	}
	if !r.notes.Load(req.Resource, &zone) {
		return resources.Errorf(resources.NotRunning, "the DNS server is not running on this node")
	}
	if r.view == nil {
		return resources.Result{} // the server runs in the daemon
	}
	c, err := readConfig(req.Params)
	if err != nil {
		return native.Refuse(err)
	}
	r.supervise(ctx, r.newInstance(req.Resource, c))
	return resources.Result{}
}

// reload applies changed records, TTL and limits without closing the port.
func (r *Runner) reload(_ context.Context, req resources.Request) resources.Result {
	c, err := readConfig(req.Params)
	if err != nil {
		return native.Refuse(err)
	}
	if _, err := ReadPlaces(req.Params, nil); err != nil {
		return supervisor.Unavailable(err)
	}
	v := r.loops.Get(req.Resource)
	if v == nil {
		return resources.Errorf(resources.NotRunning, "the DNS server is not running on this node")
	}
	v.mu.Lock()
	v.config = c
	v.mu.Unlock()
	watch.Wake(v.wake)
	return resources.Result{}
}

// Close stops the servers. The next daemon resumes them.
func (r *Runner) Close() { r.loops.Close() }
