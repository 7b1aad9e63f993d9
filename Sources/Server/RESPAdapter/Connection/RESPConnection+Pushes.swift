// The way of pushes: from the connection's `PushBuffer` to the socket, between two replies.

import ClusterService
import EmberCluster
import HostSystem
import Logging
import NIOCore
import RESPCodec
import Synchronization

/// The pushes that a client has not read.
struct UnreadPushes {
    /// An upper bound: replies may lie between them.
    var byteCount = 0
    /// Since when the client is above the soft limit.
    var softSince: Instant?
}

/// A command that changes which pushes its client expects.
enum PushBoundary {
    case subscribe
    case unsubscribe
    case hello(RESPVersion)
}

/// The pushes that must not follow the reply of `EXEC`, as positions in the ``PushBuffer``. There
/// is no position for them inside that reply.
struct TransactionPushes {
    /// The pushes up to here go before the reply.
    var aheadEnd = 0
    /// Those from there up to here are dropped: the client can read them on neither side.
    var droppedEnd = 0
    /// False once the client needs the reply to understand further pushes.
    var mayGoAhead = true
}

extension RESPConnection {
    /// Writes and flushes the pushes. Call it only between two batches.
    func flushPushes() {
        guard let context = state.pointee.context else { return }
        if state.pointee.heldReplies > 0 { thread.held.removeSentReply() }
        // The client may have read everything since the last push.
        if state.pointee.unreadPushes.softSince != nil { limitUnreadPushes(context) }
        writePushes(context)
        endTurn()
        limitUnreadPushes(context)
    }

    /// Hands the pushes to NIO, or holds them behind held replies.
    @inline(never)
    func writePushes(_ context: ChannelHandlerContext) {
        // A push may overtake the notice of a change of users.
        if state.pointee.access.generation != server.access.gate.generation { renewLogin() }
        takePushes { bytes in
            countOutput(bytes.readableBytes)
            if state.pointee.heldReplies > 0 {
                writeOrHold(bytes, context)
            } else {
                socket.write(bytes)
            }
        }
    }

    /// Puts the pushes before the reply of the present command, or before that of its `EXEC`.
    ///
    /// - Parameter byteCount: Nil for all that wait.
    func movePushes(
        _ byteCount: Int? = nil, before boundary: PushBoundary, into reply: inout ReplyWriter
    ) {
        guard !state.pointee.isInExec else {
            return insertPushes(byteCount ?? info.pushes.byteCount, before: boundary)
        }
        guard !info.pushes.isEmpty else { return }
        takePushes(upTo: byteCount ?? .max) { $0.withUnsafeReadableBytes { reply.raw($0) } }
        keepAsPushes(reply)
    }

    private func insertPushes(_ byteCount: Int, before boundary: PushBoundary) {
        let (version, mayGoAhead) = (
            state.pointee.options.version, state.pointee.execPushes.mayGoAhead
        )
        var mayFollow = true
        switch boundary {
        case .subscribe: state.pointee.execPushes.mayGoAhead = false
        // In RESP2, a client without subscriptions would take a message for a reply.
        case .unsubscribe: mayFollow = version == .three || state.pointee.isSubscribed
        case .hello(version): return
        case .hello: (mayFollow, state.pointee.execPushes.mayGoAhead) = (false, false)
        }
        // An invalidation must not overtake a read of the transaction.
        if mayFollow, info.details.withLock({ $0.tracking != nil }) { return }
        if mayGoAhead {
            state.pointee.execPushes.aheadEnd = byteCount
        } else if !mayFollow {
            state.pointee.execPushes.droppedEnd = byteCount
        }
    }

    /// `EXEC` has written its reply from `mark` on.
    func movePushes(beforeExecAt mark: Int, in reply: inout ReplyWriter) {
        let pushes = exchange(&state.pointee.execPushes, with: TransactionPushes())
        if pushes.aheadEnd > 0 {
            let end = reply.count
            takePushes(upTo: pushes.aheadEnd) { $0.withUnsafeReadableBytes { reply.raw($0) } }
            reply.bringForward(from: end, to: mark)
            if state.pointee.options.replyMode != .on {
                state.pointee.pushEnd = mark + reply.count - end
            }
        }
        if pushes.droppedEnd > pushes.aheadEnd {
            takePushes(upTo: pushes.droppedEnd - pushes.aheadEnd) { _ in }
        }
    }

    /// Keeps what the present command has composed so far from `CLIENT REPLY`.
    func keepAsPushes(_ reply: borrowing ReplyWriter) {
        guard state.pointee.options.replyMode != .on, !state.pointee.isInExec else { return }
        state.pointee.pushEnd = reply.count
    }

    private func takePushes(upTo byteLimit: Int = .max, _ write: (ByteBuffer) -> Void) {
        let batch = info.pushes.take(upTo: byteLimit)
        guard state.pointee.phase != .closing else { return }
        guard !batch.hasOverflowed else { return cutOffReader(unread: batch.byteCount) }
        state.pointee.unreadPushes.byteCount += batch.byteCount
        batch.forEach(write)
    }

    private func limitUnreadPushes(_ context: ChannelHandlerContext) {
        guard state.pointee.context != nil, state.pointee.phase != .closing else { return }
        let queued =
            socket.isQueueing
            ? (try? context.channel.syncOptions?.getOption(.bufferedWritableBytes)) ?? 0 : 0
        let before = state.pointee.unreadPushes
        let unread = min(before.byteCount, queued + state.pointee.heldReplyBytes)
        state.pointee.unreadPushes = UnreadPushes(byteCount: unread)
        guard unread > 0 else { return }
        let limits = server.pushLimits
        let isBehind = unread > server.settings.outputPauseBytes
        let total = isBehind ? server.unreadBytes.load(ordering: .relaxed) : 0
        let totalLimit = server.settings.totalHeldInputLimit
        // The client cannot read while its confirmation waits for other nodes.
        let isHeld = state.pointee.announcement != .done
        guard isHeld ? unread <= limits.ownLimit : limits.admits(unread),
            total <= totalLimit || isProtected
        else { return cutOffReader(unread: unread) }
        // Publishers wait only for clients that are reading.
        if total > totalLimit / 4, unread < before.byteCount { limits.noteCongestion() }
        let soft = limits.softBytes.load(ordering: .relaxed)
        guard soft > 0, unread >= soft, !isHeld else { return }
        let now = NodeClock.now()
        let since = before.softSince ?? now
        state.pointee.unreadPushes.softSince = since
        let seconds = since.duration(to: now).components.seconds
        if seconds > limits.softSeconds.load(ordering: .relaxed) { cutOffReader(unread: unread) }
    }

    private func cutOffReader(unread: Int) {
        state.pointee.phase = .closing
        server.pushLimits.disconnections.wrappingAdd(1, ordering: .relaxed)
        server.logger.warning(
            "connection closed: the client does not read its messages",
            metadata: [
                "client": "\(info.address)", "name": "\(info.details.withLock { $0.name })",
                "unread_bytes": .stringConvertible(unread),
            ])
        // A command of this connection may be running.
        thread.eventLoop.execute { [channel = info.channel] in channel.close(promise: nil) }
    }
}
