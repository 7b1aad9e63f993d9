import ClusterEngine
@_spi(Mutants) package import EmberCluster

/// Replies that wait until the effects they depend on are safe (DESIGN D6).
///
/// One value holds the replies of all connections of an I/O thread, in the order in which they were
/// composed. Effects have ascending offsets, so the first reply is always the first that may leave.
///
/// A reply leaves when its offset is safe and this node holds the lease. It is never replaced by an
/// error: a client that repeats an `INCR` after an error would count twice. So when a reply cannot
/// leave, its connection is closed.
package struct HeldReplies<Reply> {
    /// What the I/O thread does with the first reply.
    package enum Step {
        /// Write this reply now.
        case write(Reply)
        /// Close the connection of this reply. The reply must not leave.
        case close(Reply)
        /// Nothing may leave now.
        case wait
    }

    private struct Entry {
        let reply: Reply
        let offset: UInt64
        /// Whether it acknowledges a write.
        let isOfWrite: Bool
        /// When this node became primary, as of the execution.
        let primarySince: Revision
    }

    /// How long replies wait for a lost lease. Lower: clients lose their connection when a lease is
    /// renewed late. Higher: clients of a primary that is cut off wait longer.
    package static var leaselessLimit: Duration { .seconds(2) }

    /// Entries before `first` are gone.
    private var entries: [Entry?] = []
    private var first = 0
    /// The last time at which the lease was known to be valid, or the first reply was held.
    private var leaseSeenAt = Instant.zero

    package init() {}

    package var isEmpty: Bool { first == entries.count }

    /// Adds a reply behind all others.
    ///
    /// - Parameters:
    ///   - offset: Of the last effect that the reply depends on.
    ///   - isOfWrite: Whether it acknowledges a write.
    ///   - primarySince: ``RoutingSnapshot/primarySince`` when the first command of the reply was
    ///     executed.
    package mutating func hold(
        _ reply: Reply, until offset: UInt64, isOfWrite: Bool = true, primarySince: Revision,
        at now: Instant
    ) {
        if isEmpty { leaseSeenAt = now }
        entries.append(
            Entry(reply: reply, offset: offset, isOfWrite: isOfWrite, primarySince: primarySince))
    }

    /// Returns the next step for the first reply. The caller repeats this until the answer is
    /// ``Step/wait``.
    ///
    /// - Parameters:
    ///   - safeOffset: Effects up to this offset are safe.
    ///   - abandonedAfter: Replies to writes with later effects must not leave.
    ///   - handedOverOffset: Replies up to this offset need no lease.
    ///   - stalledReadOffset: Set while the disk takes nothing. Replies to reads up to this offset
    ///     leave then, and replies to writes that are not safe never do.
    ///   - gate: Brought up to date after `safeOffset` was read.
    package mutating func next(
        safeOffset: UInt64, abandonedAfter: UInt64 = .max, handedOverOffset: UInt64 = 0,
        stalledReadOffset: UInt64? = nil, _ gate: ServingGate
    ) -> Step {
        guard first < entries.count, let entry = entries[first] else { return .wait }
        // Another node may have been primary in between, without this effect.
        guard entry.primarySince == gate.routing.primarySince else {
            return .close(removeFirst().reply)
        }
        var holdsLease = gate.holdsLease
        if Mutant.replyWithoutLease.isPlanted { holdsLease = true }
        if holdsLease {
            leaseSeenAt = gate.refreshedAt
        } else if handedOverOffset == 0 || entry.offset > min(handedOverOffset, safeOffset) {
            let end = leaseSeenAt.advanced(by: Self.leaselessLimit)
            return gate.refreshedAt < end ? .wait : .close(removeFirst().reply)
        }
        if entry.isOfWrite, entry.offset > abandonedAfter { return .close(removeFirst().reply) }
        if entry.offset <= safeOffset { return .write(removeFirst().reply) }
        guard let stalledReadOffset else { return .wait }
        if entry.isOfWrite { return .close(removeFirst().reply) }
        return entry.offset <= stalledReadOffset ? .write(removeFirst().reply) : .wait
    }

    /// Gives up all replies, in order: the process ends.
    package mutating func removeAll() -> [Reply] {
        defer { (entries, first) = ([], 0) }
        return entries[first...].compactMap { $0?.reply }
    }

    private mutating func removeFirst() -> Entry {
        guard let entry = entries[first].take() else {
            preconditionFailure("reply \(first) of \(entries.count) was removed before")
        }
        first += 1
        if first == entries.count {
            entries.removeAll(keepingCapacity: entries.count <= 1_024)
            first = 0
        } else if first >= 1_024, 2 * first >= entries.count {
            entries.removeFirst(first)
            first = 0
        }
        return entry
    }
}
