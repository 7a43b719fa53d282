package quorum

import (
	"fmt"
	"sort"

	"paceline/agent/cib"
)

// Voter is a member of the voter set as this node sees it.
type Voter struct {
	ID    string
	Name  string
	Heard bool  // gossip says it is alive now (the node itself always is)
	Fault Fault // what it says of its store
}

// Input is what a verdict is made from.
type Input struct {
	Self     string // ID of this node
	Voters   []Voter
	Growing  string // name of one that is being made a voter: by the word of others it may be one already; "" if there is none
	Leader   string // ID of the raft leader that this node knows of; "" if none
	Together bool   // this incarnation was in live quorum with every present voter: it saw a leader while all were heard
	Fault    Fault  // of this node's store, which may not even name the voters then
	Stuck    bool   // of two voters that reach each other by gossip, both have been without a leader for longer than an election takes
	Expel    bool   // the other one of two counts as lost although it is reachable
}

// Verdict says whether this node is part of a quorate partition, and why.
type Verdict struct {
	Quorate bool   `json:"quorate"`
	Votes   int    `json:"votes"`  // voters that are reachable and can take part, this node included
	Total   int    `json:"total"`  // voters
	Needed  int    `json:"needed"` // majority
	Reason  string `json:"reason"` // a sentence part for status
	// Takeover is the ID of the other one of exactly two voters, when this node may take over after that peer's confirmed
	// fencing. It is empty in every other case.
	Takeover string `json:"takeover,omitempty"`
}

// Majority returns how many of n voters are needed: more than half.
func Majority(n int) int { return n/2 + 1 }

// Judge gives the verdict.
func Judge(in Input) Verdict {
	v := Verdict{Total: len(in.Voters), Needed: Majority(len(in.Voters))}
	self := false
	var missing, faulty []string
	var otherID, other string
	for _, m := range in.Voters {
		if m.ID == in.Self {
			self, m.Heard, m.Fault = true, true, in.Fault
		} else {
			otherID, other = m.ID, m.Name
		}
		switch {
		case !m.Heard:
			missing = append(missing, m.Name)
		case m.Fault != "":
			faulty = append(faulty, fmt.Sprintf("%s (%s)", m.Name, m.Fault.Text()))
		default:
			v.Votes++
		}
	}
	sort.Strings(missing)
	sort.Strings(faulty)
	reachable := v.Votes + len(faulty)
	switch {
	case in.Fault != "" && in.Leader == "":
		v.Reason = "this node cannot participate: " + in.Fault.Text()
	case v.Total == 0:
		v.Reason = "this node does not know the voters: it has no copy of the cluster state and cannot reach a coordinator"
	case reachable >= v.Needed && in.Leader != "": // a store that has halted still acknowledges entries
		v.Quorate = true
		v.Reason = fmt.Sprintf("%s of %d", countVoters(v.Votes), v.Total)
		if without := append(missing, faulty...); len(without) > 0 {
			v.Reason += ", without " + list(without)
		}
	case reachable >= v.Needed:
		v.Reason = fmt.Sprintf("%s of %d reachable, but no coordinator is elected", countVoters(reachable), v.Total)
		if len(faulty) > 0 {
			v.Reason += ": " + list(faulty) + " cannot participate"
		} else if in.Stuck {
			v.Reason += ": " + other + " responds to gossip, but not on the peer port (check the firewall and the MTU)"
		}
		if v.Total == 2 && self && in.Together && in.Growing == "" && in.Expel {
			v.Takeover = otherID
			v.Reason += "; " + other + " must be fenced before this node can continue"
		}
	case v.Total == 2 && self && in.Together && in.Growing != "":
		v.Reason = fmt.Sprintf("only 1 of 2 voters is reachable, and %s was being added as a voter and may already be one: waiting for either node, or for an operator (paceline cluster force-quorum)", in.Growing)
	case v.Total == 2 && self && in.Together:
		v.Takeover = otherID
		v.Reason = fmt.Sprintf("only 1 of 2 voters is reachable: %s must be confirmed fenced before this node can continue", list(missing))
	case v.Total == 2 && self:
		v.Reason = fmt.Sprintf("this node has been alone since it started: waiting for %s, or for an operator (if it is off: paceline node fence --confirmed %[1]s)", list(missing))
	default:
		v.Reason = fmt.Sprintf("%s of %d reachable, %d needed; unreachable: %s", countVoters(reachable), v.Total, v.Needed, list(missing))
	}
	return v
}

func countVoters(n int) string {
	if n == 1 {
		return "1 voter"
	}
	return fmt.Sprintf("%d voters", n)
}

func list(names []string) string { return cib.Enumerate(names, "and") }
