package dashboard

import (
	"fmt"
	"strings"
)

// piece is a run of text, or of code between backticks.
type piece struct {
	Text string
	Code bool
}

// pieces splits text at backticks.
func pieces(text string) []piece {
	var out []piece
	for i, t := range strings.Split(text, "`") {
		if t != "" {
			out = append(out, piece{t, i%2 == 1})
		}
	}
	return out
}

// brief cuts a text that is too long for a table.
func brief(text string) string { return cut(text, valueShown) }

func cut(text string, most int) string {
	if r := []rune(text); len(r) > most {
		return string(r[:most]) + " …"
	}
	return text
}

// some joins the first names of a list, and counts the others.
func some(names []string) string {
	text := strings.Join(first(names, namesShown), ", ")
	if more := len(names) - namesShown; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// first returns at most n items.
func first[T any](list []T, n int) []T { return list[:min(len(list), n)] }
