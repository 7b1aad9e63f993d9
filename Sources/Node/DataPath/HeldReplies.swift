public import EmberCluster

/// Replies that wait until the writes they depend on are replicated and persisted as configured
/// (see "Replicas and failover" in ShardReplication/DESIGN.md).
///
/// One value holds the replies of all connections of an I/O thread, in the order of their offsets,
/// so the first reply is always the first that may leave. Replies with equal offsets keep their
/// order. To keep the order of a connection, its replies must not have descending offsets.
///
/// A reply leaves when its offset is safe and this node holds the lease. It is never replaced by an
/// error: a client that repeats an `INCR` after an error would count twice. So when a reply cannot
/// leave, its connection is closed.
///
/// It is inlinable, because unspecialized it takes a third of the instructions of a durable write.
@usableFromInline
package struct HeldReplies<Reply> {
    /// What the I/O thread does with the first reply.
    @usableFromInline
    package enum Step {
        /// Write this reply now.
        case write(Reply)
        /// Close the connection of this reply. The reply must not leave.
        case close(Reply)
        /// Nothing may leave now.
        case wait
    }

    @usableFromInline
    typealias Entry = (reply: Reply, condition: ReplyCondition)

    /// How long held replies wait for a lost lease to return. Lower: clients lose their connection
    /// after a short network outage. Higher: clients of a primary that is cut off wait longer.
    package static var leaselessLimit: Duration { .seconds(2) }

    /// A queue whose entries before `start` are removed. It is not a `Deque`, which other modules
    /// would get unspecialized, at 300 instructions for each event loop iteration.
    @usableFromInline var entries: [Entry?] = []
    @usableFromInline var start = 0
    @usableFromInline var lease = LeaseWatch()

    package init() {}

    @inlinable
    package var isEmpty: Bool { start == entries.count }

    /// The reply that leaves next.
    @inlinable
    package var first: (reply: Reply, condition: ReplyCondition)? { isEmpty ? nil : entries[start] }

    /// The waiting reply if there is exactly one; otherwise nil.
    @inlinable
    package var only: (reply: Reply, condition: ReplyCondition)? {
        entries.count == start + 1 ? first : nil
    }

    /// Adds a reply behind all that wait for no later offset.
    ///
    /// - Parameters:
    ///   - offset: The offset of the last effect that the reply depends on.
    ///   - primarySince: ``RoutingSnapshot/primarySince`` when the first command of the reply was
    ///     executed.
    @inlinable
    package mutating func hold(
        _ reply: Reply, until offset: UInt64, primarySince: Revision, at now: Instant
    ) {
        if isEmpty { lease.seenAt = now }
        let condition = ReplyCondition(offset: offset, primarySince: primarySince)
        // Most replies depend on the latest writes.
        var position = entries.count
        while position > start, entries[position - 1]?.condition.offset ?? 0 > offset {
            position -= 1
        }
        entries.insert((reply, condition), at: position)
    }

    /// Returns the next step for the first reply. The caller repeats this until the answer is
    /// ``Step/wait``.
    ///
    /// - Parameter gate: Brought up to date after `marks` were read.
    @inlinable
    package mutating func next(_ marks: ReleaseMarks, _ gate: ServingGate) -> Step {
        guard start < entries.count, let condition = entries[start]?.condition else { return .wait }
        switch lease.verdict(on: condition, marks, gate) {
        case .write: return .write(removeFirst())
        case .close: return .close(removeFirst())
        case .awaitEffects, .awaitLease: return .wait
        }
    }

    /// Removes and returns all replies, in order, when the process ends.
    package mutating func removeAll() -> [Reply] {
        defer {
            entries = []
            start = 0
        }
        return entries[start...].compactMap { $0?.reply }
    }

    /// Removes the first reply, whatever it waits for. There must be one.
    @inlinable
    package mutating func removeFirst() -> Reply {
        guard let entry = entries[start].take() else {
            preconditionFailure("reply \(start) of \(entries.count) was removed before")
        }
        start += 1
        if start == entries.count {
            entries.removeAll(keepingCapacity: entries.count <= 1_024)
            start = 0
        } else if start >= 1_024, 2 * start >= entries.count {
            entries.removeFirst(start)
            start = 0
        }
        return entry.reply
    }
}

/// Ends the wait of held replies for a lease that does not return.
@usableFromInline
struct LeaseWatch {
    /// The last time at which the lease was known to be valid, or the first reply was held.
    @usableFromInline var seenAt = Instant.zero

    @usableFromInline
    mutating func verdict(
        on condition: ReplyCondition, _ marks: ReleaseMarks, _ gate: ServingGate
    ) -> ReplyCondition.Verdict {
        if gate.holdsLease { seenAt = gate.refreshedAt }
        let verdict = condition.verdict(marks, gate)
        guard verdict == .awaitLease, !gate.mustWait else { return verdict }
        let end = seenAt.advanced(by: HeldReplies<Never>.leaselessLimit)
        return gate.refreshedAt < end ? .awaitLease : .close
    }
}
