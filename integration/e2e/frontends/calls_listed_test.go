package frontends

import (
	"regexp"
	"slices"
	"strings"
)

// This file has the differences that docs/reference/pacemaker-tools.md lists. Each names the one outcome that it allows.

// hasScore reports whether a subject's values include one in a section of the call's node.
func hasScore(c toolCall, values, section string) bool {
	if c.is("node", "DB2-ha", "DB2-HA", "db2-ha") {
		return strings.Contains(values, section+"/5=")
	}
	return strings.Contains(values, section+"/11=")
}

// equivalent returns the call for which Pacemaker does what paceline does for c, and the reason if that is another call.
func equivalent(c toolCall, before string) (_ toolCall, why string) {
	if c.shortened != "" && !slices.Contains([]string{"crm_master", "crm_standby", "crm_failcount"}, c.tool) {
		return c, "" // both refuse it
	}
	listed := func(name string, applies bool) bool {
		if applies {
			why = name
		}
		return applies
	}
	if listed("alias of the local node", c.is("node", "localhost")) {
		c.set("node", "DB1-ha")
	} else if listed("alias of the local node", c.is("node", "")) {
		c.drop("node")
	}
	line := shellLine(c.args)
	listed("misread argument", regexp.MustCompile(`--update -INF|crm_master .*--update?.-INF`).MatchString(line))
	switch c.tool {
	case "crm_attribute":
		listed("misread argument", strings.Contains(line, "--promotion ''"))
		if listed("utilization", c.has("utilization") && c.last("type", "lifetime") > c.last("utilization")) {
			c.drop("type", "lifetime")
		}
	case "attrd_updater":
		if listed("lenient attrd_updater", c.is("lifetime", "REBOOT", "Forever", "crm_config")) {
			c.drop("lifetime")
		}
		if listed("lenient attrd_updater", c.has("update-both") && !c.has("delay")) {
			c.set("delay", "0")
		}
	case "crm_master":
		if listed("lifetime of crm_master", !c.has("lifetime") && !hasScore(c, before, "nodes")) {
			c.set("lifetime", "reboot")
		}
		if listed("misread argument", c.is("update", "", "two words")) {
			c.tool, c.options = "crm_attribute", append([][2]string{{"promotion"}, {"type", "nodes"}}, c.options...)
		}
	case "crm_failcount":
		listed("misread argument", strings.Contains(c.shortened, "resource"))
		if listed("misread argument", c.is("node", "db2-ha", "DB2-HA") && !c.has("operation")) {
			c.set("node", "DB2-ha")
		}
		if listed("unknown node", c.is("node", "nowhere")) {
			c.drop("node") // the local node has no failures either
		}
	case "crm_resource":
		listed("misread argument", regexp.MustCompile(` -r\w`).MatchString(line))
		if listed("unknown node", c.is("node", "nowhere")) {
			c.drop("node")
		}
	}
	if why != "" {
		c.respell()
	}
	return c, why
}

// expected returns what paceline must answer where Pacemaker has given o, and the reason if that differs.
func expected(c toolCall, before string, o outcome) (outcome, string) {
	updater, changes := c.tool == "attrd_updater", c.has("update", "update-both", "delete")
	switch {
	case updater && !changes && o.status == "78":
		return outcome{"105", "", o.effect}, "status for a missing attribute"
	case c.tool == "crm_standby" && !c.is("node", "nowhere"):
		return expectedStandby(c, o)
	case o.status != "0":
	case updater && changes && c.is("node", "nowhere"):
		return outcome{"105", "", before}, "unknown node"
	case updater && !changes && (c.has("all") || !c.has("node")):
		lines := strings.Split(regexp.MustCompile(`(?i)db(.)-ha`).ReplaceAllString(o.output, "DB$1-ha"), "; ")
		if !c.has("all") {
			lines = append(lines, `name="master-`+c.subject+`" host="DB1-ha" value=""`)
			lines = []string{"", lines[slices.IndexFunc(lines, regexp.MustCompile("DB1-ha").MatchString)]}
		}
		return outcome{"0", sorted(lines), o.effect}, "hosts in a query"
	case c.has("utilization") && c.last("update") > c.last("query") && !c.is("update", "1", "150"):
		return outcome{"78", "", before}, "utilization"
	case c.has("pattern") && c.last("query") >= c.last("update", "delete") && o.output == "":
		return outcome{"105", "", o.effect}, "pattern without a match"
	case c.has("delete") && strings.HasPrefix(o.output, "; Deleted "):
		return outcome{"0", "", o.effect}, "silent deletion"
	}
	return o, ""
}

func expectedStandby(c toolCall, o outcome) (outcome, string) {
	switch {
	case o.status != "105" && !strings.HasSuffix(o.output, "off"):
	case c.is("lifetime", "crm_config"):
		o.status = "64"
	case c.has("quiet"):
		o.status, o.output = "0", "; off"
	case c.is("lifetime", "reboot", "REBOOT", "status"):
		o.status, o.output = "0", "; scope=status  name=standby value=off"
	default:
		o.status, o.output = "0", "; scope=nodes  name=standby value=off"
	}
	return o, "unset standby"
}
