package scheduler

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"paceline/agent/cib"
)

// scope is what a rule is held against. What it lacks makes the expressions that ask for it false.
type scope struct {
	node   *node
	agent  *cib.Agent
	op     *opScope
	params map[string]string // values that attribute expressions may refer to
	meta   map[string]string
	match  []string // what a resource pattern captured: %0, %1, ...
}

type opScope struct {
	name     string
	interval int64
}

// satisfied tells whether a rule holds.
func (w *world) satisfied(r *cib.Rule, at scope) bool { return w.holds(r, at, 0) }

func (w *world) holds(r *cib.Rule, at scope, depth int) bool {
	if depth > ruleDepthMax {
		w.problem("rule " + r.ID + " is nested too deeply; it evaluates to false")
		return false
	}
	if r.IDRef != "" {
		to := w.index.Rules[r.IDRef]
		if to == nil {
			w.problem("no rule has the ID " + r.IDRef)
			return false
		}
		return w.holds(to, at, depth+1)
	}
	or := strings.EqualFold(r.BooleanOp, "or")
	for i := range r.Expressions {
		if w.expression(&r.Expressions[i], at, depth) == or {
			return or
		}
	}
	return !or
}

func (w *world) expression(e *cib.Expression, at scope, depth int) bool {
	switch {
	case e.Rule != nil:
		return w.holds(e.Rule, at, depth+1)
	case e.Attribute != nil:
		return w.attributeHolds(e.Attribute, at)
	case e.Date != nil:
		return !w.timeless && w.dateHolds(e.Date)
	case e.Resource != nil:
		x := e.Resource
		return at.agent != nil && fits(x.Class, at.agent.Class) && fits(x.Provider, at.agent.Provider) &&
			fits(x.Type, at.agent.Type)
	case e.Operation != nil:
		if at.op == nil || e.Operation.Name != at.op.name {
			return false
		}
		if e.Operation.Interval == "" {
			return true
		}
		ms, err := cib.ParseMilliseconds(e.Operation.Interval)
		return err == nil && ms == at.op.interval
	}
	return false
}

func fits(want, have string) bool { return want == "" || want == have }

// attributeHolds compares a node attribute.
func (w *world) attributeHolds(x *cib.AttributeExpr, at scope) bool {
	if at.node == nil {
		return false
	}
	name := expand(x.Attribute, at.match)
	have, defined := at.node.attrs[name]
	value := x.Value
	switch x.ValueSource {
	case "param":
		value = at.params[value]
	case "meta":
		value = at.meta[value]
	}
	switch x.Operation {
	case "defined":
		return defined
	case "not_defined":
		return !defined
	}
	if !defined {
		return x.Operation == "ne"
	}
	order := compareValues(have, value, x.Type, x.Operation != "eq" && x.Operation != "ne")
	switch x.Operation {
	case "eq":
		return order == 0
	case "ne":
		return order != 0
	case "lt":
		return order < 0
	case "lte":
		return order <= 0
	case "gt":
		return order > 0
	case "gte":
		return order >= 0
	}
	w.problem("rule expression " + x.ID + ": unknown operation " + strconv.Quote(x.Operation) + "; it evaluates to false")
	return false
}

// compareValues orders two values by type. Without a type, eq and ne compare text, the others numbers. What is no
// number is compared as text.
func compareValues(a, b, kind string, ordered bool) int {
	if kind == "" && ordered {
		if kind = "integer"; strings.Contains(a+b, ".") {
			kind = "number"
		}
	}
	switch kind {
	case "integer":
		a, _, _ := strings.Cut(strings.TrimSpace(a), ".") // whole numbers are cut at the decimal point
		b, _, _ := strings.Cut(strings.TrimSpace(b), ".")
		x, err1 := strconv.ParseInt(a, 10, 64)
		y, err2 := strconv.ParseInt(b, 10, 64)
		if err1 == nil && err2 == nil {
			return cmp.Compare(x, y)
		}
	case "number":
		x, err1 := strconv.ParseFloat(strings.TrimSpace(a), 64)
		y, err2 := strconv.ParseFloat(strings.TrimSpace(b), 64)
		if err1 == nil && err2 == nil {
			return cmp.Compare(x, y)
		}
	case "version":
		return compareVersions(a, b)
	}
	return strings.Compare(strings.ToLower(a), strings.ToLower(b))
}

// compareVersions orders dotted numbers: a missing part is less than any.
func compareVersions(a, b string) int {
	return slices.CompareFunc(strings.Split(a, "."), strings.Split(b, "."), func(x, y string) int {
		n, _ := strconv.Atoi(x)
		m, _ := strconv.Atoi(y)
		return cmp.Compare(n, m)
	})
}

var captured = regexp.MustCompile(`%[0-9]`)

// expand replaces %0 to %9 by what a resource pattern captured.
func expand(text string, match []string) string {
	if match == nil || !strings.Contains(text, "%") {
		return text
	}
	return captured.ReplaceAllStringFunc(text, func(s string) string {
		if i := int(s[1] - '0'); i < len(match) {
			return match[i]
		}
		return ""
	})
}

// parseRole reads a role, in both generations of names.
func parseRole(text string) role {
	switch strings.ToLower(text) {
	case "stopped":
		return roleStopped
	case "started":
		return roleStarted
	case "unpromoted", "slave":
		return roleUnpromoted
	case "promoted", "master":
		return rolePromoted
	}
	return roleUnknown
}
