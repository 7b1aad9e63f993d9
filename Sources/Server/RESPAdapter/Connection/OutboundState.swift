import DataPath
import EmberCluster

/// The replies of one connection that are composed and have not left, and what they wait for.
///
/// A reply is *held* in the I/O thread until its effects are safe, and *unsent* from the write to
/// the socket until the flush.
struct OutboundState {
    /// Whether the other nodes know the subscriptions that the replies confirm. No reply leaves
    /// before that, so a `PUBLISH` that follows a confirmation arrives from any node.
    ///
    ///     done → due       a command has subscribed
    ///     due → awaited    the replies are about to leave; later requests wait too
    ///     awaited → done   the nodes know, or the time is over
    private enum Announcement {
        case done
        case due
        /// - since: Distinguishes this wait from an earlier one.
        /// - hasYielded: Whether the connection has stopped its requests for this wait.
        case awaited(since: Instant, hasYielded: Bool)
    }

    /// What a flush does first while ``isAnnouncing``.
    enum AnnouncementStep {
        case announce, wait, flush
    }

    private var announcement = Announcement.done
    private var unsent = UnsentReplies()
    private var heldCount = 0
    private(set) var heldByteCount = 0
    /// The highest offset that a held reply waits for; 0 if none is held.
    private(set) var heldOffset: UInt64 = 0
    /// When this node became primary, as of the first held reply; nil if none is held.
    private(set) var heldSince: Revision?
    /// Whether the unsent replies wait for a new lease. ``WaitQueues`` has the connection then.
    var awaitsLease = false
    /// The lease of the client's last write, for `WAIT`; nil before its first one.
    private(set) var writeLease: ReplyLease?

    var hasHeldReplies: Bool { heldCount > 0 }
    var holdsOneReply: Bool { heldCount == 1 }
    var isAnnouncing: Bool { if case .done = announcement { false } else { true } }
    /// Whether no reply waits for the lease, the disk, replicas or other nodes.
    var isIdle: Bool { !hasHeldReplies && unsent.lease == nil && !isAnnouncing }

    // MARK: Replies

    mutating func acknowledgeWrite(under lease: ReplyLease?) { writeLease = lease }

    /// The reply has to wait for ``heldOffset`` afterwards, so that it overtakes no earlier one.
    mutating func hold(byteCount: Int, until offset: UInt64, primarySince: Revision) {
        heldCount += 1
        heldByteCount += byteCount
        heldOffset = max(heldOffset, offset)
        heldSince = heldSince ?? primarySince
    }

    mutating func endHold(byteCount: Int) {
        heldCount -= 1
        heldByteCount -= byteCount
        precondition(
            heldCount >= 0 && heldByteCount >= 0, "\(heldCount) replies of \(heldByteCount) bytes")
        guard heldCount == 0 else { return }
        heldOffset = 0
        heldSince = nil
    }

    /// Replies that depend on the effects up to `offset` are written. The first lease counts.
    @inline(__always)
    mutating func write(through offset: UInt64, under lease: ReplyLease?, isOfWrite: Bool) {
        unsent.offset = max(unsent.offset, offset)
        if unsent.lease == nil { unsent.lease = lease }
        if isOfWrite { unsent.acknowledgesWrite = true }
    }

    /// The caller checks these replies, and flushes them or closes the connection.
    @inline(__always)
    mutating func takeUnsent() -> UnsentReplies {
        let taken = unsent
        unsent.lease = nil
        unsent.offset = 0
        unsent.acknowledgesWrite = false
        return taken
    }

    /// Whether replies are held, or wait for a lease.
    var hasWaitingReplies: Bool { hasHeldReplies || awaitsLease }

    /// The replies of ``takeUnsent()`` stay where they are. Later ones wait behind them.
    mutating func keep(_ replies: UnsentReplies) { unsent = replies }

    // MARK: Announcements

    mutating func confirmSubscription() { announcement = .due }

    /// A connection that closes waits for no announcement.
    mutating func nextAnnouncementStep(isClosing: Bool) -> AnnouncementStep {
        if isClosing { announcement = .done }
        return switch announcement {
        case .done: .flush
        case .due: .announce
        case .awaited: .wait
        }
    }

    /// - Parameter start: Nil if the other nodes know the subscriptions already.
    mutating func awaitAnnouncement(since start: Instant?, hasYielded: Bool) {
        announcement = start.map { .awaited(since: $0, hasYielded: hasYielded) } ?? .done
    }

    /// - Returns: Whether the connection has yielded for this wait; nil if the wait is over.
    mutating func endAnnouncement(since start: Instant) -> Bool? {
        guard case .awaited(start, let hasYielded) = announcement else { return nil }
        announcement = .done
        return hasYielded
    }
}
