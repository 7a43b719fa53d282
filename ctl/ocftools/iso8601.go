package ocftools

import (
	"time"

	"paceline/agent/scheduler"
)

// isoTime is how dates are written in rules.
const isoTime = "2006-01-02 15:04:05Z"

// exitInvalidParameter is iso8601's status for a date that it cannot read.
const exitInvalidParameter = 2

// iso8601 checks a date as the scheduler reads it. pcs and crmsh call it for each date in a rule.
func iso8601(c *call) error {
	var date string
	o := commonOptions(c)
	o.text(&date, "date", "d")
	o.refused("this tool only checks dates: use date(1)", "now", "n", "period", "p", "duration", "D", "expected", "E", "seconds", "s", "epoch", "S",
		"local", "L", "ordinal", "O", "week", "W")
	if err := o.parse(c); err != nil {
		return err
	}
	if !o.has("date") {
		return fail(exitUsage, "--date is required")
	}
	t, err := scheduler.ParseDate(date, time.Local)
	if err != nil {
		return fail(exitInvalidParameter, "%v", err)
	}
	c.say("Date: " + t.UTC().Format(isoTime) + "\n")
	return nil
}
