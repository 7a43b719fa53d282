package cib

import (
	"regexp"
	"slices"
	"strings"
)

// argument matches one word of a command line, quoted or not.
const argument = `("(?:[^"\\]|\\.)*"|'[^']*'(?:(?:\\'|"'")'[^']*')*|(?:\\[ \\"']|[^\s"']|'[^'\s]+')+)`

// separator may end a credential within such a word: in a shell, a query, a connection string or a list of options.
var separator = regexp.MustCompile("[;&|<>(),`]")

var (
	// credentialPatterns find a credential by its context. It is their first group.
	credentialPatterns = []*regexp.Regexp{
		regexp.MustCompile(`://[^\s/:@"']*:([^\s/"']+)@`),
		regexp.MustCompile(`://[\w.-]*:('[^']*'|"[^"]*"|\d*[^\d\s/@"'][^\s@"']*)@`), // quoted, or with a slash that follows no port
		regexp.MustCompile(`(?i)https?://([^\s/:@"']+)@`),
		// Services whose URL is the credential.
		regexp.MustCompile(`(?i)://(?:[a-z0-9.-]+\.)?(?:hooks\.slack\.com|webhook\.office\.com|logic\.azure\.com|powerplatform\.com|discord(?:app)?\.com|` +
			`api\.telegram\.org|chat\.googleapis\.com|ntfy\.sh|hc-ping\.com)(?::\d+)?/([^\s"'\\]+)`),
		regexp.MustCompile(`(?i)\b(?:authorization:\s*(?:bearer|basic|token)\s+|(?:x-api-key|x-auth-token|private-token):\s*)([^\s"'\\]+)`),
		regexp.MustCompile(`\b(?:mysql|mariadb)[a-z-]*\s(?:[^|;&\n]*\s)?-p` + argument),
		regexp.MustCompile(`\bsshpass\s+-p\s*` + argument),
		regexp.MustCompile(`\bipmitool\s(?:[^|;&\n]*\s)?-P\s*` + argument),
		regexp.MustCompile(`\bredis-cli\s(?:[^|;&\n]*\s)?-a\s+` + argument),
		regexp.MustCompile(`\bcurl\s(?:[^|;&\n]*\s)?(?:-u\s*|--user[\s=]+)["']?[^\s:"']*:([^\s"']+)`),
	}
	// namedPatterns find a name, and the value that follows it: NAME=VALUE, --NAME VALUE, and an assignment that is quoted as a whole.
	namedPatterns = []struct{ name, value *regexp.Regexp }{
		{regexp.MustCompile(`([A-Za-z0-9_.-]+)=`), firstArgument},
		{regexp.MustCompile(`\B--([A-Za-z][A-Za-z0-9_-]*)(?:[ \t]|\\\n)+`), firstArgument},
		{regexp.MustCompile(`(?:\benv|\bexport|\B-e)\s+'(\w+)=`), regexp.MustCompile(`^[^'"][^']*`)},
		{regexp.MustCompile(`(?:\benv|\bexport|\B-e)\s+"(\w+)=`), regexp.MustCompile(`^[^'"][^"]*`)},
	}
	firstArgument = regexp.MustCompile(`^` + argument)
	urlParts      = regexp.MustCompile(`(?s)^[A-Za-z][A-Za-z0-9+.-]*://(?:([^/?#]*)@)?[^/?#@]*(?:[/?#](.*))?$`)
)

// span is a part of a text, by byte offsets.
type span struct{ from, to int }

// embeddedCredentials finds the credentials in a command line, connection string or other text.
func embeddedCredentials(text string) []span {
	if !strings.ContainsAny(text, "=:-") {
		return nil
	}
	var out []span
	add := func(from, to int) {
		if q := text[from]; (q == '"' || q == '\'') && to-from >= 2 {
			from, to = from+1, to-1
		}
		if from < to {
			out = append(out, span{from, to})
		}
	}
	for _, p := range credentialPatterns {
		for _, m := range p.FindAllStringSubmatchIndex(text, -1) {
			add(m[2], m[3])
		}
	}
	for _, p := range namedPatterns {
		done := 0
		for _, m := range p.name.FindAllStringSubmatchIndex(text, -1) {
			name := strings.ReplaceAll(strings.TrimLeft(text[m[2]:m[3]], "-"), "-", "_")
			if m[1] < done || strings.HasPrefix(name, "no_") || !SecretName(name) {
				continue
			}
			if value := p.value.FindString(text[m[1]:]); value != "" && (text[m[1]-1] == '=' || !strings.HasPrefix(value, "--")) {
				done = m[1] + len(value)
				add(m[1], done)
			}
		}
	}
	return out
}

// pairCredentials finds the credentials in the value of a name-value pair.
func pairCredentials(name, value string) []span {
	if value != "" && SecretName(name) {
		return []span{{0, len(value)}}
	}
	return embeddedCredentials(value)
}

// Credentials lists what MaskValue hides in the value of a pair. That may be more than a program gets, so its shorter readings are listed too.
func Credentials(name, value string) (list []string) {
	for _, s := range pairCredentials(name, value) {
		word := value[s.from:s.to]
		if list = append(list, word); word != value {
			list = append(list, shorterReadings(word)...)
		}
	}
	return list
}

// shorterReadings returns the beginnings of a word up to each of its first separators, and the credentials that are assigned after them.
func shorterReadings(word string) (list []string) {
	length := -1
	for _, part := range separator.Split(word, 16) {
		if name, value, found := strings.Cut(part, "="); found && SecretName(name) {
			list = append(list, value)
		}
		if length += 1 + len(part); length < len(word) {
			list = append(list, word[:length])
		}
	}
	return list
}

// CredentialsIn lists the credentials in the values of parameters.
func CredentialsIn(params map[string]string) (list []string) {
	for name, value := range params {
		list = append(list, Credentials(name, value)...)
	}
	return list
}

// recipientCredentials finds the credentials in the address of an alert's recipient: of a URL, everything but scheme and host.
func recipientCredentials(address string) []span {
	m := urlParts.FindStringSubmatchIndex(address)
	if m == nil {
		return embeddedCredentials(address)
	}
	return slices.DeleteFunc([]span{{m[2], m[3]}, {m[4], m[5]}}, func(s span) bool { return s.from == s.to })
}

func masked(text string, spans []span) string {
	if len(spans) == 0 {
		return text
	}
	slices.SortFunc(spans, func(a, b span) int { return a.from - b.from })
	var b strings.Builder
	at := 0
	for i, s := range spans {
		if i == 0 || s.from > at {
			b.WriteString(text[at:s.from] + Mask)
		}
		at = max(at, s.to)
	}
	return b.String() + text[at:]
}

// MaskText masks the credentials that it recognizes in a command line, URL or other text.
func MaskText(text string) string { return masked(text, embeddedCredentials(text)) }

// MaskValue masks the value of a pair: all of it if the name is that of a secret, else as MaskText does.
func MaskValue(name, value string) string { return masked(value, pairCredentials(name, value)) }

// MaskRecipient masks the address of an alert's recipient. The URL of a webhook is its credential, so only scheme and host remain.
func MaskRecipient(address string) string { return masked(address, recipientCredentials(address)) }

// IsMasked reports whether the value of a pair has masks where MaskValue puts them. A commit refuses such a value.
func IsMasked(name, value string) bool {
	return strings.Contains(value, Mask) && MaskValue(name, strings.ReplaceAll(value, Mask, "x")) == value
}
