// The reasons behind the health in `/v1/cluster`. A message names the request that mends the
// trouble, so the texts belong to this API and not to the service.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import HostSystem
import RaftConsensus

/// One claim about the cluster that should hold, and whether it does.
struct ClusterCondition {
    enum Name: String, CaseIterable {
        case leaderKnown = "leader_known"
        case singleLeader = "single_leader"
        case slotsAssigned = "slots_assigned"
        case slotsServed = "slots_served"
        case writesAccepted = "writes_accepted"
        case nodesAlive = "nodes_alive"
        case toleratesFailure = "tolerates_failure"
        case replicasInSync = "replicas_in_sync"
        case automationEnabled = "automation_enabled"
        case notJoining = "not_joining"
    }

    let name: Name
    let holds: Bool
    let message: String

    private init(_ name: Name, _ holds: Bool, _ message: String) {
        self.name = name
        self.holds = holds
        self.message = message
    }

    var document: ClusterConditionDocument {
        ClusterConditionDocument(type: name.rawValue, is_ok: holds, message: message)
    }

    static func all(
        _ view: ClusterView, _ summary: ClusterSummary, at now: Int64
    ) -> [ClusterCondition] {
        let missing = HashSlot.count - summary.slotsAssigned
        let unserved = summary.slotsSuspect + summary.slotsDead
        let alive = summary.nodeCount(.alive)
        let nodes = view.state.nodes.count
        let leader = view.leader.map {
            "node \($0.id.short) at \($0.address.respAuthority) leads in term "
                + "\(view.raft.term.rawValue)"
        }
        let seal = view.state.seal
        return [
            ClusterCondition(
                .leaderKnown, view.raft.leader != nil,
                leader ?? (view.raft.leader == nil ? noLeader(view) : "a leader is known")),
            ClusterCondition(.singleLeader, view.condition.secondLeader == nil, secondLeader(view)),
            ClusterCondition(
                .slotsAssigned, missing == 0,
                missing == 0 ? "every slot has an owner" : unassignedSlots(missing)),
            ClusterCondition(
                .slotsServed, unserved == 0,
                unserved == 0 ? "every slot is served" : unservedSlots(view, summary)),
            ClusterCondition(
                .writesAccepted, summary.readOnlyShards.isEmpty, readOnlyShards(view, summary)),
            ClusterCondition(.nodesAlive, alive == nodes, "\(alive) of \(nodes) nodes are alive"),
            ClusterCondition(
                .toleratesFailure, summary.failureTolerance > 0,
                "\(summary.failureTolerance) voters may be lost"),
            ClusterCondition(
                .replicasInSync, summary.replicasBehind.isEmpty, replicas(summary)),
            automation(view.state, at: now),
            ClusterCondition(
                .notJoining, seal == nil,
                seal.map { "this node is on its way into cluster \($0.target)" }
                    ?? "this node stays in its cluster"),
        ]
    }

    private static func noLeader(_ view: ClusterView) -> String {
        if view.isStale {
            return "this node has restarted and waits for a leader; what it shows is the last "
                + "state on its disk"
        }
        let missing = -view.raft.autopilot.failureTolerance
        return missing > 0
            ? "no leader is known, because most voters are not alive; start \(missing) of them, or "
                + "see --force-new-configuration if they are lost"
            : "no leader is known"
    }

    private static func secondLeader(_ view: ClusterView) -> String {
        guard let secondLeader = view.condition.secondLeader else {
            return "no other leader is known"
        }
        let address = view.state.nodes[secondLeader].map { " at \($0.address.respAuthority)" } ?? ""
        return
            "node \(secondLeader.short)\(address) leads this cluster, too, with a log of its own; "
            + ClusterEngine.secondLeaderRemedy
    }

    /// Whether every shard would get another primary by itself.
    private static func automation(_ state: ClusterState, at now: Int64) -> ClusterCondition {
        let message: String
        if !state.settings.failsOver {
            message = "automatic failovers are turned off in /v1/cluster/config"
        } else if let pause = state.pause(of: .failover, at: now) {
            message =
                "failovers are paused until \(RFC3339.string(milliseconds: pause.expiresAt)): "
                + pause.reason
        } else if let block = state.shards.lazy.compactMap({
            state.failoverBlock(of: $0.id, at: now)
        }).first {
            message =
                "shard \(block.shard.short) has had too many failovers, and no other until "
                + "\(RFC3339.string(milliseconds: block.until)); POST /v1/failovers/"
                + "\(block.failover)/acknowledge lifts the block"
        } else {
            return ClusterCondition(
                .automationEnabled, true, "a primary that is gone is replaced without being asked")
        }
        return ClusterCondition(.automationEnabled, false, message)
    }

    private static func unassignedSlots(_ count: Int) -> String {
        "\(count) slots have no owner; "
            + (count == HashSlot.count
                ? "POST /v1/cluster/bootstrap creates the cluster"
                : "PUT /v1/slots/assignments assigns them")
    }

    private static func unservedSlots(_ view: ClusterView, _ summary: ClusterSummary) -> String {
        let counts =
            "\(summary.slotsDead) slots are not served, \(summary.slotsSuspect) have a suspect "
            + "primary"
        let unserved = view.state.shards.first { view.state.outage(of: $0)?.kind == .unserved }
        guard let unserved else { return counts }
        let skipped = view.state.skippedFailovers.last {
            $0.shard == unserved.id && $0.primarySince == unserved.primarySince
        }
        return counts + "; the primary of shard \(unserved.id.short) is alive and has no lease: "
            + (skipped.map { "see GET /v1/failovers/\($0.id)" }
                ?? "see /readyz?verbose of node \(unserved.primary.short)")
    }

    private static func readOnlyShards(_ view: ClusterView, _ summary: ClusterSummary) -> String {
        guard let first = summary.readOnlyShards.first.flatMap({ view.state.shards[$0] }),
            let refusal = view.state.writeRefusal(of: first)
        else { return "no shard refuses writes" }
        let advice =
            switch refusal {
            case .noReplica:
                "PATCH /v1/cluster/config with "
                    + #"{"sync_without_replicas": "degrade"} lets it go on alone"#
            case .diskFull: "make room on node \(first.primary.short)"
            }
        let count = summary.readOnlyShards.count
        let others = count > 1 ? " (and \(count - 1) more)" : ""
        return "shard \(first.id.short)\(others) refuses writes, because \(refusal.reason); "
            + advice
    }

    private static func replicas(_ summary: ClusterSummary) -> String {
        guard summary.replicaCount > 0 else { return "no shard has a replica" }
        guard !summary.replicasBehind.isEmpty else {
            return "each of the \(summary.replicaCount) replicas could take over"
        }
        let names = summary.replicasBehind.prefix(10).map { "node \($0.short)" }
        return "\(summary.replicasBehind.count) of \(summary.replicaCount) replicas lack data of "
            + "their primary and could not take over: \(names.joined(separator: ", "))"
    }
}
