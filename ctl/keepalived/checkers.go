package keepalived

import (
	"cmp"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"paceline/agent/cib"
)

var (
	checkKinds = map[string]string{"TCP_CHECK": "tcp", "HTTP_GET": "http", "SSL_GET": "https", "MISC_CHECK": "command"}
	urlPath    = regexp.MustCompile(`^/[!-~]*$`)
	statusCode = regexp.MustCompile(`^[1-5]\d\d(-[1-5]\d\d)?$`)
)

// convertCheck converts the first supported checker of a real server to parameters of the balancer id.
func (c *converter) convertCheck(vs virtualServer, server *statement, ip netip.Addr, port int, id string) params {
	var checker *statement
	for _, s := range server.children {
		switch {
		case checkKinds[s.keyword()] == "":
		case checker == nil:
			checker, s.used = s, true
		default:
			c.leaveOut(Lost, s, s.keyword()+": a balancer has only one check")
		}
	}
	if checker == nil {
		return params{{"check", "none"}}
	}
	kind := checkKinds[checker.keyword()]
	setting := func(keyword string) *statement { return c.inherited(keyword, checker, server, vs.block) }
	p := params{{"check", kind}}
	interval, timeout := c.duration(setting("delay_loop"), time.Minute), c.duration(setting("connect_timeout"), 5*time.Second)
	retries, pause := 1, time.Second
	switch kind {
	case "command":
		retries, timeout = 0, c.duration(c.setting(checker, "misc_timeout"), interval)
		p = append(p, param{"check_command", c.checkCommand(checker, ip, port, id)})
	case "http", "https":
		pause, retries = 3*time.Second, c.integer(c.setting(checker, "nb_get_retry"), 0, 100, retries)
		p = append(p, c.checkURL(checker, setting("virtualhost"), id)...)
	}
	if kind != "command" {
		if s := c.setting(checker, "connect_ip"); s != nil && s.arg(0) != ip.String() {
			c.remark(Lost, s, "the check connects to the real server's own address")
		}
		target := c.integer(c.setting(checker, "connect_port"), 1, 65535, port)
		// The balancer derives a port only if it has a single TCP port of its own.
		if target != port || vs.method == "DR" || vs.protocol != "tcp" || vs.port == 0 {
			p = append(p, param{"check_port", strconv.Itoa(cmp.Or(target, vs.port, 80))})
		}
	}
	retries, pause = c.integer(setting("retry"), 0, 100, retries), c.duration(setting("delay_before_retry"), pause)
	// paceline retries at the normal interval. A shorter one detects a failure in the same time as keepalived does.
	interval = min(interval, (interval+time.Duration(retries)*pause)/time.Duration(retries+1))
	return append(p, params{
		{"check_interval", cib.FormatDuration(interval)}, {"check_timeout", cib.FormatDuration(timeout)}, {"rise", "1"}, {"fall", strconv.Itoa(retries + 1)},
	}...)
}

func (c *converter) checkURL(checker, host *statement, id string) params {
	urls := checker.all("url")
	if len(urls) == 0 || c.setting(urls[0], "path") == nil {
		c.remark(Refused, checker, "a url with a path is missing")
		return nil
	}
	for _, url := range urls[1:] {
		c.leaveOut(Lost, url, "url: a check requests only the first URL")
	}
	s := c.setting(urls[0], "path")
	path := c.matching(s, urlPath, "a path that starts with /", "/")
	p := params{
		{"check_path", c.withoutPassword(s, []string{path}, path, id+"-path")},
		{"check_host", c.matching(cmp.Or(c.setting(urls[0], "virtualhost"), host), hostName, "a host name", "")},
	}
	var codes []string
	for _, s := range urls[0].all("status_code") {
		if s.arg(0) == "" || slices.ContainsFunc(s.words[1:], func(w string) bool { return !statusCode.MatchString(w) }) {
			c.remark(Refused, s, "expected HTTP status codes or ranges")
		}
		codes = append(codes, s.words[1:]...)
	}
	return append(p, param{"check_status", strings.Join(codes, " ")})
}

// checkCommand converts a misc_path, with the balancer's placeholders for the server's address and port.
func (c *converter) checkCommand(checker *statement, ip netip.Addr, port int, id string) string {
	s := c.setting(checker, "misc_path")
	if s == nil {
		c.remark(Refused, checker, "misc_path is missing")
		return ""
	}
	c.extraWords(s, 1)
	if a := c.account(c.setting(checker, "user"), 0); a.user != "root" {
		c.remark(Lost, s, "a balancer runs its check as root")
	} else if c.setting(c.global, "enable_script_security") != nil {
		c.remark(Lost, s, "a balancer does not check who can modify its script; make sure that only root can")
	}
	args := c.arguments(s)
	address := regexp.MustCompile(`(^|[^\w.:])` + regexp.QuoteMeta(ip.String()) + `($|[^\w.])`)
	for i, arg := range args {
		if strings.Contains(arg, "{address}") || strings.Contains(arg, "{port}") {
			c.remark(Refused, s, "the balancer would replace {address} and {port}; move the command into a script")
		}
		if args[i] = address.ReplaceAllString(arg, "${1}{address}${2}"); port != 0 {
			if arg == strconv.Itoa(port) {
				args[i] = "{port}"
			} else if rest, ok := strings.CutSuffix(args[i], "{address}:"+strconv.Itoa(port)); ok {
				args[i] = rest + "{address}:{port}"
			}
		}
	}
	return c.withoutPassword(s, args, shellLine(args), id+"-check")
}
