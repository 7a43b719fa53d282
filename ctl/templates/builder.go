package templates

import (
	"cmp"
	"net/netip"
	"strconv"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
)

// builder collects what a template writes.
type builder struct {
	Result
	values Values
	base   *cib.Configuration
	text   strings.Builder
}

// object writes one statement, with each non-empty part on a line of its own.
func (b *builder) object(head string, parts ...string) {
	b.text.WriteString(head)
	for _, part := range parts {
		if part != "" {
			b.text.WriteString(" \\\n    " + part)
		}
	}
	b.text.WriteString("\n")
}

// primitive writes a resource whose agent every node must have.
func (b *builder) primitive(id, agent string, parts ...string) {
	b.object("primitive "+id+" "+quote(agent), parts...)
	b.needs.agents = append(b.needs.agents, agent)
}

// needFile requires a file that matches one of the patterns on every node; what and hint describe its absence.
func (b *builder) needFile(severity, what, hint string, patterns ...string) {
	b.needs.files = append(b.needs.files, needed{patterns, severity, what, hint})
}

// params formats pairs of names and values, and leaves out those without a value.
func params(pairs ...string) string {
	text := "params"
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			text += " " + pairs[i] + "=" + quote(pairs[i+1])
		}
	}
	return text
}

const unquoted = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.:/@"

func quote(value string) string {
	if strings.Trim(value, unquoted) == "" {
		return value
	}
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(value) + `"`
}

// identifier replaces the characters that an ID cannot contain.
func identifier(text string) string {
	return strings.Map(func(r rune) rune {
		if r < 0x80 && r != ':' && cib.ValidID("a"+string(r)) {
			return r
		}
		return '-'
	}, text)
}

// name returns the field "name", or else fallback, after checking that it is free, alone and with each suffix.
func (b *builder) name(fallback string, suffixes ...string) (string, error) {
	name := cmp.Or(b.values["name"], identifier(fallback))
	if !cib.ValidID(name) || name != identifier(name) {
		return "", invalid("name", "%q is not a valid resource name: use letters, digits, '-', '_' and '.', beginning with a letter", name)
	}
	for _, suffix := range append([]string{""}, suffixes...) {
		if b.base.Resource(name+suffix) != nil {
			return "", invalid("name", "the resource %s already exists: choose another name", name+suffix)
		}
	}
	b.Message = name
	return name, nil
}

// vip splits the field "vip" into an address and a prefix length, which may be empty. No other resource may have the address: a stop of
// either would take it from both.
func (b *builder) vip() (address, prefix string, err error) {
	text := b.values["vip"]
	a, err := netip.ParseAddr(text)
	if p, notPrefix := netip.ParsePrefix(text); notPrefix == nil {
		a, prefix = p.Addr(), strconv.Itoa(p.Bits())
	} else if err != nil || a.Zone() != "" {
		return "", "", invalid("vip", "%q is not an IP address, such as 10.0.0.100 or 10.0.0.100/24", text)
	}
	if owner := settings.Of(b.base).AddressOwner(a); owner != "" {
		return "", "", invalid("vip", "the resource %s already has %s: choose an unused address", owner, a)
	}
	b.needs.addresses = append(b.needs.addresses, a.String())
	return a.String(), prefix, nil
}
