import EmberCluster
import Glibc
import HostSystem
import KeyBackup
import Synchronization

/// The file of one shard, and the thread that fetches keys into it.
///
/// `@unchecked`: the thread owns `file` from ``start(_:from:)`` until it has stored its outcome
/// under the lock of `state`. At all other times the caller owns it.
final class ShardDownload: @unchecked Sendable {
    struct Outcome: Sendable {
        let fetch: BackupPlan.Fetch
        /// Nil if all slots have come.
        let error: (any Error)?
    }

    private struct State {
        var byteCount = 0
        var keyCount = 0
        var outcome: Outcome?
    }

    /// A node that is silent for so long is given up. It may wait for a leader for half of that.
    private static let stallTimeout = Duration.seconds(10)

    private let shard: ShardID
    private let output: BackupFile
    private var file: ShardFile
    private var nodes: Set<NodeID> = []
    private let state = Mutex(State())

    init(of shard: ShardID, to output: BackupFile) throws {
        self.shard = shard
        self.output = output
        file = try ShardFile(writingTo: output, now: NodeClock.wallMilliseconds() / 1_000)
    }

    /// What has arrived so far. Any thread may ask.
    var progress: (byteCount: Int, keyCount: Int) { state.withLock { ($0.byteCount, $0.keyCount) } }

    /// The slots that are whole. No fetch may be running.
    var slots: SlotSet { file.slots }

    /// - Parameter clients: One for each source of the fetch.
    func start(_ fetch: BackupPlan.Fetch, from clients: [APIClient]) {
        let thread = startThread { [self] in
            var failure: (any Error)?
            let before = file.slots
            do { try run(fetch, from: clients) } catch { failure = error }
            do { try file.rollBack() } catch { failure = error }
            if file.slots != before { nodes.formUnion(fetch.sources.map(\.node)) }
            noteProgress()
            let outcome = Outcome(fetch: fetch, error: failure)
            state.withLock { $0.outcome = outcome }
        }
        pthread_detach(thread)
    }

    /// Returns the end of the last fetch, once.
    func takeOutcome() -> Outcome? { state.withLock { $0.outcome.take() } }

    /// Ends the file and flushes it.
    func finish() throws -> BackupManifest.File {
        try file.finish()
        try output.flush()
        return BackupManifest.File(
            name: BackupManifest.fileName(of: shard), shard_id: shard.description,
            node_ids: nodes.sorted().map(\.description), slots: file.slots.documents,
            key_count: file.end.keyCount, byte_count: file.end.byteCount,
            crc64: file.end.crc64.hexadecimal)
    }

    private func run(_ fetch: BackupPlan.Fetch, from clients: [APIClient]) throws {
        var receiver = fetch.makeReceiver()
        for (source, client) in zip(fetch.sources, clients) {
            var request = APIRequest("GET", "/v1/shards/\(source.shard)/rdb")
            request.query["slots"] = fetch.slots.ranges.map(\.description).joined(separator: ",")
            request.query["open_revision"] = fetch.openRevision.map { "\($0)" }
            (request.timeout, request.isRetried) = (Self.stallTimeout, false)
            let receive = { [self] (bytes: UnsafeRawBufferPointer) throws in
                try receiver.receive(bytes, into: &file)
                noteProgress()
            }
            try client.download(request, receive: receive)
            guard receiver.endStream(of: &file) else {
                throw CommandError("the stream has ended early", status: .unavailable)
            }
        }
    }

    private func noteProgress() {
        let end = file.end
        state.withLock { ($0.byteCount, $0.keyCount) = (end.byteCount, end.keyCount) }
    }
}
