package keepalived

import (
	"fmt"
	"io/fs"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"paceline/ctl/crm"
)

const password = "Zq7hunter"

// vrrp returns an instance whose further settings begin on its line 5.
func vrrp(settings string) string {
	return "vrrp_instance web {\ninterface eth0\nvirtual_router_id 7\nvirtual_ipaddress { 192.0.2.10 }\n" + settings + "\n}\n"
}

// script returns a vrrp_script of four lines.
func script(name, setting string) string {
	return "vrrp_script " + name + " {\nscript /bin/" + name + "\n" + setting + "\n}\n"
}

// virtual returns a virtual_server whose settings begin on its line 2.
func virtual(settings string) string { return "virtual_server 192.0.2.10 80 {\n" + settings + "\n}\n" }

var included = fstest.MapFS{
	"etc/k/conf.d/1.conf":      {Data: []byte("include ../inner.conf")},
	"etc/k/conf.d/.2.conf":     {Data: []byte("}")},
	"etc/k/inner.conf":         {Data: []byte("priority 77")},
	"etc/k/loop.conf":          {Data: []byte("include loop.conf")},
	"etc/k/pipe.conf":          {Mode: fs.ModeNamedPipe},
	"etc/k/large.conf":         {Data: []byte(strings.Repeat("#", SizeMax))},
	"etc/k/password-only.conf": {Data: []byte(password)},
}

// convert imports one text for each node: a in a.conf, b in b.conf and so on.
func convert(texts ...string) Result {
	var sources []Source
	for i, text := range texts {
		node := string(rune('a' + i))
		sources = append(sources, Source{Node: node, File: node + ".conf", Text: []byte(text)})
	}
	return Import(sources, Options{Root: included, Dir: "/etc/k", ScriptUser: "root"})
}

var continuation = regexp.MustCompile(` \\\n\s*`)

// flat returns the output with one statement on each line, followed by the notes.
func flat(r Result) string {
	text := continuation.ReplaceAllString(r.Text, " ")
	for _, n := range r.Notes {
		text += n.String() + "\n"
	}
	return text
}

func TestPair(t *testing.T) {
	const file = `! a pair of proxies
global_defs {
	script_user probe staff
}
vrrp_script proxy
{
	script "/usr/bin/pgrep -x haproxy"  # the brace above is on its own line
	interval 2
	fall 3
	weight -20
}
vrrp_instance web {
	interface eth0
	virtual_router_id 7
@a	priority 110
@^a	priority 100
	authentication {
		auth_pass ` + password + `
	}
	virtual_ipaddress {
		192.0.2.10
	}
	track_script {
		proxy
	}
	notify_master /bin/promote root
}
`
	const want = `primitive track-proxy ocf:paceline:check params kind=command target="exec /usr/bin/pgrep -x haproxy" check_interval=2s attempt_timeout=2s rise=1 fall=3 user=probe group=staff attribute=track-proxy op monitor interval=10s
clone track-proxy-clone track-proxy meta safe-to-duplicate=true
primitive link-eth0 ocf:paceline:check params kind=link target=eth0 check_interval=500ms rise=1 fall=1 attribute=link-eth0 op monitor interval=10s
clone link-eth0-clone link-eth0 meta safe-to-duplicate=true
primitive notify-web ocf:paceline:hook params ip=192.0.2.10 track=link-eth0 start="exec /bin/promote" command_timeout=1h op monitor interval=10s
clone notify-web-clone notify-web meta safe-to-duplicate=true
primitive vip-192.0.2.10 ocf:paceline:vip params ip=192.0.2.10 cidr_netmask=32 nic=eth0 dad=no op monitor interval=10s
group vrrp-web vip-192.0.2.10 meta safe-to-duplicate=true resource-stickiness=1 move-delay=2285ms failure-move-after=0 failure-timeout=10s
location vrrp-web-a vrrp-web 900: a
location vrrp-web-b vrrp-web 800: b
location vrrp-web-track-proxy vrrp-web rule 200: track-proxy eq 1
location vrrp-web-link-eth0 vrrp-web rule -inf: link-eth0 ne 1
order notify-web-first Optional: notify-web-clone vrrp-web
order track-proxy-first Optional: track-proxy-clone vrrp-web
order link-eth0-first Optional: link-eth0-clone vrrp-web
property cib-bootstrap-options: stonith-enabled=false node-timeout=1250ms
a.conf: review: the output disables fencing, as keepalived has none; remove its property statement if the cluster has fence devices
a.conf: review: a node that loses the network of an address but keeps its carrier and another cluster link is replaced only if a gateway, a third node or a client responds on that network
a.conf: review: an address can return to a repaired node a few seconds later than with keepalived; the backup serves it meanwhile
a.conf:17-19: omitted: authentication: paceline does not use VRRP; the nodes have their own authenticated heartbeats
a.conf:26: review: notify_master: notify scripts run one at a time, and one that has not exited after an hour is killed with its children (command_timeout)
b.conf:17-19: omitted: authentication: paceline does not use VRRP; the nodes have their own authenticated heartbeats
b.conf:26: review: notify_master: notify scripts run one at a time, and one that has not exited after an hour is killed with its children (command_timeout)
`
	r := convert(file, file)
	if got := flat(r); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestConversions(t *testing.T) {
	tracked := func(entry string) string { return "track_script {\n" + entry + "\n}" }
	const backend = "lb_algo wrr\nreal_server 192.0.2.21 8080 {\n"
	for _, tc := range []struct {
		name  string
		files []string
		worst Kind
		want  []string // parts of the output or the notes; after "!", one that must be absent
	}{
		{"one master file", []string{vrrp("state MASTER\npriority 150")}, Review, []string{"vrrp-web 1500: a", "rule 1490: #uname ne a", "a.conf:1: review: this is taken as the file of a"}},
		{"one backup file", []string{vrrp("")}, Review, []string{"vrrp-web 1000: a", "rule 1010: #uname ne a"}},
		{"script without weight", []string{script("x", "") + vrrp(tracked("x"))}, Review, []string{"rule -inf: track-x ne 1", "check_interval=1s attempt_timeout=1s rise=1 fall=1"}},
		{"weight of the entry", []string{script("x", "weight 5") + vrrp(tracked("x weight 9 reverse"))}, Review, []string{"rule 90: track-x eq 0"}},
		{"negative total", []string{script("x", "weight -200") + vrrp("state MASTER\n"+tracked("x"))}, Review, []string{"vrrp-web 20: a", "rule 10: #uname ne a", "rule 2000: track-x eq 1", "limits a weighted priority"}},
		{"script after its use", []string{vrrp(tracked("x")) + script("x", "")}, Review, []string{"a.conf:6: omitted: track_script", "a.conf:9-12: omitted: vrrp_script", "!track-x"}},
		{"owner", []string{script("x", "weight 5") + vrrp("priority 255\n"+tracked("x"))}, Review, []string{"a.conf:11: omitted: track_script", "!track-x"}},
		{"tracker of one node", []string{script("x", "") + vrrp(tracked("x")), vrrp("")}, Review, []string{"track-x-clone rule -inf: #uname ne a", "rule -inf: track-x ne 1 and #uname eq a"}},
		{"process", []string{"vrrp_track_process p {\nprocess nginx\ndelay 1\n}\n" + vrrp("track_process { p }")}, Review, []string{"kind=process target=nginx check_interval=500ms rise=3 fall=3", "rule -inf: track-p ne 1"}},
		{"interface", []string{vrrp("track_interface { eth1 weight 50 }")}, Review, []string{"kind=link target=eth1", "rule 500: link-eth1 eq 1"}},
		{"nopreempt", []string{vrrp("nopreempt\npriority 150"), vrrp("")}, Review, []string{"resource-stickiness=1510"}},
		{"lower-case state", []string{vrrp("nopreempt\nstate master\npriority 150"), vrrp("nopreempt")}, Review, []string{"takes this as BACKUP"}},
		{"nopreempt of a master", []string{vrrp("nopreempt\nstate MASTER\npriority 150"), vrrp("")}, Review, []string{"resource-stickiness=1 ", "a.conf:5: omitted: nopreempt"}},
		{"nopreempt of the lower node", []string{vrrp("priority 150"), vrrp("nopreempt")}, Review, []string{"resource-stickiness=1 "}},
		{"nopreempt of one of equals", []string{script("x", "weight 5") + vrrp("nopreempt\n"+tracked("x")), script("x", "weight 5") + vrrp(tracked("x"))}, Lost, []string{"lost: nopreempt"}},
		{"preempt_delay", []string{vrrp("preempt_delay 30")}, Review, []string{"move-delay=32304ms"}},
		{"state SLAVE", []string{vrrp("state SLAVE")}, Review, []string{"takes this as BACKUP"}},
		{"link-local twice", []string{vrrp("virtual_ipaddress_excluded {\nfe80::1/64\nfe80::1/64 dev eth1\n}")}, Review, []string{"64 nic=eth0", "64 nic=eth1", "!repeated"}},
		{"global twice", []string{vrrp("virtual_ipaddress { 192.0.2.10 dev eth1 }")}, Lost, []string{"only a link-local"}},
		{"balanced IPv6", []string{vrrp("virtual_ipaddress_excluded { fd00::1/64 }") + "virtual_server fd00::1 80 {\nlb_algo sh\nreal_server fd00::2 80 {\n}\n}"}, Review, []string{"!preferred_lft"}},
		{"slow adverts", []string{vrrp("advert_int 5")}, Review, []string{"node-timeout=9250ms"}},
		{"fast adverts", []string{vrrp("advert_int 0.1")}, Lost, []string{"node-timeout=1s", "a.conf:5: lost: advert_int"}},
		{"three nodes", []string{vrrp(""), vrrp(""), vrrp("")}, Review, []string{"vrrp-web 1000: c"}},
		{"interfaces differ", []string{vrrp(""), vrrp("interface ens3")}, Review, []string{"params 2: rule #uname eq b nic=ens3 params 1: ip=192.0.2.10 cidr_netmask=32 nic=eth0", "b.conf:2: omitted: interface: a later line"}},
		{"router IDs differ", []string{vrrp(""), vrrp("virtual_router_id 8")}, Refused, []string{"b.conf:1: error: one of its addresses is also at a.conf:1"}},
		{"addresses", []string{vrrp("garp_master_refresh 60\nvirtual_ipaddress_excluded {\n192.0.2.11/24 dev eth1 label eth1:w\nfd00::1/64\n}")}, Review, []string{
			"ip=192.0.2.11 cidr_netmask=24 nic=eth1 dad=no label=\"eth1:w\" announce_interval=60s", "cidr_netmask=64 nic=eth0 dad=no preferred_lft=forever", "ordered=false", "rule -inf: link-eth1 ne 1"}},
		{"address option", []string{vrrp("virtual_ipaddress { 192.0.2.11 noprefixroute }")}, Lost, []string{"a.conf:5: lost:"}},
		{"routes", []string{vrrp("virtual_routes {\n10.0.0.0/8 via 192.0.2.1 dev eth0\ndefault gw 192.0.2.1\nblackhole 10.1.0.0/16\n}")}, Lost, []string{
			`destination="10.0.0.0/8" family=ip4 gateway=192.0.2.1 device=eth0`, "vip-192.0.2.10 route-10.0.0.0-8 meta", "a.conf:7: lost", "a.conf:8: lost"}},
		{"sync group", []string{script("x", "weight 5") + vrrp(tracked("x")) + "vrrp_instance db {\ninterface eth1\nvirtual_router_id 8\nvirtual_ipaddress { 10.0.0.1 }\n}\n" +
			"vrrp_sync_group both {\ngroup {\nweb\ndb\n}\nnotify /bin/n\n}"}, Review, []string{
			"group vrrp-both vip-192.0.2.10 vip-10.0.0.1", "type=GROUP name=both priority=0", "weight on an instance in a sync group", "!vrrp-web"}},
		{"hooks", []string{vrrp("notify_backup /bin/b\nnotify_backup /bin/c\nnotify_fault /bin/f nobody\nnotify_stop /bin/s")}, Review, []string{
			`track=link-eth0 stop="exec /bin/b" shutdown="exec /bin/s"`, `fault="exec /bin/f" command_timeout=1h user=nobody`, "a.conf:6: omitted: notify_backup"}},
		{"shell operators", []string{vrrp(`notify "ss -l | grep 80"`)}, Lost, []string{`notify="exec ss -l '|' grep 80"`, "a.conf:5: lost: notify"}},
		{"mail", []string{"global_defs {\nsmtp_server 192.0.2.25\nnotification_email {\nops@example.com\n}\n}\n" + vrrp("smtp_alert")}, Lost, []string{`server="192.0.2.25:25"`, "ops@example.com", "a.conf:11: lost: email"}},
		{"mail that is off", []string{"global_defs {\nsmtp_server 192.0.2.25\n}\n" + vrrp("")}, Review, []string{"a.conf:2: omitted: smtp_server", "!alert"}},
		{"unknown block", []string{"future {\nx\n}\n" + vrrp("")}, Lost, []string{"a.conf:1-3: lost: unknown keyword"}},
		{"virtual MAC", []string{vrrp("use_vmac")}, Lost, []string{"a.conf:5: lost: use_vmac"}},

		{"NAT", []string{vrrp("") + virtual("lb_algo rr\nprotocol UDP\npersistence_timeout 50\nreal_server 192.0.2.21 53 {\nweight 7\n}\nsorry_server 192.0.2.22 54")}, Review, []string{
			`manage_ip=no ports="80/udp" way=nat snat=no persist=source persist_timeout=50s servers="192.0.2.21:53/1" sorry_server="192.0.2.22:54" check=none`,
			"group vrrp-web lb-192.0.2.10-udp80 vip-192.0.2.10 meta", "needs IP forwarding"}},
		{"DR without VRRP", []string{virtual("lvs_method DR\ndelay_loop 9\n" + backend + "weight 7\nTCP_CHECK {\n}\n}")}, Review, []string{
			`servers="192.0.2.21/7" check=tcp check_port=8080 check_interval=5s check_timeout=5s rise=1 fall=2`, "clone lb-192.0.2.10-tcp80-clone", "!way=", "!node-timeout"}},
		{"HTTP", []string{virtual("virtualhost example.com\n" + backend + "SSL_GET {\nurl {\npath /ok\nstatus_code 200 301-302\ndigest 00\n}\n}\n}")}, Lost, []string{
			`check=https check_path="/ok" check_host=example.com check_status="200 301-302"`, "a.conf:9: lost: digest"}},
		{"command", []string{virtual(backend + "MISC_CHECK {\nmisc_path \"/bin/c 192.0.2.21 8080 192.0.2.210\"\n}\n}\nreal_server 192.0.2.22 81 {\nMISC_CHECK {\nmisc_path \"/bin/c 192.0.2.22 81 192.0.2.210\"\n}\n}")}, Review, []string{
			`check_command="exec /bin/c '{address}' '{port}' 192.0.2.210"`}},
		{"checks differ", []string{virtual(backend + "TCP_CHECK {\n}\n}\nreal_server 192.0.2.22 81 {\n}")}, Lost, []string{"a.conf:7: lost: real_server"}},
		{"least connections", []string{virtual("lb_algo lc\nreal_server 192.0.2.21 80 {\n}")}, Lost, []string{"a.conf:2: lost: scheduler lc"}},

		{"parameters", []string{"$P=1${Q}\n$Q=2\n@a $BODY= \\\npriority $P \\\n@b priority 3 \\\nstate MASTER\n" + vrrp("$BODY"), vrrp("")}, Review, []string{"vrrp-web 120: a"}},
		{"other host", []string{vrrp("@lb2 priority 9")}, Lost, []string{"a.conf:5: lost: the @ condition"}},
		{"include", []string{vrrp("include conf.d/*.conf")}, Review, []string{"vrrp-web 770: a"}},
		{"include without a match", []string{vrrp("include none/*")}, Lost, []string{"a.conf:5: lost: include"}},
		{"encodings", []string{"\ufeff" + strings.ReplaceAll(vrrp("priority 9 #\xbc\xe0"), "\n", "\r\n")}, Review, []string{"vrrp-web 90: a"}},
		{"placeholder", []string{vrrp("priority {{ p }}\nstate ${S:-x}")}, Refused, []string{"a.conf:5: error: a template", "a.conf:6: error: a template"}},
		{"invalid values", []string{vrrp("priority %P%\nvirtual_ipaddress { VIP }")}, Refused, []string{"a.conf:5: error: priority", "a.conf:6: error: virtual_ipaddress"}},
		{"extra brace", []string{vrrp("}")}, Refused, []string{"a.conf:6: error: this } closes no block"}},
		{"open block", []string{vrrp("track_script {")}, Refused, []string{"a.conf:1: error: this block is not closed"}},
		{"script without a name", []string{script("", "") + vrrp("")}, Refused, []string{"a.conf:1: error: vrrp_script"}},
		{"no address", []string{"vrrp_instance x {\nvirtual_router_id 1\n}"}, Refused, []string{"a.conf:1-3: error: vrrp_instance: it has no virtual IP"}},
		{"newline in a command", []string{vrrp(`notify "/bin/x 'a\nerase'"`)}, Refused, []string{"a.conf:5: error: notify"}},

		{"include loop", []string{"include loop.conf"}, Refused, []string{"/etc/k/loop.conf:1: error: include: files are nested more than 8"}},
		{"many includes", []string{strings.Repeat("include inner.conf\n", 300)}, Refused, []string{"a.conf:257: error: include: more than 256"}},
		{"included pipe", []string{"include pipe.conf"}, Refused, []string{"is not a regular file"}},
		{"size", []string{"include large.conf"}, Refused, []string{"larger than 1 MiB"}},
		{"words", []string{strings.Repeat("x ", wordsMax+1)}, Refused, []string{"more than 50000 words"}},
		{"nesting", []string{strings.Repeat("x {\n", 99)}, Refused, []string{"a.conf:9: error: blocks are nested more than 8"}},
		{"recursive parameter", []string{"$A=${A}\n$A"}, Refused, []string{"a.conf:2: error: parameters are nested"}},
		{"growing parameter", []string{"$A=" + strings.Repeat("${A}", 99) + "\n$A"}, Refused, []string{"expand to more than 1 MiB"}},
		{"resources", []string{vrrp("virtual_ipaddress {\n" + addresses(600) + "}")}, Refused, []string{"more than 500 resources"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r := convert(tc.files...)
			got, worst := flat(r), Omitted
			for _, n := range r.Notes {
				worst = max(worst, n.Kind)
			}
			if worst != tc.worst || (r.Text == "") != (worst == Refused) {
				t.Errorf("the worst note is %q, want %q", worst, tc.worst)
			}
			for _, want := range tc.want {
				if part, absent := strings.CutPrefix(want, "!"); strings.Contains(got, part) == absent {
					t.Errorf("want %q", want)
				}
			}
			if t.Failed() {
				t.Log(got)
			}
		})
	}
}

func addresses(n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, "10.0.%d.%d\n", i/200, i%200+1)
	}
	return b.String()
}

func TestPasswordsAreNotPrinted(t *testing.T) {
	for _, settings := range []string{
		"authentication { auth_pass PW }", "authentication {\nauth_pass\nPW\n}", "auth_pass PW", "auth_pas PW", "PW", "priority PW", "auth_pass \"PW",
		"authentication {\nauth_pass a}PW\n}", "include password-only.conf", "track_script { PW }", "virtual_ipaddress { 10.0.0.1 PW }",
		`notify "/bin/x PW"` + "\nauthentication { auth_pass PW }",
		`notify "mysqladmin -uroot -pPW ping"`, `notify "sh -c 'redis-cli -a PW ping'"`, `notify "/bin/x --password PW"`, `notify "env PGPASSWORD=PW psql"`,
		`notify "curl https://u:PW@example.com/"`, `notify "curl -u u:PW example.com"`, `notify "curl -H 'Authorization: Bearer PW' example.com"`,
	} {
		r := convert(vrrp(strings.ReplaceAll(settings, "PW", password)))
		if got := flat(r); strings.Contains(got, password) {
			t.Errorf("%s:\n%s", settings, got)
		}
		if strings.HasPrefix(settings, "notify") && (r.Count(Lost) != 1 || !strings.Contains(r.Text, `notify="exec /usr/local/libexec/notify-web-notify"`)) {
			t.Errorf("%s: the command is not reported and replaced:\n%s", settings, flat(r))
		}
	}
}

// The arguments on the right are those that keepalived 2.2.7 passes.
func TestCommandsKeepTheirArguments(t *testing.T) {
	for text, want := range map[string]string{
		`a | b 'q r' \"s t\" $HOME a#b c!d &>/dev/null`: `[a][|][b][q r][s t][$HOME][a#b][c!d][&>/dev/null]`,
		`a\tb\x41 c\\ d 'a'b'c d' e\\\\f ${_HASH}z`:     `[a][bA][c d][abc d][e\f][#z]`,
		"$(id) `id` ; * ~ \\\"it's\\\" '' é“":           "[$(id)][`id`][;][*][~][it's][][é“]",
	} {
		r := convert(vrrp(`notify_master "printf [%s] ` + text + `"`))
		conf, err := crm.Parse(r.Text)
		if err != nil {
			t.Fatal(err)
		}
		var command string
		for resource := range conf.Walk() {
			for _, set := range resource.Params {
				for _, pair := range set.Pairs {
					if pair.Name == "start" {
						command = pair.Value
					}
				}
			}
		}
		if got, err := exec.Command("sh", "-c", command).Output(); err != nil || string(got) != want {
			t.Errorf("%s: got %s (%v), want %s\n%s", text, got, err, want, flat(r))
		}
	}
}

// A statement that the conversion does not know is reported in every block that it reads.
func TestEveryBlockReportsUnknownLines(t *testing.T) {
	lines := strings.Split("global_defs {\n}\n"+script("x", "")+vrrp("track_script {\nx\n}\nvirtual_routes {\n}")+
		virtual("lb_algo sh\nreal_server 192.0.2.21 80 {\nHTTP_GET {\nurl {\npath /\n}\n}\n}")+"vrrp_sync_group g {\ngroup {\nweb\n}\n}", "\n")
	for i := range lines {
		r := convert(strings.Join(slices.Insert(slices.Clone(lines), i, "novelty"), "\n"))
		if !slices.ContainsFunc(r.Notes, func(n Note) bool { return n.Line == i+1 }) {
			t.Errorf("an unknown line before line %d (%s) is not reported:\n%s", i+1, lines[i], flat(r))
		}
	}
}

func FuzzImport(f *testing.F) {
	f.Add(script("x", "weight -5")+vrrp("track_script { x }\nnotify \"/bin/n 'a b' \\x41\" nobody\nnopreempt\nsmtp_alert"), vrrp("include conf.d/*"))
	f.Add("$A=1\n$B= \\\npriority $A \\\n@a state MASTER\n"+vrrp("$B\nvirtual_routes { 10.0.0.0/8 via 10.1.1.1 }")+"vrrp_sync_group g { group { web } }", "")
	f.Add(virtual("lb_algo rr\nreal_server 192.0.2.21 80 { HTTP_GET { url { path / } } }\nreal_server 192.0.2.22 80 { MISC_CHECK { misc_path /bin/c } }"), vrrp(""))
	f.Add("global_defs {\nsmtp_server ::1 25\nsmtp_alert\nnotification_email { a@b }\n}\nvrrp_track_process p { process x }\n"+vrrp("track_process { p }"), "")
	statement := regexp.MustCompile(`^(primitive|clone|group|location|order|alert|property) `)
	f.Fuzz(func(t *testing.T, first, second string) {
		if strings.Contains(first+second, password) {
			return
		}
		files := []string{first + "\nvrrp_instance auth {\nvirtual_router_id 1\nvirtual_ipaddress { 203.0.113.1 }\nauthentication { auth_pass " + password + " }\n}"}
		if second != "" {
			files = append(files, second)
		}
		r := convert(files...)
		if got := flat(r); strings.Contains(got, password) || strings.Contains(got, invalidOutput) || (r.Text == "") != (r.Count(Refused) > 0) || got != flat(convert(files...)) {
			t.Fatal(got)
		}
		for line := range strings.Lines(continuation.ReplaceAllString(r.Text, " ")) {
			if !statement.MatchString(line) {
				t.Fatalf("unexpected statement %q", line)
			}
		}
	})
}

func TestScriptSecurity(t *testing.T) {
	file := script("up", "") + vrrp("track_script { up }\nnotify_master /bin/m\nnotify_backup /bin/b nobody")
	if text := flat(convert("global_defs { enable_script_security }\n" + file)); strings.Count(text, "script_security=yes") != 2 {
		t.Errorf("want script_security on the check and on root's hook:\n%s", text)
	}
	if text := flat(convert(file)); strings.Contains(text, "script_security") {
		t.Errorf("script_security was not asked for:\n%s", text)
	}
}

func TestDetectAfterAByteOrderMark(t *testing.T) {
	if !Detect([]byte("\ufeff" + vrrp(""))) {
		t.Error("the file is not recognized")
	}
}
