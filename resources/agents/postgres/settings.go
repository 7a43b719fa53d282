package postgres

import (
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"paceline/resources"
	"paceline/resources/host/account"
	"paceline/resources/host/statefile"
	"paceline/resources/host/supervisor"
)

// Agent is the agent's name.
var Agent = supervisor.Builtin("postgres")

// The versions of PostgreSQL that the agent knows how to run.
const oldest, newest = 13, 18

var meta = resources.MetaData{
	Name: "postgres", AgentVersion: "1.0",
	ShortDesc: "PostgreSQL 13 to 18 with streaming replication and automatic failover",
	LongDesc: "Run this resource as a promotable clone. If the data directories are empty, the database is initialized on one node and cloned to the " +
		"others. After a failover, the old primary automatically rejoins as a replica. Only a node that has every acknowledged write is promoted. " +
		"This agent runs only inside the paceline daemon, which tracks the other nodes.",
	Parameters: []resources.Parameter{
		{Name: "datadir", Required: true, Unique: true, ShortDesc: "Data directory; the same path on all nodes"},
		{Name: "ip", Unique: true, ShortDesc: "Virtual IP that follows the primary"},
		{Name: "cidr_netmask", Type: "integer", ShortDesc: "Prefix length of the virtual IP's subnet; by default that of the interface's subnet"},
		{Name: "nic", ShortDesc: "Network interface for the virtual IP; by default the one whose subnet contains the address"},
		{
			Name: "durability", Type: "select", Default: string(TwoNodes), Values: []string{string(TwoNodes), string(Available)}, Reloadable: true,
			ShortDesc: "What happens to writes while no replica is available: two-nodes blocks them, available lets them continue",
		},
		{
			Name: "quorum_commit", Type: "boolean", Default: "false", Reloadable: true,
			ShortDesc: "With two or more synchronous replicas, do not wait for the slowest one at each commit",
			LongDesc: "A failover then needs two of these replicas, or the old primary. All nodes must run a release that has this parameter. " +
				"It cannot be combined with other_sites.",
		},
		{
			Name: "settings", Reloadable: true, ShortDesc: "PostgreSQL settings for all nodes, as in max_connections=200 log_line_prefix='%m [%p] '",
			LongDesc: "These settings override postgresql.conf and are applied with a reload. `paceline status` lists those that need a restart.",
		},
		{
			Name: "hba", Reloadable: true, ShortDesc: "pg_hba.conf rules for all nodes, separated by semicolons",
			LongDesc: "These rules come before each node's own pg_hba.conf rules and are applied with a reload.",
		},
		{
			Name: "slots", Reloadable: true, ShortDesc: "Permanent physical replication slots for backup tools, separated by spaces",
			LongDesc: "Every node keeps these slots at the primary's position, so they survive a failover. A slot that is removed from the list is not dropped.",
		},
		{
			Name: "before_demote", Reloadable: true, ShortDesc: "Shell command to run on the primary before a switchover, for example to pause a connection pooler",
			LongDesc: "It runs as the database user for at most 10 s. A failure is logged, and the switchover continues.",
		},
		{Name: "after_promote", Reloadable: true, ShortDesc: "Shell command to run on the new primary after every promotion, in the same way as before_demote"},
		{Name: "http_port", Type: "integer", Reloadable: true, ShortDesc: "HTTP port on which each node serves the health checks /primary and /replica for load balancers; off by default"},
		{
			Name: "sslmode", Type: "select", Default: "prefer", Values: []string{"prefer", "require", "verify-ca", "verify-full"}, Reloadable: true,
			ShortDesc: "TLS mode of connections between the nodes, as in libpq; verify-full requires each node's IP address in its certificate",
		},
		{Name: "sslrootcert", Reloadable: true, ShortDesc: "CA certificate file for sslmode verify-ca and verify-full"},
		{
			Name: "other_sites", ShortDesc: "Addresses of the nodes that run this database at other sites, separated by spaces",
			LongDesc: "While a node at another site is the primary, all nodes at this site are its asynchronous replicas. Make the promoted role depend on a ticket, and set password.",
		},
		{
			Name: "max_lag", ShortDesc: "Maximum replication lag for automatic promotion with other_sites, such as 5min; no limit by default",
			LongDesc: "The lag is the time since the node was last known to have all writes, so it includes the duration of the site failover. An operator can " +
				"override the limit with the node attribute accept-loss.",
		},
		{Name: "password", ShortDesc: "Replication password, the same at all sites; by default derived from the cluster key"},
		{Name: "port", Type: "integer", Default: "5432", ShortDesc: "PostgreSQL port; the same on all nodes"},
		{Name: "user", Default: "postgres", ShortDesc: "Operating system user that owns the data and is the database superuser"},
		{Name: "bindir", ShortDesc: "Directory of the PostgreSQL binaries; by default the standard location for the version of the data"},
		{Name: "config", ShortDesc: "Path of postgresql.conf; by default in datadir or in Debian's standard location"},
		{Name: "log_file", ShortDesc: "Log file of the server; by default in /var/log/postgresql"},
		{
			Name: "wal_keep", Type: "integer", ShortDesc: "Maximum WAL, in MiB, that the primary retains for a replica that is down; by default a tenth of the disk",
			LongDesc: "A replica that falls further behind than this is re-cloned.",
		},
		{
			Name: "keep_diverged", Type: "integer", Default: "1024", ShortDesc: "Maximum diverged WAL, in MiB, that is saved from a former primary, up to a tenth of the disk; 0 saves none",
			LongDesc: "Diverged WAL holds writes that reached no other node. It is saved next to the data directory, in datadir.diverged, newest first, and can be " +
				"read with pg_waldump. None of these writes were acknowledged, unless another site took over.",
		},
	},
	Actions: []resources.Action{
		{Name: resources.Start, Timeout: 60 * time.Second},
		{Name: resources.Stop, Timeout: 60 * time.Second},
		{Name: resources.Monitor, Timeout: 20 * time.Second, Interval: 10 * time.Second, Role: "Unpromoted"},
		{Name: resources.Monitor, Timeout: 20 * time.Second, Interval: 9 * time.Second, Role: "Promoted"},
		{Name: resources.Promote, Timeout: 60 * time.Second},
		{Name: resources.Demote, Timeout: 60 * time.Second},
		{Name: resources.Notify, Timeout: 20 * time.Second},
		{Name: resources.ReloadAgent, Timeout: 20 * time.Second},
		{Name: resources.ValidateAll, Timeout: 5 * time.Second},
		{Name: resources.MetaDataOp, Timeout: 5 * time.Second},
	},
}

// settings are a request's parsed parameters.
type settings struct {
	resource   string // of a clone without the number of the instance
	datadir    string
	ip         string
	vip        map[string]string // parameters of the virtual IP
	durability Durability
	port       int
	owner      string
	uid, gid   int
	groups     []int
	bindir     string // "": by the version of the data
	anyBindir  bool   // the parameter is not set
	config     string // "": not found or not given
	log        string
	walKeep    int
	diverged   int64         // bytes
	otherSites []string      // hosts of the nodes of other sites
	maxLag     time.Duration // 0: no limit
	password   string        // "": the cluster's
	server     []assignment  // the parameter settings
	hba        []string
	slots      []string // permanent ones
	httpPort   int      // 0: no listener
	sslMode    string
	sslRoot    string
	// upstream and slot are primary_conninfo and primary_slot_name at startup; "" without a primary. After a rewind, the server accepts no
	// connections until it has the primary's WAL.
	upstream, slot string
	timeline       int  // the only one that the server follows; 0: the latest
	asPrimary      bool // the server starts without recovery
	noArchive      bool // the server starts without restore_command
	switchover     bool // another instance may be waiting for this one to stop
	quorumCommit   bool
	ownWALOnly     bool // the server starts with restore_command suspended
}

var hostName = regexp.MustCompile(`^\w[\w.-]*$`)

var slotName = regexp.MustCompile(`^[a-z0-9_]{1,63}$`)

func parseRequest(req resources.Request) (settings, error) {
	v := resources.NewValues(&meta, req.Params)
	s := settings{
		resource: req.Resource, datadir: filepath.Clean(v.String("datadir")), ip: v.String("ip"), durability: Durability(v.Select("durability")),
		port: v.Int("port", 1, 65535), owner: v.String("user"), bindir: v.String("bindir"), config: v.String("config"), log: v.String("log_file"),
		diverged: int64(v.Int("keep_diverged", 0, 1<<30)) << 20,
	}
	s.anyBindir = s.bindir == ""
	if v.Given("wal_keep") {
		s.walKeep = v.Int("wal_keep", 64, 1<<30)
	}
	s.server = supervisor.Parameter(v, "settings", parseSettings)
	s.hba = supervisor.Parameter(v, "hba", parseHBA)
	s.slots = strings.Fields(v.String("slots"))
	for _, name := range s.slots {
		if !slotName.MatchString(name) || strings.HasPrefix(name, "paceline_") {
			v.Failf("slots", "invalid slot name %q: use up to 63 lowercase letters, digits and underscores, without the prefix paceline_", name)
		}
	}
	if v.Given("http_port") {
		if s.httpPort = v.Int("http_port", 1, 65535); s.httpPort == s.port {
			v.Failf("http_port", "%d is already the PostgreSQL port", s.port)
		}
	}
	if s.sslMode, s.sslRoot = v.Select("sslmode"), v.String("sslrootcert"); strings.HasPrefix(s.sslMode, "verify-") && s.sslRoot == "" {
		v.Failf("sslrootcert", "sslmode=%s requires the path of the CA certificate", s.sslMode)
	}
	s.resource, _, _ = strings.CutLast(s.resource, ":")
	for _, name := range []string{"datadir", "bindir", "config", "log_file", "sslrootcert"} {
		if p := v.String(name); p != "" && !filepath.IsAbs(p) {
			v.Failf(name, "%q is not an absolute path", p)
		}
	}
	if s.datadir == "/" {
		v.Failf("datadir", "the root directory cannot be the data directory")
	}
	s.otherSites, s.password = strings.Fields(strings.ReplaceAll(v.String("other_sites"), ",", " ")), v.String("password")
	for _, host := range s.otherSites {
		if _, err := netip.ParseAddr(host); err != nil && !hostName.MatchString(host) {
			v.Failf("other_sites", "invalid node address or host name %q; omit the port, which is the same at all sites", host)
		}
	}
	switch s.maxLag = v.Duration("max_lag"); {
	case s.maxLag == 0:
	case len(s.otherSites) == 0:
		v.Failf("max_lag", "it applies only with other_sites; within a site only a node that has every acknowledged write is promoted")
	case s.maxLag < 3*surveyPause:
		v.Failf("max_lag", "it must be at least %v: the lag is measured every %v", 3*surveyPause, surveyPause)
	}
	if s.quorumCommit = v.Bool("quorum_commit"); s.quorumCommit && len(s.otherSites) > 0 {
		v.Failf("quorum_commit", "it cannot be combined with other_sites")
	}
	if len(s.otherSites) > 0 && s.password == "" {
		v.Failf("password", "other_sites requires a password that is the same at all sites, as in password=secret:file:/etc/paceline/pg")
	}
	if strings.ContainsFunc(s.password, func(c rune) bool { return c < ' ' || c > '~' }) { // PostgreSQL would normalize others, and scramVerifier does not
		v.Failf("password", "only printable ASCII characters are allowed")
	}
	s.vip = map[string]string{"ip": s.ip}
	for _, name := range []string{"cidr_netmask", "nic"} {
		if v.Given(name) {
			s.vip[name] = v.String(name)
		}
	}
	if s.log == "" {
		s.log = "/var/log/postgresql/" + s.resource + ".log"
		if !statefile.IsDir("/var/log/postgresql") {
			s.log = "/var/log/postgresql-" + s.resource + ".log"
		}
	}
	return s, v.Err()
}

// tlsParams returns the connection parameters for TLS between the nodes.
func (s settings) tlsParams() []assignment {
	if s.sslMode == "" || s.sslMode == "prefer" {
		return nil
	}
	out := []assignment{{"sslmode", s.sslMode}}
	if s.sslRoot != "" {
		out = append(out, assignment{"sslrootcert", s.sslRoot})
	}
	return out
}

// tlsEnv is tlsParams for the environment of PostgreSQL's programs.
func (s settings) tlsEnv() (env []string) {
	for _, a := range s.tlsParams() {
		env = append(env, "PG"+strings.ToUpper(a.name)+"="+a.value)
	}
	return env
}

// streamParams ends a replica's connection string. It sets the sender's timeout, so that backups and logical subscribers keep the server's.
func (s settings) streamParams() string {
	text := " options='-c wal_sender_timeout=10s'"
	for _, a := range s.tlsParams() {
		text += " " + a.name + "=" + quoteConnValue(a.value)
	}
	return text
}

// lookupOwner resolves the user and groups of the data's owner.
func (s *settings) lookupOwner() error {
	u, err := user.Lookup(s.owner)
	if err != nil {
		return fmt.Errorf("user %s does not exist on this node: is PostgreSQL installed?", s.owner)
	}
	if s.uid, err = strconv.Atoi(u.Uid); err != nil {
		return err
	}
	s.groups = account.Groups[int](u) // as for the server: only its own group if the list cannot be read
	s.gid, err = strconv.Atoi(u.Gid)
	return err
}

// useOwnerOfData takes the user and group from the data directory. It never takes root.
func (s *settings) useOwnerOfData() {
	const nobody = 65534
	s.uid, s.gid = nobody, nobody
	var st syscall.Stat_t
	if syscall.Stat(s.datadir, &st) == nil && st.Uid != 0 {
		s.uid, s.gid = int(st.Uid), int(st.Gid)
	}
}

// findBinaries returns the directory and version of the binaries for data of a version, or of the newest ones for 0.
func (s *settings) findBinaries(version int) (dir string, major int) {
	dirs := []string{s.bindir}
	if s.bindir == "" {
		dirs = nil
		for v := newest; v >= oldest; v-- {
			if version == 0 || v == version {
				dirs = append(dirs, fmt.Sprintf("/usr/lib/postgresql/%d/bin", v), fmt.Sprintf("/usr/pgsql-%d/bin", v), fmt.Sprintf("/usr/lib/postgresql%d/bin", v))
			}
		}
		dirs = append(dirs, "/usr/bin", "/usr/local/bin", "/usr/local/pgsql/bin")
		dirs = append(dirs, slices.DeleteFunc(filepath.SplitList(os.Getenv("PATH")), func(d string) bool { return !filepath.IsAbs(d) })...)
	}
	for _, d := range dirs {
		if major := versionOf(d); major != 0 && (version == 0 || major == version || s.bindir != "") {
			return d, major
		}
	}
	return "", 0
}

// needed are the programs that the agent runs.
var needed = []string{"postgres", "initdb", "pg_basebackup", "pg_rewind", "pg_controldata"}

func versionOf(dir string) int {
	if slices.ContainsFunc(needed, func(name string) bool { return !exists(filepath.Join(dir, name)) }) {
		return 0
	}
	out, err := exec.Command(filepath.Join(dir, "postgres"), "-V").Output()
	if err != nil {
		return 0
	}
	return majorOf(string(out))
}

// majorOf reads "postgres (PostgreSQL) 15.18 (Debian 15.18-0+deb12u1)".
func majorOf(text string) int {
	_, text, _ = strings.Cut(text, "(PostgreSQL) ")
	end := strings.IndexFunc(text, func(c rune) bool { return c < '0' || c > '9' })
	major, _ := strconv.Atoi(text[:max(end, 0)]) // 0 if there is none
	return major
}
