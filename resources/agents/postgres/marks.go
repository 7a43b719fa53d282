package postgres

import (
	"fmt"
	"strconv"
	"strings"
)

// marks are the timelines and positions that the cluster has committed for a database. They are kept apart from the Record because earlier
// releases refuse a Record with unknown fields. A node of such a release neither reads nor updates them, so they are lower bounds.
type marks struct {
	system  string
	highest int    // no promotion may use this timeline, or a lower one
	floor   point  // every node in Record.Copies had replayed this: a directory that lacks it was reset to an older state
	resumed point  // the last shutdown checkpoint from which a primary continued on the same timeline
	log     string // the lineage of the cluster's log in which Record.Copies was last known to be true; "" after an earlier release
}

// parseMarks reads the marks of a database. Those of another database, and unknown fields, are ignored.
func parseMarks(text, system string) marks {
	var m marks
	for word := range strings.FieldsSeq(text) {
		switch name, value, _ := strings.Cut(word, "="); name {
		case "system":
			m.system = value
		case "timeline":
			m.highest, _ = strconv.Atoi(value)
		case "log":
			m.log = value
		case "floor":
			m.floor = parsePoint(value)
		case "resumed":
			m.resumed = parsePoint(value)
		}
	}
	if m.system != system {
		return marks{system: system}
	}
	return m
}

func parsePoint(text string) point {
	first, second, _ := strings.Cut(text, ":")
	timeline, err := strconv.Atoi(first)
	at, err1 := ParseLSN(second)
	if err != nil || err1 != nil {
		return point{}
	}
	return point{timeline, at}
}

func (m marks) String() string {
	return fmt.Sprintf("system=%s timeline=%d floor=%d:%v resumed=%d:%v log=%s",
		m.system, m.highest, m.floor.timeline, m.floor.at, m.resumed.timeline, m.resumed.at, m.log)
}

// forked reports whether a forced quorum may have reset the Record and the marks to an earlier state. log is the present lineage.
func (m marks) forked(r Record, log string) bool {
	return m.log != "" && m.log != log && !r.isStandby()
}

// raise moves the floor up to a point of the primary's trail. A floor that is not on that trail was given up by an earlier release.
func (m *marks) raise(primary trail, to point) {
	m.highest = max(m.highest, primary.timeline)
	if m.floor.before(to) || !primary.contains(m.floor) && m.floor.timeline < primary.timeline {
		m.floor = to
	}
}

// outdatedReason says why a copy must not be promoted although the Record may list it; "" if it has all that was committed. A standby cluster has
// no floor: its primary is at another site.
func (m marks) outdatedReason(r Record, self string, own trail) string {
	if r.isStandby() || own.contains(m.floor) {
		return ""
	}
	return fmt.Sprintf("the data on %s ends at %v, but the database had reached %v: the directory was reset to a snapshot, a backup or a recovery target", self, own.point, m.floor)
}

// mayResume reports whether a primary that was shut down cleanly, with the checkpoint at the end of own, may continue on its timeline. Each
// checkpoint is valid once: a second start from it, after the directory was reset, would write different WAL at the same positions.
func (m marks) mayResume(r Record, self string, own trail) bool {
	return r.Primary == self && r.Has(self) && own.timeline >= m.highest && m.resumed.before(own.point) && own.contains(m.floor)
}

// otherCopy is what another replica reports while this one decides whether to erase its data.
type otherCopy struct {
	name      string
	streaming bool // it follows the primary
	waiting   bool // it has its old data, and also lacks the space for a new copy
	copying   bool
}

// mayErase reports whether a node without space for a second copy may erase its data unconfirmed: only if another replica keeps a copy that
// is at least as good. If several are waiting, only one goes first.
func mayErase(r Record, self string, rest []otherCopy) bool {
	first, spare := true, false
	for _, o := range rest {
		switch {
		case o.streaming && (r.Has(o.name) || !r.Has(self)):
			return true
		case o.copying:
			first = false
		case o.waiting:
			after := r.Has(o.name) && !r.Has(self) || r.Has(o.name) == r.Has(self) && self < o.name
			first, spare = first && after, spare || after
		}
	}
	return first && spare
}
