package dns

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"paceline/integration/testrun/suite"
)

// serve is the environment variable that makes this binary a server alone: its address.
const serve = "PACELINE_TEST_DNS"

// serveAlone answers for the scene until it is killed.
func serveAlone(at string) int {
	c, err := readConfig(map[string]string{"zone": "ha.example.com", "records": "www=web", "rate": "0"})
	if err == nil {
		z := newServed("names", c.Origin, &counters{})
		z.zone.Store(makeZone(c.Zone, "names", scene(), nil).pack())
		z.rate.Store(int64(c.rate))
		_, err = open(context.Background(), endpoint{AddrPort: netip.MustParseAddrPort(at)}, z, slog.New(slog.DiscardHandler))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	select {}
}

// rival is a server whose cost is measured. In its files and arguments DIR is a folder and PORT its port.
type rival struct {
	name, from string
	files      map[string]string
	command    []string
	port       int
	process    *exec.Cmd
	rates      []float64 // answers for each second of its processor time
}

const zoneFile = `$ORIGIN ha.example.com.
$TTL 5
@ SOA ns hostmaster 1 3600 600 86400 1
@ NS ns
ns A 127.0.0.1
www A 10.0.0.11
www A 10.0.0.12
www A 10.0.0.13
`

func rivals() []*rival {
	return []*rival{
		{name: "paceline", command: []string{"/proc/self/exe"}},
		{name: "named", from: "Debian: bind9", files: map[string]string{"named.conf": `options { directory "DIR"; pid-file none; session-keyfile none;
listen-on port PORT { 127.0.0.1; }; listen-on-v6 { none; }; recursion no; dnssec-validation no; };
controls { };
zone "ha.example.com" { type primary; file "DIR/zone"; };
`}, command: []string{"named", "-f", "-c", "DIR/named.conf"}},
		{name: "knotd", from: "Debian: knot", files: map[string]string{"knot.conf": `server:
    rundir: DIR
    listen: 127.0.0.1@PORT
database:
    storage: DIR
zone:
  - domain: ha.example.com
    storage: DIR
    file: zone
    zonefile-sync: -1
    journal-content: none
`}, command: []string{"knotd", "-c", "DIR/knot.conf"}},
		{name: "coredns", from: "conda-forge or `go install github.com/coredns/coredns`", files: map[string]string{
			"Corefile": "ha.example.com:PORT {\n bind 127.0.0.1\n loadbalance\n file DIR/zone\n}\n",
		}, command: []string{"coredns", "-conf", "DIR/Corefile", "-quiet"}},
	}
}

func (r *rival) start(t *testing.T, port int) bool {
	t.Helper()
	if _, err := exec.LookPath(r.command[0]); err != nil {
		t.Logf("%s is not installed (%s): it is not measured", r.name, r.from)
		return false
	}
	r.port = port
	dir := t.TempDir()
	fill := strings.NewReplacer("DIR", dir, "PORT", strconv.Itoa(port))
	for name, text := range r.files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(fill.Replace(text)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(filepath.Join(dir, "zone"), []byte(zoneFile), 0o600); err != nil {
		t.Fatal(err)
	}
	var args []string
	for _, a := range r.command[1:] {
		args = append(args, fill.Replace(a))
	}
	r.process = exec.CommandContext(t.Context(), r.command[0], args...)
	r.process.Env = append(os.Environ(), fmt.Sprintf("%s=127.0.0.1:%d", serve, port))
	if err := r.process.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.process.Process.Kill(); _ = r.process.Wait() })
	return true
}

// spent is the processor time of a server, by the scheduler's books.
func (r *rival) spent() time.Duration {
	sum := time.Duration(0)
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", r.process.Process.Pid))
	for _, f := range files {
		if text, err := os.ReadFile(f); err == nil {
			ns, _, _ := strings.Cut(string(text), " ")
			n, _ := strconv.Atoi(ns)
			sum += time.Duration(n)
		}
	}
	return sum
}

var completed = regexp.MustCompile(`Queries completed:\s+(\d+) \(([\d.]+)%\)`)

// measure asks for a second, and notes the rate.
func (r *rival) measure(t *testing.T, questions string) {
	t.Helper()
	before := r.spent()
	out, err := exec.CommandContext(t.Context(), "dnsperf", "-s", "127.0.0.1", "-p", strconv.Itoa(r.port), "-d", questions, "-c", "4", "-q", "64", "-l", "1", "-e").CombinedOutput()
	m := completed.FindSubmatch(out)
	if err != nil || m == nil || !strings.Contains(string(out), "NOERROR") {
		t.Fatalf("%s: %v\n%s", r.name, err, out)
	}
	n, _ := strconv.Atoi(string(m[1]))
	r.rates = append(r.rates, float64(n)/(r.spent()-before).Seconds())
}

// What an answer costs beside servers of names that others use: answers for each second of processor time, in one run, round by round.
func TestCost(t *testing.T) {
	suite.Need(t, "bench-dns")
	rounds := suite.Count(t, "bench-dns", 0)
	if _, err := exec.LookPath("dnsperf"); err != nil {
		t.Skip("needs dnsperf (Debian: apt-get install dnsperf)")
	}
	questions := filepath.Join(t.TempDir(), "questions")
	if err := os.WriteFile(questions, []byte("www.ha.example.com A\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	var all []*rival
	for i, r := range rivals() {
		if r.start(t, 5300+i) {
			all = append(all, r)
		}
	}
	time.Sleep(2 * time.Second) // for the servers
	for range rounds {
		for _, r := range all {
			r.measure(t, questions)
		}
	}
	load, _ := os.ReadFile("/proc/loadavg")
	t.Logf("medians of %d rounds; load average %s", rounds, strings.Fields(string(load))[0])
	for _, r := range all {
		line := fmt.Sprintf("%-10s %8.0f answers/CPU s", r.name, median(r.rates))
		for _, other := range all {
			if other != r {
				var ratios []float64
				for i := range r.rates {
					ratios = append(ratios, r.rates[i]/other.rates[i])
				}
				line += fmt.Sprintf(", %.2f x %s", median(ratios), other.name)
			}
		}
		t.Log(line)
	}
}

func median[T cmp.Ordered](list []T) T {
	list = slices.Sorted(slices.Values(list))
	return list[len(list)/2]
}
