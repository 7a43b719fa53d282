package scheduler

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"paceline/agent/cib"
)

// dateHolds compares the time of planning, and asks for a new plan when the answer is about to change.
func (w *world) dateHolds(x *cib.DateExpr) bool {
	start, hasStart := w.dateBound(x.Start)
	end, hasEnd := w.dateBound(x.End)
	switch x.Operation {
	case "gt":
		if hasStart && !w.now.After(start) {
			w.recheckAt(start.Add(recheckGrace))
			return false
		}
		return hasStart
	case "lt":
		return hasEnd && w.isAhead(end)
	case "date_spec":
		return x.Spec != nil && w.specHolds(x.Spec)
	case "in_range", "":
		if !hasEnd && x.Duration != nil && hasStart {
			end, hasEnd = addDuration(start, x.Duration), true
		}
		if !hasStart && !hasEnd || hasStart && w.isAhead(start) || hasEnd && w.now.After(end) {
			return false
		}
		if hasEnd {
			w.recheckAt(end.Add(recheckGrace))
		}
		return true
	}
	w.problemf("date expression %s: unknown operation %q; it evaluates to false", x.ID, x.Operation)
	return false
}

func (w *world) dateBound(text string) (time.Time, bool) {
	if text == "" {
		return time.Time{}, false
	}
	t, err := ParseDate(text, w.now.Location())
	if err != nil {
		w.problem(err.Error())
		return time.Time{}, false
	}
	return t, true
}

// dateLayouts are the forms of ISO 8601 that documents use.
var dateLayouts = []string{
	time.RFC3339Nano, "2006-01-02T15:04:05Z07:00", "2006-01-02 15:04:05 -07:00", "2006-01-02 15:04:05Z07:00",
	"2006-01-02 15:04:05 Z", "2006-01-02 15:04:05", "2006-01-02T15:04:05", "2006-01-02 15:04", "2006-01-02T15:04",
	"2006-01-02 15:04 -07:00", "2006-01-02", "2006-002", "20060102", "2006002", "20060102T150405Z", "20060102T150405",
	"20060102T150405-0700", "2006-01-02 15:04:05 -0700", "2006-002 15:04:05", "2006-01",
}

// ParseDate reads an ISO 8601 date, with or without time and zone; without a zone it is one of the given zone. Week dates are read too.
func ParseDate(text string, zone *time.Location) (time.Time, error) {
	t := strings.TrimSpace(text)
	for _, layout := range dateLayouts {
		if at, err := time.ParseInLocation(layout, t, zone); err == nil {
			return at.In(zone), nil
		}
	}
	if at, ok := parseWeekDate(t, zone); ok {
		return at, nil
	}
	return time.Time{}, fmt.Errorf("invalid date %q: expected a form like 2026-01-31 or 2026-01-31 12:00:00Z", text)
}

// parseWeekDate reads YYYY-Www and YYYY-Www-D.
func parseWeekDate(t string, zone *time.Location) (time.Time, bool) {
	parts := strings.Split(t, "-")
	if len(parts) < 2 || !strings.HasPrefix(parts[1], "W") {
		return time.Time{}, false
	}
	year, err1 := strconv.Atoi(parts[0])
	week, err2 := strconv.Atoi(parts[1][1:])
	day := 1
	var err3 error
	if len(parts) > 2 {
		day, err3 = strconv.Atoi(parts[2])
	}
	if err1 != nil || err2 != nil || err3 != nil || week < 1 || week > 53 || day < 1 || day > 7 {
		return time.Time{}, false
	}
	jan4 := time.Date(year, 1, 4, 0, 0, 0, 0, zone) // always in week 1
	monday := jan4.AddDate(0, 0, -(int(jan4.Weekday())+6)%7)
	return monday.AddDate(0, 0, (week-1)*7+day-1), true
}

// addDuration adds the greater units first, as calendars do: to the last day of a month, one month is the last day of the next.
func addDuration(t time.Time, d *cib.DateSpec) time.Time {
	total := map[string]int{}
	for _, f := range d.Fields {
		if n, err := strconv.Atoi(f.Value); err == nil {
			total[f.Name] = n
		}
	}
	t = addMonths(t.AddDate(total["years"], 0, 0), total["months"])
	t = t.AddDate(0, 0, 7*total["weeks"]+total["days"])
	return t.Add(time.Duration(total["hours"]*3600+total["minutes"]*60+total["seconds"]) * time.Second)
}

// addMonths keeps the day of the month, as far as the month that it comes to has it.
func addMonths(t time.Time, n int) time.Time {
	to := t.AddDate(0, n, 0)
	if to.Day() == t.Day() {
		return to
	}
	return to.AddDate(0, 0, -to.Day()) // the month was too short, and the days beyond it ran into the next
}

// specHolds matches a cron-like specification, in the zone that the time of planning has: every field given must hold.
func (w *world) specHolds(s *cib.DateSpec) bool {
	t := w.now
	weekYear, week := t.ISOWeek()
	have := map[string]int{
		"years": t.Year(), "months": int(t.Month()), "monthdays": t.Day(), "hours": t.Hour(), "minutes": t.Minute(),
		"seconds": t.Second(), "yeardays": t.YearDay(), "weekyears": weekYear, "weeks": week, "weekdays": cmp.Or(int(t.Weekday()), 7),
	}
	w.recheckAt(w.now.Add(time.Duration(w.opts.recheckMS) * time.Millisecond))
	for _, f := range s.Fields {
		value, known := have[f.Name]
		if !known || !inRange(f.Value, value) {
			return false
		}
	}
	return true
}

// inRange tells whether v is in "3", "3-5", "3-" or "-5".
func inRange(text string, v int) bool {
	low, high, isRange := strings.Cut(text, "-")
	if !isRange {
		n, err := strconv.Atoi(text)
		return err == nil && n == v
	}
	if n, err := strconv.Atoi(low); low != "" && (err != nil || v < n) {
		return false
	}
	if n, err := strconv.Atoi(high); high != "" && (err != nil || v > n) {
		return false
	}
	return true
}
