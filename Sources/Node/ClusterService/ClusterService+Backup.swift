// Streams the keys of a shard in RDB format, for backups. `SlotClaim` has the rule by which a node
// confirms that it holds the slots; this file does the waiting that the rule requires.

import BackupExport
package import ClusterEngine
package import EmberCluster
import GossipProtocol
import Keyspace
import RaftConsensus

extension ClusterService {
    /// How long a replica may take to reach its primary's offset before it sends a backup.
    private static let catchUpTimeout = Duration.seconds(2)

    /// The node that should send the shard's keys: this one if it can, else a replica that is in
    /// sync and alive, else the primary.
    ///
    /// - Parameter isOpen: Whether the request is for an open slot, whose keys are split between
    ///   two shards. Only a primary sends its part of such a slot.
    /// - Throws: ``ClusterError/unknownShard(_:)``.
    package func exporter(
        of id: ShardID, isOpen: Bool, in view: ClusterView
    ) throws(ClusterError) -> ClusterNode {
        guard let shard = view.state.shards[id] else { throw .unknownShard(id) }
        let own = shard.replicas.first { $0 == view.selfID }
        let replica = shard.activeInSync.map(\.node).first {
            $0 != shard.primary && view.health(of: $0) == .alive
        }
        let needsPrimary = isOpen || shard.primary == view.selfID
        let chosen = needsPrimary ? shard.primary : own ?? replica ?? shard.primary
        guard let node = view.state.nodes[chosen] else { throw .unknownShard(id) }
        return node
    }

    /// Prepares a backup stream of this node's keys, and records that in the audit log.
    ///
    /// - Parameters:
    ///   - slots: Nil for all slots of the shard.
    ///   - openRevision: Set to request this shard's keys of a slot that is being moved key by key
    ///     with `CLUSTER SETSLOT`.
    /// - Throws: ``ClusterError/notReady(_:)`` if this node cannot confirm the slots now, and
    ///   what ``linearizableView()`` and `SlotClaim.init` throw.
    package func exportKeys(
        of id: ShardID, slots: SlotSet?, openRevision: Revision?
    ) async throws(ClusterError) -> KeyExport {
        try authorize(.admin)
        let (export, count) = try await openExport(
            of: id, slots: slots, openRevision: openRevision, refusesClosed: true)
        recordChange(ChangeSummary("back_up", of: "shard:\(id)", "\(count) slots"))
        return export
    }

    /// - Parameters:
    ///   - hasOffsets: Whether the stream says at which offset each slot was read.
    ///   - refusesClosed: Whether slots that are closed to all commands are refused.
    func openExport(
        of id: ShardID, slots: SlotSet?, openRevision: Revision?, hasOffsets: Bool = false,
        refusesClosed: Bool = false
    ) async throws(ClusterError) -> (export: KeyExport, slotCount: Int) {
        guard let exports else { throw .unsupported("this node does not store keys") }
        let loadCount = try await withKeys { exports.source.loadCount }
        let view = try await linearizableView()
        guard try exporter(of: id, isOpen: openRevision != nil, in: view).id == view.selfID,
            let primary = view.state.shards[id]?.primary
        else {
            throw .notReady(
                """
                this node cannot send the shard's backup, because its role in the shard has just \
                changed; retry the backup
                """)
        }
        let claim = try SlotClaim(
            slots, of: id, openRevision: openRevision, in: view.state,
            at: view.raft.applied.rawValue)
        if refusesClosed, let reason = view.state.refusal(ofCopying: claim.slots) {
            throw .notReady(reason)
        }
        if primary == view.selfID {
            try requireLease(of: id)
        } else {
            try await catchUp(with: primary, of: id)
        }
        try await withKeys { exports.source.follow(published.routing.owned, at: now()) }
        let stream = RDBExport(claim, loadCount: loadCount, hasOffsets: hasOffsets)
        guard let export = exports.open(stream, on: keys) else {
            throw .notReady(
                """
                this node is already streaming \(KeyExports.streamLimit) backups, which is the \
                limit; retry later
                """)
        }
        return (export, claim.slots.count)
    }

    /// The current end of the shard's replication stream. It covers every write that has been
    /// acknowledged to a client.
    ///
    /// - Throws: ``ClusterError/notReady(_:)`` unless this node serves the shard.
    func leasedPosition(of id: ShardID) async throws(ClusterError) -> ReplicationPosition {
        try requireLease(of: id)
        guard let end = await replicas.position() else {
            throw .notReady("the primary cannot report its replication offset yet; retry shortly")
        }
        // Check again, because this node may have lost its lease while it read the position.
        try requireLease(of: id)
        return end
    }

    private func requireLease(of id: ShardID) throws(ClusterError) {
        let view = view
        guard view.state.shards[id]?.primary == view.selfID, holdsLease else {
            throw .notReady(
                """
                this node is not the shard's primary, or its lease from the Raft leader has \
                expired; retry shortly
                """)
        }
    }

    private func catchUp(with primary: NodeID, of shard: ShardID) async throws(ClusterError) {
        guard case .streamEnd(let goal)? = try? await ask(.streamEnd(shard), of: primary) else {
            throw .notReady("could not get the replication offset of the primary")
        }
        let deadline = deadline(Self.catchUpTimeout)
        while now() < deadline, !Task.isCancelled {
            let own = await replicas.position()
            if let own, own.historyID == goal.historyID, own.offset >= goal.offset { return }
            await control.sleep(for: .milliseconds(5))
        }
        throw .notReady("this replica has not caught up with its primary")
    }
}

extension ClusterState {
    /// The reason why these slots cannot be copied now: an operation, such as a restore, has closed
    /// some of them to all client commands. Nil if none is closed.
    package func refusal(ofCopying slots: SlotSet) -> String? {
        closures(of: slots).first { $0.mode == .all }.map {
            """
            operation \($0.id) has closed \(name(of: $0.slots)), so keys may be missing; retry \
            when the keys have been restored
            """
        }
    }
}
