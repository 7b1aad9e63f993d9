// A request can wait in two ways. A postponed request stays in the input and is executed again. A
// pending reply is written when its work has ended. Later requests wait behind both, so that
// replies keep their order.

import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import HostSystem
import Keyspace
import NIOCore
import RESPCodec

/// The reply of a command that had to wait for the cluster.
enum LateReply: Sendable {
    case ok
    /// The same for a write: it leaves when the effects are safe.
    case written
    case integer(Int)
    /// The number of copies that have the stream. It counts for the client's last write only if no
    /// failover can have dropped that write.
    case copies(Int)
    /// A simple string.
    case text(String)
    case bulk(String)
    /// An array: the replies of a transaction.
    case several([Result<LateReply, ClusterError>])
    /// An error, as a line without its leading `-`.
    case error(String)
    /// Everything has been written, and the connection closes.
    case end
}

/// Work that ends with the reply of a command. It runs on the I/O thread between other requests.
struct PendingReply: Sendable {
    let work: @Sendable (ClusterService) async throws(ClusterError) -> LateReply

    /// Answers `OK` when the change has succeeded.
    static func ok(
        after change: @escaping @Sendable (ClusterService) async throws(ClusterError) -> Void
    ) -> PendingReply {
        PendingReply { service throws(ClusterError) in
            try await change(service)
            return .ok
        }
    }
}

extension RESPConnection {
    // MARK: Postponed requests

    /// The present request stays in the input, and is executed again when the reason may be gone.
    @inline(never)
    func wait(for reason: RequestWait) {
        inbound.postpone()
        switch reason {
        case .service:
            thread.waits.resumeWhenServing(self)
            inbound.awaitsService = true
        case .links: thread.waits.resumeWhenUnthrottled(self)
        case .pause: thread.waits.resumeWhenUnpaused(self)
        }
    }

    /// Whether requests or replies wait in ``WaitQueues/resumeWhenServing(_:)``.
    var isInServiceQueue: Bool { inbound.awaitsService || outbound.awaitsLease }

    /// Sends the replies and executes the requests that have waited for a lease, a slot or room.
    func resumeService() {
        let hasReplies = exchange(&outbound.awaitsLease, with: false)
        let hasRequests = exchange(&inbound.awaitsService, with: false)
        if hasReplies { endTurn() }
        if hasRequests { takeTurn() }
    }

    /// The present request is executed again after other clients have had their turn.
    func continueInNextTurn() {
        inbound.postpone()
        thread.waits.resumeLater(self)
    }

    /// Whether `CLIENT PAUSE` holds the command back. As in Redis, it holds back no redirect.
    func mustPause(_ id: CommandID, _ frame: CommandFrame) -> Bool {
        guard let scope = thread.pause, info.sentinel == nil else { return false }
        let transaction = id == .exec ? session?.transaction : nil
        let isWrite = transaction?.hasWrites ?? id.isWrite
        guard isWrite || scope == .all || transaction?.contains(\.mayReplicate) ?? id.mayReplicate
        else {
            return false
        }
        // Otherwise only a restart could end a pause that was too long by mistake.
        if id == .unpause || ServerCommand.table[id].flags.contains(.noAuth) { return false }
        let route =
            transaction?.routing ?? ServerCommand.table.routing(of: frame, for: id, in: database)
        var request = ServingGate.Request(
            route, isWrite: isWrite, readsCopies: options.readsCopies)
        request.author = Client(self).author
        guard case .slot = route, case .refuse = thread.gate.admit(request) else {
            return true
        }
        return false
    }

    // MARK: Pending replies

    /// The connection executes nothing until the reply is written. The reply is dropped if the
    /// connection is gone by then.
    ///
    /// - Returns: The work, to cancel it. Nil if the connection is gone, or within `EXEC`.
    @discardableResult
    func answerLater(_ pending: PendingReply) -> Task<Void, Never>? {
        guard let context, !isInExec else { return nil }
        inbound.beginWait(keepsRequest: false)
        let executor = thread.executor
        let service = service
        let connection = NIOLoopBound(self, eventLoop: context.eventLoop)
        return Task(executorPreference: executor) {
            let result: Result<LateReply, ClusterError>
            do throws(ClusterError) {
                result = .success(try await pending.work(service))
            } catch {
                result = .failure(error)
            }
            executor.execute { connection.value.finish(result) }
        }
    }

    private func finish(_ result: Result<LateReply, ClusterError>) {
        // A subscriber that does not read may have been cut off meanwhile.
        guard let context, context.channel.isActive, !inbound.isClosing else { return }
        inbound.endWait()
        thread.reply.version = options.version
        let result = blocked.endsWithError ? .success(.error(Self.unblockedError)) : result
        compose(result, into: &thread.reply)
        endLateCall(with: result)
        keepOrDropReply(since: 0, in: &thread.reply)
        if case .success(.end) = result { inbound.close() }
        write(context)
        serveWaiting(context)
    }

    private func compose(_ result: Result<LateReply, ClusterError>, into reply: inout ReplyWriter) {
        switch result {
        case .success(.ok): reply.ok()
        case .success(.written):
            thread.refresh()
            thread.dependencies.hasKeys = true
            reply.dependOnAllWrites()
            acknowledgeWrite()
            reply.ok()
        case .success(.integer(let value)): reply.integer(value)
        case .success(.copies(let count)): reply.integer(dependOnLastWrite() ? count : 0)
        case .success(.text(let text)): reply.simple(text: text)
        case .success(.bulk(let text)): reply.bulk(text: text)
        case .success(.several(let results)):
            reply.array(results.count)
            for result in results { compose(result, into: &reply) }
        case .success(.error(let line)): reply.error(text: line)
        case .success(.end): break
        case .failure(let error):
            if case .forbidden = error { recordMissingRole() }
            reply.error(text: RESPErrorTable.line(for: error, in: thread.gate.routing.keyspace))
        }
    }

    /// Makes the present reply wait if the lease of the client's last write has just lapsed.
    ///
    /// - Returns: False if a failover may have discarded that write.
    private func dependOnLastWrite() -> Bool {
        guard let lease = outbound.writeLease else { return true }
        let verdict = lease.verdict(at: NodeClock.now(), refreshedGate)
        guard verdict == .awaitLease, thread.gate.awaitsRenewal else { return verdict == .send }
        thread.dependencies.depend(on: lease)
        return true
    }

    // MARK: Half-closed clients

    // TCP does not show whether a client has closed its socket, or only its sending side. The
    // second kind gets its replies. The first kind must not keep its connection during a long wait.

    /// A client that leaves during the wait for a new lease has probably timed out. It may repeat
    /// its request elsewhere, so this node must not execute it seconds later.
    func dropRequestsAwaitingLease(_ context: ChannelHandlerContext) {
        guard inbound.awaitsService, refreshedGate().awaitsRenewal else { return }
        inbound.close()
        finishBatch(context)
    }

    /// The client sends nothing more. `WAIT` answers now, and every other wait gets a time limit.
    func endWaits(_ context: ChannelHandlerContext) {
        blocked.task?.cancel()
        closeIfStillWaiting(context)
    }

    /// A change that has begun goes on without its client, as in Redis.
    private func closeIfStillWaiting(_ context: ChannelHandlerContext) {
        guard context.channel.isActive else { return }
        let unexecuted = backlog.readableBytes
        thread.eventLoop.run(after: server.settings.halfClosedTimeout) { [weak self] in
            guard let self, let context = self.context else { return }
            // Otherwise this node waits for the client to read.
            let isWaiting = inbound.isSuspended || outbound.hasHeldReplies
            guard isWaiting, backlog.readableBytes == unexecuted else {
                return closeIfStillWaiting(context)
            }
            context.close(promise: nil)
        }
    }
}
