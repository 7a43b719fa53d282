package adopt

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"paceline/agent/cib"
)

// Phase is how far a hand-over has come. The values are stored.
type Phase string

// The phases, in the order of a take-over and a give-back.
const (
	Joined            Phase = "joined"             // Pacemaker manages; paceline is in maintenance mode
	Verifying         Phase = "verifying"          // both are in maintenance mode; paceline imports and probes
	Resuming          Phase = "resuming"           // the take-over is canceled; Pacemaker leaves maintenance mode
	StoppingPacemaker Phase = "stopping-pacemaker" // on every node before any Corosync stops, because losing quorum can reset a node
	StoppingCorosync  Phase = "stopping-corosync"  // and masking both
	Adopted           Phase = cib.AdoptionComplete // paceline manages
	StartingCorosync  Phase = "starting-corosync"  // paceline still manages
	StartingPacemaker Phase = "starting-pacemaker" // in maintenance mode; paceline still manages
	Exporting         Phase = "exporting"          // both are in maintenance mode; Pacemaker gets the configuration and probes
	Releasing         Phase = "releasing"          // Pacemaker leaves maintenance mode
	Returned          Phase = "returned"           // Pacemaker manages; the daemons stop
)

// Goal is the manager that an operator wants.
type Goal string

// The goals, by their flags.
const (
	TakeOver Goal = "take-over"
	GiveBack Goal = "give-back"
)

// Task is work that can be repeated.
type Task string

// The tasks. Their texts are printed.
const (
	CheckTakeOver  Task = "checking this node for the take-over"
	CheckGiveBack  Task = "checking this node for the give-back"
	Freeze         Task = "putting Pacemaker into maintenance mode"
	Import         Task = "importing the configuration, and comparing paceline's probes and plan"
	Thaw           Task = "ending Pacemaker's maintenance mode"
	StopPacemaker  Task = "stopping Pacemaker"
	MaskStack      Task = "stopping Corosync, and masking both"
	Reprobe        Task = "making sure that paceline's probes are current"
	StartCorosync  Task = "starting Corosync"
	StartPacemaker Task = "starting Pacemaker in maintenance mode"
	AwaitPacemaker Task = "waiting for Pacemaker's nodes to join"
	Export         Task = "exporting the configuration, and comparing Pacemaker's probes and plan"
	Retire         Task = "stopping and disabling pacelined"
)

// rule describes a phase. When every node has done its task, the first node does its own, and commits the next phase.
type rule struct {
	toward      Goal
	each, first Task
	next        Phase // empty in a phase of rest
	back        Phase // where a failure of the first node's task, or the other goal, leads; empty if there is no way back
	anyNode     bool  // the phase needs no other node, so whichever has done the task commits the next
}

var rules = map[Phase]rule{
	Joined:            {toward: GiveBack},
	Verifying:         {toward: TakeOver, each: Freeze, first: Import, next: StoppingPacemaker, back: Resuming},
	Resuming:          {toward: GiveBack, each: Thaw, next: Joined, anyNode: true},
	StoppingPacemaker: {toward: TakeOver, each: StopPacemaker, next: StoppingCorosync, back: StartingCorosync},
	StoppingCorosync:  {toward: TakeOver, each: MaskStack, first: Reprobe, next: Adopted, back: StartingCorosync},
	Adopted:           {toward: TakeOver},
	StartingCorosync:  {toward: GiveBack, each: StartCorosync, next: StartingPacemaker, back: StoppingPacemaker},
	StartingPacemaker: {toward: GiveBack, each: StartPacemaker, first: AwaitPacemaker, next: Exporting, back: StoppingPacemaker},
	Exporting:         {toward: GiveBack, first: Export, next: Releasing, back: StoppingPacemaker},
	Releasing:         {toward: GiveBack, each: Thaw, next: Returned, anyNode: true},
	Returned:          {toward: GiveBack},
}

// starts says how a goal is approached from a phase of rest.
var starts = map[Goal]rule{
	TakeOver: {each: CheckTakeOver, next: Verifying},
	GiveBack: {each: CheckGiveBack, next: StartingCorosync},
}

// maintenanceIn is paceline's maintenance mode from the commit of a phase on. The other phases leave it as it is.
var maintenanceIn = map[Phase]bool{Joined: true, Verifying: true, Adopted: false, Exporting: true, Releasing: true}

// State is the committed progress.
type State struct {
	Phase Phase
	Step  uint64 // counts the commits, so that a task done in an earlier attempt does not count
	Cause string // why the last hand-over was canceled
	Epoch string // of Pacemaker's configuration when it was imported; empty once paceline's is the newer one
}

const (
	phaseOption = cib.AdoptionPhaseOption
	stepOption  = "adoption-step"
	causeOption = "adoption-canceled"
	epochOption = "adoption-epoch"
	causeMax    = 2000
)

// StateOf reads the state in a configuration. The phase is empty if the cluster was not created by adoption.
func StateOf(conf *cib.Configuration) (State, error) {
	at := slices.IndexFunc(conf.Options, func(s cib.NVSet) bool { return s.ID == cib.AdoptionSet })
	if at < 0 {
		return State{}, nil
	}
	set := conf.Options[at]
	phase, _ := set.Get(phaseOption)
	cause, _ := set.Get(causeOption)
	epoch, _ := set.Get(epochOption)
	text, _ := set.Get(stepOption)
	step, err := strconv.ParseUint(text, 10, 64)
	if _, known := rules[Phase(phase)]; !known || err != nil {
		return State{}, fmt.Errorf("unknown phase %q or step %q in the options %s: use the same release on all nodes", phase, text, cib.AdoptionSet)
	}
	return State{Phase: Phase(phase), Step: step, Cause: cause, Epoch: epoch}, nil
}

func setState(name, value string) cib.Change {
	set := &cib.SetOption{Set: cib.AdoptionSet, Name: name}
	if value != "" {
		set.Value = &value
	}
	return cib.Change{SetOption: set}
}

// Enter returns the changes that lead from a state to a phase. A cause is kept until the next hand-over begins.
func (s State) Enter(phase Phase, cause string) []cib.Change {
	if phase != Verifying && phase != StartingCorosync {
		cause = cmp.Or(cause, s.Cause)
	}
	cause = strings.Join(strings.FieldsFunc(strings.ToValidUTF8(cause[:min(len(cause), causeMax)], ""), unicode.IsControl), " ")
	var changes []cib.Change
	if on, set := maintenanceIn[phase]; set {
		changes = append(changes, setOption(maintenanceOption, strconv.FormatBool(on)))
	}
	if phase == Adopted || phase == Exporting {
		changes = append(changes, setState(epochOption, ""))
	}
	return append(changes, setState(phaseOption, string(phase)), setState(stepOption, strconv.FormatUint(s.Step+1, 10)), setState(causeOption, cause),
		setState(cib.KeptName, strings.Join([]string{causeOption, phaseOption, stepOption, epochOption, cib.AdoptedNumbersOption}, " ")))
}

// Peer is what a node knows of the command on another node.
type Peer struct {
	Name string
	Done uint64 // the step whose task it has completed
	// Running says that its command was seen to run just now, and Gone that it has not been seen for long. At first, neither is true.
	Running, Gone bool
}

// View is what the command on one node knows.
type View struct {
	State
	Goal  Goal
	First bool // this node is the first of the node list
	Peers []Peer
	Done  uint64
	Last  Task // that this command completed
	// Underway says that this command has seen the hand-over head for its goal. If that is canceled, it does not start another.
	Underway bool
}

// Action is what a node does next: a task, a commit, or both in that order. With neither, it waits or ends.
type Action struct {
	Task      Task
	Completes bool  // afterwards, this node has done its part of the step
	Enter     Phase // to commit afterwards
	Cause     string
	Back      Phase // to commit if the task fails
	WaitFor   []string
	Reached   bool // afterwards, the command ends with success
	Canceled  bool // afterwards, it ends with a failure
}

// Next decides what a node does.
func Next(v View) Action {
	r := rules[v.Phase]
	atRest, against := r.next == "", r.toward != v.Goal
	switch {
	case v.Phase == Joined && v.Last == Freeze:
		return Action{Task: Thaw} // the others have canceled while this node was still freezing
	case atRest && !against:
		return arrive(v)
	case atRest && v.Underway:
		return Action{Canceled: true}
	case atRest:
		r = starts[v.Goal]
	case against && !v.Underway && r.back != "":
		a := Action{Enter: r.back, Cause: "an operator ran --" + string(v.Goal)}
		if r.back == StartingCorosync {
			a.Task, a.Cause = CheckGiveBack, ""
		}
		return a
	}
	if v.Done != v.Step {
		a := Action{Task: r.each, Completes: true}
		if v.Phase == Verifying {
			a.Back = r.back
		}
		return a
	}
	if r.anyNode {
		return Action{Enter: r.next}
	}
	var a Action
	for _, p := range v.Peers {
		if p.Gone && v.Phase == Verifying {
			return Action{Enter: r.back, Cause: "the command has stopped running on " + p.Name}
		}
		if p.Done != v.Step || atRest && !p.Running {
			a.WaitFor = append(a.WaitFor, p.Name)
		}
	}
	if len(a.WaitFor) == 0 && v.First {
		a = Action{Task: r.first, Enter: r.next}
		if r.first != "" && r.first != Reprobe { // a failed Reprobe is repeated: it is no reason to start Pacemaker
			a.Back = r.back
		}
	}
	return a
}

// arrive ends the command at its goal. A daemon stops only after the other commands have seen the goal, for which they need quorum.
func arrive(v View) Action {
	if v.Goal == TakeOver {
		return Action{Reached: true}
	}
	if v.Done != v.Step {
		return Action{Completes: true}
	}
	var a Action
	for _, p := range v.Peers {
		if p.Done != v.Step && !p.Gone {
			a.WaitFor = append(a.WaitFor, p.Name)
		}
	}
	if len(a.WaitFor) == 0 {
		a = Action{Task: Retire, Reached: true}
	}
	return a
}

// See takes in a committed state.
func (v *View) See(s State) {
	r := rules[s.Phase]
	v.State, v.Underway = s, v.Underway || r.next != "" && r.toward == v.Goal
}

// Manager says in words who recovers resources in a phase.
func (p Phase) Manager() string {
	switch p {
	case Joined, Returned:
		return "Pacemaker manages the resources"
	case Adopted:
		return "paceline manages the resources"
	}
	return "the hand-over is in phase " + string(p) + ", and failed resources may not be recovered until it ends"
}
