package command

import (
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"paceline/agent/api"
)

// visitor presses buttons of a page without a browser.
type visitor struct {
	t    *testing.T
	base string
	http *http.Client
}

func visit(t *testing.T, link string) *visitor {
	t.Helper()
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	v := &visitor{t, strings.Split(link, "/open")[0], &http.Client{Jar: jar}}
	r, err := v.http.Get(link)
	if err != nil {
		t.Fatal(err)
	}
	r.Body.Close()
	return v
}

func (v *visitor) read(r *http.Response, err error) string {
	v.t.Helper()
	if err != nil {
		v.t.Fatal(err)
	}
	defer r.Body.Close()
	b, err := io.ReadAll(r.Body)
	if err != nil {
		v.t.Fatal(err)
	}
	return string(b)
}

func (v *visitor) get(path string) string { return v.read(v.http.Get(v.base + path)) }

// press sends the form of a button, or of the dialog that it opened.
func (v *visitor) press(fields ...string) string {
	f := url.Values{}
	for i := 0; i < len(fields); i += 2 {
		f.Set(fields[i], fields[i+1])
	}
	return v.read(v.http.PostForm(v.base+"/act", f))
}

func has(t *testing.T, text string, words ...string) {
	t.Helper()
	for _, w := range words {
		if !strings.Contains(text, w) {
			t.Errorf("%q is missing in:\n%s", w, regexp.MustCompile(`(?s).*<main[^>]*>`).ReplaceAllString(text, ""))
		}
	}
}

// A button says what it types and what that would do, and does it only when that was seen.
func TestDashboardButtons(t *testing.T) {
	c, socket := serveFake(t, "node1", "node2", "node3")
	shop(t, c)
	v := visit(t, dashboardOf(t, socket))
	has(t, v.get("/node/node1"), "Standby", "Maintenance")
	asked := v.press("act", "standby", "object", "node1")
	has(t, asked, "paceline node standby node1", "node1 would be drained", "Run anyway")
	standby := func() bool {
		st, err := api.NewClient(socket).Status(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return st.Nodes[0].State == api.NodeStandby
	}
	if standby() {
		t.Fatal("to ask what a button would do has done it")
	}
	has(t, v.press("act", "standby", "object", "node1", "step", "run", "asked", "another question"), "node1 would be drained", "Run anyway")
	if standby() {
		t.Fatal("it was done though the question was another one")
	}
	question := regexp.MustCompile(`name="asked" value="([^"]*)"`).FindStringSubmatch(asked)
	has(t, v.press("act", "standby", "object", "node1", "step", "run", "asked", question[1]), "done", "paceline node standby node1 --yes")
	if !standby() {
		t.Error("the button did nothing")
	}
	has(t, v.press("act", "standby", "object", "--all"), "invalid name")
	has(t, v.press("act", "rm"), "unknown action")
	has(t, v.press("act", "stop", "object", "nothing"), "no resource")
}

// An edit keeps other users' concurrent commits. If both changed the same object, the second user sees the conflict.
func TestDashboardEdits(t *testing.T) {
	c, socket := serveFake(t, "node1", "node2", "node3")
	shop(t, c)
	run := func(line string) {
		t.Helper()
		var out strings.Builder
		s := Streams{In: strings.NewReader(""), Out: &out, Err: &out, Getenv: func(name string) string { return map[string]string{"PACELINE_SOCKET": socket}[name] }}
		if status := Run(t.Context(), strings.Fields(line), s); status != exitDone {
			t.Fatalf("%s ended with %d:\n%s", line, status, out.String())
		}
	}
	run("paceline resource meta web set priority 1")
	v := visit(t, dashboardOf(t, socket))
	page := v.get("/configuration")
	base := regexp.MustCompile(`name="base" value="(\d+)"`).FindStringSubmatch(page)
	if base == nil {
		t.Fatalf("no revision on the page:\n%s", page)
	}
	conf, err := api.NewClient(socket).Configuration(t.Context(), 0)
	if err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	if err := printCRM(&text, conf.Configuration); err != nil {
		t.Fatal(err)
	}
	mine := strings.ReplaceAll(text.String(), "priority=1", "priority=5")
	run("paceline resource meta backup set priority 2")
	has(t, v.press("act", "apply", "base", base[1], "text", mine, "message", "mine"), "paceline configure apply - --base "+base[1], "priority", ">Run<")
	has(t, v.press("act", "apply", "base", base[1], "text", mine, "message", "mine", "step", "run"), "done")
	now, err := api.NewClient(socket).Configuration(t.Context(), 0)
	if err != nil {
		t.Fatal(err)
	}
	text.Reset()
	if err := printCRM(&text, now.Configuration); err != nil {
		t.Fatal(err)
	}
	has(t, text.String(), "priority=5", "priority=2")
	theirs := strings.ReplaceAll(mine, "priority=5", "priority=7")
	for _, step := range []string{"", "run"} {
		has(t, v.press("act", "apply", "base", base[1], "text", theirs, "step", step), "the same objects were changed concurrently", "with commits by "+callerName()+"@node1", "heirs")
	}
	has(t, v.press("act", "apply", "base", base[1], "text", "primitive"), "error")
	has(t, v.press("act", "undo"), "paceline configure undo", "priority")
}
