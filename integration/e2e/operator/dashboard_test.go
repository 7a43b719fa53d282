package operator

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/integration/lab/browser"
	"paceline/integration/lab/cluster"
	"paceline/integration/testrun/suite"
)

// watcher is somebody at a browser on the lab's client machine.
type watcher struct {
	*browser.Page
	t   *testing.T
	c   *cluster.Cluster
	axe string // the source of axe-core; empty if there is none
}

func watch(t *testing.T, c *cluster.Cluster) *watcher {
	t.Helper()
	if _, err := browser.Find(); err != nil {
		t.Skip(err)
	}
	p, err := browser.Open(t.Context(), c.Client().PID())
	must(t, err)
	t.Cleanup(p.Close)
	w := &watcher{Page: p, t: t, c: c}
	if text, err := os.ReadFile(suite.Tools + "/axe.min.js"); err != nil {
		t.Log("accessibility is not checked, because make test-all has not installed axe-core: ", err)
	} else {
		w.axe = string(text)
	}
	return w
}

func (w *watcher) sees(condition string) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), storyMax)
	defer cancel()
	must(w.t, w.Await(ctx, condition))
}

func (w *watcher) reads(where, text string) {
	w.t.Helper()
	t, err := json.Marshal(text)
	must(w.t, err)
	w.sees(`document.querySelector("` + where + `")?.innerText.includes(` + string(t) + `)`)
}

func (w *watcher) presses(where, text string) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), storyMax)
	defer cancel()
	must(w.t, w.Press(ctx, where, text))
}

// fits looks at the page as it is on a phone and on a desk, by day and by night.
func (w *watcher) fits(name string) {
	w.t.Helper()
	w.sees(`document.readyState === "complete"`) // the text is there before the style sheet
	for _, width := range []int64{390, 1440} {
		for _, dark := range []bool{false, true} {
			must(w.t, w.SetViewport(width, 900, dark))
			over, err := w.Overflow()
			must(w.t, err)
			if len(over) > 0 {
				w.t.Errorf("%s is wider than a window of %d: %q", name, width, over)
			}
			if w.axe != "" {
				barriers, err := w.AccessibilityViolations(w.axe)
				must(w.t, err)
				for _, b := range barriers {
					w.t.Errorf("%s, %d wide, dark %v: %s", name, width, dark, b)
				}
			}
			if dir := os.Getenv("PACELINE_SHOTS"); dir != "" {
				mode := map[bool]string{true: "dark", false: "light"}[dark]
				must(w.t, w.Screenshot(filepath.Join(dir, "lab-"+name+"-"+map[int64]string{390: "phone-", 1440: "desk-"}[width]+mode+".png"), true))
			}
		}
	}
}

// logsIn runs the web UI on the client machine, with a user's token for writing, and opens its link.
func (w *watcher) logsIn(user string) {
	w.t.Helper()
	token := accessToken(w.t, w.c, user, "write")
	go func() { // it ends with the lab
		_, _ = w.c.Client().Exec(context.WithoutCancel(w.t.Context()), "sh", "-c", "PACELINE_TOKEN="+token+" exec paceline dashboard --port 8642 --no-browser >/run/link")
	}()
	link, err := w.c.Client().Exec(w.t.Context(), "timeout", "30", "sh", "-c", "until grep -s http /run/link; do sleep 0.1; done")
	must(w.t, err)
	must(w.t, w.SetViewport(1440, 900, false))
	must(w.t, w.Go(strings.TrimSpace(link)))
}

// awaitsListener loads an address until it responds or, if listening is false, until it no longer does.
func (w *watcher) awaitsListener(url string, listening bool) {
	w.t.Helper()
	for deadline := time.Now().Add(storyMax); ; time.Sleep(50 * time.Millisecond) {
		err := w.Go(url)
		if (err == nil) == listening {
			return
		}
		if time.Now().After(deadline) {
			w.t.Fatalf("%s: want a listener: %v, got the error %v", url, listening, err)
		}
	}
}

func (w *watcher) hasNoFaults() {
	w.t.Helper()
	if faults := w.Faults(); len(faults) > 0 {
		w.t.Errorf("policy violations or script errors: %q", faults)
	}
}

// token makes an access token.
func accessToken(t *testing.T, c *cluster.Cluster, user, scope string) string {
	t.Helper()
	out, err := c.Run(t.Context(), "node1", "access", "token", "create", "--user", user, "--scope", scope, "--json")
	must(t, err)
	var r api.AccessReply
	must(t, json.Unmarshal([]byte(out), &r))
	return r.Text
}

// A newcomer opens the page from elsewhere, moves a resource, commits an edit and takes it back, and watches the node that serves them and
// coordinates die. What people wrote stays text, and nothing on a page breaks its policy.
func TestDashboard(t *testing.T) {
	c := start(t, cluster.Options{Lab: storyLab(t, 3)})
	w := watch(t, c)
	must(t, c.Load(t.Context(), shop))
	await(t, c, "the shop to open", open)
	must(t, c.Place(t.Context(), "shop", "node1"))

	w.logsIn("ann")
	w.reads("#head", "Protected")
	w.reads("#nodes", "node3")
	w.fits("overview")

	w.presses("#resources", "shop")
	w.reads("main", "shop is running on node1")
	w.fits("resource")
	must(t, w.SetViewport(1440, 900, false))
	_, err := browser.Eval[bool](w.Page, `document.querySelector("#to").value = "node2", true`)
	must(t, err)
	w.presses("main", "Move")
	w.reads("dialog", "paceline resource move shop node2")
	w.fits("asking")
	must(t, w.SetViewport(1440, 900, false))
	w.presses("dialog", "Run")
	w.reads("dialog", "done")
	w.presses("dialog", "Close")
	w.reads("main", "on node2")

	w.presses("nav", "Configuration")
	w.sees(`document.querySelector("#text")?.value.includes("primitive web")`)
	const evil = `"'><img src=x onerror=alert(1)><script>alert(2)</script>`
	_, err = browser.Eval[bool](w.Page, `(document.querySelector("#text").value += "# it's \"here\" <script>alert(3)</script>\nprimitive note ocf:paceline:process params command=sleep args=\"<b>bold</b>\" meta target-role=Stopped\n", true)`)
	must(t, err)
	must(t, w.Type("#message", evil))
	w.presses("main", "Preview changes")
	w.reads("dialog", "note")
	w.presses("dialog", "Run")
	w.reads("dialog", "done")
	w.presses("dialog", "Close")
	w.reads("main", evil)
	w.sees(`document.querySelector("#text")?.value.includes("primitive note")`)
	w.fits("configuration")
	must(t, w.SetViewport(1440, 900, false))
	w.presses("main", "Undo the last commit")
	w.reads("dialog", "paceline configure undo")
	w.presses("dialog", "Run")
	w.reads("dialog", "done")
	w.presses("dialog", "Close")
	w.sees(`document.querySelector("#text") && !document.querySelector("#text").value.includes("primitive note")`)

	w.presses("nav", "What if")
	w.presses("main", "Show the plan")
	w.reads("main", "Effect on resources")
	w.fits("whatif")
	must(t, w.SetViewport(1440, 900, false))

	// node1 answers the page, and runs everything that there is.
	must(t, c.Place(t.Context(), "shop", "node1"))
	w.presses("nav", "Overview")
	w.sees(`[...document.querySelectorAll("#resources tr")].find(r => r.innerText.includes("shop"))?.innerText.includes("node1")`)
	must(t, c.Node("node1").Kill())
	w.sees(`[...document.querySelectorAll("#resources tr")].find(r => r.innerText.includes("shop"))?.innerText.match(/node[23]/)`)
	w.sees(`!document.querySelector(".lost") && document.querySelector("#nodes").innerText.match(/node1[^]*(unclean|offline)/)`)
	w.fits("failover")
	w.presses("nav", "History")
	w.reads("main h1", "History") // the overview names node1, too
	w.reads("main", "node1")
	w.fits("history")
	w.hasNoFaults()
	audit(t, c)
}

// The page that nodes serve is there on each of them; it lets in who has a token, and no longer than that is good, and offers no more than
// the token allows.
func TestPageOfTheNodes(t *testing.T) {
	c := start(t, cluster.Options{Lab: storyLab(t, 3)})
	w := watch(t, c)
	must(t, c.Load(t.Context(), shop))
	await(t, c, "the shop to open", open)
	out, err := c.Run(t.Context(), "node1", "cluster", "web", "--listen", ":8443")
	must(t, err)
	t.Log(out)
	token := accessToken(t, c, "eve", "read")
	must(t, w.SetViewport(1440, 900, false))
	for _, at := range []string{"10.77.0.11", "10.77.0.13"} {
		w.awaitsListener("https://"+at+":8443/", true)
		w.reads("main", "Access token")
		must(t, w.Type("#token", "paceline-access1.wrong"))
		w.presses("main", "Log in")
		w.sees(`document.querySelector(".error")`)
		must(t, w.Type("#token", token))
		w.presses("main", "Log in")
		w.reads("#head", "Protected")
	}
	for given, want := range map[string]string{token: "paceline_protected{", "": "access token", token + "x": "token"} {
		text, err := c.Client().Exec(t.Context(), "curl", "-sk", "--max-time", "10", "-H", "Authorization: Bearer "+given, "https://10.77.0.11:8443/metrics")
		if err != nil || !strings.Contains(string(text), want) || (given != token && strings.Contains(string(text), "paceline_")) {
			t.Errorf("figures for the token %q: %v\n%.300s", given, err, text)
		}
	}
	for page, text := range map[string]string{"Fencing": "never tested", "Add": "do not have permission"} {
		w.presses("nav", page)
		w.reads("main", text)
		w.sees(`!document.querySelector("main form")`)
	}
	w.presses("nav", "Overview")
	w.sees(`document.querySelector("#resources") && !document.querySelector("main form[method=post]")`)
	w.presses("#resources", "web")
	w.reads("main", "web is running on")
	w.sees(`!document.querySelector("main form")`)
	list, err := c.Run(t.Context(), "node1", "access", "token", "list", "--json")
	must(t, err)
	var tokens api.AccessListReply
	must(t, json.Unmarshal([]byte(list), &tokens))
	_, err = c.Run(t.Context(), "node1", "access", "token", "revoke", tokens.Tokens[0].ID)
	must(t, err)
	w.reads("#head", "Log in again")
	w.fits("revoked")
	_, err = c.Run(t.Context(), "node1", "cluster", "web", "--off")
	must(t, err)
	w.awaitsListener("https://10.77.0.13:8443/", false)
	w.hasNoFaults()
}
