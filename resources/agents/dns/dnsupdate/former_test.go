package dnsupdate

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"paceline/resources"
	"paceline/resources/cluster"
	"paceline/resources/cluster/clustertest"
	"paceline/resources/nstest"
)

// testHost keeps private attributes in a folder for each node. Without dir it keeps none.
type testHost struct {
	*cluster.Board
	clustertest.Unimplemented
	dir, node string
}

func (h testHost) Configured(_ context.Context, resource string, _ uint64) (bool, error) {
	s, _ := h.Now()
	_, found := s.Find(resource)
	return found, nil
}

func (h testHost) SetPrivate(_ context.Context, node, name, value string) error {
	if h.dir == "" {
		return nil
	}
	return os.WriteFile(filepath.Join(h.dir, node, name), []byte(value), 0o600)
}

func (h testHost) Private(_ context.Context, name string) (values []string, _ error) {
	if h.dir == "" {
		return nil, nil
	}
	for _, nodes := range []string{h.node, "*"} {
		files, _ := filepath.Glob(filepath.Join(h.dir, nodes, name))
		for _, file := range files {
			if b, err := os.ReadFile(file); err == nil {
				values = append(values, string(b))
			}
		}
		if len(values) > 0 {
			break
		}
	}
	return values, nil
}

// cast are nodes on which one resource may run.
type cast struct {
	*testing.T
	memory  string
	board   cluster.Board
	params  map[string]string
	serving []bool // web, by node
	deleted bool   // the resource is not configured any more
}

func newCast(t *testing.T, params map[string]string, nodes ...string) *cast {
	t.Helper()
	c := &cast{T: t, memory: t.TempDir(), params: params, serving: []bool{true, false}}
	for _, n := range nodes {
		c.boot(n)
	}
	c.heard(true, true)
	return c
}

// boot gives a node a memory, without anything in it.
func (c *cast) boot(node string) {
	c.Helper()
	dir := filepath.Join(c.memory, node)
	if err := os.RemoveAll(dir); err != nil {
		c.Fatal(err)
	}
	if err := os.Mkdir(dir, 0o755); err != nil {
		c.Fatal(err)
	}
}

// heard says which nodes are heard.
func (c *cast) heard(heard ...bool) {
	s := scene(c.serving...)
	for i, h := range heard {
		s.Nodes[i].Heard = h
		if !h {
			s.Nodes[i].State = "offline"
		}
	}
	if !c.deleted {
		s.Resources = append(s.Resources, cluster.Resource{Name: "push"})
	}
	s.Instances = append(s.Instances, cluster.Instance{Resource: "push", Node: "node1", Role: "Started", Ending: true})
	c.board.Set(s)
}

func (c *cast) node(name string) *Runner {
	r := New(cluster.Config{RunDir: c.TempDir(), Host: testHost{Board: &c.board, dir: c.memory, node: name}})
	c.Cleanup(r.Close)
	return r
}

func (c *cast) run(r *Runner, operation string, want resources.ExitCode, reason string) {
	c.Helper()
	ctx, cancel := context.WithTimeout(c.Context(), 20*time.Second)
	defer cancel()
	res := r.Run(ctx, resources.Request{Agent: Agent, Resource: "push", Node: "node1", Operation: operation, Timeout: 20 * time.Second, Revision: 1, Params: maps.Clone(c.params)})
	if res.Code != want || !strings.Contains(res.Reason, reason) {
		c.Fatalf("%s: got %+v, want %d %q", operation, res, want, reason)
	}
}

// has looks what a server has for www.
func (c *cast) has(port, want string) {
	c.Helper()
	at := rrsetKey{"www.example.com.", dns.TypeA}
	for end := time.Now().Add(time.Minute); ; time.Sleep(5 * time.Millisecond) {
		got, err := newClient(c.T, port).read(c.Context(), []rrsetKey{at})
		if text := fmt.Sprint(got[at].data); err == nil && text == want {
			return
		} else if time.Now().After(end) {
			c.Fatalf("the server at port %s has %s, want %s; %v", port, text, want, err)
		}
	}
}

func params(port string) map[string]string {
	return map[string]string{"server": "127.0.0.1:" + port, "zone": "example.com", "records": "www=web", "key": "paceline", "secret": secret}
}

// When the server is another one the names are put there, and then taken out of the old one: by the node that kept them, or by one that was told
// where they are. A server that does not answer is told, until the resource is started anew.
func TestAnotherServer(t *testing.T) {
	nstest.Need(t)
	startServer(t, programs[0])
	startServer(t, programs[1])
	c := newCast(t, params("5310"), "node1", "node2")
	one, two := c.node("node1"), c.node("node2")
	c.run(one, resources.Start, resources.OK, "")
	c.run(one, resources.Monitor, resources.OK, "")
	c.has("5310", "[10.0.0.11]")
	c.run(one, resources.Stop, resources.OK, "")
	c.has("5310", "[10.0.0.11]")

	c.params = params("5311")
	c.run(one, resources.Start, resources.OK, "")
	c.run(one, resources.Monitor, resources.OK, "")
	c.has("5311", "[10.0.0.11]")
	c.has("5310", "[]")
	c.run(one, resources.Stop, resources.OK, "")

	c.params = params("5310")
	c.run(two, resources.Start, resources.OK, "")
	c.run(two, resources.Monitor, resources.OK, "")
	c.has("5310", "[10.0.0.11]")
	c.has("5311", "[]")
	c.run(two, resources.Stop, resources.OK, "")

	gone := register{host: one.host, resource: "push"}
	if err := gone.share(t.Context(), gone.placeName(), placeOf(params("9")), []string{"node1"}); err != nil {
		t.Fatal(err)
	}
	c.run(one, resources.Start, resources.OK, "")
	for _, next := one.loops.Get("push").state(); ; _, next = one.loops.Get("push").state() {
		if why, _ := one.loops.Get("push").state(); why != "" {
			break
		}
		<-next
	}
	c.run(one, resources.Monitor, resources.Degraded, "www.example.com may still exist on the previous server 127.0.0.1:9: nothing is listening on TCP at 127.0.0.1:9")
	c.run(one, resources.Stop, resources.OK, "")
	c.run(one, resources.Start, resources.OK, "")
	c.run(one, resources.Monitor, resources.OK, "")
	c.has("5310", "[10.0.0.11]")

	c.deleted = true
	c.heard(true, true)
	c.run(one, resources.Stop, resources.OK, "")
	c.has("5310", "[]")
	if known := two.registerOf("push").recall(t.Context()); len(known.place) > 0 {
		t.Errorf("of a deleted resource the nodes remember %v", known.place)
	}
}

// A server that has got another name, or another address, keeps the names.
func TestTheSameServer(t *testing.T) {
	nstest.Need(t)
	startServer(t, programs[0])
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() { // the other address
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer in.Close()
				if out, err := net.Dial("tcp", "127.0.0.1:5310"); err == nil {
					go func() { _, _ = io.Copy(out, in); out.Close() }()
					_, _ = io.Copy(in, out)
				}
			}()
		}
	}()
	c := newCast(t, params("5310"), "node1")
	r := c.node("node1")
	_, port, _ := net.SplitHostPort(l.Addr().String())
	for _, server := range []string{"127.0.0.1:5310", "127.0.0.1:" + port, "localhost:5310"} {
		c.params["server"] = server
		c.run(r, resources.Start, resources.OK, "")
		c.run(r, resources.Monitor, resources.OK, "")
		c.has("5310", "[10.0.0.11]")
		c.run(r, resources.Stop, resources.OK, "")
	}
}

// A node that joins after an external change learns that the record is not paceline's, although it points to the cluster.
func TestJoiningNodeLearnsExternalRecords(t *testing.T) {
	nstest.Need(t)
	startServer(t, programs[0])
	c := newCast(t, params("5310"), "node1", "node2")
	c.serving = []bool{true, true, true}
	c.heard(true, true, false)
	one := c.node("node1")
	c.run(one, resources.Start, resources.OK, "")
	c.run(one, resources.Monitor, resources.OK, "")
	m, err := message("example.com.", []change{{rrsetKey{"www.example.com.", dns.TypeA}, records{5, []string{"10.0.0.11", "10.0.0.12"}}, records{5, []string{"10.0.0.11"}}}})
	if err != nil {
		t.Fatal(err)
	}
	if changed, err := newClient(t, "5310").update(t.Context(), m); changed || err != nil {
		t.Fatal(changed, err)
	}
	const why = "www.example.com was set to 10.0.0.11 outside the cluster, but should be 10.0.0."
	c.run(one, resources.Monitor, resources.Degraded, why)

	c.boot("node3")
	c.heard(true, true, true)
	c.run(one, resources.Monitor, resources.Degraded, why)
	one.Close()
	for _, n := range []string{"node1", "node2"} { // they lose their power
		if err := os.RemoveAll(filepath.Join(c.memory, n)); err != nil {
			t.Fatal(err)
		}
	}
	c.heard(false, false, true)
	three := c.node("node3")
	c.run(three, resources.Start, resources.OK, "")
	c.run(three, resources.Monitor, resources.Degraded, why)
	c.has("5310", "[10.0.0.11]")
}
