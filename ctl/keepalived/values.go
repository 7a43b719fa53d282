package keepalived

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

var (
	nodeName      = regexp.MustCompile(`^[A-Za-z0-9][\w.-]{0,62}$`)
	interfaceName = regexp.MustCompile(`^\w[\w.-]{0,14}$`)
	userName      = regexp.MustCompile(`^\w[\w.@-]*\$?$`)
	hostName      = regexp.MustCompile(`^\w[\w.-]*(:\d+)?$`)
	decimal       = regexp.MustCompile(`^(\d{1,6}(\.\d*)?|\.\d+)$`)
)

// ValidNode reports whether a name can be the Node of a Source.
func ValidNode(name string) bool { return nodeName.MatchString(name) }

// plain reports whether the crm language can hold a text as a value that means nothing but itself.
func plain(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) && !strings.HasPrefix(text, "secret:")
}

// extraWords reports the words of a statement after its first n arguments.
func (r *report) extraWords(s *statement, n int) {
	if len(s.words) > n+1 {
		r.remark(Omitted, s, "keepalived ignores the extra words on this line")
	}
}

// integer returns the argument of a setting, or def if s is nil.
func (r *report) integer(s *statement, least, most, def int) int {
	if s == nil {
		return def
	}
	n, err := strconv.Atoi(s.arg(0))
	if err != nil || n < least || n > most {
		r.remark(Refused, s, fmt.Sprintf("expected a number from %d to %d", least, most))
		return def
	}
	r.extraWords(s, 1)
	return n
}

// duration returns the argument of a setting, which is in seconds. It returns def if s is nil or the argument is 0.
func (r *report) duration(s *statement, def time.Duration) time.Duration {
	if s == nil {
		return def
	}
	d, err := time.ParseDuration(s.arg(0) + "s")
	if err != nil || !decimal.MatchString(s.arg(0)) {
		r.remark(Refused, s, "expected a number of seconds")
		return def
	}
	r.extraWords(s, 1)
	if d < time.Millisecond {
		return def
	}
	return d
}

// matching returns the argument of a setting, or def if s is nil.
func (r *report) matching(s *statement, pattern *regexp.Regexp, what, def string) string {
	if s == nil {
		return def
	}
	if !pattern.MatchString(s.arg(0)) || !plain(s.arg(0)) {
		r.remark(Refused, s, "expected "+what)
		return def
	}
	r.extraWords(s, 1)
	return s.arg(0)
}

// choice returns the argument of a setting, which is one of the choices, or def if s is nil.
func (r *report) choice(s *statement, def string, choices ...string) string {
	if s == nil {
		return def
	}
	if !slices.Contains(choices, s.arg(0)) {
		r.remark(Refused, s, "expected one of "+strings.Join(choices, ", "))
		return def
	}
	return s.arg(0)
}

// enabled reports whether a setting with an optional boolean is present and on.
func enabled(s *statement) bool {
	return s != nil && !slices.Contains([]string{"off", "false", "no"}, s.arg(0))
}

// hostAddress parses the unicast address of a host.
func hostAddress(text string) (netip.Addr, bool) {
	a, err := netip.ParseAddr(text)
	return a, err == nil && a.Zone() == "" && !a.Is4In6() && !a.IsUnspecified() && !a.IsMulticast()
}
