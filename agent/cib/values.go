package cib

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// Infinity is the greatest score; its negative forbids. Scores saturate there.
const Infinity = 1000000

// ParseScore interprets a score: an integer, or INFINITY with an optional sign, in any case. Greater amounts saturate at
// ±Infinity. Of a text that goes on after an integer ("1.0") the integer counts, as in Pacemaker; Known.Check is stricter. A score
// that cannot be read at all is an error, and its value is 0.
func ParseScore(text string) (int, error) {
	t := strings.TrimSpace(text)
	switch strings.ToLower(t) {
	case "infinity", "+infinity":
		return Infinity, nil
	case "-infinity":
		return -Infinity, nil
	}
	t = leadingInteger(t)
	if t == "" {
		return 0, fmt.Errorf("invalid score %q: expected an integer, INFINITY or -INFINITY", text)
	}
	n, _ := strconv.Atoi(t) // out of range, it returns the nearest integer
	return clampScore(n), nil
}

// leadingInteger returns the integer that the text begins with, sign included, or "".
func leadingInteger(t string) string {
	digits := t
	if strings.HasPrefix(t, "+") || strings.HasPrefix(t, "-") {
		digits = t[1:]
	}
	rest := strings.TrimLeft(digits, "0123456789")
	if rest == digits {
		return ""
	}
	return strings.TrimSuffix(t, rest)
}

// FormatScore is the inverse of ParseScore.
func FormatScore(score int) string {
	switch {
	case score >= Infinity:
		return "INFINITY"
	case score <= -Infinity:
		return "-INFINITY"
	}
	return strconv.Itoa(score)
}

// AddScores adds as Pacemaker does: -INFINITY wins over everything, INFINITY over the rest, and sums saturate.
func AddScores(a, b int) int {
	switch {
	case a <= -Infinity || b <= -Infinity:
		return -Infinity
	case a >= Infinity || b >= Infinity:
		return Infinity
	}
	return clampScore(a + b)
}

func clampScore(n int) int {
	return max(-Infinity, min(Infinity, n))
}

// ParseBool interprets a boolean: true, yes, y, on, 1 and their opposites, in any case.
func ParseBool(text string) (bool, error) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "true", "yes", "y", "on", "1":
		return true, nil
	case "false", "no", "n", "off", "0":
		return false, nil
	}
	return false, fmt.Errorf("invalid boolean %q: expected true or false", text)
}

// Milliseconds of the units that intervals are written in.
const (
	msSecond = 1000
	msMinute = 60 * msSecond
	msHour   = 60 * msMinute
	msDay    = 24 * msHour // in ISO 8601 durations alone, as in Pacemaker
)

// ParseMilliseconds interprets an amount of time: a number with a unit (us, ms, s, min, h and their longer names; none
// means seconds), or an ISO 8601 duration, in which a month counts 30 days and a year 365. Of a fraction the whole part
// counts. A negative number is allowed: some options use it as "derive it".
func ParseMilliseconds(text string) (int64, error) {
	t := strings.TrimSpace(text)
	if strings.HasPrefix(t, "P") || strings.HasPrefix(t, "p") {
		return parseISODuration(text, t[1:])
	}
	number := leadingInteger(t)
	n, err := strconv.ParseInt(number, 10, 64)
	if err != nil {
		return 0, notDuration(text)
	}
	rest := t[len(number):]
	if fraction, ok := strings.CutPrefix(rest, "."); ok {
		rest = strings.TrimLeft(fraction, "0123456789")
	}
	var unit int64
	switch strings.ToLower(strings.TrimSpace(rest)) {
	case "us", "usec":
		return n / 1000, nil
	case "ms", "msec":
		return n, nil
	case "", "s", "sec", "secs", "second", "seconds":
		unit = msSecond
	case "m", "min", "mins", "minute", "minutes":
		unit = msMinute
	case "h", "hr", "hrs", "hour", "hours":
		unit = msHour
	default:
		return 0, notDuration(text)
	}
	return scaleMilliseconds(text, n, unit)
}

func notDuration(text string) error {
	return fmt.Errorf("invalid duration %q: expected a form like 30s, 500ms, 2min, 1h or PT1M", text)
}

func scaleMilliseconds(text string, n, unit int64) (int64, error) {
	if n > timeMaxMS/unit || n < -timeMaxMS/unit {
		return 0, fmt.Errorf("duration %q is too long: the maximum is 100 years", text)
	}
	return n * unit, nil
}

// parseISODuration reads what follows the P.
func parseISODuration(text, t string) (int64, error) {
	var total int64
	units, inTime, any := isoDateUnits, false, false
	for t != "" {
		if t[0] == 'T' || t[0] == 't' {
			if inTime {
				return 0, notDuration(text)
			}
			units, inTime, t = isoTimeUnits, true, t[1:]
			continue
		}
		end := len(t) - len(strings.TrimLeft(t, "0123456789"))
		if end == 0 || end == len(t) {
			return 0, notDuration(text)
		}
		n, err := strconv.ParseInt(t[:end], 10, 64)
		unit := units[unicode.ToUpper(rune(t[end]))]
		if err != nil || unit == 0 {
			return 0, notDuration(text)
		}
		ms, err := scaleMilliseconds(text, n, unit)
		if err != nil {
			return 0, err
		}
		total += ms
		if total > timeMaxMS {
			return 0, fmt.Errorf("duration %q is too long: the maximum is 100 years", text)
		}
		any, t = true, t[end+1:]
	}
	if !any {
		return 0, notDuration(text)
	}
	return total, nil
}

// The units of an ISO 8601 duration, before and after its T. Seconds count in both parts, as Pacemaker reads P10S.
var (
	isoDateUnits = map[rune]int64{'Y': 365 * msDay, 'M': 30 * msDay, 'W': 7 * msDay, 'D': msDay, 'S': msSecond}
	isoTimeUnits = map[rune]int64{'H': msHour, 'M': msMinute, 'S': msSecond}
)

// FormatDuration writes a duration as configurations have it: in seconds, or else in milliseconds.
func FormatDuration(d time.Duration) string {
	if d%time.Second == 0 {
		return fmt.Sprintf("%ds", d/time.Second)
	}
	return fmt.Sprintf("%dms", max(1, d.Milliseconds()))
}
