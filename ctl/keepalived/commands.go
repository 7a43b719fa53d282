package keepalived

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/sys/lists"
)

// arguments returns the program and arguments of a script, notify or misc_path statement, or nil if it is refused.
func (c *converter) arguments(s *statement) []string {
	words, closed := split(s.arg(0), false)
	if s.unclosed || !closed || len(words) == 0 || words[0].text == "" {
		c.remark(Refused, s, "the command is missing, or a quote is not closed")
		return nil
	}
	args := make([]string, len(words))
	for i, w := range words {
		if args[i] = w.text; !plain(" " + w.text) {
			c.remark(Refused, s, "the command contains a control character or is not valid UTF-8")
			return nil
		}
	}
	if slices.ContainsFunc(args, shellOperator.MatchString) {
		c.remark(Lost, s, "keepalived 2 passes shell operators as arguments, and so does the output; if they are meant for a shell, move the command into a script")
	}
	if placeholder.MatchString(args[0]) {
		c.remark(Refused, s, "a template placeholder or an undefined parameter; import the file that is installed on the node")
	}
	return args
}

var shellOperator = regexp.MustCompile(`^(\|\|?|&&|;|[&\d]?>.*|<|</.*)$`)

// shellLine returns a command for sh -c. With exec, the first word is a program, as it is for keepalived, and no shell remains whose
// command line a check such as pgrep -f would match.
func shellLine(args []string) string {
	words := make([]string, len(args))
	for i, arg := range args {
		words[i] = cib.ShellWord(arg)
	}
	return "exec " + strings.Join(words, " ")
}

// scriptsDir is where the operator puts the commands that are not printed. Only root can enter /etc/paceline.
const scriptsDir = "/usr/local/libexec/"

// shellCommand converts the command of a statement to a parameter of a check or a hook. These accept no secret reference, so a command
// with a password is replaced by a script of the given name.
func (c *converter) shellCommand(s *statement, name string) string {
	args := c.arguments(s)
	if c.hasPassword(args) {
		c.remark(Lost, s, "it seems to contain a password and is not printed; on every node, put the command, with \"$@\" after it, into the script in "+
			scriptsDir+" that the output names (mode 0700, owned by the user that runs it)")
		args = []string{scriptsDir + name}
	}
	return shellLine(args)
}

// withoutPassword returns value, or a reference to a credential if the arguments seem to contain a password.
func (c *converter) withoutPassword(s *statement, args []string, value, credential string) string {
	if !c.hasPassword(args) {
		return value
	}
	c.remark(Lost, s, "it seems to contain a password and is not printed; on every node, put its value into the file in /etc/paceline/credentials that the output names (mode 0600)")
	return "secret:credential:" + credential
}

var (
	passwordArgument = regexp.MustCompile(`(?i)(pass(word|wd|phrase)?|pwd|secret|token|api[-_]?key|auth)=|(^|\s)--?(pass(word|wd)?|secret|token|api[-_]?key|auth)(\s|$)|` +
		`://[^/\s]*:[^/\s]*@|(authorization|cookie|token|api-key):`)
	// passwordOptions are the short options with which common clients take a password, by the start of the program's name.
	passwordOptions = map[string]string{
		"mysql": "-p", "mariadb": "-p", "mongo": "-p", "sshpass": "-p", "redis-cli": "-a", "valkey-cli": "-a",
		"ldap": "-w", "ipmitool": "-P", "curl": "-u --user", "snmp": "-c -A -X",
	}
)

func (c *converter) hasPassword(args []string) bool {
	line := strings.Join(args, " ")
	if passwordArgument.MatchString(line) {
		return true
	}
	var options []string
	for i, field := range strings.Fields(line) { // also the words of an argument of sh -c
		if i > 0 && slices.Contains(c.passwords, field) || slices.ContainsFunc(options, func(o string) bool { return strings.HasPrefix(field, o) }) {
			return true
		}
		for program, list := range passwordOptions {
			if strings.HasPrefix(path.Base(field), program) {
				options = strings.Fields(list)
			}
		}
	}
	return false
}

// passwords returns the distinct passwords that a configuration declares.
func passwords(s *statement) []string {
	var list []string
	if k := s.keyword(); k == "auth_pass" || k == "password" {
		list = append(list, s.arg(0))
	}
	for _, child := range s.children {
		list = append(list, passwords(child)...)
	}
	return lists.SortUnique(list)
}

// account is the user and group of a script.
type account struct{ user, group string }

// account returns the account that the arguments of s name from index first on, or else the default for scripts.
func (c *converter) account(s *statement, first int) account {
	global := c.setting(c.global, "script_user")
	if s.arg(first) == "" {
		s, first = global, 0
	}
	if s == nil {
		c.add(Review, Place{File: c.root.children[0].File}, "scripts without a user run as "+c.ScriptUser+", as keepalived would run them on this machine")
		return account{user: c.ScriptUser}
	}
	a := account{s.arg(first), s.arg(first + 1)}
	if !userName.MatchString(a.user) || a.group != "" && !userName.MatchString(a.group) {
		c.remark(Refused, s, "invalid user or group; quote a command that has arguments")
	}
	c.extraWords(s, first+2)
	return a
}

// accountParams returns the parameters with which a check or a hook runs its commands under an account.
func (c *converter) accountParams(a account) params {
	if a.user != "root" {
		return params{{"user", a.user}, {"group", a.group}}
	}
	p := params{{"group", a.group}}
	if c.setting(c.global, "enable_script_security") != nil {
		p = append(p, param{"script_security", "yes"})
	}
	return p
}
