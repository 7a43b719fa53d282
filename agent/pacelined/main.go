// Command pacelined is paceline's daemon: one runs on every node. Under another name - a link in an OCF folder, for
// example /usr/lib/ocf/resource.d/paceline/vip - it is that native resource agent as an OCF executable, and as crm_attribute,
// crm_master, attrd_updater, crm_node or crm_resource it is that tool, for the agents that call it.
//
// On a machine that joined sites as an arbitrator it is that: one port and one file.
//
// "pacelined remote" is the daemon of a remote node: a machine that runs services for a cluster without being a member. In the container of a bundle
// the program is the first process (as pacemaker-remoted) and the command line (as paceline).
//
// Signals: SIGTERM and SIGINT leave the cluster in good order, which moves the node's resources away first; a second one ends the daemon
// at once. SIGHUP reloads, for upgrades and changes of paceline.json: once the installed program has passed --check and no operation is in
// flight, the daemon asks the others to wait for it and exits with status 75. Its resources keep running, and the shipped unit starts it again.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"

	sddaemon "github.com/coreos/go-systemd/v22/daemon"

	"paceline/agent/daemon"
	"paceline/agent/sys/release"
	"paceline/ctl/command"
	"paceline/ctl/ocftools"
	"paceline/fencing/watchdog"
	"paceline/resources/agents/job"
	"paceline/resources/agents/remote/guest"
	"paceline/resources/builtin"
	"paceline/resources/host/output"
	"paceline/resources/host/watch"
)

// version is set by the linker (-X main.version=...), or else by main.
var version string

// exitRestart is EX_TEMPFAIL of sysexits.h: the service manager is to start the daemon again.
const exitRestart = 75

func main() {
	version = release.Version(version)
	if watchdog.RunFeederProcess(os.Args) || job.Attend(os.Args) || output.Collect(os.Args) || builtin.RunController(os.Args) {
		return
	}
	if name := filepath.Base(os.Args[0]); builtin.IsAgent(name) {
		os.Exit(builtin.OCFMain(append([]string{name}, os.Args[1:]...), os.Environ()))
	} else if slices.Contains(ocftools.Names(), name) {
		os.Exit(ocftools.Main(name, os.Args[1:]))
	} else if name == filepath.Base(guest.Daemon) {
		os.Exit(runInit())
	} else if name == filepath.Base(guest.Client) {
		os.Exit(client())
	}
	if names := linkNames(os.Args[1:]); names != nil {
		fmt.Println(strings.Join(names, "\n"))
		return
	}
	os.Exit(run())
}

func run() int {
	var opt daemon.Options
	how, remote := daemon.RemoteOptions{}, len(os.Args) > 1 && os.Args[1] == "remote"
	flags := flag.NewFlagSet("pacelined", flag.ExitOnError)
	flags.StringVar(&opt.ConfigDir, "config-dir", daemon.ConfigDir, "directory for paceline.json and the cluster key")
	flags.StringVar(&opt.DataDir, "data-dir", daemon.DataDir, "directory for the cluster state and the operation log; must survive a power failure")
	flags.StringVar(&opt.RunDir, "run-dir", daemon.RunDir, "directory for the control socket; must be cleared on reboot")
	logLevel := flags.String("log-level", "info", "log level: debug, info, warn or error")
	checkOnly := flags.Bool("check", false, "check that the daemon could start with the files on disk, list what an upgrade of the running cluster affects, and exit")
	showVersion := flags.Bool("version", false, "print the version and exit")
	args, usage := os.Args[1:], "usage: pacelined [flags]\n       pacelined remote [flags]\n\nThe paceline daemon for a cluster node or, with remote, for a remote node. Manage it with paceline(8).\n\n"
	if remote {
		args, usage = os.Args[2:], "usage: pacelined remote [flags]\n\nThe daemon for a remote node: a machine that runs resources for a cluster without being a cluster member.\n\n"
		flags.StringVar(&how.Token, "token", os.Getenv("PACELINE_REMOTE_TOKEN"), "`token` that makes this machine a remote node (run paceline node token NAME on a cluster node); needed only once, safe to repeat")
		flags.Func("token-file", "`file` that contains the token", func(path string) (err error) {
			how.Token, err = readToken(path)
			return err
		})
		flags.StringVar(&how.Listen, "listen", "", "`address:port` to listen on for cluster nodes (default: all addresses, with the port from the token)")
	} else {
		flags.StringVar(&opt.Metrics, "metrics", "", "`address:port` on which to serve Prometheus metrics (default: \"metrics\" in paceline.json)")
	}
	flags.Usage = func() {
		fmt.Fprint(flags.Output(), usage)
		flags.PrintDefaults()
	}
	_ = flags.Parse(args) // it exits where it fails
	if flags.NArg() > 0 {
		fmt.Fprintf(os.Stderr, "error: pacelined takes no arguments, got %q\nhint: paceline --help lists the commands\n", flags.Args())
		return 2
	}
	if *showVersion {
		fmt.Println("pacelined", version)
		return 0
	}
	var level slog.Level
	if err := level.UnmarshalText([]byte(*logLevel)); err != nil {
		fmt.Fprintf(os.Stderr, "error: invalid --log-level %q: expected debug, info, warn or error\n", *logLevel)
		return 2
	}
	for _, dir := range []*string{&opt.ConfigDir, &opt.DataDir, &opt.RunDir} { // agents and jobs run in other working directories
		absolute, err := filepath.Abs(*dir)
		if err != nil {
			fmt.Fprintf(os.Stderr, "error: find the directory %s: %v\n", *dir, err)
			return 2
		}
		*dir = absolute
	}
	if *checkOnly {
		return check(opt)
	}
	opt.Version = version
	opt.Program, _ = os.Executable() // without one there are no tools for agents, and the daemon says so
	opt.Tools = ocftools.AgentNames()
	var queue *logQueue
	opt.Logger, queue = newLog(level)
	defer queue.flush()
	opt.Ready = func() { _, _ = sddaemon.SdNotify(false, sddaemon.SdNotifyReady) } // nobody listening is no error

	if remote {
		return serve(opt, queue, func(ctx context.Context, opt daemon.Options, leave, restart <-chan struct{}) error {
			return daemon.RunRemote(ctx, opt, how, leave, restart)
		})
	}
	command.Version = version
	opt.Page = command.Page
	opt.Stirred = make(chan int, 1)
	return serve(opt, queue, func(ctx context.Context, opt daemon.Options, leave, restart <-chan struct{}) error {
		for {
			err := daemon.Run(ctx, opt, leave, restart)
			if errors.Is(err, daemon.ErrRemoteNode) {
				return daemon.RunRemote(ctx, opt, how, leave, restart)
			}
			if errors.Is(err, daemon.ErrArbitrator) {
				err = daemon.RunArbitrator(ctx, opt, leave, restart)
			}
			if !errors.Is(err, daemon.ErrLeftSites) {
				return err
			}
		}
	})
}

// serve runs a daemon until a signal ends it, and returns the exit status.
func serve(opt daemon.Options, stderr io.Writer, run func(ctx context.Context, opt daemon.Options, leave, reload <-chan struct{}) error) int {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	leave, reload := make(chan struct{}), make(chan struct{}, 1)
	hungUp, hangUp := context.WithCancel(ctx)
	defer hangUp()
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	var leaving, reloading atomic.Bool
	go func() {
		for s := range signals {
			switch {
			case s == syscall.SIGHUP:
				opt.Logger.Info("reload requested")
				hangUp()
				watch.Wake(reload)
			case !leaving.Swap(true):
				_, _ = sddaemon.SdNotify(false, sddaemon.SdNotifyStopping) // there may be no service manager
				close(leave)
			default:
				opt.Logger.Warn("second signal received: exiting now and leaving resources running", "signal", s)
				cancel()
			}
		}
	}()
	opt.Reload = daemon.Reload{Verify: newSuccessor(opt).verify, Decided: func(refusal error) {
		reloading.Store(refusal == nil)
		if refusal != nil {
			_, _ = sddaemon.SdNotify(false, "STATUS=reload refused: "+strings.ReplaceAll(refusal.Error(), "\n", " ")) // the log has it, too
		}
	}}
	if err := lockMemory(); err != nil {
		opt.Logger.Info("the daemon's memory is not locked and may be swapped out; locking needs CAP_IPC_LOCK", "cause", err)
	}
	go tune(ctx, opt.Stirred)
	good := delayRestart(opt.RunDir, opt.Logger, ctx.Done(), leave, hungUp.Done())
	err := run(ctx, opt, leave, reload)
	if err == nil && ctx.Err() == nil && leaving.Load() && reloading.Swap(false) {
		err = run(ctx, opt, leave, nil) // the stop came too late to cancel the reload, and no successor will follow
	}
	if err != nil {
		opt.Logger.Error("pacelined cannot continue", "err", err)
		if !toJournal() {
			_, _ = fmt.Fprintf(stderr, "error: %v\n", err) // the queue never fails
		}
		return 1
	}
	good()
	if reloading.Load() && !leaving.Load() {
		return exitRestart
	}
	return 0
}
