// The keys as a file: on the disk of the node, or sent to `redis-cli --rdb` and `--cluster backup`.

import ClusterService
import EmberCluster
import HostSystem
import Keyspace
import Logging
import NIOCore
import RESPCodec

extension RESPConnection {
    func executeFiling(_ id: CommandID, _ frame: CommandFrame, into reply: inout ReplyWriter) {
        let files = server.service.keyFiles
        switch id.server {
        case .save:
            answerLater { () async throws(ClusterError) -> LateReply in
                do throws(KeyFilesError) {
                    try await files.save()
                    return .ok
                } catch {
                    return .error(error.line)
                }
            }
        case .bgsave: saveInBackground(frame, into: &reply)
        case .lastsave: reply.integer(Int(files.status.lastSuccess))
        case .sync where !state.pointee.isReplica: sendFile(or: &reply)
        case .replconf: configureReplication(frame, into: &reply)
        default:
            reply.error(
                """
                ERR this node sends its keys once, to redis-cli --rdb and --cluster backup. For a \
                replica, let an ember-node join the cluster and send it CLUSTER REPLICATE
                """)
        }
    }

    private func saveInBackground(_ frame: CommandFrame, into reply: inout ReplyWriter) {
        guard frame.count == 1 || frame.count == 2 && equalsIgnoringCase(frame[1], "schedule")
        else { return reply.error("ERR syntax error") }
        let files = server.service.keyFiles
        let obstacle = files.status.isSaving ? KeyFilesError.isSaving : files.obstacle
        if let obstacle { return reply.error(text: obstacle.line) }
        // A failure is logged, and shown by `INFO`.
        Task { try? await files.save() }
        reply.simple(
            state.pointee.isInExec ? "Background saving scheduled" : "Background saving started")
    }

    /// `REPLCONF option value ...`. A server of Redis says its port; a tool does not.
    private func configureReplication(_ frame: CommandFrame, into reply: inout ReplyWriter) {
        guard frame.count % 2 == 1 else { return reply.error("ERR syntax error") }
        for index in stride(from: 1, to: frame.count, by: 2)
        where equalsIgnoringCase(frame[index], "listening-port") {
            state.pointee.isReplica = true
        }
        reply.ok()
    }

    /// `SYNC`: a length, then the file. Nothing follows it, so the connection closes.
    private func sendFile(or reply: inout ReplyWriter) {
        // The file would overtake replies that may have to wait for replicas or for the disk.
        guard state.pointee.heldReplies == 0, !thread.state.pointee.dependsOnKeys else {
            return reply.error("ERR SYNC and PSYNC are invalid with pending output")
        }
        guard let channel = state.pointee.context?.channel else { return }
        let files = server.service.keyFiles
        let reader = FileReader(
            channel: channel, name: info.address, timeout: server.settings.stallLimit,
            log: server.logger)
        socket.share()
        answerLater { () async throws(ClusterError) -> LateReply in
            do throws(KeyFilesError) {
                await reader.send(try await files.copy())
                return .end
            } catch {
                return .error(error.line)
            }
        }
    }

    func writeKeyFiles(to info: inout InfoText) {
        let status = server.service.keyFiles.status
        info.field("rdb_bgsave_in_progress", status.isSaving ? 1 : 0)
        info.field("rdb_last_save_time", status.lastSuccess)
        info.field("rdb_last_bgsave_status", status.hasSucceeded ? "ok" : "err")
        info.field("rdb_saves", status.saves)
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
                "connection closed: the client does not read the copy of the keys that it wants",
                metadata: ["client": "\(name)", "waited_ms": "\(timeout.wholeMilliseconds)"])
            channel.close(promise: nil)
        }
        defer { timer.cancel() }
        try await channel.writeAndFlush(part)
    }
}

extension KeyFilesError {
    /// The words of Redis where it knows the case.
    fileprivate var line: String {
        switch self {
        case .loading: "LOADING Redis is loading the dataset in memory"
        case .noRoom: "ERR No space left on device"
        case .isSaving: "ERR Background save already in progress"
        case .tooManyCopies(let count):
            "ERR \(count) clients have copies of the keys already; try again when one has ended"
        case .failed(let reason): "ERR The keys cannot be written: \(reason)"
        }
    }
}
