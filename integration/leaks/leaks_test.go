package leaks

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"paceline/agent/api"
	"paceline/integration/testrun/suite"
	"paceline/resources"
	"paceline/resources/builtin"
)

// required has valid parameters for each native agent, with which it touches nothing outside the test's namespaces. # stands for a
// number that is unique to the resource.
var required = map[string]map[string]string{
	"balancer":    {"ip": "10.9.0.#", "ports": "80"},
	"cache":       {"path": "/dev/null/#"},
	"check":       {"kind": "http", "target": "http://127.0.0.1:1/", "attempts": "1"},
	"diskmonitor": {"paths": "/dev/null/#"},
	"dlm":         {}, // it refuses to start without fencing
	"dns":         {"zone": "z#.test", "records": "www=speaker", "listen": "10.9.9.9"},
	"dns-update":  {"zone": "z#.test", "records": "www=speaker", "server": "127.0.0.1:1"},
	"file":        {"path": "/dev/null/#", "content": "text"},
	"filelease":   {"directory": "/dev/null/#"},
	"hook":        {"start": "false", "on_fail": "fail"},
	"job":         {"command": "false", "schedule": "yearly"},
	"loadmonitor": {},
	"member":      {"health_port": "20#", "ports": "80", "drain": "0s"},
	"mount":       {"device": "/dev/null/device#", "directory": "/dev/null/#", "fstype": "ext4"},
	"ping":        {"host_list": "127.0.0.1", "attempts": "1"},
	"postgres":    {"datadir": "/dev/null/#"},
	"process":     {"command": "/dev/null/#"},
	"vip":         {"ip": "10.9.0.#"},
	"vm":          {"disk": "/dev/null/#"},
}

// planted matches every secret of the test. The group names its resource, or the way in which it was given.
var planted = regexp.MustCompile(`zq7x(\w*)`)

// plant returns a reference to a new secret. They take turns in the three places where a secret can be.
func (n *node) plant(number int, value string) string {
	name := "s" + strconv.Itoa(number)
	switch number % 3 {
	case 0:
		n.must(value, "secret", "set", name)
		return "secret:cluster:" + name
	case 1:
		return "secret:file:" + n.write("given/"+name, value)
	}
	n.write("given/"+name, value)
	return "secret:credential:" + name
}

// everyParameter defines a resource for each parameter of each native agent that may be a secret. Its value is a path that cannot exist,
// which few parameters can work with.
func (n *node) everyParameter() (text string, agents map[string]string) {
	agents = map[string]string{}
	registry := builtin.Registry(builtin.Config{StateDir: n.TempDir()})
	for _, name := range builtin.Names() {
		agent := resources.Agent{Class: "ocf", Provider: "paceline", Type: name}
		runner, err := registry.Find(agent)
		must(n.T, err)
		if required[name] == nil {
			n.Fatalf("add the agent %s to the table of required parameters", name)
		}
		checker := runner.(resources.Checker)
		for _, p := range checker.Parameters().Parameters {
			number := len(agents) + 1
			id := strings.ReplaceAll(name+"_"+p.Name, "-", "_")
			params := map[string]string{}
			for key, value := range required[name] {
				params[key] = strings.ReplaceAll(value, "#", strconv.Itoa(number))
			}
			params[p.Name] = "secret:cluster:any"
			scheduled := name == "job" && slices.Contains([]string{"schedule", "max-age", "catch-up", "on-loss", "timeout"}, p.Name) // read by the coordinator
			published := p.Name == "name" && (name == "ping" || strings.HasSuffix(name, "monitor"))                                  // a node attribute
			if scheduled || published || checker.CheckParameters(resources.Request{Agent: agent, Resource: id, Params: params, Secret: []string{p.Name}}) != nil {
				continue // a commit would refuse it
			}
			params[p.Name], agents[id] = n.plant(number, "/dev/null/Zq7x"+id), name
			text += "primitive " + id + " " + agent.String() + " params"
			for _, key := range slices.Sorted(maps.Keys(params)) {
				text += fmt.Sprintf(" %s=%q", key, params[key])
			}
			if name == "check" || name == "member" { // they retry until the timeout
				text += " op start timeout=10s"
			}
			text += "\n"
		}
	}
	return text, agents
}

// printers are services that print what they were given: variables of an environment file, a password in the configuration, and a
// value that is then replaced. A BMC, a webhook and an alert program do the same with their credentials.
const printers = `
primitive starter ocf:paceline:process params command=DIR/fail env=secret:cluster:env ready_file=DIR/never
primitive logger ocf:paceline:process params command=DIR/fail env=secret:cluster:env ready_file=DIR/never log_file=DIR/given/logger.log
primitive plain ocf:paceline:process params command=DIR/fail env="DB_PASSWORD=Zq7xplain" ready_file=DIR/never
primitive nightly ocf:paceline:job params command=DIR/fail env=secret:cluster:env schedule=yearly
primitive speaker ocf:paceline:process params command=DIR/speak env=secret:cluster:changing log_file=DIR/given/speaker.log op monitor interval=1h on-fail=stop
primitive deliver ocf:paceline:file params path=DIR/given/delivered content=secret:cluster:content on_change="cat DIR/given/delivered; exit 1" op monitor interval=100ms on-fail=stop
primitive bmc stonith:redfish params ip=127.0.0.1 ipport=PORT ssl_insecure=1 username=ha password=secret:cluster:bmc pcmk_host_list=beta
primitive names ocf:paceline:dns params zone=served.test records="www=speaker" listen=127.0.0.1
alert echo webhook attributes token=secret:cluster:token to secret:cluster:url
alert loud DIR/fail attributes DB_PASSWORD=secret:cluster:alert
alert pager DIR/pager
alert chat webhook to URL
property stonith-enabled=false
rsc_defaults failure-backoff=0 migration-threshold=1
`

// refuse replies with an error that repeats the credentials of the request, in the format of Redfish.
func refuse(w http.ResponseWriter, r *http.Request) {
	_, password, basic := r.BasicAuth()
	if !basic {
		password = r.Header.Get("Authorization")
	}
	w.WriteHeader(http.StatusBadRequest)
	_, _ = fmt.Fprintf(w, `{"error":{"message":"refused %s at %s"}}`, password, r.URL.Path)
}

// Every native agent is given a distinct secret in each of its parameters, and fails with it. None of them appears in a route of the API, the
// output of a command, a report, an alert, the daemon's log or its files.
func TestNoSecretLeavesANode(t *testing.T) {
	suite.Need(t, "leaks")
	n := startNode(t)
	t.Setenv("CREDENTIALS_DIRECTORY", n.dir+"/given")
	var posted sink
	webhook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(&posted, r.Body) }))
	defer webhook.Close()
	bmc, refuser := httptest.NewTLSServer(http.HandlerFunc(refuse)), httptest.NewServer(http.HandlerFunc(refuse))
	defer bmc.Close()
	defer refuser.Close()
	for name, value := range map[string]string{"bmc": "Zq7xbmc", "token": "Zq7xtoken", "url": refuser.URL + "/Zq7xurl", "alert": "Zq7xalert"} {
		n.must(value, "secret", "set", name)
	}
	n.write("fail", "#!/bin/sh\necho \"cannot log in with $DB_PASSWORD\"\nexit 1\n")
	n.write("speak", "#!/bin/sh\necho \"logged in with $DB_PASSWORD\"\nwhile [ -e "+n.write("alive", "")+" ]; do sleep 0.05; done\nexit 1\n")
	n.write("pager", "#!/bin/sh\nenv >>"+n.dir+"/paged\n")
	n.must("DB_USER=shop\nDB_PASSWORD=Zq7xvariable\n", "secret", "set", "env")
	n.must("DB_PASSWORD=Zq7xearlier", "secret", "set", "changing")
	n.must("Zq7xcontent", "secret", "set", "content")
	text, agents := n.everyParameter()
	text += strings.NewReplacer("DIR", n.dir, "URL", webhook.URL, "PORT", strings.TrimPrefix(bmc.URL, "https://127.0.0.1:")).Replace(printers)
	n.must("", "configure", "load", "update", n.write("given/configuration", text), "--yes")

	masked := func(text string) bool { return strings.Contains(text, "***") }
	printed := func(want ...string) func() string {
		return func() string {
			st, err := n.api.Status(t.Context())
			must(t, err)
			missing := slices.DeleteFunc(slices.Clone(want), func(name string) bool {
				return slices.ContainsFunc(st.Failures, func(f api.Failure) bool {
					return (f.Resource == name || agents[f.Resource] == name) && masked(f.Reason+f.Output)
				})
			})
			if len(missing) > 0 || !st.Transition.Idle {
				others := slices.DeleteFunc(st.Failures, func(f api.Failure) bool { return !slices.Contains(missing, cmp.Or(agents[f.Resource], f.Resource)) })
				return fmt.Sprintf("an idle cluster, and a failure with a masked secret of %v, which have %+v", missing, others)
			}
			return ""
		}
	}
	n.await(printed(append(builtin.Names(), "starter", "logger", "plain", "bmc")...))
	n.must("DB_PASSWORD=Zq7xlater", "secret", "set", "changing")
	n.must("Zq7xnewcontent", "secret", "set", "content")
	must(t, os.Remove(n.dir+"/alive"))
	n.await(printed("speaker"))
	n.run("", "job", "run", "nightly", "--wait")
	n.await(func() string {
		paged, _ := os.ReadFile(n.dir + "/paged")
		if log, _ := n.run("", "job", "log", "nightly"); !masked(log) || !masked(posted.String()) || !strings.Contains(string(paged), "CRM_alert_rsc=speaker") {
			return "the job's output and the alerts"
		}
		return ""
	})

	for _, id := range []string{"echo", "loud"} {
		if out, code := n.run("", "alert", "test", id); code == 0 || !masked(out) {
			t.Errorf("the alert %s does not fail with a masked secret: %s", id, out)
		}
	}

	ids := append(slices.Sorted(maps.Keys(agents)), "bmc", "starter", "logger", "plain", "speaker", "deliver", "nightly")
	n.searchRoutes(ids)
	for _, line := range []string{"status", "doctor", "history", "job list", "job history nightly", "alert list", "secret list", "report " + n.dir + "/given/report"} {
		n.run("", strings.Fields(line)...)
	}
	n.searchReport()
	n.searchFiles()
	n.search("the output of commands", strings.ReplaceAll(n.said.String(), `DB_PASSWORD=Zq7xplain"`, ""), false)
	n.search("the webhook", posted.String(), false)
	n.search("the daemon's log", n.log.String(), false)
}

// search fails the test for each secret in a text. A password in the configuration may be where the configuration is.
func (n *node) search(where, text string, hasConfiguration bool) {
	n.Helper()
	text = strings.ToLower(text)
	seen := map[string]bool{"plain": hasConfiguration}
	for _, m := range planted.FindAllStringSubmatchIndex(text, -1) {
		if name := text[m[2]:m[3]]; !seen[name] {
			seen[name] = true
			n.Errorf("%s has a secret: %q", where, text[max(m[0]-160, 0):min(m[1]+40, len(text))])
		}
	}
}

// searchRoutes reads every route in the API's own description, for each resource if it takes one.
func (n *node) searchRoutes(ids []string) {
	var description struct {
		Paths map[string]struct{ Get *json.RawMessage }
	}
	_, text := n.get("/v1/openapi.json")
	must(n.T, json.Unmarshal([]byte(text), &description))
	_, events := n.get("/v1/timeline")
	all := regexp.MustCompile(`"transition": ?"([\d.]+)"`).FindAllStringSubmatch(events, -1)
	last := "?id=" + all[len(all)-1][1]
	_, runs := n.get("/v1/jobs/nightly")
	run := regexp.MustCompile(`"log": ?"([^"]+)"`).FindStringSubmatch(runs)
	queries := map[string]string{
		"/v1/explain": "?resource={resource}", "/v1/traces": "?resource={resource}", "/v1/agent": "?agent=ocf:paceline:vm", "/v1/rights": "?kind=configuration",
		"/v1/name": "?name=www.served.test", "/v1/transition": last, "/v1/transition/here": last, "/v1/wait": "?wait=1ms", "/v1/attributes": "?scope=transient",
		"/v1/jobs/{job}/log": "?log=" + run[1],
	}
	for path, methods := range description.Paths {
		if methods.Get == nil {
			continue
		}
		route := strings.ReplaceAll(path+queries[path], "{job}", "nightly")
		answered, reply := false, ""
		for _, id := range ids {
			code, body := n.get(strings.ReplaceAll(route, "{resource}", id))
			n.search(route, body, regexp.MustCompile("^/v1/(cib|configuration|transition)").MatchString(path))
			if answered, reply = answered || code == http.StatusOK, body; !strings.Contains(route, "{resource}") {
				break
			}
		}
		if !answered && !strings.HasSuffix(path, "/console") && path != "/v1/sites" { // no VM runs, and the cluster is no site
			n.Errorf("%s was not searched: %s", route, reply)
		}
	}
}

func (n *node) searchReport() {
	names, err := filepath.Glob(n.dir + "/given/report*")
	if err != nil || len(names) != 1 {
		n.Fatalf("the reports are %v: %v", names, err)
	}
	f, err := os.Open(names[0])
	must(n.T, err)
	defer func() { _ = f.Close() }()
	z, err := gzip.NewReader(f)
	must(n.T, err)
	for archive := tar.NewReader(z); ; {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return
		}
		must(n.T, err)
		text, err := io.ReadAll(archive)
		must(n.T, err)
		n.search("the report's "+h.Name, string(text), false)
	}
}

// searchFiles reads the alert program's input, and what the daemon keeps across a reboot.
func (n *node) searchFiles() {
	must(n.T, filepath.WalkDir(n.dir, func(path string, e fs.DirEntry, err error) error {
		if path == n.dir+"/given" || path == n.dir+"/run" {
			return fs.SkipDir
		}
		if err == nil && e.Type().IsRegular() {
			text, _ := os.ReadFile(path) // it may have been replaced
			n.search(path, string(text), path != n.dir+"/paged")
		}
		return nil
	}))
}
