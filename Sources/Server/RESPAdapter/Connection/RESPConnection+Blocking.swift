// Commands that wait for keys (DESIGN D20). The request stays at the start of the backlog
// meanwhile. The wait ends in one of three ways:
//
// 1) A write has served the waiter, or the time is over. The reply is written, and the request is
//    skipped.
// 2) Something else has changed: the routing, the lease, the user, or a key outside of a write. The
//    request is executed again like a postponed one, and may block again in its old place.
// 3) The client has gone, or the server stops. The connection closes, and executes nothing more.

import ClusterService
import DataPath
import EmberCluster
import HostSystem
import Keyspace
import NIOCore
import RESPCodec
import Synchronization

/// A connection keeps this state from its first blocking command on.
struct BlockingState {
    let waiter: Waiter
    let peer: SocketProbe
    /// Nil without a deadline, and after it.
    var timeout: Scheduled<Void>?
}

extension RESPConnection {
    static let unblockedError = "UNBLOCKED client unblocked via CLIENT UNBLOCK"
    /// Maximum memory of one waiter: about 60,000 keys.
    private static let waiterByteLimit = 16 << 20
    /// The same while the buffers of all clients have reached their limit.
    private static let scarceWaiterByteLimit = 4 << 10
    /// A century, in milliseconds. A longer timer would overflow the clock.
    private static let timeoutMax: Int64 = 100 * 365 * 86_400_000

    /// The waiter, while the connection waits for it.
    var blockedWaiter: Waiter? {
        guard state.pointee.phase == .waiting, state.pointee.context?.channel.isActive == true,
            let waiter = state.pointee.blocking?.waiter, waiter.request != nil
        else { return nil }
        return waiter
    }

    private var hasClientLeft: Bool {
        state.pointee.closesWhenServed || state.pointee.blocking?.peer.isConnected == false
    }

    // MARK: Blocking

    /// Executes a command that may block, for the first time or again.
    @inline(never)
    func executeBlocking(_ id: CommandID, _ frame: CommandFrame) {
        let waiter = state.pointee.blocking?.waiter ?? makeWaiter()
        info.blockingGeneration.store(state.pointee.access.generation, ordering: .relaxed)
        let isNew = waiter.request == nil
        let (mark, depended) = (
            thread.state.pointee.reply.count, thread.state.pointee.dependsOnKeys
        )
        if let request = waiter.request {
            guard !hasClientLeft else { return abandonWait() }
            request.withFrame { executeKeyed(id, $0) }
        } else {
            waiter.byteLimit = isTotalUsedUp ? Self.scarceWaiterByteLimit : Self.waiterByteLimit
            executeKeyed(id, frame)
        }
        guard !state.pointee.isPostponed, let request = waiter.request else { return }
        guard thread.state.pointee.reply.count == mark else { return releaseWaiter() }
        thread.state.pointee.dependsOnKeys = depended
        if isNew, !server.monitors.isEmpty {
            server.monitors.show(id, frame, from: info.address)
            state.pointee.isMonitoredEarly = true
        }
        beginWait(request)
    }

    private func makeWaiter() -> Waiter {
        let (peer, executor) = (SocketProbe(info.channel), thread.executor)
        let connection = NIOLoopBound(self, eventLoop: thread.eventLoop)
        let waiter = Waiter(
            isConnected: { peer.isConnected },
            isAuthorized: { [info, gate = server.access.gate] in
                info.blockingGeneration.load(ordering: .relaxed) == gate.generation
            },
            wake: { executor.execute { connection.value.resumeWait() } })
        state.pointee.blocking = BlockingState(waiter: waiter, peer: peer)
        state.pointee.waiter = .passUnretained(waiter)
        return waiter
    }

    private func beginWait(_ request: Waiter.Request) {
        state.pointee.phase = .waiting
        state.pointee.isPostponed = true
        setBlocked(true)
        state.pointee.waiterMemory.update(to: request.byteCount, in: server.heldBytes)
        thread.waits.watchRouting(
            of: self, in: request.slot,
            readsCopy: state.pointee.options.readsCopies && !request.command.isWrite)
        let eventLoop = thread.eventLoop.assumeIsolated()
        if state.pointee.closesWhenServed { eventLoop.execute { self.resumeWait() } }
        guard request.deadline != .max, state.pointee.blocking?.timeout == nil else { return }
        let rest = min(request.deadline - thread.state.pointee.wallMilliseconds, Self.timeoutMax)
        state.pointee.blocking?.timeout = eventLoop.scheduleTask(in: .milliseconds(rest)) {
            self.state.pointee.blocking?.timeout = nil
            _ = self.unblock(withError: false)
        }
    }

    // MARK: The end of a wait

    /// Writes the reply if the waiter is served. Otherwise executes its request again. Does nothing
    /// unless the connection waits for keys.
    func resumeWait() {
        guard let waiter = blockedWaiter, let context = state.pointee.context else { return }
        if let reply = server.keyspace.suspend(waiter) { return deliver(reply, context) }
        setBlocked(false)
        state.pointee.phase = .serving
        if hasClientLeft { abandonWait() }
        serveWaiting(context)
    }

    /// Ends a wait for keys as its timeout does, or a `WAIT` with its present result.
    ///
    /// - Returns: False if the client was not blocked.
    func unblock(withError: Bool) -> Bool {
        guard let waiter = blockedWaiter, let context = state.pointee.context else {
            guard state.pointee.isBlocked else { return false }
            state.pointee.isUnblockedWithError = withError
            state.pointee.wait?.cancel()
            return true
        }
        if let reply = server.keyspace.suspend(waiter) {
            deliver(reply, context)
            return false
        }
        thread.state.pointee.refresh(server, at: 0)
        thread.state.pointee.reply.version = state.pointee.options.version
        if withError {
            thread.state.pointee.reply.error(text: Self.unblockedError)
        } else {
            thread.state.pointee.reply.nullArray()
        }
        finishWait(context)
        return true
    }

    /// The reply is held and checked like that of a command which this thread has just executed.
    private func deliver(_ reply: [UInt8], _ context: ChannelHandlerContext) {
        thread.state.pointee.refresh(server, at: 0)
        guard let lease = thread.waits.replyLease(of: self) else {
            return closeWithoutReply(context)
        }
        thread.state.pointee.depend(on: lease)
        reply.withUnsafeBytes { bytes in
            thread.state.pointee.reply.raw(bytes)
            if state.pointee.lastCommand.isWrite { noteWrite(bytes, since: 0) }
        }
        finishWait(context)
    }

    /// The reply is composed.
    private func finishWait(_ context: ChannelHandlerContext) {
        if let request = state.pointee.blocking?.waiter.request {
            let reply = thread.state.pointee.reply.bytes
            request.withFrame { countCall(request.command, $0, reply: reply, nanoseconds: 0) }
        }
        thread.state.pointee.counters.add(1, to: .commands)
        releaseWaiter()
        state.pointee.phase = .serving
        state.pointee.backlog.moveReaderIndex(forwardBy: state.pointee.postponedByteCount)
        if state.pointee.backlog.readableBytes == 0 { state.pointee.backlog = ByteBuffer() }
        countHeldInput(0)
        endAsking()
        endReversedCaching(after: state.pointee.lastCommand)
        keepOrDropReply(since: 0)
        write(context)
        serveWaiting(context)
    }

    /// Later requests are dropped too, as in Redis. They could pop for a client that has gone.
    private func abandonWait() {
        releaseWaiter()
        state.pointee.phase = .closing
    }

    /// Does nothing unless a command has blocked.
    func releaseWaiter() {
        guard let blocking = state.pointee.blocking, blocking.waiter.request != nil else { return }
        server.keyspace.release(blocking.waiter)
        blocking.timeout?.cancel()
        state.pointee.blocking?.timeout = nil
        state.pointee.waiterMemory.update(to: 0, in: server.heldBytes)
        thread.waits.endWatch(of: self)
        setBlocked(false)
    }
}
