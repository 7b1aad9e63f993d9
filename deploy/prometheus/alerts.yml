# Alert rules for Prometheus. Scrape /metrics of every node, with one job for each cluster.
#
# `page` asks for somebody at once, `ticket` within days, `notice` only informs.
# In `runbook_url`, replace deploy/docs with the address at which you serve the manual.
# A node that is down under a granted maintenance causes no alert, unless clients are affected.
# Switch off rules for single Redis servers that count primaries: every cluster has several.

groups:
  - name: ember-cluster
    rules:
      # These three read no value of a node, so they fire when the nodes cannot report. A job is a
      # cluster if it had the metrics of one within a day. Its targets may be gone from discovery.
      - alert: ClusterDown
        expr: >
          group by (job) (last_over_time(ember_build_info[1d])) unless on (job) (up == 1)
        for: 30s
        labels: { severity: page }
        annotations:
          runbook_url: deploy/docs/runbooks.md#clusterdown
          summary: "No node of {{ $labels.job }} answers"
          action: "Start the nodes. If they run, check the network and the credentials of Prometheus."
      - alert: NoClusterScraped
        expr: absent_over_time(ember_build_info[1d])
        for: 5m
        labels: { severity: page }
        annotations:
          runbook_url: deploy/docs/runbooks.md#noclusterscraped
          summary: "Prometheus has no metrics of any node"
          action: "Start the nodes, or fix the scrape configuration and its discovery."
      - alert: NodeNotScraped
        expr: >
          up == 0 and on (job) ember_build_info
          unless on (job, instance) (last_over_time(ember_node_info[1d])
          and on (job, node_id) ember_maintenance_node_down{state="granted"})
        for: 5m
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#nodenotscraped
          summary: "{{ $labels.instance }} does not answer Prometheus"
          action: "GET /v1/cluster/findings on another node says whether it is down."

      - alert: SlotsNotServed
        expr: >
          max by (job) (ember_cluster_slots{state=~"dead|unassigned"}
          and on (job, instance) ember_raft_is_leader == 1) > 0
        for: 30s
        labels: { severity: page }
        annotations:
          runbook_url: deploy/docs/runbooks.md#slotsnotserved
          summary: "{{ $value }} slots of {{ $labels.job }} are not served"
          action: >-
            GET /v1/failovers says why no replica took over. PUT /v1/slots/assignments gives an
            owner to slots without one.
      - alert: TwoPrimaries
        expr: count by (job, shard_id) (ember_node_info{role="primary"}) > 1
        for: 30s
        labels: { severity: page }
        annotations:
          runbook_url: deploy/docs/runbooks.md#twoprimaries
          summary: "{{ $value }} nodes believe that they lead shard {{ $labels.shard_id }}"
          action: >-
            Only one of them has a lease and serves. Look for a node that the others do not reach.
      - alert: PrimaryWithoutLease
        expr: ember_node_holds_lease == 0 and on (job, instance) ember_node_info{role="primary"}
        for: 30s
        labels: { severity: page }
        annotations:
          runbook_url: deploy/docs/runbooks.md#primarywithoutlease
          summary: "{{ $labels.instance }} is a primary and may not serve"
          action: "GET /readyz?verbose on it says what is missing."
      - alert: NoLeader
        expr: max by (job) (ember_raft_has_leader) == 0
        for: 30s
        labels: { severity: page }
        annotations:
          runbook_url: deploy/docs/runbooks.md#noleader
          summary: >-
            {{ $labels.job }} can decide nothing: most voters are gone, or do not reach each other
          action: "Bring them back. No shard serves without a leader."
      - alert: FailureToleranceLost
        expr: >
          max by (job) (ember_raft_failure_tolerance) < 1
          and max by (job) (ember_raft_members{status="voter"}) > 1
          unless on (job) ember_maintenance_node_down{state="granted"}
        for: 5m
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#failuretolerancelost
          summary: "{{ $labels.job }} can decide nothing more if one more voter is lost"
          action: "Bring the dead voters back, or add nodes."
      - alert: LeaderFlapping
        expr: >
          max by (job) (increase(ember_raft_term[15m])
          and on (job, instance) ember_raft_is_leader == 1) > 3
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#leaderflapping
          summary: "{{ $labels.job }} has elected {{ $value }} leaders within 15 minutes"
          action: "Look for slow disks, busy processors and a network that loses packets."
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
          action: "Start them again, or DELETE /v1/nodes/ID."
      - alert: NodeImpaired
        expr: >
          max by (job, cause) (ember_cluster_impaired_nodes
          and on (job, instance) ember_raft_is_leader == 1) > 0
        for: 2m
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#nodeimpaired
          summary: "{{ $value }} nodes of {{ $labels.job }} are impaired: {{ $labels.cause }}"
          action: "GET /v1/cluster/findings names the nodes, and says what they have measured."
      - alert: NodeCheckFailed
        expr: ember_node_check_ok == 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#nodecheckfailed
          summary: "{{ $labels.instance }}: the check {{ $labels.check }} fails"
          action: "GET /readyz?verbose on it says why."
      # The check alone is a ticket. It does not fail for a short-lived certificate that is renewed.
      - alert: CertificateExpiring
        expr: >
          ember_tls_certificate_expires_in_seconds < 2 * 86400
          and on (job, instance) ember_node_check_ok{check="certificate"} == 0
        for: 5m
        labels: { severity: page }
        annotations:
          runbook_url: deploy/docs/runbooks.md#certificateexpiring
          summary: "{{ $labels.instance }}: the {{ $labels.certificate }} certificate expires"
          action: "Replace its files. GET /readyz?verbose says if the node cannot use them."
      - alert: TopologyOutdated
        expr: >
          max by (job) (ember_cluster_revision offset 1m)
          - on (job) group_right () ember_cluster_revision > 0
        for: 1m
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#topologyoutdated
          summary: "{{ $labels.instance }} does not know the latest topology"
          action: >-
            The node is cut off or overloaded. It serves nothing that others have taken over.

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
          summary: "No replica has all data of shard {{ $labels.shard_id }}"
          action: "GET /v1/shards/ID/replication shows what its replicas wait for."
      - alert: ReplicasMissing
        expr: >
          max by (job, shard_id) (ember_shard_replicas{state="in_sync"}) > 0
          < on (job) group_left max by (job) (ember_cluster_wanted_replicas)
          and max by (job, shard_id) (ember_shard_slots) > 0
          unless on (job, shard_id) ember_maintenance_node_down{state="granted"}
        for: 10m
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#replicasmissing
          summary: "Shard {{ $labels.shard_id }} has fewer replicas in sync than it should"
          action: "GET /v1/cluster/findings names the replica that is down, or a spare node."
      - alert: FullSyncLoop
        expr: increase(ember_replication_syncs_total{kind="full",result="failed"}[30m]) > 3
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#fullsyncloop
          summary: "{{ $labels.instance }} copies its keys to replicas again and again"
          action: "Look at the network between them and at the log of the replica."
      - alert: FailoverHappened
        expr: max by (job) (increase(ember_failovers_total{cause!="requested"}[5m])) > 0
        labels: { severity: notice }
        annotations:
          runbook_url: deploy/docs/runbooks.md#failoverhappened
          summary: "A shard of {{ $labels.job }} has another primary"
          action: "GET /v1/failovers has the record."
      - alert: FailoverSkipped
        expr: >
          max by (job, reason) (increase(ember_failovers_skipped_total{reason!="paused"}[10m]))
          > 0
        labels: { severity: page }
        annotations:
          runbook_url: deploy/docs/runbooks.md#failoverskipped
          summary: "A shard of {{ $labels.job }} got no other primary: {{ $labels.reason }}"
          action: "GET /v1/shards/ID/failover_preview shows the candidates."
      - alert: FailoverBlocked
        expr: max by (job, shard_id) (ember_failover_blocked) == 1
        labels: { severity: page }
        annotations:
          runbook_url: deploy/docs/runbooks.md#failoverblocked
          summary: "Shard {{ $labels.shard_id }} had too many failovers and gets no other by itself"
          action: "Find the cause, then POST /v1/failovers/ID/acknowledge."
      - alert: WritesLost
        expr: max by (job) (increase(ember_failover_lost_bytes_total[10m])) > 0
        labels: { severity: page }
        annotations:
          runbook_url: deploy/docs/runbooks.md#writeslost
          summary: >-
            A new primary of {{ $labels.job }} lacks writes that the old one had acknowledged
          action: "GET /v1/failovers says how many. Durability sync prevents this."
      - alert: AutomationPausedLong
        expr: max by (job, scope) (ember_cluster_paused) == 1
        for: 2h
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#automationpausedlong
          summary: "{{ $labels.scope }} has been paused in {{ $labels.job }} for two hours"
          action: "DELETE /v1/cluster/pauses/{{ $labels.scope }} when the work is done."

      # An uneven load is left out: by default the autopilot only advises on it.
      - alert: SpecNotMet
        expr: >
          max by (job, goal) (ember_spec_differences{goal!="load"}
          and on (job, instance) ember_raft_is_leader == 1) > 0
        for: 1h
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#specnotmet
          summary: "{{ $labels.job }} has differed from its spec for an hour: {{ $labels.goal }}"
          action: "GET /v1/cluster/plan says what differs. In mode advise, POST applies the plan."
      # Pauses and slots that are not served have alerts of their own.
      - alert: AutopilotBlocked
        expr: >
          max by (job, code) (ember_spec_blockers{code!~"paused|no_primary|slots_unassigned"}
          and on (job, instance) ember_raft_is_leader == 1) > 0
        for: 10m
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#autopilotblocked
          summary: "{{ $labels.job }} cannot reach its spec: {{ $labels.code }}"
          action: "GET /v1/cluster/findings?code=spec_blocked says what is needed."

      - alert: MaintenanceWaitsLong
        expr: >
          max by (job) (ember_maintenance_longest_wait_seconds
          and on (job, instance) ember_raft_is_leader == 1) > 600
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#maintenancewaitslong
          summary: "A maintenance of {{ $labels.job }} has waited for {{ $value | humanizeDuration }}"
          action: "GET /v1/maintenance_windows?open=true shows its blockers."
      - alert: MaintenanceExpired
        expr: >
          max by (job, node_id) (ember_maintenance_node_down{state="expired"}
          and on (job, instance) ember_raft_is_leader == 1)
        for: 1m
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#maintenanceexpired
          summary: "Node {{ $labels.node_id }} is still down, and its maintenance has expired"
          action: "GET /v1/maintenance_windows names the owner. Start the node, or replace it."

      - alert: DiskSlow
        expr: >
          histogram_quantile(0.99,
            sum by (job, instance, le) (rate(ember_disk_flush_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#diskslow
          summary: "{{ $labels.instance }} needs {{ $value }} s to flush its log"
          action: >-
            Changes of the topology wait for most voters. Move the data directory to a faster
            disk.
      - alert: DiskAlmostFull
        expr: ember_disk_available_bytes < ember_disk_reserve_bytes + 0.05 * ember_disk_size_bytes
        for: 5m
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#diskalmostfull
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B of disk left"
          action: "Make room before writes are refused."
      - alert: WritesRefused
        expr: >
          ember_shard_writes_refused == 1 and on (job, instance) ember_raft_is_leader == 1
        for: 1m
        labels: { severity: page }
        annotations:
          runbook_url: deploy/docs/runbooks.md#writesrefused
          summary: "Shard {{ $labels.shard_id }} of {{ $labels.job }} refuses writes"
          action: >-
            The check writes_accepted of GET /v1/cluster says why. The shard takes writes again
            by itself when its disk or memory has room, or a replica is in sync.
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
            Clients of slots that leave {{ $labels.instance }} wait {{ $value }} s on average
          action: >-
            PATCH /v1/operations/ID with a lower bytes_per_second, or pause it until there is less
            load.

      # Only a cluster with an archive has this metric. Remove the rule if flushes are routine.
      - alert: KeysFlushed
        expr: >
          time() - max by (job) (ember_unresolved_flush_timestamp_seconds
          and on (job, instance) ember_raft_is_leader == 1) < 86400
        labels: { severity: page }
        annotations:
          runbook_url: deploy/docs/runbooks.md#keysflushed
          summary: "A FLUSHALL or FLUSHDB has removed keys of {{ $labels.job }}"
          action: "GET /v1/cluster/findings?code=keys_flushed says how to undo or dismiss it."
      # With `continuous_archive` the cluster makes a backup each day, also without a schedule.
      # Raise the 26 hours if that is off and your schedules are rarer.
      - alert: BackupTooOld
        expr: >
          max by (job) ((ember_backups == 0 or time() - ember_backup_last_success_timestamp_seconds > 93600)
          and on (job, instance) ember_raft_is_leader == 1)
        for: 1h
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#backuptooold
          summary: "{{ $labels.job }} has no backup of the last 26 hours"
          action: "GET /v1/operations?kind=backup shows what has failed. POST /v1/backups makes one."
      - alert: BackupOverdue
        expr: >
          time() - max by (job) (ember_backup_due_timestamp_seconds
          and on (job, instance) ember_raft_is_leader == 1) > 900
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#backupoverdue
          summary: "A scheduled backup of {{ $labels.job }} is {{ $value | humanizeDuration }} late"
          action: "GET /v1/cluster/findings?code=backup_overdue says what it waits for."
      # The other states have alerts of their own.
      - alert: ArchiveBehind
        expr: >
          time() - max by (job) (ember_archive_window_end_timestamp_seconds
          and on (job, instance) ember_archive_state{state=~"ok|degraded"} == 1
          and on (job, instance) ember_raft_is_leader == 1) > 600
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#archivebehind
          summary: "The last {{ $value | humanizeDuration }} of {{ $labels.job }} cannot be restored"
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
          action: "GET /v1/cluster/findings?code=archive_maintenance_failed has the error."
      - alert: ArchiveDiverged
        expr: >
          max by (job) (ember_archive_state{state="diverged"}
          and on (job, instance) ember_raft_is_leader == 1) == 1
        labels: { severity: page }
        annotations:
          runbook_url: deploy/docs/runbooks.md#archivediverged
          summary: "{{ $labels.job }} has stopped archiving, because its location has another history"
          action: "If its volume is unmounted, mount it. Otherwise check --archive-url, stop any copy of the cluster, and POST /v1/archive/reset."

      - alert: ClientsRejected
        expr: increase(ember_resp_connections_rejected_total[5m]) > 0
        labels: { severity: ticket }
        annotations:
          runbook_url: deploy/docs/runbooks.md#clientsrejected
          summary: "{{ $labels.instance }} has refused {{ $value }} Redis clients"
          action: >-
            Raise --max-clients and the limit of file descriptors, or look for a client that leaks
            connections.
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
          action: "The log of the nodes has the reasons."
      - alert: VersionsMixed
        expr: count by (job) (count by (job, version) (ember_build_info)) > 1
        for: 6h
        labels: { severity: notice }
        annotations:
          runbook_url: deploy/docs/runbooks.md#versionsmixed
          summary: "{{ $labels.job }} runs {{ $value }} versions"
          action: "Finish the upgrade."
