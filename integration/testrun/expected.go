package main

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// expectedSkip permits the tests whose "package TestName" matches to skip for a reason that contains the text.
type expectedSkip struct {
	test   *regexp.Regexp
	reason string
}

// readExpectedSkips reads lines of the form "REGEXP :: REASON". Empty lines and lines that begin with # are ignored.
func readExpectedSkips(file string) ([]expectedSkip, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var out []expectedSkip
	for i, line := range strings.Split(string(text), "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		pattern, reason, ok := strings.Cut(line, " :: ")
		if !ok {
			return nil, fmt.Errorf("%s:%d: want REGEXP :: REASON", file, i+1)
		}
		test, err := regexp.Compile("^(?:" + strings.TrimSpace(pattern) + ")$")
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", file, i+1, err)
		}
		out = append(out, expectedSkip{test, reason})
	}
	return out, nil
}

// failUnexpectedSkips turns each skip that no entry permits into a failure of its test and its package.
func (r *run) failUnexpectedSkips(expected []expectedSkip, file string) {
	for test, why := range r.skipped {
		if slices.ContainsFunc(expected, func(e expectedSkip) bool { return e.test.MatchString(test) && strings.Contains(why, e.reason) }) {
			continue
		}
		pkg, name, _ := strings.Cut(test, " ")
		fmt.Fprintf(r.out, "--- FAIL: %s (0.00s)\n    unexpected skip in %s: %s\n    install what the test needs, or add the skip to %s\n", name, pkg, why, file)
		delete(r.skipped, test)
		r.failed++
		r.failures = append(r.failures, test+" (unexpected skip)")
		for i, line := range r.closing {
			if rest, ok := strings.CutPrefix(line, "ok  \tpaceline/"+pkg+"\t"); ok {
				r.closing[i] = "FAIL\tpaceline/" + pkg + "\t" + rest
			}
		}
	}
}
