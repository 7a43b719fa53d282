package watchdog

import (
	"errors"
	"fmt"
	"os"
	osexec "os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// A watchdog that cannot be stopped once it is open (nowayout) would reset the machine after a graceful shutdown of the daemon. Such a
// device is handed to a feeder process, which runs until the daemon opens the device again. If the feeder dies or the machine hangs, the
// watchdog resets the machine, as nowayout intends.

// feederName is the feeder's argv[0]. At shutdown, systemd spares processes whose names begin with '@', so the watchdog is fed until the
// machine is down.
const feederName = "@paceline-watchdog"

// feederExitWait bounds the wait for a feeder to exit.
const feederExitWait = 2 * time.Second

// Unstoppable reports whether sysfs shows that a watchdog cannot be stopped once it is open (nowayout).
func Unstoppable(name string) bool {
	if strings.HasPrefix(name, StandInPrefix) {
		return false
	}
	var st unix.Stat_t
	return unix.Stat(name, &st) == nil && unstoppable("/sys", unix.Major(st.Rdev), unix.Minor(st.Rdev))
}

// unstoppable reads nowayout below the sysfs root. /dev/watchdog (10:130) is a legacy name of the first device.
func unstoppable(sys string, major, minor uint32) bool {
	dir := filepath.Join(sys, "dev", "char", fmt.Sprintf("%d:%d", major, minor))
	if major == 10 && minor == 130 {
		dir = filepath.Join(sys, "class", "watchdog", "watchdog0")
		if fileIs(sys+ipmiParameters+"nowayout", "Y", "1") { // that driver claims the legacy name
			return true
		}
	}
	return fileIs(filepath.Join(dir, "nowayout"), "1")
}

// OpenWithFeeder is Open for a program whose main calls RunFeederProcess first. Close(true) hands a nowayout device to a feeder process, and
// OpenWithFeeder takes it back.
func OpenWithFeeder(name string, timeout, pretimeout time.Duration) (Timer, error) {
	if !strings.HasPrefix(name, StandInPrefix) {
		if err := stopFeeders("/proc", name); err != nil {
			return nil, fmt.Errorf("open watchdog %s: %w", name, err)
		}
	}
	t, err := Open(name, timeout, pretimeout)
	if d, is := t.(*device); is && err == nil {
		d.needsFeeder = Unstoppable(name)
	}
	return t, err
}

// startFeeder starts a feeder process, which inherits the open device.
func startFeeder(f *os.File, timeout time.Duration) error {
	cmd := osexec.Command("/proc/self/exe") // also after an upgrade of the file
	cmd.Args = []string{feederName, f.Name(), strconv.FormatInt((timeout / roundsPerTimeout).Milliseconds(), 10)}
	cmd.ExtraFiles = []*os.File{f}
	cmd.Dir, cmd.Env = "/", []string{"GOMAXPROCS=1"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("hand watchdog %s over to a feeder process: %w", f.Name(), err)
	}
	return cmd.Process.Release()
}

// RunFeederProcess feeds a watchdog until SIGTERM if the process was started as a feeder; otherwise it returns false at once. It must be the first
// call in main.
func RunFeederProcess(args []string) bool {
	if len(args) != 3 || args[0] != feederName {
		return false
	}
	every, err := strconv.Atoi(args[2])
	if err != nil || every <= 0 {
		return true
	}
	end := make(chan os.Signal, 1)
	signal.Notify(end, syscall.SIGTERM)
	signal.Ignore(syscall.SIGHUP, syscall.SIGINT)
	feed(os.NewFile(3, args[1]), time.Duration(every)*time.Millisecond, end)
	return true
}

// feed writes keepalives to an open device. Any byte but the magic V will do.
func feed(f *os.File, every time.Duration, end <-chan os.Signal) {
	defer f.Close()
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		_, _ = f.Write([]byte{0}) // if this keeps failing, the watchdog fires
		select {
		case <-tick.C:
		case <-end:
			return
		}
	}
}

// stopFeeders stops the feeders of a device and waits until they have closed it. The watchdog keeps counting meanwhile.
func stopFeeders(proc, device string) error {
	entries, err := os.ReadDir(proc)
	if err != nil {
		return nil // if a feeder is running, Open reports that the device is busy
	}
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil || !isFeeder(proc, e.Name(), device) {
			continue
		}
		if err := stopFeeder(proc, pid, device); err != nil {
			return err
		}
	}
	return nil
}

func isFeeder(proc, pid, device string) bool {
	text, err := os.ReadFile(filepath.Join(proc, pid, "cmdline"))
	return err == nil && strings.HasPrefix(string(text), feederName+"\x00"+device+"\x00")
}

func stopFeeder(proc string, pid int, device string) error {
	// The pidfd pins the process, so the second check detects a reused PID.
	fd, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		return nil // it has exited
	}
	defer unix.Close(fd)
	if !isFeeder(proc, strconv.Itoa(pid), device) {
		return nil
	}
	if err := unix.PidfdSendSignal(fd, unix.SIGTERM, nil, 0); err != nil && !errors.Is(err, unix.ESRCH) {
		return fmt.Errorf("stop its feeder process %d: %w", pid, err)
	}
	wait := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
	for until := time.Now().Add(feederExitWait); ; {
		n, err := unix.Poll(wait, int(max(time.Until(until), 0).Milliseconds()))
		switch {
		case n > 0:
			return nil
		case errors.Is(err, unix.EINTR):
		default:
			return fmt.Errorf("its feeder process %d did not exit within %v", pid, feederExitWait)
		}
	}
}
