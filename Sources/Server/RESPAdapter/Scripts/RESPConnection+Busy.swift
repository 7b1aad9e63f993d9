// The requests that a connection answers while a script keeps the node busy; see `BusyResponder`.

import ClusterService
import DataPath
import EmberCluster
import HostSystem
import Keyspace
import NIOCore
import RESPCodec

extension RESPConnection {
    /// Bytes of one read, and of a request that is read whole during a script.
    private static let busyReadSize = 16 << 10
    private static let busyBacklogLimit = 1 << 20

    /// The commands with the flag `allow_busy` that lock no partition. The others wait.
    private static let busyCommands = [
        "auth", "discard", "function|kill", "function|stats", "hello", "multi", "quit",
        "script|kill",
    ].map(CommandID.named)

    /// Whether the connection owes its client no reply that needs the lease, the disk or replicas.
    /// One that watches keys is left out, because the end of a watch locks a partition.
    var mayServeWhileBusy: Bool {
        guard let context = state.pointee.context, context.channel.isActive else { return false }
        return state.pointee.isIdle && state.pointee.phase == .serving && !state.pointee.isBusy
            && state.pointee.heldReplies == 0 && state.pointee.unsent.lease == nil
            && state.pointee.announcement == .done && !state.pointee.isBehind
            && state.pointee.session?.isWatching != true && canWrite(context)
            && state.pointee.backlog.readableBytes < Self.busyBacklogLimit
    }

    /// Reads from the socket, if it is given, and answers the complete requests.
    func serveWhileBusy(from input: RawSocket?, error: @autoclosure () -> String) {
        if let input {
            // In this phase the bytes only pass TLS, and go into the backlog.
            state.pointee.phase = .yielding
            input.read(upTo: Self.busyReadSize, into: info.channel)
            guard state.pointee.phase == .yielding, info.channel.isActive else { return }
            state.pointee.phase = .serving
            answerBacklog(error: error())
        }
        socket.flush()
    }

    private func answerBacklog(error: String) {
        let shared = thread.state
        if state.pointee.access.generation != server.access.gate.generation { renewLogin() }
        shared.pointee.reply.version = state.pointee.options.version
        let backlog = state.pointee.backlog
        let consumed = backlog.withUnsafeReadableBytes { answer($0, error: error) }
        state.pointee.backlog.moveReaderIndex(forwardBy: consumed)
        _ = countUnauthenticatedReplies()
        guard !shared.pointee.reply.isEmpty else { return }
        countOutput(shared.pointee.reply.count)
        socket.write(ByteBuffer(bytes: shared.pointee.reply.bytes))
        shared.pointee.reply.removeAll()
    }

    /// - Returns: The number of bytes of the requests that have their replies.
    private func answer(_ input: UnsafeRawBufferPointer, error: String) -> Int {
        var consumed = 0
        while consumed < input.count, state.pointee.phase == .serving {
            switch state.pointee.parser.next(UnsafeRawBufferPointer(rebasing: input[consumed...])) {
            case .request(let frame, let count):
                answer(frame, error: error)
                if !exchange(&state.pointee.isPostponed, with: false) { consumed += count }
            case .blank(let count): consumed += count
            case .incomplete: return consumed
            case .invalid(let error):
                refuse(error)
                return input.count
            }
        }
        return consumed
    }

    private func answer(_ frame: CommandFrame, error: String) {
        let shared = thread.state
        let mark = shared.pointee.reply.count
        shared.pointee.timer.restart()
        let id = resolve(frame, since: mark)
        if let id, Self.busyCommands.contains(id) {
            dispatch(id, frame)
        } else if let id, shared.pointee.commands.flags(of: id).contains(.allowBusy) {
            state.pointee.isPostponed = true
            giveWay()
        } else if let id, state.pointee.access.isUnrestricted || permits(id, frame) {
            refuse(id, error)
        }
        guard !state.pointee.isPostponed else { return }
        countCall(id, frame, since: mark, state, shared)
        endReversedCaching(after: id)
        if state.pointee.options.replyMode != .on { keepOrDropReply(since: mark) }
    }
}
