// Package dataplane programs the load balancer's nftables rules over netlink.
//
// With direct server return, the holder of the address forwards a client's packet with only the MAC address changed; the backend translates
// the virtual IP to its own and replies directly. With NAT, the holder rewrites addresses in both directions. New connections follow the
// table of package pool, known ones the holder's connection map.
//
// A backend treats a client as if it had connected to the node's own address: the host's NAT and input rules apply (deliver.go).
//
// Guarantees: each change is one transaction and moves no known connection; the rules outlive the process; only tables named "paceline-*"
// are touched. nft can load what it lists of them, and changes by other programs are undone (repair.go, guard.go).
//
// Tested in network namespaces, with real connections.
package dataplane
