package operator

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/mail"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
)

const (
	samples = "/usr/share/pacemaker/alerts/"
	mibs    = "/usr/share/snmp/mibs:/etc/names"
	// holdFile is where, on the client machine, a file keeps the mail server's guests waiting; heldFile is its word that one does.
	holdFile, heldFile = "/var/tmp/hold", "/var/tmp/held"
)

// patient is the mail server.
const patient = `import asyncio, os
from aiosmtpd import handlers
class Mailbox(handlers.Mailbox):
    async def handle_MAIL(self, server, session, envelope, address, options):
        while os.path.exists("` + holdFile + `"):
            open("` + heldFile + `", "w").close()
            await asyncio.sleep(0.02)
        envelope.mail_from = address
        return "250 OK"
`

// names are what the sample for SNMP uses of the standard's modules, which Debian does not have.
const names = `SNMPv2-SMI DEFINITIONS ::= BEGIN
mib-2 OBJECT IDENTIFIER ::= { iso 3 6 1 2 1 }
enterprises OBJECT IDENTIFIER ::= { iso 3 6 1 4 1 }
END
SNMPv2-TC DEFINITIONS ::= BEGIN
DateAndTime ::= TEXTUAL-CONVENTION DISPLAY-HINT "2d-1d-1d,1d:1d:1d.1d,1a1d:1d" STATUS current DESCRIPTION "" SYNTAX OCTET STRING (SIZE (8 | 11))
END
SNMP-FRAMEWORK-MIB DEFINITIONS ::= BEGIN
SnmpAdminString ::= TEXTUAL-CONVENTION DISPLAY-HINT "255t" STATUS current DESCRIPTION "" SYNTAX OCTET STRING (SIZE (0..255))
END
INET-ADDRESS-MIB DEFINITIONS ::= BEGIN
END
HOST-RESOURCES-MIB DEFINITIONS ::= BEGIN
IMPORTS mib-2 FROM SNMPv2-SMI DateAndTime FROM SNMPv2-TC;
hrSystemDate OBJECT-TYPE SYNTAX DateAndTime MAX-ACCESS read-write STATUS current DESCRIPTION "" ::= { mib-2 25 1 2 }
END
`

// write puts a file on a machine's disk, for everybody there to read.
func write(n *lab.Node, path, text string) error {
	file := n.Disk(path)
	return errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text), 0o644), os.Chmod(file, 0o644)) //nolint:gosec // nothing is secret in a lab
}

// prepareSamples gives every node what the samples need: names for SNMP, and a way out for mail.
func prepareSamples(l *lab.Lab) error {
	var errs []error
	for _, n := range l.Nodes() {
		errs = append(errs, write(n, "/etc/names/standard.txt", names), write(n, "/etc/ssmtp/ssmtp.conf", "mailhub=client\nFromLineOverride=YES\n"))
	}
	return errors.Join(errs...)
}

// startPatient has a mail server and a receiver of traps answer on the client machine.
func startPatient(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	client := c.Client()
	must(t, errors.Join(write(client.Node, "/etc/names/standard.txt", names), write(client.Node, "/etc/patient.py", patient), write(client.Node, "/etc/trapd", "disableAuthorization yes\n")))
	for _, line := range []string{
		"PYTHONPATH=/etc aiosmtpd -n -l 0.0.0.0:25 -c patient.Mailbox /var/log/mailbox >/var/log/smtp 2>&1 &",
		`snmptrapd -f -n -C -c /etc/trapd -M ` + mibs + ` -m PACEMAKER-MIB -Osq -F '%v\n' -Lf /var/log/traps 0.0.0.0:162 >/var/log/trapd 2>&1 &`,
		"for i in $(seq 300); do (exec 3<>/dev/tcp/127.0.0.1/25) 2>/dev/null && grep -qi :00A2 /proc/net/udp && exit 0; sleep 0.1; done; cat /var/log/smtp /var/log/trapd; exit 1",
	} {
		if out, err := client.Exec(t.Context(), "bash", "-c", line); err != nil {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
	}
}

// arrived returns the subjects of mails, and the values of traps.
func arrived(t *testing.T, c *cluster.Cluster) (mails, traps []string) {
	t.Helper()
	files, err := filepath.Glob(c.Client().Disk("/var/log/mailbox/new/*"))
	must(t, err)
	for _, f := range files {
		text, err := os.ReadFile(f)
		must(t, err)
		m, err := mail.ReadMessage(bytes.NewReader(text))
		must(t, err)
		mails = append(mails, m.Header.Get("Subject"))
	}
	slices.Sort(mails)
	text, err := os.ReadFile(c.Client().Disk("/var/log/traps"))
	must(t, err)
	for line := range strings.Lines(string(text)) {
		if !strings.Contains(line, "pacemakerNotificationTrap") {
			continue
		}
		trap := ""
		for variable := range strings.SplitSeq(strings.TrimSpace(line), "\t") {
			_, value, _ := strings.Cut(variable, " ")
			trap += value + "|"
		}
		traps = append(traps, trap)
	}
	return mails, traps
}

// waiting counts the events that wait for an alert as far as a node has it on disk; -1 if it has nothing there.
func waiting(t *testing.T, n *lab.Node, alert string) (count int) {
	t.Helper()
	text, err := os.ReadFile(n.Disk("/var/lib/paceline/alerts.json"))
	if errors.Is(err, fs.ErrNotExist) {
		return -1
	}
	must(t, err)
	var s struct{ Waiting []struct{ For []string } }
	must(t, json.Unmarshal(text, &s))
	for _, e := range s.Waiting {
		if slices.ContainsFunc(e.For, func(key string) bool { return strings.HasPrefix(key, alert+"/") }) {
			count++
		}
	}
	return count
}

// Debian's samples for mail and SNMP tell each event once, also when the coordinator loses its power while the mail server keeps it waiting.
func TestSamplesOfAlertAgents(t *testing.T) {
	for _, needed := range []string{samples + "alert_smtp.sh.sample", "/usr/sbin/ssmtp", "/usr/bin/aiosmtpd", "/usr/bin/snmptrap", "/usr/sbin/snmptrapd"} {
		if _, err := os.Stat(needed); err != nil {
			t.Skip("needs pacemaker-cli-utils, ssmtp, python3-aiosmtpd, snmp and snmptrapd of Debian: ", err)
		}
	}
	c := start(t, cluster.Options{Lab: storyLab(t, 3), Prepare: prepareSamples})
	startPatient(t, c)
	conf := shop + `alert post ` + samples + `alert_smtp.sh.sample attributes email_sender=cluster@example.com to ops@example.com
alert traps ` + samples + `alert_snmp.sh.sample attributes MIBDIRS=` + mibs + ` to client
primitive work ocf:paceline:process params command=sleep args=1000000 meta target-role=Stopped
clone works work
`
	until := func(what string, satisfied func() bool) {
		t.Helper()
		for end := time.Now().Add(2 * storyMax); !satisfied(); time.Sleep(20 * time.Millisecond) {
			if time.Now().After(end) {
				mails, traps := arrived(t, c)
				t.Fatalf("wait for %s: in vain; there are the mails\n%s\nand the traps\n%s", what, strings.Join(mails, "\n"), strings.Join(traps, "\n"))
			}
		}
	}
	everywhere := func(mails, traps int) func() bool {
		return func() bool {
			return !slices.ContainsFunc(c.Nodes(), func(n *lab.Node) bool {
				return n.On() && (waiting(t, n, "post") != mails || waiting(t, n, "traps") != traps)
			})
		}
	}
	must(t, c.Load(t.Context(), conf))
	await(t, c, "the shop to open", open)
	until("the samples to tell of the shop", everywhere(0, 0))

	// Three events wait while the mail server keeps the first of them from being told. The traps are out, and every node knows that.
	must(t, write(c.Client().Node, holdFile, ""))
	must(t, c.Load(t.Context(), strings.ReplaceAll(conf, "Stopped", "Started")))
	until("the mail server to keep somebody waiting", func() bool {
		_, err := os.Stat(c.Client().Disk(heldFile))
		return err == nil
	})
	until("the nodes to know what waits", everywhere(3, 0))
	s := await(t, c, "the current coordinator", open)
	must(t, c.Node(s.Coordinator).Kill())
	must(t, os.Remove(c.Client().Disk(holdFile)))

	await(t, c, "the shop to open elsewhere", func(n *api.Status) bool { return open(n) && n.Coordinator != s.Coordinator })
	until("the samples to tell of the failover", func() bool {
		_, traps := arrived(t, c)
		return strings.Contains(strings.Join(traps, "\n"), "Operation off of "+s.Coordinator) && everywhere(0, 0)()
	})
	mails, traps := arrived(t, c)
	want := [][2]string{
		{"Node '" + s.Coordinator + "' is now 'lost'", fmt.Sprintf(`|"%s"|"n/a"|"n/a"|"lost"|`, s.Coordinator)},
		{"Operation off of " + s.Coordinator, "Operation off of " + s.Coordinator},
	}
	for _, n := range c.Nodes() {
		want = append(want, [2]string{"'start' for 'work' on '" + n.Name + "': ok", fmt.Sprintf(`|"%s"|"work"|"start"|"ok"|`, n.Name)})
	}
	for _, w := range want {
		if a, b := strings.Count(strings.Join(mails, "\n"), w[0]), strings.Count(strings.Join(traps, "\n"), w[1]); a != 1 || b != 1 {
			t.Errorf("%q was told by %d mails and %d traps, want one each", w[0], a, b)
		}
	}
	if len(slices.Compact(slices.Clone(mails))) != len(mails) {
		t.Error("a mail came twice")
	}
	// Of monitors the sample for SNMP tells failures alone.
	if others := slices.DeleteFunc(slices.Clone(mails), func(m string) bool { return strings.Contains(m, "'monitor") }); len(others) != len(traps) {
		t.Errorf("there are %d mails of other things than monitors, and %d traps", len(others), len(traps))
	}
	if t.Failed() {
		t.Logf("mails:\n%s\ntraps:\n%s", strings.Join(mails, "\n"), strings.Join(traps, "\n"))
	}
}
