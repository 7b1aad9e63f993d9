import EmberCluster

/// The subject of a lease: one shard, under one primary, in one process (see
/// "Shards, epochs, slots" in EmberCluster/DESIGN.md and "Leases" in ClusterEngine/DESIGN.md).
///
/// When any of them changes, the lease has ended. So a primary that was demoted and promoted again
/// cannot serve on its old lease.
struct LeaseKey: Hashable, Sendable {
    let shard: ShardID
    /// The revision at which the primary took over. Unlike the epoch, it stays the same when the
    /// shard gets replicas.
    let primarySince: Revision
    let boot: Boot

    /// The key for the process `boot` of the shard's primary.
    init(of shard: Shard, boot: Boot) {
        self.shard = shard.id
        primarySince = shard.primarySince
        self.boot = boot
    }
}

extension ClusterState {
    /// The lease that a process of the node can hold; nil if the node is no primary.
    func leaseKey(of node: NodeID, boot: Boot) -> LeaseKey? {
        shard(ledBy: node).map { LeaseKey(of: $0, boot: boot) }
    }

    /// The shard whose primary the node is.
    func shard(ledBy node: NodeID) -> Shard? {
        nodes[node].flatMap { shards[$0.shard] }.flatMap { $0.primary == node ? $0 : nil }
    }

    /// The lease that ends when the command is applied; nil if none ends.
    func leaseEnded(by command: ClusterCommand) -> LeaseKey? {
        switch command.action {
        case .admitProcess(let process, let former):
            guard former != .none, former != process.boot else { return nil }
            return leaseKey(of: process.id, boot: former)
        case .removeNode(let id), .cancelJoin(let id, _), .replicate(let id, _, _):
            return leaseKey(of: id, boot: processes[id]?.boot ?? .none)
        case .createJob:
            guard let id = command.memberChange?.node else { return nil }
            return leaseKey(of: id, boot: processes[id]?.boot ?? .none)
        case .failOver(let failover):
            guard let primary = shards[failover.shard]?.primary else { return nil }
            return leaseKey(of: primary, boot: processes[primary]?.boot ?? .none)
        case .requested, .audit, .changeFunctions, .updateJob, .expireLeases, .rejoinNode,
            .changeClosure, .changeArchive:
            return nil
        // The initial layout of a cluster can be ignored here, because it ends only the leases of
        // shards that have never had a slot.
        case .formation: return nil
        // The caller asks for each part.
        case .batch: return nil
        case .updateNode, .assignSlots, .unassignSlots, .releaseSlots, .bumpEpoch,
            .seal, .unseal, .advanceJob, .endJob, .once, .labelNode, .preferVoting,
            .readmitNode, .guarded, .admitNode, .arriveNode, .blockJob, .found, .announceTLS,
            .raiseLevel, .setInSync, .configure, .describeNode, .automate, .pauseSlots,
            .moveSlots, .resumeSlots, .openSlot, .closeSlot, .changeAccess:
            return nil
        }
    }
}
