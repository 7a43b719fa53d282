package secret

import (
	"regexp"
	"strings"
)

// A secret in the parameter env has the syntax of EnvironmentFile in systemd.exec(5). In addition, a line may begin with "export", or
// consist of several NAME=value words, as the parameter itself does.
const (
	quotation  = `'[^']*'|"(?:[^"\\]|\\.)*"`
	shellWord  = `(?:[^\s'"\\]|\\.|` + quotation + `)*`
	assignment = `(\w[\w.-]*)=(` + shellWord + `)`
)

var (
	entry = regexp.MustCompile(`(?ms)^[ \t]*(?:export[ \t]+)?(?:` + assignment + `(?:[ \t]+` + assignment + `)+|` +
		`(\w[\w.-]*)[ \t]*=[ \t]*(?:((?:` + quotation + `)` + shellWord + `)|((?:[^\\\n]|\\.?)*?)))[ \t\r]*$`)
	assignments  = regexp.MustCompile(`(?s)` + assignment)
	quoting      = regexp.MustCompile(`(?s)\\.|` + quotation)
	escape       = regexp.MustCompile(`\\(?:\n|(.))`)
	quotedEscape = regexp.MustCompile("\\\\(?:\n|([\"\\\\$`]))")
)

// Variable is an environment variable.
type Variable struct{ Name, Value string }

// Variables parses an environment file. It is not valid without a variable, or with a value that is quoted incorrectly.
func Variables(text string) (list []Variable, valid bool) {
	valid = true
	for _, m := range entry.FindAllStringSubmatch(text, -1) {
		if name, quoted, bare := m[5], m[6], m[7]; name != "" {
			valid = valid && strings.IndexAny(bare, `'"`) != 0
			list = append(list, Variable{name, unquote(quoted) + escape.ReplaceAllString(bare, "$1")})
			continue
		}
		for _, word := range assignments.FindAllStringSubmatch(m[0], -1) {
			list = append(list, Variable{word[1], unquote(word[2])})
		}
	}
	return list, valid && list != nil
}

func unquote(word string) string {
	return quoting.ReplaceAllStringFunc(word, func(part string) string {
		switch inner := part[1 : len(part)-1]; part[0] {
		case '\'':
			return inner
		case '"':
			return quotedEscape.ReplaceAllString(inner, "$1")
		}
		return strings.TrimPrefix(part[1:], "\n")
	})
}

// asWords converts an environment file to the shell words that agents expect. An invalid one is left for the agent to reject.
func asWords(file string) (words string) {
	list, valid := Variables(file)
	if !valid {
		return file
	}
	for _, v := range list {
		words += v.Name + "='" + strings.ReplaceAll(v.Value, "'", `'\''`) + "'\n"
	}
	return words
}
