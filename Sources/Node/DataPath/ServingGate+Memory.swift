// Eviction is a write. So it needs the lease, and it stays within the slots that the gate admits.

import ClusterEngine
@_spi(Mutants) package import EmberCluster
package import Keyspace
package import RESPCodec

extension ServingGate {
    /// The time for which a thread evicts before its clients have a turn.
    private static let evictionTimeLimit = Duration.milliseconds(1)

    /// Returns the slots in which this node may evict keys now; nil if it may not evict at all. It
    /// leaves out slots that are paused for a cutover, held by `MIGRATE`, moving key by key, or
    /// arriving.
    ///
    /// - Parameter now: In Unix milliseconds.
    package func evictionScope(now: Int64) -> EvictionScope? {
        let routing = routing
        if Mutant.replicaEvicts.isPlanted, routing.isReplica {
            return EvictionScope(now: now) { _ in true }
        }
        guard mayServe, disk.admitsDeletions else { return nil }
        if Mutant.evictionIgnoresRouting.isPlanted { return EvictionScope(now: now) { _ in true } }
        return EvictionScope(now: now, hasPausedSlots: routing.hasPausedSlots) {
            routing.isOwnedHere($0)
        }
    }

    /// Executes an admitted command that needs more memory than its partition's share of the limit.
    ///
    /// - Returns: False if nothing is written. The command must be tried again in a moment.
    package func executeBeyondShare(
        _ call: KeyspaceCall, in keyspace: EmbeddedKeyspace<some PartitionAccess>,
        into reply: inout ReplyWriter
    ) -> Bool {
        let scope = evictionScope(now: call.time)
        return keyspace.executeBeyondShare(call, in: scope, into: &reply) != .afterEviction
    }

    /// Evicts for a limited time while the store is above its limit. Refresh the gate first.
    ///
    /// - Parameter now: In Unix milliseconds.
    /// - Returns: Whether the thread should call this again as soon as its clients have had a turn.
    package func evictExcess(
        of keyspace: EmbeddedKeyspace<some PartitionAccess>, now: Int64, clock: () -> Instant
    ) -> Bool {
        // Evictions are replicated, so they wait for lagging replicas as writes do.
        guard !isThrottled, let scope = evictionScope(now: now) else { return false }
        let end = refreshedAt.advanced(by: Self.evictionTimeLimit)
        while keyspace.evictExcess(in: scope) {
            let time = clock()
            guard time < end, holdsLease(at: time) else { return true }
        }
        return false
    }
}

extension CommandThread {
    /// Evicts keys to make room for a script or transaction, because nothing is evicted while one
    /// runs. The caller writes the error for ``Admission/refused``.
    ///
    /// - Parameters:
    ///   - slot: Nil if it is not known.
    ///   - mayNeedMore: See ``CommandID/mayOutgrowRequest``.
    package func admitGrowth(of byteCount: Int, in slot: HashSlot?, mayNeedMore: Bool) -> Admission
    {
        let store = store
        if store.hasShare(for: byteCount, in: slot, mayNeedMore: mayNeedMore) { return .admitted }
        let scope = gate.evictionScope(now: wallMilliseconds)
        return Admission(store.makeRoom(for: byteCount, in: scope))
    }
}

extension Admission {
    init(_ verdict: MemoryVerdict) {
        self =
            switch verdict {
            case .enough: .admitted
            case .afterEviction: .postponed
            case .exhausted: .refused
            }
    }
}
