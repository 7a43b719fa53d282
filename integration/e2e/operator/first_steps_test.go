package operator

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
)

var configurationBlock = regexp.MustCompile("(?s)```\n(primitive.*?)```")

func readManual(t *testing.T, page string) string {
	t.Helper()
	text, err := os.ReadFile("../../../docs/" + page)
	must(t, err)
	return string(text)
}

// pageStep is what a test knows about one command of a page.
type pageStep struct {
	flags string                 // added to the command, such as the --yes that a terminal would ask for
	says  string                 // a regular expression for its output
	then  func(*api.Status) bool // the effect that the page describes
}

// followPage runs the commands of a page in order on node1, and waits for the effect of each.
func followPage(t *testing.T, c *cluster.Cluster, text string, steps map[string]pageStep) {
	t.Helper()
	lines := commandsOf(text)
	for line := range steps {
		if !slices.Contains(lines, line) {
			t.Errorf("the page no longer has the command %q", line)
		}
	}
	w := &wordsStory{Cluster: c}
	for _, line := range lines {
		step := steps[line]
		if out, status := w.typed(t, "node1", line+" "+step.flags); status != 0 || !regexp.MustCompile(step.says).MatchString(out) {
			t.Fatalf("%s\nexit status %d, want 0, and %q in:\n%s", line, status, step.says, out)
		}
		await(t, c, "the effect of "+line, func(s *api.Status) bool { return cluster.Quiet(s) && (step.then == nil || step.then(s)) })
	}
}

// runsOn is true if the resource runs on one of the nodes; the empty name stands for none.
func runsOn(resource string, nodes ...string) func(*api.Status) bool {
	return func(s *api.Status) bool { return slices.Contains(nodes, cluster.Where(s, resource)) }
}

// The commands of the tutorial for one machine lead to a fencing and a failover.
func TestTryIt(t *testing.T) {
	name := storyLab(t, 3).Name
	dir := t.TempDir()
	must(t, os.Symlink(binaries(t), filepath.Join(dir, "bin")))
	run := func(line string) (string, error) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), 2*storyMax)
		defer cancel()
		cmd := exec.CommandContext(ctx, "sh", "-c", line)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "PACELINE_LAB="+name)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	t.Cleanup(func() { _, _ = run("bin/paceline-lab down") }) // it fails if the page's own command has run
	const onNode1 = "bin/paceline-lab exec node1 -- paceline "
	want := map[string]string{
		onNode1 + "status":              `(?s)Protected: no.*Online: \[ node1 node2 node3 \]`,
		"bin/paceline-lab power":        `node2.*cut|cut.*node2`,
		onNode1 + "resource locate vip": `node[13]`,
		onNode1 + "cluster status":      `node2 .*online`,
		onNode1 + "history":             `start vip on node[13]`,
	}
	for _, line := range blocksOf(readManual(t, "tutorials/try-it.md"), "sh") {
		says := regexp.MustCompile(want[line])
		delete(want, line)
		out, err := run(line)
		// Only commands that read have an expected output, so they can be repeated until the cluster has caught up.
		for end := time.Now().Add(storyMax); !says.MatchString(out) && time.Now().Before(end); out, err = run(line) {
			time.Sleep(200 * time.Millisecond)
		}
		if err != nil || !says.MatchString(out) {
			t.Fatalf("%s: %v, want %q in:\n%s", line, err, says, out)
		}
	}
	if len(want) > 0 {
		t.Errorf("the page no longer has the commands of %v", want)
	}
}

// The guide for systemd services works as printed, and its health check moves a service that runs but responds with errors.
func TestSystemdServiceGuide(t *testing.T) {
	text := readManual(t, "how-to/systemd-service.md")
	o := storyLab(t, 3)
	if err := lab.SystemdUsable(); err != nil {
		t.Skip(err)
	}
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip("needs python3 as the web service")
	}
	o.Systemd = true
	o.Units = map[string]string{"shop.service": "[Service]\nRuntimeDirectory=shop\nExecStart=python3 -m http.server 8080 --directory /run/shop\n"}
	c := start(t, cluster.Options{Lab: o})
	must(t, c.Load(t.Context(), `primitive power stonith:fence_lab params pcmk_host_list="node1 node2 node3"`))
	blocks := configurationBlock.FindAllStringSubmatch(text, -1)
	if len(blocks) != 2 {
		t.Fatalf("the guide has %d configurations, want shop.crm and check.crm", len(blocks))
	}
	for i, name := range []string{"shop.crm", "check.crm"} {
		crm := strings.NewReader(strings.ReplaceAll(blocks[i][1], "10.0.0.101", vip))
		_, err := c.Node("node1").ExecInput(t.Context(), crm, "sh", "-ec", "mkdir -p /run/words; cat >/run/words/"+name)
		must(t, err)
	}
	anywhere := []string{"node1", "node2", "node3"}
	template, byHand, _ := strings.Cut(text, "To configure the service by hand")
	w := &wordsStory{Cluster: c}
	w.remember(t)
	followPage(t, c, strings.ReplaceAll(template, "10.0.0.101", vip), map[string]pageStep{
		"paceline service add shop --vip " + vip + " --wait": {then: runsOn("shop-service", anywhere...)},
	})
	w.prepare(t, "node1", "paceline resource stop shop --yes --wait")
	w.reset(t)
	await(t, c, "the template's resources to be removed", cluster.Quiet)

	followPage(t, c, byHand, map[string]pageStep{
		"paceline configure load update shop.crm --wait":  {then: runsOn("shop-service", anywhere...)},
		"paceline resource locate shop":                   {says: "node[123]"},
		"paceline configure load update check.crm --wait": {then: runsOn("shop-check", anywhere...)},
		"paceline service restart shop":                   {flags: "--yes"},
		"paceline resource move shop node2":               {then: runsOn("shop-check", "node2")},
		"paceline resource stop shop":                     {flags: "--yes", then: runsOn("shop-ip", "")},
		"paceline resource start shop":                    {then: runsOn("shop-check", anywhere...)},
	})

	broken := cluster.Where(await(t, c, "an idle cluster", cluster.Quiet), "shop-service")
	_, err := c.Node(broken).Exec(t.Context(), "rmdir", "/run/shop")
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute+2*storyMax) // the restarted check waits for a minute
	defer cancel()
	_, err = c.AwaitOn(ctx, "node1", "the group on another node", func(s *api.Status) bool {
		return cmp.Or(cluster.Where(s, "shop-check"), broken) != broken
	})
	must(t, err)
}

// Each command of the guide for constraints has the effect that the guide describes.
func TestConstraintsGuide(t *testing.T) {
	c := start(t, cluster.Options{Lab: storyLab(t, 3)})
	text := `primitive power stonith:fence_lab params pcmk_host_list="node1 node2 node3"` + "\n"
	for _, name := range []string{"web", "db", "reports"} {
		text += "primitive " + name + " ocf:paceline:process params command=sleep args=1000000\n"
	}
	must(t, c.Load(t.Context(), text))
	await(t, c, "the resources to start", func(s *api.Status) bool { return cluster.Quiet(s) && cluster.Where(s, "reports") != "" })
	with := func(resource string, want bool) func(*api.Status) bool {
		return func(s *api.Status) bool {
			on := cluster.Where(s, resource)
			return on != "" && (on == cluster.Where(s, "db")) == want
		}
	}
	followPage(t, c, readManual(t, "how-to/constraints.md"), map[string]pageStep{
		"paceline configure location web-prefers-node1 web 100: node1":                                  {then: runsOn("web", "node1")},
		"paceline configure location db-not-on-node3 db -inf: node3":                                    {then: runsOn("db", "node1", "node2")},
		"paceline resource ban reports node1 --until 2h":                                                {then: runsOn("reports", "node2", "node3")},
		"paceline configure colocation web-with-db inf: web db":                                         {then: with("web", true)},
		"paceline configure colocation reports-away-from-db -100: reports db":                           {then: with("reports", false)},
		"paceline configure location reports-on-ssd reports rule -inf: not_defined disk or disk ne ssd": {then: runsOn("reports", "node2", "node3")},
		"paceline resource constraints web":                                                             {says: "db-before-web"},
	})
}
