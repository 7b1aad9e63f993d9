// One connection of a Redis client: one handler that does everything on its event loop,
// synchronously (DESIGN D10). What arrives is parsed where it lies, executed, and the replies to
// one read are flushed together.

import ClusterService
import DataPath
import EmberCluster
import HostSystem
import Keyspace
import Logging
import NIOCore
import RESPCodec
import Synchronization
import TransportSecurity

/// Reads requests, executes them, and writes the replies in the order of the requests.
///
/// Backpressure: while a client leaves ``RESPServerSettings/outputPauseBytes`` of replies unread,
/// its further requests are not executed. They are still read, up to a limit, because some clients
/// write all requests before they read; see `RESPConnection+Backpressure.swift`.
final class RESPConnection: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    /// How long the requests of one client are executed before others have their turn. Lower: more
    /// turns for a long pipeline. Higher: others wait longer.
    private static let turnNanoseconds: Int64 = 1_000_000

    let server: ServerContext
    let info: ClientInfo
    let thread: IOThread
    let socket: SocketOutput
    let state: UnsafeMutablePointer<ConnectionState>

    init(_ server: ServerContext, info: ClientInfo, thread: IOThread) {
        self.server = server
        self.info = info
        self.thread = thread
        socket = SocketOutput(info.channel)
        // Every byte must pass the handler that seals it.
        if info.isTLS { socket.share() }
        state = .allocate(capacity: 1)
        state.initialize(to: ConnectionState(limits: server.settings.requestLimits))
        state.pointee.isTLS = info.isTLS
    }

    deinit {
        state.deinitialize(count: 1)
        state.deallocate()
    }

    // MARK: Events

    func handlerAdded(context: ChannelHandlerContext) {
        state.pointee.context = context
        thread.pushes.add(self)
        renewLogin()
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        state.pointee.context = nil
        if state.pointee.heldReplies > 0 { thread.held.endLoan() }
        state.pointee.wait?.cancel()
        releaseWaiter()
        // The waiter refers to this connection.
        (state.pointee.waiter, state.pointee.blocking) = (nil, nil)
        endLateCall(with: nil)
        endLimits()
        Client(self).endSession()
        Subscriber(self).close()
        thread.pushes.remove(self)
        server.registry.remove(info)
        // A list of waiting connections may keep this object for a while.
        state.pointee.backlog = ByteBuffer()
        countHeldInput(0)
        state.pointee.incompleteInput.update(to: 0, in: server.incompleteBytes)
        countUnread(0)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        var input = Self.unwrapInboundIn(data)
        countInput(input.readableBytes)
        if state.pointee.backlog.readableBytes == 0, state.pointee.phase == .serving,
            !state.pointee.isOutputFull
        {
            serve(&input, context)
            if input.readableBytes > 0 { state.pointee.backlog = input }
        } else if state.pointee.phase != .closing {
            // Moving the unread bytes is worth the cost only when they are the smaller part.
            if state.pointee.backlog.readerIndex > state.pointee.backlog.readableBytes {
                state.pointee.backlog.discardReadBytes()
            }
            state.pointee.backlog.writeBuffer(&input)
            serveBacklog(context)
        }
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        thread.flushLater(self, on: context.eventLoop)
    }

    /// The loop has executed everything that was ready.
    func endTurn() {
        guard let context = state.pointee.context else { return }
        flush(context)
        finishBatch(context)
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        guard canWrite(context), !state.pointee.isBusy else { return }
        countUnread(0)
        state.pointee.isOutputFull = false
        serveBacklog(context)
        flush(context)
        finishBatch(context)
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if let established = event as? TLSHandler.Established {
            info.details.withLock { $0.certificateName = established.certificateName }
            return logOut()
        }
        if event is AccessChanged {
            closeIfRevoked(context)
            return resumeWait()
        }
        // A client that sends nothing more still gets all replies, also to requests that wait
        // because it reads slowly. If the client is gone completely, writing the replies fails.
        let isInputClosed = event as? ChannelEvent == .inputClosed
        guard isInputClosed || event is ServerStopping else {
            return context.fireUserInboundEventTriggered(event)
        }
        state.pointee.closesWhenServed = true
        // The last reply closes the connection, so this thread has to send it.
        if state.pointee.heldReplies > 0 { thread.held.endLoan() }
        if state.pointee.phase == .serving, !isInputClosed || !state.pointee.isBehind {
            state.pointee.phase = .closing
            finishBatch(context)
        }
        resumeWait()
        if isInputClosed { endWaits(context) }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // A reset by the peer, mostly: nothing that an operator could act on.
        server.logger.debug(
            "connection failed",
            metadata: ["client": "\(info.address)", "error": "\(systemReason(of: error))"])
        context.close(promise: nil)
    }

    // MARK: Steps

    private func serveBacklog(_ context: ChannelHandlerContext) {
        guard state.pointee.phase == .serving, state.pointee.backlog.readableBytes > 0 else {
            return
        }
        guard canWrite(context) else {
            state.pointee.isBehind = true
            return
        }
        state.pointee.isOutputFull = false
        var input = state.pointee.backlog
        state.pointee.backlog = ByteBuffer()
        serve(&input, context)
        if input.readableBytes > 0 { state.pointee.backlog = input }
        let isHeld = state.pointee.isOutputFull || state.pointee.phase != .serving
        countHeldInput(isHeld ? input.readableBytes : 0)
        limitIncomplete(isHeld ? 0 : input.readableBytes, context)
        state.pointee.stall?.since = thread.state.pointee.gate.refreshedAt
    }

    /// Executes what has waited, and writes the replies at once.
    func serveWaiting(_ context: ChannelHandlerContext) {
        serveBacklog(context)
        endIfServed()
        flush(context)
        finishBatch(context)
    }

    /// Writes the replies. If the client takes them at once, its further requests still wait until
    /// other connections have had their turn.
    @inline(__always)
    private func flush(_ context: ChannelHandlerContext) {
        state.pointee.isBusy = true
        release(context)
        state.pointee.isBusy = false
        guard state.pointee.isBehind, state.pointee.phase == .serving, canWrite(context)
        else { return }
        state.pointee.isOutputFull = false
        giveWay()
    }

    /// The other connections have had their turn.
    func takeTurn() {
        guard let context = state.pointee.context, state.pointee.phase == .yielding else { return }
        state.pointee.phase = .serving
        serveWaiting(context)
    }

    /// Executes the complete requests in the buffer for as long as the client takes the replies.
    @inline(__always)
    private func serve(_ input: inout ByteBuffer, _ context: ChannelHandlerContext) {
        // Otherwise this client would get the replies of another one.
        precondition(
            thread.state.pointee.reply.isEmpty,
            "\(thread.state.pointee.reply.count) bytes of another connection are left")
        state.pointee.isIdle = false
        if state.pointee.heldReplies > 0 { thread.held.removeSentReply() }
        thread.state.pointee.refresh(server, at: 0)
        thread.state.pointee.gate.isClientTLS = state.pointee.isTLS
        state.pointee.isBusy = true
        state.pointee.isBehind = false
        // Another thread may have acknowledged a write whose events still wait.
        server.keyEvents.deliver(in: server)
        if !info.pushes.isEmpty { writePushes(context) }
        let start = thread.state.pointee.gate.refreshedAt.nanoseconds
        let end = Instant(nanoseconds: start &+ Self.turnNanoseconds)
        // A batch that pauses may not have read the clock after its last command.
        var isClockStale = false
        while true {
            let (consumed, pause) = input.withUnsafeReadableBytes { serveBatch($0, until: end) }
            input.moveReaderIndex(forwardBy: consumed)
            write(context)
            if pause == .turnOver { giveWay() }
            if pause != .inputUsed { isClockStale = true }
            guard pause == .outputFull else { break }
            guard release(context) else { break }
            guard canWrite(context) else {
                state.pointee.isBehind = input.readableBytes > 0
                state.pointee.isOutputFull = true
                // Now, because many connections may each compose a large reply in this turn.
                _ = isOutputTooLarge(context)
                break
            }
            thread.state.pointee.refresh(server, at: 0)
            if thread.state.pointee.gate.refreshedAt >= end, input.readableBytes > 0 {
                giveWay()
                break
            }
        }
        // The slow requests of many clients in one turn do not make this thread a stuck one.
        let now = isClockStale ? NodeClock.now() : thread.state.pointee.gate.refreshedAt
        if now >= end { thread.refresh() }
        state.pointee.isBusy = false
        endIfServed()
        state.pointee.isIdle = state.pointee.phase == .serving
    }

    /// The rest of the input waits until other connections have had their turn.
    @inline(never)
    func giveWay() {
        state.pointee.phase = .yielding
        thread.waits.resumeLater(self)
    }

    /// The rest of the backlog is not a complete request.
    @inline(__always)
    private func endIfServed() {
        guard state.pointee.closesWhenServed, state.pointee.phase == .serving,
            !state.pointee.isBehind
        else { return }
        state.pointee.phase = .closing
    }
}

/// Asks a connection to end as soon as it owes its client nothing.
struct ServerStopping: Sendable {}
