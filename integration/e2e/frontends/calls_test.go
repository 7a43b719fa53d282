package frontends

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"paceline/agent/cib"
	"paceline/agent/cib/cibxml"
	"paceline/integration/lab/labtest"
	"paceline/integration/testrun/suite"
)

const callsResources = `<resources>
<primitive id="web" class="ocf" provider="heartbeat" type="Dummy"><instance_attributes id="w"><nvpair id="w1" name="fake" value="blue"/></instance_attributes></primitive>
<primitive id="off" class="ocf" provider="heartbeat" type="Dummy"><meta_attributes id="o"><nvpair id="o1" name="target-role" value="Stopped"/></meta_attributes></primitive>
</resources>`

// outcome is what a call came to.
type outcome struct {
	status, output string
	effect         string // all values of its subject afterwards
}

// Both managers run on the same two nodes. Each round makes one call for each subject with the tools of both.
func TestGeneratedCalls(t *testing.T) {
	suite.Need(t, "tool-calls")
	c := oldCluster{labtest.BootPacemaker(t, []string{"DB1-ha", "DB2-ha"}, nil), t}
	c.await("node1", "crm_attribute -n dc-deadtime -v 4s && crm_mon -1", `Online: \[ DB1-ha DB2-ha \]`)
	c.sh("node1", "crm_attribute -n stonith-enabled -v false && crm_attribute -n transition-delay -v 2s && cibadmin -R -o resources -X '"+callsResources+"'")
	c.await("node1", "crm_resource -W -r web", "running on")
	c.sh("node2", regexp.MustCompile(`paceline cluster adopt [^-\s]\S+`).FindString(c.sh("node1", "paceline cluster adopt")))
	c.await("node1", "paceline status", "2 online")
	c.everywhere("paceline cluster adopt --take-over --yes", "", "paceline manages")
	c.sh("node1", "paceline maintenance on")
	for _, n := range c.Nodes() { // Pacemaker is in maintenance mode too
		c.sh(n.Name, "systemctl unmask corosync pacemaker && systemctl start pacemaker")
	}
	c.await("node1", "crm_mon -1; crm_resource -W -r web", `Online: \[ DB1-ha DB2-ha \]`, "running on")
	for _, tools := range []string{"/usr/sbin", ourTools} {
		c.sh("node1", tools+"/attrd_updater -N DB2-ha -n 'fail-count-web#start_0' -U 2 && "+tools+"/crm_standby -N DB2-ha -l reboot -v on")
	}
	help := map[string]map[string]toolOption{}
	for _, s := range shapes {
		tool := strings.Replace(s.tool, "crm_master", "crm_attribute", 1) // its help refers to that tool
		help[s.tool] = optionsIn(c.sh("node1", tool+" --help-all || "+tool+" --help"))
	}

	r := rand.New(rand.NewPCG(suite.Seed(t, 1), 0))
	subjects, counts := make([]string, 50), map[string]int{}
	for done := 0; done < suite.Count(t, "tool-calls", 0); done += len(subjects) {
		calls := make([][]string, len(subjects))
		for i := range subjects {
			if subjects[i] == "" {
				subjects[i] = fmt.Sprint("s", done+i)
			}
			calls[i] = drawCall(r, help, subjects[i])
		}
		theirs, ours := c.makeCalls("/usr/sbin", subjects, calls), c.makeCalls(ourTools, subjects, calls)
		for i, call := range calls {
			verdict := judge(call, theirs[i], ours[i])
			if counts[verdict]++; verdict == "" {
				t.Errorf("%s\nPacemaker %q\npaceline  %q", shellLine(call), theirs[i], ours[i])
			}
			if theirs[i].effect != ours[i].effect || verdict == "" {
				subjects[i] = ""
			}
		}
		t.Log(counts)
	}
}

// listedDifferences are those in docs/reference/pacemaker-tools.md. Each pattern is for "THEIR-STATUS OUR-STATUS CALL => THEIR-OUTPUT".
var listedDifferences = []struct{ name, pattern string }{
	{"another error status", `^[1-9]\d* [1-9]`},
	{"a name that is no node's", `^\d+ (0|105) .*(localhost|nowhere|(N|--node?) ''|--node?= )`},
	{"attrd_updater ignores --lifetime", `^64 0 attrd_updater .*(crm_config|[Ff]orever)`},
	{"an empty --promotion", `--promotion ''`},
	{"a value attached to -r", `^[1-9]\d* 0 crm_resource .*-r(web|off)`},
	{"--update-both without --delay", `^0 0 attrd_updater .*without required --delay`},
	{"a pattern updates only the node's attributes", `^0 0 crm_attribute .*\^master.* => $`},
	{"an empty --update= of crm_master", `crm_master .*--update?= `},
	{"standby is unset", `^105 0 crm_standby |^0 0 crm_standby .*value=off`},
	{"utilization is a permanent number", `^0 78 crm_attribute .*(z|--utilization)|crm_attribute .*(z|--utilization).*(-\w*[tl]|--type|--lifetime)`},
}

// judge returns how two outcomes agree, or the name of a listed difference. It returns "" for any other.
func judge(call []string, theirs, ours outcome) string {
	if theirs == ours && ours.status == "0" {
		return "same success"
	} else if theirs == ours {
		return "same failure"
	}
	lacks := func(option string) bool { return !slices.ContainsFunc(call, regexp.MustCompile(option).MatchString) }
	if call[0] == "crm_master" && lacks(`^-[qGD-]*l`) {
		return "crm_master without --lifetime"
	}
	if call[0] == "attrd_updater" && ours.output != "" && theirs.effect == ours.effect && (theirs.status == "78" || lacks(`^-[QV]*[NA]|^--(node|all)`)) {
		return "attrd_updater queries the local node"
	}
	for _, d := range listedDifferences {
		if regexp.MustCompile(d.pattern).MatchString(theirs.status + " " + ours.status + shellLine(call) + " => " + theirs.output) {
			return d.name
		}
	}
	return ""
}

func shellLine(call []string) (line string) {
	for _, arg := range call {
		line += " " + cib.ShellWord(arg)
	}
	return line
}

// makeCalls runs the calls with the tools in a directory.
func (c oldCluster) makeCalls(tools string, subjects []string, calls [][]string) []outcome {
	script := "export PATH=" + tools + ":$PATH\n"
	for i, call := range calls {
		script += "OCF_RESOURCE_INSTANCE=" + subjects[i] + " timeout 20" + shellLine(call) + " 2>/dev/null; printf '|%s|' $?\n"
	}
	// Pacemaker writes transient attributes in the background, in order.
	script += `attrd_updater -n round -U $$; until [ "$(crm_attribute -l reboot -n round -q 2>&1)" = $$ ]; do sleep 0.1; done; cibadmin -Q`
	fields := strings.SplitN(c.sh("node1", script), "|", 2*len(calls)+1)
	state, _, err := cibxml.DecodeString(fields[len(fields)-1])
	labtest.Must(c.t, err)
	values := valuesByName(state)
	out := make([]outcome, len(calls))
	for i, call := range calls {
		out[i] = outcome{status: fields[2*i+1], effect: sorted(values["master-"+subjects[i]])}
		if out[i].status != "0" {
			continue // the wording of errors differs
		}
		separator := "\n" // the order of nodes is undefined
		if call[0] == "crm_node" {
			fields[2*i] = strings.ReplaceAll(fields[2*i], " ", separator)
		}
		out[i].output = sorted(strings.Split(fields[2*i], separator))
	}
	return out
}

func sorted(list []string) string { return strings.Join(slices.Sorted(slices.Values(list)), "; ") }

// valuesByName lists all options, defaults and node attributes, each with its place.
func valuesByName(state *cib.CIB) map[string][]string {
	conf := &state.Configuration
	places := map[string][]cib.NVSet{"crm_config": conf.Options, "rsc_defaults": conf.RscDefaults, "op_defaults": conf.OpDefaults}
	for _, n := range conf.Nodes {
		places["nodes/"+n.ID], places["utilization/"+n.ID] = n.Attributes, n.Utilization
	}
	for _, n := range state.Status.Nodes {
		places["status/"+n.ID] = n.Attributes
	}
	values := map[string][]string{}
	for place, sets := range places {
		for _, set := range sets {
			for _, p := range set.Pairs {
				values[p.Name] = append(values[p.Name], place+"="+p.Value)
			}
		}
	}
	return values
}
