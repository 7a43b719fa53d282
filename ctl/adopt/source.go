package adopt

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"paceline/agent/cib"
	"paceline/agent/sys/envfile"
)

// Source is a Pacemaker cluster as one of its nodes sees it.
type Source struct {
	Corosync
	CIB *cib.CIB
	// Unread lists what the CIB contains and paceline's model cannot hold.
	Unread []string
	SBD    SBD
}

// SBD is the set-up of the sbd daemon.
type SBD struct {
	InUse                    bool
	Disks, Watchdog, Timeout string
}

// ParseSBD reads the shell variables in sbd's settings.
func ParseSBD(text string) SBD {
	values := envfile.Parse([]byte(text))
	return SBD{Disks: values["SBD_DEVICE"], Watchdog: cmp.Or(values["SBD_WATCHDOG_DEV"], "/dev/watchdog"), Timeout: cmp.Or(values["SBD_WATCHDOG_TIMEOUT"], "5")}
}

// NewSource completes the node list with the names and numbers under which Pacemaker knows the nodes.
func NewSource(c *Corosync, state *cib.CIB) (*Source, error) {
	s := &Source{Corosync: *c, CIB: state}
	if len(c.Members) == 0 {
		return nil, errors.New("corosync.conf has no nodelist: add one that lists every node")
	}
	s.Members = slices.Clone(c.Members)
	for i, m := range s.Members {
		node := state.NodeByID(strconv.FormatUint(uint64(m.Number), 10))
		if m.Number == 0 {
			node = state.NodeByName(cmp.Or(m.Name, m.Addresses[0]))
		}
		if node == nil {
			return nil, fmt.Errorf("the node at %s is in corosync.conf, but Pacemaker does not know it: start it, or remove it from the nodelist", m.Addresses[0])
		}
		number, err := strconv.ParseUint(node.ID, 10, 32)
		if err != nil || slices.Contains(s.Names()[:i], node.Uname) {
			return nil, fmt.Errorf("node %s needs one entry in corosync.conf, with its own nodeid", node.Uname)
		}
		s.Members[i].Name, s.Members[i].Number = node.Uname, uint32(number)
	}
	return s, nil
}

// Names lists the members in the order of the node list.
func (s *Source) Names() []string {
	var names []string
	for _, m := range s.Members {
		names = append(names, m.Name)
	}
	return names
}

// Member returns the member of a name.
func (s *Source) Member(name string) (Member, bool) {
	if at := slices.Index(s.Names(), name); at >= 0 {
		return s.Members[at], true
	}
	return Member{}, false
}
