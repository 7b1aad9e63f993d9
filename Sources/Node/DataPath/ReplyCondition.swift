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

    /// The offset of the last effect that the reply depends on.
    package let offset: UInt64
    /// Whether it acknowledges a write.
    let isOfWrite: Bool
    /// When this node became primary, as of the execution.
    let primarySince: Revision

    /// Decides whether the reply may leave now. `gate` must be refreshed after `marks` were read.
    package func verdict(_ marks: ReleaseMarks, _ gate: ServingGate) -> Verdict {
        // Another node may have been primary in between, without this effect.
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

/// The offsets that decide about held replies, as ``EffectProgress`` had them at one moment.
package struct ReleaseMarks: Sendable {
    /// Effects up to here are safe.
    package var safe: UInt64
    /// Replies to writes with effects after this offset never leave, because no in-sync replica had
    /// those effects when the last such replica was lost.
    package var abandonedAfter: UInt64
    /// Replies that depend on effects up to here need no lease. This node hands its shard over when
    /// they have left, and its successor has these effects.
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
