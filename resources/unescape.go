package resources

import (
	"encoding/json"
	"html"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// escape matches an escape sequence of JSON, C, a URL or XML at the start of a text.
var escape = regexp.MustCompile(`^(\\u[dD][89abAB]\w\w\\{1,4}u\w{4}|\\u[[:xdigit:]]{4}|(\\x|%)[[:xdigit:]]{2}|\\[0-3][0-7]{2}|&#?\w{1,8};)`)

// echoEscape matches what echo replaces.
var echoEscape = regexp.MustCompile(`\\([abcefnrtv\\]|0?[0-7]{1,3}|x[[:xdigit:]]{1,2})?`)

// unquoted drops what shells, SQL and nested formats add to a text. A plus sign is a space in a query.
var unquoted = strings.NewReplacer(`\`, "", `'`, "", `"`, "", "+", " ").Replace

// unescape returns a text with its escape sequences decoded, and unquoted. Unless origin is nil, it is called for each byte of the result.
func unescape(text string, origin func(index int, of piece)) string {
	out := make([]byte, 0, len(text))
	for at, from := 0, 0; at < len(text); {
		raw := text[at : at+1]
		decoded := raw
		switch text[at] {
		case '\\', '%', '&', '\'', '"', '+':
			if found := escape.FindString(text[at:min(at+16, len(text))]); found != "" {
				raw, decoded = found, decodeEscape(found)
			}
			decoded = unquoted(decoded)
		}
		at += len(raw)
		for i := 0; origin != nil && i < len(decoded); i++ {
			origin(len(out)+i, piece{from, at})
		}
		if out = append(out, decoded...); raw != `\` { // a backslash belongs to what follows it
			from = at
		}
	}
	return string(out)
}

// markEscaped adds the escaped secrets to what markSecrets has found.
func markEscaped(hidden []bool, text, all string) {
	plain := unescape(text, nil)
	if plain == text && !strings.ContainsAny(all, `\%&'"+`) {
		return
	}
	spellings := slices.Compact([]string{unquoted(all), unescape(all, nil)}) // a secret may be escaped itself, or only look so
	found, at := markSecrets(plain, strings.Join(spellings, "\n")), 0
	unescape(text, func(i int, origin piece) {
		if i == 0 || !found[i-1] { // else the quotes in between are hidden too
			at = origin.from
		}
		for ; found[i] && at < origin.to; at++ {
			hidden[at] = true
		}
	})
}

// decodeEscape decodes a match of escape; it returns "" for an invalid one.
func decodeEscape(sequence string) (decoded string) {
	switch {
	case sequence[0] == '&':
		return html.UnescapeString(sequence)
	case sequence[1] == 'u':
		_ = json.Unmarshal([]byte(`"`+strings.ReplaceAll(unquoted(sequence), "u", `\u`)+`"`), &decoded)
	default:
		decoded, _ = strconv.Unquote(`"` + strings.Replace(sequence, "%", `\x`, 1) + `"`)
	}
	return decoded
}
