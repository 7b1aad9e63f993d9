// The state of the node, the cluster, Raft and gossip. It is read from the view at each scrape, so
// the engine knows nothing of Prometheus.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import RaftConsensus

/// The metrics of one view. Decided state is the same on every node; rules take the maximum over
/// nodes, or join with `ember_raft_is_leader`.
enum ClusterMetrics {
    static func write(_ service: ClusterService, to page: inout MetricsText) {
        let view = service.view.withPreview
        let now = service.now()
        writeNode(view, holdsLease: service.holdsLease, checks: service.readiness, to: &page)
        let writing = view.condition.writingSince?.duration(to: now) ?? .zero
        page.gauge(
            "ember_disk_write_age_seconds", "Age of the oldest unfinished disk write or fsync.",
            Double(writing.wholeMilliseconds) / 1e3)
        page.gauge(
            "ember_node_lease_remaining_seconds",
            "Time left on the lease that allows this node to serve its slots.",
            Double(max(0, now.duration(to: service.published.leaseDeadline).wholeMilliseconds))
                / 1e3)
        page.gauge(
            "ember_lease_seconds",
            "Length of the leases that are granted now. It rises while machines stall.",
            Double(view.state.settings.effectiveLease?.wholeMilliseconds ?? 0) / 1e3)
        writeRaft(view, now: now, to: &page)
        writeGossip(view, to: &page)
    }

    private static func writeNode(
        _ view: ClusterView, holdsLease: Bool, checks: [ReadinessCheck], to page: inout MetricsText
    ) {
        let role = view.selfNode.map {
            MemberRole(of: $0.id, in: view.state, spares: view.state.spares)
        }
        page.family("ember_node_info", .gauge, "Always 1; the labels identify this node.")
        page.sample(
            [
                "cluster_id": view.state.id.description, "node_id": view.selfID.description,
                "shard_id": view.selfNode?.shard.description ?? "",
                "role": role?.rawValue ?? "none",
                "address": view.selfAddress.respAuthority, "zone": view.selfNode?.zone ?? "",
            ], 1)
        page.gauge(
            "ember_node_boot_epoch", "Number of times this node has been started.",
            view.boot.epoch)
        page.family(
            "ember_node_check_ok", .gauge,
            "Whether a readiness check passes. See /readyz for details.")
        for check in checks { page.sample(["check": check.name], check.ok) }
        page.family("ember_node_holds_lease", .gauge, "Whether this node may serve its slots.")
        page.sample([:], holdsLease)
    }

    /// The part that follows from the content of the view alone.
    static func writeCluster(_ view: ClusterView, to page: inout MetricsText) {
        let summary = ClusterSummary(view)
        page.stateSet(
            "ember_cluster_health", "The cluster's health as this node sees it.", label: "state",
            summary.health)
        page.family(
            "ember_cluster_slots", .gauge,
            "Number of slots, by whether they are served, or why they may not be.")
        page.sample(["state": "served"], summary.slotsServed - summary.slotsClosed)
        page.sample(["state": "closed"], summary.slotsClosed)
        page.sample(["state": "suspect"], summary.slotsSuspect)
        page.sample(["state": "dead"], summary.slotsDead)
        page.sample(["state": "unassigned"], HashSlot.count - summary.slotsAssigned)
        page.family("ember_cluster_nodes", .gauge, "Members of the cluster by health.")
        for health in MemberHealth.allCases {
            page.sample(["health": health.name], summary.nodeCount(health))
        }
        page.family(
            "ember_zone_down", .gauge,
            "1 for each zone in which more than two thirds of the nodes are down without a "
                + "maintenance window.")
        for zone in view.downZones { page.sample(["zone": zone], 1) }
        page.family("ember_cluster_impaired_nodes", .gauge, "Impaired members by cause.")
        let impairments = view.impairments
        for cause in Impairment.Cause.allCases {
            page.sample(["cause": cause.name], impairments.count { $0.cause == cause })
        }
        page.family(
            "ember_cluster_shards", .gauge, "Number of shards, by whether they are serving slots.")
        page.sample(["state": "serving"], summary.servingShards)
        page.sample(["state": "unserved"], summary.shardsWithSlots - summary.servingShards)
        page.sample(
            ["state": "empty"], view.state.shardsWithoutSpares.count - summary.shardsWithSlots)
        page.gauge(
            "ember_cluster_desired_replicas",
            "Desired number of replicas for each shard that owns slots.",
            summary.wantedReplicaCount)
        page.gauge(
            "ember_cluster_revision", "Raft log index of the last topology change.",
            view.state.revision)
        page.gauge(
            "ember_cluster_feature_level",
            "Feature level that every node of the cluster must support.",
            view.state.featureLevel.number)
        page.family(
            "ember_cluster_sync_durability", .gauge,
            "Whether writes wait for all replicas that are in sync.")
        page.sample([:], view.state.settings.durability == .sync)
        page.gauge(
            "ember_raft_failure_tolerance",
            "Number of voters that can fail without loss of quorum.",
            summary.failureTolerance)
        page.family(
            "ember_gossip_members", .gauge,
            "Other nodes by their health according to gossip.")
        for health in MemberHealth.allCases {
            page.sample(
                ["state": health.name], view.members.count { $0.health == health })
        }
        page.family("ember_operations", .gauge, "Recorded operations by kind and state.")
        let jobs = Dictionary(grouping: view.state.jobs, by: \.kindName)
        for kind in OperationKind.allCases {
            for state in OperationState.allCases {
                let count = jobs[kind]?.count { $0.status.name == state } ?? 0
                page.sample(["kind": kind.rawValue, "state": state.rawValue], count)
            }
        }
    }

    private static func writeRaft(
        _ view: ClusterView, now: Instant, to page: inout MetricsText
    ) {
        let raft = view.raft
        page.family("ember_raft_has_leader", .gauge, "Whether this node knows a Raft leader.")
        page.sample([:], raft.leader != nil)
        page.family("ember_raft_is_leader", .gauge, "Whether this node is the Raft leader.")
        page.sample([:], raft.role == .leader)
        page.stateSet(
            "ember_raft_role", "Raft role of this node.", label: "role", raft.role)
        page.gauge("ember_raft_term", "Current Raft term.", raft.term.rawValue)
        page.gauge(
            "ember_raft_commit_index",
            "Index of the last Raft entry known to be committed.", raft.commit.rawValue)
        page.gauge(
            "ember_raft_applied_index",
            "Index of the last Raft entry applied on this node.", raft.applied.rawValue)
        page.gauge(
            "ember_raft_last_log_index",
            "Index of the last entry in this node's Raft log.", raft.lastIndex.rawValue)
        page.gauge(
            "ember_raft_snapshot_index", "Index of the last entry in the Raft snapshot.",
            raft.snapshotIndex.rawValue)
        page.family("ember_raft_members", .gauge, "Members of the Raft group by role.")
        let voters = raft.members.count(where: \.isVoter)
        page.sample(["role": "voter"], voters)
        page.sample(["role": "learner"], raft.members.count - voters)
        writeRaftPeers(view, now: now, to: &page)
    }

    /// Only the leader knows its peers, so only the leader has these series.
    private static func writeRaftPeers(
        _ view: ClusterView, now: Instant, to page: inout MetricsText
    ) {
        guard view.raft.role == .leader else { return }
        let peers = view.raft.members.compactMap { member in
            view.state.nodes.first { $0.raftID == member.id.rawValue && $0.id != view.selfID }
                .map { (member: member, name: $0.id.description) }
        }
        page.family(
            "ember_raft_peer_lag_entries", .gauge,
            "Raft entries that the peer has not acknowledged yet.")
        for peer in peers {
            guard let match = peer.member.match?.rawValue else { continue }
            let last = view.raft.lastIndex.rawValue
            page.sample(["peer": peer.name], last - min(last, match))
        }
        page.family(
            "ember_raft_peer_last_contact_seconds", .gauge, "Time since the peer last responded.")
        for peer in peers {
            guard let contact = peer.member.lastContact else { continue }
            page.sample(["peer": peer.name], Double(contact.age(at: now)) / 1e3)
        }
    }

    private static func writeGossip(_ view: ClusterView, to page: inout MetricsText) {
        let counters = view.gossip
        page.gauge(
            "ember_gossip_local_health_score",
            "How slow this node is at handling gossip probes (Lifeguard score); 0 is healthy.",
            view.localHealthScore)
        page.family("ember_gossip_probes_total", .counter, "Completed gossip probes by result.")
        let helped = counters.probesAckedByHelper + counters.probesAckedByStream
        page.sample(["result": "acked"], counters.probesAcked - min(counters.probesAcked, helped))
        page.sample(["result": "acked_by_helper"], counters.probesAckedByHelper)
        page.sample(["result": "acked_by_stream"], counters.probesAckedByStream)
        page.sample(["result": "failed"], counters.probesFailed)
        page.counter(
            "ember_gossip_suspicions_total",
            "Times a node was marked as suspect.", counters.suspicions)
        page.counter(
            "ember_gossip_deaths_total",
            "Times a node was marked as dead.", counters.deaths)
        page.counter(
            "ember_gossip_recoveries_total", "Times a suspect or dead node became alive again.",
            counters.recoveries)
        page.counter(
            "ember_gossip_refutations_total",
            "Times this node refuted a report that it was suspect or dead.",
            counters.refutations)
        page.counter(
            "ember_gossip_stalls_total",
            "Times gossip ignored its timeouts because this node itself had stalled.",
            counters.stalls)
        page.family("ember_gossip_packets_total", .counter, "Gossip datagrams by direction.")
        page.sample(["direction": "sent"], counters.packetsSent)
        page.sample(["direction": "received"], counters.packetsReceived)
        page.family(
            "ember_gossip_syncs_total", .counter,
            "Times the full member list was exchanged with another node, by direction.")
        page.sample(["direction": "sent"], counters.syncsSent)
        page.sample(["direction": "received"], counters.syncsReceived)
        page.counter(
            "ember_gossip_rumors_dropped_total",
            "Gossip updates dropped because the queue was full.",
            counters.rumorsDropped)
    }
}
