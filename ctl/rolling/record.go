package rolling

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/sys/lists"
	"paceline/ctl/render"
)

type step string

const (
	queued    step = api.PatchQueued
	draining  step = "draining"
	running   step = "running"
	rebooting step = "rebooting"
	returning step = "returning"
)

// record is the value of api.PatchAttribute on one node.
type record struct {
	node   string
	step   step
	owner  string    // ID of the process that carries out the run
	since  time.Time // start of the run; later failures stop it
	boot   string    // the node's boot before it may be rebooted
	exec   bool      // the run has a command
	reboot bool      // the node has to reboot
	// accepted is the digest of the risk of draining the node that the operator has confirmed.
	accepted string
	scores   map[string]int // replicaScores before the node was drained
}

func (r record) String() string {
	text := fmt.Sprintf("%s owner=%s since=%d boot=%s exec=%t reboot=%t", r.step, r.owner, r.since.Unix(), r.boot, r.exec, r.reboot)
	text += render.Prefixed(" accepted=", r.accepted)
	for _, id := range lists.SortedKeys(r.scores) {
		text += fmt.Sprintf(" score=%d:%s", r.scores[id], id)
	}
	return text
}

// parseRecord ignores unknown keys, which a later release may add.
func parseRecord(node, text string) record {
	first, rest, _ := strings.Cut(text, " ")
	r := record{node: node, step: step(first), scores: map[string]int{}}
	for word := range strings.FieldsSeq(rest) {
		switch key, value, _ := strings.Cut(word, "="); key {
		case "owner":
			r.owner = value
		case "since":
			seconds, _ := strconv.ParseInt(value, 10, 64) // if it is damaged, every failure counts
			r.since = time.Unix(seconds, 0)
		case "boot":
			r.boot = value
		case "exec":
			r.exec = value == "true"
		case "reboot":
			r.reboot = value == "true"
		case "accepted":
			r.accepted = value
		case "score":
			score, id, _ := strings.Cut(value, ":")
			r.scores[id], _ = strconv.Atoi(score) // if it is damaged, nothing is waited for
		}
	}
	return r
}

func (r record) at(s step) record {
	r.step = s
	return r
}

func (r record) save() cib.Change { return setAttribute(r.node, api.PatchAttribute, r.String()) }

func (r record) remove() cib.Change { return setAttribute(r.node, api.PatchAttribute, "") }

// setAttribute deletes the attribute if value is empty.
func setAttribute(node, name, value string) cib.Change {
	set := &cib.SetNodeAttr{Node: node, Name: name}
	if value != "" {
		set.Value = &value
	}
	return cib.Change{SetNodeAttr: set}
}

func attribute(n *cib.Node, name string) string {
	for _, set := range n.Attributes {
		if value, ok := set.Get(name); ok {
			return value
		}
	}
	return ""
}

// recordsOf lists the nodes that a run has not finished.
func recordsOf(c *cib.Configuration) []record {
	var out []record
	for _, n := range c.Nodes {
		if text := attribute(n, api.PatchAttribute); text != "" {
			out = append(out, parseRecord(n.Uname, text))
		}
	}
	return out
}
