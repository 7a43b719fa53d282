package adopt

import (
	"maps"
	"regexp"
	"strings"

	"paceline/agent/sys/envfile"
	"paceline/agent/sys/lists"
)

const agentsFile = "/etc/paceline/" + envfile.Name

// Service is how systemd runs Pacemaker on this node.
type Service struct {
	Running map[string]string // the environment of pacemakerd, which its agents inherit
	File    map[string]string // what its environment file sets now
	DropIns []string          // of its unit and Corosync's
}

var (
	// fromSystemd matches what systemd sets for a service.
	fromSystemd = regexp.MustCompile(`^((LANG|LANGUAGE|LC_\w+|USER|LOGNAME|HOME|SHELL|TERM|INVOCATION_ID|JOURNAL_STREAM|NOTIFY_SOCKET|` +
		`(SYSTEMD|MEMORY_PRESSURE|WATCHDOG|LISTEN)_\w+|(RUNTIME|STATE|CACHE|LOGS|CONFIGURATION|CREDENTIALS)_DIRECTORY)=|PATH=((/usr(/local)?|/snap)?/s?bin:?)*$)`)
	// forStack matches the settings of Pacemaker, its tools and sbd.
	forStack = regexp.MustCompile(`^(PCMK|HA|CIB|SBD|VALGRIND)_`)
)

// carries reports whether agents keep a variable.
func (s Service) carries(name string) bool {
	value, set := s.Running[name]
	_, fits := envfile.Line(name, value)
	return set && fits && !forStack.MatchString(name) && !fromSystemd.MatchString(name+"="+value)
}

// AgentsFile returns the text of agentsFile with the variables that agents keep.
func (s Service) AgentsFile(text string) string {
	have := envfile.Parse([]byte(text))
	for _, name := range lists.SortedKeys(s.Running) {
		if value, set := have[name]; s.carries(name) && (!set || value != s.Running[name]) {
			line, _ := envfile.Line(name, s.Running[name])
			text = strings.TrimLeft(strings.TrimSuffix(text, "\n")+"\n", "\n") + line
		}
	}
	return text
}

// service lists variables by name only, because their values may be passwords.
func (f *Findings) service(s Service) {
	all := map[string]string{}
	maps.Copy(all, s.File)
	maps.Copy(all, s.Running)
	for _, name := range lists.SortedKeys(all) {
		if s.carries(name) {
			f.maps("environment variable %s: passed to agents through %s", name, agentsFile)
		} else if s.File[name] != "" || !fromSystemd.MatchString(name+"="+all[name]) {
			f.unused("environment variable %s of Pacemaker", name)
		}
	}
	for _, path := range s.DropIns {
		f.unused("drop-in %s: if resources need its dependencies or limits, add them with `systemctl edit pacelined`", path)
	}
}
