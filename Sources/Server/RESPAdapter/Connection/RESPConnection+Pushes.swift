// The way of pushes: from the connection's `PushBuffer` to the socket, between two replies.

import DataPath
import EmberCluster
import HostSystem
import Logging
import NIOCore
import RESPCodec
import Synchronization

/// The pushes that a client has not read, and whether they are too many.
struct UnreadPushes {
    /// An upper bound: replies may lie between them.
    private(set) var byteCount = 0
    /// Since when the client is above the soft limit.
    private var softSince: Instant?

    var isAboveSoftLimit: Bool { softSince != nil }

    mutating func add(_ count: Int) { byteCount += count }

    /// - Parameter waiting: Bytes of all output that has not left.
    /// - Returns: Whether the client has read pushes since the last call.
    mutating func shrink(to waiting: Int) -> Bool {
        exchange(&byteCount, with: min(byteCount, waiting)) > waiting
    }

    /// - Parameter isHeld: Whether the client cannot read, because its confirmation waits for other
    ///   nodes.
    /// - Returns: Whether the client has passed a limit of its own.
    mutating func exceeds(_ limits: PushLimits, isHeld: Bool, clock: () -> Instant) -> Bool {
        let since = softSince.take()
        guard !isHeld else { return byteCount > limits.ownLimit }
        guard limits.admits(byteCount) else { return true }
        let soft = limits.softBytes.load(ordering: .relaxed)
        guard soft > 0, byteCount >= soft else { return false }
        let now = clock()
        softSince = since ?? now
        let seconds = (since ?? now).duration(to: now).components.seconds
        return seconds > limits.softSeconds.load(ordering: .relaxed)
    }
}

/// A command that changes which pushes its client expects.
enum PushBoundary {
    case subscribe
    case unsubscribe
    case hello(RESPVersion)
}

/// The order of pushes and replies within one request.
///
/// The reply of `EXEC` has no room for pushes. So those that must not follow it go before it, or
/// are dropped if the client can read them on neither side.
struct PushOrder {
    /// As positions in the ``PushBuffer``.
    private var aheadEnd = 0
    private var droppedEnd = 0
    /// False once the client needs the reply of `EXEC` to understand further pushes.
    private var mayGoAhead = true
    /// The present command has composed pushes up to here, which `CLIENT REPLY` must not drop.
    private var composedEnd = 0

    /// A command of a transaction is a boundary, and so many bytes of pushes wait.
    mutating func cross(
        _ boundary: PushBoundary, behind byteCount: Int, version: RESPVersion, isSubscribed: Bool,
        isTracking: Bool
    ) {
        let goesAhead = mayGoAhead
        var mayFollow = true
        switch boundary {
        case .subscribe: mayGoAhead = false
        // In RESP2, a client without subscriptions would take a message for a reply.
        case .unsubscribe: mayFollow = version == .three || isSubscribed
        case .hello(version): return
        case .hello:
            mayFollow = false
            mayGoAhead = false
        }
        // An invalidation must not overtake a read of the transaction.
        if mayFollow, isTracking { return }
        if goesAhead { aheadEnd = byteCount } else if !mayFollow { droppedEnd = byteCount }
    }

    /// - Returns: The bytes of pushes that go before the reply, and those to drop after them.
    mutating func endTransaction() -> (ahead: Int, dropped: Int) {
        defer { self = PushOrder(composedEnd: composedEnd) }
        return (aheadEnd, max(0, droppedEnd - aheadEnd))
    }

    mutating func keepPushes(upTo end: Int) { composedEnd = end }

    /// A command has composed from `mark` on. Returns where its pushes end.
    mutating func startOfReply(since mark: Int) -> Int {
        max(mark, exchange(&composedEnd, with: 0))
    }
}

extension RESPConnection {
    /// Writes and flushes the pushes. Call it only between two batches.
    func flushPushes() {
        guard let context else { return }
        if outbound.hasHeldReplies { thread.held.removeSentReply() }
        // The client may have read everything since the last push.
        if unreadPushes.isAboveSoftLimit { limitUnreadPushes(context) }
        writePushes()
        endTurn()
        limitUnreadPushes(context)
    }

    /// Hands the pushes to NIO, or holds them behind held replies.
    @inline(never)
    func writePushes() {
        renewLoginIfStale()
        info.meter.advance(to: thread.gate.refreshedAt)
        takePushes { bytes in
            countOutput(bytes.readableBytes)
            outbound.hasHeldReplies ? hold(bytes, until: 0) : socket.write(bytes)
        }
    }

    fileprivate func takePushes(upTo byteLimit: Int = .max, _ write: (ByteBuffer) -> Void) {
        let batch = info.pushes.take(upTo: byteLimit)
        guard !inbound.isClosing else { return }
        guard !batch.hasOverflowed else { return cutOffReader(unread: batch.byteCount) }
        unreadPushes.add(batch.byteCount)
        batch.forEach(write)
    }

    private func limitUnreadPushes(_ context: ChannelHandlerContext) {
        guard self.context != nil, !inbound.isClosing else { return }
        let queued = socket.isQueueing ? unreadBytes(context) ?? 0 : 0
        let hasRead = unreadPushes.shrink(to: queued + outbound.heldByteCount)
        let unread = unreadPushes.byteCount
        let limits = server.pushLimits
        let isBehind = unread > server.settings.outputPauseBytes
        let total = isBehind ? server.memory.unreadBytes.load(ordering: .relaxed) : 0
        let totalLimit = server.settings.totalHeldInputLimit
        if unreadPushes.exceeds(limits, isHeld: outbound.isAnnouncing, clock: NodeClock.now)
            || total > totalLimit && !isProtected
        {
            cutOffReader(unread: unread)
        } else if total > totalLimit / 4, hasRead {
            // Publishers wait only for clients that are reading.
            limits.noteCongestion()
        }
    }

    /// Counts a closed connection that may have missed pushes, unless its client has ended it.
    /// Every connection passes here, so a new way to close one cannot be forgotten.
    func countDisconnection() {
        let expectsPushes = info.details.withLock {
            $0.subscriptions != SubscriptionCounts() || $0.tracking != nil || $0.isMonitor
        }
        guard expectsPushes else { return }
        let reason: DisconnectReason
        switch ending {
        case .byClient: return
        case .atBufferLimit: reason = .bufferLimit
        case nil where lastCommand == .quit: return
        case nil: reason = access.isRevoked ? .accessRevoked : .other
        }
        server.pushLimits.disconnections.withLock { $0[reason, default: 0] += 1 }
    }

    private func cutOffReader(unread: Int) {
        inbound.close()
        warnOfClose(
            "connection closed: the client is not reading its pub/sub or push messages",
            ["unread_bytes": unread])
        // A command of this connection may be running.
        thread.eventLoop.execute { [channel = info.channel] in channel.close(promise: nil) }
    }
}

extension Client {
    /// Puts the pushes before the reply of the present command, or before that of its `EXEC`.
    ///
    /// - Parameter byteCount: Nil for all that wait.
    func movePushes(
        _ byteCount: Int? = nil, before boundary: PushBoundary, into reply: inout ReplyWriter
    ) {
        guard !isInExec else {
            return connection.pushOrder.cross(
                boundary, behind: byteCount ?? connection.info.pushes.byteCount,
                version: options.version,
                isSubscribed: connection.subscriptions.isActive,
                isTracking: connection.info.details.withLock { $0.tracking != nil })
        }
        guard !connection.info.pushes.isEmpty else { return }
        connection.takePushes(upTo: byteCount ?? .max) {
            $0.withUnsafeReadableBytes { reply.raw($0) }
        }
        keepAsPushes(reply)
    }

    /// `EXEC` has written its reply from `mark` on.
    func movePushes(beforeExecAt mark: Int, in reply: inout ReplyWriter) {
        let (ahead, dropped) = connection.pushOrder.endTransaction()
        if ahead > 0 {
            let end = reply.count
            connection.takePushes(upTo: ahead) { $0.withUnsafeReadableBytes { reply.raw($0) } }
            reply.bringForward(from: end, to: mark)
            if options.replyMode != .on {
                connection.pushOrder.keepPushes(upTo: mark + reply.count - end)
            }
        }
        if dropped > 0 { connection.takePushes(upTo: dropped) { _ in } }
    }

    /// Keeps what the present command has composed so far from `CLIENT REPLY`.
    func keepAsPushes(_ reply: borrowing ReplyWriter) {
        if options.replyMode != .on, !isInExec {
            connection.pushOrder.keepPushes(upTo: reply.count)
        }
    }
}
