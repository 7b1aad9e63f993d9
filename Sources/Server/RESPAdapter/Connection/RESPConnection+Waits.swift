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
        state.pointee.phase = .yielding
        state.pointee.isPostponed = true
        switch reason {
        case .service: thread.waits.resumeWhenServing(self)
        case .links: thread.waits.resumeWhenUnthrottled(self)
        case .pause: thread.waits.resumeWhenUnpaused(self)
        }
    }

    /// Whether `CLIENT PAUSE` holds the command back. As in Redis, it holds back no redirect.
    func mustPause(_ id: CommandID, _ frame: CommandFrame) -> Bool {
        guard let scope = thread.state.pointee.pause else { return false }
        let transaction = id == .exec ? state.pointee.session?.transaction : nil
        let isWrite = transaction?.hasWrites ?? id.isWrite
        guard isWrite || scope == .all || transaction?.contains(\.mayReplicate) ?? id.mayReplicate
        else {
            return false
        }
        // Otherwise only a restart could end a pause that was too long by mistake.
        if id == .unpause || ServerCommand.table[id].flags.contains(.noAuth) { return false }
        let route = transaction?.routing ?? ServerCommand.table.routing(of: frame, for: id)
        let request = ServingGate.Request(
            route, isWrite: isWrite, readsCopies: state.pointee.options.readsCopies)
        guard case .slot = route, case .refuse = thread.state.pointee.gate.admit(request) else {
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
        guard let context = state.pointee.context, !state.pointee.isInExec else { return nil }
        state.pointee.phase = .waiting
        let (executor, service) = (thread.executor, service)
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
        guard let context = state.pointee.context, context.channel.isActive,
            state.pointee.phase != .closing
        else { return }
        precondition(
            state.pointee.phase == .waiting, "a late reply in phase \(state.pointee.phase)")
        state.pointee.phase = .serving
        thread.state.pointee.reply.version = state.pointee.options.version
        let result =
            state.pointee.isUnblockedWithError ? .success(.error(Self.unblockedError)) : result
        state.pointee.isUnblockedWithError = false
        compose(result)
        endLateCall(with: result)
        keepOrDropReply(since: 0)
        if case .success(.end) = result { state.pointee.phase = .closing }
        write(context)
        serveWaiting(context)
    }

    private func compose(_ result: Result<LateReply, ClusterError>) {
        switch result {
        case .success(.ok): thread.state.pointee.reply.ok()
        case .success(.written):
            thread.state.pointee.refresh(server, at: 0)
            thread.state.pointee.dependsOnKeys = true
            acknowledgeWrite()
            thread.state.pointee.reply.ok()
        case .success(.integer(let value)): thread.state.pointee.reply.integer(value)
        case .success(.copies(let count)):
            let isKept = state.pointee.writeLease?.isUnbroken(at: NodeClock.now(), refreshedGate)
            thread.state.pointee.reply.integer(isKept == false ? 0 : count)
        case .success(.text(let text)): thread.state.pointee.reply.simple(text: text)
        case .success(.bulk(let text)): thread.state.pointee.reply.bulk(text: text)
        case .success(.several(let results)):
            thread.state.pointee.reply.array(results.count)
            for result in results { compose(result) }
        case .success(.error(let line)): thread.state.pointee.reply.error(text: line)
        case .success(.end): break
        case .failure(let error):
            if case .forbidden = error { recordMissingRole() }
            thread.state.pointee.reply.error(text: RESPErrorTable.line(for: error))
        }
    }

    // MARK: Half-closed clients

    // TCP does not show whether a client has closed its socket, or only its sending side. The
    // second kind gets its replies. The first kind must not keep its connection during a long wait.

    /// The client sends nothing more. `WAIT` answers now, and every other wait gets a time limit.
    func endWaits(_ context: ChannelHandlerContext) {
        state.pointee.wait?.cancel()
        closeIfStillWaiting(context)
    }

    /// A change that has begun goes on without its client, as in Redis.
    private func closeIfStillWaiting(_ context: ChannelHandlerContext) {
        guard context.channel.isActive else { return }
        let unexecuted = state.pointee.backlog.readableBytes
        let timeout = TimeAmount.nanoseconds(server.settings.halfClosedTimeout.wholeNanoseconds)
        context.eventLoop.assumeIsolated().scheduleTask(in: timeout) { [weak self] in
            guard let self, let context = state.pointee.context else { return }
            guard isWaiting, state.pointee.backlog.readableBytes == unexecuted else {
                return closeIfStillWaiting(context)
            }
            context.close(promise: nil)
        }
    }

    /// Whether the client waits for this node. Otherwise this node waits for it to read.
    private var isWaiting: Bool {
        switch state.pointee.phase {
        case .waiting, .yielding: true
        case .serving, .closing: state.pointee.heldReplies > 0
        }
    }
}
