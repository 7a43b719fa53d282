package dataplane

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/vishvananda/netlink"

	"paceline/integration/testrun/suite"
	"paceline/resources/agents/balancer/pool"
	"paceline/resources/nstest"
)

// bench is a farm of three nginx, and several ways to it that are measured in turn.
type bench struct {
	t      *testing.T
	dir    string
	client *nstest.Host
	pids   []int // of servers and proxies
}

// spawn starts a program on a host for as long as the test runs.
func (b *bench) spawn(h *nstest.Host, name string, args ...string) {
	b.t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		b.t.Skipf("needs %s (Debian: haproxy, libnginx-mod-stream, wrk): %v", name, err)
	}
	cmd := exec.Command(path, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Stderr = os.Stderr
	h.In(b.t, cmd.Start)
	b.t.Cleanup(func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL); _ = cmd.Wait() })
	b.pids = append(b.pids, cmd.Process.Pid)
}

func (b *bench) write(name, text string) string {
	path := filepath.Join(b.dir, name)
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		b.t.Fatal(err)
	}
	return path
}

// spent is the processor time of all servers and proxies with their children, by the scheduler's books.
func (b *bench) spent() time.Duration {
	sum := time.Duration(0)
	files, _ := filepath.Glob("/proc/[0-9]*/task/*/schedstat")
	for _, f := range files {
		pid, _, _ := strings.Cut(strings.TrimPrefix(f, "/proc/"), "/")
		group, err := syscall.Getpgid(atoi(pid))
		if err != nil || !slices.Contains(b.pids, group) {
			continue
		}
		if text, err := os.ReadFile(f); err == nil {
			ns, _, _ := strings.Cut(string(text), " ")
			sum += time.Duration(atoi(ns))
		}
	}
	return sum
}

func atoi(s string) int { n, _ := strconv.Atoi(s); return n }

var (
	wrkCount = regexp.MustCompile(`(\d+) requests in [^,]*, ([\d.]+)([KMG]?)B read`)
	wrkHalf  = regexp.MustCompile(`50%\s+([\d.]+)(us|ms|s)`)
)

// load calls a way for a second, and returns requests, bytes, the median latency, and the processor time of everybody.
func (b *bench) load(args ...string) (requests int, bytes float64, latency, cpu time.Duration) {
	b.t.Helper()
	before := b.spent()
	cmd := exec.Command("wrk", append([]string{"-t1", "-d1s", "--latency"}, args...)...)
	var out []byte
	b.client.In(b.t, func() (err error) { out, err = cmd.CombinedOutput(); return err })
	m, half := wrkCount.FindStringSubmatch(string(out)), wrkHalf.FindStringSubmatch(string(out))
	if m == nil || half == nil || strings.Contains(string(out), "Non-2xx") || m[2] == "0.00" {
		b.t.Fatalf("wrk %v: %s", args, out)
	}
	bytes, _ = strconv.ParseFloat(m[2], 64)
	bytes *= map[string]float64{"": 1, "K": 1 << 10, "M": 1 << 20, "G": 1 << 30}[m[3]]
	latency, _ = time.ParseDuration(half[1] + half[2])
	return atoi(m[1]), bytes, latency, b.spent() - before + cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
}

func median[T cmp.Ordered](list []T) T {
	slices.Sort(list)
	return list[len(list)/2]
}

// What it costs to spread connections, beside HAProxy and nginx: processor time of clients, servers and balancers together, in the same run.
func TestCost(t *testing.T) {
	suite.Need(t, "bench-balancer")
	rounds := suite.Count(t, "bench-balancer", 0)
	f := newFarm(t, 4, map[string]string{"ip": "10.66.0.100", "ports": "80"})
	b := &bench{t: t, dir: t.TempDir(), client: f.client}
	if err := os.Chmod(b.dir, 0o755); err != nil {
		t.Fatal(err)
	}
	b.write("big", strings.Repeat("x", 32<<20))
	const common = "user root; daemon off; error_log stderr crit; pid %s/%s.pid; worker_processes 1; worker_rlimit_nofile 20000; events { worker_connections 8000; }\n"
	var servers, lines []string
	for i, h := range f.hosts[:3] {
		name := fmt.Sprint("server", i)
		b.spawn(h, "nginx", "-p", b.dir, "-e", "stderr", "-c", b.write(name, fmt.Sprintf(common, b.dir, name)+fmt.Sprintf(
			`http { access_log off; sendfile on; keepalive_requests 100000000; client_body_temp_path %[1]s/a; proxy_temp_path %[1]s/b; fastcgi_temp_path %[1]s/c;
uwsgi_temp_path %[1]s/d; scgi_temp_path %[1]s/e; server { listen 8000 backlog=4096; root %[1]s; location = / { return 200 ok; } } }`, b.dir)))
		servers = append(servers, fmt.Sprintf("server %s:8000;", h.IP))
		lines = append(lines, fmt.Sprintf("server s%d %s:8000", i, h.IP))
	}
	front := f.hosts[3]
	b.spawn(front, "haproxy", "-db", "-f", b.write("haproxy.cfg", "global\n maxconn 4000\ndefaults\n mode tcp\n timeout connect 1s\n timeout client 1m\n timeout server 1m\n option splice-auto\n"+
		"listen web\n bind :8001\n "+strings.Join(lines, "\n ")+"\n"))
	b.spawn(front, "nginx", "-p", b.dir, "-e", "stderr", "-c", b.write("stream", "load_module /usr/lib/nginx/modules/ngx_stream_module.so;\n"+fmt.Sprintf(common, b.dir, "stream")+
		"stream { upstream u { "+strings.Join(servers, " ")+" } server { listen 8002 backlog=4096; proxy_pass u; } }"))
	ways := []string{"none", "balancer", "balancer, way=nat", "HAProxy", "nginx stream"}
	at := map[string]string{"none": f.hosts[0].IP.String() + ":8000", "HAProxy": front.IP.String() + ":8001", "nginx stream": front.IP.String() + ":8002"}
	forward(t, front)
	for i, way := range []string{"direct", "nat"} {
		address := fmt.Sprintf("10.66.0.20%d", i)
		s, err := pool.ReadService(map[string]string{"ip": address, "ports": "80:8000", "way": way})
		if err != nil {
			t.Fatal(err)
		}
		members := f.members(100, 100, 100)
		for j, h := range f.hosts[:3] {
			h.In(t, func() error {
				l, err := netlink.LinkByName("eth0")
				if err != nil || s.NAT {
					return err
				}
				return f.kernels[j].SetMember(Member{Balancer: way, Service: s, Link: l.Attrs().Index, Self: members[j].Address})
			})
		}
		front.In(t, func() error {
			l, err := netlink.LinkByName("eth0")
			if err != nil {
				return err
			}
			if err := f.kernels[3].SetHolder(Holder{Balancer: way, Service: s, Link: l.Attrs().Index, Members: members}); err != nil {
				return err
			}
			return netlink.AddrAdd(l, &netlink.Addr{IPNet: &net.IPNet{IP: net.ParseIP(address), Mask: net.CIDRMask(32, 32)}})
		})
		at[ways[1+i]] = netip.AddrPortFrom(s.Address, 80).String()
	}
	time.Sleep(time.Second) // for the servers
	type costs struct{ request, connection, gigabyte, latency []float64 }
	got := map[string]*costs{}
	for range rounds {
		for _, way := range ways {
			c := cmp.Or(got[way], &costs{})
			got[way] = c
			url := "http://" + at[way] + "/"
			n, _, _, cpu := b.load("-c50", url)
			c.request = append(c.request, float64(cpu.Microseconds())/float64(n))
			n, _, _, cpu = b.load("-c50", "-H", "Connection: close", url)
			c.connection = append(c.connection, float64(cpu.Microseconds())/float64(n))
			_, bytes, _, cpu := b.load("-c2", url+"big")
			c.gigabyte = append(c.gigabyte, cpu.Seconds()/bytes*1e9)
			_, _, latency, _ := b.load("-c1", url)
			c.latency = append(c.latency, float64(latency.Microseconds()))
		}
	}
	load, _ := os.ReadFile("/proc/loadavg")
	none := got["none"]
	base := costs{[]float64{median(none.request)}, []float64{median(none.connection)}, []float64{median(none.gigabyte)}, nil}
	t.Logf("medians of %d rounds, of latency the best, since other work on the machine delays; load average %s", rounds, strings.Fields(string(load))[0])
	t.Logf("%-18s %14s %14s %14s %12s", "way", "us/request", "us/connection", "s/GB", "latency, us")
	for _, way := range ways {
		c := got[way]
		r, n, g := median(c.request), median(c.connection), median(c.gigabyte)
		t.Logf("%-18s %6.0f (%.2f x) %6.0f (%.2f x) %6.2f (%.2f x) %12.0f", way, r, r/base.request[0], n, n/base.connection[0], g, g/base.gigabyte[0], slices.Min(c.latency))
	}
}
