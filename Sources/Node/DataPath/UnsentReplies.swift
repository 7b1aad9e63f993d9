import ClusterEngine
@_spi(Mutants) package import EmberCluster

/// What the replies of one connection depend on, while they are composed but not yet sent.
///
/// ``release(after:isCommitted:clock:refreshedGate:)`` is the last check of every reply, also of
/// one that has waited in ``HeldReplies`` (see "One driver" in NodeDriver/DESIGN.md). A reply that
/// another thread sends is checked by its ``ReplyCondition`` alone.
package struct UnsentReplies {
    /// Says whether the replies may be sent now, must wait, or are never sent.
    package enum Verdict: Sendable {
        case send
        /// The lease has lapsed, and this node expects a new one. The caller asks again later.
        case awaitLease
        /// The replies must never be sent, so their connection is closed. An error would make the
        /// client repeat a write that may have happened.
        case close
    }

    /// The lease under which the first reply was composed; nil if no reply depends on keys.
    package var lease: ReplyLease?
    /// Whether one of the replies acknowledges a write.
    package var acknowledgesWrite: Bool
    /// The end of the last effect that one of the replies depends on.
    package var offset: UInt64

    package init(lease: ReplyLease? = nil, acknowledgesWrite: Bool = false, offset: UInt64 = 0) {
        self.lease = lease
        self.offset = offset
        self.acknowledgesWrite = acknowledgesWrite
    }

    /// Sends the effects that the replies depend on to the replicas that keep up (see
    /// "Effects leave before replies" in ShardReplication/DESIGN.md), and says whether the replies
    /// may leave now.
    ///
    /// A process can be stopped between execution and release, and another node can be the primary
    /// when it resumes (see "Leases" in ClusterEngine/DESIGN.md).
    ///
    /// - Parameters:
    ///   - isCommitted: Whether the kernel has all effects so far, or there is no disk. It is not
    ///     asked if the replies' effects are flushed, so that later ones can wait for their group.
    ///   - clock: Reads the lease clock.
    ///   - refreshedGate: Called when the lease has ended, to see if it was renewed.
    package mutating func release(
        after effects: EffectProgress, isCommitted: @autoclosure () -> Bool, clock: () -> Instant,
        refreshedGate: () -> ServingGate
    ) -> Verdict {
        guard effects.isFlushed(through: offset) || isCommitted() || !acknowledgesWrite else {
            return .close
        }
        acknowledgesWrite = false
        guard let lease = lease.take() else { return .send }
        if Mutant.repliesBeforeEffects.isPlanted { offset = 0 }
        effects.send(through: offset)
        if Mutant.repliesLeaveLate.isPlanted { return .send }
        let verdict = lease.verdict(at: clock(), refreshedGate)
        if verdict == .awaitLease { self.lease = lease }
        return verdict
    }
}

/// The lease that a node had when it executed a command.
package struct ReplyLease: Hashable, Sendable {
    /// The end of the lease, on the lease clock.
    package let until: Instant
    /// The revision at which this node had become the primary.
    package let primarySince: Revision

    /// Replies may be sent if what was written under this lease is still part of the shard's data.
    ///
    /// No other node is the primary while the lease lasts, unless this node has returned the lease;
    /// then the successor has all its writes.
    ///
    /// - Parameter refreshedGate: Called when the lease has ended, to see if it was renewed.
    package func verdict(
        at now: Instant, _ refreshedGate: () -> ServingGate
    ) -> UnsentReplies.Verdict {
        if now < until { return .send }
        let gate = refreshedGate()
        // Another node may have been the primary in between, so these writes may be lost.
        guard gate.routing.primarySince == primarySince else { return .close }
        if gate.holdsLease { return .send }
        return gate.mustWait ? .awaitLease : .close
    }
}
