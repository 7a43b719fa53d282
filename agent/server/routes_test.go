package server_test

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/coordinator/jobs"
	"paceline/agent/server"
	"paceline/agent/server/apitest"
	"paceline/agent/timeline"
)

// The kinds of callers. Users are "user NAME" with the roles that scene gives them; tokens have the ID of their scope.
const (
	root       = "root"
	admin      = "user admin"    // write /cib
	operator   = "user operator" // reads all but the hidden objects; changes the other resources, and node2
	helpdesk   = "user helpdesk" // reads all but the hidden objects
	auditor    = "user auditor"  // read /cib
	stranger   = "user stranger" // has no role
	writeToken = "token write"
	readToken  = "token read"
	metrics    = "token metrics"
	expired    = "token expired"
	revoked    = "token revoked"
	remote     = "remote node"
)

var (
	callers = []string{root, admin, operator, helpdesk, auditor, stranger, writeToken, readToken, metrics, expired, revoked, remote}

	localAdmins = []string{root, admin}
	admins      = append([]string{writeToken}, localAdmins...)
	operators   = append([]string{operator}, admins...)
	fullReaders = append([]string{auditor, readToken}, admins...)
	readers     = append([]string{operator, helpdesk, remote}, fullReaders...)
	anyUser     = append([]string{stranger}, readers...)
)

// routes has a row for every route of the API: who is allowed, and a request that would succeed. Everybody else must be refused.
// To add a route, add its row. In the path, {resource} is web, {job} nightly, {node} node2, {ticket} t1, {alert} chat, {secret} ipmi.
var routes = map[string]struct {
	allowed     []string
	query, body string
	resource    string // instead of web
	first       string // a path to which root posts first, so that there is something to change
}{
	"GET /metrics":                         {allowed: append([]string{metrics}, fullReaders...)},
	"GET /v1/agent":                        {allowed: anyUser, query: "agent=ocf:heartbeat:Dummy"},
	"GET /v1/agents":                       {allowed: anyUser},
	"GET /v1/access/tokens":                {allowed: fullReaders},
	"GET /v1/attributes":                   {allowed: append([]string{remote}, fullReaders...), query: "scope=permanent"},
	"GET /v1/audit":                        {allowed: fullReaders},
	"GET /v1/audit/here":                   {allowed: fullReaders},
	"GET /v1/checkup":                      {allowed: readers},
	"GET /v1/cib":                          {allowed: readers},
	"GET /v1/cib.xml":                      {allowed: readers},
	"GET /v1/cib/here":                     {allowed: readers},
	"GET /v1/configuration":                {allowed: readers},
	"GET /v1/configuration/here":           {allowed: readers},
	"GET /v1/explain":                      {allowed: readers, query: "resource=web"},
	"GET /v1/health":                       {allowed: readers},
	"GET /v1/history":                      {allowed: readers},
	"GET /v1/history/here":                 {allowed: readers},
	"GET /v1/inspection":                   {allowed: readers},
	"GET /v1/inspections":                  {allowed: readers},
	"GET /v1/jobs/{job}":                   {allowed: readers},
	"GET /v1/jobs/{job}/log":               {allowed: fullReaders},
	"GET /v1/name":                         {allowed: readers, query: "name=www.example.com"},
	"GET /v1/openapi.json":                 {allowed: anyUser},
	"GET /v1/report":                       {allowed: fullReaders},
	"GET /v1/resources/{resource}/console": {allowed: admins},
	"GET /v1/resources/{resource}/logs":    {allowed: fullReaders, query: "node=node1"},
	"GET /v1/rights":                       {allowed: readers, query: "kind=resource&name=web"},
	"GET /v1/secrets":                      {allowed: fullReaders},
	"GET /v1/sites":                        {allowed: readers},
	"GET /v1/status":                       {allowed: readers},
	"GET /v1/timeline":                     {allowed: readers},
	"GET /v1/timeline/here":                {allowed: readers},
	"GET /v1/traces":                       {allowed: fullReaders, query: "resource=web"},
	"GET /v1/transition":                   {allowed: fullReaders, query: "id=1.1"},
	"GET /v1/transition/here":              {allowed: fullReaders, query: "id=1.1"},
	"GET /v1/wait":                         {allowed: readers},
	"GET /v1/watch":                        {allowed: readers},
	"GET /v1/web":                          {allowed: readers},

	"POST /v1/access/tokens":                    {allowed: localAdmins, body: `{"user":"ann","scope":"metrics"}`},
	"POST /v1/access/tokens/{token}/revoke":     {allowed: localAdmins},
	"POST /v1/alerts/{alert}/test":              {allowed: admins},
	"POST /v1/attributes":                       {allowed: append([]string{remote}, admins...), body: `{"changes":[{"scope":"transient","name":"a","value":"1"}]}`},
	"POST /v1/cleanup":                          {allowed: operators, body: `{"resource":"web"}`, first: "/v1/resources/web/failcount"},
	"POST /v1/cluster/backup":                   {allowed: localAdmins, body: `{"passphrase":"correct horse battery"}`},
	"POST /v1/cluster/force-quorum":             {allowed: localAdmins, body: `{"yes":true}`},
	"POST /v1/cluster/init":                     {allowed: localAdmins},
	"POST /v1/cluster/join":                     {allowed: localAdmins, body: `{"token":"PL1-secret"}`},
	"POST /v1/cluster/key/renew":                {allowed: localAdmins, body: `{"token":"PL1-secret"}`},
	"POST /v1/cluster/key/rotate":               {allowed: localAdmins},
	"POST /v1/cluster/leave":                    {allowed: localAdmins, body: `{"node":"node2","yes":true}`},
	"POST /v1/cluster/token":                    {allowed: localAdmins},
	"POST /v1/configuration":                    {allowed: admins, body: `{"change":{"set_option":{"name":"batch-limit","value":"7"}}}`},
	"POST /v1/disks":                            {allowed: localAdmins, body: `{"action":"list"}`},
	"POST /v1/jobs/{job}/run":                   {allowed: operators},
	"POST /v1/nodes/{node}/fence":               {allowed: operators, body: `{"yes":true}`},
	"POST /v1/nodes/{node}/files":               {allowed: localAdmins, body: `{"files":[{"path":"web.crt","mode":420,"data":"eA=="}]}`},
	"POST /v1/nodes/{node}/maintenance":         {allowed: operators, body: `{"yes":true}`},
	"POST /v1/nodes/{node}/online":              {allowed: operators, first: "/v1/nodes/node2/standby"},
	"POST /v1/nodes/{node}/ready":               {allowed: operators, first: "/v1/nodes/node2/maintenance"},
	"POST /v1/nodes/{node}/standby":             {allowed: operators, body: `{"yes":true}`},
	"POST /v1/nodes/{node}/value":               {allowed: operators, body: `{"name":"rack","value":"7"}`},
	"POST /v1/refresh":                          {allowed: operators, body: `{"resource":"web"}`},
	"POST /v1/resources/{resource}/ban":         {allowed: admins, body: `{"node":"node2","yes":true}`},
	"POST /v1/resources/{resource}/clear":       {allowed: admins, first: "/v1/resources/web/ban"},
	"POST /v1/resources/{resource}/console":     {allowed: admins},
	"POST /v1/resources/{resource}/demote":      {allowed: operators, resource: "db"},
	"POST /v1/resources/{resource}/failcount":   {allowed: operators, body: `{"node":"node1","value":"3","operation":"start"}`},
	"POST /v1/resources/{resource}/maintenance": {allowed: operators},
	"POST /v1/resources/{resource}/manage":      {allowed: operators, first: "/v1/resources/web/unmanage"},
	"POST /v1/resources/{resource}/move":        {allowed: admins, body: `{"node":"node2","yes":true}`},
	"POST /v1/resources/{resource}/promote":     {allowed: operators, resource: "db"},
	"POST /v1/resources/{resource}/purge":       {allowed: operators, body: `{"path":"/"}`, resource: "cache"},
	"POST /v1/resources/{resource}/restart":     {allowed: operators},
	"POST /v1/resources/{resource}/start":       {allowed: operators, first: "/v1/resources/web/stop"},
	"POST /v1/resources/{resource}/stop":        {allowed: operators},
	"POST /v1/resources/{resource}/unmanage":    {allowed: operators},
	"POST /v1/resources/{resource}/value":       {allowed: operators, body: `{"section":"param","name":"fake","value":"7"}`},
	"POST /v1/secrets/{secret}":                 {allowed: admins, body: `{"value":"hunter2"}`},
	"POST /v1/secrets/{secret}/remove":          {allowed: admins},
	"POST /v1/sites/join":                       {allowed: localAdmins, body: `{"name":"east"}`},
	"POST /v1/sites/leave":                      {allowed: localAdmins},
	"POST /v1/sites/tickets/{ticket}":           {allowed: admins},
	"POST /v1/sites/token":                      {allowed: localAdmins},
	"POST /v1/tickets/{ticket}":                 {allowed: admins, body: `{"action":"grant","yes":true}`},
}

// hidden lists what must be in no answer to a caller.
var hidden = map[string][]string{
	operator: {"payroll", "archive", "Now-Passw0rd", "Old-Passw0rd"},
	helpdesk: {"payroll", "archive", "Now-Passw0rd", "Old-Passw0rd"},
	remote:   {"Now-Passw0rd", "Old-Passw0rd", "Job-Passw0rd", "Url-Passw0rd", "SECRETPATH", "token-hash"},
}

func withParams(r *cib.Resource, pairs ...string) *cib.Resource {
	set := cib.NVSet{ID: r.ID + "-params"}
	for pair := range slices.Chunk(pairs, 2) {
		set.Pairs = append(set.Pairs, cib.NVPair{ID: set.ID + "-" + pair[0], Name: pair[0], Value: pair[1]})
	}
	r.Params = []cib.NVSet{set}
	return r
}

// reconfigure commits a changed configuration, and returns its revision.
func reconfigure(t *testing.T, c *apitest.Cluster, message string, change func(*cib.Configuration)) uint64 {
	t.Helper()
	snap, _ := c.Snapshot(t.Context())
	next := snap.CIB.Configuration
	next.Resources, next.ACLs.Roles = slices.Clone(next.Resources), slices.Clone(next.ACLs.Roles)
	change(&next)
	applied, err := c.Apply(t.Context(), server.Command{Change: cib.Change{Configure: &cib.Configure{Configuration: next}}, User: "root@node1", Message: message})
	if err != nil {
		t.Fatal(err)
	}
	return applied.ConfigRevision
}

// scene is a cluster with a hidden resource (payroll), a hidden one that was deleted (archive), and credentials of every kind. It
// returns the revision that still had archive.
func scene(t *testing.T) (*apitest.Cluster, *server.Server, uint64) {
	t.Helper()
	c := apitest.New("node1", "node2")
	allow := func(id string, words ...string) cib.ACLRole {
		role := cib.ACLRole{ID: id}
		for w := range slices.Chunk(words, 2) {
			p := cib.ACLPermission{ID: fmt.Sprint(id, "-", len(role.Permissions)), Kind: w[0], Reference: w[1]}
			if strings.HasPrefix(w[1], "/") {
				p.XPath, p.Reference = w[1], ""
			}
			role.Permissions = append(role.Permissions, p)
		}
		return role
	}
	old := reconfigure(t, c, "add payroll and archive", func(conf *cib.Configuration) {
		conf.Options = []cib.NVSet{{ID: "o", Pairs: []cib.NVPair{{ID: "o-acl", Name: "enable-acl", Value: "true"}}}}
		conf.Resources = []*cib.Resource{
			primitive("web"), withParams(primitive("payroll"), "password", "Now-Passw0rd", "fake", "warning", "state", "online", "at", "02:30"),
			withParams(primitive("archive"), "password", "Old-Passw0rd"),
			withParams(&cib.Resource{ID: "nightly", Kind: cib.KindPrimitive, Agent: jobs.Agent}, "schedule", "*-*-* 02:30:00", "command", "PGPASSWORD=Job-Passw0rd pg_dump shop"),
			{ID: "cache", Kind: cib.KindPrimitive, Agent: cib.Agent{Class: "ocf", Provider: "paceline", Type: "cache"}},
			{ID: "db", Kind: cib.KindClone, Legacy: true, Children: []*cib.Resource{primitive("pg")}},
		}
		conf.Constraints = []*cib.Constraint{{Ticket: &cib.RscTicket{ID: "k", Resource: "nightly", Ticket: "t1"}}}
		conf.Alerts = []cib.Alert{{ID: "chat", Path: cib.AlertWebhook, Recipients: []cib.AlertRecipient{{ID: "chat-1", Value: "http://bot:Url-Passw0rd@127.0.0.1:9/services/SECRETPATH"}}}}
		conf.ACLs = cib.ACLs{
			Roles: []cib.ACLRole{
				allow("everything", "write", "/cib"), allow("look", "read", "/cib"), allow("blind", "deny", "payroll", "deny", "archive"),
				allow("operate", "write", "web", "write", "nightly", "write", "db", "write", "cache", "write", "id-node2"),
			},
			Targets: []cib.ACLTarget{
				{ID: "admin", Roles: []string{"everything"}}, {ID: "auditor", Roles: []string{"look"}},
				{ID: "helpdesk", Roles: []string{"look", "blind"}}, {ID: "operator", Roles: []string{"look", "blind", "operate"}},
			},
		}
	})
	reconfigure(t, c, "delete archive", func(conf *cib.Configuration) {
		conf.Resources = slices.DeleteFunc(conf.Resources, func(r *cib.Resource) bool { return r.ID == "archive" })
		conf.ACLs.Roles[2] = allow("blind", "deny", "payroll")
	})
	c.Change(cib.Change{ForgetOps: &cib.ForgetOps{NodeID: "id-node1", Resource: "archive"}})
	c.Change(cib.Change{ForgetOps: &cib.ForgetOps{NodeID: "id-node2", Resource: "archive"}})
	c.Timeline = []timeline.Event{{
		Time: time.Now().Add(time.Second), Kind: "transition", Text: "archive failed: login with Old-Passw0rd", Ordered: []string{"stop archive on node1", "start web on node1"},
	}}
	for _, id := range []string{"write", "read", "metrics", "expired"} {
		token := &cib.AccessToken{User: "ann", Scope: id, Hash: "token-hash-" + id, Expires: time.Now().Add(time.Hour).Unix()}
		if id == "expired" {
			token.Scope, token.Expires = "write", 1
		}
		c.Change(cib.Change{SetAccess: &cib.SetAccess{ID: id, Token: token}})
	}
	if err := c.SetSecret(t.Context(), "ipmi", "Stored-Passw0rd", "root@node1"); err != nil {
		t.Fatal(err)
	}
	return c, server.New(server.Config{
		Daemon: c, Plan: apitest.Plan, Metrics: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}),
		Cluster: func() *server.Cluster {
			services := *c.Services()
			services.Attributes = &storedAttributes{}
			return &services
		},
	}), old
}

// firstLine records an answer, and ends a stream after its first piece.
type firstLine struct {
	*httptest.ResponseRecorder
	end func()
}

func (w firstLine) Flush() { w.end() }

// introduce returns the handler at which a caller's request arrives, and says in the request who that is.
func introduce(s *server.Server, who string, r *http.Request) http.Handler {
	r.Header.Set("Paceline-User", "somebody@node2")
	r.Header.Set("Paceline-Forwarded", "node2")
	kind, name, _ := strings.Cut(who, " ")
	r.Header.Set("Paceline-Caller", map[string]string{
		"root": `{"name":"root","super":true}`, "remote": `{"name":"root","super":true}`,
		"user": fmt.Sprintf(`{"name":%q}`, name), "token": fmt.Sprintf(`{"name":"ann","token":%q}`, name),
	}[kind])
	if who == remote {
		return s.RemoteNodeHandler("far")
	}
	return s.PeerHandler()
}

func call(t *testing.T, s *server.Server, who, method, uri, body string) (int, string) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	r, w := httptest.NewRequestWithContext(ctx, method, uri, strings.NewReader(body)), firstLine{httptest.NewRecorder(), cancel}
	introduce(s, who, r).ServeHTTP(w, r)
	return w.Code, w.Body.String()
}

// pathValues returns the values of the parameters in a route's path.
func pathValues(route string) map[string]string {
	return map[string]string{"resource": cmp.Or(routes[route].resource, "web"), "job": "nightly", "node": "node2", "ticket": "t1", "alert": "chat", "token": "read", "secret": "ipmi"}
}

// uriOf returns the path and query of a route's request.
func uriOf(route string) string {
	_, path, _ := strings.Cut(route, " ")
	for name, value := range pathValues(route) {
		path = strings.ReplaceAll(path, "{"+name+"}", value)
	}
	return path + "?" + routes[route].query
}

// prepare sends the request that has to precede a route's, if there is one.
func prepare(t *testing.T, s *server.Server, route string) {
	t.Helper()
	if first := routes[route].first; first != "" {
		call(t, s, root, "POST", first, routes["POST "+strings.NewReplacer("web", "{resource}", "node2", "{node}").Replace(first)].body)
	}
}

func TestEveryRouteAsEveryCaller(t *testing.T) {
	if testing.Short() {
		t.Skip("calls every route as every kind of user: left out with -short")
	}
	t.Parallel()
	for _, route := range server.Routes() {
		if _, ok := routes[route]; !ok {
			t.Errorf("route %q has no row in the table routes: add one that says who may use it", route)
		}
	}
	for route, row := range routes {
		if !slices.Contains(server.Routes(), route) {
			t.Errorf("there is no route %q", route)
		}
		method, _, _ := strings.Cut(route, " ")
		uri := uriOf(route)
		for _, who := range callers {
			c, s, _ := scene(t)
			prepare(t, s, route)
			before, _ := c.Snapshot(t.Context())
			code, body := call(t, s, who, method, uri, row.body)
			after, _ := c.Snapshot(t.Context())
			switch allowed := slices.Contains(row.allowed, who); {
			case allowed && code == http.StatusForbidden:
				t.Errorf("%s is refused to %s: %s", route, who, body)
			case !allowed && (code != http.StatusForbidden || after != before):
				t.Errorf("%s is not refused to %s: %d %.200s", route, who, code, body)
			}
			for _, word := range append([]string{"Stored-Passw0rd"}, hidden[who]...) {
				if strings.Contains(body, word) {
					t.Errorf("%s shows %q to %s: %s", route, word, who, body)
				}
			}
		}
	}
}

func TestEarlierRevisionsAreFiltered(t *testing.T) {
	c, s, old := scene(t)
	// Nothing in the present configuration is hidden any more.
	reconfigure(t, c, "tidy up", func(conf *cib.Configuration) {
		conf.Resources, conf.Constraints, conf.Alerts = conf.Resources[:1], nil, nil
	})
	for who, words := range hidden {
		for _, uri := range []string{fmt.Sprint("/v1/configuration?revision=", old), "/v1/history", "/v1/timeline", "/v1/explain?resource=web", "/v1/status"} {
			code, body := call(t, s, who, "GET", uri, "")
			if code != http.StatusOK || !strings.Contains(body, "web") {
				t.Errorf("%s, %s: %d %s", who, uri, code, body)
			}
			for _, word := range words {
				if strings.Contains(body, word) {
					t.Errorf("%s shows %q to %s: %s", uri, word, who, body)
				}
			}
		}
		if code, _ := call(t, s, who, "GET", "/v1/report", ""); code != http.StatusForbidden {
			t.Errorf("%s gets a report: %d", who, code)
		}
	}
	if _, body := call(t, s, auditor, "GET", fmt.Sprint("/v1/configuration?revision=", old), ""); !strings.Contains(body, "Old-Passw0rd") {
		t.Errorf("a user who may read everything gets %s", body)
	}
}

func TestHiddenObjectsLookLikeMissingOnes(t *testing.T) {
	c, s, _ := scene(t)
	reconfigure(t, c, "", func(conf *cib.Configuration) {
		conf.Resources[1] = withParams(&cib.Resource{ID: "payroll", Kind: cib.KindPrimitive, Agent: jobs.Agent}, "schedule", "daily", "command", "true")
	})
	for _, uri := range []string{"/v1/explain?resource=%s", "/v1/jobs/%s", "/v1/timeline?resource=%s"} {
		_, got := call(t, s, helpdesk, "GET", fmt.Sprintf(uri, "payroll"), "")
		_, want := call(t, s, helpdesk, "GET", fmt.Sprintf(uri, "missing"), "")
		if got != strings.ReplaceAll(want, "missing", "payroll") {
			t.Errorf("%s:\nhidden:  %smissing: %s", uri, got, want)
		}
	}
}

// The hidden resource has the values "warning", "online" and "02:30".
func TestHiddenValuesLeaveOtherAnswersWhole(t *testing.T) {
	c, s, _ := scene(t)
	reconfigure(t, c, "", func(conf *cib.Configuration) { conf.Resources = append(conf.Resources, primitive("payroll-ip")) })
	for uri, words := range map[string][]string{
		"/v1/status":       {`"severity":"warning"`, `"state":"online"`, `"id":"payroll-ip"`},
		"/v1/jobs/nightly": {`"schedule":"*-*-* 02:30:00"`},
	} {
		_, body := call(t, s, helpdesk, "GET", uri, "")
		for _, word := range words {
			if !strings.Contains(body, word) {
				t.Errorf("%s lacks %s: %s", uri, word, body)
			}
		}
	}
}

// endless is a console that prints one line and stays open.
type endless struct{ server.Consoles }

func (endless) Console(ctx context.Context, _ string, w io.Writer) error {
	_, err := io.WriteString(w, "login: ")
	<-ctx.Done()
	return err
}

func TestStreamsEndWithTheRight(t *testing.T) {
	for name, test := range map[string]struct {
		who string
		end func(*testing.T, *apitest.Cluster)
	}{
		"revoked": {writeToken, func(_ *testing.T, c *apitest.Cluster) {
			c.Do(func(c *apitest.Cluster) { c.Change(cib.Change{SetAccess: &cib.SetAccess{ID: "write"}}) })
		}},
		"expired": {writeToken, func(*testing.T, *apitest.Cluster) { time.Sleep(time.Hour - time.Minute) }},
		"role withdrawn": {admin, func(t *testing.T, c *apitest.Cluster) {
			reconfigure(t, c, "", func(conf *cib.Configuration) { conf.ACLs.Targets = nil })
		}},
	} {
		for _, uri := range []string{"/v1/resources/web/console", "/v1/watch"} {
			synctest.Test(t, func(t *testing.T) {
				c, _, _ := scene(t)
				s := server.New(server.Config{Daemon: c, Plan: apitest.Plan, Cluster: func() *server.Cluster {
					services := *c.Services()
					services.Consoles = endless{}
					return &services
				}})
				var ended atomic.Bool
				go func() {
					r := httptest.NewRequestWithContext(t.Context(), "GET", uri, nil)
					introduce(s, test.who, r).ServeHTTP(httptest.NewRecorder(), r)
					ended.Store(true)
				}()
				if time.Sleep(time.Minute); ended.Load() {
					t.Fatalf("%s, %s: the stream ended while it was allowed", name, uri)
				}
				test.end(t, c)
				if time.Sleep(2 * time.Second); !ended.Load() {
					t.Errorf("%s, %s: the stream is still open", name, uri)
				}
			})
		}
	}
}

func TestTextAndSizeAreCheckedAtCommit(t *testing.T) {
	if testing.Short() {
		t.Skip("sends megabytes: left out with -short")
	}
	c, s, _ := scene(t)
	long := strings.Repeat("x", api.AttributeValueMax+1)
	for _, test := range []struct{ uri, body, want string }{
		{"/v1/attributes", `{"changes":[{"scope":"transient","name":"state","value":"\u001b[32mOK"}]}`, "not allowed in XML"},
		{"/v1/nodes/node2/value", `{"name":"a\u0007","value":"1","transient":true}`, "not allowed in XML"},
		{"/v1/nodes/node2/value", `{"name":"a","value":"` + long + `"}`, "bytes long, and the limit is"},
		{"/v1/resources/web/value", `{"section":"param","name":"fake","value":"\uffff"}`, "not allowed in XML"},
		{"/v1/configuration", `{"change":{"set_option":{"name":"note","value":"\u0000"}}}`, "not allowed in XML"},
		{"/v1/configuration", `{"change":{"set_option":{"name":"note","value":"` + strings.Repeat("x", 8<<20) + `"}}}`, "the limit is"},
		{"/v1/resources/web/stop", `{"message":"` + long + `"}`, "the limit is"},
	} {
		if code, body := call(t, s, root, "POST", test.uri, test.body); code == http.StatusOK || !strings.Contains(body, test.want) {
			t.Errorf("%s %.100s: %d %.300s", test.uri, test.body, code, body)
		}
	}
	// What an older release has stored breaks no reader, and no other change.
	c.Change(cib.Change{SetNodeAttr: &cib.SetNodeAttr{Node: "node1", Name: "state", Value: new("\x1b[32mOK")}})
	for _, who := range []string{root, helpdesk, remote} {
		for _, uri := range []string{"/v1/cib.xml", "/v1/status"} {
			if code, body := call(t, s, who, "GET", uri, ""); code != http.StatusOK {
				t.Errorf("%s, %s: %d %s", who, uri, code, body)
			}
		}
	}
	if code, body := call(t, s, root, "POST", "/v1/resources/web/stop", ""); code != http.StatusOK {
		t.Errorf("stop: %d %s", code, body)
	}
}

func TestARemoteNodeDoesNotSteerItself(t *testing.T) {
	_, s, _ := scene(t)
	for name, want := range map[string]int{
		"standby": 403, "maintenance": 403, "terminate": 403, "#fence-agents": 403, "fail-count-web#start_0": 403, cib.KeptName: 403, "#health-disk": 200, "master-db": 200,
	} {
		for _, scope := range []string{"permanent", "transient"} {
			if code, body := call(t, s, remote, "POST", "/v1/attributes", fmt.Sprintf(`{"changes":[{"scope":%q,"name":%q,"value":"1"}]}`, scope, name)); code != want {
				t.Errorf("%s %s: %d %s", scope, name, code, body)
			}
		}
	}
}
