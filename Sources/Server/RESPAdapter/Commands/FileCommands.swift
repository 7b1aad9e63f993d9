// The keys as a file: on the disk of the node, or sent to `redis-cli --rdb` and `--cluster backup`.

import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import HostSystem
import Logging
import NIOCore
import RESPCodec

enum FileCommands {
    /// An empty file from a spare would pass for a backup.
    private static func requireDatabases(for request: Request) throws(CommandError) {
        guard ServingGate(request.server.serving, at: NodeClock.now()).lacksDatabases else {
            return
        }
        throw .line(
            """
            READONLY This node is a spare and serves no databases; connect to the primary or a \
            replica.
            """)
    }

    static func save(_ request: Request) throws(CommandError) -> PendingReply {
        try requireDatabases(for: request)
        return PendingReply { service in
            do throws(KeyFilesError) {
                try await service.keyFiles.save()
                return .ok
            } catch {
                return .error(error.line)
            }
        }
    }

    /// `BGSAVE [SCHEDULE]`
    static func saveInBackground(
        _ request: Request, _ client: Client, into reply: inout ReplyWriter
    ) throws(CommandError) {
        guard request.count == 1 || request.count == 2 && request.has("schedule", at: 1) else {
            throw .syntax
        }
        try requireDatabases(for: request)
        let files = request.server.service.keyFiles
        let blocker = files.status.isSaving ? KeyFilesError.isSaving : files.blocker
        if let blocker { throw .line(blocker.line) }
        // A failure is logged, and shown by `INFO`.
        Task { try? await files.save() }
        reply.simple(client.isInExec ? "Background saving scheduled" : "Background saving started")
    }

    /// `BGREWRITEAOF`
    static func rewriteLog(
        _ request: Request, _ client: Client, into reply: inout ReplyWriter
    ) throws(CommandError) {
        guard let persistence = request.server.persistence else {
            throw .line(
                """
                ERR there is no append-only log to rewrite, because this node keeps its keys in \
                memory only
                """)
        }
        guard !persistence.status.isBaseUnderWay else {
            throw .line("ERR Background append only file rewriting already in progress")
        }
        do throws(ClusterError) {
            try persistence.requestBase()
        } catch {
            throw .line(RESPErrorTable.line(for: error))
        }
        let state = client.isInExec ? "scheduled" : "started"
        reply.simple(text: "Background append only file rewriting \(state)")
    }

    static func lastSave(_ request: Request, into reply: inout ReplyWriter) {
        reply.integer(Int(request.server.service.keyFiles.status.lastSuccess))
    }

    /// `REPLCONF option value ...`. A server of Redis sends its port; a tool does not.
    static func configureReplication(
        _ request: Request, _ client: Client, into reply: inout ReplyWriter
    ) throws(CommandError) {
        guard request.count % 2 == 1 else { throw .syntax }
        for position in stride(from: 1, to: request.count, by: 2)
        where request.has("listening-port", at: position) {
            client.options.isReplica = true
        }
        reply.ok()
    }

    /// The reply to `PSYNC`, and to `SYNC` from a server of Redis.
    static func refuseReplica(_ request: Request, into reply: inout ReplyWriter) {
        guard request.server.keyspaceKind == .slots else {
            return reply.error(
                """
                ERR Redis replication is not supported, except for snapshots with redis-cli --rdb. \
                To add a replica, add an ember-node to the cluster with emberctl
                """)
        }
        reply.error(
            """
            ERR Redis replication is not supported, except for snapshots with redis-cli --rdb and \
            --cluster backup. To add a replica, join an ember-node to the cluster and send it \
            CLUSTER REPLICATE
            """)
    }

    /// `SYNC`: a length, then the file. Nothing follows it, so the connection closes.
    static func sync(
        _ request: Request, _ client: Client, into reply: inout ReplyWriter
    ) throws(CommandError) {
        guard !client.options.isReplica else { return refuseReplica(request, into: &reply) }
        // It is a backup, and no key pattern restricts it.
        try client.authorize(.admin)
        try requireDatabases(for: request)
        guard client.shareChannel() else {
            return reply.error("ERR SYNC and PSYNC are invalid with pending output")
        }
        client.recordChange("copy_keys")
        let reader = FileReader(
            channel: request.sender.channel, name: request.sender.address,
            timeout: request.server.settings.stallLimit, log: request.server.logger)
        client.answerLater(
            PendingReply { service in
                let view = service.view
                let own = view.state.nodes[view.selfID].map { view.state.slots.slots(of: $0.shard) }
                if let reason = own.flatMap(view.state.refusal(ofCopying:)) {
                    return .error("ERR \(reason)")
                }
                do throws(KeyFilesError) {
                    await reader.send(try await service.keyFiles.copy())
                    return .end
                } catch {
                    return .error(error.line)
                }
            })
    }
}

/// A client of `SYNC`. While it reads, its file takes space on the disk of this node.
private struct FileReader: Sendable {
    /// In memory for one reader. The next part is read when the client has taken this one.
    private static let partByteCount = 256 << 10

    let channel: any Channel
    let name: String
    /// How long the client may take for one part.
    let timeout: Duration
    let log: Logger

    /// Ends early if the client has gone, or does not read any more.
    func send(_ file: any KeyFile) async {
        do {
            try await write(ByteBuffer(string: "$\(file.byteCount)\r\n"))
            var offset = 0
            while offset < file.byteCount {
                let part = try await file.read(from: offset, count: Self.partByteCount)
                try await write(ByteBuffer(bytes: part))
                offset += part.count
            }
        } catch {
            channel.close(promise: nil)
        }
    }

    private func write(_ part: ByteBuffer) async throws {
        let timer = channel.eventLoop.scheduleTask(in: TimeAmount(timeout)) {
            log.warning(
                "connection closed: the client is not reading the snapshot that it requested",
                metadata: ["client": "\(name)", "waited_ms": "\(timeout.wholeMilliseconds)"])
            channel.close(promise: nil)
        }
        defer { timer.cancel() }
        try await channel.writeAndFlush(part)
    }
}

extension KeyFilesError {
    /// The text of Redis where it knows the case.
    fileprivate var line: String {
        switch self {
        case .loading: "LOADING Redis is loading the dataset in memory"
        case .noRoom: "ERR No space left on device"
        case .isSaving: "ERR Background save already in progress"
        case .tooManyCopies(let count):
            """
            ERR \(count) clients are already downloading snapshots; retry when a download has \
            finished
            """
        case .failed(let reason): "ERR Cannot write the snapshot: \(reason)"
        }
    }
}
