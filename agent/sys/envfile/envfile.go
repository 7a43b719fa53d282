// Package envfile reads the file of environment variables that a node passes to its agents.
package envfile

import "regexp"

// Name is the file's name in the configuration directory.
const Name = "agents.env"

var assignment = regexp.MustCompile(`(?m)^[ \t]*(?:export )?([A-Za-z_]\w*)=(?:"([^\n\x00]*)"|'([^\n\x00]*)'|([^\n\x00]*?))[ \t\r]*$`)

// Parse returns the lines of the form NAME=VALUE, and skips all others. It removes one pair of quotes around a value, and expands nothing.
// The last line for a name counts.
func Parse(text []byte) map[string]string {
	values := map[string]string{}
	for _, m := range assignment.FindAllStringSubmatch(string(text), -1) {
		values[m[1]] = m[2] + m[3] + m[4]
	}
	return values
}

// Line returns the line that sets a variable, and whether Parse reads the same value from it.
func Line(name, value string) (line string, ok bool) {
	line = name + "='" + value + "'\n"
	got, ok := Parse([]byte(line))[name]
	return line, ok && got == value
}
