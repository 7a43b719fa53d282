package membership

import (
	"log/slog"
	"net"
	"slices"
	"strconv"
	"sync"

	"paceline/agent/sys/durable"
	"paceline/agent/sys/lists"
	"paceline/resources/host/statefile"
)

// contactsMax bounds the remembered addresses.
const contactsMax = 256

// Contacts are the other nodes' gossip addresses, saved for the next start. A configured node's addresses are kept even after it leaves
// gracefully, because all nodes may leave and return together.
type Contacts struct {
	path string
	log  *slog.Logger

	mu    sync.Mutex
	known []string
	kept  []string // what was last written
}

// OpenContacts reads the file. If it is missing or invalid, this node waits for the others to contact it.
func OpenContacts(path string, log *slog.Logger) *Contacts {
	c := &Contacts{path: path, log: log}
	if err := durable.ReadJSON(path, &c.known); statefile.IsFailure(err) {
		c.known = nil
		log.Warn("cannot read the saved node addresses; waiting for the other nodes to contact this one", "path", path, "err", err)
	}
	return c
}

// Learn updates the addresses from a view. configured names the nodes in the configuration.
func (c *Contacts) Learn(v View, self string, configured []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := contactAddresses(c.known, v, self, configured)
	if len(now) == 0 || slices.Equal(now, c.known) {
		return
	}
	c.known = now
	// Avoid a write on every node for each newcomer. In a large cluster a few missing addresses do not matter: those nodes dial too.
	if len(now) < len(c.kept)+len(c.kept)/8 && len(without(slices.Clone(c.kept), now)) == 0 {
		return
	}
	c.kept = now
	if err := durable.WriteJSON(c.path, 0o640, now); err != nil {
		c.log.Warn("cannot save the node addresses for the next start", "path", c.path, "err", err)
	}
}

// Missing returns the addresses of nodes that are absent from the view or have left. Membership itself retries failed nodes.
func (c *Contacts) Missing(v View) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var shown []string
	for _, m := range v.Members {
		if m.Status != Left {
			shown = append(shown, gossipAddresses(m)...)
		}
	}
	return without(slices.Clone(c.known), shown)
}

// All returns every address.
func (c *Contacts) All() []string { return c.Missing(View{}) }

func without(addrs, these []string) []string {
	drop := lists.Set(these)
	return slices.DeleteFunc(addrs, func(a string) bool { return drop[a] })
}

// contactAddresses returns the addresses to save: those in the view, except of nodes that left and are no longer configured. The earlier
// addresses are kept while a configured node is absent from the view.
func contactAddresses(before []string, v View, self string, configured []string) []string {
	var out []string
	before = slices.Clone(before)
	for _, m := range v.Members {
		switch {
		case m.Name == self:
		case m.Status == Left && !slices.Contains(configured, m.Name):
			before = without(before, gossipAddresses(m))
		default:
			out = append(out, gossipAddresses(m)...)
		}
	}
	whole := len(configured) > 0 && !slices.ContainsFunc(configured, func(name string) bool {
		_, shown := v.Member(name)
		return !shown
	})
	if !whole {
		out = append(out, without(before, out)...)
	}
	return out[:min(len(out), contactsMax)]
}

func gossipAddresses(m Member) []string {
	var out []string
	for _, a := range m.Addresses() {
		out = append(out, net.JoinHostPort(a, strconv.Itoa(m.Port)))
	}
	return out
}
