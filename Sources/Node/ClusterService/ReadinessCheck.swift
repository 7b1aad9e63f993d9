// The checks of `/readyz`. Load balancers act on the verdict, and operators read the messages.
// `/metrics` has the same checks.

import ClusterEngine
import DataPath
import EmberCluster
import RaftConsensus

/// A reason why clients should or should not use this node, or a notice for its operator.
package struct ReadinessCheck: Sendable {
    enum Name: String, CaseIterable {
        case joined
        case leaderKnown = "leader_known"
        case caughtUp = "caught_up"
        case keysLoaded = "keys_loaded"
        case threads
        case lease
        case inSync = "in_sync"
        case notSealed = "not_sealed"
        case formed
        case takesWrites = "takes_writes"
        case disk
    }

    /// The names of all checks, as `exclude` accepts them.
    package static let names =
        Name.allCases.map(\.rawValue) + HostCondition.Name.allCases.map(\.rawValue)

    /// Maximum number of committed entries that a ready node may still have to apply. One round of
    /// replication under load stays below it. A node that returns after an absence is far above it.
    private static let lagLimit: UInt64 = 256

    package let name: String
    package let ok: Bool
    /// Whether the check is only a notice. If so, the node counts as ready even if the check fails.
    package let advisory: Bool
    package let message: String

    private init(_ name: Name, _ ok: Bool, advisory: Bool = false, _ message: String) {
        self.name = name.rawValue
        self.ok = ok
        self.advisory = advisory
        self.message = message
    }

    private init(_ condition: HostCondition) {
        name = condition.name.rawValue
        ok = condition.isWell
        advisory = true
        message = condition.message
    }

    fileprivate static func all(_ service: ClusterService) -> [ReadinessCheck] {
        let view = service.view
        return [
            joined(view), leaderKnown(view, service.published.lookupFailure), caughtUp(view),
            keysLoaded(
                isLoading: service.published.isLoading,
                isDamaged: service.persistence?.isDamaged == true),
            threads(service),
            lease(view, isHeld: service.holdsLease), inSync(view, service),
            notSealed(view), formed(view), takesWrites(service.writeRefusal),
            disk(view, at: service.now()),
        ]
            + HostCondition.Name.allCases.compactMap(service.published.condition).map(
                ReadinessCheck.init)
    }

    // MARK: Readiness

    private static func joined(_ view: ClusterView) -> ReadinessCheck {
        if view.selfNode == nil {
            let isWaiting = !view.condition.askedForLeader.isEmpty
            return ReadinessCheck(
                .joined, false,
                isWaiting
                    ? "the node has restarted and is waiting to receive the cluster state from "
                        + "a leader"
                    : "the node is not a member of its cluster")
        }
        if view.condition.hasLeft, view.state.slots.assignedCount == 0 {
            return ReadinessCheck(
                .joined, false,
                """
                the node was removed from its cluster or was reset; it is standalone and owns no \
                slots
                """)
        }
        return ReadinessCheck(.joined, true, "the node is a member")
    }

    private static func leaderKnown(_ view: ClusterView, _ lookupFailure: String?) -> ReadinessCheck
    {
        guard view.raft.leader == nil else {
            return ReadinessCheck(.leaderKnown, true, "a leader is known")
        }
        let asked = view.condition.askedForLeader.map(\.resp).joined(separator: ", ")
        let message = asked.isEmpty ? "no leader is known" : "no leader found; contacted \(asked)"
        return ReadinessCheck(
            .leaderKnown, false, message + (lookupFailure.map { "; \($0)" } ?? ""))
    }

    private static func caughtUp(_ view: ClusterView) -> ReadinessCheck {
        let commit = view.raft.commit.rawValue
        let applied = view.raft.applied.rawValue
        let lag = commit - min(commit, applied)
        // The role on this node's disk may be outdated.
        guard view.remembered == nil else {
            return ReadinessCheck(
                .caughtUp, false,
                """
                the node has loaded the cluster state from disk, and is waiting for a Raft \
                leader to confirm that it is current
                """)
        }
        return ReadinessCheck(
            .caughtUp, lag <= lagLimit, "\(lag) committed Raft entries are waiting to be applied")
    }

    private static func keysLoaded(isLoading: Bool, isDamaged: Bool) -> ReadinessCheck {
        guard !isDamaged else {
            return ReadinessCheck(
                .keysLoaded, false,
                """
                the node's data files are damaged or missing; start all other nodes of its shard \
                so that it can sync, or mount its missing volume and restart it; if no other \
                node takes over, start it once with --repair-keys to continue without the \
                damaged or missing writes
                """)
        }
        return ReadinessCheck(
            .keysLoaded, !isLoading,
            isLoading ? "the keys are being loaded from disk" : "the keys are in memory")
    }

    fileprivate static func threads(_ service: ClusterService) -> ReadinessCheck {
        let stall = service.threadStall
        return ReadinessCheck(.threads, stall == nil, stall ?? "all threads are running")
    }

    private static func lease(_ view: ClusterView, isHeld: Bool) -> ReadinessCheck {
        let slots = view.state.slotCount(servedBy: view.selfID)
        if slots > 0, view.preview?.slotCount(servedBy: view.selfID) == 0 {
            let message = """
                another node has taken over as the shard's primary, but this node cannot save \
                its new role; check this node's disk
                """
            return ReadinessCheck(.lease, false, message)
        }
        return ReadinessCheck(
            .lease, isHeld || slots == 0,
            isHeld
                ? "this node serves \(slots) slots and holds a valid lease"
                : "this node owns \(slots) slots but has no lease from the leader to serve them")
    }

    /// Fails for a replica that is not in sync, because it could not take over. A rolling restart
    /// must wait for this check before it stops the next node.
    private static func inSync(_ view: ClusterView, _ service: ClusterService) -> ReadinessCheck {
        guard let shard = view.selfNode.flatMap({ view.state.shards[$0.shard] }),
            shard.primary != view.selfID
        else { return ReadinessCheck(.inSync, true, "the node is not a replica") }
        // The in-sync set that this node knows may be outdated.
        if service.published.serving.hasLostContact(at: service.now()) {
            return ReadinessCheck(.inSync, false, "the replica has lost contact with the cluster")
        }
        if shard.activeInSync.contains(InSyncMember(node: view.selfID, boot: view.boot)) {
            return ReadinessCheck(.inSync, true, "the replica is in sync with its primary")
        }
        let status = service.replicas.status
        let primary = "its primary \(shard.primary.short)"
        if status?.primary?.link == .connected, view.state.isLeftOutOfSync(view.selfID),
            let cause = view.state.impairments[view.selfID]?.cause
        {
            let message =
                "the replica \(cause.predicate), so it stays out of sync until it recovers"
            return ReadinessCheck(.inSync, false, message)
        }
        let message =
            switch status?.primary?.link {
            case .synchronizing: "the replica is syncing with \(primary)"
            case .connected:
                """
                the replica has caught up with \(primary), and is waiting for the cluster to \
                mark it as in sync
                """
            case nil, .connecting:
                "the replica is not connected to \(primary)"
                    + (status?.ended.last.map { ": \($0.reason)" } ?? "")
            }
        return ReadinessCheck(.inSync, false, message)
    }

    private static func notSealed(_ view: ClusterView) -> ReadinessCheck {
        ReadinessCheck(
            .notSealed, view.state.seal == nil,
            view.state.seal.map { "the node is joining cluster \($0.target)" }
                ?? "the node is not joining another cluster")
    }

    /// Fails while a node that joins its cluster by itself has no role yet. A rolling replacement
    /// must wait for this check before it goes on to the next node.
    private static func formed(_ view: ClusterView) -> ReadinessCheck {
        let blocker = view.condition.notFormed
        return ReadinessCheck(
            .formed, blocker == nil, blocker ?? "the node is not waiting for the cluster to form")
    }

    // MARK: Notices for operators

    private static func takesWrites(_ refusal: WriteRefusal?) -> ReadinessCheck {
        ReadinessCheck(
            .takesWrites, refusal == nil, advisory: true,
            refusal.map { "the node refuses writes, because \($0.reason)" }
                ?? "writes are not blocked")
    }

    private static func disk(_ view: ClusterView, at now: Instant) -> ReadinessCheck {
        let age = view.condition.writingSince?.duration(to: now) ?? .zero
        let isHanging =
            view.condition.isDiskHanging || view.condition.overdueFsync != nil && age > .zero
        return ReadinessCheck(
            .disk, !isHanging, advisory: true,
            isHanging
                ? "a disk write has been pending for \(age.components.seconds) s"
                : "disk writes complete in time")
    }
}

extension ClusterService {
    /// The checks of `/readyz`. Clients should use this node if each check is ok or advisory.
    package var readiness: [ReadinessCheck] { ReadinessCheck.all(self) }

    /// The only check that a restart fixes: no thread is stuck.
    package var liveness: ReadinessCheck { ReadinessCheck.threads(self) }
}
