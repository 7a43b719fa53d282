package watchdog

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// sysrqTrigger resets the machine when "b" is written to it, whatever kernel.sysrq says (Documentation/admin-guide/sysrq.rst).
const sysrqTrigger = "/proc/sysrq-trigger"

// device is a timer of the kernel's watchdog interface (Documentation/watchdog/watchdog-api.rst).
type device struct {
	f           *os.File
	timeout     time.Duration
	sysrq       *os.File // nil if it could not be opened
	needsFeeder bool     // nowayout: a feeder process takes over after a graceful close
}

func openDevice(path string, timeout, pretimeout time.Duration) (_ *device, err error) {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if errors.Is(err, unix.EBUSY) {
		return nil, fmt.Errorf("open watchdog %s: it is in use by another program (systemd's RuntimeWatchdogSec, or another cluster daemon): %w", path, err)
	}
	if err != nil {
		return nil, fmt.Errorf("open watchdog: %w; without a hardware watchdog you can load softdog, which is better than nothing", err)
	}
	d := &device{f: f}
	defer func() {
		if err != nil { // the timer counts since it was opened: one that cannot be used must not end the machine
			_ = d.Close(true)
		}
	}()
	fd := int(f.Fd())
	info, err := unix.IoctlGetWatchdogInfo(fd)
	if err != nil {
		return nil, fmt.Errorf("open watchdog %s: not a watchdog device: %w", path, err)
	}
	if err := checkDriver("/sys", info); err != nil {
		return nil, fmt.Errorf("open watchdog %s: %w", path, err)
	}
	// ipmi_watchdog keeps its pretimeout, and would panic at once with a shorter timeout. A device that has none returns an error.
	_ = unix.IoctlSetPointerInt(fd, unix.WDIOC_SETPRETIMEOUT, 0)
	// Some drivers can do more than they announce. The timeout is read back below.
	if err := unix.IoctlSetPointerInt(fd, unix.WDIOC_SETTIMEOUT, int((timeout+time.Second-1)/time.Second)); err != nil && info.Options&unix.WDIOF_SETTIMEOUT != 0 {
		return nil, fmt.Errorf("set the timeout of watchdog %s to %v: %w", path, timeout, err)
	}
	if pretimeout > 0 {
		if err := unix.IoctlSetPointerInt(fd, unix.WDIOC_SETPRETIMEOUT, int(pretimeout/time.Second)); err != nil {
			return nil, fmt.Errorf("set the pretimeout of watchdog %s to %v: %w", path, pretimeout, err)
		}
	}
	seconds, err := unix.IoctlGetInt(fd, unix.WDIOC_GETTIMEOUT)
	if err != nil {
		return nil, fmt.Errorf("read the timeout of watchdog %s: %w", path, err)
	}
	if seconds < 1 {
		return nil, fmt.Errorf("watchdog %s does not report its timeout", path)
	}
	if d.timeout = time.Duration(seconds) * time.Second; d.timeout > timeout+time.Second {
		return nil, fmt.Errorf("watchdog %s uses a timeout of %v instead of the requested %v: configure the timeout that it uses", path, d.timeout, timeout)
	}
	// Only now is it known to be a real watchdog. Without the trigger, as in a container, the timer alone resets the machine.
	d.sysrq, _ = os.OpenFile(sysrqTrigger, os.O_WRONLY, 0)
	return d, d.Feed()
}

// ipmiParameters is where sysfs has the settings of ipmi_watchdog, which is not in the class watchdog.
const ipmiParameters = "/module/ipmi_watchdog/parameters/"

// checkDriver returns why a watchdog might not reset the machine after a crash of the daemon. The magic close cannot be tried out without
// a reset. ipmi_watchdog has it, but does not announce it (Documentation/driver-api/ipmi.rst).
func checkDriver(sys string, info *unix.WatchdogInfo) error {
	if unix.ByteSliceToString(info.Identity[:]) == "IPMI" {
		if !fileIs(sys+ipmiParameters+"action", "reset", "power_cycle", "power_off") {
			return errors.New("it would not reset the machine: load ipmi_watchdog with action=reset")
		}
	} else if info.Options&unix.WDIOF_MAGICCLOSE == 0 {
		return errors.New("it cannot tell a crash of the daemon from a clean stop (no magic close): use another watchdog")
	}
	return nil
}

// fileIs reports whether a file in sysfs has one of the values.
func fileIs(path string, values ...string) bool {
	text, _ := os.ReadFile(path) // a missing file has none
	return slices.Contains(values, strings.TrimSpace(string(text)))
}

func (d *device) Feed() error {
	if err := unix.IoctlWatchdogKeepalive(int(d.f.Fd())); err != nil {
		return fmt.Errorf("feed watchdog %s: %w", d.f.Name(), err)
	}
	return nil
}

func (d *device) Timeout() time.Duration { return d.timeout }

// Reset resets the machine at once, as the timer would a moment later. It must not call reboot(2): that stops the watchdog's timer, and then
// waits for every disk while all processes keep running.
func (d *device) Reset(string) error {
	if d.sysrq == nil {
		return errors.New("reset the machine: " + sysrqTrigger + " could not be opened")
	}
	if _, err := d.sysrq.WriteString("b"); err != nil {
		return fmt.Errorf("reset the machine: %w", err)
	}
	return nil
}

// Off resets the machine too: every power-off by the kernel shuts the devices down first, and can hang like reboot(2).
func (d *device) Off(why string) error { return d.Reset(why) }

// Close disarms by the magic character: the kernel stops the count at the close that follows it. A nowayout device gets a feeder process.
func (d *device) Close(disarm bool) error {
	var err error
	switch {
	case disarm && d.needsFeeder:
		err = startFeeder(d.f, d.timeout)
	case disarm:
		_, err = d.f.Write([]byte("V"))
	}
	if d.sysrq != nil {
		err = errors.Join(err, d.sysrq.Close())
	}
	return errors.Join(err, d.f.Close())
}
