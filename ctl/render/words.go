package render

import (
	"cmp"
	"fmt"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"paceline/agent/api"
	"paceline/resources/extension"
)

// Moment writes a time as the status does.
var Moment = extension.Moment

// OrDash puts a dash where there is no text.
func OrDash(s string) string { return cmp.Or(s, "-") }

// Plural counts things: "1 node", "3 nodes".
func Plural(n int, word string) string {
	if n == 1 {
		return "1 " + word
	}
	return fmt.Sprintf("%d %ss", n, word)
}

// sentence ends a text with a period.
func sentence(s string) string {
	if s == "" || strings.HasSuffix(s, ".") {
		return s
	}
	return s + "."
}

// FailureText describes a failed operation.
func FailureText(f api.Failure) string {
	return f.Operation + " of " + f.Resource + " on " + f.Node + " failed" + PrefixedMoment(" at ", f.When) + ": " + cmp.Or(f.Reason, f.RCText)
}

// testedText says how long ago fencing was shown to work, or with ok false failed a test, node by node.
func testedText(tests []api.FenceTest, ok bool, now time.Time) string {
	var out []string
	for _, t := range tests {
		text := t.Node + " " + age(now.Sub(t.When)) + " ago"
		switch {
		case t.OK != ok:
			continue
		case !t.OK:
			text += " (" + t.Detail + ")"
		case t.Real:
			text += " (real fencing)"
		}
		out = append(out, text)
	}
	return strings.Join(out, ", ")
}

// age formats a duration in the largest unit that gives at least 2.
func age(d time.Duration) string {
	for _, u := range []struct {
		length time.Duration
		name   string
	}{{24 * time.Hour, "days"}, {time.Hour, "hours"}, {time.Minute, "minutes"}} {
		if n := int(d / u.length); n >= 2 {
			return fmt.Sprintf("%d %s", n, u.name)
		}
	}
	return fmt.Sprintf("%d seconds", int(max(d, 0)/time.Second))
}

// Bytes writes an amount of data with the unit that fits.
func Bytes(n int64) string {
	value, units := float64(n), []string{"B", "kB", "MB", "GB", "TB", "PB"}
	for len(units) > 1 && value >= 1000 {
		value, units = value/1000, units[1:]
	}
	if value >= 10 || units[0] == "B" {
		return fmt.Sprintf("%.0f %s", value, units[0])
	}
	return fmt.Sprintf("%.1f %s", value, units[0])
}

// Capital starts a text with a capital letter.
func Capital(text string) string {
	r, size := utf8.DecodeRuneInString(text)
	if size == 0 {
		return ""
	}
	return string(unicode.ToUpper(r)) + text[size:]
}

// Prefixed returns an optional part of a line: the value after its prefix, or nothing without a value.
func Prefixed(prefix, value string) string {
	if value == "" {
		return ""
	}
	return prefix + value
}

// PrefixedMoment returns a time behind a prefix, or nothing for the zero time.
func PrefixedMoment(prefix string, t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return prefix + Moment(t)
}

// AtMost cuts a list to a length. A last item then counts the rest, with the format more.
func AtMost(list []string, most int, more string) []string {
	if len(list) <= most {
		return list
	}
	return append(list[:most:most], fmt.Sprintf(more, len(list)-most))
}
