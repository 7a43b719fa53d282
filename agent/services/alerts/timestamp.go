package alerts

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// conversions are those of date(1) that Go's layouts have.
var conversions = map[byte]string{
	'a': "Mon", 'A': "Monday", 'b': "Jan", 'h': "Jan", 'B': "January", 'c': "Mon Jan _2 15:04:05 2006", 'd': "02", 'D': "01/02/06", 'e': "_2", 'F': "2006-01-02",
	'H': "15", 'I': "03", 'j': "002", 'm': "01", 'M': "04", 'p': "PM", 'P': "pm", 'r': "03:04:05 PM", 'R': "15:04", 'S': "05", 'T': "15:04:05", 'x': "01/02/06",
	'X': "15:04:05", 'y': "06", 'Y': "2006", 'z': "-0700", 'Z': "MST", 'n': "\n", 't': "\t", '%': "%",
}

// conversion matches a percent sign, flags and a letter.
var conversion = regexp.MustCompile(`(?s)%[0-9_^:-]*.`)

// timestamp formats a time as date(1) does. It supports the conversions above, %s, %N with an optional number of digits, %u, %w, %G, %V,
// %n, %t and %%. Others are copied unchanged.
func timestamp(format string, t time.Time) string {
	return conversion.ReplaceAllStringFunc(format, func(text string) string {
		last := len(text) - 1
		return cmp.Or(convert(text[last], text[1:last], t), text)
	})
}

// convert returns the text of one conversion, or "" if it is unknown.
func convert(c byte, flags string, t time.Time) string {
	year, week := t.ISOWeek()
	weekday := int(t.Weekday())
	switch c {
	case 'N':
		digits := fmt.Sprintf("%09d", t.Nanosecond())
		if n, err := strconv.Atoi(flags); err == nil && n > 0 && n < len(digits) {
			digits = digits[:n]
		}
		return digits
	case 's':
		return strconv.FormatInt(t.Unix(), 10)
	case 'u':
		return strconv.Itoa((weekday+6)%7 + 1)
	case 'w':
		return strconv.Itoa(weekday)
	case 'G':
		return strconv.Itoa(year)
	case 'V':
		return fmt.Sprintf("%02d", week)
	}
	layout, known := conversions[c]
	if !known {
		return ""
	}
	text := t.Format(layout)
	if strings.Contains(flags, "-") {
		text = cmp.Or(strings.TrimLeft(text, "0 "), "0")
	}
	return text
}
