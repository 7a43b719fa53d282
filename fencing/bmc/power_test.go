package bmc

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"paceline/fencing"
	"paceline/fencing/exec"
)

// script is a BMC that reports one state for each second, and then stays at the last: + on, - off, ~ transitional, ? no answer.
type script struct {
	controller
	states string
	began  time.Time
}

func (s script) set(context.Context, state) error { return nil }

func (s script) state(context.Context) (state, error) {
	now, ok := map[byte]state{'+': on, '-': off, '~': poweringOff}[s.states[min(int(time.Since(s.began).Seconds()), len(s.states)-1)]]
	if !ok {
		return "", errors.New("busy")
	}
	return now, nil
}

func TestOffIsConfirmedOnlyByOff(t *testing.T) {
	for _, c := range []struct {
		states     string
		settle, at time.Duration // in seconds; at is -1 for never
	}{
		{"-", 0, 0}, {"++~~-", 0, 4}, {"+??-", 0, 3}, {"+", 0, -1}, {"~", 0, -1}, {"+?", 0, -1},
		{"+-", 3, 4}, {"--+-", 3, 6}, {"--+", 3, -1}, {"--?", 3, -1},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			err := switchOff(t.Context(), script{states: c.states, began: began}, settings{powerTimeout: 20 * time.Second, settle: c.settle * time.Second})
			if late := time.Since(began) - c.at*time.Second; (err == nil) != (c.at >= 0) || err == nil && (late < 0 || late > 2*pollMax) {
				t.Errorf("%+v: %v after %v", c, err, time.Since(began))
			}
		})
	}
}

func TestStatusHonorsTheSettleTime(t *testing.T) {
	for states, want := range map[string]bool{"-": true, "~": false, "-+": false, "-?": false} {
		synctest.Test(t, func(t *testing.T) {
			if got, _ := isOff(t.Context(), script{states: states, began: time.Now()}, 2*time.Second); got != want {
				t.Errorf("%s: off is %v", states, got)
			}
		})
	}
}

func TestInvalidSettingsTouchNoPower(t *testing.T) {
	t.Parallel()
	_, port := listenUDP(t)
	for param, words := range map[string]string{
		"target=0x82": "target is not supported", "hexadecimal_kg=00": "not supported", "pcmk_host_argument=ipport": "not supported",
		"ip=": "no BMC address", "ip=127.0.0.1:623": "invalid BMC address", "ipport=0": "invalid ipport", "cipher=0": "3 or 17", "privlvl=user": "invalid privlvl",
		"lanplus=maybe": "invalid lanplus", "power_wait=-1": "invalid power_wait", "power_timeout=0": "invalid power_timeout", "pcmk_off_action=status": "does not fence a node",
	} {
		fails(t, do(t, device(fencing.IPMI, port, param), fencing.Off), words)
	}
	fails(t, do(t, new(mock).serve(t, "ssl_insecure=1"), fencing.Off), "contradicts")
}

func TestOlderParameterNames(t *testing.T) {
	s, err := parse(fencing.Device{Agent: fencing.IPMI, Params: map[string]string{"ipaddr": "::1", "login": "a", "passwd": "b", "power_wait": "1.5", "delay": "200ms"}}, "node2")
	if err != nil || s.address != "[::1]:623" || s.username != "a" || s.password != "b" || s.settle != 1500*time.Millisecond || s.delay != 200*time.Millisecond {
		t.Errorf("%+v, %v", s, err)
	}
}

func TestParametersAreThoseOfTheFenceAgents(t *testing.T) {
	t.Parallel()
	for agent, other := range map[string]string{fencing.IPMI: "fence_ipmilan", fencing.Redfish: "fence_redfish"} {
		need(t, "/usr/sbin/"+other, "fence-agents")
		read := func(raw []byte, err error) exec.MetaData {
			must(t, err)
			m, err := exec.ParseMetaData(raw)
			must(t, err)
			return m
		}
		ours, theirs := read(Driver{}.MetaData(t.Context(), agent)), read(exec.New(exec.Config{}).MetaData(t.Context(), other))
		for _, name := range ours.Parameters {
			if !slices.Contains(theirs.Parameters, name) && !slices.Contains([]string{"ssl_ca_file", "ssl_legacy", "session_login"}, name) {
				t.Errorf("%s has no parameter %s", other, name)
			}
		}
		if scope := fencing.ScopeOf(agent, ours.Parameters); scope != fencing.SingleMachine || !slices.Contains(ours.Actions, fencing.On) {
			t.Errorf("%s: scope %q, actions %q", agent, scope, ours.Actions)
		}
	}
}

func TestCompare(t *testing.T) {
	root := t.TempDir()
	must(t, os.MkdirAll(filepath.Join(root, "sys/class/dmi/id"), 0o755))
	for name, text := range map[string]string{"product_uuid": testUUID, "product_serial": "Default string", "board_serial": serial} {
		must(t, os.WriteFile(filepath.Join(root, "sys/class/dmi/id", name), []byte(text+"\n"), 0o600))
	}
	const same, other, unknown = "", "another machine", "only a real fencing"
	for _, c := range []struct{ uuid, serial, want string }{
		{strings.ToUpper(testUUID), "differs", same},
		{"44454c4c-4200-1035-8052-b4c04f333432", "", same},
		{"3234334f-c0b4-5280-1035-420044454c4c", "", same},
		{"", " sn-4711 ", same},
		{"4c4c4544-0042-3510-8052-b4c04f333234", "Default string", other},
		{"4c4c4544-0042-3510-8052-b4c04f333234", serial, unknown},
		{"00000000-0000-0000-0000-000000000000", "To Be Filled By O.E.M.", unknown},
		{"00020003-0004-0005-0006-000700080009", "Default string", unknown},
	} {
		if err := compare(Identity{c.uuid, []string{c.serial}}, LocalIdentity(root), "node2"); c.want != same {
			fails(t, err, c.want)
		} else if !isMatch(err) || !strings.Contains(LocalIdentity(root).Encode(), err.Error()) || strings.HasPrefix(err.Error(), "uuid=") != (c.uuid != "") {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
