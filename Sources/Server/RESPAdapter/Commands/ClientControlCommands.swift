import ClusterService
import EmberCluster
import HostSystem
import Logging
import NIOCore
import RESPCodec
import Synchronization

/// The subcommands of `CLIENT` that act on other connections. Their replies wait until the other
/// I/O threads have obeyed, unless they are part of a transaction.
enum ClientControlCommands {
    private typealias Filter = (ClientInfo) -> Bool

    /// A century, in milliseconds. A longer pause would overflow the clock.
    private static let pauseMax: Int64 = 100 * 365 * 86_400_000

    // MARK: KILL

    /// `CLIENT KILL ip:port` and `CLIENT KILL filter value [filter value ...]`
    static func kill(
        _ request: Request, _ client: Client, into reply: inout ReplyWriter
    ) throws(CommandError) {
        let isOldForm = request.count == 3
        let address = request.text(at: 2)
        let filters: [Filter] = isOldForm ? [{ $0.address == address }] : try filters(of: request)
        let found = request.server.registry.clients.filter { other in
            filters.allSatisfy { $0(other) }
        }
        if isOldForm, found.isEmpty { throw .line("ERR No such client") }
        let others = found.filter { $0 !== request.sender }.map(\.channel)
        let count = found.count
        if !others.isEmpty { client.recordChange("close_clients", "count=\(others.count)") }
        for channel in others { channel.close(promise: nil) }
        if others.count < count { client.close() }
        guard others.count == count, count > 0, !client.isInExec else {
            return isOldForm ? reply.ok() : reply.integer(count)
        }
        client.answerLater(
            PendingReply { _ in
                for channel in others { try? await channel.closeFuture.get() }
                return isOldForm ? .ok : .integer(count)
            })
    }

    /// As in Redis, the last value of a filter counts.
    private static func filters(of request: Request) throws(CommandError) -> [Filter] {
        guard request.count % 2 == 0 else { throw .syntax }
        let sender = request.sender
        var filters: [String: Filter] = ["skipme": { $0 !== sender }]
        for position in stride(from: 2, to: request.count, by: 2) {
            let name = request.text(at: position).lowercased()
            filters[name] = try filter(name, request, at: position + 1)
        }
        return Array(filters.values)
    }

    private static func filter(
        _ name: String, _ request: Request, at position: Int
    ) throws(CommandError) -> Filter {
        let text = request.text(at: position)
        let sender = request.sender
        switch name {
        case "id":
            guard let id = parseDecimal(request.frame[position]), id > 0 else {
                throw .line("ERR client-id should be greater than 0")
            }
            return { $0.id == id }
        case "maxage":
            guard let seconds = parseDecimal(request.frame[position]) else {
                throw .line("ERR maxage is not an integer or out of range")
            }
            guard seconds > 0 else { throw .line("ERR maxage should be greater than 0") }
            let now = NodeClock.now()
            return { $0.since.duration(to: now).components.seconds >= seconds }
        case "type": return try request.clientType(at: position)
        case "user":
            guard request.server.access.gate.table.user(named: text) != nil else {
                throw .line("ERR No such user '\(text)'")
            }
            return { $0.details.withLock { $0.user.hasSameBytes(as: text) } }
        case "addr": return { $0.address == text }
        case "laddr": return { $0.localAddress == text }
        case "name" where !text.isEmpty:
            return { $0.details.withLock { $0.name.hasSameBytes(as: text) } }
        case "skipme" where request.has("yes", at: position): return { $0 !== sender }
        case "skipme" where request.has("no", at: position): return { _ in true }
        default: throw .syntax
        }
    }

    // MARK: UNBLOCK

    /// `CLIENT UNBLOCK id [TIMEOUT|ERROR]`
    static func unblock(
        _ request: Request, _ client: Client, into reply: inout ReplyWriter
    ) throws(CommandError) {
        guard request.count <= 4 else {
            throw .line(
                "ERR unknown subcommand or wrong number of arguments for 'unblock'. "
                    + "Try CLIENT HELP."
            )
        }
        let isError = request.count == 4 && request.has("error", at: 3)
        guard isError || request.count == 3 || request.has("timeout", at: 3) else {
            throw .line("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR")
        }
        let id = UInt64(clamping: try request.integer(at: 2))
        guard let other = request.server.registry.client(id: id),
            other.isBlocked.load(ordering: .relaxed)
        else { return reply.integer(0) }
        let channel = other.channel
        let unblocked = channel.eventLoop.submit {
            try channel.pipeline.syncOperations.handler(type: RESPConnection.self)
                .unblock(withError: isError)
        }
        guard !client.isInExec else { return reply.integer(1) }
        client.answerLater(
            PendingReply { _ in .integer((try? await unblocked.get()) == true ? 1 : 0) })
    }

    // MARK: PAUSE

    /// `CLIENT PAUSE milliseconds [WRITE|ALL]`
    static func pause(
        _ request: Request, _ client: Client, into reply: inout ReplyWriter
    ) throws(CommandError) {
        guard request.count <= 4 else { throw request.arityError }
        let isWrites = request.count == 4 && request.has("write", at: 3)
        guard isWrites || request.count == 3 || request.has("all", at: 3) else {
            throw .line("ERR CLIENT PAUSE mode must be WRITE or ALL")
        }
        guard let timeout = parseDecimal(request.frame[2]) else {
            throw .line("ERR timeout is not an integer or out of range")
        }
        guard timeout >= 0 else { throw .line("ERR timeout is negative") }
        let server = request.server
        server.pause.begin(
            isWrites ? .writes : .all, for: .milliseconds(min(timeout, pauseMax)),
            at: NodeClock.now(), in: server.keyspace)
        server.logger.notice(
            "clients paused",
            metadata: [
                "commands": isWrites ? "write" : "all", "ms": "\(timeout)",
                "client": "\(request.sender.address)",
            ])
        client.recordChange("pause_clients", "commands=\(isWrites ? "write" : "all") ms=\(timeout)")
        guard server.settings.threads > 1, !client.isInExec else { return reply.ok() }
        // A thread that runs a task has ended its batch, and its next batch sees the pause.
        var loops: [any EventLoop] = []
        for other in server.registry.clients {
            let loop = other.channel.eventLoop
            if !loops.contains(where: { $0 === loop }) { loops.append(loop) }
        }
        let batches = loops.map { $0.submit {} }
        client.answerLater(
            .ok { _ in
                for batch in batches { try? await batch.get() }
            })
    }

    static func unpause(_ request: Request, _ client: Client, into reply: inout ReplyWriter) {
        let server = request.server
        if server.pause.scope(at: NodeClock.now()) != nil {
            server.logger.notice(
                "clients unpaused", metadata: ["client": "\(request.sender.address)"])
            client.recordChange("unpause_clients")
        }
        server.pause.endIfOver(at: .distantFuture, in: server.keyspace)
        reply.ok()
    }
}
