// Commands that wait for the cluster. Their replies come later.

import ClusterEngine
import ClusterService
import EmberCluster
import NIOCore
import RESPCodec

/// The reply of a command that had to wait for the cluster.
enum LateReply: Sendable {
    case ok
    /// The same for a write: it leaves when the effects are safe.
    case written
    case integer(Int)
    /// A simple string.
    case text(String)
    /// An array: the replies of a transaction.
    case several([Result<LateReply, ClusterError>])
    /// An error, as a line without its leading `-`.
    case error(String)
    /// Everything has been written, and the connection closes.
    case end
}

extension RESPConnection {
    /// Does work that waits; the connection executes nothing until its reply is written. The result
    /// for a connection that is gone is dropped.
    ///
    /// - Returns: The work, to cancel it. Nil if the connection is gone, or within `EXEC`.
    @discardableResult
    func answerLater(
        _ work: @escaping @Sendable () async throws(ClusterError) -> LateReply
    ) -> Task<Void, Never>? {
        guard let context = state.pointee.context, !state.pointee.isInExec else { return nil }
        state.pointee.phase = .waiting
        let eventLoop = context.eventLoop
        let channel = context.channel
        let connection = NIOLoopBound(self, eventLoop: eventLoop)
        return Task(executorPreference: thread.executor) {
            let result: Result<LateReply, ClusterError>
            do throws(ClusterError) {
                result = .success(try await work())
            } catch {
                result = .failure(error)
            }
            // A stopped server has no event loop any more, but then its connections are closed.
            guard channel.isActive else { return }
            eventLoop.execute { connection.value.finish(result) }
        }
    }

    private func finish(_ result: Result<LateReply, ClusterError>) {
        guard let context = state.pointee.context, context.channel.isActive else { return }
        precondition(
            state.pointee.phase == .waiting, "a late reply in phase \(state.pointee.phase)")
        state.pointee.phase = .serving
        thread.state.pointee.reply.version = state.pointee.version
        compose(result)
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
            thread.state.pointee.acknowledgesWrite = true
            thread.state.pointee.reply.ok()
        case .success(.integer(let value)): thread.state.pointee.reply.integer(value)
        case .success(.text(let text)): thread.state.pointee.reply.simple(text: text)
        case .success(.several(let results)):
            thread.state.pointee.reply.array(results.count)
            for result in results { compose(result) }
        case .success(.error(let line)): thread.state.pointee.reply.error(text: line)
        case .success(.end): break
        case .failure(let error):
            thread.state.pointee.reply.error(text: RESPErrorTable.line(for: error))
        }
    }
}
