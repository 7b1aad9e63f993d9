import ClusterEngine
import DataPath
package import EmberCluster

/// Whether this node currently works in a role (primary, replica or leader). Load balancers use it
/// for their health checks.
package struct RoleVerdict: Hashable, Sendable {
    package let holds: Bool
    /// The explanation, as one clause, such as "the node is the leader".
    package let reason: String

    fileprivate static func yes(_ reason: String) -> RoleVerdict {
        RoleVerdict(holds: true, reason: reason)
    }

    fileprivate static func no(_ reason: String) -> RoleVerdict {
        RoleVerdict(holds: false, reason: reason)
    }
}

extension ClusterService {
    /// Whether this node serves some slot as its primary. It does so also while it refuses writes,
    /// because clients behind a proxy must still read, and delete keys to free memory.
    package var primaryRole: RoleVerdict {
        let view = view
        let count = view.state.slotCount(servedBy: view.selfID)
        guard count > 0 else { return .no("this node owns no slots") }
        if let seal = view.state.seal {
            return .no("this node owns \(count) slots but is joining cluster \(seal.target)")
        }
        if let stall = threadStall {
            return .no("this node owns \(count) slots but cannot serve them, because \(stall)")
        }
        guard holdsLease else {
            return .no(
                "this node owns \(count) slots but has no lease from the leader to serve them")
        }
        guard !published.serving.isHeldBack else {
            return .no(
                """
                this node owns \(count) slots but is not serving them, because other slots are \
                unavailable and cluster-require-full-coverage is enabled
                """)
        }
        guard let refusal = writeRefusal else {
            return .yes("this node owns \(count) slots and serves them")
        }
        return .yes("this node owns \(count) slots but refuses writes, because \(refusal.reason)")
    }

    /// Whether the lease has lapsed, and commands wait for a new one.
    package var awaitsRenewal: Bool { ServingGate(published.serving, at: now()).awaitsRenewal }

    /// ``primaryRole``, after waiting up to a second for a pending renewal of the lease. Without
    /// the wait, a load balancer would drop its clients at the first negative answer, although
    /// their commands are only delayed.
    package func primaryRoleAfterRenewal() async -> RoleVerdict {
        for _ in 0..<50 where awaitsRenewal { await control.sleep(for: .milliseconds(20)) }
        return primaryRole
    }

    /// Which thread of the data path is stuck, as one clause; nil if all of them run.
    package var threadStall: String? {
        view.condition.stuckThread.map { "\($0.rawValue) is stuck" }
    }

    /// Why this node, if it is a primary, answers writes with an error.
    package var writeRefusal: WriteRefusal? {
        let state = view.state
        guard let shard = view.selfNode.flatMap({ state.shards[$0.shard] }),
            shard.primary == view.selfID
        else { return nil }
        // Check the local state first, because a full disk or full memory reaches the Raft log only
        // later.
        if published.effects.refusesWrites { return .diskFull }
        return published.isMemoryFull ? .memoryFull : state.writeRefusal(of: shard)
    }

    /// Whether this node answers reads of its shard with the present data.
    ///
    /// - Parameter limit: How far the replica may lag behind its primary; nil to accept any lag.
    package func replicaRole(within limit: Duration?) -> RoleVerdict {
        let view = view
        guard let shard = view.selfNode.flatMap({ view.state.shards[$0.shard] }),
            shard.primary != view.selfID
        else { return .no("the node is not a replica") }
        guard view.state.seal == nil else { return .no("the node is joining another cluster") }
        if let stall = threadStall { return .no(stall) }
        guard !published.serving.refusesCopyReads(at: now()) else {
            return .no("the replica has lost contact with the cluster, and refuses reads")
        }
        // Just after a change of roles, the status is still about the former primary.
        guard let status = replicas.status, status.shard == shard.id,
            let primary = status.primary, primary.node == shard.primary, primary.link != .connecting
        else { return .no("the replica is not connected to its primary") }
        guard primary.link == .connected, status.historyID != nil, let lag = primary.lag else {
            return .no("the replica is still syncing with its primary")
        }
        let reason = "the replica is \(lag.wholeMilliseconds) ms behind its primary"
        return lag <= limit ?? lag ? .yes(reason) : .no(reason)
    }

    /// Whether this node leads the Raft group, and a quorum follows it.
    package var leaderRole: RoleVerdict {
        let raft = view.raft
        guard raft.role == .leader else { return .no("the node is not the leader") }
        guard let deadline = raft.quorumDeadline, now() < deadline else {
            return .no("the node is the leader, but cannot reach a quorum")
        }
        return .yes("the node is the leader")
    }
}
