package postgres

import (
	"slices"
	"testing"

	"paceline/resources"
	"paceline/resources/conformance"
)

func TestAPrimaryStopsWithInvalidParameters(t *testing.T) {
	a := newTestSite(t, "").a
	valid, some := a.params, meta
	valid["durability"] = string(Available)
	some.Parameters = slices.DeleteFunc(slices.Clone(meta.Parameters), func(p resources.Parameter) bool {
		return !slices.Contains([]string{"datadir", "password", "port"}, p.Name)
	})
	findings := conformance.CheckStops(&some, valid, conformance.Invalid, func(operation string, params map[string]string) (res resources.Result) {
		a.params = params
		defer func() { a.params = valid }()
		switch operation {
		case resources.ValidateAll, resources.Monitor:
			res = a.run(operation)
		case resources.Promote:
			a.promote()
		default:
			a.do(operation)
		}
		return res
	})
	if len(findings) != len(some.Parameters) || slices.ContainsFunc(findings, func(f conformance.Finding) bool { return f.Verdict != conformance.Pass }) {
		t.Errorf("findings: %+v", findings)
	}
}
