package cluster

import "net/netip"

// Term is the cluster as its coordinator knows it. It reflects every commit of earlier terms, and none of later ones.
type Term struct {
	Number  uint64 // rises with each election; 0 if this node does not coordinate
	Fencing bool   // it is enabled
	Members []Member
}

// Member is a node that has joined the cluster at some time. Remote nodes and witnesses are not members in this sense.
type Member struct {
	ID          string
	Number      uint32     // what Corosync calls the node ID
	Address     netip.Addr // on the first cluster network; invalid if the node has not been seen
	Boot        string     // in which it last joined
	Attribute   string     // the value of the transient attribute that was asked for
	Fenced      bool       // and has not joined since
	Left        bool       // its daemon shut down gracefully; unmanaged resources may still be active
	Lost        bool       // it is unreachable, or due to be fenced
	Doomed      bool       // by Host.RequestFencing
	LastAttempt int64      // when the latest attempt to fence it began, in Unix milliseconds

	Coordinator bool
	Maintenance bool // of the node or the cluster
}
