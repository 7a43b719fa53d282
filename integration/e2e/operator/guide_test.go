package operator

import (
	"cmp"
	"os"
	"regexp"
	"strings"
	"testing"

	"paceline/agent/api"
	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
	"paceline/integration/testrun/suite"
)

const (
	guideFencing = "paceline fence add ipmi node1=10.0.1.1 node2=10.0.1.2 node3=10.0.1.3 --username admin --agent fence_ipmilan --cipher 3 --wait"
	guideService = "paceline service add nginx --vip 10.0.0.100 --name front --wait"
)

// setupCommands counts what the guide has its reader type on all machines together, up to the command that completes the setup.
func setupCommands(text string) (n int) {
	setup, _, _ := strings.Cut(text, "The setup is complete")
	for _, m := range regexp.MustCompile("(?s)(every node:\n\n)?```\\w*\n(.*?)```").FindAllStringSubmatch(setup, -1) {
		n += strings.Count(m[2], "\n") * map[bool]int{true: 3, false: 1}[m[1] != ""]
	}
	return n
}

// checkGuideSetup checks what the guide promises as soon as the setup is complete.
func checkGuideSetup(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	client, err := c.API("node1")
	must(t, err)
	s, err := client.Status(t.Context())
	must(t, err)
	active := cluster.Together(s, "front-ip", "front-service")
	if active == "" {
		t.Fatalf("--wait has returned, but the service is not running: %+v", s.Resources)
	}
	for _, node := range []string{"node1", "node2", "node3"} {
		upgradePackage(t, c, node, "nginx")
		if _, err := c.Node(node).Exec(t.Context(), "systemctl", "is-active", "nginx"); (err == nil) != (node == active) {
			t.Errorf("nginx is to run only on %s; on %s: %v", active, node, err)
		}
		if _, err := c.Node(node).Exec(t.Context(), "systemctl", "is-enabled", "nginx"); err == nil {
			t.Errorf("--wait has returned, but nginx still starts at boot on %s", node)
		}
	}
	if page := shell(t, c, "node1", "exec 3<>/dev/tcp/"+vip+`/80; printf 'GET / HTTP/1.0\r\n\r\n' >&3; cat <&3`); !strings.Contains(page, "Server: nginx") {
		t.Errorf("the virtual IP responds with %q", page)
	}
	shell(t, c, "node1", "paceline audit")
	await(t, c, "protection", func(s *api.Status) bool { return s.Protected.Yes && len(s.Failures) == 0 })
}

// guideWords are the commands of docs/tutorials/getting-started.md that need something of the machines they are typed on: three that belong to no
// cluster yet, and one that becomes a witness.
var guideWords = map[string]word{
	"paceline cluster init --name shop --address 10.0.0.1 --nodes 3": {says: "(?s)paceline cluster join .*paceline cluster join "},
	"paceline cluster join TOKEN --address 10.0.0.2":                 {on: "node2", says: "is a (member|voter) of cluster shop"},
	"paceline cluster join TOKEN --address 10.0.0.3":                 {on: "node3", says: "is a (member|voter) of cluster shop"},
	"paceline cluster token":                                         {says: `^paceline1\.`},
	guideFencing:                                                     {typed: guideFencing + " <" + cluster.BMCPasswordFile, says: "fence test of node3: passed", after: "rm " + cluster.BMCPasswordFile},
	guideService:                                                     {says: "committed"},
	"paceline configure show":                                        {says: `password="?secret:cluster:fence-node1`},
	"paceline node fence node3":                                      {typed: "paceline node fence node3 --yes", says: "confirmed by fence-node3", settle: true},
	"paceline node fence --confirmed NODE":                           {typed: "paceline node fence --confirmed node2", status: 3, says: "node2"},
	"paceline resource locate front":                                 {says: "node[123]"},
	"paceline resource move front node2":                             {says: "node2", settle: true},
	"paceline status --watch":                                        {typed: untilInterrupted("paceline status --watch", "Online: "), says: "Online: "},
	"paceline cluster join TOKEN --witness":                          {on: "node4", says: "is a witness of cluster shop"},
	"ssh old cibadmin -Q | paceline configure import - --dry-run":    {before: "paceline configure xml >cib.xml"},
}

// The guide for the first day leads where it says: its commands, typed in their order on new machines. Only what a
// lab does not have is another: the addresses, and simulated BMCs. At the end the active node crashes.
func TestGettingStarted(t *testing.T) {
	text, err := os.ReadFile("../../../docs/tutorials/getting-started.md")
	must(t, err)
	o := storyLab(t, 4)
	if err := lab.SystemdUsable(); err != nil {
		t.Skip(err)
	}
	o.Systemd = true
	needPackage(t, "nginx")
	c, err := cluster.Boot(t.Context(), cluster.Options{Lab: o, Bin: binaries(t)})
	must(t, err)
	cleanUp(t, c)
	w := &wordsStory{Cluster: c}

	simulateBMCs(t, c, "admin", "node1", "node2", "node3")

	here := strings.NewReplacer("10.0.1.", bmcPrefix, "10.0.0.100", "10.77.0.200", "10.0.0.", "10.77.0.1").Replace
	if n := setupCommands(string(text)); n != 8 || configurationBlock.Match(text) {
		t.Errorf("the guide promises eight commands and no file, and has %d commands", n)
	}
	for _, node := range []string{"node1", "node2", "node3"} {
		installPackage(t, c, node, "nginx", "nginx")
	}

	lines := commandsOf(string(text))
	for line := range guideWords {
		if !strings.Contains(string(text), line) {
			t.Errorf("the guide has no command %q any more", line)
		}
	}
	three := func(s *api.Status) bool {
		return cluster.Online(s, "node1", "node2", "node3") && s.Quorum.Total >= 3 && cluster.Quiet(s)
	}
	token := regexp.MustCompile(`paceline1\.\S+`)
	var tokens []string
	for _, line := range lines {
		k := guideWords[line]
		if k.settle {
			await(t, c, "three nodes for "+line, three)
		}
		w.prepare(t, "node1", k.before)
		typed := here(cmp.Or(k.typed, line))
		if strings.Contains(typed, "TOKEN") {
			typed, tokens = strings.ReplaceAll(typed, "TOKEN", tokens[0]), tokens[1:]
		}
		out, status := w.typed(t, cmp.Or(k.on, "node1"), typed)
		if status != k.status || !regexp.MustCompile(k.says).MatchString(out) {
			t.Fatalf("%s\nexit status %d, want %d, and %q in:\n%s", line, status, k.status, k.says, out)
		}
		w.prepare(t, "node1", k.after)
		tokens = append(tokens, token.FindAllString(out, -1)...)
		if line == guideService {
			t.Log(out)
			checkGuideSetup(t, c)
		}
	}
	await(t, c, "the shop front to be open, and protected", func(s *api.Status) bool {
		return three(s) && s.Protected.Yes && cluster.Where(s, "front-ip") == "node2" && cluster.Where(s, "front-service") == "node2"
	})
	survivesCrash(t, c, "front-ip", "front-service")
}

// takePicture saves the README's screenshot of the web UI.
func takePicture(t *testing.T, c *cluster.Cluster, file string) {
	t.Helper()
	for _, node := range []string{"node1", "node2", "node3"} {
		_, err := c.Run(t.Context(), "node1", "fence", "test", node)
		must(t, err)
	}
	w := watch(t, c)
	w.logsIn("admin")
	must(t, w.SetViewport(1320, 830, false))
	w.reads("#head", "Protected")
	must(t, w.Screenshot(file, false))
}

// The README's configuration works as printed, with the real fence_ipmilan. Only its addresses are the lab's.
func TestReadmeConfiguration(t *testing.T) {
	text, err := os.ReadFile("../../../README.md")
	must(t, err)
	block := regexp.MustCompile("(?s)```\n(property.*?)```").FindSubmatch(text)
	if block == nil {
		t.Fatal("the README has no configuration")
	}
	o := storyLab(t, 3)
	if err := lab.SystemdUsable(); err != nil {
		t.Skip(err)
	}
	o.Systemd = true
	o.Units = map[string]string{"shop.service": "[Service]\nExecStart=sleep 1000000\n"}
	c := start(t, cluster.Options{Lab: o})
	simulateBMCs(t, c, "ha", "node1", "node2", "node3")
	shell(t, c, "node1", "paceline secret set ipmi <"+cluster.BMCPasswordFile)
	must(t, c.Load(t.Context(), strings.NewReplacer("10.0.9.", bmcPrefix, "10.0.0.100", vip).Replace(string(block[1]))))
	await(t, c, "the shop to run, and to be protected", func(s *api.Status) bool {
		return cluster.Quiet(s) && s.Protected.Yes && cluster.Where(s, "shop") != ""
	})
	if file := "../../../docs/dashboard.png"; suite.Is("picture") {
		takePicture(t, c, file)
	}
	survivesCrash(t, c, "ip", "shop")
}
