// Package health has the native agents that judge a node's health: ocf:paceline:loadmonitor and ocf:paceline:diskmonitor. What they find is
// an attribute of the node, green, yellow or red, whose name begins with #health: the cluster option node-health-strategy says what it
// means for the resources there. They run as clones, on every node.
//
// Guarantees: a value that is yellow or red becomes better only when it is a tenth below its limit, so that a node on the edge does not
// drive resources back and forth; the attribute goes when the resource stops.
//
// Tested with loads and disks that are told, not met.
package health

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"time"

	"paceline/resources/cluster/attribute"
	"paceline/resources/native"
	"paceline/resources/plugin"

	"golang.org/x/sys/unix"

	"paceline/resources/host/supervisor"
)

// The agents' names.
var (
	Load = supervisor.Builtin("loadmonitor")
	Disk = supervisor.Builtin("diskmonitor")
)

// easing is the part of a limit by which a value must be below it to become better again.
const easing = 0.1

// The values of health attributes.
const (
	green  = "green"
	yellow = "yellow"
	red    = "red"
)

// color judges a value by two limits, and by what was said before.
func color(value, warn, bad float64, before string) string {
	if before == red {
		bad -= bad * easing
	}
	if before == yellow || before == red {
		warn -= warn * easing
	}
	switch {
	case value >= bad:
		return red
	case value >= warn:
		return yellow
	}
	return green
}

// teller is what both agents do with what they find.
type teller struct {
	keeper *attribute.Keeper
	mu     *sync.Mutex
	before map[string]string // color by resource

	name    *string                     // the parameter that names the attribute
	measure func(context.Context) error // finds the value and calls tell
}

func newTeller(c attribute.Config, kind string) teller {
	return teller{keeper: attribute.New(c, kind), mu: &sync.Mutex{}, before: map[string]string{}}
}

// tell judges a value and sets the attribute.
func (t teller) tell(ctx context.Context, value, warn, bad float64) error {
	t.mu.Lock()
	resource := plugin.Request(ctx).Resource
	now := color(value, warn, bad, t.before[resource])
	t.before[resource] = now
	t.mu.Unlock()
	return t.keeper.Tell(ctx, *t.name, now, 0)
}

func (t teller) Start(ctx context.Context) error {
	return errors.Join(t.keeper.Begin(ctx), t.measure(ctx))
}

func (t teller) Stop(ctx context.Context) error {
	t.mu.Lock()
	delete(t.before, plugin.Request(ctx).Resource)
	t.mu.Unlock()
	t.keeper.Forget(ctx, *t.name)
	return t.keeper.End(ctx)
}

func (t teller) Monitor(ctx context.Context) (plugin.State, error) {
	return t.keeper.Monitor(ctx, t.measure)
}

// limits refuses limits that are in the wrong order.
func limits(warn, bad string) (w, b float64, err error) {
	w, err1 := strconv.ParseFloat(strings.TrimSuffix(warn, "%"), 64)
	b, err2 := strconv.ParseFloat(strings.TrimSuffix(bad, "%"), 64)
	if err1 != nil || err2 != nil || w <= 0 || b < w {
		return 0, 0, plugin.Errorf(plugin.NotConfigured, "parameters yellow and red: invalid thresholds %q and %q: use two numbers, yellow above 0 and red at least yellow", warn, bad)
	}
	return w, b, nil
}

// load is the agent loadmonitor.
type load struct {
	Yellow string `ra:"yellow" default:"2" short:"Load average per CPU at which the node's health turns yellow"`
	Red    string `ra:"red" default:"4" short:"Load average per CPU at which the node's health turns red"`
	Period string `ra:"period" default:"5" values:"1|5|15" short:"Period of the load average, in minutes"`
	Name   string `ra:"name" default:"#health-load" short:"Node attribute that is set to green, yellow or red"`

	teller
	file       string
	processors int
}

// NewLoad makes the agent loadmonitor.
func NewLoad(c attribute.Config) *native.Agent { return newLoad(c, "/proc/loadavg", runtime.NumCPU()) }

func newLoad(c attribute.Config, file string, processors int) *native.Agent {
	t := newTeller(c, Load.Type)
	return plugin.NewWith(plugin.Info{
		Name: Load.Type, Version: "1.0", Short: "Sets a node's health from its load average",
		Long: "Run this resource as a clone. It sets the node attribute #health-load to green, yellow or red according to the load average per CPU. The " +
			"cluster option node-health-strategy determines how that affects placement.",
		Interval: 30 * time.Second,
	}, func(l *load) {
		l.teller, l.file, l.processors = t, file, processors
		l.name, l.measure = &l.Name, l.look
	})
}

func (l *load) Validate(context.Context) error { _, _, err := limits(l.Yellow, l.Red); return err }

func (l *load) look(ctx context.Context) error {
	warn, bad, err := limits(l.Yellow, l.Red)
	if err != nil {
		return err
	}
	b, err := os.ReadFile(l.file)
	if err != nil {
		return err
	}
	words := strings.Fields(string(b))
	column := map[string]int{"1": 0, "5": 1, "15": 2}[l.Period]
	if column < len(words) {
		if value, err := strconv.ParseFloat(words[column], 64); err == nil {
			return l.tell(ctx, value/float64(l.processors), warn, bad)
		}
	}
	return fmt.Errorf("%s has unexpected content %q", l.file, b)
}

// disk is the agent diskmonitor.
type disk struct {
	Paths  string `ra:"paths" default:"/" short:"Directories whose file systems are checked, separated by spaces; the fullest one determines the health"`
	Yellow string `ra:"yellow" default:"85%" short:"Space or inode usage at which the node's health turns yellow"`
	Red    string `ra:"red" default:"95%" short:"Space or inode usage at which the node's health turns red"`
	Name   string `ra:"name" default:"#health-disk" short:"Node attribute that is set to green, yellow or red"`

	teller
	used func(path string) (percent float64, err error)
}

// NewDisk makes the agent diskmonitor.
func NewDisk(c attribute.Config) *native.Agent { return newDisk(c, used) }

func newDisk(c attribute.Config, used func(string) (float64, error)) *native.Agent {
	t := newTeller(c, Disk.Type)
	return plugin.NewWith(plugin.Info{
		Name: Disk.Type, Version: "1.0", Short: "Sets a node's health from its disk usage",
		Long: "Run this resource as a clone. It sets the node attribute #health-disk to green, yellow or red according to the fullest of the file systems. " +
			"The cluster option node-health-strategy determines how that affects placement. A file system that cannot be checked counts as red.",
		Interval: time.Minute,
	}, func(d *disk) {
		d.teller, d.used = t, used
		d.name, d.measure = &d.Name, d.look
	})
}

func (d *disk) Validate(context.Context) error {
	for _, p := range strings.Fields(d.Paths) {
		if !filepath.IsAbs(p) {
			return plugin.Errorf(plugin.NotConfigured, "parameter paths: %q is not an absolute path", p)
		}
	}
	_, _, err := limits(d.Yellow, d.Red)
	return err
}

func (d *disk) look(ctx context.Context) error {
	warn, bad, err := limits(d.Yellow, d.Red)
	if err != nil {
		return err
	}
	worst := 0.0
	for _, p := range strings.Fields(d.Paths) {
		plugin.Doing(ctx, "checking the file system of %s", p)
		percent, err := d.used(p)
		if err != nil {
			percent = 100
		}
		worst = max(worst, percent)
	}
	return d.tell(ctx, worst, warn, bad)
}

// used says how much of a file system is in use, for those who are not root.
func used(path string) (float64, error) {
	var s unix.Statfs_t
	if err := unix.Statfs(path, &s); err != nil {
		return 0, err
	}
	percent := 0.0
	if taken := s.Blocks - s.Bfree; taken+s.Bavail > 0 {
		percent = 100 * float64(taken) / float64(taken+s.Bavail)
	}
	if s.Files > 0 {
		percent = max(percent, 100*float64(s.Files-s.Ffree)/float64(s.Files))
	}
	return percent, nil
}
