# Prometheus rules for paceline. Only the coordinator exposes cluster metrics. The first group records one series for each of them, with no gap
# during an election as long as nodes are scraped at least every 30 seconds: the previous coordinator's last sample is used until there is a newer one.
# The alerts and the Grafana dashboard use these series.
groups:
  - name: paceline-cluster
    rules:
      # The coordinator. If there were two in the last minute, the one with the higher term.
      - record: cluster:paceline_coordinator_term:newest
        expr: topk by (cluster) (1, last_over_time(paceline_coordinator_term[1m]))
      - record: cluster:paceline_protected:newest
        expr: >-
          max by (cluster) (paceline_protected and on (cluster, instance) cluster:paceline_coordinator_term:newest)
          or on (cluster) max by (cluster) (last_over_time(paceline_protected[1m]) and on (cluster, instance) cluster:paceline_coordinator_term:newest)
      - record: cluster:paceline_quorum:newest
        expr: >-
          max by (cluster) (paceline_quorum and on (cluster, instance) cluster:paceline_coordinator_term:newest)
          or on (cluster) max by (cluster) (last_over_time(paceline_quorum[1m]) and on (cluster, instance) cluster:paceline_coordinator_term:newest)
      - record: cluster:paceline_voters:newest
        expr: >-
          max by (cluster) (paceline_voters and on (cluster, instance) cluster:paceline_coordinator_term:newest)
          or on (cluster) max by (cluster) (last_over_time(paceline_voters[1m]) and on (cluster, instance) cluster:paceline_coordinator_term:newest)
      - record: cluster:paceline_votes_spare:newest
        expr: >-
          max by (cluster) (paceline_votes_spare and on (cluster, instance) cluster:paceline_coordinator_term:newest)
          or on (cluster) max by (cluster) (last_over_time(paceline_votes_spare[1m]) and on (cluster, instance) cluster:paceline_coordinator_term:newest)
      - record: cluster:paceline_maintenance:newest
        expr: >-
          max by (cluster) (paceline_maintenance and on (cluster, instance) cluster:paceline_coordinator_term:newest)
          or on (cluster) max by (cluster) (last_over_time(paceline_maintenance[1m]) and on (cluster, instance) cluster:paceline_coordinator_term:newest)
      - record: cluster:paceline_resources_failed:newest
        expr: >-
          max by (cluster) (paceline_resources_failed and on (cluster, instance) cluster:paceline_coordinator_term:newest)
          or on (cluster) max by (cluster) (last_over_time(paceline_resources_failed[1m]) and on (cluster, instance) cluster:paceline_coordinator_term:newest)
      - record: cluster:paceline_resources_blocked:newest
        expr: >-
          max by (cluster) (paceline_resources_blocked and on (cluster, instance) cluster:paceline_coordinator_term:newest)
          or on (cluster) max by (cluster) (last_over_time(paceline_resources_blocked[1m]) and on (cluster, instance) cluster:paceline_coordinator_term:newest)
      - record: cluster:paceline_fencings_blocked:newest
        expr: >-
          max by (cluster) (paceline_fencings_blocked and on (cluster, instance) cluster:paceline_coordinator_term:newest)
          or on (cluster) max by (cluster) (last_over_time(paceline_fencings_blocked[1m]) and on (cluster, instance) cluster:paceline_coordinator_term:newest)
      - record: cluster:paceline_service_health:newest
        expr: >-
          max by (cluster, resource, state) (paceline_service_health and on (cluster, instance) cluster:paceline_coordinator_term:newest)
          or on (cluster) max by (cluster, resource, state) (last_over_time(paceline_service_health[1m]) and on (cluster, instance) cluster:paceline_coordinator_term:newest)
      - record: cluster:paceline_node_state:newest
        expr: >-
          max by (cluster, node, state) (paceline_node_state and on (cluster, instance) cluster:paceline_coordinator_term:newest)
          or on (cluster) max by (cluster, node, state) (last_over_time(paceline_node_state[1m]) and on (cluster, instance) cluster:paceline_coordinator_term:newest)
      - record: cluster:paceline_resource_active:newest
        expr: >-
          max by (cluster, resource, node, role) (paceline_resource_active and on (cluster, instance) cluster:paceline_coordinator_term:newest)
          or on (cluster) max by (cluster, resource, node, role) (last_over_time(paceline_resource_active[1m]) and on (cluster, instance) cluster:paceline_coordinator_term:newest)
      - record: cluster:paceline_problem:newest
        expr: >-
          max by (cluster, name, severity, object) (paceline_problem and on (cluster, instance) cluster:paceline_coordinator_term:newest)
          or on (cluster) max by (cluster, name, severity, object) (last_over_time(paceline_problem[1m]) and on (cluster, instance) cluster:paceline_coordinator_term:newest)
      - record: cluster:paceline_balancer_members:newest
        expr: >-
          max by (cluster, balancer, state) (paceline_balancer_members and on (cluster, instance) cluster:paceline_coordinator_term:newest)
          or on (cluster) max by (cluster, balancer, state) (last_over_time(paceline_balancer_members[1m]) and on (cluster, instance) cluster:paceline_coordinator_term:newest)
      - record: cluster:paceline_alert_failing:newest
        expr: >-
          max by (cluster, alert, recipient) (paceline_alert_failing and on (cluster, instance) cluster:paceline_coordinator_term:newest)
          or on (cluster) max by (cluster, alert, recipient) (last_over_time(paceline_alert_failing[1m]) and on (cluster, instance) cluster:paceline_coordinator_term:newest)
      - record: cluster:paceline_data_copies:newest
        expr: >-
          max by (cluster, resource) (paceline_data_copies and on (cluster, instance) cluster:paceline_coordinator_term:newest)
          or on (cluster) max by (cluster, resource) (last_over_time(paceline_data_copies[1m]) and on (cluster, instance) cluster:paceline_coordinator_term:newest)
      - record: cluster:paceline_data_writes_wait:newest
        expr: >-
          max by (cluster, resource) (paceline_data_writes_wait and on (cluster, instance) cluster:paceline_coordinator_term:newest)
          or on (cluster) max by (cluster, resource) (last_over_time(paceline_data_writes_wait[1m]) and on (cluster, instance) cluster:paceline_coordinator_term:newest)
      - record: cluster:paceline_data_lag_seconds:newest
        expr: >-
          max by (cluster, resource, node) (paceline_data_lag_seconds and on (cluster, instance) cluster:paceline_coordinator_term:newest)
          or on (cluster) max by (cluster, resource, node) (last_over_time(paceline_data_lag_seconds[1m]) and on (cluster, instance) cluster:paceline_coordinator_term:newest)
      - record: cluster:paceline_data_stopped:newest
        expr: >-
          max by (cluster, resource, node) (paceline_data_stopped and on (cluster, instance) cluster:paceline_coordinator_term:newest)
          or on (cluster) max by (cluster, resource, node) (last_over_time(paceline_data_stopped[1m]) and on (cluster, instance) cluster:paceline_coordinator_term:newest)

  - name: paceline-alerts
    rules:
      - alert: PacelineUnheard
        expr: >-
          group by (cluster) (last_over_time(paceline_member_info[1d]))
          unless on (cluster) cluster:paceline_coordinator_term:newest
          unless on (cluster) max by (cluster) (paceline_member_has_coordinator) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus gets no metrics from cluster {{ $labels.cluster }}: no other alert can fire for it"
          description: "Its nodes are down or cannot be scraped: check the Prometheus targets, and `paceline status` on any node. If the cluster was removed permanently, this alert resolves after a day."
      - alert: PacelineNoCoordinator
        expr: max by (cluster) (paceline_member_has_coordinator) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has no coordinator: failures are not recovered"
          description: "`paceline status` on any node shows how many voters are reachable and which are missing. Bring them back, or fix the network between them (ports 7946 and 7947)."
      - alert: PacelineOutage
        expr: cluster:paceline_service_health:newest{state="outage"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.resource }} in cluster {{ $labels.cluster }} is down"
          description: "`paceline status` shows the cause next to \"Health\", and `paceline explain {{ $labels.resource }}` shows the details."
      - alert: PacelineNodeLost
        expr: sum by (cluster, node) (cluster:paceline_node_state:newest{state=~"unclean|offline"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node }} of cluster {{ $labels.cluster }} is down"
          description: "Check its power and network. On another node, `paceline explain {{ $labels.node }}` shows why it is down, and `paceline status` shows whether its resources failed over."
      - alert: PacelineNodeFenced
        # Fires for an hour: no other alert reports a node that is back within a minute.
        expr: max by (cluster, node) (paceline_fencing_last_timestamp_seconds{result="ok"}) > time() - 3600
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} of cluster {{ $labels.cluster }} was fenced at {{ $value | humanizeTimestamp }}"
          description: "Its resources were recovered. `paceline history --node {{ $labels.node }}` shows the cause and the outcome."
      - alert: PacelineNodeAlone
        expr: paceline_member_has_coordinator == 0 and on (cluster) max by (cluster) (paceline_member_has_coordinator) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node }} of cluster {{ $labels.cluster }} cannot reach the coordinator"
          description: "Check the network between {{ $labels.node }} and the other nodes (ports 7946 and 7947). `paceline status` on {{ $labels.node }} shows which nodes it cannot reach."
      - alert: PacelineRecoveryBlocked
        expr: cluster:paceline_fencings_blocked:newest > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Failover in cluster {{ $labels.cluster }} is blocked because a failed node cannot be fenced"
          description: "`paceline status` shows the node and the reason. Fix the fence device, or power off the node manually and only then confirm it: `paceline node fence --confirmed NODE`."
      - alert: PacelineNotProtected
        expr: cluster:paceline_protected:newest == 0 unless on (cluster) cluster:paceline_maintenance:newest == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} is not protected: the next failure may need an operator"
          description: "`paceline status` shows the reason next to \"Protected\"."
      - alert: PacelineQuorumAtRisk
        expr: cluster:paceline_votes_spare:newest <= 0 and on (cluster) cluster:paceline_voters:newest > 2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} loses quorum if one more voter fails"
          description: "Bring back the missing voter: `paceline status` shows it next to \"Coordinator\"."
      - alert: PacelineResourceFailed
        expr: cluster:paceline_resources_failed:newest > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            Failed resources in cluster {{ $labels.cluster }}:
            {{ with printf "topk(8, max by (resource) (paceline_resource_failed{cluster=%q}))" $labels.cluster | query }}{{ range $i, $r := . }}{{ if $i }}, {{ end }}{{ $r.Labels.resource }}{{ end }}{{ if gt $value 8.0 }} and others{{ end }}{{ else }}{{ $value }} resources{{ end }}
          description: "They may already have recovered: `paceline status` shows their state and what failed. After you fix the cause, clear the failures with `paceline resource cleanup`."
      - alert: PacelineResourceBlocked
        expr: cluster:paceline_resources_blocked:newest > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            Blocked resources need an operator in cluster {{ $labels.cluster }}:
            {{ with printf "topk(8, max by (resource) (paceline_resource_blocked{cluster=%q}))" $labels.cluster | query }}{{ range $i, $r := . }}{{ if $i }}, {{ end }}{{ $r.Labels.resource }}{{ end }}{{ if gt $value 8.0 }} and others{{ end }}{{ else }}{{ $value }} resources{{ end }}
          description: "`paceline explain RESOURCE` shows why the cluster cannot act, and which commands fix that."
      - alert: PacelineBalancerEmpty
        expr: cluster:paceline_balancer_members:newest{state="serves"} == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Load balancer {{ $labels.balancer }} in cluster {{ $labels.cluster }} has no serving backend: its clients get no response"
          description: "`paceline status` shows its backends, and `paceline explain RESOURCE` shows why one is not running."
      - alert: PacelineWritesWait
        expr: cluster:paceline_data_writes_wait:newest == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Writes to {{ $labels.resource }} in cluster {{ $labels.cluster }} are waiting for a replica"
          description: "`paceline status` shows which replicas are missing. Bring one back, or accept a single copy with durability=available."
      - alert: PacelineSingleCopy
        expr: cluster:paceline_data_copies:newest == 1 unless cluster:paceline_data_writes_wait:newest == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Only one node has every write of {{ $labels.resource }} in cluster {{ $labels.cluster }}"
          description: "Failover is not possible without data loss. `paceline status` shows the state of each replica."
      - alert: PacelineReplicaLag
        expr: cluster:paceline_data_lag_seconds:newest > 60 unless cluster:paceline_data_stopped:newest == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.resource }} on {{ $labels.node }} in cluster {{ $labels.cluster }} is more than a minute behind"
          description: "A failover to this replica must first replay the replication lag. Check its disk, its network and long-running queries."
      - alert: PacelineReplicaStopped
        expr: cluster:paceline_data_stopped:newest == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.resource }} on {{ $labels.node }} in cluster {{ $labels.cluster }} is not replicating"
          description: "`paceline status` shows the reason."
      - alert: PacelineArchiveIncomplete
        expr: cluster:paceline_problem:newest{name="data-archive"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The WAL archive of {{ $labels.object }} in cluster {{ $labels.cluster }} is stalled or may have a gap"
          description: "A restore may not reach the latest writes. `paceline status` shows the node and what to do."
      - alert: PacelineProblem
        # Problems that have their own alert are excluded.
        expr: cluster:paceline_problem:newest{severity="error",name!~"store|recovery-blocked|balancer-without-members"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} needs attention: {{ $labels.name }}{{ with $labels.object }} ({{ . }}){{ end }}"
          description: "`paceline status` shows the problem and how to fix it under \"Needs Attention\"."
      - alert: PacelineLinkDown
        # A node that is unreachable on every link is reported by PacelineNodeLost.
        expr: paceline_member_link_up == 0 and on (cluster, node, peer) max by (cluster, node, peer) (paceline_member_link_up) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Link {{ $labels.link }} from {{ $labels.node }} to {{ $labels.peer }} in cluster {{ $labels.cluster }} is down"
          description: "The nodes are using another link. Check the cable, the switch and the address of that network: `paceline status` on {{ $labels.node }} shows the address."
      - alert: PacelineStoreBroken
        expr: paceline_member_store_ok == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node }} cannot store the state of cluster {{ $labels.cluster }}"
          description: "Its disk is full or faulty: check `df /var/lib/paceline` and `dmesg` on {{ $labels.node }}. It recovers automatically when it can write again."
      - alert: PacelineAlertsUndelivered
        expr: cluster:paceline_alert_failing:newest == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Alert {{ $labels.alert }} of cluster {{ $labels.cluster }} cannot be delivered to {{ $labels.recipient }}"
          description: "`paceline alert list` shows the reason. Queued events are delivered when the recipient is reachable again."
      - alert: PacelineMaintenanceForgotten
        expr: cluster:paceline_maintenance:newest == 1
        for: 12h
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has been in maintenance mode for 12 hours"
          description: "Nothing is monitored or recovered. `paceline maintenance off` ends it."
      - alert: PacelineVersionsDiffer
        expr: count by (cluster) (count by (cluster, version) (paceline_member_info)) > 1
        for: 1d
        labels: {severity: info}
        annotations:
          summary: >-
            The nodes of cluster {{ $labels.cluster }} have run different versions for a day:
            {{ range $i, $r := printf "sort_desc(paceline_member_info{cluster=%q})" $labels.cluster | query }}{{ if $i }}, {{ end }}{{ $r.Labels.node }} {{ $r.Labels.version }}{{ end }}
          description: "Finish the upgrade."
