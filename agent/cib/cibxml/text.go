package cibxml

import (
	"slices"
	"unicode/utf8"

	"paceline/agent/cib"
	"paceline/agent/sys/lists"
)

// Holds reports whether XML can hold a text: valid UTF-8 without control characters other than tab and line ends.
func Holds(text string) bool {
	for _, r := range text {
		if fitRune(r) != r {
			return false
		}
	}
	return utf8.ValidString(text)
}

// NewlyUnfit lists the values and attribute names of next that XML cannot hold and that old does not have.
func NewlyUnfit(old, next *cib.Configuration) []string {
	found := invalidTexts(next)
	if len(found) == 0 {
		return nil
	}
	known := lists.Set(invalidTexts(old))
	return slices.DeleteFunc(found, func(text string) bool { return known[text] })
}

func invalidTexts(c *cib.Configuration) []string {
	x := &encoder{replace: true}
	x.configuration(c)
	return x.replaced
}

// fitRune replaces a character that XML cannot hold.
func fitRune(r rune) rune {
	if r < ' ' && r != '\t' && r != '\n' && r != '\r' || r == 0xFFFE || r == 0xFFFF {
		return utf8.RuneError
	}
	return r
}
