// The log's decisions about primaries and replicas (see "Shards, epochs, slots" in
// EmberCluster/DESIGN.md and "Replicas and failover" in ShardReplication/DESIGN.md).

extension ClusterState {
    /// The maximum number of failovers on record. A record is some hundred bytes, and each snapshot
    /// carries all of them.
    public static let failoverLimit = 256

    // MARK: Replicas

    /// Makes the node a replica of the target shard. The node gives up its own shard, which must be
    /// empty, or leaves the shard that it replicates now.
    mutating func replicate(
        _ id: NodeID, _ target: ShardID, expecting epoch: ShardEpoch?, _ index: Revision
    ) -> ApplyOutcome {
        guard let node = nodes[id] else { return .refused(.unknownNode(id)) }
        guard let shard = shards[target] else { return .refused(.unknownShard(target)) }
        if node.shard == target, shard.primary != id { return .unchanged }
        if let epoch, epoch != shard.epoch {
            return .refused(
                .preconditionFailed(expected: epoch.rawValue, actual: shard.epoch.rawValue))
        }
        if let refusal = refusal(of: node, replicating: shard) { return .refused(refusal) }
        if shards[node.shard]?.primary == id {
            shards[node.shard] = nil
            generations.forget(node.shard)
        } else {
            shards.update(node.shard) { shard in
                shard.remove(id)
                shard.beginEpoch(at: index)
            }
            noteRemovedReplica(in: node.shard)
        }
        shards.update(target) { shard in
            shard.add(id)
            shard.beginEpoch(at: index)
        }
        nodes.update(id) { node in
            node.shard = target
            node.revision = index
        }
        noteAddedReplica(in: target)
        revision = index
        return .changed
    }

    /// The replica leaves its shard, and becomes the primary of a new one without slots.
    mutating func release(replica id: NodeID, _ index: Revision) -> ApplyOutcome {
        guard let node = nodes[id] else { return .refused(.unknownNode(id)) }
        guard role(of: id) == .replica else { return .unchanged }
        shards.update(node.shard) { shard in
            shard.remove(id)
            shard.beginEpoch(at: index)
        }
        noteRemovedReplica(in: node.shard)
        let own = ShardID(madeAt: index, in: self.id)
        var shard = Shard(id: own, primary: id, configEpoch: index, revision: index)
        shard.setPrimary(boot: processes[id]?.boot ?? .none, at: index)
        shards[own] = shard
        return change(id, index) { $0.shard = own }
    }

    private func refusal(of node: ClusterNode, replicating shard: Shard) -> ClusterError? {
        guard shard.primary != node.id else {
            return .invalidArgument(
                pointer: "/primary_id", message: "a node cannot replicate itself")
        }
        // Both nodes must have finished joining, because cancelling a join removes the node's
        // shard.
        guard arrivals[node.id] == nil, arrivals[shard.primary] == nil else {
            return .notReady(
                """
                the replica or its new primary has not finished joining the cluster; try again \
                shortly
                """)
        }
        guard shard.replicas.count < Shard.replicaLimit else {
            return .unsupported("a shard can have at most \(Shard.replicaLimit) replicas")
        }
        let blockers = replicationBlockers(of: node)
        return blockers.isEmpty ? nil : .blocked(blockers)
    }

    /// Why a node cannot become a replica now; empty when it can.
    private func replicationBlockers(of node: ClusterNode) -> [Blocker] {
        guard let own = shards[node.shard], own.primary == node.id else { return [] }
        var blockers: [Blocker] = []
        let served = slots.slots(of: own.id)
        if !served.isEmpty {
            blockers.append(
                Blocker(
                    code: .servesSlots, subject: "node:\(node.id)",
                    message: """
                        the node serves \(served.count) slots and cannot become a replica; move \
                        the slots first
                        """))
        }
        if let blocker = blockerOfReplicas(in: own.id) { blockers.append(blocker) }
        if let blocker = blockerOfOpenSlots(in: own.id) { blockers.append(blocker) }
        return blockers
    }

    /// Why the primary cannot leave the shard; nil without replicas.
    package func blockerOfReplicas(in id: ShardID) -> Blocker? {
        guard let count = shards[id]?.replicas.count, count > 0 else { return nil }
        let left = count == 1 ? "the node's replica" : "the node's \(count) replicas"
        let advice =
            slots.slots(of: id).isEmpty
            ? "remove \(left) first, or move \(count == 1 ? "it" : "them") to another shard"
            : "make a replica the primary first, with 'emberctl failover' (POST /v1/failovers)"
                + clusterAdvice(", or CLUSTER FAILOVER on the replica")
        return Blocker(
            code: .hasReplicas, subject: "shard:\(id)",
            message: "\(left) would be left without a primary; \(advice)")
    }

    /// Replaces the in-sync set with the one that the primary reports. Clients do not see the set,
    /// so the revision does not change. The set never falls below the shard's ``CopyFloor``.
    mutating func setInSync(
        _ id: ShardID, since: Revision, _ members: [InSyncMember]
    ) -> ApplyOutcome {
        guard let shard = shards[id] else { return .refused(.unknownShard(id)) }
        var isOfPrimary = shard.primarySince == since
        if Mutant.formerPrimaryHeard.isPlanted { isOfPrimary = true }
        guard isOfPrimary else {
            return .refused(.preconditionFailed(expected: since, actual: shard.primarySince))
        }
        let own = shard.inSync.first { $0.node == shard.primary }
        guard shard.canHaveInSync(members),
            members.first(where: { $0.node == shard.primary }) == own
        else { return .refused(.wrongInSyncSet) }
        guard shard.activeInSync != members else { return .unchanged }
        shards.update(id) { $0.replaceInSync(by: members) }
        return .changed
    }

    // MARK: Primaries

    /// Makes the successor the primary of the shard. The former primary becomes a replica.
    mutating func failOver(_ failover: Failover, _ index: Revision) -> ApplyOutcome {
        guard let shard = shards[failover.shard] else {
            return .refused(.unknownShard(failover.shard))
        }
        if let refusal = refusal(of: failover, in: shard) { return .refused(refusal) }
        let successor = failover.successor
        let former = shard.primary
        // A requested handover, as before a planned stop, is not a failure of the primary. But a
        // primary that hands over because its disk is full has failed. Record that here, because
        // its health report reaches the leader only later.
        let job = failover.account.job.flatMap { jobs[$0] }
        let hasFailed =
            failover.account.cause != .requested || job?.isCreated(by: .fullDisk(former)) == true
        if hasFailed, successor.id != former, nodesUnderMaintenance[former] == nil {
            noteFailure(of: former, at: failover.account.beganAt, index)
        }
        shards.update(shard.id) { shard in
            if successor.id != former {
                shard.remove(successor.id)
                shard.primary = successor.id
                shard.add(former)
            }
            shard.primarySince = index
            shard.configEpoch = index
            // The former members may have writes that an unsafe failover gives up, so they must
            // not stay listed.
            if failover.account.mode == .unsafe, shard.floor.needsReplica { shard.floor = .rising }
            shard.replaceInSync(by: failover.inSync)
            shard.beginEpoch(at: index)
        }
        processes[successor.id] = successor
        // If the new in-sync set has a member that was not in sync before, writes that running jobs
        // have reported as done may be lost. Notify those jobs.
        if !failover.inSync.allSatisfy(shard.inSync.contains) { noteLostWrites(of: shard.id) }
        for id in Set([former, successor.id]) { nodes.update(id) { $0.revision = index } }
        failovers[index] = FailoverRecord(
            id: index, shard: shard.id, formerPrimary: former, primary: successor.id,
            account: failover.account)
        if failovers.count > Self.failoverLimit, let oldest = failovers.first {
            failovers[oldest.id] = nil
            failoverEstimates.removeAll { $0.id <= oldest.id }
        }
        if var estimate = failover.estimate {
            estimate.id = index
            failoverEstimates[index] = estimate
        }
        revision = index
        return .changed
    }

    /// Swaps the roles of the replica and its primary, to predict the state after a handover.
    package mutating func assume(primary id: NodeID) {
        guard role(of: id) == .replica, let shard = nodes[id]?.shard else { return }
        shards.update(shard) { shard in
            shard.remove(id)
            shard.add(exchange(&shard.primary, with: id))
        }
    }

    private func refusal(of failover: Failover, in shard: Shard) -> ClusterError? {
        guard shard.primarySince == failover.primarySince else {
            return .preconditionFailed(
                expected: failover.primarySince, actual: shard.primarySince)
        }
        let successor = failover.successor
        guard nodes[successor.id]?.shard == shard.id else { return .unknownNode(successor.id) }
        let named = processes[successor.id]?.boot ?? .none
        // The process has been replaced since the leader heard of it.
        if successor.boot.isOutdated(by: named) {
            return .notReady(
                "the node chosen as the new primary has restarted since the failover began")
        }
        if successor.id == shard.primary, successor.boot == named {
            return .notReady("the node is already the primary")
        }
        guard shard.canHaveInSync(failover.inSync),
            failover.inSync.contains(InSyncMember(node: successor.id, boot: successor.boot))
        else { return .wrongInSyncSet }
        return nil
    }
}

extension Shard {
    /// Whether a failover must choose the primary after the primary has restarted. The new process
    /// may have no data, and a replica may have the data even if the log does not list it as in
    /// sync.
    package var choosesPrimary: Bool { !replicas.isEmpty }

    /// Whether a replica is in sync, so that the shard can continue without its primary.
    public var hasOtherInSync: Bool { inSync.contains { $0.node != primary } }

    /// Whether the log lists one of these nodes as in sync.
    package func isInSync(anyOf nodes: [NodeID]) -> Bool {
        inSync.contains { nodes.contains($0.node) }
    }

    /// Maximum number of replicas. A handful is usual.
    public static let replicaLimit = 1_024

    fileprivate mutating func add(_ replica: NodeID) {
        replicas.insert(replica, at: replicas.firstIndex { $0 > replica } ?? replicas.endIndex)
    }

    /// Removes the node from the replicas and from the in-sync set.
    mutating func remove(_ node: NodeID) {
        inSync.removeAll { $0.node == node }
        replicas.removeAll { $0 == node }
    }

    /// Increments the shard's epoch after a change of its primary or its members.
    mutating func beginEpoch(at index: Revision) {
        epoch = epoch.next
        revision = index
    }

    /// Whether the list is a valid in-sync set: only members of the shard, in ascending order.
    fileprivate func canHaveInSync(_ members: [InSyncMember]) -> Bool {
        zip(members, members.dropFirst()).allSatisfy { $0.node < $1.node }
            && members.allSatisfy { $0.node == primary || replicas.contains($0.node) }
    }
}

extension ClusterError {
    fileprivate static let wrongInSyncSet = ClusterError.invalidArgument(
        pointer: "/in_sync",
        message: "the list of in-sync replicas does not match the members of the shard")
}
