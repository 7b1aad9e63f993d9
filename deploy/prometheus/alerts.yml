# Alert rules for Prometheus. Scrape /metrics of every node, with one job for each cluster.
#
# Severities: `page` needs immediate action, `ticket` needs action within days, and `notice` is
# informational. In `runbook_url`, replace deploy/docs with the URL at which you serve the manual. A
# node that is down during a granted maintenance window raises no alert unless clients are affected.
# Disable any standalone Redis rules that count primaries, because a cluster has several.

groups:
  - name: ember-cluster
    rules:
      # These three rules also fire when nodes cannot report metrics. A job counts as a cluster if
      # it exported ember metrics in the last day, even if its targets are no longer discovered.
      - alert: ClusterDown
        expr: >
          group by (job) (last_over_time(ember_build_info[1d])) unless on (job) (up == 1)
        for: 30s
        labels: { severity: page }
        annotations:
          runbook_url: deploy/docs/runbooks.md#clusterdown
          summary: "No node of {{ $labels.job }} responds to Prometheus"
          action: >-
            Start the nodes. If they are running, check the network and the scrape credentials.
      - alert: NoClusterScraped
        expr: absent_over_time(ember_build_info[1d])
        for: 5m
        labels: { severity: page }
        annotations:
          runbook_url: deploy/docs/runbooks.md#noclusterscraped
          summary: "Prometheus has no metrics from any node"
          action: "Start the nodes, or fix the scrape configuration and service discovery."
      - alert: NodeNotScraped
        expr: >
          up == 0 and on (job) ember_build_info
          unless on (job, instance) (last_over_time(ember_node_info[1d])
          and on (job, node_id) ember_maintenance_node_down{state="granted"})
        for: 5m
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#nodenotscraped
          summary: "Prometheus cannot scrape {{ $labels.instance }}"
          action: "Check GET /v1/cluster/findings on another node to see whether the node is down."

      - alert: SlotsNotServed
        expr: >
          max by (job) (ember_cluster_slots{state=~"closed|dead|unassigned"}
          and on (job, instance) ember_raft_is_leader == 1) > 0
        for: 30s
        labels: { severity: page }
        annotations:
          runbook_url: deploy/docs/runbooks.md#slotsnotserved
          summary: "{{ $value }} slots of {{ $labels.job }} are not served"
          action: >-
            Check GET /v1/failovers to see why no replica was promoted. Assign unowned slots with
            PUT /v1/slots/assignments.
      - alert: TwoPrimaries
        expr: count by (job, shard_id) (ember_node_info{role="primary"}) > 1
        for: 30s
        labels: { severity: page }
        annotations:
          runbook_url: deploy/docs/runbooks.md#twoprimaries
          summary: "{{ $value }} nodes claim to be the primary of shard {{ $labels.shard_id }}"
          action: "Only the node with the lease serves clients. Look for a network partition."
      - alert: PrimaryWithoutLease
        expr: ember_node_holds_lease == 0 and on (job, instance) ember_node_info{role="primary"}
        for: 30s
        labels: { severity: page }
        annotations:
          runbook_url: deploy/docs/runbooks.md#primarywithoutlease
          summary: "Primary {{ $labels.instance }} has no lease and cannot serve clients"
          action: "Check GET /readyz?verbose on the node for the cause."
      - alert: NoLeader
        expr: max by (job) (ember_raft_has_leader) == 0
        for: 30s
        labels: { severity: page }
        annotations:
          runbook_url: deploy/docs/runbooks.md#noleader
          summary: >-
            {{ $labels.job }} has no Raft leader, because a quorum of voters is not reachable
          action: "Restart the voters or repair the network. No shard serves without a leader."
      - alert: FailureToleranceLost
        expr: >
          max by (job) (ember_raft_failure_tolerance) < 1
          and max by (job) (ember_raft_members{role="voter"}) > 1
          unless on (job) ember_maintenance_node_down{state="granted"}
        for: 5m
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#failuretolerancelost
          summary: "{{ $labels.job }} will lose its quorum if one more voter fails"
          action: "Restart the failed voters, or add nodes."
      - alert: LeaderFlapping
        expr: >
          max by (job) (increase(ember_raft_term[15m])
          and on (job, instance) ember_raft_is_leader == 1) > 3
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#leaderflapping
          summary: "{{ $labels.job }} has elected {{ $value }} leaders within 15 minutes"
          action: "Check for slow disks, CPU saturation and packet loss."
      # Only the leader's view counts, because a node that is cut off sees the other zones as down.
      - alert: ZoneDown
        expr: >
          max by (job, zone) (ember_zone_down and on (job, instance) ember_raft_is_leader == 1)
        for: 30s
        labels: { severity: page }
        annotations:
          runbook_url: deploy/docs/runbooks.md#zonedown
          summary: "Zone {{ $labels.zone }} of {{ $labels.job }} is down"
          action: >-
            Check the zone's power and network. GET /v1/cluster/findings shows what the loss means
            for the shards.
      - alert: NodeDead
        expr: >
          max by (job) ((ember_cluster_nodes{health="dead"} - on (job, instance) group_left ()
          sum by (job, instance) (ember_maintenance_node_down{health="dead",state="granted"})
          or ember_cluster_nodes{health="dead"})
          and on (job, instance) ember_raft_is_leader == 1) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#nodedead
          summary: "{{ $value }} nodes of {{ $labels.job }} are dead"
          action: "Restart the nodes, or remove them with DELETE /v1/nodes/ID."
      - alert: NodeImpaired
        expr: >
          max by (job, cause) (ember_cluster_impaired_nodes
          and on (job, instance) ember_raft_is_leader == 1) > 0
        for: 2m
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#nodeimpaired
          summary: "{{ $value }} nodes of {{ $labels.job }} are impaired: {{ $labels.cause }}"
          action: "Check GET /v1/cluster/findings for the affected nodes and their measurements."
      - alert: NodeCheckFailed
        expr: ember_node_check_ok == 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#nodecheckfailed
          summary: "The {{ $labels.check }} check is failing on {{ $labels.instance }}"
          action: "Check GET /readyz?verbose on the node for the cause."
      # A failed certificate check alone only raises a ticket. The check passes for short-lived
      # certificates that are being renewed.
      - alert: CertificateExpiring
        expr: >
          ember_tls_certificate_expires_in_seconds < 2 * 86400
          and on (job, instance) ember_node_check_ok{check="certificate"} == 0
        for: 5m
        labels: { severity: page }
        annotations:
          runbook_url: deploy/docs/runbooks.md#certificateexpiring
          summary: >-
            The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires within two
            days
          action: >-
            Renew the certificate files. GET /readyz?verbose reports files that cannot be loaded.
      # Prometheus rejects an expired certificate too, so the second part uses the last scrape.
      - alert: CertificateRejected
        expr: >
          group by (job, instance) (ember_node_check_ok{check="certificate_accepted"} == 0)
          or group by (job, instance) (up == 0 and on (job, instance) last_over_time((
          ember_tls_certificate_expires_in_seconds{certificate="server"}
          + timestamp(ember_tls_certificate_expires_in_seconds{certificate="server"})
          )[1h:1m]) < time())
        labels: { severity: page }
        annotations:
          runbook_url: deploy/docs/runbooks.md#certificaterejected
          summary: "Clients cannot connect to {{ $labels.instance }} because of a certificate"
          action: "Replace the certificate files without a restart. The node's log has the cause."
      - alert: TopologyOutdated
        expr: >
          max by (job) (ember_cluster_revision offset 1m)
          - on (job) group_right () ember_cluster_revision > 0
        for: 1m
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#topologyoutdated
          summary: "{{ $labels.instance }} has an outdated cluster topology"
          action: >-
            Check whether the node is partitioned or overloaded. It does not serve slots that other
            nodes have taken over.

      - alert: NoRedundancy
        expr: >
          max by (job, shard_id) (ember_shard_replicas{state="in_sync"}) == 0
          and max by (job, shard_id) (ember_shard_slots) > 0
          and on (job) sum by (job) (ember_shard_replicas) > 0
          unless on (job, shard_id) ember_maintenance_node_down{state="granted"}
        for: 10m
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#noredundancy
          summary: "Shard {{ $labels.shard_id }} has no replica in sync"
          action: "Check GET /v1/shards/ID/replication for the state of each replica."
      - alert: ReplicasMissing
        expr: >
          max by (job, shard_id) (ember_shard_replicas{state="in_sync"}) > 0
          < on (job) group_left max by (job) (ember_cluster_desired_replicas)
          and max by (job, shard_id) (ember_shard_slots) > 0
          unless on (job, shard_id) ember_maintenance_node_down{state="granted"}
        for: 10m
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#replicasmissing
          summary: "Shard {{ $labels.shard_id }} has fewer replicas in sync than it should"
          action: "Check GET /v1/cluster/findings for a replica to restart or a spare node to add."
      - alert: FullSyncLoop
        expr: increase(ember_replication_syncs_total{kind="full",result="failed"}[30m]) > 3
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#fullsyncloop
          summary: "Full syncs from {{ $labels.instance }} keep failing"
          action: "Check the replica's log and its network connection to the primary."
      - alert: FailoverHappened
        expr: max by (job) (increase(ember_failovers_total{cause!="requested"}[5m])) > 0
        labels: { severity: notice }
        annotations:
          runbook_url: deploy/docs/runbooks.md#failoverhappened
          summary: "A shard of {{ $labels.job }} has failed over to a new primary"
          action: "Check GET /v1/failovers for the cause."
      - alert: FailoverSkipped
        expr: >
          max by (job, reason) (increase(ember_failovers_skipped_total{reason!="paused"}[10m]))
          > 0
        labels: { severity: page }
        annotations:
          runbook_url: deploy/docs/runbooks.md#failoverskipped
          summary: "A failover in {{ $labels.job }} was skipped: {{ $labels.reason }}"
          action: "GET /v1/shards/ID/failover_preview shows the candidates."
      - alert: FailoverBlocked
        expr: max by (job, shard_id) (ember_failover_blocked) == 1
        labels: { severity: page }
        annotations:
          runbook_url: deploy/docs/runbooks.md#failoverblocked
          summary: >-
            Automatic failover of shard {{ $labels.shard_id }} is blocked after too many failovers
          action: "Find the cause, then POST /v1/failovers/ID/acknowledge."
      - alert: WritesLost
        expr: max by (job) (increase(ember_failover_lost_bytes_total[10m])) > 0
        labels: { severity: page }
        annotations:
          runbook_url: deploy/docs/runbooks.md#writeslost
          summary: "A failover in {{ $labels.job }} lost acknowledged writes"
          action: >-
            Check GET /v1/failovers for the amount. Set durability to sync to prevent such losses.
      - alert: WritesMayBeLost
        expr: max by (job, shard_id) (ember_shard_write_loss) == 1
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#writesmaybelost
          summary: "Shard {{ $labels.shard_id }} may have lost acknowledged writes"
          action: "GET /v1/cluster/findings has the time and the cause, as the finding write_loss."
      - alert: AutomationPausedLong
        expr: max by (job, scope) (ember_cluster_paused) == 1
        for: 2h
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#automationpausedlong
          summary: "{{ $labels.scope }} has been paused in {{ $labels.job }} for two hours"
          action: "DELETE /v1/cluster/pauses/{{ $labels.scope }} when the work is done."

      # Uneven load is excluded, because by default the autopilot does not correct it.
      - alert: SpecNotConverged
        expr: >
          max by (job, goal) (ember_spec_differences{goal!="load"}
          and on (job, instance) ember_raft_is_leader == 1) > 0
        for: 1h
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#specnotconverged
          summary: "{{ $labels.job }} has differed from its spec for an hour: {{ $labels.goal }}"
          action: >-
            Check GET /v1/cluster/plan for the differences. In advise mode, apply the plan with POST
            /v1/cluster/plan.
      # Pauses, lost zones and slots that are not served have alerts of their own.
      - alert: AutopilotBlocked
        expr: >
          max by (job, code) (
          ember_spec_blockers{code!~"paused|no_primary|slots_unassigned|zone_down"}
          and on (job, instance) ember_raft_is_leader == 1) > 0
        for: 10m
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#autopilotblocked
          summary: "{{ $labels.job }} cannot converge on its spec: {{ $labels.code }}"
          action: "Follow the advice in GET /v1/cluster/findings?code=spec_blocked."

      - alert: MaintenanceWaitsLong
        expr: >
          max by (job) (ember_maintenance_longest_wait_seconds
          and on (job, instance) ember_raft_is_leader == 1) > 600
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#maintenancewaitslong
          summary: >-
            A maintenance window in {{ $labels.job }} has been pending for {{ $value |
            humanizeDuration }}
          action: "GET /v1/maintenance_windows?open=true shows its blockers."
      - alert: MaintenanceExpired
        expr: >
          max by (job, node_id) (ember_maintenance_node_down{state="expired"}
          and on (job, instance) ember_raft_is_leader == 1)
        for: 1m
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#maintenanceexpired
          summary: "Node {{ $labels.node_id }} is still down after its maintenance window expired"
          action: >-
            Start or replace the node. GET /v1/maintenance_windows shows who requested the window.

      - alert: DiskSlow
        expr: >
          histogram_quantile(0.99,
            sum by (job, instance, le) (rate(ember_disk_fsync_duration_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#diskslow
          summary: "An fsync of the Raft log takes {{ $value }} s on {{ $labels.instance }} (p99)"
          action: >-
            Move the data directory to a faster disk. Cluster changes wait for an fsync on a quorum
            of voters.
      - alert: DiskAlmostFull
        expr: ember_disk_available_bytes < ember_disk_reserve_bytes + 0.05 * ember_disk_size_bytes
        for: 5m
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#diskalmostfull
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B of disk left"
          action: "Free disk space or enlarge the volume before writes are refused."
      - alert: WritesRefused
        expr: >
          ember_shard_writes_refused == 1 and on (job, instance) ember_raft_is_leader == 1
        for: 1m
        labels: { severity: page }
        annotations:
          runbook_url: deploy/docs/runbooks.md#writesrefused
          summary: "Shard {{ $labels.shard_id }} of {{ $labels.job }} refuses writes"
          action: >-
            See the writes_accepted check in GET /v1/cluster for the cause. Writes resume
            automatically when disk space, memory or an in-sync replica is available again.
      - alert: MemoryAlmostFull
        expr: >
          ember_keyspace_memory_bytes > 0.9 * (ember_keyspace_memory_limit_bytes > 0)
          unless ember_keyspace_is_cache == 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#memoryalmostfull
          summary: "{{ $labels.instance }} has little memory left for keys"
          action: "Raise --max-memory, or POST /v1/rebalances with the strategy memory."

      - alert: MigrationStalled
        expr: >
          max by (job) (min_over_time(
          ember_operations{kind=~"migration|rebalance|drain",state="running"}[30m])) > 0
          and sum by (job) (increase(ember_migration_slots_total[30m])) == 0
        for: 10m
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#migrationstalled
          summary: "A migration of {{ $labels.job }} has moved no slot for 30 minutes"
          action: "GET /v1/operations?state=running shows whether it is paused or blocked."
      - alert: MigrationPausesLong
        expr: >
          increase(ember_migration_pause_seconds_total[15m])
          / increase(ember_migration_pauses_total[15m]) > 0.5
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#migrationpauseslong
          summary: >-
            Slot handovers from {{ $labels.instance }} pause clients for {{ $value }} s on average
          action: >-
            Lower bytes_per_second with PATCH /v1/operations/ID, or pause the migration until the
            load drops.

      - alert: ExportHalted
        expr: max by (job) (ember_export_halted) > 0
        labels: { severity: page }
        annotations:
          runbook_url: deploy/docs/runbooks.md#exporthalted
          summary: "The export of {{ $labels.job }} has stopped writing after an outage"
          action: "Cancel the export if clients have written to its target. Otherwise resume it."
      - alert: ExportStalled
        expr: max by (job) (ember_export_stalled) > 0
        for: 1m
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#exportstalled
          summary: "The export of {{ $labels.job }} does not keep its target current"
          action: "GET /v1/cluster/findings?code=export_stalled names the cause."
      - alert: ExportFailed
        expr: max by (job) (ember_export_failed) > 0
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#exportfailed
          summary: "The export of {{ $labels.job }} has failed"
          action: "GET /v1/exports shows the error."

      # Only a cluster with an archive has this metric. Remove the rule if flushes are routine.
      - alert: KeysFlushed
        expr: >
          time() - max by (job) (ember_unresolved_flush_timestamp_seconds
          and on (job, instance) ember_raft_is_leader == 1) < 86400
        labels: { severity: page }
        annotations:
          runbook_url: deploy/docs/runbooks.md#keysflushed
          summary: "A FLUSHALL or FLUSHDB has deleted keys in {{ $labels.job }}"
          action: >-
            See GET /v1/cluster/findings?code=keys_flushed for how to restore the keys or dismiss
            the finding.
      # With `continuous_archive`, the cluster takes a daily backup even without a schedule. Raise
      # the 26 hours if that setting is off and your backups are less frequent.
      - alert: BackupTooOld
        expr: >
          max by (job) ((ember_backups == 0 or time() - ember_backup_last_success_timestamp_seconds > 93600)
          and on (job, instance) ember_raft_is_leader == 1)
        for: 1h
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#backuptooold
          summary: "{{ $labels.job }} has had no successful backup in the last 26 hours"
          action: >-
            Check GET /v1/operations?kind=backup for failures. Start a backup with POST /v1/backups.
      - alert: BackupOverdue
        expr: >
          time() - max by (job) (ember_backup_due_timestamp_seconds
          and on (job, instance) ember_raft_is_leader == 1) > 900
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#backupoverdue
          summary: "A scheduled backup of {{ $labels.job }} is {{ $value | humanizeDuration }} late"
          action: "Check GET /v1/cluster/findings?code=backup_overdue for the cause."
      # The other states have alerts of their own.
      - alert: ArchiveBehind
        expr: >
          time() - max by (job) (ember_archive_window_end_timestamp_seconds
          and on (job, instance) ember_archive_state{state=~"ok|degraded"} == 1
          and on (job, instance) ember_raft_is_leader == 1) > 600
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#archivebehind
          summary: >-
            The archive of {{ $labels.job }} is {{ $value | humanizeDuration }} behind, so newer
            writes cannot be restored
          action: "GET /v1/cluster/findings?code=archive_behind names the cause."
      - alert: ArchiveUnavailable
        expr: >
          max by (job) (ember_archive_state{state="unavailable"}
          and on (job, instance) ember_raft_is_leader == 1) == 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#archiveunavailable
          summary: "{{ $labels.job }} cannot write to its archive"
          action: "GET /v1/archive names the node and the error. Clients are not affected."
      - alert: ArchiveDamaged
        expr: >
          max by (job) (ember_archive_damaged
          and on (job, instance) ember_raft_is_leader == 1) == 1
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#archivedamaged
          summary: "An object in the archive of {{ $labels.job }} is missing or cannot be read"
          action: "GET /v1/archive names the object, and shows which times can still be restored."
      - alert: ArchiveMaintenanceFailing
        expr: >
          max by (job) (ember_archive_maintenance_failing
          and on (job, instance) ember_raft_is_leader == 1) == 1
        for: 15m
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#archivemaintenancefailing
          summary: "{{ $labels.job }} cannot check, merge or delete objects in its archive"
          action: "Check GET /v1/cluster/findings?code=archive_maintenance_failed for the error."
      - alert: ArchiveDiverged
        expr: >
          max by (job) (ember_archive_state{state="diverged"}
          and on (job, instance) ember_raft_is_leader == 1) == 1
        labels: { severity: page }
        annotations:
          runbook_url: deploy/docs/runbooks.md#archivediverged
          summary: >-
            {{ $labels.job }} has stopped archiving, because the archive's contents do not match the
            cluster's history
          action: >-
            Check that the archive volume is mounted. If it is, check --archive-url, stop any copy
            of the cluster, and POST /v1/archive/reset. Never reset it from the side that a quorum
            recovery has abandoned.

      # The node compares its latency with the cluster setting slow_latency_ms.
      - alert: NodeSlow
        expr: ember_node_slow == 1
        for: 2m
        labels: { severity: page }
        annotations:
          runbook_url: deploy/docs/runbooks.md#nodeslow
          summary: "Clients of {{ $labels.instance }} wait longer than slow_latency_ms allows"
          action: "Run emberctl top, or check GET /v1/latency, to find the cause."
      # The check fails for 15 seconds after each refusal, so a single burst pages nobody.
      # Three bursts within 15 minutes do.
      - alert: ClientsRejected
        expr: >
          ember_node_check_ok{check="connections"} == 0
          or changes(ember_node_check_ok{check="connections"}[15m]) >= 5
        for: 1m
        labels: { severity: page }
        annotations:
          runbook_url: deploy/docs/runbooks.md#clientsrejected
          summary: "{{ $labels.instance }} is refusing new Redis clients"
          action: >-
            Look for a leak with emberctl clients --sort connections, or raise the limit with
            emberctl config set maxclients=COUNT.
      # Probes do not count: a replica answers /role/primary with 503.
      - alert: ApiFailing
        expr: >
          sum by (job) (rate(ember_http_requests_total{code=~"5..",route!~"/readyz|/role/.*"}[10m]))
          > 0.01 * sum by (job) (rate(ember_http_requests_total[10m]))
        for: 10m
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#apifailing
          summary: "More than 1 % of the API requests to {{ $labels.job }} fail"
          action: "Check the node logs for the errors."
      - alert: VersionsMixed
        expr: count by (job) (count by (job, version) (ember_build_info)) > 1
        for: 6h
        labels: { severity: notice }
        annotations:
          runbook_url: deploy/docs/runbooks.md#versionsmixed
          summary: "{{ $labels.job }} runs {{ $value }} versions"
          action: "Finish the upgrade."
