package command

import (
	"cmp"
	"net"
	"strings"

	"paceline/agent/api"
	"paceline/agent/cib"
)

// webOption is the cluster option with the web UI's listen addresses.
const webOption = "web-listen"

var clusterWebCommand = command{
	path: "cluster web", short: "serve the web UI permanently from the cluster nodes", run: runWeb,
	long: "Every voting node serves the web UI over TLS on the listen address if it holds that address, so a web UI on a virtual IP\n" +
		"fails over with it. :8443 listens on all addresses. Users log in with an access token and get its permissions. The\n" +
		"certificate and key are /etc/paceline/web.crt and web.key if they exist. Otherwise the cluster's certificate authority\n" +
		"(CA) issues one; --authority prints the CA certificate for browsers to trust. Without flags, prints the address of the\n" +
		"web UI.",
	flags: withWrites(
		listFlag("listen", "`ADDRESS:PORT` to listen on"),
		boolFlag("off", "disable the web UI"),
		boolFlag("authority", "print the cluster's CA certificate for browsers"),
	),
	examples: []string{"paceline cluster web --listen :8443", "paceline cluster web --off"},
}

func runWeb(in *invocation) error {
	listen, end, authority := strings.Join(in.c.StringSlice("listen"), ","), in.c.Bool("off"), in.c.Bool("authority")
	switch {
	case end && listen != "" || authority && (end || listen != ""):
		return usagef("paceline cluster web: --listen, --off and --authority are mutually exclusive")
	case authority:
		r, err := in.api.Web(in.ctx)
		return in.respond(r, err, func() { in.printf("%s", r.Authority) })
	case !end && listen == "":
		return in.printWebLinks()
	}
	set, done := &cib.SetOption{Name: webOption}, "web UI disabled"
	if !end {
		if _, err := api.ListenAddresses(listen); err != nil {
			return usagef("paceline cluster web: --listen: %v", err)
		}
		set.Value, done = &listen, "web UI enabled on "+listen
	}
	return in.change(done, func(yes bool) (*api.ChangeReply, error) {
		return in.api.Change(in.ctx, api.ChangeRequest{
			Change: &cib.Change{SetOption: set}, Message: cmp.Or(in.commitMessage(), done), DryRun: in.isDryRun(), Yes: yes,
			Wait: in.waitLimit(),
		})
	})
}

// printWebLinks prints the URLs of the web UI.
func (in *invocation) printWebLinks() error {
	conf, err := in.committed()
	if err != nil {
		return err
	}
	st, err := in.status()
	if err != nil {
		return err
	}
	value, _ := conf.Configuration.Option(webOption)
	links := []string{}
	addresses, err := api.ListenAddresses(value)
	if err != nil {
		return err
	}
	for _, a := range addresses {
		host, port, _ := net.SplitHostPort(a)
		if ip := net.ParseIP(host); host != "" && !ip.IsUnspecified() {
			links = append(links, "https://"+a+"/")
			continue
		}
		for _, n := range st.Nodes {
			at, _, err := net.SplitHostPort(n.Address)
			if err != nil {
				at = n.Address
			}
			if n.Online && at != "" && (n.Role == api.RoleVoter || n.Role == api.RoleWitness) {
				links = append(links, "https://"+net.JoinHostPort(at, port)+"/")
			}
		}
	}
	if in.json() {
		return in.writeJSON(struct {
			Schema int      `json:"schema"`
			Listen string   `json:"listen"`
			Links  []string `json:"links"`
		}{api.Schema, value, links})
	}
	if value == "" {
		in.printf("the web UI is disabled; enable it with `paceline cluster web --listen :8443`, or run `paceline dashboard` for a local session\n")
	}
	printEach(in.Out, "%s\n", links)
	return nil
}
