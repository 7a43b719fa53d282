package mirrors

import (
	"slices"
	"strings"
)

// Local is what DRBD on one node knows of a resource.
type Local struct {
	Primary bool
	volumes map[string]string // disk states
	peers   map[string]*peer  // by node ID
}

type peer struct {
	connected bool
	volumes   map[string]fields
}

// fields are the "key:value" words of an event.
type fields map[string]string

// ReadEvents parses the output of `drbdsetup events2 --now --statistics RESOURCE` (drbdsetup(8)). It skips lines that it cannot parse, so a
// peer counts as in sync only if DRBD says so.
func ReadEvents(text string) Local {
	l := Local{volumes: map[string]string{}, peers: map[string]*peer{}}
	of := func(id string) *peer {
		if l.peers[id] == nil {
			l.peers[id] = &peer{volumes: map[string]fields{}}
		}
		return l.peers[id]
	}
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		if len(words) < 3 || words[0] != "exists" {
			continue
		}
		f := fields{}
		for _, w := range words[2:] {
			key, value, _ := strings.Cut(w, ":")
			f[key] = value
		}
		switch words[1] {
		case "resource":
			l.Primary = f["role"] == "Primary"
		case "device":
			l.volumes[f["volume"]] = f["disk"]
		case "connection":
			of(f["peer-node-id"]).connected = f["connection"] == "Connected"
		case "peer-device":
			of(f["peer-node-id"]).volumes[f["volume"]] = f
		}
	}
	return l
}

// Connected reports whether the peer with that node ID is connected.
func (l Local) Connected(id string) bool { return l.peers[id] != nil && l.peers[id].connected }

// Equal returns the sorted node IDs of the peers that are in sync: every volume is up to date on both sides, and no resync is running. A
// diskless peer counts as up to date.
func (l Local) Equal() []string {
	var out []string
	for id, p := range l.peers {
		equal := p.connected && len(l.volumes) > 0
		for volume, disk := range l.volumes {
			v := p.volumes[volume]
			equal = equal && disk == "UpToDate" && v["replication"] == "Established" && (v["out-of-sync"] == "" || v["out-of-sync"] == "0") &&
				(v["peer-disk"] == "UpToDate" || v["peer-client"] == "yes")
		}
		if equal {
			out = append(out, id)
		}
	}
	slices.Sort(out)
	return out
}
