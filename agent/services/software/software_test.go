package software

import (
	"context"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"paceline/agent/cib"
)

const keepalivedConf = `$VIP=10.0.0.7
vrrp_instance web {
    unicast_peer { 10.0.0.2 }
    virtual_ipaddress {
        10.0.0.100/24 brd 10.0.0.255 dev eth0
        # 10.0.0.5
        @node1 ${VIP}
    }
    virtual_routes { 10.1.0.0/16 via 10.0.0.1 }
}
include conf.d/*.conf
`

func TestScan(t *testing.T) {
	const addresses = " address=10.0.0.100 address=10.0.0.7 address=fd00::1"
	for _, x := range []struct {
		name, program, args, network, enabled, want string
	}{
		{name: "nothing", program: "sshd", args: "sshd"},
		{name: "Pacemaker running", program: "pacemakerd", args: "pacemakerd", want: "pacemaker=running"},
		{name: "Pacemaker in a container", program: "pacemakerd", args: "pacemakerd", network: "other"},
		{name: "a query for metadata", program: "pacemaker-contr", args: "pacemaker-controld\x00metadata\x00"},
		{name: "a query for the version", program: "pacemakerd", args: "pacemakerd\x00-$\x00"},
		{name: "a zombie", program: "pacemakerd"},
		{name: "Pacemaker enabled", enabled: "pacemaker.service", want: "pacemaker=enabled"},
		{name: "keepalived running", program: "keepalived", args: "keepalived\x00-n", want: "keepalived=running" + addresses},
		{name: "keepalived with another file", program: "keepalived", args: "keepalived\x00-f\x00/etc/other.conf", want: "keepalived=running address=10.9.9.9"},
		{name: "keepalived enabled", enabled: "keepalived.service", want: "keepalived=enabled" + addresses},
		{name: "sbd watching a disk", program: "sbd", args: "sbd: watcher: /dev/sdb - slot: 0", want: "sbd=running"},
		{name: "sbd without a disk", program: "sbd", args: "sbd: watcher: Pacemaker"},
	} {
		t.Run(x.name, func(t *testing.T) {
			root := t.TempDir()
			for name, text := range map[string]string{
				"proc/7/comm": x.program + "\n", "proc/7/cmdline": x.args, "proc/7/ns/pid": "",
				keepalivedDefault:              keepalivedConf,
				"etc/keepalived/conf.d/a.conf": "virtual_ipaddress_excluded { fd00:0::1/64 }\ninclude " + keepalivedDefault + ".missing",
				"etc/other.conf":               "virtual_ipaddress { 10.9.9.9 }\ninclude other.conf",
			} {
				path := filepath.Join(root, name)
				if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			if x.network != "" {
				if err := os.Symlink(x.network, filepath.Join(root, "proc/7/ns/net")); err != nil {
					t.Fatal(err)
				}
			}
			got := Machine{Root: root, Enabled: func(_ context.Context, unit string) bool { return unit == x.enabled }}.Scan(t.Context())
			if got.String() != x.want || cib.ParseSoftware(x.want).String() != x.want {
				t.Errorf("found %q, want %q", got, x.want)
			}
		})
	}
}

// Whatever the file holds, the result is a list of addresses that survives the node's report.
func FuzzKeepalivedParser(f *testing.F) {
	f.Add(keepalivedConf)
	f.Add("$A=${A}\nvirtual_ipaddress{fe80::1%eth0}\ninclude\n@")
	f.Fuzz(func(t *testing.T, text string) {
		var p keepalivedParser
		p.parse(text, func(string) {})
		for _, a := range p.addresses {
			if _, err := netip.ParseAddr(a); err != nil || strings.Contains(a, "%") {
				t.Errorf("%q is not a plain address", a)
			}
		}
		if got := cib.ParseSoftware(cib.Software{Addresses: p.addresses}.String()).Addresses; !slices.Equal(got, p.addresses) {
			t.Errorf("%q is reported as %q", p.addresses, got)
		}
	})
}
