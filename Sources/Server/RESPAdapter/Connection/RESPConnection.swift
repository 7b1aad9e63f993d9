// One connection of a Redis client: one handler that does everything on its event loop,
// synchronously (see "Dependencies" in Platform/DESIGN.md). What arrives is parsed where it lies,
// executed, and the replies to one read are flushed together.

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
/// The state is in small machines without I/O. The handler reports events to them, and carries out
/// what they return. ``BusyResponder`` may read them from within any command, so none of their
/// methods calls back into a connection.
///
/// Backpressure: while a client leaves ``RESPServerSettings/outputPauseBytes`` of replies unread,
/// its further requests are not executed. They are still read, up to a limit, because some clients
/// write all requests before they read; see `RESPConnection+Backpressure.swift`.
final class RESPConnection: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    enum Ending {
        case byClient
        case atBufferLimit
    }

    /// How long the requests of one client are executed before others have their turn. Lower: more
    /// turns for a long pipeline, each with its own writes to the disk, the replicas and the
    /// client. Higher: others wait longer.
    private static let turnNanoseconds: Int64 = 200_000

    let server: ServerContext
    let info: ClientInfo
    let thread: IOThread
    let socket: SocketOutput
    /// Nil before the connection is active and after it is gone.
    private(set) var context: ChannelHandlerContext?
    var parser: RequestParser
    /// Input that waits: an unfinished request, or requests behind one that answers later.
    var backlog = ByteBuffer()
    /// Bytes that the last unfinished request has announced so far, with those that have arrived.
    var announcedByteCount = 0

    var inbound = InboundState()
    var outbound = OutboundState()
    var memory: MemoryAccount
    var stall = StallDetector()
    var access: ConnectionAccess
    var blocked = BlockedState()
    var calls = CallState()
    var subscriptions = Subscriptions()
    var unreadPushes = UnreadPushes()
    var pushOrder = PushOrder()

    var options = ClientOptions()
    var lastCommand = CommandID.hello
    /// Transaction and watched keys. Nil until the client needs one.
    var session: ClientSession?
    /// Whether commands are queued and not executed.
    var isInTransaction = false
    /// Set while `EXEC` executes a command of the server. Such a command cannot answer later.
    var isInExec = false
    /// The messages of a script or a transaction share them.
    var publishBudgets = PublishBudgets(steps: 0)
    /// Nil until one of these messages is held.
    var heldBudgets: HeldBudgets?
    /// Nil until the client sends a command that may wait for keys.
    var keyWait: KeyWait?
    /// The waiter of ``keyWait``. Each call carries it, without counting references.
    var waiter: Unmanaged<Waiter>?
    /// Closes an unauthenticated connection. Nil for all others, and during a TLS handshake.
    var loginDeadline: Scheduled<Void>?
    /// The first known reason for the end of the connection.
    var ending: Ending?

    init(_ server: ServerContext, info: ClientInfo, thread: IOThread) {
        self.server = server
        self.info = info
        self.thread = thread
        socket = SocketOutput(info.channel)
        // Every byte must pass the handler that seals it.
        if info.isTLS { socket.share() }
        parser = RequestParser(limits: server.settings.requestLimits)
        memory = MemoryAccount(server.memory)
        access = ConnectionAccess(isConfined: info.sentinel != nil, awaitsHandshake: info.isTLS)
    }

    /// The selected database; nil in the keyspace `slots`. It follows the gate, because the cluster
    /// may be formed between any two commands.
    @inline(__always)
    var database: Database? { thread.gate.hasDatabases ? options.database : nil }

    /// Whether the client has begun something in the keyspace `slots` that cannot go on in another.
    var dependsOnSlots: Bool {
        options.hasRefusedSelect || isInTransaction || session?.isWatching == true
            || keyWait?.waiter.request != nil
    }

    // MARK: Events

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        thread.pushes.add(self)
        renewLogin()
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        self.context = nil
        countDisconnection()
        thread.held.forget(self)
        blocked.task?.cancel()
        releaseWaiter()
        // The waiter refers to this connection.
        waiter = nil
        keyWait = nil
        endLateCall(with: nil)
        endLimits()
        Client(self).endSession()
        Subscriber(self).close()
        thread.pushes.remove(self)
        server.registry.remove(info, at: NodeClock.now())
        // A list of waiting connections may keep this object for a while.
        backlog = ByteBuffer()
        memory.holdInput(0)
        memory.holdIncomplete(0, isProtected: false)
        memory.releaseOutput()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        var input = Self.unwrapInboundIn(data)
        countInput(input.readableBytes)
        thread.probe.noteRequest(on: thread)
        if backlog.readableBytes == 0, inbound.acceptsRequests {
            serve(&input, context)
            guard input.readableBytes > 0 else { return }
            backlog = input
            if readAnnounced(announcedByteCount, context) {
                announcedByteCount = 0
                serveBacklog(context)
            }
        } else if !inbound.isClosing {
            // Moving the unread bytes is worth the cost only when they are the smaller part.
            if backlog.readerIndex > backlog.readableBytes { backlog.discardReadBytes() }
            let size = exchange(&announcedByteCount, with: 0)
            if size > 0 { reserveAnnounced(size, arriving: input.readableBytes, context) }
            backlog.writeBuffer(&input)
            readAnnounced(size, context)
            serveBacklog(context)
        }
    }

    func channelReadComplete(context: ChannelHandlerContext) { thread.flushLater(self) }

    /// The loop has executed everything that was ready.
    func endTurn() {
        guard let context else { return }
        flush(context)
        finishBatch(context)
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        guard canWrite, inbound.outputDrained() else { return }
        memory.releaseOutput()
        serveBacklog(context)
        flush(context)
        finishBatch(context)
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if let established = event as? TLSHandler.Established {
            info.details.withLock { $0.certificateName = established.certificateName }
            access.endHandshake()
            return logOut()
        }
        if let probe = event as? RevocationProbe { return probe.examine(self) }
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
        if isInputClosed {
            ending = ending ?? .byClient
            dropRequestsAwaitingLease(context)
        }
        drain(context, isInputClosed: isInputClosed)
        if isInputClosed { endWaits(context) }
    }

    /// Closes a dismissed connection after the replies that may still leave (see "Databases" in
    /// Keyspace/DESIGN.md). Requests that wait get no reply: some clients end at an error, but all
    /// connect again.
    func closeDismissed() {
        guard let context else { return }
        blocked.task?.cancel()
        drain(context, isInputClosed: false)
    }

    private func drain(_ context: ChannelHandlerContext, isInputClosed: Bool) {
        // The last reply closes the connection, so this thread has to send it.
        if outbound.hasHeldReplies { thread.held.endDelegation() }
        if inbound.drain(isInputClosed: isInputClosed) { finishBatch(context) }
        resumeWait()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        ending = ending ?? .byClient
        // A reset by the peer, mostly: nothing that an operator could act on.
        server.logger.debug(
            "connection failed",
            metadata: ["client": "\(info.address)", "error": "\(systemReason(of: error))"])
        context.close(promise: nil)
    }

    // MARK: Steps

    private func serveBacklog(_ context: ChannelHandlerContext) {
        guard backlog.readableBytes > 0, inbound.resumeBacklog(canWrite: canWrite)
        else { return }
        var input = exchange(&backlog, with: ByteBuffer())
        serve(&input, context)
        if input.readableBytes > 0 { backlog = input }
        let isHeld = !inbound.acceptsRequests
        memory.holdInput(isHeld ? input.readableBytes : 0)
        limitIncomplete(isHeld ? 0 : input.readableBytes, context)
        stall.noteProgress(at: thread.gate.refreshedAt)
    }

    /// Executes what has waited, and writes the replies at once.
    func serveWaiting(_ context: ChannelHandlerContext) {
        serveBacklog(context)
        inbound.closeIfServed()
        thread.commit()
        flush(context)
        finishBatch(context)
    }

    @inline(__always)
    private func flush(_ context: ChannelHandlerContext) {
        inbound.beginFlush()
        release(context)
        if inbound.endFlush(canWrite: canWrite) { thread.waits.resumeLater(self) }
    }

    /// The other connections have had their turn.
    func takeTurn() {
        info.awaitsTurn.store(false, ordering: .relaxed)
        if let context, inbound.takeTurn() { serveWaiting(context) }
    }

    func takeTurn(after delay: Duration) { thread.eventLoop.run(after: delay, takeTurn) }

    /// Executes the complete requests in the buffer for as long as the client takes the replies.
    @inline(__always)
    private func serve(_ input: inout ByteBuffer, _ context: ChannelHandlerContext) {
        // Otherwise this client would get the replies of another one.
        precondition(
            thread.reply.isEmpty, "\(thread.reply.count) bytes of another connection are left")
        inbound.beginBatch()
        if outbound.hasHeldReplies { thread.held.removeSentReply() }
        thread.refresh()
        thread.gate.isClientTLS = info.isTLS
        // Another thread may have acknowledged a write whose events still wait.
        server.keyEvents.deliver(in: server)
        if !info.pushes.isEmpty { writePushes() }
        let start = thread.gate.refreshedAt.nanoseconds
        let end = Instant(nanoseconds: start &+ Self.turnNanoseconds)
        // A batch that pauses may not have read the clock after its last command.
        var isClockStale = false
        while true {
            let (consumed, pause) = input.withUnsafeReadableBytes {
                serveBatch($0, until: end, into: &thread.reply)
            }
            input.moveReaderIndex(forwardBy: consumed)
            write(context)
            if pause == .turnOver { giveWay() }
            if pause != .inputUsed { isClockStale = true }
            guard pause == .outputFull else { break }
            thread.commit()
            guard release(context) else {
                if inbound.isServing, input.readableBytes > 0 { giveWay() }
                break
            }
            guard canWrite else {
                inbound.outputFilled(hasMoreInput: input.readableBytes > 0)
                // Now, because many connections may each compose a large reply in this turn.
                _ = isOutputTooLarge(context)
                break
            }
            thread.refresh()
            if thread.gate.refreshedAt >= end, input.readableBytes > 0 {
                giveWay()
                break
            }
        }
        // The slow requests of many clients in one turn do not make this thread a stuck one.
        let now = isClockStale ? NodeClock.now() : thread.gate.refreshedAt
        if now >= end { thread.acknowledgeRound() }
        thread.commitIfTurnIsLong()
        inbound.endBatch()
    }

    /// The rest of the input waits until other connections have had their turn.
    @inline(never)
    private func giveWay() {
        inbound.yield()
        info.awaitsTurn.store(true, ordering: .relaxed)
        thread.waits.resumeLater(self)
    }

    /// Logs that this node closes the connection at a limit, with the sizes that have led to it.
    func warnOfClose(_ message: Logger.Message, _ byteCounts: [String: Int]) {
        ending = .atBufferLimit
        var metadata: Logger.Metadata = byteCounts.mapValues { .stringConvertible($0) }
        metadata["client"] = "\(info.address)"
        metadata["name"] = "\(info.details.withLock { $0.name })"
        server.logger.warning(message, metadata: metadata)
    }
}

/// Asks a connection to end as soon as it owes its client nothing.
struct ServerStopping: Sendable {}
