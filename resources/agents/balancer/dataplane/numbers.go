package dataplane

import (
	"hash/crc32"
	"math/bits"
	"net/netip"

	"paceline/resources/agents/balancer/pool"
)

// numbersOf assigns each backend its mark. A mark does not depend on other backends, except that on a collision the later one gets the
// next. Backends on one port in one /16 do not collide. 0 means no backend.
//
// A mark reads the same in both byte orders. The library cannot record the byte order of a map's values, so nft lists them reversed.
func numbersOf(members []pool.Member) map[netip.AddrPort]uint32 {
	out, taken := map[netip.AddrPort]uint32{}, map[uint16]bool{0: true}
	for _, m := range members {
		a := m.Address.As16()
		n := bigEndian.Uint16(a[14:])
		n += uint16(crc32.ChecksumIEEE(bigEndian.AppendUint16(a[:14], m.Port)))
		for taken[n] {
			n++
		}
		out[m.Endpoint()], taken[n] = uint32(n)<<16|uint32(bits.ReverseBytes16(n)), true
	}
	return out
}
