extension MetricsText {
    /// The metrics that keep their names, types and labels in later releases. All
    /// others are beta. Nothing can leave this list after a release, so add only what users need
    /// for their own alerts and dashboards, and nothing that describes how a node works inside.
    package static let stableFamilies: Set<String> = [
        // Identity
        "ember_build_info",
        "ember_node_info",
        // Availability
        "ember_cluster_health",
        "ember_cluster_nodes",
        "ember_cluster_shards",
        "ember_cluster_slots",
        "ember_raft_has_leader",
        "ember_raft_failure_tolerance",
        "ember_shard_has_primary",
        "ember_shard_replicas",
        "ember_shard_slots",
        "ember_shard_writes_refused",
        // Replication, failovers and other operations
        "ember_replication_lag_bytes",
        "ember_replication_lag_seconds",
        "ember_replication_link_up",
        "ember_failovers_total",
        "ember_failover_lost_bytes_total",
        "ember_operations",
        "ember_backup_last_success_timestamp_seconds",
        // Keys
        "ember_keyspace_keys",
        "ember_keyspace_memory_bytes",
        "ember_keyspace_memory_limit_bytes",
        "ember_keyspace_hits_total",
        "ember_keyspace_misses_total",
        "ember_keyspace_evicted_keys_total",
        "ember_keyspace_expired_keys_total",
        // Clients
        "ember_resp_commands_total",
        "ember_resp_errors_total",
        "ember_resp_connected_clients",
        "ember_resp_max_clients",
        "ember_resp_connections_rejected_total",
        "ember_resp_received_bytes_total",
        "ember_resp_sent_bytes_total",
        // Resources
        "ember_disk_available_bytes",
        "ember_disk_size_bytes",
        "ember_tls_certificate_expires_in_seconds",
        "process_cpu_seconds_total",
        "process_resident_memory_bytes",
        "process_open_fds",
        "process_max_fds",
        "process_start_time_seconds",
    ]
}
