// The way of pushes: from the connection's `PushBuffer` to the socket, between two replies.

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

extension RESPConnection {
    /// Writes and flushes the pushes. Call it only between two batches.
    func flushPushes() {
        guard let context = state.pointee.context else { return }
        // The client may have read everything since the last push.
        if state.pointee.unreadPushes.softSince != nil { limitUnreadPushes(context) }
        writePushes(context)
        endTurn()
        limitUnreadPushes(context)
    }

    /// Hands the pushes to NIO, or holds them behind held replies.
    @inline(never)
    func writePushes(_ context: ChannelHandlerContext) {
        takePushes { bytes in
            countOutput(bytes.readableBytes)
            if state.pointee.heldReplies > 0 {
                writeOrHold(bytes, context)
            } else {
                socket.write(bytes)
            }
        }
    }

    /// Puts the pushes before the reply of the present command, which changes how the client reads
    /// them. Inside the reply of `EXEC` there is no place for them.
    func movePushes(into reply: inout ReplyWriter) {
        guard !info.pushes.isEmpty, !state.pointee.isInExec else { return }
        takePushes { bytes in bytes.withUnsafeReadableBytes { reply.raw($0) } }
        keepAsPushes(reply)
    }

    /// Keeps what the present command has composed so far from `CLIENT REPLY`.
    func keepAsPushes(_ reply: borrowing ReplyWriter) {
        guard state.pointee.options.replyMode != .on, !state.pointee.isInExec else { return }
        state.pointee.pushEnd = reply.count
    }

    private func takePushes(_ write: (ByteBuffer) -> Void) {
        let batch = info.pushes.take()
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
        guard limits.admits(unread), total <= totalLimit || isProtected else {
            return cutOffReader(unread: unread)
        }
        // Publishers wait only for clients that are reading.
        if total > totalLimit / 4, unread < before.byteCount { limits.noteCongestion() }
        let soft = limits.softBytes.load(ordering: .relaxed)
        guard soft > 0, unread >= soft else { return }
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
