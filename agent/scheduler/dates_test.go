package scheduler

import (
	"testing"
	"time"

	"paceline/agent/cib"
)

func zone(t *testing.T, name string) *time.Location {
	t.Helper()
	z, err := time.LoadLocation(name)
	if err != nil {
		t.Skipf("this machine has no time zones: %v", err)
	}
	return z
}

// Hours, days and dates without a zone are those of the zone that the time of planning has, also around a change of the clocks.
func TestRulesAreReadInTheZoneOfNow(t *testing.T) {
	spec := func(name, value string) *cib.DateExpr {
		return &cib.DateExpr{Operation: "date_spec", Spec: &cib.DateSpec{Fields: []cib.Attr{{Name: name, Value: value}}}}
	}
	after := func(start string) *cib.DateExpr { return &cib.DateExpr{Operation: "gt", Start: start} }
	for _, c := range []struct {
		zone, now string
		rule      *cib.DateExpr
		holds     bool
	}{
		{"Asia/Tokyo", "2026-06-03T02:00:00Z", spec("hours", "9-17"), true},
		{"UTC", "2026-06-03T02:00:00Z", spec("hours", "9-17"), false},
		{"Asia/Tokyo", "2026-06-02T16:00:00Z", spec("weekdays", "3"), true}, // Wednesday there, Tuesday in UTC
		{"Asia/Tokyo", "2026-05-31T16:00:00Z", spec("months", "6"), true},
		{"America/New_York", "2026-01-01T03:00:00Z", spec("years", "2025"), true},
		{"Europe/Berlin", "2026-07-01T10:30:00Z", after("2026-07-01 12:00:00"), true}, // summer time
		{"Europe/Berlin", "2026-01-01T10:30:00Z", after("2026-01-01 12:00:00"), false},
		{"Europe/Berlin", "2026-03-29T00:30:00Z", spec("hours", "1"), true}, // the hour after is the third
		{"Europe/Berlin", "2026-03-29T01:30:00Z", spec("hours", "3"), true},
		{"Asia/Tokyo", "2026-07-01T03:30:00Z", after("2026-07-01 12:00:00Z"), false}, // a zone that is given counts
		{"Asia/Tokyo", "2026-07-01T03:30:00Z", after("2026-07-01 12:00"), true},
	} {
		now, err := time.Parse(time.RFC3339, c.now)
		if err != nil {
			t.Fatal(err)
		}
		w := &world{now: now.In(zone(t, c.zone)), opts: options{recheckMS: 1000}}
		if got := w.dateHolds(c.rule); got != c.holds || len(w.problems) > 0 {
			t.Errorf("%s in %s, %+v: %v, %v", c.now, c.zone, c.rule, got, w.problems)
		}
	}
}

// The ends are those that Pacemaker's own tool tells (iso8601 -d START -D DURATION).
func TestDurationsOfMonths(t *testing.T) {
	for _, c := range []struct{ start, unit, n, end string }{
		{"2026-01-31", "months", "1", "2026-02-28"}, {"2026-12-31", "months", "2", "2027-02-28"}, {"2026-03-31", "months", "-1", "2026-02-28"},
		{"2026-08-31", "months", "6", "2027-02-28"}, {"2024-02-29", "years", "1", "2025-03-01"}, {"2026-01-30", "months", "2", "2026-03-30"},
		{"2026-03-28", "days", "1", "2026-03-29"}, {"2026-03-28", "weeks", "1", "2026-04-04"},
	} {
		start, err := ParseDate(c.start, zone(t, "Europe/Berlin"))
		if err != nil {
			t.Fatal(err)
		}
		got := addDuration(start, &cib.DateSpec{Fields: []cib.Attr{{Name: c.unit, Value: c.n}}})
		if got.Format(time.DateOnly) != c.end || got.Hour() != 0 {
			t.Errorf("%s and %s %s: %s, want %s", c.start, c.n, c.unit, got, c.end)
		}
	}
}
