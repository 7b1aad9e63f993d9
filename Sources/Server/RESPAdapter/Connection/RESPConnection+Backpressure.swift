// Some clients write all requests before they read a reply, as redis-py does with a pipeline. Their
// replies fill the buffers of both sides. If the server then stopped reading, both sides would wait
// for ever. So the server keeps further requests in memory, up to a limit per client and a total
// limit. In most pipelines the requests are smaller than the replies. Above the limit the server
// stops reading the socket. If the client still does not read, and the memory is needed, the server
// closes the connection and writes a log line.

import EmberCluster
import HostSystem
import Logging
import NIOCore
import RESPCodec
import Synchronization

extension RESPConnection {
    /// How often a client that does not read is checked.
    private static let checkInterval = Duration.seconds(1)
    /// A request up to this size is always read.
    private static let smallRequestLimit = 256 << 10

    /// Whether the server accepts more requests from a client that does not read. A timer checks
    /// the client until it reads.
    func mayHoldMore(_ context: ChannelHandlerContext) -> Bool {
        let held = state.pointee.backlog.readableBytes
        countHeldInput(held)
        let mayHold = held < server.settings.heldInputLimit && !isTotalUsedUp
        if !mayHold || held > 0 || state.pointee.unreadOutput.bytes > 0 { watch(context) }
        return mayHold
    }

    var isTotalUsedUp: Bool {
        server.heldBytes.load(ordering: .relaxed) >= server.settings.totalHeldInputLimit
    }

    /// See ``PushBuffer/isProtected``.
    var isProtected: Bool { info.pushes.isProtected }

    /// Whether this client's unread replies take room that those of others may soon need.
    private var crowdsOutReplies: Bool {
        state.pointee.unreadOutput.bytes > 0
            && server.unreadBytes.load(ordering: .relaxed) > server.settings.totalHeldInputLimit / 2
    }

    /// Updates this connection's part of the server's total.
    func countHeldInput(_ count: Int) {
        state.pointee.heldInput.update(to: count, in: server.heldBytes)
    }

    /// Refuses a large request that has not arrived whole, if those of other clients take too much.
    func limitIncomplete(_ byteCount: Int, _ context: ChannelHandlerContext) {
        let own = byteCount > Self.smallRequestLimit ? byteCount : 0
        state.pointee.incompleteInput.update(to: own, in: server.incompleteBytes)
        guard own > 0,
            server.incompleteBytes.load(ordering: .relaxed) - own
                > server.settings.totalHeldInputLimit, !isProtected
        else { return }
        thread.state.pointee.reply.error(
            "ERR large requests of other clients use up --client-buffers-mb; try again")
        write(context)
        state.pointee.incompleteInput.update(to: 0, in: server.incompleteBytes)
        state.pointee.backlog = ByteBuffer()
        state.pointee.phase = .closing
    }

    private func watch(_ context: ChannelHandlerContext) {
        guard state.pointee.stall == nil else { return }
        state.pointee.stall = currentStall(context)
        checkLater(context)
    }

    private func currentStall(_ context: ChannelHandlerContext) -> ConnectionState.Stall {
        ConnectionState.Stall(
            unreadBytes: unreadBytes(context), heldBytes: state.pointee.heldInput.bytes,
            since: NodeClock.now())
    }

    private func checkLater(_ context: ChannelHandlerContext) {
        let interval = min(Self.checkInterval, server.settings.stallLimit / 4)
        let delay = TimeAmount.nanoseconds(interval.wholeNanoseconds)
        context.eventLoop.assumeIsolated().scheduleTask(in: delay) { self.checkBlockedClient() }
    }

    /// Reads the socket again if other clients have made room. Closes the connection if the client
    /// has not got further for too long and its memory is needed. A client whose replies are held
    /// here has nothing to read.
    private func checkBlockedClient() {
        guard let context = state.pointee.context, state.pointee.isOutputFull,
            let last = state.pointee.stall
        else {
            state.pointee.stall = nil
            return
        }
        let wasPaused = state.pointee.isReadingPaused
        if state.pointee.phase != .closing { finishBatch(context) }
        let isPaused = state.pointee.isReadingPaused
        let current = currentStall(context)
        let isAtOwnLimit = current.heldBytes >= server.settings.heldInputLimit
        if current.unreadBytes != last.unreadBytes || current.heldBytes != last.heldBytes
            || isPaused != wasPaused
        {
            state.pointee.stall = current
        } else if isProtected ? isAtOwnLimit : isPaused || isTotalUsedUp || crowdsOutReplies,
            state.pointee.heldReplies == 0,
            last.since.duration(to: current.since) >= server.settings.stallLimit
        {
            return cutOff(context, unread: current.unreadBytes)
        }
        checkLater(context)
    }

    private func unreadBytes(_ context: ChannelHandlerContext) -> Int {
        (try? context.channel.syncOptions?.getOption(.bufferedWritableBytes)) ?? 0
    }

    func cutOffBlocked(_ context: ChannelHandlerContext) {
        server.logger.warning(
            "connection closed: too many requests wait behind a blocked command",
            metadata: [
                "client": "\(info.address)", "name": "\(info.details.withLock { $0.name })",
                "held_request_bytes": .stringConvertible(state.pointee.backlog.readableBytes),
            ])
        context.close(promise: nil)
    }

    private func cutOff(_ context: ChannelHandlerContext, unread: Int) {
        server.logger.warning(
            "connection closed: the client sends requests and does not read the replies",
            metadata: [
                "client": "\(info.address)", "name": "\(info.details.withLock { $0.name })",
                "unread_bytes": .stringConvertible(unread),
                "held_request_bytes": .stringConvertible(state.pointee.heldInput.bytes),
            ])
        context.close(promise: nil)
    }
}
