// Package shellwords parses command lines and environments, for the agents that use them and for the masking of their values.
package shellwords

import (
	"errors"
	"fmt"
	"strings"
)

// Split cuts a line into words as a shell does, without being one: blanks separate, '...' is literal, "..." and \ quote.
// Nothing is expanded, so no variable, pattern or command can get into it.
func Split(line string) ([]string, error) {
	var out []string
	var word strings.Builder
	inWord := false
	var quote byte // ' or " while inside
	escaped := false
	for _, c := range []byte(line) {
		switch {
		case escaped:
			if quote == '"' && c != '"' && c != '\\' && c != '$' && c != '`' {
				word.WriteByte('\\')
			}
			word.WriteByte(c)
			escaped = false
		case c == '\\' && quote != '\'':
			escaped, inWord = true, true
		case quote != 0:
			if c == quote {
				quote = 0
			} else {
				word.WriteByte(c)
			}
		case c == '\'' || c == '"':
			quote, inWord = c, true
		case c == ' ' || c == '\t' || c == '\n':
			if inWord {
				out = append(out, word.String())
				word.Reset()
				inWord = false
			}
		default:
			word.WriteByte(c)
			inWord = true
		}
	}
	switch {
	case quote != 0:
		return nil, fmt.Errorf("unterminated %c quote", quote)
	case escaped:
		return nil, errors.New("trailing backslash")
	}
	if inWord {
		out = append(out, word.String())
	}
	return out, nil
}
