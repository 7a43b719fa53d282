package executor

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/transition"
	"paceline/fencing"
	"paceline/fencing/sbd"
)

// Version is that of the session protocol. Fields may be added to messages within one version; a receiver ignores those
// that it does not know.
const Version = 1

// Hello opens a session; the coordinator sends it first.
type Hello struct {
	Version     int           `json:"version"` // 0 is filled in by Dial
	Term        uint64        `json:"term"`
	Coordinator string        `json:"coordinator"` // its node name
	Cluster     string        `json:"cluster"`
	NodeLease   time.Duration `json:"node_lease"`
	Policy      Policy        `json:"policy"`
	// Voteless says that the node gets no log: it is not among the voters, or Raft does not reach it. It may know neither.
	Voteless bool `json:"voteless,omitempty"`
	// Serial dates the session among fence orders; Dial fills it in. Release 852a561 sends none.
	Serial uint64 `json:"serial,omitempty"`
	// Silence is how long the node may answer nothing before the session counts as lost; 0 means NodeLease. It is not sent.
	Silence time.Duration `json:"-"`
	// Relayable reports whether another member relays the session, or could. Then it counts as lost after three fifths of the lease, so that
	// a new one opens before the node's lease ends. nil means no. It must not block.
	Relayable func() bool `json:"-"`
	// Uptime is the coordinator's clock for Session.Permit and Serial; nil means the time since its machine's boot. It is not sent.
	Uptime func() time.Duration `json:"-"`
	// Heard returns when the node lived for sure by what it answered beside this session; nil: it answers nothing else. It must not block.
	Heard func() time.Time `json:"-"`
	// VotelessNow returns the value for Renew.Voteless; it may be nil.
	VotelessNow func() bool `json:"-"`
	// Stamps returns the value for Renew.Stamps; it may be nil.
	Stamps func() []sbd.Stamp `json:"-"`
}

// Values of Policy.NoQuorum, as of the option no-quorum-policy.
const (
	PolicyStop    = "stop"
	PolicyFreeze  = "freeze"
	PolicyIgnore  = "ignore"
	PolicyDemote  = "demote"
	PolicySuicide = "suicide" // also "fence"
)

// Policy is what the node does by itself when it is cut off. A Policy replaces the one before in full.
type Policy struct {
	// NoQuorum is stop (also when empty or not known), freeze, ignore, demote (demote what is promotable, stop the rest) or
	// suicide.
	NoQuorum string `json:"no_quorum_policy"`
	// StopOrder has the dependencies and timeouts for a self-stop. Coordinators of earlier releases send none.
	StopOrder *transition.StopOrder `json:"stop_order,omitempty"`
	// WatchdogFencing says that the others will take this node for dead when it was cut off for long enough: with a watchdog
	// it then ends itself, whatever NoQuorum says. That binds until Release.
	WatchdogFencing bool `json:"watchdog_fencing,omitempty"`
	// Release says that the others no longer rely on that. It has no effect in a Hello, which may arrive late.
	Release bool `json:"release,omitempty"`
	// Unmanaged names all resources (instances, or primitives with all their instances) that are to be left alone; null says nothing about it, and then the meta attributes of
	// each resource's last order count.
	Unmanaged []string `json:"unmanaged"`
	// Grace is how long the node keeps its resources running after its lease has expired (facts.GracePeriod). A Hello grants none: one that
	// arrives late could bring back a longer grace than the others wait for.
	Grace time.Duration `json:"grace,omitempty"`
	// NodeTimeout is the cluster option, for nodes that hold no log; 0 if it is not set.
	NodeTimeout time.Duration `json:"node_timeout,omitempty"`
	// Members names the configured members, of which the log of a former voter may lack some.
	Members []string `json:"members,omitempty"`
	// Revision is that of the coordinator's state. WebListen is the cluster option, and Tokens has the IDs of the access tokens. All three
	// are for nodes that receive no commits.
	Revision  uint64 `json:"revision,omitempty"`
	WebListen string `json:"web_listen,omitempty"`
	Tokens    string `json:"tokens,omitempty"`
	// Tickets names what runs only while the site holds a ticket.
	Tickets []TicketDependency `json:"tickets,omitempty"`
	// Frozen names what needs a ticket to be started or promoted, but keeps running without it. It is separate from Tickets because
	// earlier releases stop everything that is listed there.
	Frozen []TicketDependency `json:"frozen,omitempty"`
}

// Renew prolongs the lease from the moment of its arrival; RenewAck answers it.
type Renew struct {
	Seq uint64 `json:"seq"`
	// Epoch is that of the configuration; 0: nothing is said of it.
	Epoch int64 `json:"epoch,omitempty"`
	// Stock asks for the node's inventory. Earlier releases ignore it.
	Stock bool `json:"stock,omitempty"`
	// Voteless updates Hello.Voteless: a voter may miss the Raft entry that removes it. Release 852a561 never sets it.
	Voteless *bool `json:"voteless,omitempty"`
	// Stamps are the coordinator's latest writes to its SBD disks. Release 852a561 neither sends nor checks them.
	Stamps []sbd.Stamp `json:"stamps,omitempty"`
}

// RenewAck answers the Renew of the same number.
type RenewAck struct {
	Seq   uint64     `json:"seq"`
	Stock *Inventory `json:"stock,omitempty"`
	// Blocked says that an operation has outlasted its timeout because it waited for the cluster (see Config.Blocked). Earlier releases ignore it.
	Blocked bool `json:"blocked,omitempty"`
}

// AckResult says that the result of that call number is recorded: it is not sent again.
type AckResult struct {
	CallID int64 `json:"call_id"`
}

// Refused ends a session that could not be opened.
type Refused struct {
	Version int    `json:"version"`
	Reason  string `json:"reason"`
	Term    uint64 `json:"term"`    // the one refused
	Highest uint64 `json:"highest"` // the highest seen here
}

func (r *Refused) Error() string { return "open session: " + r.Reason }

// Welcome answers Hello.
type Welcome struct {
	Version     int    `json:"version"`
	Node        string `json:"node"`
	ID          string `json:"id"`
	Incarnation string `json:"incarnation"`
	Boot        string `json:"boot"`
	HighestTerm uint64 `json:"highest_term"` // before this session
	// Machine is an encoded bmc.Identity. Release 852a561 reports none.
	Machine string `json:"machine,omitempty"`
	// Inventory lists what may be active here, in the order in which it was started.
	Inventory []Item `json:"inventory"`
	// Running lists operations in flight and waiting, of whatever term.
	Running []Running `json:"running"`
	// FenceOrders lists the orders on which devices may be working, without parameters, and with the time that they have left. The results
	// of this daemon's orders follow. No other order of an earlier session will reach a device. Release 852a561 sends nil.
	FenceOrders []fencing.Order `json:"fence_orders"`
	// Unacked are the resources of results that follow, one for each: they were not acknowledged. Of recurring monitors none.
	Unacked []string `json:"unacked,omitempty"`
	// CutOff says why the node has acted for itself since the last session; empty if it has not.
	CutOff string `json:"cut_off,omitempty"`
	// PresumedDead is how long after the end of its last session this node is dead in truth, if its watchdog is armed and it is
	// bound to end itself; 0 if nobody may count on that.
	PresumedDead time.Duration `json:"presumed_dead,omitempty"`
	Pills
	// Watchdog says how the node's watchdog stands, for people; empty if it has none.
	Watchdog string `json:"watchdog,omitempty"`
	// Works and Tickets are always set: a coordinator of release 852a561 sends a RunOrder or Permits only then.
	Works   bool `json:"works,omitempty"`
	Tickets bool `json:"tickets,omitempty"`
	// Releases says that the node knows Policy.Release.
	Releases bool `json:"releases,omitempty"`
	// Batches says that the node knows what a transition.ProbeOrder is.
	Batches bool `json:"batches,omitempty"`
	// Attributes are the transient attributes that one of a pair has set without a coordinator; an empty value is a removal. Earlier releases
	// ignore them.
	Attributes map[string]string `json:"attributes,omitempty"`
}

// Item is one resource that is, or may be, active on the node.
type Item struct {
	Resource      string    `json:"resource"`
	Agent         cib.Agent `json:"agent"`
	Role          Role      `json:"role"`
	Unmanaged     bool      `json:"unmanaged,omitempty"`
	Digest        string    `json:"digest,omitempty"` // of the order that started it
	RestartDigest string    `json:"restart_digest,omitempty"`
	// Last is the newest result of a monitor or operation in this incarnation, without output; nil if there is none yet.
	Last      *transition.Result `json:"last,omitempty"`
	Recurring []RecurringItem    `json:"recurring,omitempty"`
	// The timeouts are those of the order that started it.
	StopTimeoutMS   int64 `json:"stop_timeout_ms,omitempty"`
	DemoteTimeoutMS int64 `json:"demote_timeout_ms,omitempty"`
}

// RecurringItem is a recurring monitor that runs on the node.
type RecurringItem struct {
	Operation  string `json:"operation"`
	IntervalMS int64  `json:"interval_ms"`
	RC         int    `json:"rc"` // last reported
	Status     int    `json:"status"`
	Digest     string `json:"digest,omitempty"`
}

// Running is an operation in flight, or waiting for its turn.
type Running struct {
	Resource   string             `json:"resource"`
	Operation  string             `json:"operation"`
	IntervalMS int64              `json:"interval_ms"`
	Numbers    transition.Numbers `json:"numbers"`
	Begun      bool               `json:"begun"`
}

// envelope is the outer form of every line.
type envelope struct {
	Type string          `json:"type"`
	Body json.RawMessage `json:"body"`
}

// messages maps the wire's names to empty values of their types; Encode and Decode know exactly these.
var messages = map[string]any{
	"hello":        &Hello{},
	"order":        &transition.Order{},
	"fence-order":  &fencing.Order{},
	"renew":        &Renew{},
	"policy":       &Policy{},
	"ack-result":   &AckResult{},
	"welcome":      &Welcome{},
	"refused":      &Refused{},
	"result":       &transition.Result{},
	"fence-result": &fencing.Result{},
	"renew-ack":    &RenewAck{},
	"run-order":    &RunOrder{},
	"run-result":   &RunResult{},
	"permits":      &Permits{},
	"permitted":    &Permitted{},
	"probe-order":  &transition.ProbeOrder{},
	"probe-answer": &transition.ProbeAnswer{},
}

// messageType returns the wire's name of a message; "" if it is none.
func messageType(m any) string {
	for name, empty := range messages {
		if reflect.TypeOf(empty) == reflect.TypeOf(m) {
			return name
		}
	}
	return ""
}

// Encode returns the line of a message (a pointer to one of the types above), with its newline.
func Encode(m any) ([]byte, error) {
	t := messageType(m)
	if t == "" {
		return nil, fmt.Errorf("encode message: %T is not a message type", m)
	}
	body, err := json.Marshal(m)
	if err != nil {
		return nil, fmt.Errorf("encode message %s: %w", t, err)
	}
	line := slices.Concat([]byte(`{"type":"`+t+`","body":`), body, []byte("}")) // an envelope, without reading the body once more
	if len(line) >= LineMax {
		return nil, fmt.Errorf("encode message %s: %d bytes exceed the limit of %d", t, len(line), LineMax)
	}
	return append(line, '\n'), nil
}

// Decode reads the line of one message and returns a pointer to it.
func Decode(line []byte) (any, error) {
	// A line as Encode writes it is split without scanning the body, which can be large. If that fails, the envelope decides.
	if rest, ok := bytes.CutPrefix(line, []byte(`{"type":"`)); ok {
		name, body, _ := bytes.Cut(rest, []byte(`","body":`))
		if body, ok = bytes.CutSuffix(body, []byte("}\n")); ok {
			if m, err := decodeBody(envelope{Type: string(name), Body: body}); err == nil {
				return m, nil
			}
		}
	}
	var e envelope
	if err := json.Unmarshal(line, &e); err != nil {
		return nil, fmt.Errorf("decode message: %w", err)
	}
	return decodeBody(e)
}

func decodeBody(e envelope) (any, error) {
	empty, ok := messages[e.Type]
	if !ok {
		return nil, fmt.Errorf("decode message: unknown type %q in version %d of the session protocol; the peer may use a newer version", e.Type, Version)
	}
	m := reflect.New(reflect.TypeOf(empty).Elem()).Interface()
	if b := bytes.TrimSpace(e.Body); len(b) == 0 || b[0] != '{' {
		return nil, fmt.Errorf("decode message %s: no body", e.Type)
	}
	if err := json.Unmarshal(e.Body, m); err != nil {
		return nil, fmt.Errorf("decode message %s: %w", e.Type, err)
	}
	if o, ok := m.(*transition.Order); ok && o.Action == nil {
		return nil, errors.New("decode message order: no action")
	}
	if o, ok := m.(*transition.ProbeOrder); ok && slices.ContainsFunc(o.Actions, func(a *transition.Action) bool { return a == nil || !a.IsProbe() }) {
		return nil, errors.New("decode message probe-order: an action is not a probe")
	}
	return m, nil
}

// Pills says how a poison pill reaches a node in this boot. It is the zero value if none does.
type Pills struct {
	PillWait time.Duration `json:"pill_wait,omitempty"` // the message wait, after which a pill counts as taken
	PillSet  string        `json:"pill_set,omitempty"`  // the UUID of the set of SBD devices that the node reads
}
