package suite

// A Suite is a named test run or benchmark. Its commands run in sh at the top of the source, with $N, $SEED and $WITH.
type Suite struct {
	Name, About string
	Nightly     bool   // part of make nightly
	Count       int    // the default of N; 0 if the suite takes none
	Input       string // the default of WITH; "" if the suite takes none
	Prepare     string // runs first
	Tests       string // arguments of go test
	Command     string // runs instead of go test
}

const e2e = "./integration/e2e/"

// All is the table of suites.
var All = []Suite{
	// In virtual time.
	{Name: "explore", About: "search N fresh seeds of configurations, commands and faults (SEED is the first)", Nightly: true, Count: 20000,
		Tests: "./integration/explorer -run '^TestExplore$' -seeds $N ${SEED:+-first $SEED}"},
	{Name: "sim", About: "simulate clusters under faults from N seeds", Nightly: true, Count: 10000,
		Tests: "./integration/simulation -run '^TestSeeds$' -seeds $N -seed ${SEED:-0}"},
	{Name: "sim-nodes", About: "run complete daemons under faults from N seeds", Nightly: true, Count: 500,
		Tests: "./agent/daemon -run '^TestWholeNodes' -whole $N -whole-seed ${SEED:-1}"},
	{Name: "sim-migrations", About: "plan live migrations under faults from N seeds", Count: 10000,
		Tests: "./agent/scheduler -run '^TestRandomMigrations$' -migrations $N"},
	{Name: "sim-dlm", About: "simulate the DLM's lockspaces and fcntl locks from N seeds", Nightly: true, Count: 10000,
		Tests: "./resources/agents/dlm/lockspace -run '^TestSeeds$'"},
	{Name: "sim-sites", About: "simulate multi-site tickets under faults from N seeds", Count: 10000,
		Tests: "./agent/sites/register -run '^TestSeeds$' -seeds $N -seed ${SEED:-0}"},
	{Name: "model", About: "model-check two-node mode with large bounds (several GiB)",
		Tests: "./integration/model -run 'TestRulesHold|TestEveryBrokenRuleIsFound' -large"},
	{Name: "properties", About: "run the property tests with new random cases, N times as many as usual", Count: 50,
		Tests: `$(go list -f '{{range .TestImports}}{{if eq . "pgregory.net/rapid"}}{{$.ImportPath}} {{end}}{{end}}' ./...) -rapid.seed=${SEED:-0} -rapid.checks=$((100 * N))`},
	{Name: "fuzz", About: "run each fuzzer for N seconds; failing inputs are saved in testdata", Count: 60,
		Command: `grep -rn --include='*_test.go' -o '^func Fuzz[A-Za-z]*' agent ctl fencing resources integration | sed 's#/[^/]*_test.go:[0-9]*:func # #' |
			while read -r pkg name; do echo "== $name in $pkg"; go test ./$pkg -run '^$' -fuzz "^$name\$" -fuzztime ${N}s -fuzzminimizetime 1s -parallel 2; done`},
	{Name: "race-short", About: "run make check: the short tests with the race detector", Nightly: true, Command: "make check"},
	{Name: "race", About: "run all tests with the race detector",
		Command: "CGO_ENABLED=1 go run ./integration/testrun installed -race"},

	// Beside other products.
	{Name: "conformance", About: "run the recorded Pacemaker cases in the directory WITH", Nightly: true, Input: Tools + "/conformance",
		Prepare: `export PACELINE_CONFORMANCE="$WITH"`,
		Tests:   "./agent/scheduler ./agent/scheduler/whatif ./agent/timeline ./ctl/command -run '^Test(Conformance|MutatedDocuments|EveryInputReplays)'"},
	{Name: "differential", About: "compare the plans for N random clusters with those of crm_simulate", Nightly: true, Count: 50,
		Tests: "./agent/scheduler -run '^TestDifferential$'"},
	{Name: "vrrp", About: "compare keepalived and paceline under N random faults on each of ten files", Nightly: true, Count: 10,
		Tests: e2e + "network -run '^TestRandomFaultsBesideKeepalived$'"},
	{Name: "addresses", About: "run the HAProxy guide, and fail addresses over after network faults (haproxy, openssl)", Nightly: true,
		Tests: e2e + "network -run '^TestAddress' -parallel 8"},
	{Name: "keepalived", About: "import the keepalived files in the directory WITH, and compare failovers", Nightly: true, Input: Tools + "/keepalived",
		Tests: e2e + "network -run '^TestKeepalived' -parallel 8"},
	{Name: "frontends", About: "download pcs, crmsh and Ansible into WITH, and run them on paceline's tools", Nightly: true, Input: Tools + "/frontends",
		Prepare: e2e + `frontends/fetch.sh "$WITH"`, Tests: e2e + "frontends"},
	{Name: "adoption", About: "adopt a running Pacemaker cluster and give it back (pacemaker, corosync)", Nightly: true,
		Tests: e2e + "frontends -run '^TestAdoption'"},
	{Name: "adopted-databases", About: "adopt PAF, Galera and Redis from Pacemaker, remove it, and fail over", Nightly: true,
		Tests: e2e + "data -run '^TestAdoptedDatabases$'"},
	{Name: "tool-calls", About: "compare N generated calls of the tools with a running Pacemaker's", Nightly: true, Count: 5000,
		Tests: e2e + "frontends -run '^TestGeneratedCalls$'"},

	// On real daemons in the lab.
	{Name: "daily", About: "take Debian's Redis through package upgrades, a new node, Ansible and its removal; guard a remote node's unit", Nightly: true,
		Tests: e2e + "operator -run '^Test(Redis|RemoteUnit)ThroughDailyOperations$'"},
	{Name: "leaks", About: "make every native agent fail with secrets, and search all routes, logs, reports and alerts for them", Nightly: true, Tests: "./integration/leaks"},
	{Name: "cuts", About: "power off the active node N times", Nightly: true, Count: 50, Tests: e2e + "cluster -run '^TestPowerCuts$'"},
	{Name: "splits", About: "partition a two-node cluster N times", Nightly: true, Count: 50, Tests: e2e + "fencing -run '^TestSplits$'"},
	{Name: "faults", About: "run the fault tests at full length: long pauses, long partitions, flapping links", Nightly: true,
		Tests: e2e + "fencing -run '^Test(FaultyDevices|LinkFaults|Pauses|ClonedNode|TwoNodesFromTheDark|WitnessesOfTwoClusters|CutOffNodeObeysPolicy|WatchdogOnly|PoisonPills)$'"},
	{Name: "idle", About: "hold N idle connections to a daemon", Nightly: true, Count: 10000, Tests: e2e + "cluster -run '^TestIdleConnections$'"},
	{Name: "jobs", About: "run N slots of a scheduled job during power failures and elections", Nightly: true, Count: 100, Tests: e2e + "resources -run '^TestJobs$'"},
	{Name: "names", About: "measure N times how long resolvers take to follow a move and a power failure", Nightly: true, Count: 20,
		Tests: e2e + "network -run '^TestResolvers$'"},
	{Name: "edges", About: "power off one of three edge sites N times", Nightly: true, Count: 9, Tests: e2e + "network -run '^TestEdgesInThreePlaces$'"},
	{Name: "site-faults", About: "inject N random faults into two sites and their arbitrator, then into PostgreSQL across both", Nightly: true, Count: 100,
		Tests: e2e + "data -run 'SitesUnder.*Faults$'"},
	{Name: "database", About: "power off the primary of a replicated Redis N times", Nightly: true, Count: 50, Tests: e2e + "data -run '^TestDatabase$'"},
	{Name: "postgres", About: "inject N random faults into PostgreSQL under load, and compare failover with PAF and Patroni", Nightly: true, Count: 50,
		Tests: e2e + "data -run '^TestPostgres(Faults|Peer|Patroni|Restore|TLSAndNoSync)$'"},
	{Name: "postgres-switchover", About: "measure the pauses of N switchovers behind PgBouncer, and compare with Patroni", Nightly: true, Count: 20,
		Tests: e2e + "data -parallel 1 -run '^TestPostgresPooler'"},
	{Name: "postgres-older", About: "power off PostgreSQL nodes while one runs WITH, an earlier pacelined", Nightly: true, Input: Tools + "/pacelined",
		Tests: e2e + "data -run '^TestPostgresFaults$' -faults '^power cut of (the primary|a replica)$'"},
	{Name: "postgres-minor", About: "upgrade PostgreSQL under load, from WITH/old/bin to the minor version in WITH/new/bin", Nightly: true, Input: Tools + "/postgres-minor",
		Tests: e2e + "data -run '^TestPostgresMinorUpgrade$'"},
	{Name: "postgres-major", About: "the same, to a new major version", Nightly: true, Input: Tools + "/postgres-major",
		Tests: e2e + "data -run '^TestPostgresMajorUpgrade$'"},
	{Name: "rolling", About: "reboot three nodes in turn under a web client and a PostgreSQL writer", Nightly: true, Tests: e2e + "data -run '^TestRollingReboot$'"},
	{Name: "console", About: "use the web UI in Chromium, with PostgreSQL and with 1,000 resources", Nightly: true,
		Tests: e2e + "operator ./ctl/command -p 1 -run '^Test(ConsoleWithDatabase|DashboardOfALargeCluster)$'"},
	{Name: "picture", About: "retake the screenshot docs/dashboard.png", Tests: e2e + "operator -run '^TestReadmeConfiguration$'"},
	{Name: "chaos", About: "inject random faults for N minutes; report in bin/chaos-report", Count: 30,
		Command: "go build -o bin/chaos ./integration/chaos; bin/chaos -bin bin -minutes $N -seed ${SEED:-0}"},
	{Name: "soak", About: "check five nodes with 200 resources for leaks for N minutes; plot in bin/soak-report", Count: 60,
		Command: "go build -o bin/soak ./integration/soak; bin/soak -bin bin -minutes $N"},
	{Name: "rest", About: "check for N minutes that an idle cluster triggers no alert rule; report in bin/rest-report", Count: 60,
		Command: "go build -o bin/rest ./integration/rest; bin/rest -bin bin -minutes $N"},

	// With QEMU, and on packages.
	{Name: "moves", About: "migrate virtual machines N times, and cut the power in each phase of a migration", Nightly: true, Count: 20,
		Tests: e2e + "vm -run '^Test(MachineMoves|Libvirt|InterruptedMigrations)'"},
	{Name: "guestnode", About: "migrate a guest node and power off its host", Nightly: true, Tests: e2e + "vm -run '^TestGuestNode$'"},
	{Name: "cloudinit", About: "boot Debian's cloud-init with a static address (mmdebstrap, cpio)", Nightly: true, Input: "bin/cloud-guest",
		Prepare: `integration/lab/machine/cloud-guest.sh "$WITH" ` + Tools + "/guest", Tests: "./resources/agents/vm -run '^TestCloudInit$'"},
	{Name: "qemu-versions", About: "migrate between this machine's QEMU and WITH, a newer one", Nightly: true, Input: Tools + "/qemu-system-x86_64",
		Tests: "./resources/agents/vm -run '^TestOtherVersion$'"},
	{Name: "test-dist", About: "build the packages into WITH, and test them in the lab (rpm, qemu-user-static)", Nightly: true, Input: "dist",
		Prepare: `make dist DIST="$WITH"`, Tests: "./integration/packaging"},
	{Name: "test-vms", About: "test the Debian package on Debian's kernel in QEMU guests (mmdebstrap)", Nightly: true, Input: "bin/deb",
		Prepare: `rm -f "$WITH"/paceline_*.deb; make deb DIST="$WITH"`, Tests: "./integration/vms/... -p 1"},

	// Benchmarks.
	{Name: "bench", About: "measure failover, recovery, election, moves and idle load", Command: "go build -o bin/bench ./integration/bench; bin/bench -bin bin"},
	{Name: "bench-scheduler", About: "measure planning for up to 10,000 resources, beside crm_simulate", Command: "go build -o bin/bench-scheduler ./integration/bench/scheduler; bin/bench-scheduler -bin bin"},
	{Name: "bench-growth", About: "measure how cost grows with the size of a cluster, beside an earlier release", Command: "go build -o bin/bench-growth ./integration/bench/growth; bin/bench-growth -bin bin"},
	{Name: "bench-balancer", About: "compare the load balancer's CPU cost with HAProxy and nginx in N rounds (libnginx-mod-stream, wrk)", Nightly: true, Count: 5,
		Tests: "./resources/agents/balancer/dataplane -run '^TestCost$'"},
	{Name: "bench-dns", About: "compare the cost of a DNS response with BIND, Knot and CoreDNS in N rounds (dnsperf)", Nightly: true, Count: 7,
		Tests: "./resources/agents/dns -run '^TestCost$'"},
}
