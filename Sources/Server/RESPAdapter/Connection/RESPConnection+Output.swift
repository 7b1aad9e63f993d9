// The way of replies: from the I/O thread's memory to the socket. Replies that depend on effects
// which are not safe yet are held before they reach NIO (DESIGN D6). Later replies of the same
// connection wait behind them, whatever they depend on, so the order is kept.

import ClusterService
import DataPath
import EmberCluster
import HostSystem
import Logging
import NIOCore
import RESPCodec
import Synchronization

extension RESPConnection {
    /// Unexecuted input that is kept before the socket is not read any more.
    private static let waitingInputLimit = 64 << 10

    /// Whether the client has room for more replies. Held replies take room, too.
    @inline(__always)
    func canWrite(_ context: ChannelHandlerContext) -> Bool {
        context.channel.isWritable
            && state.pointee.heldReplyBytes <= server.settings.outputPauseBytes
    }

    /// Hands what is composed to NIO, or holds it.
    @inline(__always)
    func write(_ context: ChannelHandlerContext) {
        let count = thread.state.pointee.reply.count
        guard count > 0 else { return }
        countOutput(count)
        let output = thread.takeOutput(context.channel.allocator)
        let effects = server.serving.effects
        guard effects.safeOffset == EffectProgress.unlimited, state.pointee.heldReplies == 0
        else { return writeOrHold(output, context) }
        if thread.state.pointee.dependsOnKeys {
            noteDependencies(through: effects.writtenOffset)
            if thread.state.pointee.acknowledgesWrite {
                state.pointee.unsent.acknowledgesWrite = true
            }
            thread.state.pointee.dependsOnKeys = false
        }
        socket.write(output)
    }

    @inline(__always)
    private func noteDependencies(through offset: UInt64) {
        state.pointee.unsent.offset = offset
        if state.pointee.unsent.lease == nil {
            state.pointee.unsent.lease = thread.state.pointee.replyLease
        }
    }

    /// Sends the written replies, if the kernel has their writes and this node has held the lease
    /// since it composed them. The clock is read again for that, because the process may have been
    /// stopped in between. Only ``lendSocket(after:)`` is another way out.
    ///
    /// - Returns: False if the connection was closed.
    @inline(__always) @discardableResult
    func release(_ context: ChannelHandlerContext) -> Bool {
        if state.pointee.announcement != .done, awaitsAnnouncement() { return true }
        let mayLeave = state.pointee.unsent.release(
            after: server.serving.effects, isCommitted: server.persistence?.commit() != false,
            clock: NodeClock.now, refreshedGate: refreshedGate)
        guard mayLeave else {
            closeWithoutReply(context)
            return false
        }
        socket.flush()
        return true
    }

    /// Call it only between two batches.
    func refreshedGate() -> ServingGate {
        thread.state.pointee.refresh(server, at: 0)
        return thread.state.pointee.gate
    }

    /// Replies that depend on no key leave at once, so that `PING` is answered while replicas are
    /// slow.
    @inline(never)
    func writeOrHold(_ output: ByteBuffer, _ context: ChannelHandlerContext) {
        defer { thread.state.pointee.dependsOnKeys = false }
        guard thread.state.pointee.dependsOnKeys || state.pointee.heldReplies > 0 else {
            return socket.write(output)
        }
        countHeldReply(1, bytes: output.readableBytes)
        thread.held.hold(output, of: self)
        // The end of the turn checks which replies may leave.
        thread.flushLater(self, on: context.eventLoop)
    }

    private func countHeldReply(_ count: Int, bytes: Int) {
        state.pointee.heldReplies += count
        state.pointee.heldReplyBytes += bytes
        server.heldBytes.wrappingAdd(bytes, ordering: .relaxed)
        server.serving.effects.noteWaiting(count)
        precondition(
            state.pointee.heldReplies >= 0 && state.pointee.heldReplyBytes >= 0,
            "\(state.pointee.heldReplies) held replies of \(state.pointee.heldReplyBytes) bytes")
    }

    /// Lets another thread send the only held reply, after the checks of ``release(_:)`` that need
    /// this one.
    ///
    /// - Parameter offset: Of the last effect that the reply depends on.
    /// - Returns: A descriptor for the caller to close; nil if this thread has to send the reply.
    func lendSocket(after offset: UInt64) -> NIOBSDSocket.Handle? {
        guard state.pointee.phase == .serving, state.pointee.announcement == .done,
            state.pointee.heldReplyBytes <= server.settings.outputPauseBytes,
            !state.pointee.isOutputFull, !state.pointee.isBehind
        else { return nil }
        server.serving.effects.send(through: offset)
        return server.persistence?.commit() == false ? nil : socket.lend()
    }

    /// The effects that the replies depend on are safe.
    ///
    /// - Parameter sentCount: Bytes that another thread has sent.
    func writeHeld(_ output: ByteBuffer, from sentCount: Int = 0, isOfWrite: Bool) {
        countHeldReply(-1, bytes: -output.readableBytes)
        guard let context = state.pointee.context else { return }
        if sentCount < output.readableBytes {
            var rest = output
            rest.moveReaderIndex(forwardBy: sentCount)
            noteDependencies(through: server.serving.effects.writtenOffset)
            if isOfWrite { state.pointee.unsent.acknowledgesWrite = true }
            socket.write(rest)
        }
        thread.flushLater(self, on: context.eventLoop)
    }

    /// The replies must not leave. An error would be wrong too: the write may have happened.
    func closeWithoutReply(_ output: ByteBuffer) {
        countHeldReply(-1, bytes: -output.readableBytes)
        if let context = state.pointee.context { closeWithoutReply(context) }
    }

    @inline(never)
    func closeWithoutReply(_ context: ChannelHandlerContext) {
        state.pointee.phase = .closing
        server.logger.notice(
            "connection closed without a reply: the lease ended, or the write is not kept",
            metadata: ["client": "\(info.address)"])
        context.close(promise: nil)
    }

    /// Closes, pauses or resumes the connection after the replies of a batch are flushed.
    @inline(__always)
    func finishBatch(_ context: ChannelHandlerContext) {
        let isWritable = canWrite(context)
        if isWritable, !state.pointee.isReadingPaused, state.pointee.phase == .serving {
            state.pointee.isIdle = true
            return countUnread(0)
        }
        finishUnusualBatch(context, isWritable: isWritable)
    }

    @inline(never)
    private func finishUnusualBatch(_ context: ChannelHandlerContext, isWritable: Bool) {
        if state.pointee.phase == .closing {
            // The last held reply calls this again.
            return state.pointee.heldReplies == 0 ? closeWhenWritten(context) : ()
        }
        if isWritable { countUnread(0) } else if isOutputTooLarge(context) { return }
        state.pointee.isOutputFull = !isWritable
        let pauses = !mayReadAhead() || !isWritable && !mayHoldMore(context)
        // Behind bytes that are not read, the end of the connection may never arrive.
        if blockedWaiter != nil, !mayReadAhead() { return cutOffBlocked(context) }
        guard pauses != state.pointee.isReadingPaused else { return }
        state.pointee.isReadingPaused = pauses
        try? context.channel.syncOptions?.setOption(.autoRead, value: !pauses)
    }

    /// Whether requests are read while earlier ones wait. A wait that the client has asked for may
    /// never end, and only reading shows that the client has closed its socket.
    private func mayReadAhead() -> Bool {
        let held = state.pointee.backlog.readableBytes
        if state.pointee.phase == .serving { return true }
        guard state.pointee.access.login != nil else { return false }
        if held <= Self.waitingInputLimit { return true }
        guard state.pointee.phase == .waiting else { return false }
        countHeldInput(held)
        return held < server.settings.heldInputLimit && !isTotalUsedUp
    }

    /// Closes the connection if too many replies wait for this client, or for all clients.
    func isOutputTooLarge(_ context: ChannelHandlerContext) -> Bool {
        guard let options = context.channel.syncOptions,
            let unread = try? options.getOption(.bufferedWritableBytes)
        else { return false }
        let waiting = unread + state.pointee.heldReplyBytes
        let isNew = state.pointee.unreadOutput.bytes == 0
        countUnread(waiting > server.uncountedReplyBytes ? waiting : 0)
        let own = state.pointee.unreadOutput.bytes
        let others = server.unreadBytes.load(ordering: .relaxed) - own
        var limit = server.settings.outputByteLimit
        if isNew, own > 0, others > 0, !isProtected {
            limit = min(limit, server.settings.totalHeldInputLimit - others)
        }
        guard waiting > limit else { return false }
        countUnread(0)
        state.pointee.phase = .closing
        server.logger.warning(
            "connection closed: more replies wait for the client than one may have",
            metadata: [
                "client": "\(info.address)", "name": "\(info.details.withLock { $0.name })",
                "waiting_bytes": .stringConvertible(waiting),
                "limit_bytes": .stringConvertible(limit),
            ])
        context.close(promise: nil)
        return true
    }

    /// Updates this connection's part of the server's total.
    @inline(__always)
    func countUnread(_ count: Int) {
        state.pointee.unreadOutput.update(to: count, in: server.unreadBytes)
    }

    private func closeWhenWritten(_ context: ChannelHandlerContext) {
        guard release(context) else { return }
        let channel = context.channel
        let written = context.eventLoop.makePromise(of: Void.self)
        written.futureResult.whenComplete { _ in channel.close(promise: nil) }
        context.writeAndFlush(Self.wrapOutboundOut(ByteBuffer()), promise: written)
    }
}

extension ServerContext {
    /// Unread replies of one client up to this size are not in ``unreadBytes``. A pipeline of small
    /// replies stops below it.
    fileprivate var uncountedReplyBytes: Int { 4 * settings.outputPauseBytes }

    /// The largest reply that ``RESPConnection/isOutputTooLarge(_:)`` would let wait now.
    var spareReplyBytes: Int {
        let unread = unreadBytes.load(ordering: .relaxed)
        let shared = unread > 0 ? settings.totalHeldInputLimit - unread : .max
        return min(settings.outputByteLimit, max(uncountedReplyBytes, shared))
    }
}
