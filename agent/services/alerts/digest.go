package alerts

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"
)

// line is one event of a message, with its repetitions.
type line struct {
	Event
	Count int
	Until time.Time // time of the last repetition
}

// digest merges repeated events into one line, ordered by last occurrence, so that the last line about an object is its current state.
func digest(events []Event) []line {
	var out []line
	at := map[Event]int{}
	for _, e := range slices.Backward(events) {
		if i, known := at[e.dedupKey()]; known {
			out[i].Event, out[i].Count = e, out[i].Count+1
			continue
		}
		at[e.dedupKey()] = len(out)
		out = append(out, line{e, 1, e.Time})
	}
	slices.Reverse(out)
	return out
}

// dedupKey returns what an event shares with its repetitions. Digits in the text are ignored: they are PIDs and times.
func (e Event) dedupKey() Event {
	e.At, e.Time, e.Since, e.TookMS, e.Text = Position{}, time.Time{}, time.Time{}, "", digits.ReplaceAllString(e.Text, "")
	e.Output = ""
	return e
}

var digits = regexp.MustCompile(`\p{Nd}+`)

func (l line) text() string {
	if l.Count == 1 {
		return plain(l.Text)
	}
	return fmt.Sprintf("%s (%d times, until %s)", plain(l.Text), l.Count, l.Until.Local().Format(time.TimeOnly))
}

// plain reduces untrusted text to one line of printable characters.
func plain(text string) string {
	words := strings.FieldsFunc(strings.ToValidUTF8(text, "?"), func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) })
	return strings.Join(words, " ")
}

// short truncates text to max characters.
func short(text string, max int) string {
	if r := []rune(text); len(r) > max {
		return string(r[:max-3]) + "..."
	}
	return text
}

var severityRank = map[string]int{SeverityInfo: 0, SeverityWarning: 1, SeverityError: 2}

// subject names the most severe event, and how many more there are.
func subject(cluster string, lines []line) string {
	worst := slices.MaxFunc(lines, func(a, b line) int { return cmp.Compare(severityRank[a.Severity], severityRank[b.Severity]) })
	text := short(plain(worst.Text), subjectMax)
	if len(lines) > 1 {
		text += fmt.Sprintf(" (and %d more)", len(lines)-1)
	}
	return "[" + plain(cluster) + "] " + text
}

// body is the text of a mail.
func body(cluster string, lines []line, lost int) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Events in cluster %s:\n\n", plain(cluster))
	if lost > 0 {
		fmt.Fprintf(&b, "(%d earlier events could not be delivered and are omitted.)\n\n", lost)
	}
	var shown []string
	for _, l := range lines {
		fmt.Fprintf(&b, "%s  %s\n", l.Time.Local().Format("2006-01-02 15:04:05 -0700"), short(l.text(), lineMax))
		if l.Hint != "" && !l.Gone {
			fmt.Fprintf(&b, "    %s\n", short(plain(l.Hint), lineMax))
		}
		if l.Output != "" && !l.Gone && !slices.Contains(shown, l.Output) {
			shown = append(shown, l.Output)
			for text := range strings.Lines(l.Output) {
				fmt.Fprintf(&b, "    | %s\n", plain(text))
			}
		}
	}
	b.WriteString("\nFor the current state, run: paceline status\n")
	return b.String()
}
