// Commands that wait for keys (see "Blocked clients" in Keyspace/DESIGN.md). The request stays at
// the start of the backlog meanwhile. The wait ends in one of three ways:
//
// 1) A write has served the waiter, or the time is over. The reply is written, and the request is
//    skipped.
// 2) Something else has changed: the routing, the lease, the user, or a key outside of a write. The
//    request is executed again like a postponed one, and may block again in its old place.
// 3) The client has gone, or the server stops. The connection closes, and executes nothing more.

import ClusterService
import DataPath
import HostSystem
import Keyspace
import NIOCore
import RESPCodec
import Synchronization

/// Whether a client is blocked, as `CLIENT LIST` and `CLIENT UNBLOCK` see it: by a wait for keys,
/// or by `WAIT`.
struct BlockedState {
    private(set) var isBlocked = false
    /// The work of `WAIT`, which answers at once when it is cancelled.
    private(set) var task: Task<Void, Never>?
    /// Whether `CLIENT UNBLOCK` has asked for an error in place of the reply of ``task``.
    private(set) var endsWithError = false

    /// - Returns: Whether ``isBlocked`` has changed.
    mutating func update(isBlocked: Bool, on task: Task<Void, Never>?) -> Bool {
        guard isBlocked != self.isBlocked else { return false }
        self = BlockedState(isBlocked: isBlocked, task: task)
        return true
    }

    /// - Returns: Whether the caller cancels ``task``; false if the client is not blocked.
    mutating func unblock(withError: Bool) -> Bool {
        endsWithError = isBlocked && withError
        return isBlocked
    }
}

/// What a connection needs to wait for keys. It is kept from the first blocking command on.
struct KeyWait {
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
        guard inbound.isWaiting, context?.channel.isActive == true, let waiter = keyWait?.waiter,
            waiter.request != nil
        else { return nil }
        return waiter
    }

    private var hasClientLeft: Bool {
        inbound.closesWhenServed || keyWait?.peer.isConnected == false
    }

    // MARK: Blocking

    /// Executes a command that may block, for the first time or again.
    @inline(never)
    func executeBlocking(_ id: CommandID, _ frame: CommandFrame, into reply: inout ReplyWriter) {
        let waiter = keyWait?.waiter ?? makeWaiter()
        info.blockingGeneration.store(access.generation, ordering: .relaxed)
        let isNew = waiter.request == nil
        let mark = reply.count
        let depended = thread.dependencies.hasKeys
        if let request = waiter.request {
            guard !hasClientLeft else { return abandonWait() }
            request.withFrame { executeKeyed(id, $0, into: &reply) }
        } else {
            waiter.byteLimit =
                server.memory.isUsedUp ? Self.scarceWaiterByteLimit : Self.waiterByteLimit
            executeKeyed(id, frame, into: &reply)
        }
        guard !inbound.isPostponed, let request = waiter.request else { return }
        guard reply.count == mark else { return releaseWaiter() }
        thread.dependencies.hasKeys = depended
        if isNew, !server.monitors.isEmpty {
            server.monitors.show(id, frame, from: info.address, in: options.database)
            calls.noteMonitored()
        }
        beginWait(request)
    }

    private func makeWaiter() -> Waiter {
        let peer = SocketProbe(info.channel)
        let executor = thread.executor
        let connection = NIOLoopBound(self, eventLoop: thread.eventLoop)
        let waiter = Waiter(
            isConnected: { peer.isConnected },
            isAuthorized: { [info, gate = server.access.gate, serving = server.serving] slot in
                // A restore may write to a closed slot before this thread has ended the wait.
                info.blockingGeneration.load(ordering: .relaxed) == gate.generation
                    && !serving.isClosed(slot)
            },
            wake: { executor.execute { connection.value.resumeWait() } })
        keyWait = KeyWait(waiter: waiter, peer: peer)
        self.waiter = .passUnretained(waiter)
        return waiter
    }

    private func beginWait(_ request: Waiter.Request) {
        inbound.beginWait(keepsRequest: true)
        setBlocked(true)
        memory.holdWaiter(request.byteCount)
        thread.waits.watchRouting(
            of: self, in: request.slot, readsCopy: options.readsCopies && !request.command.isWrite)
        if inbound.closesWhenServed { thread.eventLoop.assumeIsolated().execute(resumeWait) }
        guard request.deadline != .max, keyWait?.timeout == nil else { return }
        let rest = min(request.deadline - thread.wallMilliseconds, Self.timeoutMax)
        keyWait?.timeout = thread.eventLoop.run(after: .milliseconds(rest)) {
            self.keyWait?.timeout = nil
            _ = self.unblock(withError: false)
        }
    }

    // MARK: The end of a wait

    /// Writes the reply if the waiter is served. Otherwise executes its request again. Does nothing
    /// unless the connection waits for keys.
    func resumeWait() {
        guard let waiter = blockedWaiter, let context else { return }
        if let reply = server.keyspace.suspend(waiter) {
            return deliver(reply, of: waiter, context)
        }
        setBlocked(false)
        inbound.endWait()
        if hasClientLeft { abandonWait() }
        serveWaiting(context)
    }

    /// Ends a wait for keys as its timeout does, or a `WAIT` with its present result.
    ///
    /// - Returns: False if the client was not blocked.
    func unblock(withError: Bool) -> Bool {
        guard let waiter = blockedWaiter, let context else {
            guard blocked.unblock(withError: withError) else { return false }
            blocked.task?.cancel()
            return true
        }
        if let reply = server.keyspace.suspend(waiter) {
            deliver(reply, of: waiter, context)
            return false
        }
        let offset = server.keyspace.lastWrite(of: waiter)
        thread.refresh()
        thread.reply.version = options.version
        if withError {
            thread.reply.error(text: Self.unblockedError)
        } else {
            // The reply shows that the keys are empty.
            if thread.gate.mayRead { thread.dependencies.hasKeys = true }
            thread.reply.depend(on: offset)
            thread.reply.nullArray()
        }
        finishWait(context)
        return true
    }

    /// The reply is held and checked like that of a command which this thread has just executed.
    private func deliver(_ reply: [UInt8], of waiter: Waiter, _ context: ChannelHandlerContext) {
        let offset = server.keyspace.lastWrite(of: waiter)
        thread.refresh()
        guard let lease = thread.waits.replyLease(of: self) else {
            return closeWithoutReply(context)
        }
        thread.dependencies.depend(on: lease)
        thread.reply.depend(on: offset)
        reply.withUnsafeBytes { bytes in
            thread.reply.raw(bytes)
            if lastCommand.isWrite { noteWrite(bytes, since: 0) }
        }
        finishWait(context)
    }

    /// The reply is composed.
    private func finishWait(_ context: ChannelHandlerContext) {
        if let request = keyWait?.waiter.request {
            let reply = thread.reply.bytes
            request.withFrame { countCall(request.command, $0, reply: reply, nanoseconds: 0) }
        }
        thread.counters.add(1, to: .commands)
        releaseWaiter()
        backlog.moveReaderIndex(forwardBy: inbound.endWait())
        if backlog.readableBytes == 0 { backlog = ByteBuffer() }
        memory.holdInput(0)
        endAsking()
        endReversedCaching(after: lastCommand)
        keepOrDropReply(since: 0, in: &thread.reply)
        write(context)
        serveWaiting(context)
    }

    /// Later requests are dropped too, as in Redis. They could pop for a client that has gone.
    private func abandonWait() {
        releaseWaiter()
        inbound.close()
    }

    /// Does nothing unless a command has blocked.
    func releaseWaiter() {
        guard let wait = keyWait, wait.waiter.request != nil else { return }
        server.keyspace.release(wait.waiter)
        wait.timeout?.cancel()
        keyWait?.timeout = nil
        memory.holdWaiter(0)
        thread.waits.endWatch(of: self)
        setBlocked(false)
    }
}
