package keepalived

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

var (
	// tcpRedirection matches the shell's way to test a port.
	tcpRedirection = regexp.MustCompile(`^</dev/tcp/([\w.:-]+)/(\d{1,5})$`)
	// keepalivedStop matches a line of a script that ends keepalived.
	keepalivedStop = regexp.MustCompile(`(?m)^[^#\n]*(\bstop\s+keepalived|\bkeepalived(\.service)?\s+stop\b|` +
		`\b(killall|pkill)(\s+-\w+)*\s+keepalived\b|\bkill\s[^#\n]*(keepalived\.pid|(pidof|pgrep)\s+keepalived))`)
)

// scriptProbe converts the command of a vrrp_script to the kind and target of a check.
func (c *converter) scriptProbe(s *statement, id string) params {
	if m := tcpRedirection.FindStringSubmatch(s.arg(0)); m != nil {
		host := m[1]
		if strings.Contains(host, ":") {
			host = "[" + host + "]"
		}
		return params{{"kind", "tcp"}, {"target", host + ":" + m[2]}}
	}
	words := strings.Fields(s.arg(0))
	if slices.ContainsFunc(words[:min(len(words), 2)], c.stopsKeepalived) { // the first may be an interpreter
		c.remark(Lost, s, "it stops keepalived, which no longer moves the addresses; make it exit with status 1 instead")
	}
	return params{{"kind", "command"}, {"target", c.shellCommand(s, id)}}
}

// stopsKeepalived reports whether a file on this machine is a script that ends keepalived. It reads each file once, and at most filesMax.
func (c *converter) stopsKeepalived(file string) bool {
	stops, known := c.scripts[file]
	if known || !path.IsAbs(file) || c.Root == nil || len(c.scripts) >= filesMax {
		return stops
	}
	text, _ := readRegular(c.Root, strings.TrimPrefix(path.Clean(file), "/")) // it may exist only on the nodes
	c.scripts[file] = strings.Contains(text, "keepalived") && keepalivedStop.MatchString(text)
	return c.scripts[file]
}
