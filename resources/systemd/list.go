package systemd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"paceline/resources"
)

// Describe returns a unit's meta-data: it takes no parameters. A unit that this machine cannot start is an error that says why.
func (r *Runner) Describe(ctx context.Context, a resources.Agent) (*resources.MetaData, error) {
	name, err := unitOf(a)
	if err != nil {
		return nil, err
	}
	m := describeUnit(a.Type, name)
	ctx, cancel := context.WithTimeout(ctx, askBudget)
	defer cancel()
	u, err := r.bus.look(ctx, name)
	if errors.Is(err, errNoSystemd) {
		return nil, err
	}
	if err != nil {
		return m, nil // a failed query is no reason to reject the unit
	}
	if res, bad := u.unusable(); bad {
		return nil, errors.New(res.Reason)
	}
	m.LongDesc = strings.TrimPrefix(u.description, "Cluster-controlled ")
	return m, nil
}

// MetaData returns a unit's meta-data as XML.
func (r *Runner) MetaData(ctx context.Context, a resources.Agent) ([]byte, error) {
	m, err := r.Describe(ctx, a)
	if err != nil {
		return nil, err
	}
	return m.XML(), nil
}

// startable are the unit types that Agents lists. The other types work too.
var startable = []string{".service", ".socket", ".timer", ".path", ".mount", ".automount", ".swap", ".target"}

// Agents lists the units that this machine can start: those with files of their own, by each of their names, and the instances of
// templates that systemd knows. Services are named without ".service".
func (r *Runner) Agents(ctx context.Context) ([]resources.Agent, error) {
	ctx, cancel := context.WithTimeout(ctx, askBudget)
	defer cancel()
	// ListUnitFiles would block systemd for a second, so read the directories instead.
	var dirs []string
	err := r.bus.query(ctx, &dirs, managerPath, "org.freedesktop.DBus.Properties.Get", strings.TrimSuffix(manager, "."), "UnitPath")
	if errors.Is(err, errNoSystemd) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list units: %w", err)
	}
	var out []resources.Agent
	add := func(name string) {
		if slices.Contains(startable, path.Ext(name)) && !isTemplate(name) {
			out = append(out, resources.Agent{Class: "systemd", Type: strings.TrimSuffix(name, ".service")})
		}
	}
	seen := map[string]bool{} // the first directory with a name wins
	for _, dir := range dirs {
		files, _ := os.ReadDir(dir) // most do not exist
		for _, f := range files {
			if seen[f.Name()] || f.IsDir() {
				continue
			}
			seen[f.Name()] = true
			if to, _ := os.Readlink(path.Join(dir, f.Name())); to != "/dev/null" { // a link to /dev/null masks the unit
				add(f.Name())
			}
		}
	}
	body, err := r.bus.call(ctx, managerPath, manager+"ListUnitsByPatterns", []string{}, []string{"*@*"})
	if err != nil {
		return nil, fmt.Errorf("list units: %w", err)
	}
	for _, u := range parseUnitList(body) {
		if u.load == "loaded" {
			add(u.name)
		}
	}
	slices.SortFunc(out, func(a, b resources.Agent) int { return strings.Compare(a.Type, b.Type) })
	return slices.Compact(out), nil
}

// parseUnitList extracts names and load states from the reply of ListUnitsByPatterns.
func parseUnitList(body []any) (out []unit) {
	if len(body) == 0 {
		return nil
	}
	rows, _ := body[0].([][]any)
	for _, row := range rows {
		if len(row) > 3 {
			name, _ := row[0].(string)
			load, _ := row[2].(string)
			out = append(out, unit{name: name, load: load})
		}
	}
	return out
}

// MetaData describes a unit without asking systemd whether it exists.
func MetaData(unit string) *resources.MetaData { return describeUnit(unit, unit) }

func describeUnit(agent, name string) *resources.MetaData {
	return &resources.MetaData{
		Name: agent, OCFVersion: "1.1", AgentVersion: "1.0", ShortDesc: "systemd unit " + name, LongDesc: "systemd unit " + name,
		Actions: []resources.Action{
			{Name: resources.Start, Timeout: 100 * time.Second},
			{Name: resources.Stop, Timeout: 100 * time.Second},
			{Name: resources.Monitor, Timeout: 100 * time.Second, Interval: 60 * time.Second},
			{Name: resources.Reload, Timeout: 100 * time.Second},
			{Name: resources.MetaDataOp, Timeout: 5 * time.Second},
		},
	}
}

// Umbrella reports whether a service runs nothing but `true`, as Debian's postgresql does, and returns the units that are part of it.
func (r *Runner) Umbrella(ctx context.Context, a resources.Agent) (parts []string, is bool) {
	ctx, cancel := context.WithTimeout(ctx, askBudget)
	defer cancel()
	name, err := unitOf(a)
	if err != nil {
		return nil, false
	}
	p, _ := r.bus.properties(ctx, name, "Service") // a failed query is no reason to reject the unit
	commands, _ := p["ExecStart"].Value().([][]any)
	if len(commands) != 1 || path.Base(fmt.Sprint(commands[0][0])) != "true" {
		return nil, false
	}
	u, err := r.bus.look(ctx, name)
	slices.Sort(u.parts)
	return u.parts, err == nil
}
