package dlm

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"os"
	"strings"
)

// retriesMax is the number of unanswered retransmissions at which a path counts as blocked. On a LAN, they take about 7 s.
const retriesMax = 5

// unresponsivePeers returns the addresses that have left so many retransmissions unanswered, on a TCP connection from or to the port.
// It only reads the kernel's tables (Documentation/networking/proc_net_tcp.rst): the DLM would take a test connection for a peer's.
func unresponsivePeers(port, retries int) (peers []string) {
	const established, connecting = 1, 2
	for _, table := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		text, _ := os.ReadFile(table) // IPv6 may be disabled
		for line := range strings.Lines(string(text)) {
			var skip string
			var own, peer []byte
			var from, to, state, unanswered int
			_, err := fmt.Sscanf(line, "%s %x:%x %x:%x %x %s %s %x", &skip, &own, &from, &peer, &to, &state, &skip, &skip, &unanswered)
			if err != nil || from != port && to != port || state != established && state != connecting || unanswered < retries {
				continue
			}
			for word := peer; len(word) >= 4; word = word[4:] {
				binary.NativeEndian.PutUint32(word, binary.BigEndian.Uint32(word))
			}
			address, _ := netip.AddrFromSlice(peer)
			peers = append(peers, address.Unmap().String())
		}
	}
	return peers
}
