package executor

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"paceline/agent/cib"
	"paceline/resources"
)

// The slow monitor stands for an agent that waits for the operation of the previous daemon.
func TestAnOperationOutlivesACrashOfTheDaemon(t *testing.T) {
	for _, operation := range []string{resources.Start, resources.Stop, resources.Promote, resources.Demote, resources.MigrateTo, resources.ReloadAgent} {
		for crashes := 1; crashes <= 3; crashes++ {
			for _, found := range []resources.ExitCode{resources.OK, resources.NotRunning, resources.GenericError} {
				t.Run(fmt.Sprint(operation, crashes, found), func(t *testing.T) { crashDuring(t, operation, crashes, found) })
			}
		}
	}
}

func crashDuring(t *testing.T, operation string, crashes int, found resources.ExitCode) {
	bubble(t, func(t *testing.T, dir string, a *agents) {
		e := start(t, config(dir, a))
		c := dial(t, e, hello(1))
		c.do(action("db", resources.Start))
		c.do(recurring("db", time.Hour))
		a.slow("db/"+operation, time.Hour)
		slow := action("db", operation)
		slow.TimeoutMS = (5 * time.Minute).Milliseconds()
		c.send(slow)
		for i := range uint64(crashes) {
			synctest.Wait()
			path := filepath.Join(dir, JournalName)
			atCrash, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			c.close()
			stopExecutor(t, e)
			if err := os.WriteFile(path, atCrash, 0o600); err != nil {
				t.Fatal(err)
			}

			a.set("db", int(found), false)
			a.slow("db/"+operation, 0)
			a.slow("db/monitor", 3*probeTimeout)
			cfg := config(dir, a)
			cfg.Incarnation = fmt.Sprint("inc", i+2)
			e = start(t, cfg)
			c = dial(t, e, hello(i+2))
			if running := c.welcome.Running; len(running) != 1 || running[0].Resource != "db" || running[0].Operation != operation {
				t.Errorf("reported as running: %+v", running)
			}
		}
		want, status := operation, cib.OpCancelled
		if found == resources.NotRunning || operation == resources.Stop || found != resources.OK && operation == resources.Start {
			want, status = resources.Stop, cib.OpDone
		} else if found == resources.OK && operation == resources.ReloadAgent {
			status = cib.OpDone
		}
		r := c.result()
		for r.Operation == resources.Monitor && r.Status == cib.OpDone && r.RC == int(found) && status == cib.OpCancelled {
			r = c.result()
		}
		if r.Operation != want || r.Status != status {
			t.Errorf("the end of the operation is reported as %+v, want %s with status %d", r, want, status)
		}
		synctest.Wait()
		if open := e.j.snapshot().Open; len(open) > 0 {
			t.Errorf("still open in the journal: %+v", open)
		}
		c.close()
		stopExecutor(t, e)
	})
}

func TestAStartIsRepeatedOnlyIfItsAgentWasCutShort(t *testing.T) {
	for _, provider := range []string{"paceline", "heartbeat"} {
		for _, last := range []Entry{{Kind: KindDaemonStart}, {Kind: KindDaemonStop}} {
			a := action("db", resources.Start)
			a.Agent.Provider = provider
			s := State{Open: []Open{{Action: a}}}
			s.Apply(last)
			repeated := recoveryProbe(Active{Resource: "db", Action: a}, s.Open, 0).completion(resources.OK) == a
			if repeated != (provider == "paceline" || last.Kind == KindDaemonStop) {
				t.Errorf("%s after %s: repeated is %v", provider, last.Kind, repeated)
			}
		}
	}
}

func TestOnlyAStopIsCompletedWhereAnOperatorMayBeWorking(t *testing.T) {
	for nowMS, unmanaged := range map[int64]bool{0: true, time.Hour.Milliseconds(): false} {
		for _, operation := range []string{resources.Start, resources.Stop, resources.Promote} {
			a := action("db", operation)
			probe := recoveryProbe(Active{Resource: "db", Action: a, Unmanaged: unmanaged}, []Open{{Action: a}}, nowMS)
			if probe.completion(resources.OK) != nil || (probe.completion(resources.NotRunning) != nil) != (operation == resources.Stop) {
				t.Errorf("wrong completion of a %s after %d ms", operation, nowMS)
			}
		}
	}
}
