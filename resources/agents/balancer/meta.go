package balancer

import (
	"time"

	"paceline/resources"
	"paceline/resources/agents/balancer/pool"
	"paceline/resources/host/supervisor"
)

var meta = resources.MetaData{
	Name: "balancer", AgentVersion: "1.0",
	ShortDesc: "Load balancer: distributes the connections to a virtual IP over several nodes",
	LongDesc: "Manages a virtual IP as ocf:paceline:vip does, and distributes new connections by weight over the backends: the nodes that run an " +
		"ocf:paceline:member for this balancer, and the servers that are listed. Established connections stay on their backend. Packets are forwarded in the kernel (nftables), and " +
		"with way=direct the backends see the clients' own addresses. While no backend is available, clients get no reply and retry. This agent runs " +
		"only inside the paceline daemon, which tracks the backends.\n\n" +
		"The node that holds the address sends each member a TCP SYN along the clients' path, for the first 8 TCP ports that are not ranges. A member " +
		"that fails a port on which another one responds gets no new connections, and status says why. The members' firewalls should admit the other " +
		"nodes on these ports. UDP flows move to other backends as soon as theirs drains or fails.\n\n" +
		"Nodes with an earlier release ignore parameters that they do not know and reject port ranges: finish an upgrade before you use them.",
	Parameters: []resources.Parameter{
		{Name: "ip", Required: true, ShortDesc: "Virtual IP that clients connect to, IPv4 or IPv6"},
		{Name: "ports", Required: true, Reloadable: true, ShortDesc: "Ports that clients connect to, separated by spaces, such as 80 53/udp 8000-8010",
			LongDesc: "80:8080 maps port 80 to port 8080 on the backends. The suffix /tcp, /udp or /both overrides the protocol parameter. Up to 256 entries."},
		{Name: "protocol", Type: "select", Values: []string{"tcp", "udp", "both"}, Default: "tcp", Reloadable: true, ShortDesc: "Transport protocol of the ports that have no suffix"},
		{Name: "persist", Type: "select", Values: []string{"connection", "source"}, Default: "connection", Reloadable: true,
			ShortDesc: "Session persistence: connection keeps each connection on one backend, source keeps all connections of a client address on one backend"},
		{Name: "persist_timeout", Type: "time", Default: pool.DefaultPersist, Reloadable: true, ShortDesc: "With persist=source, how long an idle client keeps its backend",
			LongDesc: "A client keeps its backend when others join the pool, unless that backend drains, fails or has weight 0. With 0, the hash of the client's " +
				"address alone decides. Only the node that holds the virtual IP remembers clients: when the address moves, the hash decides again, and the " +
				"connections of clients that it sends elsewhere are reset."},
		{Name: "way", Type: "select", Values: []string{"direct", "nat"}, Default: "direct", ShortDesc: "Forwarding method: direct (direct server return) or nat",
			LongDesc: "With direct, the backends must be in the subnet of the virtual IP, and they reply directly to clients. With nat, the backends can be in any " +
				"subnet and see the balancer's address as the client address; replies pass through the balancer, whose node must have IP forwarding enabled " +
				"(net.ipv4.ip_forward=1). With nat, connections break when the virtual IP moves, because only its node knows their translation."},
		{Name: "snat", Type: "boolean", Default: "yes", ShortDesc: "With way=nat, replace the client's address with the virtual IP",
			LongDesc: "With no, backends see the client's address, and must route their replies through the balancer's node."},
		{Name: "servers", Reloadable: true, ShortDesc: "Backends that run no member resource, as ADDRESS[:PORT][/WEIGHT], separated by spaces",
			LongDesc: "For example 10.0.0.5 10.0.0.6:8080/50 or [fd00::5]:8080. The weight is 0 to 65535, by default 100. A different port requires way=nat. With " +
				"way=direct, each server needs the virtual IP on its loopback interface, and must not answer ARP for it (arp_ignore=1, arp_announce=2)."},
		{Name: "sorry_server", Reloadable: true, ShortDesc: "Server that gets new connections only while no other backend does, as ADDRESS[:PORT]; it is not checked"},
		{Name: "check", Type: "select", Values: []string{"tcp", "http", "https", "command", "none"}, Default: "tcp", Reloadable: true,
			ShortDesc: "Health check of the servers; none also disables the probes of members",
			LongDesc: "A server that fails gets no new connections, and keeps its established TCP connections. https accepts any certificate. tcp checks nothing " +
				"if there is neither check_port nor a TCP port that is not a range."},
		{Name: "check_port", Type: "integer", Reloadable: true, ShortDesc: "Port to check; by default the server's port, or the first TCP port that is not a range"},
		{Name: "check_path", Default: "/", Reloadable: true, ShortDesc: "Path that an HTTP check requests"},
		{Name: "check_host", Reloadable: true, ShortDesc: "Host header and TLS server name of an HTTP check; by default the server's address"},
		{Name: "check_status", Default: pool.DefaultStatus, Reloadable: true, ShortDesc: "HTTP status codes and ranges that pass, separated by spaces"},
		{Name: "check_command", Reloadable: true, ShortDesc: "Shell command that exits with 0 if a server is healthy; {address} and {port} are replaced with the server's"},
		{Name: "check_interval", Type: "time", Default: pool.DefaultInterval, Reloadable: true, ShortDesc: "Interval of checks and probes"},
		{Name: "check_timeout", Type: "time", Default: pool.DefaultTimeout, Reloadable: true, ShortDesc: "Timeout of one check"},
		{Name: "rise", Type: "integer", Default: pool.DefaultRise, Reloadable: true, ShortDesc: "Consecutive successes after which a failed backend gets connections again"},
		{Name: "fall", Type: "integer", Default: pool.DefaultFall, Reloadable: true, ShortDesc: "Consecutive failures after which a backend gets no new connections"},
		{Name: "manage_ip", Type: "boolean", Default: "yes", ShortDesc: "Add and remove the virtual IP",
			LongDesc: "With no, the balancer only installs its rules. The address is the node's own, or belongs to a vip or another balancer later in the same " +
				"group. Several balancers can then share one address, each with its own ports and backends."},
		{Name: "nic", ShortDesc: "Network interface for the virtual IP; by default the one whose subnet contains the address"},
		{Name: "cidr_netmask", Type: "integer", ShortDesc: "Prefix length of the subnet; by default that of the interface's subnet"},
		{Name: "dad", Type: "boolean", Default: "yes", ShortDesc: "Duplicate address detection: refuse the address if another host already uses it"},
		{Name: "announce_interval", Type: "time", ShortDesc: "Interval at which the address is announced again while it is on this node; off by default"},
	},
	Actions: supervisor.Actions(supervisor.Timeouts{resources.ReloadAgent: 20 * time.Second}),
}
