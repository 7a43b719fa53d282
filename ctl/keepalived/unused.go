package keepalived

import (
	"slices"
	"strings"
)

const (
	ownHeartbeats = "paceline does not use VRRP; the nodes have their own authenticated heartbeats"
	ownProcess    = "it concerns only keepalived's own processes"
)

// reason explains why statements are not converted.
type reason struct {
	in       string // the keywords of the enclosing block; "top" outside of any
	keywords string
	kind     Kind
	text     string
	balanced bool // it applies only if the file has a virtual server; otherwise the statement has no effect
}

const (
	anyChecker = "TCP_CHECK HTTP_GET SSL_GET MISC_CHECK"
	anyServer  = "virtual_server real_server " + anyChecker
	anyVRRP    = "vrrp_instance vrrp_sync_group"
)

var reasons = []reason{
	omitted("top", "vrrp_script vrrp_track_process", "no converted instance tracks it"),
	omitted("top", "instance use_pid_dir child_wait_time namespace_with_ipsets linkbeat_use_polling linkbeat_interfaces", ownProcess),
	lost("top", "static_ipaddress static_routes static_rules track_group", "put static settings into the node's network configuration"),
	lost("top", "net_namespace net_namespace_ipvs", "resources run in the network namespace of pacelined"),
	{in: "top", keywords: "SSL", kind: Lost, text: "checks use no client certificate and do not verify the server's", balanced: true},
	lost("top", "garp_group interface_up_down_delays virtual_server_group bfd_instance", "not supported"),
	lost("top "+anyVRRP, "track_file vrrp_track_file", "not supported; use a vrrp_script that reads the file"),

	omitted("global_defs", `router_id lvs_id tmp_config_directory config_save_dir process_names process_name vrrp_process_name
		checker_process_name bfd_process_name max_auto_priority min_auto_priority_delay vrrp_priority checker_priority bfd_priority vrrp_no_swap
		checker_no_swap bfd_no_swap vrrp_cpu_affinity checker_cpu_affinity bfd_cpu_affinity vrrp_rt_priority checker_rt_priority bfd_rt_priority
		vrrp_rlimit_rttime checker_rlimit_rttime bfd_rlimit_rttime vrrp_netlink_cmd_rcv_bufs vrrp_netlink_cmd_rcv_bufs_force
		vrrp_netlink_monitor_rcv_bufs vrrp_netlink_monitor_rcv_bufs_force lvs_netlink_cmd_rcv_bufs lvs_netlink_cmd_rcv_bufs_force
		lvs_netlink_monitor_rcv_bufs lvs_netlink_monitor_rcv_bufs_force process_monitor_rcv_bufs process_monitor_rcv_bufs_force vrrp_rx_bufs_policy
		vrrp_rx_bufs_multiplier random_seed reload_check_config include_check reload_time_file reload_repeat reload_file data_use_instance
		dynamic_interfaces checker_log_all_failures lvs_flush lvs_flush_on_stop nftables nftables_priority nftables_counters nftables_ifindex
		nftables_ipvs nftables_ipvs_priority nftables_ipvs_start_fwmark vrrp_iptables vrrp_ipsets disable_local_igmp vmac_prefix vmac_addr_prefix umask`,
		ownProcess),
	omitted("global_defs", `vrrp_version vrrp_mcast_group4 vrrp_mcast_group6 vrrp_check_unicast_src vrrp_skip_check_adv_addr
		vrrp_lower_prio_no_advert vrrp_higher_prio_send_advert log_unknown_vrids`, ownHeartbeats),
	omitted("global_defs", "notification_email notification_email_from smtp_server smtp_alert smtp_alert_vrrp smtp_alert_checker",
		"nothing in this file sends email"),
	omitted("global_defs", "smtp_helo_name smtp_connect_timeout no_email_faults no_checker_emails", "alerts have no such setting"),
	omitted("global_defs", "script_user default_interface vrrp_garp_master_delay vrrp_garp_master_refresh vrrp_down_timer_adverts",
		"nothing that is converted uses it"),
	omitted("global_defs", "enable_script_security", "no script runs as root"),
	omitted("global_defs", "garp_master_delay garp_master_repeat garp_master_refresh garp_master_refresh_repeat", "keepalived ignores it in global_defs"),
	lost("global_defs", "startup_script startup_script_timeout shutdown_script shutdown_script_timeout", "use a systemd unit"),
	lost("global_defs", `notify_fifo notify_fifo_script vrrp_notify_fifo vrrp_notify_fifo_script
		lvs_notify_fifo lvs_notify_fifo_script fifo_write_vrrp_states_on_reload vrrp_notify_priority_changes rs_init_notifies`,
		"use notify scripts, or an alert"),
	lost("global_defs", `snmp_socket enable_snmp_vrrp enable_snmp_keepalived
		enable_snmp_checker enable_snmp_rfc enable_snmp_rfcv2 enable_snmp_rfcv3 enable_traps enable_dbus dbus_service_name`,
		"paceline has Prometheus metrics and an HTTP API instead"),
	lost("global_defs", "vrrp_startup_delay", "not supported"),
	{in: "global_defs", keywords: "lvs_timeouts", kind: Lost, text: "the kernel's conntrack timeouts apply", balanced: true},
	{in: "global_defs vrrp_instance", keywords: "lvs_sync_daemon lvs_sync_daemon_interface", kind: Lost, balanced: true,
		text: "connection state is not replicated; connections through NAT break when the address moves"},
	omitted("global_defs vrrp_instance", `vrrp_garp_master_repeat
		vrrp_garp_lower_prio_delay vrrp_garp_lower_prio_repeat vrrp_garp_master_refresh_repeat vrrp_garp_interval vrrp_gna_interval vrrp_min_garp
		garp_master_repeat garp_lower_prio_delay garp_lower_prio_repeat garp_master_refresh_repeat`,
		"an address is announced four times after a move; see arp_count and arp_interval"),
	lost("global_defs vrrp_instance", "vrrp_garp_extra_if garp_extra_if", "set announce_interval on the vip"),
	lost("global_defs vrrp_instance", "vrrp_strict strict_mode no_accept", "the node accepts packets to a virtual IP; to drop them, use its firewall"),

	omitted("vrrp_instance", `authentication version native_ipv6 mcast_src_ip unicast_src_ip mcast_dst_ip track_src_ip
		check_unicast_src unicast_fault_no_peer unicast_ttl old_unicast_checksum lower_prio_no_advert higher_prio_send_advert skip_check_adv_addr vrf`,
		ownHeartbeats),
	omitted("vrrp_instance", "debug kernel_rx_buf_size linkbeat_use_polling", ownProcess),
	omitted("vrrp_instance", "accept", "the node always accepts packets to a virtual IP"),
	{in: "vrrp_instance", keywords: "promote_secondaries", kind: Review, text: "set the interface's sysctl promote_secondaries=1 if it is not the default"},
	lost("vrrp_instance", "use_vmac use_vmac_addr vmac_xmit_base use_ipvlan",
		"the address is added to the interface itself, so its MAC address changes in a failover; "+
			"delete the interface that a killed keepalived leaves behind (ip link delete), or the address cannot start"),
	lost("vrrp_instance", "dont_track_primary", "an address leaves a node whose link is down"),
	lost(anyVRRP, `virtual_rules track_bfd notify_master_rx_lower_pri notify_priority_changes notify_deleted
		global_tracking sync_group_tracking_weight`, "not supported"),
	lost("vrrp_track_process", "param_match full_command quorum_max", "only the name is matched; use kind=command with pgrep"),

	omitted(anyServer, "delay_loop connect_timeout retry delay_before_retry virtualhost smtp_alert", "no converted check uses it"),
	omitted(anyServer, "warmup ha_suspend log_all_failures fast_recovery", "checks begin with the balancer, on its node"),
	omitted(anyServer, "inhibit_on_failure sorry_server_inhibit", "a failed backend always keeps its connections"),
	omitted(anyServer, "nat_mask nb_get_retry", "keepalived 2 ignores it here"),
	omitted(anyServer, "snmp_name ip_family sh-fallback mh-fallback enable_sni", "the balancer does not need it"),
	lost(anyServer, "notify_up notify_down quorum_up quorum_down omega", "no script runs when a backend fails or recovers"),
	lost(anyServer, "SMTP_CHECK DNS_CHECK BFD_CHECK UDP_CHECK PING_CHECK FILE_CHECK", "not supported; use MISC_CHECK with a command"),
	lost(anyServer, `alpha ops hysteresis flag-1 flag-2 flag-3 sh-port mh-port persistence_engine persistence_granularity
		sorry_server_lvs_method uthreshold lthreshold bindto bind_if bind_port fwmark http_protocol misc_dynamic`, "not supported"),
	lost("url", "digest regex regex_no_match regex_options regex_stack regex_min_offset regex_max_offset", "only the status code is checked"),
}

func omitted(in, keywords, text string) reason { return reason{in: in, keywords: keywords, text: text} }

func lost(in, keywords, text string) reason {
	return reason{in: in, keywords: keywords, kind: Lost, text: text}
}

// reasonsByPlace indexes reasons by "BLOCK KEYWORD".
var reasonsByPlace = func() map[string]reason {
	index := map[string]reason{}
	for _, r := range reasons {
		for _, in := range strings.Fields(r.in) {
			for _, keyword := range strings.Fields(r.keywords) {
				index[in+" "+keyword] = r
			}
		}
	}
	return index
}()

// switches are the keywords that an argument can turn off.
var switches = []string{"strict_mode", "notify_priority_changes", "vrrp_notify_priority_changes", "alpha"}

// reportUnused gives each statement in a block that the conversion did not use a note.
func (c *converter) reportUnused(block *statement) {
	in := block.keyword()
	if block == c.root {
		in = "top"
	}
	for _, s := range block.children {
		r, known := reasonsByPlace[in+" "+s.keyword()]
		switch {
		case s.covered:
		case s.used:
			c.reportUnused(s)
		case !known: // not quoted: it may be a password
			c.leaveOut(Lost, s, "unknown keyword: keepalived 2.2 ignores it here, but another version may not; correct or remove it")
		case r.balanced && len(c.root.peek("virtual_server")) == 0:
			c.leaveOut(Omitted, s, s.keyword()+": it has no effect without a virtual_server")
		case slices.Contains(switches, s.keyword()) && !enabled(s):
			c.leaveOut(Omitted, s, s.keyword()+": it is turned off")
		default:
			c.leaveOut(r.kind, s, s.keyword()+": "+r.text)
		}
	}
}
