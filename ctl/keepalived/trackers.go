package keepalived

import (
	"slices"
	"strconv"
	"time"

	"paceline/agent/cib"
)

// track is the effect of a tracker on placement.
type track struct {
	attribute string // also the ID of the tracker
	weight    int    // 0: a failure bans the node
	reverse   bool
}

// tracks converts the track_* lists of an instance or a sync group. If unweighted is set, it is the reason why weights do not apply.
func (c *converter) tracks(block *statement, unweighted string) []track {
	var list []track
	for _, kind := range []struct {
		list, definition string
		tracker          func(*statement) string
	}{
		{"track_script", "vrrp_script", c.scriptTracker},
		{"track_process", "vrrp_track_process", c.processTracker},
		{"track_interface", "", func(entry *statement) string { return c.linkTracker(entry.keyword()) }},
	} {
		var seen []string
		for _, entry := range block.entries(kind.list) {
			var t track
			subject := entry
			if kind.definition == "" && !interfaceName.MatchString(entry.keyword()) {
				c.add(Refused, entry.Place, kind.list+": invalid interface name")
				continue
			}
			if kind.definition != "" {
				if subject = c.definition(kind.definition, entry.keyword(), block); subject == nil {
					c.leaveOut(Omitted, entry, kind.list+": no "+kind.definition+" of this name precedes it, so keepalived ignores it")
					continue
				}
				if s := c.setting(subject, "weight"); s != nil {
					t = c.weighted(t, s.Place, s.words)
				}
			}
			if slices.Contains(seen, entry.keyword()) {
				c.leaveOut(Omitted, entry, kind.list+": keepalived ignores a repeated entry")
				continue
			}
			seen = append(seen, entry.keyword())
			if t = c.weighted(t, entry.Place, entry.words[1:]); t.weight != 0 && unweighted != "" {
				c.leaveOut(Omitted, entry, kind.list+": keepalived ignores an entry with a weight "+unweighted)
				continue
			}
			if t.attribute = kind.tracker(subject); c.full(entry.Place) {
				return nil
			}
			list = append(list, t)
		}
	}
	return list
}

// definition finds a named top-level block that precedes user, which is one, too.
func (c *converter) definition(keyword, name string, user *statement) *statement {
	i := slices.IndexFunc(c.root.peek(keyword), func(s *statement) bool { return s.arg(0) == name })
	if i < 0 {
		return nil
	}
	s := c.root.peek(keyword)[i]
	if slices.Index(c.root.children, s) > slices.Index(c.root.children, user) {
		return nil
	}
	return s
}

// weighted applies the words "weight N [reverse|noreverse]" to a track.
func (c *converter) weighted(t track, at Place, words []string) track {
	if len(words) == 0 {
		return t
	}
	s := &statement{words: words}
	weight, err := strconv.Atoi(s.arg(0))
	if s.keyword() != "weight" || err != nil || weight < -254 || weight > 254 || len(words) > 3 ||
		!slices.Contains([]string{"", "reverse", "noreverse", "no_reverse"}, s.arg(1)) {
		c.add(Refused, at, "expected weight, a number from -254 to 254, and optionally reverse; a list has one entry on each line")
		return t
	}
	if t.weight = weight; s.arg(1) != "" {
		t.reverse = s.arg(1) == "reverse"
	}
	return t
}

func (c *converter) tracker(id string, p params) string {
	c.define(primitive{id: id, agent: "ocf:paceline:check", cloned: true}, append(p, param{"attribute", id}))
	return id
}

func (c *converter) scriptTracker(s *statement) string {
	s.used = true
	id := c.id("script "+s.arg(0), "track-"+s.arg(0))
	script := c.setting(s, "script")
	if script == nil {
		c.remark(Refused, s, "script is missing")
		return id
	}
	c.extraWords(script, 1)
	interval := c.duration(c.setting(s, "interval"), time.Second)
	p := append(c.scriptProbe(script, id), params{
		{"check_interval", cib.FormatDuration(interval)}, {"attempt_timeout", cib.FormatDuration(c.duration(c.setting(s, "timeout"), interval))},
		{"rise", strconv.Itoa(c.integer(c.setting(s, "rise"), 1, 1000, 1))}, {"fall", strconv.Itoa(c.integer(c.setting(s, "fall"), 1, 1000, 1))},
	}...)
	if c.setting(s, "init_fail") != nil {
		p = append(p, param{"init_fail", "yes"})
	}
	return c.tracker(id, append(p, c.accountParams(c.account(c.setting(s, "user"), 0))...))
}

// pollInterval applies to what keepalived learns from the kernel without polling: links and processes.
const pollInterval = 500 * time.Millisecond

func (c *converter) processTracker(s *statement) string {
	s.used = true
	id := c.id("process "+s.arg(0), "track-"+s.arg(0))
	process := c.setting(s, "process")
	if process.arg(0) == "" || !plain(process.arg(0)) {
		c.remark(Refused, s, "process is missing or invalid")
		return id
	}
	if len(process.words) > 2 {
		c.remark(Lost, process, "only the name is matched, not the arguments; use kind=command with pgrep -f")
	}
	if quorum := c.setting(s, "quorum"); c.integer(quorum, 0, 1<<20, 1) != 1 {
		c.remark(Lost, quorum, "one process is enough for the check to pass")
	}
	delay := c.duration(c.setting(s, "delay"), 0)
	polls := func(keyword string) string {
		return strconv.Itoa(1 + int(c.duration(c.setting(s, keyword), delay)/pollInterval))
	}
	return c.tracker(id, params{
		{"kind", "process"}, {"target", process.arg(0)},
		{"check_interval", cib.FormatDuration(pollInterval)}, {"rise", polls("fork_delay")}, {"fall", polls("terminate_delay")},
	})
}

func (c *converter) linkTracker(nic string) string {
	return c.tracker(c.id("link "+nic, "link-"+nic), params{
		{"kind", "link"}, {"target", nic}, {"check_interval", cib.FormatDuration(pollInterval)}, {"rise", "1"}, {"fall", "1"},
	})
}
