// The requests that a connection answers while a script keeps the node busy; see `BusyResponder`.

import DataPath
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
        guard let context, context.channel.isActive else { return false }
        return inbound.isIdle && outbound.isIdle && session?.isWatching != true && canWrite
            && backlog.readableBytes < Self.busyBacklogLimit
    }

    /// Reads from the socket, if it is given, and answers the complete requests.
    ///
    /// - Parameter reply: Empty before and after. The thread's own writer is in use.
    func serveWhileBusy(
        from input: RawSocket?, error: @autoclosure () -> String, into reply: inout ReplyWriter
    ) {
        // A change of writability must not begin a batch now. The turn that follows catches up.
        inbound.beginFlush()
        defer { _ = inbound.endFlush(canWrite: false) }
        if let input {
            // The thread's gate has the time at which the script began.
            info.meter.advance(to: NodeClock.now())
            // In this phase the bytes only pass TLS, and go into the backlog.
            inbound.yield()
            input.read(upTo: Self.busyReadSize, into: info.channel)
            guard info.channel.isActive, inbound.takeTurn() else { return }
            answerBacklog(error: error(), into: &reply)
        }
        socket.flush()
    }

    private func answerBacklog(error: String, into reply: inout ReplyWriter) {
        renewLoginIfStale()
        reply.version = options.version
        let input = backlog
        let consumed = input.withUnsafeReadableBytes { answer($0, error: error, into: &reply) }
        backlog.moveReaderIndex(forwardBy: consumed)
        _ = countUnauthenticatedReplies(reply.count)
        guard !reply.isEmpty else { return }
        countOutput(reply.count)
        socket.write(ByteBuffer(bytes: reply.bytes))
        reply.removeAll()
    }

    /// - Returns: The number of bytes of the requests that have their replies.
    private func answer(
        _ input: UnsafeRawBufferPointer, error: String, into reply: inout ReplyWriter
    ) -> Int {
        var consumed = 0
        while consumed < input.count, inbound.isServing {
            switch parser.next(UnsafeRawBufferPointer(rebasing: input[consumed...])) {
            case .request(let frame, let count):
                answer(frame, error: error, into: &reply)
                if inbound.consumeRequest(of: count) { consumed += count }
            case .blank(let count): consumed += count
            case .incomplete: return consumed
            case .invalid(let error):
                refuse(error, into: &reply)
                return input.count
            }
        }
        return consumed
    }

    private func answer(_ frame: CommandFrame, error: String, into reply: inout ReplyWriter) {
        let mark = reply.count
        // The thread's timer measures the script.
        var timer = CommandTimer()
        timer.restart()
        let id = resolve(frame, into: &reply)
        if let id, Self.busyCommands.contains(id) || info.sentinel != nil && id.asksSentinel {
            dispatch(id, frame, into: &reply)
        } else if let id, thread.commands.flags(of: id).contains(.allowBusy) {
            continueInNextTurn()
        } else if let id, access.isUnrestricted || permits(id, frame, into: &reply) {
            refuse(id, error, into: &reply)
        }
        guard !inbound.isPostponed else { return }
        let lap = timer.lap()
        info.meter.addCommands(1, nanoseconds: lap)
        countRequest(
            id, frame, of: frame.requestByteCount, reply.bytes, since: mark, nanoseconds: lap)
        endReversedCaching(after: id)
        if options.replyMode != .on { keepOrDropReply(since: mark, in: &reply) }
    }
}
