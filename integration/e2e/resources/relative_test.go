package resources

import (
	"context"
	"testing"
	"time"

	"paceline/integration/lab"
)

// Jobs run in another working directory than the daemon, so the daemon must not pass its relative directories on.
func TestJobsRunWithRelativeDirectories(t *testing.T) {
	o := storyLab(t, 1)
	o.Bin = binaries(t)
	l, err := lab.New(o)
	must(t, err)
	t.Cleanup(func() { must(t, l.Down()) })
	must(t, l.Up(t.Context()))
	const script = `set -e
cd /srv
export PACELINE_SOCKET=run/paceline.sock
mkdir etc lib run
pacelined -config-dir etc -data-dir lib -run-dir run >log 2>&1 &
until [ -S run/paceline.sock ]; do kill -0 $!; sleep 0.05; done
paceline cluster init --name t --node n1 --address 127.0.0.1
paceline --yes configure primitive j ocf:paceline:job params schedule=yearly command=true --wait
paceline job run j --wait`
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, err = l.Node("node1").Exec(ctx, "sh", "-c", script)
	must(t, err)
}
