package explorer

import (
	"encoding/json"
	"maps"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"paceline/agent/cib"
	"paceline/ctl/crm"
)

const (
	unsafeByDesign = "changing it gives up a guarantee that the oracles demand"
	ofSimulation   = "it concerns Raft, quorum or watchdogs, which integration/simulation covers"
	noScheduling   = "it changes nothing that is planned or executed"
	ofUnits        = "it concerns only systemd units, which the suite daily covers"
	ofSites        = "it concerns several clusters, which agent/sites simulates"
)

// exempt gives the reason for everything that the explorer does not draw. Options that are documented to have no effect need no entry.
var exempt = map[string]string{
	"option cancel-removed-actions":   unsafeByDesign,
	"option enable-startup-probes":    unsafeByDesign,
	"option startup-fencing":          unsafeByDesign,
	"option stop-removed-resources":   unsafeByDesign,
	"option fencing-watchdog-timeout": ofSimulation,
	"option network-maintenance":      ofSimulation,
	"option wait-for-all":             ofSimulation,
	"option enable-acl":               noScheduling,
	"option web-listen":               noScheduling,

	"meta container":          "the scheduler sets it for guest nodes and bundles, which are drawn",
	"meta cluster-start-only": ofUnits,
	"meta disable-at-boot":    ofUnits,
	"meta move-delay":         "it only postpones a move; the scheduler's tests and the comparison with keepalived cover it",
	"meta safe-to-duplicate":  ofSimulation,
	"op requires":             "the meta attribute of the same name replaces it, and is drawn",

	"constraint Colocation.ResourceInstance": "Pacemaker has removed it from its schema",
	"constraint Colocation.WithInstance":     "Pacemaker has removed it from its schema",
	"constraint Order.FirstInstance":         "Pacemaker has removed it from its schema",
	"constraint Order.ThenInstance":          "Pacemaker has removed it from its schema",
	"constraint Colocation.Lifetime":         "it is evaluated like Location.Lifetime, and the oracles evaluate no rules",
	"constraint Order.Lifetime":              "it is evaluated like Location.Lifetime, and the oracles evaluate no rules",
	"constraint ResourceSet.IDRef":           "it only names a set that is defined elsewhere",
	"constraint Rule.IDRef":                  "it only names a rule that is defined elsewhere",
	"constraint ResourceSet.Ordering":        "it only reverses the list of a colocation set",
	"constraint ResourceSet.Kind":            "it only repeats the attribute of its constraint",
	"constraint ResourceSet.Score":           "it only repeats the attribute of its constraint",

	"route /v1/attributes":                   "agents set their scores directly in the log, because the daemon queues them outside the API",
	"route /v1/access/tokens":                noScheduling,
	"route /v1/access/tokens/{token}/revoke": noScheduling,
	"route /v1/alerts/{alert}/test":          noScheduling,
	"route /v1/cluster/backup":               noScheduling,
	"route /v1/cluster/key/renew":            noScheduling,
	"route /v1/cluster/key/rotate":           noScheduling,
	"route /v1/cluster/token":                noScheduling,
	"route /v1/disks":                        noScheduling,
	"route /v1/nodes/{node}/files":           noScheduling,
	"route /v1/resources/{resource}/console": noScheduling,
	"route /v1/resources/{resource}/purge":   noScheduling,
	"route /v1/secrets/{secret}":             "secrets are stored beside the CIB, and the model of the log has only the CIB",
	"route /v1/secrets/{secret}/remove":      "secrets are stored beside the CIB, and the model of the log has only the CIB",
	"route /v1/jobs/{job}/run":               "integration/simulation has the model and the rules of jobs",
	"route /v1/cluster/force-quorum":         ofSimulation,
	"route /v1/cluster/init":                 ofSimulation,
	"route /v1/cluster/join":                 ofSimulation,
	"route /v1/cluster/leave":                ofSimulation,
	"route /v1/sites/join":                   ofSites,
	"route /v1/sites/leave":                  ofSites,
	"route /v1/sites/tickets/{ticket}":       ofSites,
	"route /v1/sites/token":                  ofSites,
}

// A new option, attribute, constraint form or route joins the search, unless somebody says why it should not.
func TestEverythingIsDrawnOrExempt(t *testing.T) {
	drawn := map[string]bool{}
	for seed := range uint64(1500) {
		noteDrawn(drawn, Draw(seed))
	}
	all := everything(t)
	for _, name := range all {
		switch reason := exempt[name]; {
		case !drawn[name] && reason == "":
			t.Errorf("%s is not drawn: draw it, or add it to exempt with a reason", name)
		case drawn[name] && reason != "":
			t.Errorf("%s is drawn: remove it from exempt", name)
		}
	}
	for name := range exempt {
		if !slices.Contains(all, name) {
			t.Errorf("%s does not exist: remove it from exempt", name)
		}
	}
}

// everything lists what the product offers, from its own tables, and the explorer's steps.
func everything(t *testing.T) (all []string) {
	for kind, table := range map[string][]cib.Known{"option": cib.ClusterOptions(), "meta": cib.MetaAttributes(), "op": cib.OperationAttributes()} {
		for _, k := range table {
			if _, idle := k.Idle(); !idle {
				all = append(all, kind+" "+k.Name)
			}
		}
	}
	for _, form := range []reflect.Type{
		reflect.TypeFor[cib.Location](), reflect.TypeFor[cib.Colocation](), reflect.TypeFor[cib.Order](), reflect.TypeFor[cib.RscTicket](),
		reflect.TypeFor[cib.ResourceSet](), reflect.TypeFor[cib.Rule](), reflect.TypeFor[cib.Constraint](),
	} {
		for field := range form.Fields() {
			if field.Name != "ID" && field.Name != "Comment" {
				all = append(all, "constraint "+form.Name()+"."+field.Name)
			}
		}
	}
	text, err := os.ReadFile("../../agent/server/openapi.json") // a test of the server compares it with the routes
	must(t, err)
	var document struct {
		Paths map[string]map[string]json.RawMessage
	}
	must(t, json.Unmarshal(text, &document))
	for path, methods := range document.Paths {
		if slices.ContainsFunc([]string{"post", "put", "patch", "delete"}, func(method string) bool { return methods[method] != nil }) {
			all = append(all, "route "+path)
		}
	}
	for name := range maps.Keys(verbs) {
		all = append(all, "step "+name)
	}
	slices.Sort(all)
	return all
}

var assignment = regexp.MustCompile(`^([a-z-]+)=`)

// setByStep are the meta attributes that commands write.
var setByStep = map[string]string{"stop": "target-role", "unmanage": "is-managed", "maintain": "maintenance"}

func noteDrawn(drawn map[string]bool, s Scenario) {
	statements := slices.Clone(s.Configuration)
	for _, step := range s.Steps {
		drawn["step "+step.Verb], drawn["route "+verbs[step.Verb].route], drawn["meta "+setByStep[step.Verb]] = true, true, true
		if step.Verb == "edit" {
			statements = append(statements, strings.Join(step.Args, " "))
		} else if parts, _ := step.parts(); step.Verb == "neutral" {
			noteDrawn(drawn, Scenario{Steps: parts})
		}
	}
	sections := map[string]string{"property": "option", "rsc_defaults": "meta", "meta": "meta", "op": "op", "params": "param", "utilization": "param"}
	for _, statement := range statements {
		section := ""
		for word := range strings.FieldsSeq(statement) {
			if name := assignment.FindStringSubmatch(word); name != nil {
				drawn[section+" "+cib.CanonicalOption(name[1])] = true
			} else if sections[word] != "" {
				section = sections[word]
			}
		}
	}
	if c, err := crm.Parse(strings.Join(append(s.Configuration, defaultDevice), "\n")); err == nil { // TestExplore counts the refusals
		noteFields(drawn, reflect.ValueOf(c.Constraints))
	}
}

// noteFields notes every field that is set in a part of a constraint.
func noteFields(drawn map[string]bool, v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		noteFields(drawn, v.Elem())
	case reflect.Slice:
		for i := range v.Len() {
			noteFields(drawn, v.Index(i))
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			if !value.IsZero() {
				drawn["constraint "+v.Type().Name()+"."+field.Name] = true
				noteFields(drawn, value)
			}
		}
	}
}
