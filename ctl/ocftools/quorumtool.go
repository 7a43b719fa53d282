package ocftools

import (
	"fmt"
	"strings"
	"time"

	"paceline/agent/api"
)

// exitNotQuorate is corosync-quorumtool's status for a partition without quorum.
const exitNotQuorate = 2

// quorumTool prints the quorum and the members in the layout of corosync-quorumtool.
func quorumTool(c *call) error {
	var list bool
	o := commonOptions(c)
	o.bool(&list, "l")
	o.accept(noValue, "s", "p")
	o.refused("the cluster manages votes automatically: see `paceline cluster status`", "e", "v", "n", "f", "m")
	if err := o.parse(c); err != nil {
		return err
	}
	s, err := c.status()
	if err != nil {
		return err
	}
	var members strings.Builder
	online, local := 0, ""
	for _, n := range s.Nodes {
		if n.Name == s.Node {
			local = n.ID
		}
		if n.Online && n.Role != api.RoleRemote {
			online++
			fmt.Fprintf(&members, "%10s %10d %10s %s%s\n", n.ID, 1, "NR", n.Name, unless(n.Name != s.Node, " (local)"))
		}
	}
	section := func(title string) { c.say(title + "\n" + strings.Repeat("-", len(title)) + "\n") }
	field := func(name string, value any) { c.say(fmt.Sprintf("%-18s%v\n", name+":", value)) }
	if q := s.Quorum; !list {
		section("Quorum information")
		field("Date", s.Time.Local().Format(time.ANSIC))
		field("Quorum provider", "paceline")
		field("Nodes", online)
		field("Node ID", local)
		field("Quorate", map[bool]string{true: "Yes", false: "No"}[q.Quorate])
		c.say("\n")
		section("Votequorum information")
		field("Expected votes", q.Total)
		field("Highest expected", q.Total)
		field("Total votes", q.Votes)
		field("Quorum", q.Needed)
		field("Flags", unless(!q.Quorate, "Quorate"))
	}
	c.say("\n")
	section("Membership information")
	c.say("    Nodeid      Votes    Qdevice Name\n" + members.String())
	if !list && !s.Quorum.Quorate {
		return failure{code: exitNotQuorate}
	}
	return nil
}
