// The way of replies: from the I/O thread's memory to the socket. Replies that depend on effects
// which are not safe yet are held before they reach NIO (see
// "A reply waits only for what it depends on" in DataPath/DESIGN.md). Later replies of the same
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
    var canWrite: Bool {
        info.channel.isWritable && outbound.heldByteCount <= server.settings.outputPauseBytes
    }

    /// Hands what is composed to NIO, or holds it.
    @inline(__always)
    func write(_ context: ChannelHandlerContext) {
        let count = thread.reply.count
        let dependency = thread.reply.dependency
        guard count > 0 else { return endWithoutReplies() }
        countOutput(count)
        guard count <= OutputPool.retainedCapacity else {
            return writeLarge(after: dependency, context)
        }
        assert(thread.reply.lentByteCount == 0, "a reply with gaps is copied")
        let output = thread.outputs.buffer(with: thread.reply.bytes, context.channel.allocator)
        thread.reply.removeAll()
        write(output, after: dependency)
    }

    /// The first part is held like any reply, and the others wait behind it.
    @inline(never)
    private func writeLarge(after dependency: UInt64, _ context: ChannelHandlerContext) {
        for part in takeLargeReplies(context) { write(part, after: dependency) }
    }

    @inline(__always)
    private func write(_ output: ByteBuffer, after dependency: UInt64) {
        let effects = server.serving.effects
        let offset = thread.dependencies.hasKeys ? effects.unsafeOffset(for: dependency) : nil
        guard offset == nil, !outbound.hasHeldReplies else {
            return hold(output, until: offset ?? 0)
        }
        if thread.dependencies.hasKeys {
            outbound.write(
                through: min(dependency, effects.writtenOffset), under: thread.dependencies.lease,
                isOfWrite: thread.dependencies.hasWrite)
            thread.dependencies.hasKeys = false
        }
        socket.write(output)
    }

    /// After `CLIENT REPLY OFF`, an empty reply is held for commands on keys. The later messages of
    /// the connection wait behind it.
    @inline(never)
    private func endWithoutReplies() {
        let offset = server.serving.effects.unsafeOffset(for: thread.reply.dependency)
        thread.reply.removeAll()
        if thread.dependencies.hasKeys, let offset {
            hold(ByteBuffer(), until: offset)
        }
        thread.dependencies.hasKeys = false
    }

    /// Sends the written replies, if the kernel has their writes and this node has held the lease
    /// since it composed them. The clock is read again for that, because the process may have been
    /// stopped in between. Only ``delegateSend(after:)`` is another way out.
    ///
    /// - Returns: False if the connection was closed, or the replies wait for a new lease.
    @inline(__always) @discardableResult
    func release(_ context: ChannelHandlerContext) -> Bool {
        if outbound.isAnnouncing, awaitsAnnouncement() { return true }
        var unsent = outbound.takeUnsent()
        let verdict = unsent.release(
            after: server.serving.effects, isCommitted: server.persistence?.commit() != false,
            clock: NodeClock.now, refreshedGate: refreshedGate)
        guard verdict == .send else {
            if verdict == .close { closeWithoutReply(context) } else { awaitLease(with: unsent) }
            return false
        }
        socket.flush()
        return true
    }

    @inline(never)
    private func awaitLease(with unsent: UnsentReplies) {
        outbound.keep(unsent)
        thread.waits.resumeWhenServing(self)
        outbound.awaitsLease = true
    }

    /// Call it only between two batches.
    func refreshedGate() -> ServingGate {
        thread.refresh()
        return thread.gate
    }

    /// Keeps the replies until the writes up to `offset` are safe, and behind those that this
    /// connection holds already.
    @inline(never)
    func hold(_ output: ByteBuffer, until offset: UInt64) {
        defer { thread.dependencies.hasKeys = false }
        outbound.hold(
            byteCount: output.readableBytes, until: offset,
            primarySince: thread.dependencies.primarySince)
        countHeldReply(1, bytes: output.readableBytes)
        thread.held.hold(output, until: outbound.heldOffset, of: self)
        // The end of the turn checks which replies may leave.
        thread.flushLater(self)
    }

    private func endHold(of output: ByteBuffer) {
        outbound.endHold(byteCount: output.readableBytes)
        countHeldReply(-1, bytes: -output.readableBytes)
    }

    private func countHeldReply(_ count: Int, bytes: Int) {
        server.memory.heldBytes.wrappingAdd(bytes, ordering: .relaxed)
        server.serving.effects.noteWaiting(count)
    }

    /// Lets another thread send the only held reply, after the checks of ``release(_:)`` that need
    /// this one.
    ///
    /// - Parameter offset: Of the last effect that the reply depends on.
    /// - Returns: False if this thread has to send the reply.
    func delegateSend(after offset: UInt64) -> Bool {
        guard inbound.keepsUp, !outbound.isAnnouncing, !outbound.awaitsLease,
            outbound.heldByteCount <= server.settings.outputPauseBytes
        else { return false }
        server.serving.effects.send(through: offset)
        return server.persistence?.commit() != false && socket.isLendable
    }

    /// The effects up to `offset`, which the replies depend on, are safe.
    ///
    /// - Parameter sentCount: Bytes that another thread has sent.
    func writeHeld(
        _ output: ByteBuffer, from sentCount: Int = 0, through offset: UInt64, isOfWrite: Bool
    ) {
        endHold(of: output)
        guard context != nil else { return }
        if sentCount < output.readableBytes {
            var rest = output
            rest.moveReaderIndex(forwardBy: sentCount)
            outbound.write(through: offset, under: thread.dependencies.lease, isOfWrite: isOfWrite)
            socket.write(rest)
        }
        thread.flushLater(self)
    }

    /// The replies must not leave. An error would be wrong too: the write may have happened.
    func closeWithoutReply(_ output: ByteBuffer) {
        endHold(of: output)
        if let context { closeWithoutReply(context) }
    }

    @inline(never)
    func closeWithoutReply(_ context: ChannelHandlerContext) {
        inbound.close()
        socket.discard()
        defer { context.close(promise: nil) }
        // Clients may ask again at once for a key whose write cannot become durable.
        guard
            let count = server.warnings.withLock({
                $0.unconfirmedReplies.happened(at: NodeClock.now())
            })
        else { return }
        server.logger.notice(
            """
            connection closed without a reply: the client's command could not be confirmed, \
            because this node lost its lease as primary or could not make a write durable
            """,
            metadata: ["client": "\(info.address)", "times": "\(count)"])
    }

    /// Closes, pauses or resumes the connection after the replies of a batch are flushed.
    @inline(__always)
    func finishBatch(_ context: ChannelHandlerContext) {
        let isWritable = canWrite
        info.inputByteCount.store(backlog.readableBytes, ordering: .relaxed)
        info.outputByteCount.store(isWritable ? 0 : waitingBytes(context) ?? 0, ordering: .relaxed)
        switch inbound.endTurn(canWrite: isWritable) {
        case .idle: memory.releaseOutput()
        case .close: closeWhenWritten(context)
        case .throttle: throttle(context, isWritable: isWritable)
        }
    }

    @inline(never)
    private func throttle(_ context: ChannelHandlerContext, isWritable: Bool) {
        if isWritable { memory.releaseOutput() } else if isOutputTooLarge(context) { return }
        let pauses = !mayReadAhead() || !isWritable && !mayHoldMore(context)
        // Behind bytes that are not read, the end of the connection may never arrive.
        if blockedWaiter != nil, !mayReadAhead() {
            warnOfClose(
                "connection closed: too many requests are queued behind a blocking command",
                ["held_request_bytes": backlog.readableBytes])
            return context.close(promise: nil)
        }
        guard inbound.throttle(isOutputFull: !isWritable, pausesReading: pauses) else { return }
        try? context.channel.syncOptions?.setOption(.autoRead, value: !pauses)
    }

    /// Whether requests are read while earlier ones wait. A wait that the client has asked for may
    /// never end, and one for a new lease may take seconds. Only reading shows that the client has
    /// closed its socket meanwhile.
    private func mayReadAhead() -> Bool {
        let held = backlog.readableBytes
        if inbound.isServing { return true }
        guard access.login != nil else { return false }
        if held <= Self.waitingInputLimit { return true }
        guard inbound.isWaiting || inbound.awaitsService && thread.gate.awaitsRenewal else {
            return false
        }
        memory.holdInput(held)
        return held < server.settings.heldInputLimit && !server.memory.isUsedUp
    }

    /// Closes the connection if too many replies wait for this client, or for all clients.
    func isOutputTooLarge(_ context: ChannelHandlerContext) -> Bool {
        guard let waiting = waitingBytes(context) else { return false }
        guard let limit = memory.holdOutput(waiting, isProtected: isProtected) else { return false }
        inbound.close()
        warnOfClose(
            "connection closed: the client's unread replies exceed the buffer limit",
            ["waiting_bytes": waiting, "limit_bytes": limit])
        context.close(promise: nil)
        return true
    }

    /// The replies that wait in NIO or are held; nil if the channel is closed.
    @inline(never)
    private func waitingBytes(_ context: ChannelHandlerContext) -> Int? {
        unreadBytes(context).map { $0 + outbound.heldByteCount }
    }

    /// The bytes that wait in NIO; nil if the channel is closed.
    func unreadBytes(_ context: ChannelHandlerContext) -> Int? {
        try? context.channel.syncOptions?.getOption(.bufferedWritableBytes)
    }

    @inline(never)
    private func closeWhenWritten(_ context: ChannelHandlerContext) {
        // The last held reply calls this again.
        guard !outbound.hasHeldReplies, release(context) else { return }
        let channel = context.channel
        // Usually the kernel has all bytes, and nobody else writes to the channel.
        if socket.isLendable { return channel.close(promise: nil) }
        let written = context.eventLoop.makePromise(of: Void.self)
        written.futureResult.whenComplete { _ in channel.close(promise: nil) }
        context.writeAndFlush(Self.wrapOutboundOut(ByteBuffer()), promise: written)
    }
}
