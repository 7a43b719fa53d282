package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"paceline/integration/lab/cluster"
)

// detection is a setting of how long a silent node is waited for.
type detection struct {
	name             string
	profile, timeout string // of paceline; timeout is the option node-timeout
	// stalls are tried in this order, in milliseconds, until one is survived every time.
	stalls []time.Duration
}

var (
	lan     = &detection{"profile `lan`", "lan", "", []time.Duration{1000, 800, 700, 600, 500, 400, 300, 200, 100}}
	fastest = &detection{"profile `fast`, `node-timeout=300ms`", "fast", "300ms", []time.Duration{400, 300, 250, 200, 150, 100, 50, 20}}
	initial = &detection{"`node-timeout=3s` (new clusters)", "lan", "3s", []time.Duration{2900, 2500, 2000, 1000}}
	patient = &detection{"`node-timeout=10s`", "lan", "10s", []time.Duration{9500, 8000, 5000}}
	vrrp    = &detection{"keepalived, `advert_int 0.1`", "", "", []time.Duration{400, 300, 250, 200, 150, 100, 50}}
	stock   = &detection{"Pacemaker, default token (3.65 s)", "", "", []time.Duration{8000, 7000, 5000, 3000}}
	matched = &detection{"Pacemaker, token 320 ms (detects like `lan`)", "", "", []time.Duration{700, 600, 500, 400, 300, 200, 100}}
)

// totems has Corosync's settings for the rows of Pacemaker. Corosync declares a node failed after the token timeout and the consensus
// timeout, which is 1.2 times that: 704 ms in all is the median detection time of the profile lan. With the ping timeout that Corosync derives
// from so short a token, the links of an idle cluster go down every nine seconds.
var totems = map[*detection]string{
	stock:   "",
	matched: "token: 320\ntoken_coefficient: 0\ninterface {\nlinknumber: 0\nknet_ping_interval: 200\nknet_ping_timeout: 1000\n}\n",
}

// fault is what happens to the active node.
type fault string

const (
	crash      fault = "crash"
	powerOff   fault = "power off"
	supplyLost fault = "power loss, BMC down"
)

// scenario is a row of the table.
type scenario struct {
	detection   *detection
	agent       string // empty for keepalived
	fault       fault
	coordinator bool // the active node also coordinates
	busy        bool // beside an unrelated start and an unrelated stop
}

const (
	nativeIPMI = "ipmi"
	ipmilan    = "fence_ipmilan"
)

var scenarios = []scenario{
	{lan, nativeIPMI, crash, false, false},
	{lan, nativeIPMI, crash, false, true},
	{lan, nativeIPMI, crash, true, false},
	{lan, nativeIPMI, crash, true, true},
	{lan, ipmilan, crash, false, false},
	{lan, ipmilan, crash, true, false},
	{lan, nativeIPMI, supplyLost, false, false},
	{initial, nativeIPMI, crash, false, false},
	{initial, ipmilan, crash, false, false},
	{patient, nativeIPMI, powerOff, false, false},
	{patient, nativeIPMI, powerOff, true, false},
	{fastest, nativeIPMI, crash, false, false},
	{stock, ipmilan, crash, false, false},
	{matched, ipmilan, crash, false, false},
	{matched, ipmilan, crash, true, false},
	{vrrp, "", crash, false, false},
}

func (s scenario) String() string {
	device, what := "none", string(s.fault)
	if s.agent != "" {
		device = "`stonith:" + s.agent + "`"
	}
	if s.fault == supplyLost {
		device += fmt.Sprintf(", then a watchdog of %d s", watchdogTimeout)
	}
	if s.coordinator {
		what += " of the coordinator"
	}
	if s.busy {
		what += ", busy cluster"
	}
	return fmt.Sprintf("%s | %s | %s", s.detection.name, device, what)
}

// subject is a cluster whose virtual IP is measured.
type subject interface {
	// prepare waits until every node is back and the cluster is at rest, and returns the active node.
	prepare(ctx context.Context, coordinator bool) (string, error)
	// arm prepares the victim's BMC, whose answers tell the faults apart.
	arm(ctx context.Context, victim string) error
	// restore undoes a fault, once the virtual IP has moved.
	restore(ctx context.Context, victim string) error
	// terms divides a failover into its parts, if the logs tell them.
	terms(victim string, began, answered time.Time) ([]cluster.Term, error)
	bed() *testbed
	close() error
}

func (b *bench) subject(ctx context.Context, s scenario) (subject, error) {
	if s.agent == "" {
		return b.keepalived(ctx)
	}
	if totem, ok := totems[s.detection]; ok {
		return b.pacemaker(ctx, totem)
	}
	return b.fenced(ctx, s)
}

// labNumber tells the labs of one run apart.
var labNumber atomic.Int64

// fencing measures the scenarios, and the stalls that their settings survive. Each has a lab of its own, and several run at a time.
func (b *bench) fencing(ctx context.Context) error {
	var (
		mu     sync.Mutex
		wg     sync.WaitGroup
		errs   []error
		times  = map[scenario]sample{}
		stalls = map[*detection]string{}
	)
	slots := make(chan struct{}, max(b.labs, 1))
	// A job that waits for many seconds in each round adds little load, and takes no slot.
	run := func(name string, waits bool, job func() error) {
		if !strings.Contains(name, b.rows) {
			return
		}
		if !waits {
			slots <- struct{}{}
		}
		wg.Go(func() {
			began := time.Now()
			err := job()
			if !waits {
				<-slots
			}
			fmt.Printf("%s: %v after %v\n", name, cmp.Or(err, errors.New("done")), time.Since(began).Round(time.Second))
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				errs = append(errs, fmt.Errorf("%s: %w", name, err))
			}
		})
	}
	measure := func(s scenario, runs int) {
		run(s.String(), s.fault == supplyLost, func() error {
			took, err := b.failovers(ctx, s, runs)
			mu.Lock()
			defer mu.Unlock()
			times[s] = append(times[s], took...)
			return err
		})
	}
	stall := func(d *detection) {
		run("stalls with "+d.name, d == patient || d == initial || d == stock, func() error {
			longest, err := b.longestStall(ctx, d)
			mu.Lock()
			defer mu.Unlock()
			stalls[d] = longest
			fmt.Printf("stalls with %s: longest %s\n", d.name, longest)
			return err
		})
	}
	stall(patient)
	stall(initial)
	stall(stock)
	for _, s := range scenarios {
		if s.fault == supplyLost { // half a minute each, so two labs share them
			measure(s, b.runs/2)
			measure(s, b.runs-b.runs/2)
		}
	}
	for _, s := range scenarios {
		if s.fault != supplyLost {
			measure(s, b.runs)
		}
	}
	for _, d := range []*detection{lan, fastest, matched, vrrp} {
		stall(d)
	}
	wg.Wait()

	if b.rows != "" {
		return errors.Join(errs...)
	}
	b.text("fencing")
	for _, s := range scenarios {
		cells := "failed | | |"
		if len(times[s]) == b.runs {
			cells = times[s].row()
		}
		b.printf("| %v | %s | %s |\n", s, cells, cmp.Or(stalls[s.detection], "failed"))
	}
	b.text("fencing terms")
	return errors.Join(errs...)
}

// failovers returns the times from a fault of the active node to the first answer of another.
func (b *bench) failovers(ctx context.Context, s scenario, runs int) (took sample, err error) {
	if runs == 0 {
		return nil, nil
	}
	c, err := b.subject(ctx, s)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	terms := map[string]sample{}
	for i := range runs {
		d, err := failOnce(ctx, c, s, cycle*time.Duration(i)/time.Duration(runs), terms)
		if err != nil {
			return took, fmt.Errorf("round %d: %w", i+1, err)
		}
		took = append(took, d)
	}
	line := fmt.Sprintf("%v: median %s", s, ms(took.at(0.5)))
	for _, t := range (cluster.Failover{}).Terms() {
		if len(terms) > 0 {
			line += fmt.Sprintf(", %s %s", t.Name, ms(terms[t.Name].at(0.5)))
		}
	}
	fmt.Println(line)
	return took, nil
}

func failOnce(ctx context.Context, c subject, s scenario, phase time.Duration, terms map[string]sample) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*stepMax)
	defer cancel()
	victim, err := c.prepare(ctx, s.coordinator)
	if err != nil {
		return 0, err
	}
	if err := c.arm(ctx, victim); err != nil {
		return 0, err
	}
	began, answered, err := c.bed().fail(ctx, victim, phase)
	if err != nil {
		return 0, err
	}
	if err := c.restore(ctx, victim); err != nil {
		return 0, err
	}
	parts, err := c.terms(victim, began, answered)
	for _, t := range parts {
		terms[t.Name] = append(terms[t.Name], t.Took)
	}
	return answered.Sub(began), err
}

// longestStall returns the first of a setting's stalls that the active node survives in every run, as the coordinator in half of them.
func (b *bench) longestStall(ctx context.Context, d *detection) (longest string, err error) {
	s := scenario{detection: d, agent: nativeIPMI, fault: crash}
	if d == vrrp {
		s.agent = ""
	}
	c, err := b.subject(ctx, s)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	for _, length := range d.stalls {
		length *= time.Millisecond
		survived := true
		for i := 0; survived && i < b.runs; i++ {
			// Both roles come early, so that a stall that is too long is soon given up.
			if survived, err = stallOnce(ctx, c, length, (i+1)%4 >= 2, cycle*time.Duration(i*7%b.runs)/time.Duration(b.runs)); err != nil {
				return "", err
			}
		}
		if survived {
			return ms(length), nil
		}
	}
	return "under " + ms(d.stalls[len(d.stalls)-1]*time.Millisecond), nil
}

func stallOnce(ctx context.Context, c subject, length time.Duration, coordinator bool, phase time.Duration) (bool, error) {
	ctx, cancel := step(ctx)
	defer cancel()
	victim, err := c.prepare(ctx, coordinator)
	if err != nil {
		return false, err
	}
	return c.bed().stall(ctx, victim, length, phase)
}

// rest leaves a cluster with the fastest setting alone, and counts its fencings. It is measured only if a time is given.
func (b *bench) rest(ctx context.Context) (err error) {
	if b.restFor == 0 {
		return nil
	}
	c, err := b.fenced(ctx, scenario{detection: fastest, agent: nativeIPMI})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	before, err := c.settled(ctx)
	if err != nil {
		return err
	}
	events := len(c.Switch().Events())
	if err := pause(ctx, b.restFor); err != nil {
		return err
	}
	after, err := c.settled(ctx)
	if err != nil {
		return err
	}
	b.text("rest")
	b.printf("| %s | %.0f | %d | %d |\n", fastest.name, b.restFor.Minutes(), c.cuts(events), after.Term-before.Term)
	return nil
}
