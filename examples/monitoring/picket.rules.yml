# Prometheus alert rules for a Picket cluster. List this file under rule_files in prometheus.yml. Each description names the
# command to run. All nodes report the same cluster state, so most alerts fire once per cluster, identified by the
# `cluster` label from prometheus.yml.
groups:
  - name: picket
    rules:
      - alert: PicketNodeNotFenced
        expr: max by (cluster, node) (picket_node_state{state="lost"}) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node }} is lost and cannot be fenced, so its services stay down"
          description: >-
            Run picket status on a surviving node. It shows why fencing fails, and which command to run once you have
            verified that {{ $labels.node }} is off.

      - alert: PicketNodeDown
        expr: max by (cluster, node) (picket_node_state{state=~"lost|fenced"}) == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node }} is down"
          description: >-
            Run picket status and picket fences {{ $labels.node }} on a surviving node. The services start on another node
            once {{ $labels.node }} is fenced.

      - alert: PicketNoQuorum
        expr: picket_quorate == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no quorum and cannot start or take over services"
          description: "Run picket status on that node to see which nodes or witness it cannot reach."

      - alert: PicketClusterGone
        expr: max by (cluster) (up{job="picket"} or picket_up) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No cluster node responds"
          description: "If the hosts are up, run systemctl status picket and journalctl -u picket on each."

      - alert: PicketDaemonGone
        expr: up{job="picket"} == 0 or picket_up == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "picketd does not respond on {{ $labels.instance }}"
          description: >-
            If the host is up, run systemctl status picket and journalctl -u picket on it. If it is down, the other nodes
            raise PicketNodeDown.

      - alert: PicketServiceFailed
        expr: max by (cluster, service) (picket_service_state{state=~"failed|error"}) == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.service }} has failed and needs operator action"
          description: "Run picket explain {{ $labels.service }} for the cause and the fix."

      - alert: PicketServiceDown
        expr: >-
          max by (cluster, service)
          (picket_service_state{state=~"uninitialized|stopped|starting|stopping|recovering|checking"}) == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.service }} is not running, although it is not disabled"
          description: "Run picket explain {{ $labels.service }} to see what the service is waiting for."

      - alert: PicketGuestCutOff
        expr: max by (cluster) (picket_conditions{code=~"guest.cut-off|guest.detached|guest.port-down"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A running guest is cut off from its network"
          description: "Run picket status to find the node, the bridge and the interface that has failed."

      - alert: PicketServiceUnsteady
        expr: max by (cluster, service) (picket_service_failures_in_a_row) >= 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.service }} is flapping: {{ $value }} consecutive failures"
          description: "Run picket status for the cause of the last failure."

      - alert: PicketFencingNotArmed
        expr: >-
          max by (cluster, node) (
            picket_node_fencing_armed{state=~"no|partly"} == 1
            and on (cluster, instance) picket_members > 1
          )
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node }} cannot be fenced at present. If it fails, its services may stay down"
          description: "Run picket status to find the failing device, or picket fence {{ $labels.node }} --test to test all devices."

      - alert: PicketNoRedundancy
        expr: >-
          count by (cluster) (
            max by (cluster, node) (picket_node_state{state="member"}) == 1
            unless max by (cluster, node) (picket_node_standby) == 1
          ) < 2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Only one node can run services, so failover is not possible"
          description: "Run picket status to see whether the other nodes are down, have left, or are in standby."

      - alert: PicketFailoverNotReady
        expr: >-
          max by (cluster, node) (
            picket_node_failover_readiness{state=~"not-ready|unknown"} == 1
            and on (cluster, instance) picket_members > 1
          )
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "If {{ $labels.node }} fails, services may stay down"
          description: "Run picket status for the affected services, the cause, and the fix."

      - alert: PicketResourceDegraded
        expr: max by (cluster, service, resource) (picket_resource_degraded) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.resource }} of {{ $labels.service }} is degraded"
          description: >-
            Run picket status on the service's node for the cause. For a DRBD device, the peer's replica is out of date, so
            the service stays down if this node fails.

      - alert: PicketLinkDown
        expr: >-
          min by (cluster, node, link) (
            picket_link_up and on (cluster, instance, node) picket_node_state{state="member"} == 1
          ) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "No heartbeats from {{ $labels.node }} on link {{ $labels.link }}"
          description: "Run picket status to see which direction fails. If the last link fails too, a node is fenced."

      - alert: PicketHeartbeatsLate
        expr: >-
          sum by (cluster, instance) (increase(picket_events_total{event="peer.late"}[30m]))
          > 0.5 + sum by (cluster, instance) (increase(picket_events_total{event="peer.dead"}[30m]))
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has received late heartbeats"
          description: >-
            Run picket status --timing on that node for the delays and a suitable deadtime. A node is fenced if its
            heartbeats are later than deadtime.

      - alert: PicketClocksDiffer
        expr: >-
          max by (cluster) (picket_status_timestamp_seconds{job="picket"} - timestamp(picket_status_timestamp_seconds{job="picket"}))
          - min by (cluster) (picket_status_timestamp_seconds{job="picket"} - timestamp(picket_status_timestamp_seconds{job="picket"}))
          > 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The nodes' clocks are {{ humanizeDuration $value }} apart"
          description: "Timestamps in logs and events cannot be compared across nodes. Run timedatectl on each node."

      - alert: PicketMetricsOld
        expr: time() - picket_status_timestamp_seconds{job!="picket"} > 600
        labels: {severity: warning}
        annotations:
          summary: "The Picket metrics file on {{ $labels.instance }} is no longer updated"
          description: "Check the job that runs picket metrics on that node. Until it is fixed, other alerts for the node are unreliable."

      - alert: PicketWarnings
        expr: max by (cluster) (picket_warnings) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Picket has {{ $value }} active warnings"
          description: "Run picket status to list them."
