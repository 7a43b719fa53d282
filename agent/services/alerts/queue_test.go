package alerts

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"paceline/agent/cib"
	_ "paceline/integration/drawn"
)

// watched is a configuration with an alert agent and two recipients of mail.
func watched() cib.Configuration {
	return cib.Configuration{Alerts: []cib.Alert{
		{ID: "script", Path: "/x"},
		{ID: "mail", Path: cib.AlertMail, Recipients: []cib.AlertRecipient{{ID: "1", Value: "a@b"}, {ID: "2", Value: "c@d"}}, Select: &cib.AlertSelect{Nodes: true}},
	}}
}

func TestReceivers(t *testing.T) {
	c := watched()
	pair := func(list ...string) []cib.NVSet {
		s := cib.NVSet{}
		for i := 0; i < len(list); i += 2 {
			s.Pairs = append(s.Pairs, cib.NVPair{Name: list[i], Value: list[i+1]})
		}
		return []cib.NVSet{s}
	}
	c.Alerts[1].Meta, c.Alerts[1].Params = pair("timeout", "5s", "timestamp-format", ""), pair("server", "x", "from", "y")
	c.Alerts[1].Recipients[0].Meta, c.Alerts[1].Recipients[1].Params = pair("timeout", "1h", "findings", "no"), pair("server", "z")
	c.Alerts = append(c.Alerts, cib.Alert{ID: "off", Path: "/y", Meta: pair("enabled", "false")})
	list := Receivers(&c)
	if len(list) != 3 || list[0].Key != "script/" || list[0].Timeout != timeoutDefault || list[0].Timestamp != timestampDefault {
		t.Fatalf("receivers: %+v", list)
	}
	if r := list[1]; r.Key != "mail/1" || r.Timeout != timeoutMax || r.Timestamp != "" || r.Params["server"] != "x" || r.Wants(Event{Kind: KindFinding}) {
		t.Errorf("the first recipient: %+v", r)
	}
	if r := list[2]; r.Timeout != 5*time.Second || !reflect.DeepEqual(r.Params, map[string]string{"server": "z", "from": "y"}) || !r.Wants(Event{Kind: KindFinding}) {
		t.Errorf("the second recipient: %+v", r)
	}
}

func TestWants(t *testing.T) {
	all := []Event{{Kind: KindNode}, {Kind: KindFencing}, {Kind: KindResource}, {Kind: KindResource, Failed: true}, {Kind: KindAttribute, Attribute: "load"}, {Kind: KindFinding}}
	for _, c := range []struct {
		name string
		r    Receiver
		want []int
	}{
		{"an agent hears of all but attributes", Receiver{Path: "/x"}, []int{0, 1, 2, 3}},
		{"people hear of failures, and of what is found", Receiver{Path: cib.AlertMail, findings: true}, []int{0, 1, 3, 5}},
		{"who selects resources hears of all of them", Receiver{Path: cib.AlertMail, selected: &cib.AlertSelect{Resources: true}}, []int{2, 3}},
		{"all attributes", Receiver{Path: "/x", selected: &cib.AlertSelect{HasAttributes: true}}, []int{4}},
		{"other attributes", Receiver{Path: "/x", selected: &cib.AlertSelect{HasAttributes: true, Attributes: []cib.Attr{{Value: "x"}}, Fencing: true}}, []int{1}},
	} {
		var got []int
		for i, e := range all {
			if c.r.Wants(e) {
				got = append(got, i)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

// Whatever nodes hear of each other, and whichever node coordinates: each receiver is told each event once, in order, as long as what it has taken is known
// to the next coordinator.
func TestQueuesAgree(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		nodes := make([]queue, 3)
		state := &cib.CIB{Configuration: watched()}
		receivers := Receivers(&state.Configuration)
		revision := uint64(1)
		for i := range nodes {
			nodes[i].applyCommit(revision, time.Unix(0, 0), state)
		}
		lag := [3]int{}
		var past []*cib.CIB
		taken := map[string][]string{}
		catchUp := func(i int) {
			for ; lag[i] > 0; lag[i]-- {
				at := len(past) - lag[i]
				nodes[i].applyCommit(uint64(at)+2, time.Unix(0, 0), past[at])
			}
		}
		leader := 0
		for range rapid.IntRange(1, 40).Draw(t, "steps") {
			switch rapid.IntRange(0, 3).Draw(t, "what") {
			case 0: // something happens
				name := fmt.Sprint("n", len(past))
				next, err := cib.Apply(state, joins(name))
				if err != nil {
					t.Fatal(err)
				}
				state, revision = next, revision+1
				past = append(past, state)
				for i := range lag {
					lag[i]++
				}
				catchUp(leader)
			case 1: // a follower catches up
				catchUp(rapid.IntRange(0, 2).Draw(t, "node"))
			case 2: // a receiver takes some, and the others are told
				key := receivers[rapid.IntRange(0, 2).Draw(t, "receiver")].Key
				list := nodes[leader].next(key, rapid.IntRange(1, 3).Draw(t, "batch"))
				for _, e := range list {
					taken[key] = append(taken[key], e.Node)
					nodes[leader].markDelivered(key, mark{At: e.At})
				}
				for i := range nodes {
					if i != leader {
						nodes[i].merge(nodes[leader].progress())
					}
				}
			case 3: // another coordinates
				leader = rapid.IntRange(0, 2).Draw(t, "leader")
				catchUp(leader)
				nodes[leader].rewind(revision)
				for i := range nodes {
					if i != leader {
						nodes[leader].merge(nodes[i].snapshot())
					}
				}
			}
		}
		for _, r := range receivers {
			for _, e := range nodes[leader].next(r.Key, WaitingMax) {
				taken[r.Key] = append(taken[r.Key], e.Node)
			}
			var want []string
			for i := range past {
				want = append(want, fmt.Sprint("n", i))
			}
			if !slices.Equal(taken[r.Key], want) {
				t.Fatalf("%s was told of %v, want %v", r.Key, taken[r.Key], want)
			}
		}
	})
}

func TestQueueIsBounded(t *testing.T) {
	var q queue
	receivers := []Receiver{{Key: "x", Path: cib.AlertMail, findings: true}}
	for i := range WaitingMax + 10 {
		q.appendEvents(receivers, time.Unix(int64(i), 0), Event{Kind: KindFinding})
	}
	q.expire(time.Unix(15, 0))
	if len(q.Waiting) != WaitingMax-5 || q.Lost["x"] != 15 || q.next("x", 1)[0].Time.Unix() != 15 {
		t.Errorf("%d wait, %v are lost", len(q.Waiting), q.Lost)
	}
	if q.retain(nil); len(q.Waiting)+len(q.Lost) != 0 {
		t.Errorf("what nobody wants any more waits on: %d", len(q.Waiting))
	}
}

// A cluster that was set back to an older state has new events at old places.
func TestSetBack(t *testing.T) {
	q := queue{Last: Position{900, 0}, Marks: map[string]mark{"script/": {At: Position{900, 0}}}}
	c := &cib.CIB{Configuration: watched()}
	q.applyCommit(50, time.Time{}, c)
	q.rewind(50)
	q.applyCommit(51, time.Time{}, step(t, c, joins("a")))
	if got := q.next("script/", 5); len(got) != 1 {
		t.Errorf("%d events wait, want 1: %+v", len(got), q.state)
	}
}
