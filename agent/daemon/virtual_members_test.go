package daemon

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/network/peer"
)

// call makes a request on a node, with an access token or as a local user, and returns the HTTP status and the body.
func (n *wholeNode) call(who, route string) (int, string) {
	method, path, _ := strings.Cut(route, " ")
	r, reply, s := httptest.NewRequest(method, path, nil), httptest.NewRecorder(), n.daemon().server
	if _, err := peer.ParseAccessToken(who); err == nil {
		r.Header.Set("Authorization", "Bearer "+who)
		s.WebHandler().ServeHTTP(reply, r)
	} else {
		r.Header.Set("Paceline-User", who)
		r.Header.Set("Paceline-Caller", fmt.Sprintf(`{"name":%q,"super":%t}`, who, who == "root"))
		r.Header.Set("Paceline-Forwarded", n.name)
		s.PeerHandler().ServeHTTP(reply, r)
	}
	return reply.Code, reply.Body.String()
}

func (w *whole) accessToken(id string) string {
	expires := time.Now().Add(time.Hour)
	text, hash, err := member{w.coordinator().current()}.IssueAccess(context.Background(), expires)
	token := &cib.AccessToken{ID: id, User: id, Scope: "write", Hash: hash, Expires: expires.Unix()}
	if err != nil || !w.apply("create a token", cib.Change{SetAccess: &cib.SetAccess{ID: id, Token: token}}) {
		w.violate("no token: %v", err)
	}
	return text
}

// expectCurrentAnswers revokes the token with the ID "early", and checks that every running node refuses it.
func (w *whole) expectCurrentAnswers(token string) {
	w.apply("revoke", cib.Change{SetAccess: &cib.SetAccess{ID: "early"}})
	time.Sleep(time.Second)
	for _, n := range w.nodes {
		if n.daemon() == nil || n.daemon().current() == nil {
			continue
		}
		if code, body := n.call(token, "GET /v1/configuration/here"); code != 403 {
			w.violate("%s answers a revoked token with %d: %.200s", n.name, code, body)
		}
	}
}

func TestAccessRulesOnEveryKindOfMember(t *testing.T) {
	routes := [...]string{"GET /v1/configuration/here", "GET /v1/audit/here", "POST /v1/cluster/token"}
	for _, kind := range []string{"voter", "non-voter", "former voter"} {
		t.Run(kind, func(t *testing.T) {
			tell(t, 4, 1, func(w *whole) {
				w.expectFencing()
				revoked := w.accessToken("revoked")
				time.Sleep(10 * time.Second)
				votes := func(n *wholeNode) bool { return slices.Contains(w.votersOf(), n.name) }
				n := w.nodes[slices.IndexFunc(w.nodes, func(n *wholeNode) bool { return n.daemon() != w.coordinator() && votes(n) != (kind == "non-voter") })]
				if kind == "former voter" {
					w.kill(n)
					time.Sleep(20 * time.Second)
					n.on()
					if w.settle(time.Minute, false, "rejoin"); votes(n) {
						w.violate("%s has kept its vote", n.name)
					}
				}
				conf := w.coordinator().current().State().Configuration
				conf.ACLs = cib.ACLs{
					Targets: []cib.ACLTarget{{ID: "carol", Roles: []string{"viewer"}}},
					Roles:   []cib.ACLRole{{ID: "viewer", Permissions: []cib.ACLPermission{{ID: "all", Kind: "read", XPath: "/cib"}}}},
				}
				w.apply("add a role", cib.Change{Configure: &cib.Configure{Configuration: conf}})
				w.setClusterOption("enable-acl", "true")
				w.setClusterOption("maintenance-mode", "true")
				valid := w.accessToken("valid")
				w.apply("revoke", cib.Change{SetAccess: &cib.SetAccess{ID: "revoked"}})
				time.Sleep(2 * time.Second)
				expect := func(when, name, who string, want [3]int) {
					for i, route := range routes {
						if got, body := n.call(who, route); got != want[i] || when == "connected" && i == 0 && got == 200 && !strings.Contains(body, "carol") {
							w.violate("%s, %s by %s: %d, want %d: %.200s", when, route, name, got, want[i], body)
						}
					}
				}
				expect("connected", "root", "root", [3]int{200, 200, 200})
				expect("connected", "a viewer", "carol", [3]int{200, 200, 403})
				expect("connected", "a user without a role", "dave", [3]int{403, 403, 403})
				expect("connected", "a token", valid, [3]int{200, 200, 403})
				expect("connected", "a revoked token", revoked, [3]int{403, 403, 403})

				w.network(0, "both", true, n)
				time.Sleep(20 * time.Second)
				want := [3]int{503, 503, 503}
				if kind == "voter" {
					want[0] = 200
				} else {
					expect("partitioned", "a revoked token", revoked, want)
				}
				expect("partitioned", "root", "root", [3]int{200, 200, 200})
				if _, body := n.call("root", routes[0]); kind != "non-voter" && !strings.Contains(body, "carol") {
					w.violate("the partitioned node has gone back to an older configuration: %.200s", body)
				}
				expect("partitioned", "a viewer", "carol", want)
				expect("partitioned", "a token", valid, want)
			})
		})
	}
}

// limitWatchdogs configures the watchdog device with a host list.
func (w *whole) limitWatchdogs(hosts string) {
	conf := w.coordinator().current().State().Configuration
	conf.Resources = append(slices.DeleteFunc(slices.Clone(conf.Resources), func(r *cib.Resource) bool { return r.ID == "watchdog" }), &cib.Resource{
		ID: "watchdog", Kind: cib.KindPrimitive, Agent: cib.Agent{Class: "stonith", Type: "watchdog"},
		Params: []cib.NVSet{{ID: "watchdog-params", Pairs: []cib.NVPair{{ID: "watchdog-hosts", Name: "pcmk_host_list", Value: hosts}}}},
	})
	w.apply("list the hosts", cib.Change{Configure: &cib.Configure{Configuration: conf}})
}

func TestSelfFencingFollowsTheOptions(t *testing.T) {
	for _, c := range []struct {
		options string
		resets  int
	}{
		{"network-maintenance=false", 3},
		{"stonith-watchdog-timeout=0", 0},
		{"stonith-watchdog-timeout=1s", 3},
		{"hosts=n2", 1},
		{"hosts=n2 hosts=n1,n3", 2},
		{"network-maintenance=true no-quorum-policy=suicide", 0},
		{"network-maintenance=true network-maintenance=false", 3},
	} {
		t.Run(c.options, func(t *testing.T) {
			tell(t, 3, 1, func(w *whole) {
				machines := &atlas{t: t, watchdogs: true}
				for _, n := range w.nodes {
					machines.equip(n)
					n.reloadNow(0)
					time.Sleep(5 * time.Second)
				}
				w.setClusterOption("stonith-watchdog-timeout", "-1")
				w.setClusterOption("maintenance-mode", "true")
				time.Sleep(2 * time.Second)
				for option := range strings.FieldsSeq(c.options) {
					name, value, _ := strings.Cut(option, "=")
					if name == "hosts" {
						w.limitWatchdogs(value)
					} else {
						w.setClusterOption(name, value)
					}
				}
				time.Sleep(3 * time.Second)
				st, err := w.coordinator().server.Status(context.Background())
				if err != nil || strings.Contains(fmt.Sprint(st.Problems), "self-fencing") || st.Fencing.Watchdog != nil && len(st.Fencing.Watchdog.Armed) != c.resets {
					w.violate("status: %+v, %v", st, err)
				}
				w.network(0, "both", true, w.nodes...)
				time.Sleep(time.Minute)
				if got := int(machines.resets.Load()); got != c.resets {
					w.violate("%d nodes were reset, want %d", got, c.resets)
				}
			})
		})
	}
}

func TestEveryMemberAcceptsTheFirstTokenAtOnce(t *testing.T) {
	tell(t, 4, 1, func(w *whole) {
		w.accessToken("first")
		time.Sleep(20 * time.Millisecond) // the latency of the network
		for _, n := range w.nodes {
			raw, err := w.nodes[0].socket().Dial(context.Background(), n.daemon().current().file.PeerAddress())
			if err == nil {
				err = tls.Client(raw, &tls.Config{NextProtos: []string{peer.ALPNAccess}, InsecureSkipVerify: true}).Handshake()
				_ = raw.Close()
			}
			if err != nil {
				w.violate("%s refuses remote access: %v", n.name, err)
			}
		}
	})
}

// Its peer may have fenced it, continued alone, and revoked the token.
func TestOneOfTwoVotersThatStartsAloneRefusesChangesByToken(t *testing.T) {
	eitherOfTwo(t, func(w *whole, lost, survivor *wholeNode) {
		token := w.accessToken("early")
		for _, value := range []string{"1", "2"} { // a log records that an entry is committed only with a later one
			time.Sleep(time.Second)
			w.apply("set an attribute", cib.Change{SetTransient: &cib.SetTransient{NodeID: lost.daemon().current().id.ID, Name: "x", Value: &value}})
		}
		w.expectFencing()
		w.partition([]*wholeNode{lost}, []*wholeNode{survivor}, true)
		w.kill(lost)
		time.Sleep(20 * time.Second)
		lost.on()
		time.Sleep(10 * time.Second)
		if code, body := lost.call(token, "POST /v1/nodes/"+survivor.name+"/fence"); code != 503 || !strings.Contains(body, "current permissions") {
			w.violate("it answers with %d: %.200s", code, body)
		}
	})
}
