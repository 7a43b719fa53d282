package frontends

import (
	"cmp"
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
		// The sets exist beforehand, so that concurrent calls do not compete to create them.
		c.sh("node1", "for n in DB1-ha DB2-ha; do for where in -tnodes -tstatus -z -trsc_defaults -top_defaults; do "+tools+"/crm_attribute -N $n $where -n first -v 1 || exit; done; done")
	}
	help := map[string]map[string]toolOption{}
	for _, s := range shapes {
		tool := strings.Replace(s.tool, "crm_master", "crm_attribute", 1) // its help refers to that tool
		help[s.tool] = optionsIn(c.sh("node1", tool+" --help-all || "+tool+" --help"))
	}

	c.sh("node1", "crm_attribute -n transition-delay -v 1h") // planning after each call would only cost time
	c.compareCalls(help)
}

func (c oldCluster) compareCalls(help map[string]map[string]toolOption) {
	const n = 50
	r, counts := rand.New(rand.NewPCG(suite.Seed(c.t, 1), 0)), map[string]int{}
	var subjects, values, reasons [n]string
	var calls, equivalents [n]toolCall
	for done := 0; done < suite.Count(c.t, "tool-calls", 0); done += n {
		for i := range n {
			subjects[i] = cmp.Or(subjects[i], fmt.Sprint("sub", done+i))
			k := drawCall(r, help, subjects[i])
			if k.tool == "crm_master" && !k.has("lifetime") && hasScore(k, values[i], "nodes") && hasScore(k, values[i], "status") {
				k.set("lifetime", "forever") // paceline would change both scores, which no single call does in Pacemaker
				k.respell()
			}
			calls[i] = k
			equivalents[i], reasons[i] = equivalent(k, values[i])
		}
		theirs, ours := c.makeCalls("/usr/sbin", equivalents[:]), c.makeCalls(ourTools, calls[:])
		for i, k := range equivalents {
			want, why := expected(k, values[i], theirs[i])
			if ours[i] != want {
				why = "UNLISTED"
				c.t.Errorf("after %q, want %q\nPacemaker%s: %q\npaceline %s: %q", values[i], want, shellLine(k.args), theirs[i], shellLine(calls[i].args), ours[i])
			} else if want == theirs[i] {
				why = cmp.Or(reasons[i], "same, status "+want.status)
			}
			counts[why]++
			// Pacemaker keeps the attributes of an unknown node in memory.
			if values[i] = ours[i].effect; values[i] != theirs[i].effect || why == "unknown node" && k.tool == "attrd_updater" {
				subjects[i], values[i] = "", ""
			}
		}
		c.t.Log(done+n, counts)
	}
}

func shellLine(call []string) (line string) {
	for _, arg := range call {
		line += " " + cib.ShellWord(arg)
	}
	return line
}

// makeCalls runs the calls with the tools in a directory, ten at a time.
func (c oldCluster) makeCalls(tools string, calls []toolCall) []outcome {
	script := "export PATH=" + tools + ":$PATH\n"
	for i, call := range calls {
		script += fmt.Sprintf("{ OCF_RESOURCE_INSTANCE=%s%s 2>/dev/null; printf '|%%s|' $?; } >/tmp/call%03d &\n", call.subject, shellLine(call.args), i)
		if i%10 == 9 {
			script += "wait\n"
		}
	}
	script += "wait; cat /tmp/call???\n"
	// Pacemaker writes transient attributes in the background, in order.
	script += `attrd_updater -n round -U $$; until [ "$(crm_attribute -l reboot -n round -q 2>&1)" = $$ ]; do sleep 0.1; done; cibadmin -Q`
	fields := strings.SplitN(c.sh("node1", script), "|", 2*len(calls)+1)
	state, _, err := cibxml.DecodeString(fields[len(fields)-1])
	labtest.Must(c.t, err)
	values := valuesByName(state)
	out := make([]outcome, len(calls))
	for i, call := range calls {
		out[i] = outcome{status: fields[2*i+1], effect: sorted(values["master-"+call.subject])}
		if out[i].status != "0" {
			continue // the wording of errors differs
		}
		separator := "\n" // the order of nodes is undefined
		if call.tool == "crm_node" {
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
