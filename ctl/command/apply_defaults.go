package command

import (
	"bytes"
	"regexp"
	"slices"
	"strconv"

	"paceline/agent/cib"
	"paceline/agent/sys/encoding"
	"paceline/ctl/crm/draft"
)

// applyWanted is applyFile for a file that describes the wanted state. What the operator never wrote, and so does not miss in a hand-written file,
// stays unless the file sets it: the defaults of a new cluster, and the address of the web UI.
func applyWanted(base *cib.Configuration, name string, text []byte) (*cib.Configuration, []string, error) {
	next, notes, err := applyFile(base, name, text, true)
	if err != nil || isXML(text) || encoding.IsJSON(text) {
		return next, notes, err
	}
	out := *next
	keep := func(from []cib.NVSet, to *[]cib.NVSet, wanted func(cib.NVPair) bool) {
		for _, set := range from {
			for _, p := range set.Pairs {
				if set.Rule == nil && wanted(p) && !namesPair(*to, p.Name) {
					*to = draft.WithPair(*to, set.ID, p)
					notes = append(notes, p.Name+"="+p.Value+" is kept, because "+name+" does not set it")
				}
			}
		}
	}
	keep(base.Options, &out.Options, func(p cib.NVPair) bool {
		return p.Name == webOption || slices.Contains(cib.NewClusterOptions().Pairs, p)
	})
	keep(base.RscDefaults, &out.RscDefaults, func(p cib.NVPair) bool { return slices.Contains(cib.NewClusterDefaults().Pairs, p) })
	return &out, notes, nil
}

func namesPair(sets []cib.NVSet, name string) bool {
	return slices.ContainsFunc(sets, func(s cib.NVSet) bool {
		return slices.ContainsFunc(s.Pairs, func(p cib.NVPair) bool { return p.Name == name })
	})
}

var flagReplaceState = boolFlag("replace-state", "also replace the operator state: standby, maintenance, stops, moves and bans")

// stateComment marks operator state that `configure save` has found, as opposed to a setting that the file's author wants.
func stateComment(state string) string { return "# operator state when saved: " + strconv.Quote(state) }

var stateComments = regexp.MustCompile(`(?m)^# operator state when saved: .*`)

// wanted returns what `configure apply` makes of a file.
func (in *invocation) wanted(base *cib.Configuration, name string, text []byte) (*cib.Configuration, []string, error) {
	next, notes, err := applyWanted(base, name, text)
	if err != nil || in.c.Bool(flagReplaceState.name) {
		return next, notes, err
	}
	next, kept := draft.KeepOperatorState(base, next, func(state string) bool { return !bytes.Contains(text, []byte(stateComment(state))) })
	return next, append(notes, kept...), nil
}

// bringBack commits an earlier configuration. A backup replaces the resources whole, as the user has confirmed.
func (in *invocation) bringBack(message string, earlier *cib.Configuration, backup bool) error {
	return in.reconfigure(message, func(base *cib.Configuration) (*cib.Configuration, []string, error) {
		next, notes, err := revert(base, earlier)
		if err != nil || in.c.Bool(flagReplaceState.name) {
			return next, notes, err
		}
		if backup {
			notes = append(notes, draft.ResourceStateChanges(base, next)...)
			base = &cib.Configuration{Options: base.Options, Nodes: base.Nodes}
		}
		next, kept := draft.KeepOperatorState(base, next, func(string) bool { return false })
		return next, append(notes, kept...), nil
	})
}
