package secret

import (
	"regexp"
	"strings"
)

// A secret in the parameter env is read line by line. A line of NAME=value words is quoted as in a shell, like the parameter itself.
// Any other has the syntax of EnvironmentFile in systemd.exec(5). Both may begin with "export".
const (
	quotation = `'[^']*'|"(?:[^"\\]|\\.)*"`
	wordPart  = `(?:[^ \t\r\n'"\\]|\\.|` + quotation + `)`
	lineStart = `(?s)^[ \t]*(?:export[ \t]+)?`
	lineEnd   = `[ \t\r]*(?:\n|$)`
)

var (
	shellLine    = regexp.MustCompile(lineStart + `((?:[ \t]|` + wordPart + `)*)` + lineEnd)
	systemdLine  = regexp.MustCompile(lineStart + `(\w[\w.-]*)[ \t]*=[ \t]*(?:((?:` + quotation + `)` + wordPart + `*)|((?:[^\\\n]|\\.?)*?))` + lineEnd)
	shellWord    = regexp.MustCompile(`(?s)` + wordPart + `+`)
	quoting      = regexp.MustCompile(`(?s)\\.|` + quotation)
	escape       = regexp.MustCompile(`\\(?:\n|(.))`)
	quotedEscape = regexp.MustCompile("\\\\(?:\n|([\"\\\\$`]))")
)

// Variable is an environment variable.
type Variable struct{ Name, Value string }

// Variables parses an environment file. It is not valid without a variable, or with a value that is quoted incorrectly.
func Variables(text string) (list []Variable, valid bool) {
	for valid = true; text != ""; {
		if words, rest := cutAssignments(text); words != nil {
			list, text = append(list, words...), rest
		} else if m := systemdLine.FindStringSubmatch(text); m != nil {
			name, quoted, bare := m[1], m[2], m[3]
			valid = valid && strings.IndexAny(bare, `'"`) != 0
			list, text = append(list, Variable{name, unquote(quoted) + escape.ReplaceAllString(bare, "$1")}), text[len(m[0]):]
		} else {
			_, text, _ = strings.Cut(text, "\n")
		}
	}
	return list, valid && list != nil
}

// cutAssignments parses the first line, if it has only NAME=value words. An option such as -Dx=y is not one.
func cutAssignments(text string) (list []Variable, rest string) {
	m := shellLine.FindStringSubmatch(text)
	if m == nil || strings.IndexAny(m[1], "#;") == 0 {
		return nil, text
	}
	for _, word := range shellWord.FindAllString(m[1], -1) {
		if name, value, found := strings.Cut(unquote(word), "="); found && name != "" && name[0] != '-' {
			list = append(list, Variable{name, value})
		} else if word != "\\\n" {
			return nil, text
		}
	}
	return list, text[len(m[0]):]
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

// asWords converts an environment file to the shell words that agents expect. An invalid one is left as it is: it may be shell words.
func asWords(file string) (words string) {
	list, valid := Variables(file)
	if !valid {
		return file
	}
	for _, v := range list {
		words += "'" + strings.ReplaceAll(v.Name+"="+v.Value, "'", `'\''`) + "'\n"
	}
	return words
}
