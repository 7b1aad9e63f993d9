package import ClusterService
package import EmberCluster
package import ShardReplication

extension Replicator {
    /// Returns the replication status of this node, with the backlog's fields left unset. Returns
    /// nil until the node has a role in a shard.
    package func status(at now: Instant) -> ReplicationStatus? {
        guard let assignment else { return nil }
        var status = ReplicationStatus(shard: assignment.shard, offset: store.offset)
        status.historyID = store.histories?.current.replicationID
        status.formerID = store.histories?.former.last?.history.replicationID
        status.persistence = store.persistence
        status.formerEnd = store.histories?.former.last?.end ?? 0
        if let histories = store.histories {
            let oldest = histories.oldest
            status.historySince = histories.current.since
            // Report 0 if the oldest data was written in another shard, because its revision may
            // come from the Raft log of another cluster.
            status.origin = oldest.shard == assignment.shard ? oldest.since : 0
        }
        status.replicas = replicas.compactMap { replica($0, at: now) }
        if case .replica(let node) = assignment.role { status.primary = primary(node, at: now) }
        status.ended = ended.map {
            .init(node: $0.node, reason: "\($0.end)", age: $0.time.duration(to: now))
        }
        status.fullSyncs = totals.fullCount
        status.failedSyncs = totals.failedCount
        status.partialSyncs = totals.partialCount
        status.fullSyncTime = totals.fullTime
        status.givenUpBytes = totals.givenUpBytes
        status.uncleanSince = uncleanSince
        return status
    }

    private func replica(_ link: PrimaryLink, at now: Instant) -> ReplicationStatus.Replica? {
        guard let node = link.replica?.node else { return nil }
        let end = store.log.effectsEnd
        return .init(
            node: node, link: link.isComplete ? .connected : .synchronizing,
            offset: link.acknowledged,
            lagBytes: end - min(end, link.acknowledged),
            lag: clock.lag(of: link.acknowledged, at: now), silence: link.heard.duration(to: now),
            persistence: link.persistence)
    }

    private func primary(_ node: NodeID, at now: Instant) -> ReplicationStatus.Primary {
        let state: ReplicationStatus.Link =
            switch primary?.phase {
            case nil, .asking: .connecting
            case .copying: .synchronizing
            // Operators' scripts assume that a "connected" replica could take over, so it must have
            // caught up once.
            case .following: primary?.caughtUpAt == nil ? .connecting : .connected
            }
        let offset = max(primary?.primaryOffset ?? 0, store.offset)
        return .init(
            node: node, link: state, lagBytes: offset - store.offset,
            lag: caughtUpAt.map { $0.duration(to: now) },
            silence: primary.map { $0.heard.duration(to: now) })
    }
}

extension ReplicaComparison {
    /// Summarizes a finished comparison of a primary's keys with those of its replicas.
    package init(_ verification: Verification) {
        self.init(
            offset: verification.offset, keyCount: verification.keyCount,
            replicas: verification.findings.map { finding in
                Replica(
                    node: finding.node, keyCount: finding.keyCount, different: finding.different,
                    failure: finding.failure?.description)
            })
    }
}
