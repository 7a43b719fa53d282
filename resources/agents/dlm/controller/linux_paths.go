package controller

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"os"
	"strings"

	"paceline/resources/agents/dlm/lockspace"
)

// retriesMax is the number of unanswered retransmissions at which a path counts as blocked. On a LAN, they take about 7 s.
const retriesMax = 5

// Unresponsive counts the unanswered attempts to reach each peer that does not acknowledge the traffic of the DLM.
func Unresponsive() lockspace.Attempts { return unresponsivePeers(lockspace.Port, retriesMax) }

// Unresponsive implements Machine.
func (*linux) Unresponsive() lockspace.Attempts { return Unresponsive() }

// unresponsivePeers counts the attempts for each address that has left at least so many retransmissions or probes unanswered, on a TCP connection from or to the port.
// TCP probes when it cannot send at all, as after the loss of a route.
// It only reads the kernel's tables (Documentation/networking/proc_net_tcp.rst): the DLM would take a test connection for a peer's.
func unresponsivePeers(port, retries int) lockspace.Attempts {
	peers := lockspace.Attempts{}
	const established, connecting = 1, 2
	mark := fmt.Sprintf(":%04X ", port)
	for _, table := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		text, _ := os.ReadFile(table) // IPv6 may be disabled
		for line := range strings.Lines(string(text)) {
			if !strings.Contains(line, mark) {
				continue
			}
			var skip string
			var peer []byte
			var state, retransmissions, probes int
			_, err := fmt.Sscanf(line, "%s %s %x:%s %x %s %s %x %s %d", &skip, &skip, &peer, &skip, &state, &skip, &skip, &retransmissions, &skip, &probes)
			if state == connecting {
				retransmissions += 2 // its first timeout is five times as long, and it lives for only two minutes
			}
			if err != nil || state != established && state != connecting || max(retransmissions, probes) < retries {
				continue
			}
			for word := peer; len(word) >= 4; word = word[4:] {
				binary.NativeEndian.PutUint32(word, binary.BigEndian.Uint32(word))
			}
			address, _ := netip.AddrFromSlice(peer)
			peers[address.Unmap()] += retransmissions + probes
		}
	}
	return peers
}
