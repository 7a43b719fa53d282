package rolling

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
)

var names = []string{"node1", "node2", "node3"}

const (
	stopTime  = 10 * time.Second
	bootTime  = time.Minute
	catchUp   = 20 * time.Second
	stepLimit = 10 * time.Minute
)

// fake is a cluster with a replicated database, in virtual time. It fails the test if a node goes down unsafely.
type fake struct {
	t        *testing.T
	state    *cib.CIB
	revision uint64
	primary  string
	changed  map[string]time.Time // when standby was last switched
	downTill map[string]time.Time
	boots    map[string]int
	rebooted []string
	alter    func(*api.Status)
	onChange func(api.ChangeRequest) error // before a commit
	loseAcks bool
	preview  func(node string) api.ChangeReply // of a standby
	score    func(node string) string          // for the promotion of db
}

func newFake(t *testing.T) *fake {
	f := &fake{t: t, state: &cib.CIB{}, revision: 1, primary: "node2", changed: map[string]time.Time{}, downTill: map[string]time.Time{}, boots: map[string]int{}}
	for _, name := range names {
		f.state.Configuration.Nodes = append(f.state.Configuration.Nodes, &cib.Node{ID: name, Uname: name})
	}
	return f
}

func (f *fake) standby(node string) bool {
	return attribute(f.state.NodeByName(node), "standby") == "on"
}
func (f *fake) down(node string) bool { return time.Now().Before(f.downTill[node]) }

func (f *fake) active(node string) bool {
	return !f.down(node) && (!f.standby(node) || time.Since(f.changed[node]) < stopTime)
}

func (f *fake) inSync(node string) bool {
	return f.active(node) && !f.standby(node) && time.Since(f.changed[node]) >= catchUp
}

func (f *fake) reboot(_ context.Context, node string) error {
	for _, other := range names {
		if other == node && f.active(node) || other != node && !f.inSync(other) {
			f.t.Errorf("%s was rebooted while %s was not ready for that", node, other)
		}
	}
	f.rebooted, f.downTill[node] = append(f.rebooted, node), time.Now().Add(bootTime)
	f.boots[node]++
	return nil
}

func (f *fake) Status(context.Context) (*api.Status, error) {
	st := &api.Status{Time: time.Now(), Revision: f.revision, ConfigRevision: f.revision, Protected: api.Protected{Yes: true}, Transition: api.Transition{Idle: true}}
	if !f.active(f.primary) {
		f.primary = names[slices.IndexFunc(names, f.inSync)]
	}
	db := api.Resource{ID: "db", Kind: "primitive", Managed: true, Role: "Promoted", Instances: []api.Instance{{Node: f.primary, Role: "Promoted"}}}
	data := api.Data{Resource: "db"}
	for _, name := range names {
		n := api.Node{Name: name, ID: name, Role: api.RoleVoter, State: api.NodeOnline, Online: true, Session: true}
		if f.down(name) {
			n.State, n.Online, n.Session = api.NodeLeft, false, false
		} else if f.standby(name) {
			n.State = api.NodeStandby
		}
		if f.active(name) {
			state := "async"
			if name == f.primary {
				state = "primary"
			} else if f.inSync(name) {
				state = "sync"
			}
			n.Resources, db.Nodes, data.Nodes = []string{"db"}, append(db.Nodes, name), append(data.Nodes, api.DataCopy{Node: name, State: state})
		}
		st.Nodes = append(st.Nodes, n)
	}
	st.Resources, st.Data = []api.Resource{db}, []api.Data{data}
	if f.alter != nil {
		f.alter(st)
	}
	return st, nil
}

func (f *fake) CIB(context.Context) (*api.CIBReply, error) {
	c := *f.state
	for _, name := range names {
		ns := &cib.NodeState{ID: name, Boot: fmt.Sprint(f.boots[name])}
		if f.score != nil {
			ns.Attributes = []cib.NVSet{{Pairs: []cib.NVPair{{Name: "master-db", Value: f.score(name)}}}}
		}
		c.Status.Nodes = append(c.Status.Nodes, ns)
	}
	return &api.CIBReply{ConfigRevision: f.revision, CIB: &c}, nil
}

func (f *fake) Wait(context.Context, uint64, time.Duration) (*api.WaitReply, error) {
	return &api.WaitReply{Settled: true}, nil
}

func (f *fake) Node(_ context.Context, node, _ string, _ api.NodeRequest) (*api.ChangeReply, error) {
	if f.preview != nil {
		return new(f.preview(node)), nil
	}
	return &api.ChangeReply{}, nil
}

func (f *fake) Change(_ context.Context, r api.ChangeRequest) (*api.ChangeReply, error) {
	if f.onChange != nil {
		if err := f.onChange(r); err != nil {
			return nil, err
		}
	}
	if r.BaseRevision != 0 && r.BaseRevision != f.revision {
		return nil, api.Errorf(api.CodeConflict, "commit", "the configuration has changed")
	}
	f.apply(*r.Change)
	if f.loseAcks && !strings.Contains(r.Message, "queue") {
		return nil, api.Errorf(api.CodeNoCoordinator, "commit", "lost the connection")
	}
	return &api.ChangeReply{Revision: f.revision}, nil
}

func (f *fake) apply(change cib.Change) {
	was := slices.DeleteFunc(slices.Clone(names), f.standby)
	next, err := cib.Apply(f.state, change)
	if err != nil {
		f.t.Fatal(err)
	}
	f.state, f.revision = next, f.revision+1
	for _, name := range names {
		if f.standby(name) == slices.Contains(was, name) {
			f.changed[name] = time.Now()
		}
	}
}

// run reboots all nodes from node1.
func (f *fake) run(id string) *Run {
	return &Run{Cluster: f, ID: id, Local: "node1", Exec: f.reboot, Reboot: true, Timeout: stepLimit, Say: func(string) {}, Waiting: func(string) {}}
}

func (f *fake) resumed(id string) *Run {
	r := f.run(id)
	r.Resume = true
	return r
}

func (f *fake) finished(err error) {
	f.t.Helper()
	if want := []string{"node3", "node2", "node1"}; err != nil || !slices.Equal(f.rebooted, want) {
		f.t.Fatalf("rebooted %v, want %v: %v", f.rebooted, want, err)
	}
	if left := recordsOf(&f.state.Configuration); len(left) > 0 || slices.ContainsFunc(names, func(n string) bool { return !f.inSync(n) }) {
		f.t.Errorf("the run has ended before every node was back: %v", left)
	}
}

func fails(t *testing.T, err error, code api.Code, text string) {
	t.Helper()
	if !errors.Is(err, &api.Error{Code: code}) || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want %s with %q", err, code, text)
	}
}

func scenario(t *testing.T, name string, test func(t *testing.T, f *fake)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(t, newFake(t)) }) })
}

func TestRun(t *testing.T) {
	scenario(t, "one node at a time, the primary late and the local node last", func(t *testing.T, f *fake) {
		f.finished(f.run("a").Do(t.Context()))
	})
	scenario(t, "the operator reboots", func(t *testing.T, f *fake) {
		r := f.run("a")
		r.Exec, r.Reboot = nil, false
		r.Say = func(event string) {
			if node, _, ok := strings.Cut(event, " is drained: reboot it now"); ok {
				_ = f.reboot(t.Context(), node)
			}
		}
		f.finished(r.Do(t.Context()))
	})
	scenario(t, "commits succeed without a reply", func(t *testing.T, f *fake) {
		f.loseAcks = true
		f.finished(f.run("a").Do(t.Context()))
	})
	scenario(t, "ssh loses its connection", func(t *testing.T, f *fake) {
		r := f.run("a")
		r.Exec = func(ctx context.Context, node string) error { return errors.Join(f.reboot(ctx, node), ErrInterrupted) }
		f.finished(r.Do(t.Context()))
	})
	scenario(t, "a replica that is meant to be asynchronous", func(t *testing.T, f *fake) {
		f.alter = func(st *api.Status) { st.Data[0].Nodes[0].State = "async" }
		r := f.run("a")
		r.Nodes = []string{"node3"}
		fails(t, r.Do(t.Context()), api.CodeRefused, "node1 is not synchronous")
		f.apply(setAttribute("node1", "nosync", "true"))
		if err := r.Do(t.Context()); err != nil {
			t.Fatal(err)
		}
	})
}

func TestEarlierFailures(t *testing.T) {
	for count, refused := range map[string]bool{"1": false, "INFINITY": true} {
		scenario(t, "fail count "+count, func(t *testing.T, f *fake) {
			f.alter = func(st *api.Status) {
				st.Resources = append(st.Resources, api.Resource{ID: "web", Kind: "primitive", Managed: true, Failed: true, Nodes: []string{"node1"}})
				st.Failures = []api.Failure{{Resource: "web", Node: "node3", Count: count}}
			}
			_, _, err := f.run("a").Plan(t.Context())
			if (err != nil) != refused || refused && !strings.Contains(api.AsError(err, "", "").Hint, "resource cleanup web") {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestThePlanNamesARunningJob(t *testing.T) {
	f, said := newFake(t), ""
	f.alter = func(st *api.Status) { st.Jobs = []api.Job{{ID: "backup", Running: &api.JobRun{Node: "node3"}}} }
	r := f.run("a")
	r.Say = func(event string) { said += event }
	if _, _, err := r.Plan(t.Context()); err != nil || !strings.Contains(said, "job backup is running on node3") {
		t.Errorf("said %q, %v", said, err)
	}
}

func TestAnEarlierRunIsNotRestored(t *testing.T) {
	earlier, current := newFake(t), newFake(t)
	earlier.apply(record{node: "node1", step: rebooting}.save())
	earlier.apply(record{node: "node2", step: queued}.save())
	earlier.apply(setAttribute("node1", "standby", "on"))
	earlier.apply(setAttribute("node3", "standby", "on"))
	c, err := WithoutEarlierRun(&current.state.Configuration, &earlier.state.Configuration)
	if err != nil {
		t.Fatal(err)
	}
	if len(recordsOf(c)) > 0 || attribute(c.Nodes[0], "standby") != "" || attribute(c.Nodes[2], "standby") != "on" {
		t.Errorf("records %v, standby of node1 %q, of node3 %q", recordsOf(c), attribute(c.Nodes[0], "standby"), attribute(c.Nodes[2], "standby"))
	}
}

func TestStops(t *testing.T) {
	for text, trouble := range map[string]func(*api.Status){
		"web":               func(st *api.Status) { st.Failures = []api.Failure{{Resource: "web", Node: "node3", When: time.Now()}} },
		"had to be fenced":  func(st *api.Status) { st.Fencing.Last = []api.FenceEvent{{Action: "reboot", Started: time.Now()}} },
		"node1 has failed":  func(st *api.Status) { st.Nodes[0].State = api.NodeUnclean },
		"is not protected":  func(st *api.Status) { st.Protected.Yes = false },
		"no promoted":       func(st *api.Status) { st.Resources[0].Role = "Unpromoted" },
		"has not settled":   func(st *api.Status) { st.Transition.Idle = false },
		"node1 is standby":  func(st *api.Status) { st.Nodes[0].State = api.NodeStandby },
		"has not rejoined":  func(st *api.Status) { st.Nodes[2].Session = false },
		"writes to db wait": func(st *api.Status) { st.Data[0].WritesWait = true },
	} {
		scenario(t, text, func(t *testing.T, f *fake) {
			f.alter = func(st *api.Status) {
				if len(f.rebooted) > 0 {
					trouble(st)
				}
			}
			if err := f.run("a").Do(t.Context()); err == nil || !strings.Contains(err.Error(), text) || len(f.rebooted) != 1 {
				t.Fatalf("rebooted %v: %v", f.rebooted, err)
			}
			f.alter = nil
			f.finished(f.resumed("b").Do(t.Context()))
		})
	}
	scenario(t, "the command fails", func(t *testing.T, f *fake) {
		r := f.run("a")
		r.Exec = func(context.Context, string) error { return errors.New("exit status 100") }
		fails(t, r.Do(t.Context()), api.CodeFailed, "node3 failed: exit status 100")
		r = f.resumed("b")
		r.Exec = nil
		fails(t, r.Do(t.Context()), api.CodeUsage, "has yet to run")
		f.finished(f.resumed("c").Do(t.Context()))
	})
	scenario(t, "SSH cannot log in", func(t *testing.T, f *fake) {
		r, began := f.run("a"), time.Now()
		r.Exec = func(context.Context, string) error { return ErrInterrupted }
		fails(t, r.Do(t.Context()), api.CodeFailed, "node3 has not rebooted")
		if took := time.Since(began); took > 2*time.Minute {
			t.Errorf("the run stopped after %v", took)
		}
		f.finished(f.resumed("b").Do(t.Context()))
	})
	scenario(t, "another node crashes during the command", func(t *testing.T, f *fake) {
		var patched []string
		patch := func(r *Run) error {
			r.Reboot, r.Exec = false, func(_ context.Context, node string) error {
				if patched = append(patched, node); len(patched) == 1 {
					f.alter = func(st *api.Status) { st.Nodes[0].State = api.NodeUnclean }
				}
				return nil
			}
			return r.Do(t.Context())
		}
		fails(t, patch(f.run("a")), api.CodeFailed, "node1 has failed")
		f.alter = nil
		if err := patch(f.resumed("b")); err != nil || !slices.Equal(patched, []string{"node3", "node2", "node1"}) {
			t.Errorf("patched %v: %v", patched, err)
		}
	})
	scenario(t, "the node does not reboot", func(t *testing.T, f *fake) {
		r := f.run("a")
		r.Exec = func(context.Context, string) error { return nil }
		fails(t, r.Do(t.Context()), api.CodeTimeout, "node3 has not rebooted")
		f.finished(f.resumed("b").Do(t.Context()))
	})
	scenario(t, "somebody ends the standby", func(t *testing.T, f *fake) {
		r := f.run("a")
		r.Waiting = func(string) { f.apply(setAttribute("node3", "standby", "")) }
		fails(t, r.Do(t.Context()), api.CodeRefused, "node3 was taken out of standby")
		f.finished(f.resumed("b").Do(t.Context()))
	})
}

// The process dies before its nth commit, and another one resumes. No node is skipped or rebooted twice.
func TestResumeAfterEveryCommit(t *testing.T) {
	for n := 2; n <= 16; n++ {
		scenario(t, fmt.Sprint(n), func(t *testing.T, f *fake) {
			died, commits := errors.New("died"), 0
			f.onChange = func(api.ChangeRequest) error {
				if commits++; commits == n {
					return died
				}
				return nil
			}
			if err := f.run("a").Do(t.Context()); !errors.Is(err, died) {
				t.Fatal(err)
			}
			f.finished(f.resumed("b").Do(t.Context()))
		})
	}
}

func TestTwoOperators(t *testing.T) {
	scenario(t, "both begin at once", func(t *testing.T, f *fake) {
		f.onChange = func(api.ChangeRequest) error {
			f.onChange = nil
			f.apply(record{node: "node2", step: queued, owner: "b"}.save())
			return nil
		}
		r := f.run("a")
		r.Nodes = []string{"node1"}
		fails(t, r.Do(t.Context()), api.CodeRefused, "another run has not finished")
	})
	scenario(t, "a standby gets in first", func(t *testing.T, f *fake) {
		f.onChange = func(r api.ChangeRequest) error {
			if strings.Contains(r.Message, "drain") {
				f.apply(setAttribute("node1", "standby", "on"))
			}
			return nil
		}
		fails(t, f.run("a").Do(t.Context()), api.CodeTimeout, "node1 is standby")
		if f.standby("node3") {
			t.Error("two nodes are in standby")
		}
	})
	scenario(t, "a resume while the command runs", func(t *testing.T, f *fake) {
		r := f.run("a")
		r.Exec = func(ctx context.Context, _ string) error {
			other := f.resumed("b")
			fails(t, other.Do(ctx), api.CodeConfirm, "may still be running")
			other.Yes = true
			f.finished(other.Do(ctx))
			return nil
		}
		fails(t, r.Do(t.Context()), api.CodeRefused, "resumed elsewhere")
	})
	scenario(t, "an abort", func(t *testing.T, f *fake) {
		r := f.run("a")
		r.Waiting = func(string) {
			if standby, err := f.run("b").Abort(t.Context()); standby != "node3" || err != nil {
				t.Errorf("abort: %q, %v", standby, err)
			}
		}
		fails(t, r.Do(t.Context()), api.CodeRefused, "aborted")
		fails(t, f.resumed("c").Do(t.Context()), api.CodeRefused, "no unfinished run")
	})
}

func TestRefusals(t *testing.T) {
	scenario(t, "unprotected", func(t *testing.T, f *fake) {
		f.alter = func(st *api.Status) { st.Protected.Yes = false }
		r := f.run("a")
		fails(t, r.Do(t.Context()), api.CodeRefused, "not protected")
		r.Degraded = true
		f.finished(r.Do(t.Context()))
	})
	scenario(t, "two copies", func(t *testing.T, f *fake) {
		f.alter = func(st *api.Status) { st.Data[0].Copies = 2 }
		r := f.run("a")
		fails(t, r.Do(t.Context()), api.CodeConfirm, "only one copy")
		r.Yes = true
		f.finished(r.Do(t.Context()))
	})
	scenario(t, "unmanaged", func(t *testing.T, f *fake) {
		f.alter = func(st *api.Status) { st.Resources[0].Managed = false }
		fails(t, f.run("a").Do(t.Context()), api.CodeRefused, "does not manage db")
	})
	scenario(t, "unknown node", func(t *testing.T, f *fake) {
		r := f.run("a")
		r.Nodes = []string{"node1", "nod2"}
		fails(t, r.Do(t.Context()), api.CodeNotFound, "nod2")
	})
}
