import ClusterEngine
@_spi(Mutants) public import EmberCluster

/// What a held reply waits for (see "Replicas and failover" in ShardReplication/DESIGN.md).
@usableFromInline
package struct ReplyCondition: Sendable {
    @usableFromInline
    package enum Verdict: Sendable {
        case write
        /// The reply must never leave.
        case close
        case awaitEffects
        case awaitLease
    }

    /// The offset in the replication stream of the last write that the reply depends on.
    @usableFromInline package let offset: UInt64
    /// The revision at which this node had become the primary when it executed the command.
    let primarySince: Revision

    @usableFromInline
    init(offset: UInt64, primarySince: Revision) {
        self.offset = offset
        self.primarySince = primarySince
    }

    /// Decides whether the reply may leave now. `gate` must be refreshed after `marks` were read.
    package func verdict(_ marks: ReleaseMarks, _ gate: ServingGate) -> Verdict {
        // Another node may have been the primary in between, so the write may be lost.
        guard primarySince == gate.routing.primarySince else { return .close }
        if offset > marks.abandonedAfter { return .close }
        var holdsLease = gate.holdsLease
        if Mutant.replyWithoutLease.isPlanted { holdsLease = true }
        let isHandedOver = marks.handedOver > 0 && offset <= min(marks.handedOver, marks.safe)
        guard holdsLease || isHandedOver else { return .awaitLease }
        return offset <= marks.safe ? .write : .awaitEffects
    }
}

/// A snapshot of the replication offsets that decide whether a held reply may be sent.
@usableFromInline
package struct ReleaseMarks: Sendable {
    /// Writes up to this offset are replicated and persisted as configured.
    package var safe: UInt64
    /// Writes after this offset cannot become durable now, because the disk has stalled or a
    /// required replica is missing. No reply that depends on them is sent.
    package var abandonedAfter: UInt64
    /// In a handover, replies that depend on writes up to this offset may be sent without a lease,
    /// because the next primary has those writes.
    package var handedOver: UInt64

    package init(safe: UInt64, abandonedAfter: UInt64 = .max, handedOver: UInt64 = 0) {
        self.safe = safe
        self.abandonedAfter = abandonedAfter
        self.handedOver = handedOver
    }
}
