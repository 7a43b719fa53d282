package draft

import (
	"slices"
	"strings"

	"paceline/agent/cib"
	"paceline/ctl/crm"
)

// ignored lists the agent state of a file that the loaded configuration does not have.
func ignored(file, loaded *cib.Configuration) (notes []string) {
	compare := func(label, command string, wanted, got []cib.NVSet) {
		from, to := holder{sets: &wanted}, holder{sets: &got}
		a, _ := from.get(cib.KeptName)
		b, _ := to.get(cib.KeptName)
		for _, name := range slices.Compact(slices.Sorted(strings.FieldsSeq(a.Value + " " + b.Value))) {
			p, _ := from.get(name)
			if now, _ := to.get(name); p.Name != "" && p.Value != now.Value {
				notes = append(notes, name+"="+cib.MaskValue(name, p.Value)+" of "+label+" is left out, because an agent or crm_attribute manages it; `paceline "+command+"` can set it")
			}
		}
	}
	compare("the cluster", "configure property", file.Options, loaded.Options)
	for _, n := range file.Nodes {
		if now := loaded.NodeByName(n.Uname); now != nil {
			compare("node "+n.Uname, "node attribute", n.Attributes, now.Attributes)
		}
	}
	have := map[string]bool{}
	for _, k := range loaded.Constraints {
		have[k.ID()] = true
	}
	for _, k := range file.Constraints {
		if !have[k.ID()] {
			notes = append(notes, "constraint "+k.ID()+" is left out, because DRBD's handler manages it")
		}
	}
	return notes
}

// ForRestore makes configuration of the node attributes that a backup's constraints or fencing levels refer to, whoever has set them.
// Other agent state stays behind: an old record of which node has the latest data could promote the wrong one.
func ForRestore(backup *cib.Configuration) *cib.Configuration {
	text := crm.Print(&cib.Configuration{Constraints: backup.Constraints, Topology: backup.Topology})
	used := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" \t\n=:\"", r) })
	out, _ := holders(backup)
	for _, n := range out.Nodes {
		h := holder{sets: &n.Attributes}
		if mark, set := h.get(cib.KeptName); mark.Name != "" {
			mark.Value = strings.Join(slices.DeleteFunc(strings.Fields(mark.Value), func(name string) bool { return slices.Contains(used, name) }), " ")
			h.drop(cib.KeptName)
			n.Attributes = WithPair(n.Attributes, set, mark)
		}
	}
	return out
}
