package bmc

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/bougou/go-ipmi/pkg/types"

	"paceline/fencing"
	"paceline/integration/lab/ipmisim"
)

const (
	user     = "admin"
	password = "s3cret"
	testUUID = ipmisim.UUID
	serial   = "SN-4711"
)

// machine is the power of a simulated server.
type machine struct {
	mu       sync.Mutex
	dark     bool
	lag      int  // queries that an off outlasts
	lies     bool // an off is acknowledged and has no effect
	pending  int
	commands []string
}

func (m *machine) do(action string) state {
	m.mu.Lock()
	defer m.mu.Unlock()
	if action != "status" {
		m.commands = append(m.commands, action)
	}
	switch {
	case action == "on":
		m.dark = false
	case action == "off" && !m.lies:
		m.pending = m.lag + 1
	case m.pending > 0:
		if m.pending--; m.pending > 0 {
			return poweringOff
		}
		m.dark = true
	}
	if m.dark {
		return off
	}
	return on
}

func (m *machine) expect(t *testing.T, dark bool, commands ...string) {
	t.Helper()
	m.mu.Lock()
	defer m.mu.Unlock()
	// A packet may be resent on a busy machine.
	if m.dark != dark || !slices.Equal(slices.Compact(slices.Clone(m.commands)), commands) {
		t.Errorf("power off: %v after %q, want %v after %q", m.dark, m.commands, dark, commands)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func fails(t *testing.T, err error, words string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), words) {
		t.Errorf("got %v, want an error with %q", err, words)
	}
}

func need(t *testing.T, program, debian string) {
	t.Helper()
	if _, err := exec.LookPath(program); err != nil {
		t.Skipf("needs Debian's %s: %v", debian, err)
	}
}

// device returns a device for a BMC on loopback; params are NAME=VALUE.
func device(agent string, port int, params ...string) fencing.Device {
	d := fencing.Device{ID: "bmc", Agent: agent, Params: map[string]string{"ip": "127.0.0.1", "ipport": strconv.Itoa(port), "username": user, "password": password}}
	for _, p := range params {
		name, value, _ := strings.Cut(p, "=")
		d.Params[name] = value
	}
	return d
}

func do(t *testing.T, dev fencing.Device, action string) error {
	return Driver{}.Do(t.Context(), dev, action, "node2")
}

func listenUDP(t *testing.T) (*net.UDPConn, int) {
	t.Helper()
	conn, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	must(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return conn, conn.LocalAddr().(*net.UDPAddr).Port
}

// freePort returns an unused UDP port. No test forks meanwhile: the child would keep the port bound until its exec.
func freePort(t *testing.T) int {
	t.Helper()
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	conn, port := listenUDP(t)
	must(t, conn.Close())
	return port
}

// simulate runs ipmi_sim for a machine, and returns its port.
func simulate(t *testing.T, m *machine, commands string) int {
	t.Helper()
	if testing.Short() {
		t.Skip("runs ipmi_sim, and waits for seconds: left out with -short")
	}
	need(t, "ipmi_sim", "openipmi")
	port := freePort(t)
	dir := t.TempDir()
	args, stop, err := ipmisim.BMC{
		Address: netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), uint16(port)), User: user, Password: password, Commands: commands,
		Power: func(action string) bool { return m.do(action) != off },
	}.Prepare(dir, dir)
	must(t, err)
	t.Cleanup(stop)
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	for {
		err := Driver{}.Do(ctx, device(fencing.IPMI, port, "pcmk_monitor_retries=0"), fencing.Monitor, "")
		if !errors.Is(err, syscall.ECONNREFUSED) || !sleep(ctx, 20*time.Millisecond) {
			must(t, err)
			return port
		}
	}
}

// relay forwards packets to a port, and lets tamper change each reply; nil drops it.
func relay(t *testing.T, port int, tamper func(reply []byte) []byte) int {
	front, own := listenUDP(t)
	go func() {
		backs := map[string]net.Conn{}
		for packet := make([]byte, 2048); ; {
			n, from, err := front.ReadFromUDP(packet)
			if err != nil {
				return
			}
			if backs[from.String()] == nil {
				back, err := net.Dial("udp", fmt.Sprint("127.0.0.1:", port))
				if err != nil {
					return
				}
				backs[from.String()] = back
				context.AfterFunc(t.Context(), func() { _ = back.Close() })
				go func() {
					for {
						reply := make([]byte, 2048)
						n, err := back.Read(reply)
						if err != nil {
							return
						}
						go func() {
							if reply := tamper(reply[:n]); reply != nil {
								_, _ = front.WriteToUDP(reply, from)
							}
						}()
					}
				}()
			}
			_, _ = backs[from.String()].Write(packet[:n])
		}
	}()
	return own
}

// powerCycle takes a device through every action.
func powerCycle(t *testing.T, dev fencing.Device, m *machine) {
	t.Helper()
	must(t, do(t, dev, fencing.Status))
	must(t, do(t, dev, fencing.On))
	m.expect(t, false)
	must(t, do(t, dev, fencing.Off))
	m.expect(t, true, "off")
	if err := do(t, dev, fencing.Status); !errors.Is(err, fencing.ErrPowerOff) {
		t.Errorf("status of a machine without power: %v", err)
	}
	must(t, do(t, dev, fencing.Monitor))
	must(t, do(t, dev, fencing.Off))
	must(t, do(t, dev, fencing.On))
	m.expect(t, false, "off", "on")
	must(t, do(t, dev, fencing.Reboot))
	m.expect(t, false, "off", "on", "off", "on")
}

func TestIPMI(t *testing.T) {
	t.Parallel()
	for _, param := range []string{"lanplus=1", "lanplus=0", "cipher=3", "privlvl=operator"} {
		t.Run(param, func(t *testing.T) {
			t.Parallel()
			m := &machine{lag: 3}
			powerCycle(t, device(fencing.IPMI, simulate(t, m, ""), param), m)
		})
	}
}

// The simulator has 63 sessions, as a BMC has a few.
func TestIPMILogsOut(t *testing.T) {
	t.Parallel()
	dev := device(fencing.IPMI, simulate(t, &machine{}, ""), "pcmk_monitor_retries=0")
	for range 70 {
		must(t, do(t, dev, fencing.Monitor))
	}
}

func TestIPMIFaults(t *testing.T) {
	t.Parallel()
	run := func(name string, test func(t *testing.T)) {
		t.Run(name, func(t *testing.T) { t.Parallel(); test(t) })
	}
	run("lying", func(t *testing.T) {
		fails(t, do(t, device(fencing.IPMI, simulate(t, &machine{lies: true}, ""), "power_timeout=2"), fencing.Off), "power Off was not confirmed")
	})
	run("wrong password", func(t *testing.T) {
		m := &machine{}
		fails(t, do(t, device(fencing.IPMI, simulate(t, m, ""), "password=wrong"), fencing.Off), errLogin.Error())
		m.expect(t, false)
	})
	run("silent", func(t *testing.T) {
		_, port := listenUDP(t)
		fails(t, do(t, device(fencing.IPMI, port, "login_timeout=0.1"), fencing.Off), "no reply")
	})
	run("canceled", func(t *testing.T) {
		_, port := listenUDP(t)
		ctx, cancel := context.WithCancel(t.Context())
		defer time.AfterFunc(resendAfter+200*time.Millisecond, cancel).Stop()
		fails(t, Driver{}.Do(ctx, device(fencing.IPMI, port, "login_timeout=1h"), fencing.Off, "node2"), "no reply")
	})
	run("slower than a resend", func(t *testing.T) {
		m := &machine{}
		port := relay(t, simulate(t, m, ""), func(reply []byte) []byte {
			time.Sleep(resendAfter + 100*time.Millisecond)
			return reply
		})
		must(t, do(t, device(fencing.IPMI, port, "cipher=3"), fencing.Off))
		m.expect(t, true, "off")
	})
	run("truncated replies", func(t *testing.T) {
		port := relay(t, simulate(t, &machine{}, ""), func(reply []byte) []byte {
			if encrypted(reply) {
				reply[14] = 1 // the length of the payload
			}
			return reply
		})
		fails(t, do(t, device(fencing.IPMI, port, "login_timeout=1"), fencing.Off), "no reply")
	})
}

func TestIPMIDropsPlainRepliesInASession(t *testing.T) {
	t.Parallel()
	s, err := parse(device(fencing.IPMI, simulate(t, &machine{}, "")), "node2")
	must(t, err)
	c := &ipmi{settings: s}
	defer c.close()
	must(t, c.login(t.Context()))
	powerIsOff := []byte{6, 0, 0xff, 7, byte(types.AuthTypeNone), 0, 0, 0, 0, 0, 0, 0, 0, 11, 0x81, 0x04, 0x7b, 0x20, 4, 1, 0, 0, 0, 0, 0xdb}
	if c.link.accepts(powerIsOff) {
		t.Error("an unencrypted reply was accepted in an encrypted session")
	}
}

// inventory is the simulator's command for a FRU inventory with a product area, whose fifth field is the serial number.
func inventory() string {
	area := append([]byte{1, 3, 0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0 | byte(len(serial))}, serial...)
	area = append(area, 0xc0, 0xc0, 0xc1, 0, 0, 0, 0, 0, 0)
	for _, b := range area[:len(area)-1] {
		area[len(area)-1] -= b
	}
	fru := "mc_add_fru_data 0x20 0 32 data"
	for _, b := range append([]byte{1, 0, 0, 0, 1, 0, 0, 0xfe}, area...) {
		fru += fmt.Sprintf(" %#x", b)
	}
	return fru + "\n"
}

func TestIPMIIdentity(t *testing.T) {
	t.Parallel()
	identifies(t, device(fencing.IPMI, simulate(t, &machine{}, inventory())))
}

// The serial number decides here. An inventory that could not be read must count neither as missing nor as different.
func TestNoLostReplyChangesAnIdentity(t *testing.T) {
	t.Parallel()
	m := &machine{}
	port := simulate(t, m, inventory())
	for lost := range int32(14) {
		send := func(own Identity, action string) error {
			var replies atomic.Int32
			dev := device(fencing.IPMI, relay(t, port, func(reply []byte) []byte {
				if replies.Add(1) == lost {
					return nil
				}
				return reply
			}), "login_timeout=0.2")
			dev.Machine = own.Encode()
			return do(t, dev, action)
		}
		if send(Identity{Serials: []string{"SN-4712"}}, fencing.Off) == nil {
			t.Fatalf("reply %d lost: another machine was powered off", lost)
		}
		if err := send(Identity{strings.Replace(testUUID, "3432", "3433", 1), []string{serial}}, fencing.Status); strings.Contains(fmt.Sprint(err), fencing.OtherMachine) {
			t.Errorf("reply %d lost: %v", lost, err)
		}
	}
	m.expect(t, false)
}

// identifies checks a device whose system has testUUID and serial.
func identifies(t *testing.T, dev fencing.Device) {
	t.Helper()
	ask := func(own Identity, err error) error {
		return Driver{Identify: func(context.Context, string) (Identity, error) { return own, err }}.Do(t.Context(), dev, fencing.Status, "node2")
	}
	other := Identity{UUID: strings.Replace(testUUID, "3432", "3433", 1)}
	must(t, ask(other, nil)) // only a rehearsal compares
	corrected := func(own Identity, action string) error {
		d := dev
		d.Machine = own.Encode()
		return Driver{}.Do(t.Context(), d, action, "node2")
	}
	must(t, corrected(Identity{UUID: testUUID}, fencing.Status))
	must(t, corrected(Identity{Serials: []string{serial}}, fencing.Status))
	fails(t, corrected(other, fencing.Off), "controls another machine")
	fails(t, corrected(Identity{Serials: []string{"SN-4712"}}, fencing.Off), "controls another machine")
	blank := dev
	blank.Machine = Identity{other.UUID, []string{serial}}.Encode() + fencing.Matched
	fails(t, Driver{}.Do(t.Context(), blank, fencing.Off, "node2"), "no longer reports the identity")
	fails(t, Driver{}.Do(t.Context(), fencing.Identifying(blank), fencing.Status, "node2"), fencing.IdentityCheck)
	neighbor := dev
	neighbor.Machine = Identity{other.UUID, []string{serial}}.Encode()
	must(t, Driver{}.Do(t.Context(), neighbor, fencing.Status, "node2"))
	neighbor.Machine += "&shared-serial=" + serial
	fails(t, Driver{}.Do(t.Context(), neighbor, fencing.Off, "node2"), "controls another machine")
	neighbor.Machine = Identity{testUUID, []string{"SN-4712"}}.Encode() + "&shared-uuid=" + testUUID
	fails(t, Driver{}.Do(t.Context(), neighbor, fencing.Off, "node2"), "controls another machine")
	neighbor.Machine = other.Encode() + "&shared-" + other.Encode()
	fails(t, Driver{}.Do(t.Context(), neighbor, fencing.Off, "node2"), "controls another machine")
	dev.Params[fencing.IdentifyParameter] = "true"
	fails(t, ask(Identity{UUID: testUUID}, nil), "uuid="+testUUID) // a fencing.Match
	fails(t, ask(Identity{Serials: []string{serial}}, nil), "serial="+serial)
	fails(t, ask(other, nil), "controls another machine")
	fails(t, ask(Identity{Serials: []string{"SN-4712"}}, nil), "controls another machine")
	fails(t, ask(Identity{}, nil), fencing.ErrUnidentified.Error())
	must(t, corrected(Identity{UUID: testUUID}, fencing.Off))
	fails(t, corrected(Identity{UUID: testUUID}, fencing.Status), fencing.ErrPowerOff.Error())
	fails(t, corrected(other, fencing.Status), "controls another machine") // its "off" says nothing about the target
	must(t, corrected(other, fencing.On))
	fails(t, ask(Identity{}, errors.New("an older release")), fencing.ErrUnidentified.Error())
}

func TestATransientCompletionCodeDoesNotMeanMissingData(t *testing.T) {
	for code, want := range map[types.CompletionCode]bool{0xc1: true, 0xcb: true, 0xd4: true, 0x81: false, 0xc0: false, 0xc3: false, 0xce: false, 0xd2: false, 0xff: false} {
		if got := lacksData(fmt.Errorf("read: %w", types.NewResponseError(code, ""))); got != want {
			t.Errorf("code %#x: missing is %v, want %v", byte(code), got, want)
		}
	}
}
