package cibxml

import (
	"slices"
	"strings"
	"unicode/utf8"

	"paceline/agent/cib"
)

// Holds reports whether XML can hold a text: valid UTF-8 without control characters other than tab and line ends.
func Holds(text string) bool { return validText(text) }

// NewlyUnfit lists the values and attribute names of next that XML cannot hold and that old does not have.
func NewlyUnfit(old, next *cib.Configuration) []string {
	found := invalidTexts(next)
	if len(found) == 0 {
		return nil
	}
	known := map[string]bool{}
	for _, text := range invalidTexts(old) {
		known[text] = true
	}
	return slices.DeleteFunc(found, func(text string) bool { return known[text] })
}

func invalidTexts(c *cib.Configuration) []string {
	x := &encoder{replace: true}
	x.configuration(c)
	return x.replaced
}

// sanitize replaces the characters that XML cannot hold.
func sanitize(text string) string {
	return strings.Map(func(r rune) rune {
		if !validText(string(r)) {
			return utf8.RuneError
		}
		return r
	}, text)
}
