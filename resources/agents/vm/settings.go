package vm

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"uuid"

	"paceline/resources"
	"paceline/resources/agents/process"
	"paceline/resources/host/supervisor"
	"paceline/resources/native"
)

const (
	// cpusMax is the limit of QEMU's q35 without additional devices.
	cpusMax = 255
	// memoryMin and memoryMax are the plausible bounds of a VM's memory, in MiB.
	memoryMin, memoryMax = 16, 64 << 20
	// partsMax limits disks and cards: the PCI bus has 32 slots, and some are in use.
	partsMax = 8
	// vlanMax is the highest VLAN ID of IEEE 802.1Q.
	vlanMax = 4094
	// guestTimeoutMin is the minimum of guest_timeout.
	guestTimeoutMin = 10 * time.Second
)

// settings are a VM's parsed parameters.
type settings struct {
	name         string
	uuid         string
	disks        []string // absolute paths
	memory       int      // MiB
	cpus         int
	cards        []card
	cpu          string // in QEMU's syntax
	machine      string
	ready        readiness
	seed         string        // path of the user-data; empty: none
	lease        string        // path of the lock; empty: none
	guestTimeout time.Duration // 0: off
	options      []string
	node         bool // it is a guest node

	cloudInit    bool // it has a disk for cloud-init
	interfaces   []netInterface
	slots        layout // as recorded; empty: the default
	nvram        string // path of the UEFI variables; empty: it has a BIOS
	user         string
	staysOff     bool
	memoryCheck  bool
	assumeShared bool
}

// card is a network card.
type card struct {
	bridge, mac, tap string
	vlan             uint16 // 0: none
}

// readiness is the condition that completes a start.
type readiness struct {
	agent bool   // when the guest agent answers
	tcp   string // when this address accepts a connection
}

// models are CPU models that QEMU lacks. They follow the x86-64 ABI levels that compilers and distributions rely on.
var models = map[string]string{
	"x86-64-v2-AES": "qemu64,-svm,+aes,+lahf-lm,+popcnt,+sse4.1,+sse4.2,+ssse3",
	"x86-64-v3":     "qemu64,-svm,+aes,+lahf-lm,+popcnt,+sse4.1,+sse4.2,+ssse3,+abm,+avx,+avx2,+bmi1,+bmi2,+f16c,+fma,+movbe,+xsave",
}

// parseSettings parses a VM's parameters. The cluster's name makes the UUID and MAC addresses unique across clusters.
func parseSettings(cluster, resource string, params map[string]string) (settings, error) {
	v := resources.NewValues(&meta, params)
	s := settings{
		name: resource, cpus: v.Int("cpus", 1, cpusMax), machine: v.String("machine"), cpu: v.String("cpu"),
		disks:     strings.Fields(v.String("disk")),
		staysOff:  v.Select("on_poweroff") == "stay",
		cloudInit: hasSeed(params), user: v.String("user"), memoryCheck: v.Bool("memory_check"), assumeShared: v.Bool("assume_shared"),
	}
	identity := cmp.Or(v.String("identity"), resource)
	if v.String("use_cluster_name") != "" && !v.Bool("use_cluster_name") {
		cluster = ""
	}
	s.memory = supervisor.Parameter(v, "memory", mebibytes)
	if len(s.disks) > partsMax {
		v.Failf("disk", "%d disks are listed; the limit is %d", len(s.disks), partsMax)
	}
	for _, d := range s.disks {
		if !path.IsAbs(d) {
			v.Failf("disk", "%q is not an absolute path", d)
		}
	}
	s.options = supervisor.Parameter(v, "options", process.Words)
	for _, name := range []string{"machine", "cpu"} {
		if !modelForm.MatchString(v.String(name)) {
			v.Failf(name, "invalid QEMU model name %q", v.String(name))
		}
	}
	if s.seed = v.String("seed"); s.seed != "" && !path.IsAbs(s.seed) {
		v.Failf("seed", "%q is not an absolute path", s.seed)
	}
	if lease := v.String("lease"); lease != "" {
		if s.lease = path.Join(lease, url.PathEscape(identity)+".lease"); !path.IsAbs(lease) {
			v.Failf("lease", "%q is not an absolute path", lease)
		}
	}
	if s.guestTimeout = v.Duration("guest_timeout"); s.guestTimeout != 0 && s.guestTimeout < guestTimeoutMin {
		v.Failf("guest_timeout", "%v is below the minimum of %v: a busy guest needs longer", s.guestTimeout, guestTimeoutMin)
	}
	s.cpu = cmp.Or(models[s.cpu], s.cpu)
	s.ready = supervisor.Parameter(v, "ready", parseReady)
	id := sha256.Sum256([]byte(cluster + "/" + identity))
	id[6], id[8] = id[6]&0x0f|0x80, id[8]&0x3f|0x80 // RFC 9562, version 8
	s.uuid = uuid.UUID(id[:16]).String()
	s.cards = readCards(v, cluster+"/"+identity, resource)
	s.interfaces = readInterfaces(v, s.cards)
	s.slots = supervisor.Parameter(v, "slots", parseLayout)
	s.nvram = readNVRAM(v, s.disks)
	return s, v.Err()
}

// readNVRAM returns where the UEFI variables are kept; empty for a BIOS.
func readNVRAM(v *resources.Values, disks []string) string {
	nvram := v.String("nvram")
	switch {
	case nvram != "" && !path.IsAbs(nvram):
		v.Failf("nvram", "%q is not an absolute path", nvram)
	case slices.Contains(disks, nvram):
		v.Failf("nvram", "%s is one of the VM's disks", nvram)
	case v.Select("firmware") != "uefi" || len(disks) == 0:
		return ""
	case nvram == "" && strings.HasPrefix(disks[0], "/dev/"):
		v.Failf("nvram", "a UEFI VM that boots from a block device needs a file on shared storage for its variables")
	case nvram == "":
		return disks[0] + ".nvram"
	}
	return nvram
}

// foreignFormats are the file extensions of images that are neither raw nor qcow2.
var foreignFormats = []string{".vmdk", ".vdi", ".vhdx", ".qed", ".ova"}

// parse checks a machine's definition before a commit. It is stricter than a start, which must go on accepting what earlier releases ran.
func (r *Runner) parse(req resources.Request) resources.Result {
	for _, name := range []string{"disk", "options"} {
		if req.IsSecret(name) {
			return supervisor.Invalidf("parameter %s: a secret here would be visible in the process list: have QEMU read it from a file (-object secret,id=ID,file=PATH)", name)
		}
	}
	s, err := r.settingsOf(req)
	if err != nil {
		return native.Refuse(err)
	}
	v := resources.NewValues(&meta, req.Params)
	if len(s.disks) == 0 {
		v.Failf("disk", "is required but not set")
	}
	disks := diskPaths(req.Params)
	for i, d := range disks {
		if name := strings.ToLower(d); slices.Contains(foreignFormats, path.Ext(name)) && !strings.HasSuffix(name, "-flat.vmdk") {
			v.Failf("disk", "%s is %s", d, foreignImage)
		}
		if slices.Contains(disks[:i], d) {
			v.Failf("disk", "%s is listed twice", d)
		}
	}
	if s.ready.tcp != "" && !isDialable(s.ready.tcp) {
		v.Failf("ready", "invalid address or port in %q (examples: tcp:10.0.0.50:22, tcp:[2001:db8::50]:22)", v.String("ready"))
	}
	if s.lease != "" && req.Meta["allow_migrate"] == "true" {
		v.Failf("lease", "a VM with a lease cannot be live-migrated: remove lease, or set meta allow-migrate=false")
	}
	return native.Refuse(v.Err())
}

var (
	modelForm = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._,=+-]*$`)
	macForm   = regexp.MustCompile(`^[0-9a-f][02468ace](:[0-9a-f]{2}){5}$`)
	tapForm   = regexp.MustCompile(`^[A-Za-z0-9._-]{1,10}$`)
	// hostForm requires a letter in the last label, so that a mistyped IPv4 address is not taken for a name.
	hostForm    = regexp.MustCompile(`^([\w-]+\.)*[\w-]*[A-Za-z][\w-]*\.?$`)
	serviceForm = regexp.MustCompile(`^[A-Za-z][\w-]*$`)
)

// readCards returns a network card for each bridge. MAC addresses are locally administered and derived from identity, so all nodes agree.
func readCards(v *resources.Values, identity, resource string) []card {
	bridges, macs := strings.Fields(v.String("bridge")), strings.Fields(v.String("mac"))
	if len(bridges) > partsMax {
		v.Failf("bridge", "%d bridges are listed; the limit is %d", len(bridges), partsMax)
		return nil
	}
	if len(macs) > len(bridges) {
		v.Failf("mac", "%d addresses are given for %d bridges", len(macs), len(bridges))
	}
	tap := fmt.Sprintf("%x", sha256.Sum256([]byte(resource)))[:8]
	if tapForm.MatchString(resource) { // a recognizable name; the kernel allows 15 bytes
		tap = resource
	}
	var out []card
	for i, b := range bridges {
		h := sha256.Sum256(fmt.Appendf(nil, "%s/%d", identity, i))
		c := card{bridge: b, mac: fmt.Sprintf("52:54:%02x:%02x:%02x:%02x", h[0], h[1], h[2], h[3]), tap: fmt.Sprintf("vm-%s.%d", tap, i)}
		if i < len(macs) {
			if c.mac = strings.ToLower(macs[i]); !macForm.MatchString(c.mac) {
				v.Failf("mac", "invalid MAC address %q", macs[i])
				return nil
			}
		}
		if name, tag, tagged := strings.Cut(b, ":"); tagged {
			id, err := strconv.ParseUint(tag, 10, 16)
			if err != nil || id < 1 || id > vlanMax || name == "" {
				v.Failf("bridge", "invalid entry %q: use BRIDGE or BRIDGE:VLAN, with a VLAN ID from 1 to %d", b, vlanMax)
			}
			c.bridge, c.vlan = name, uint16(id)
		}
		out = append(out, c)
	}
	return out
}

// mebibytes reads an amount of memory.
func mebibytes(text string) (int, error) {
	digits := strings.TrimRight(strings.ToUpper(strings.TrimSpace(text)), "IB")
	number, shift := digits, 0
	for unit, by := range map[string]int{"M": 0, "G": 10, "T": 20} {
		if n, ok := strings.CutSuffix(digits, unit); ok {
			number, shift = n, by
		}
	}
	n, err := strconv.Atoi(number)
	if err != nil || n < 0 || n > memoryMax {
		return 0, fmt.Errorf("invalid memory size %q (use an integer; examples: 1536M, 8G)", text)
	}
	if n <<= shift; n < memoryMin || n > memoryMax {
		return 0, fmt.Errorf("%s is not between %d MiB and %d TiB", text, memoryMin, memoryMax>>20)
	}
	return n, nil
}

func parseReady(text string) (readiness, error) {
	address, tcp := strings.CutPrefix(text, "tcp:")
	host, port, _ := strings.CutLast(address, ":")
	switch {
	case text == "":
		return readiness{}, nil
	case text == "agent":
		return readiness{agent: true}, nil
	case tcp && host != "" && port != "":
		return readiness{tcp: address}, nil
	}
	return readiness{}, errors.New("use agent or tcp:ADDRESS:PORT")
}

// isDialable reports whether an address consists of an IP address or a host name, and a port number or a service name.
func isDialable(address string) bool {
	host, port, _ := strings.CutLast(address, ":")
	if _, err := netip.ParseAddrPort(host + ":1"); err != nil && !hostForm.MatchString(host) {
		return false
	}
	number, err := strconv.ParseUint(port, 10, 16)
	return err == nil && number != 0 || serviceForm.MatchString(port)
}

// clusterFor returns the cluster name for parseSettings. On a remote node it takes use_cluster_name: the VMs that exist there have
// identities without it, and must keep them.
func (r *Runner) clusterFor(params map[string]string) string {
	if r.remote && params["use_cluster_name"] == "" {
		return ""
	}
	return r.cluster()
}

// settingsOf parses the parameters of a request.
func (r *Runner) settingsOf(req resources.Request) (settings, error) {
	return parseSettings(r.clusterFor(req.Params), req.Resource, req.Params)
}
