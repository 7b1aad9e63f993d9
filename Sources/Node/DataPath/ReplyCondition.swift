import ClusterEngine
@_spi(Mutants) import EmberCluster

/// What a held reply waits for (see "Replicas and failover" in ShardReplication/DESIGN.md).
package struct ReplyCondition: Sendable {
    package enum Verdict: Sendable {
        case write
        /// The reply must never leave.
        case close
        case awaitEffects
        case awaitLease
    }

    /// The offset in the replication stream of the last write that the reply depends on.
    package let offset: UInt64
    /// Whether it acknowledges a write.
    let isOfWrite: Bool
    /// The revision at which this node had become the primary when it executed the command.
    let primarySince: Revision

    /// Decides whether the reply may leave now. `gate` must be refreshed after `marks` were read.
    package func verdict(_ marks: ReleaseMarks, _ gate: ServingGate) -> Verdict {
        // Another node may have been the primary in between, so the write may be lost.
        guard primarySince == gate.routing.primarySince else { return .close }
        var holdsLease = gate.holdsLease
        if Mutant.replyWithoutLease.isPlanted { holdsLease = true }
        let isHandedOver = marks.handedOver > 0 && offset <= min(marks.handedOver, marks.safe)
        guard holdsLease || isHandedOver else { return .awaitLease }
        if isOfWrite, offset > marks.abandonedAfter { return .close }
        if offset <= marks.safe { return .write }
        guard let stalledRead = marks.stalledRead else { return .awaitEffects }
        if isOfWrite { return .close }
        return offset <= stalledRead ? .write : .awaitEffects
    }
}

/// A snapshot of the replication offsets that decide whether a held reply may be sent.
package struct ReleaseMarks: Sendable {
    /// Writes up to this offset are replicated and persisted as configured.
    package var safe: UInt64
    /// Writes after this offset are never acknowledged, because no in-sync replica had them when
    /// the last such replica was lost.
    package var abandonedAfter: UInt64
    /// In a handover, replies that depend on writes up to this offset may be sent without a lease,
    /// because the next primary has those writes.
    package var handedOver: UInt64
    /// While the disk is stalled, the offset up to which the replicas have the effects; otherwise
    /// nil. Replies to reads then wait only for this offset, and those to unsafe writes never
    /// leave.
    package var stalledRead: UInt64?

    package init(
        safe: UInt64, abandonedAfter: UInt64 = .max, handedOver: UInt64 = 0,
        stalledRead: UInt64? = nil
    ) {
        self.safe = safe
        self.abandonedAfter = abandonedAfter
        self.handedOver = handedOver
        self.stalledRead = stalledRead
    }
}
