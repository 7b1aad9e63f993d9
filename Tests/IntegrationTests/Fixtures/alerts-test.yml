# Unit tests of deploy/prometheus/alerts.yml, for `promtool test rules`. A rule that is new there
# needs its trouble here; MetricsTests fails until it has one.

rule_files: [../../../deploy/prometheus/alerts.yml]
evaluation_interval: 1m
tests:
  - name: no alert while slots move, a node joins, and another one is cut off
    interval: 1m
    input_series:
      - series: 'up{job="c",instance="a"}'
        values: '1x400'
      - series: 'up{job="other",instance="x"}'
        values: '0x400'
      - series: 'ember_cluster_slots{state="served",job="c",instance="a"}'
        values: '16384x400'
      - series: 'ember_cluster_slots{state="dead",job="c",instance="a"}'
        values: '0x400'
      - series: 'ember_cluster_slots{state="unassigned",job="c",instance="a"}'
        values: '0x400'
      - series: 'ember_node_info{role="primary",shard_id="s1",job="c",instance="a"}'
        values: '1x400'
      - series: 'ember_node_holds_lease{job="c",instance="a"}'
        values: '1x400'
      - series: 'ember_raft_has_leader{job="c",instance="a"}'
        values: '1x400'
      - series: 'ember_raft_failure_tolerance{job="c",instance="a"}'
        values: '1x400'
      - series: 'ember_raft_members{role="voter",job="c",instance="a"}'
        values: '3x400'
      - series: 'ember_raft_is_leader{job="c",instance="a"}'
        values: '1x400'
      - series: 'ember_raft_term{job="c",instance="a"}'
        values: '7x400'
      - series: 'ember_cluster_nodes{health="dead",job="c",instance="a"}'
        values: '0x400'
      - series: 'ember_node_check_ok{check="disk",job="c",instance="a"}'
        values: '1x400'
      - series: 'ember_shard_replicas{shard_id="s1",state="in_sync",job="c",instance="a"}'
        values: '1x400'
      - series: 'ember_shard_replicas{shard_id="s1",state="behind",job="c",instance="a"}'
        values: '0x400'
      - series: 'ember_shard_slots{shard_id="s1",job="c",instance="a"}'
        values: '5461x400'
      - series: 'ember_replication_syncs_total{kind="full",result="failed",job="c",instance="a"}'
        values: '2x400'
      - series: 'ember_failovers_total{cause="lease_expired",job="c",instance="a"}'
        values: '1x400'
      - series: 'ember_failovers_total{cause="requested",job="c",instance="a"}'
        values: '0+1x400'
      - series: 'ember_failovers_skipped_total{reason="no_candidate",job="c",instance="a"}'
        values: '1x400'
      - series: 'ember_failover_blocked{shard_id="s1",job="c",instance="a"}'
        values: '0x400'
      - series: 'ember_failover_lost_bytes_total{job="c",instance="a"}'
        values: '0x400'
      - series: 'ember_shard_write_loss{shard_id="s1",job="c",instance="a"}'
        values: '0x400'
      - series: 'ember_cluster_paused{scope="failover",job="c",instance="a"}'
        values: '0x400'
      - series: 'ember_disk_fsync_duration_seconds_bucket{le="0.1",job="c",instance="a"}'
        values: '0+60x400'
      - series: 'ember_disk_fsync_duration_seconds_bucket{le="1",job="c",instance="a"}'
        values: '0+60x400'
      - series: 'ember_disk_fsync_duration_seconds_bucket{le="+Inf",job="c",instance="a"}'
        values: '0+60x400'
      - series: 'ember_disk_available_bytes{job="c",instance="a"}'
        values: '500000000x400'
      - series: 'ember_disk_size_bytes{job="c",instance="a"}'
        values: '1000000000x400'
      - series: 'ember_disk_reserve_bytes{job="c",instance="a"}'
        values: '67108864x400'
      - series: 'ember_shard_writes_refused{shard_id="s1",job="c",instance="a"}'
        values: '0x400'
      - series: 'ember_keyspace_memory_bytes{job="c",instance="a"}'
        values: '950x400'
      - series: 'ember_keyspace_memory_limit_bytes{job="c",instance="a"}'
        values: '0x400'
      - series: 'ember_operations{kind="migration",state="running",job="c",instance="a"}'
        values: '0x370 1x30'
      - series: 'ember_migration_slots_total{job="c",instance="a"}'
        values: '10x400'
      - series: 'ember_migration_pauses_total{job="c",instance="a"}'
        values: '0+10x400'
      - series: 'ember_migration_pause_seconds_total{job="c",instance="a"}'
        values: '0+0.05x400'
      - series: 'ember_node_check_ok{check="connections",job="c",instance="a"}'
        values: '1x400'
      - series: 'ember_http_requests_total{code="200",job="c",instance="a"}'
        values: '0+600x400'
      - series: 'ember_http_requests_total{code="503",route="/role/primary",job="c",instance="a"}'
        values: '0+60x400'
      - series: 'ember_http_requests_total{code="500",job="c",instance="a"}'
        values: '0+1x400'
      - series: 'ember_cluster_revision{job="c",instance="a"}'
        values: '9+1x400'
      - series: 'ember_build_info{job="c",instance="a",version="1.0"}'
        values: '1x400'
      - series: 'ember_cluster_revision{job="c",instance="b"}'
        values: '8+1x400'
      - series: 'ember_build_info{job="c",instance="b",version="1.0"}'
        values: '1x400'
      - series: 'ember_raft_term{job="c",instance="c"}'
        values: '1x380 57x20'
      - series: 'ember_raft_is_leader{job="c",instance="c"}'
        values: '0x400'
      - series: 'ember_raft_is_leader{job="c",instance="d"}'
        values: '0x400'
      - series: 'ember_cluster_nodes{health="dead",job="c",instance="d"}'
        values: '3x400'
      - series: 'ember_cluster_slots{state="dead",job="c",instance="d"}'
        values: '16384x400'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 390m
        exp_samples: []
  - name: a cluster with every trouble raises their alerts
    interval: 1m
    input_series:
      - series: 'up{job="c",instance="a"}'
        values: '1x400'
      - series: 'up{job="c",instance="e"}'
        values: '0x400'
      - series: 'ember_cluster_slots{state="served",job="c",instance="a"}'
        values: '10000x400'
      - series: 'ember_cluster_slots{state="dead",job="c",instance="a"}'
        values: '6384x400'
      - series: 'ember_cluster_slots{state="unassigned",job="c",instance="a"}'
        values: '0x400'
      - series: 'ember_node_info{role="primary",shard_id="s1",job="c",instance="a"}'
        values: '1x400'
      - series: 'ember_node_holds_lease{job="c",instance="a"}'
        values: '0x400'
      - series: 'ember_raft_has_leader{job="c",instance="a"}'
        values: '0x400'
      - series: 'ember_raft_failure_tolerance{job="c",instance="a"}'
        values: '0x400'
      - series: 'ember_raft_members{role="voter",job="c",instance="a"}'
        values: '3x400'
      - series: 'ember_raft_is_leader{job="c",instance="a"}'
        values: '1x400'
      - series: 'ember_raft_term{job="c",instance="a"}'
        values: '7+1x400'
      - series: 'ember_cluster_nodes{health="dead",job="c",instance="a"}'
        values: '1x400'
      - series: 'ember_node_check_ok{check="disk",job="c",instance="a"}'
        values: '0x400'
      - series: 'ember_shard_replicas{shard_id="s1",state="in_sync",job="c",instance="a"}'
        values: '0x400'
      - series: 'ember_shard_replicas{shard_id="s1",state="behind",job="c",instance="a"}'
        values: '1x400'
      - series: 'ember_shard_slots{shard_id="s1",job="c",instance="a"}'
        values: '5461x400'
      - series: 'ember_replication_syncs_total{kind="full",result="failed",job="c",instance="a"}'
        values: '0+1x400'
      - series: 'ember_failovers_total{cause="lease_expired",job="c",instance="a"}'
        values: '0+1x400'
      - series: 'ember_failovers_total{cause="requested",job="c",instance="a"}'
        values: '0+1x400'
      - series: 'ember_failovers_skipped_total{reason="no_candidate",job="c",instance="a"}'
        values: '0+1x400'
      - series: 'ember_failover_blocked{shard_id="s1",job="c",instance="a"}'
        values: '1x400'
      - series: 'ember_failover_lost_bytes_total{job="c",instance="a"}'
        values: '0+100x400'
      - series: 'ember_shard_write_loss{shard_id="s1",job="c",instance="a"}'
        values: '1x400'
      - series: 'ember_cluster_paused{scope="failover",job="c",instance="a"}'
        values: '1x400'
      - series: 'ember_disk_fsync_duration_seconds_bucket{le="0.1",job="c",instance="a"}'
        values: '0x400'
      - series: 'ember_disk_fsync_duration_seconds_bucket{le="1",job="c",instance="a"}'
        values: '0+60x400'
      - series: 'ember_disk_fsync_duration_seconds_bucket{le="+Inf",job="c",instance="a"}'
        values: '0+60x400'
      - series: 'ember_disk_available_bytes{job="c",instance="a"}'
        values: '30000000x400'
      - series: 'ember_disk_size_bytes{job="c",instance="a"}'
        values: '1000000000x400'
      - series: 'ember_disk_reserve_bytes{job="c",instance="a"}'
        values: '67108864x400'
      - series: 'ember_shard_writes_refused{shard_id="s1",job="c",instance="a"}'
        values: '1x400'
      - series: 'ember_keyspace_memory_bytes{job="c",instance="a"}'
        values: '950x400'
      - series: 'ember_keyspace_memory_limit_bytes{job="c",instance="a"}'
        values: '1000x400'
      - series: 'ember_operations{kind="migration",state="running",job="c",instance="a"}'
        values: '1x400'
      - series: 'ember_migration_slots_total{job="c",instance="a"}'
        values: '10x400'
      - series: 'ember_migration_pauses_total{job="c",instance="a"}'
        values: '0+10x400'
      - series: 'ember_migration_pause_seconds_total{job="c",instance="a"}'
        values: '0+9x400'
      - series: 'ember_node_check_ok{check="connections",job="c",instance="a"}'
        values: '0x400'
      - series: 'ember_http_requests_total{code="200",job="c",instance="a"}'
        values: '0+600x400'
      - series: 'ember_http_requests_total{code="500",job="c",instance="a"}'
        values: '0+60x400'
      - series: 'ember_cluster_revision{job="c",instance="a"}'
        values: '9+1x400'
      - series: 'ember_build_info{job="c",instance="a",version="1.0"}'
        values: '1x400'
      - series: 'ember_cluster_revision{job="c",instance="b"}'
        values: '8x400'
      - series: 'ember_build_info{job="c",instance="b",version="1.1"}'
        values: '1x400'
      - series: 'ember_node_info{role="primary",shard_id="s1",job="c",instance="b"}'
        values: '1x400'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 390m
        exp_samples:
          - { labels: '{alertname="SlotsNotServed"}', value: 1 }
          - { labels: '{alertname="TwoPrimaries"}', value: 1 }
          - { labels: '{alertname="PrimaryWithoutLease"}', value: 1 }
          - { labels: '{alertname="NoLeader"}', value: 1 }
          - { labels: '{alertname="FailureToleranceLost"}', value: 1 }
          - { labels: '{alertname="LeaderFlapping"}', value: 1 }
          - { labels: '{alertname="NodeDead"}', value: 1 }
          - { labels: '{alertname="NodeCheckFailed"}', value: 2 }
          - { labels: '{alertname="TopologyOutdated"}', value: 1 }
          - { labels: '{alertname="NoRedundancy"}', value: 1 }
          - { labels: '{alertname="FullSyncLoop"}', value: 1 }
          - { labels: '{alertname="FailoverHappened"}', value: 1 }
          - { labels: '{alertname="FailoverSkipped"}', value: 1 }
          - { labels: '{alertname="FailoverBlocked"}', value: 1 }
          - { labels: '{alertname="WritesLost"}', value: 1 }
          - { labels: '{alertname="WritesMayBeLost"}', value: 1 }
          - { labels: '{alertname="AutomationPausedLong"}', value: 1 }
          - { labels: '{alertname="DiskSlow"}', value: 1 }
          - { labels: '{alertname="DiskAlmostFull"}', value: 1 }
          - { labels: '{alertname="WritesRefused"}', value: 1 }
          - { labels: '{alertname="MemoryAlmostFull"}', value: 1 }
          - { labels: '{alertname="MigrationStalled"}', value: 1 }
          - { labels: '{alertname="MigrationPausesLong"}', value: 1 }
          - { labels: '{alertname="ClientsRejected"}', value: 1 }
          - { labels: '{alertname="ApiFailing"}', value: 1 }
          - { labels: '{alertname="VersionsMixed"}', value: 1 }
          - { labels: '{alertname="NodeNotScraped"}', value: 1 }
  - name: all nodes of two clusters die, and discovery lists those of one no more
    interval: 1m
    input_series:
      - series: 'ember_build_info{job="listed",instance="a"}'
        values: '1x9 stale'
      - series: 'up{job="listed",instance="a"}'
        values: '1x9 0x200'
      - series: 'ember_build_info{job="gone",instance="b"}'
        values: '1x9 stale'
      - series: 'up{job="gone",instance="b"}'
        values: '1x9 stale'
      - series: 'ember_build_info{job="well",instance="c"}'
        values: '1x210'
      - series: 'up{job="well",instance="c"}'
        values: '1x210'
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples: &down
          - { labels: '{alertname="ClusterDown",job="listed"}', value: 1 }
          - { labels: '{alertname="ClusterDown",job="gone"}', value: 1 }
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 200m
        exp_samples: *down
  - name: Prometheus starts while all nodes are dead, and discovery finds nothing
    interval: 1m
    input_series: []
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="NoClusterScraped"}', value: 1 }
  - name: a certificate is about to expire, and a short-lived one is renewed in time
    interval: 1m
    input_series:
      - series: 'ember_tls_certificate_expires_in_seconds{certificate="server",job="c",instance="a"}'
        values: '80000-60x10'
      - series: 'ember_node_check_ok{check="certificate",job="c",instance="a"}'
        values: '0x10'
      - series: 'ember_tls_certificate_expires_in_seconds{certificate="server",job="c",instance="b"}'
        values: '80000-60x10'
      - series: 'ember_node_check_ok{check="certificate",job="c",instance="b"}'
        values: '1x10'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing",alertname="CertificateExpiring"})
        eval_time: 8m
        exp_samples:
          - { labels: '{alertname="CertificateExpiring"}', value: 1 }
  - name: a certificate is rejected, one expires and ends the scrapes, and one node is just down
    interval: 1m
    input_series:
      - series: 'ember_node_check_ok{check="certificate_accepted",job="c",instance="a"}'
        values: '0x10'
      - series: 'ember_tls_certificate_expires_in_seconds{certificate="server",job="c",instance="b"}'
        values: '150 90 30 stale'
      - series: 'up{job="c",instance="b"}'
        values: '1 1 1 0x7'
      - series: 'ember_tls_certificate_expires_in_seconds{certificate="server",job="c",instance="c"}'
        values: '9000 8940 8880 stale'
      - series: 'up{job="c",instance="c"}'
        values: '1 1 1 0x7'
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing",alertname="CertificateRejected"})
        eval_time: 8m
        exp_samples:
          - { labels: '{alertname="CertificateRejected",instance="a"}', value: 1 }
          - { labels: '{alertname="CertificateRejected",instance="b"}', value: 1 }
  - name: a shard has one of two replicas, and another one has none
    interval: 1m
    input_series:
      - series: 'ember_cluster_desired_replicas{job="j"}'
        values: '2x20'
      - series: 'ember_shard_slots{job="j",shard_id="short"}'
        values: '9x20'
      - series: 'ember_shard_replicas{job="j",shard_id="short",state="in_sync"}'
        values: '1x20'
      - series: 'ember_shard_slots{job="j",shard_id="whole"}'
        values: '9x20'
      - series: 'ember_shard_replicas{job="j",shard_id="whole",state="in_sync"}'
        values: '2x20'
      - series: 'ember_shard_slots{job="j",shard_id="alone"}'
        values: '9x20'
      - series: 'ember_shard_replicas{job="j",shard_id="alone",state="in_sync"}'
        values: '0x20'
    promql_expr_test:
      - expr: count by (alertname, shard_id) (ALERTS{alertstate="firing",shard_id!=""})
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="ReplicasMissing",shard_id="short"}', value: 1 }
          - { labels: '{alertname="NoRedundancy",shard_id="alone"}', value: 1 }

  - name: the leader's plan counts, also across a change of leader
    interval: 1m
    input_series:
      - series: 'ember_raft_is_leader{job="j",instance="a"}'
        values: '1x29 0x60'
      - series: 'ember_raft_is_leader{job="j",instance="b"}'
        values: '0x29 1x60'
      - series: 'ember_raft_is_leader{job="j",instance="cut-off"}'
        values: '0x90'
      - series: 'ember_spec_differences{goal="copies",job="j",instance="a"}'
        values: '1x90'
      - series: 'ember_spec_differences{goal="load",job="j",instance="a"}'
        values: '1x90'
      - series: 'ember_spec_differences{goal="primaries",job="j",instance="a"}'
        values: '0x40 1x49'
      - series: 'ember_spec_blockers{code="needs_nodes",job="j",instance="a"}'
        values: '1x90'
      - series: 'ember_spec_blockers{code="paused",job="j",instance="a"}'
        values: '1x90'
      - series: 'ember_spec_differences{goal="copies",job="j",instance="b"}'
        values: '1x90'
      - series: 'ember_spec_differences{goal="load",job="j",instance="b"}'
        values: '1x90'
      - series: 'ember_spec_differences{goal="primaries",job="j",instance="b"}'
        values: '0x40 1x49'
      - series: 'ember_spec_blockers{code="needs_nodes",job="j",instance="b"}'
        values: '1x90'
      - series: 'ember_spec_blockers{code="paused",job="j",instance="b"}'
        values: '1x90'
      - series: 'ember_spec_differences{goal="shards",job="j",instance="cut-off"}'
        values: '1x90'
      - series: 'ember_spec_blockers{code="too_many_down",job="j",instance="cut-off"}'
        values: '1x90'
    promql_expr_test:
      - expr: count by (alertname, goal, code) (ALERTS{alertstate="firing",job="j"})
        eval_time: 5m
        exp_samples: []
      - expr: count by (alertname, goal, code) (ALERTS{alertstate="firing",job="j"})
        eval_time: 65m
        exp_samples:
          - { labels: '{alertname="SpecNotConverged",goal="copies"}', value: 1 }
          - { labels: '{alertname="AutopilotBlocked",code="needs_nodes"}', value: 1 }

  - name: zone c is cut off from minute 5 to 30, and its nodes see the other zones as down
    interval: 1m
    input_series:
      - series: 'ember_raft_is_leader{job="z",instance="a"}'
        values: '1x60'
      - series: 'ember_raft_is_leader{job="z",instance="c"}'
        values: '0x60'
      - series: 'ember_zone_down{zone="c",job="z",instance="a"}'
        values: '_x5 1x24 stale'
      - series: 'ember_spec_blockers{code="zone_down",job="z",instance="a"}'
        values: '0x4 1x24 0x30'
      - series: 'ember_zone_down{zone="a",job="z",instance="c"}'
        values: '_x5 1x24 stale'
    promql_expr_test:
      - expr: count by (alertname, severity, zone) (ALERTS{alertstate="firing",job="z"})
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="ZoneDown",severity="page",zone="c"}', value: 1 }
      - expr: count by (alertname, severity, zone) (ALERTS{alertstate="firing",job="z"})
        eval_time: 25m
        exp_samples:
          - { labels: '{alertname="ZoneDown",severity="page",zone="c"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing",job="z"})
        eval_time: 31m
        exp_samples: []

  - name: a node that is down is no trouble until its maintenance expires
    interval: 1m
    input_series:
      - series: 'ember_raft_is_leader{job="m",instance="a"}'
        values: '1x60'
      - series: 'ember_build_info{job="m",instance="a"}'
        values: '1x60'
      - series: 'up{job="m",instance="a"}'
        values: '1x60'
      - series: 'up{job="m",instance="b"}'
        values: '1 0x59'
      - series: 'ember_node_info{job="m",instance="b",node_id="n"}'
        values: '1 stale'
      - series: 'ember_cluster_nodes{health="dead",job="m",instance="a"}'
        values: '0 1x59'
      - series: 'ember_raft_failure_tolerance{job="m",instance="a"}'
        values: '1 0x59'
      - series: 'ember_raft_members{role="voter",job="m",instance="a"}'
        values: '3x60'
      - series: 'ember_shard_slots{shard_id="s",job="m",instance="a"}'
        values: '100x60'
      - series: 'ember_shard_replicas{shard_id="s",state="in_sync",job="m",instance="a"}'
        values: '1 0x59'
      - series: 'ember_shard_replicas{shard_id="s",state="down",job="m",instance="a"}'
        values: '0 1x59'
      - series: 'ember_maintenance_node_down{node_id="n",shard_id="s",health="dead",state="granted",job="m",instance="a"}'
        values: '_ 1x19 stale'
      - series: 'ember_maintenance_node_down{node_id="n",shard_id="s",health="dead",state="expired",job="m",instance="a"}'
        values: '_x21 1x39'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing",job="m"})
        eval_time: 20m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing",job="m"})
        eval_time: 40m
        exp_samples:
          - { labels: '{alertname="MaintenanceExpired"}', value: 1 }
          - { labels: '{alertname="NodeNotScraped"}', value: 1 }
          - { labels: '{alertname="NodeDead"}', value: 1 }
          - { labels: '{alertname="FailureToleranceLost"}', value: 1 }
          - { labels: '{alertname="NoRedundancy"}', value: 1 }

  - name: a maintenance waits, and a second node is dead beside one under maintenance
    interval: 1m
    input_series:
      - series: 'ember_raft_is_leader{job="m",instance="a"}'
        values: '1x30'
      - series: 'ember_cluster_nodes{health="dead",job="m",instance="a"}'
        values: '1x10 2x19'
      - series: 'ember_maintenance_node_down{node_id="n",shard_id="s",health="dead",state="granted",job="m",instance="a"}'
        values: '1x30'
      - series: 'ember_maintenance_longest_wait_seconds{job="m",instance="a"}'
        values: '0+60x30'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing",job="m"})
        eval_time: 9m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing",job="m"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="MaintenanceWaitsLong"}', value: 1 }
          - { labels: '{alertname="NodeDead"}', value: 1 }

  - name: a flush is a day old at 10 minutes, and another comes at 20 and is undone at 30
    interval: 1m
    input_series:
      - series: 'ember_raft_is_leader{job="b",instance="a"}'
        values: '1x40'
      - series: 'ember_unresolved_flush_timestamp_seconds{job="b",instance="a"}'
        values: '-85800x19 1200x9 -85800x10'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing",job="b"})
        eval_time: 15m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing",job="b"})
        eval_time: 25m
        exp_samples:
          - { labels: '{alertname="KeysFlushed"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing",job="b"})
        eval_time: 35m
        exp_samples: []

  - name: the window stops at 20 minutes, the location fails at 40, and has diverged at 60
    interval: 1m
    input_series:
      - series: 'ember_raft_is_leader{job="b",instance="a"}'
        values: '1x70'
      - series: 'ember_archive_state{state="ok",job="b",instance="a"}'
        values: '1x39 0x30'
      - series: 'ember_archive_state{state="unavailable",job="b",instance="a"}'
        values: '0x39 1x19 0x10'
      - series: 'ember_archive_state{state="diverged",job="b",instance="a"}'
        values: '0x59 1x10'
      - series: 'ember_archive_window_end_timestamp_seconds{job="b",instance="a"}'
        values: '0+60x20 1200x49'
      # A node that is cut off has an old view.
      - series: 'ember_raft_is_leader{job="b",instance="old"}'
        values: '0x70'
      - series: 'ember_archive_state{state="unavailable",job="b",instance="old"}'
        values: '1x70'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing",job="b"})
        eval_time: 29m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing",job="b"})
        eval_time: 35m
        exp_samples:
          - { labels: '{alertname="ArchiveBehind"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing",job="b"})
        eval_time: 43m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing",job="b"})
        eval_time: 50m
        exp_samples:
          - { labels: '{alertname="ArchiveUnavailable"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing",job="b"})
        eval_time: 65m
        exp_samples:
          - { labels: '{alertname="ArchiveDiverged"}', value: 1 }

  - name: deletions are refused from the start, and an object is lost from 20 minutes on
    interval: 1m
    input_series:
      - series: 'ember_raft_is_leader{job="b",instance="a"}'
        values: '1x30'
      - series: 'ember_archive_maintenance_failing{job="b",instance="a"}'
        values: '1x30'
      - series: 'ember_archive_damaged{job="b",instance="a"}'
        values: '0x19 1x10'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing",job="b"})
        eval_time: 10m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing",job="b"})
        eval_time: 25m
        exp_samples:
          - { labels: '{alertname="ArchiveDamaged"}', value: 1 }
          - { labels: '{alertname="ArchiveMaintenanceFailing"}', value: 1 }

  - name: a backup is 25 hours old at the start, and the next is due at 10 minutes and made at 140
    interval: 1m
    input_series:
      - series: 'ember_raft_is_leader{job="b",instance="a"}'
        values: '1x150'
      - series: 'ember_backups{job="b",instance="a"}'
        values: '3x150'
      - series: 'ember_backup_last_success_timestamp_seconds{job="b",instance="a"}'
        values: '-90000x139 8400x10'
      - series: 'ember_backup_due_timestamp_seconds{job="b",instance="a"}'
        values: '600x139 87000x10'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing",job="b"})
        eval_time: 20m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing",job="b"})
        eval_time: 110m
        exp_samples:
          - { labels: '{alertname="BackupOverdue"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing",job="b"})
        eval_time: 130m
        exp_samples:
          - { labels: '{alertname="BackupOverdue"}', value: 1 }
          - { labels: '{alertname="BackupTooOld"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing",job="b"})
        eval_time: 145m
        exp_samples: []

  - name: a node has a slow disk
    interval: 1m
    input_series:
      - series: 'ember_raft_is_leader{job="i",instance="a"}'
        values: '1x10'
      - series: 'ember_cluster_impaired_nodes{cause="disk_slow",job="i",instance="a"}'
        values: '0 1x9'
      - series: 'ember_cluster_impaired_nodes{cause="disk_full",job="i",instance="a"}'
        values: '0x10'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing",job="i"})
        eval_time: 2m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing",job="i"})
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="NodeImpaired"}', value: 1 }

  - name: one node stays slow, and another one is slow for a minute
    interval: 1m
    input_series:
      - series: 'ember_node_slow{job="slow",instance="a"}'
        values: '0 1x5 0x3'
      - series: 'ember_node_slow{job="slow",instance="b"}'
        values: '0 0 0 1 0x5'
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing",job="slow"})
        eval_time: 2m
        exp_samples: []
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing",job="slow"})
        eval_time: 3m
        exp_samples:
          - { labels: '{alertname="NodeSlow",instance="a"}', value: 1 }
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing",job="slow"})
        eval_time: 7m
        exp_samples: []

  - name: an archive never gets a backup
    interval: 1m
    input_series:
      - series: 'ember_raft_is_leader{job="b",instance="a"}'
        values: '1x70'
      - series: 'ember_backups{job="b",instance="a"}'
        values: '0x70'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing",job="b"})
        eval_time: 50m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing",job="b"})
        eval_time: 65m
        exp_samples:
          - { labels: '{alertname="BackupTooOld"}', value: 1 }

  - name: an export stalls briefly, stalls for long, halts, and fails
    interval: 1m
    input_series:
      - series: 'ember_export_stalled{job="e",instance="a"}'
        values: '0 1 0 1 1 1 0x6'
      - series: 'ember_export_halted{job="e",instance="a"}'
        values: '0x6 1 1 0x3'
      - series: 'ember_export_failed{job="e",instance="b"}'
        values: '0x8 1 1 0 0'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing",job="e"})
        eval_time: 1m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing",job="e"})
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="ExportStalled"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing",job="e"})
        eval_time: 8m
        exp_samples:
          - { labels: '{alertname="ExportHalted"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing",job="e"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="ExportFailed"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing",job="e"})
        eval_time: 12m
        exp_samples: []
