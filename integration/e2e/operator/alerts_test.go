package operator

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"mime"
	"mime/quotedprintable"
	"net/mail"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
)

// teller is an alert agent that takes its time, and writes down what it was told when it has done. While there is a file to hold it, it never has.
const teller = `#!/bin/sh
while [ -e "$CRM_alert_recipient.hold" ]; do
	touch "$CRM_alert_recipient.held"
	sleep 0.1
done
sleep 0.3
cluster=$(crm_attribute --name cluster-name --query --quiet)
echo "$CRM_alert_timestamp|$CRM_alert_kind|$CRM_alert_node|$CRM_alert_rsc|$CRM_alert_task|$CRM_alert_interval|$CRM_alert_desc|$(id -un)|$greeting|$cluster" >> "$CRM_alert_recipient"
`

const toldFile = "/var/log/told/alerts"

// tellTo gives every node the alert agent and a folder that it may write to.
func tellTo(l *lab.Lab) error {
	for _, n := range l.Nodes() {
		if _, err := user.Lookup("hacluster"); err != nil { // the package creates both
			if err := errors.Join(appendTo(n, "/etc/passwd", "hacluster:x:189:189::/:/bin/false\n"), appendTo(n, "/etc/group", "haclient:x:189:\n")); err != nil {
				return err
			}
		}
		if err := errors.Join(os.WriteFile(n.Disk("/etc/paceline/tell"), []byte(teller), 0o755), os.MkdirAll(n.Disk("/var/log/told"), 0o755),
			os.Chmod(n.Disk("/var/log/told"), 0o777), os.Chmod(n.Disk("/etc/paceline"), 0o755)); err != nil { //nolint:gosec // another user runs the agent
			return err
		}
	}
	return nil
}

func appendTo(n *lab.Node, path, line string) error {
	text, err := os.ReadFile(n.Disk(path))
	return errors.Join(err, os.WriteFile(n.Disk(path), append(text, line...), 0o644))
}

// told returns what the alert agent was told on all nodes, in the order of the events.
func told(t *testing.T, c *cluster.Cluster) (lines []string) {
	t.Helper()
	for _, n := range c.Nodes() {
		text, err := os.ReadFile(n.Disk(toldFile))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			t.Fatal(err)
		}
		list := slices.Collect(strings.Lines(string(text)))
		if !slices.IsSortedFunc(list, byTime) {
			t.Errorf("%s was told out of order:\n%s", n.Name, text)
		}
		lines = append(lines, list...)
	}
	slices.SortStableFunc(lines, byTime)
	return lines
}

func byTime(a, b string) int {
	a, _, _ = strings.Cut(a, "|")
	b, _, _ = strings.Cut(b, "|")
	return strings.Compare(a, b)
}

// awaitTold waits until the alert agent was told something.
func awaitTold(t *testing.T, c *cluster.Cluster, what ...string) {
	t.Helper()
	end := time.Now().Add(storyMax)
	for missing := what; len(missing) > 0; time.Sleep(10 * time.Millisecond) {
		all := strings.Join(told(t, c), "")
		if missing = slices.DeleteFunc(slices.Clone(missing), func(w string) bool { return strings.Contains(all, w) }); len(missing) > 0 && time.Now().After(end) {
			t.Fatalf("nobody was told of %q:\n%s", missing, all)
		}
	}
}

// An alert agent of Pacemaker hears of everything once, in order, also when the coordinator loses its power while a dozen events wait.
func TestAlertAgents(t *testing.T) {
	if lab.InUserNamespace() {
		t.Skip("needs root: alert agents run as another user")
	}
	c := start(t, cluster.Options{Lab: storyLab(t, 3), Prepare: tellTo})
	conf := shop + `alert told /etc/paceline/tell attributes greeting="it's $(me)" meta timestamp-format="%s.%06N" to ` + toldFile + "\n"
	var names []string
	for i := range 6 {
		names = append(names, fmt.Sprintf("work%d", i))
		conf += "primitive " + names[i] + " ocf:paceline:process params command=sleep args=1000000 meta target-role=Stopped\n"
	}
	must(t, c.Load(t.Context(), conf))
	s := await(t, c, "the shop to open", open)
	must(t, c.Load(t.Context(), strings.ReplaceAll(conf, "Stopped", "Started")))
	awaitTold(t, c, "|work")
	for _, n := range c.Nodes() {
		must(t, write(n, toldFile+".hold", ""))
	}
	first := await(t, c, "an event to be underway on the coordinator", func(s *api.Status) bool {
		_, err := os.Stat(c.Node(s.Node).Disk(toldFile + ".held"))
		return err == nil && cluster.Quiet(s)
	}).Coordinator
	must(t, c.Node(first).Kill())
	for _, n := range c.Nodes() {
		must(t, os.Remove(n.Disk(toldFile+".hold")))
	}
	want := []string{"node|" + first + "||||lost", "fencing|" + first + "||off|"}
	for _, name := range names {
		want = append(want, "|"+name+"|start|0|ok")
	}
	awaitTold(t, c, want...)
	await(t, c, "the cluster to be quiet", func(s *api.Status) bool { return open(s) && cluster.Quiet(s) })
	lines := told(t, c)
	seen := map[string]bool{}
	for _, l := range lines {
		if seen[l] {
			t.Errorf("told twice: %s", l)
		}
		seen[l] = true
	}
	before, err := os.ReadFile(c.Node(first).Disk(toldFile))
	must(t, err)
	if all := strings.Join(lines, ""); strings.Count(string(before), "|work") == len(names) {
		t.Errorf("the coordinator died too late for this test:\n%s", all)
	}
	for _, l := range lines {
		if !strings.HasSuffix(l, "|hacluster|it's $(me)|"+s.Cluster+"\n") {
			t.Errorf("the agent ran as somebody else, with other attributes, or without the cluster's tools: %s", l)
		}
	}
}

// hook writes down what is posted to it.
const hook = `import http.server, json
class Hook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        for a in json.loads(body)["alerts"]:
            with open("/var/log/hook", "a") as f:
                f.write(a["status"] + " " + a["labels"]["alertname"] + " " + a["annotations"]["summary"] + "\n")
        self.send_response(200)
        self.end_headers()
http.server.HTTPServer(("", 8080), Hook).serve_forever()
`

// startReceivers has a mail server of Debian and a webhook answer on the client machine.
func startReceivers(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	client := c.Client()
	must(t, os.WriteFile(client.Disk("/etc/hook.py"), []byte(hook), 0o600))
	for _, line := range []string{
		"aiosmtpd -n -l 0.0.0.0:25 -c aiosmtpd.handlers.Mailbox /var/log/mailbox >/var/log/smtp 2>&1 &",
		"/usr/bin/python3 /etc/hook.py >/var/log/hook.log 2>&1 &",
		"for i in $(seq 300); do (exec 3<>/dev/tcp/127.0.0.1/25 && exec 3<>/dev/tcp/127.0.0.1/8080) 2>/dev/null && exit 0; sleep 0.1; done; cat /var/log/smtp /var/log/hook.log; exit 1",
	} {
		if out, err := client.Exec(t.Context(), "bash", "-c", line); err != nil {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
	}
}

// mails returns the messages that the mail server took, by subject.
func mails(t *testing.T, c *cluster.Cluster) map[string]string {
	t.Helper()
	files, err := filepath.Glob(c.Client().Disk("/var/log/mailbox/new/*"))
	must(t, err)
	out := map[string]string{}
	for _, f := range files {
		text, err := os.ReadFile(f)
		must(t, err)
		m, err := mail.ReadMessage(bytes.NewReader(text))
		must(t, err)
		body, err := io.ReadAll(quotedprintable.NewReader(m.Body))
		must(t, err)
		subject, err := new(mime.WordDecoder).DecodeHeader(m.Header.Get("Subject"))
		must(t, err)
		out[subject+" "+m.Header.Get("Message-Id")] = string(body)
	}
	return out
}

// Debian's sample of an alert agent, a mail server and a webhook hear of a power cut of the coordinator, and of everything once.
func TestAlertsOfAFailover(t *testing.T) {
	const sample = "/usr/share/pacemaker/alerts/alert_file.sh.sample"
	for _, needed := range []string{sample, "/usr/bin/aiosmtpd"} {
		if _, err := os.Stat(needed); err != nil {
			t.Skip("needs pacemaker-cli-utils and python3-aiosmtpd of Debian: ", err)
		}
	}
	c := start(t, cluster.Options{Lab: storyLab(t, 3), Prepare: tellTo})
	startReceivers(t, c)
	must(t, c.Load(t.Context(), shop+`alert script `+sample+` to /var/log/told/sample
alert people mail attributes server=client from=cluster@example.com to ops@example.com
alert program webhook to http://client:8080/alerts
`))
	s := await(t, c, "the shop to open", open)
	for alert, words := range map[string]string{"people": "ops@example.com: delivered in", "program": "client:8080: delivered in", "script": ": delivered in"} {
		if out, err := c.Run(t.Context(), "node2", "alert", "test", alert); err != nil || !strings.Contains(out, words) {
			t.Errorf("alert test %s: %v\n%s", alert, err, out)
		}
	}
	must(t, c.Place(t.Context(), "shop", s.Coordinator))
	await(t, c, "the shop to be where the coordinator is", func(n *api.Status) bool { return open(n) && cluster.Where(n, "ip") == s.Coordinator })
	must(t, c.Node(s.Coordinator).Kill())
	lost, fenced := s.Coordinator+" is lost", s.Coordinator+" was fenced"
	heard := func(what string) (script, people, program int) {
		for _, n := range c.Nodes() {
			text, err := os.ReadFile(n.Disk("/var/log/told/sample"))
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				t.Fatal(err)
			}
			if what == lost {
				script += strings.Count(string(text), s.Coordinator+"' is now 'lost'")
			} else {
				script += strings.Count(string(text), "Operation off of "+s.Coordinator)
			}
		}
		for _, body := range mails(t, c) {
			people += strings.Count(body, what)
		}
		text, err := os.ReadFile(c.Client().Disk("/var/log/hook"))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			t.Fatal(err)
		}
		return script, people, strings.Count(string(text), what)
	}
	await(t, c, "everybody to hear of it", func(*api.Status) bool {
		a, b, d := heard(fenced)
		return a > 0 && b > 0 && d > 0
	})
	await(t, c, "the shop to open elsewhere", open)
	for _, what := range []string{lost, fenced} {
		if a, b, d := heard(what); a != 1 || b != 1 || d != 1 {
			t.Errorf("%q was told %d times to the script, %d times by mail, %d times to the webhook: want once each", what, a, b, d)
		}
	}
	for subject, body := range mails(t, c) {
		t.Logf("%s\n%s", subject, body)
	}
}
