import EmberCluster
import Glibc
import HostSystem
import KeyArchive
import KeyBackup
import Synchronization

/// One fetch of a shard's keys, on a thread of its own.
final class ShardDownload: Sendable {
    struct Outcome: Sendable {
        /// Of the slots that the nodes have confirmed.
        var parts: [BackupPart] = []
        /// Nil if all slots have come.
        var error: (any Error)?
    }

    private struct State {
        var byteCount = 0
        var keyCount = 0
        var outcome: Outcome?
    }

    /// A node that is silent for so long is given up. It may wait for a leader for half of that.
    private static let stallTimeout = Duration.seconds(10)

    let fetch: BackupPlan.Fetch
    private let state = Mutex(State())
    /// Locked while the thread writes to the directory.
    private let isStopped = Mutex(false)

    /// - Parameter clients: One for each source of the fetch.
    init(
        _ fetch: BackupPlan.Fetch, of keyspace: KeyspaceKind, from clients: [APIClient],
        to location: ArchiveLocation
    ) {
        self.fetch = fetch
        let thread = startThread { [self] in
            let writer = FetchWriter(
                fetch, of: keyspace, id: .random(in: 0 ... .max), to: BackupFolder(), in: location)
            var outcome = Outcome()
            do { try run(writer, from: clients, location.sizes) } catch { outcome.error = error }
            outcome.parts = writer.parts
            state.withLock { $0.outcome = outcome }
        }
        pthread_detach(thread)
    }

    /// Of the present stream.
    var progress: (byteCount: Int, keyCount: Int) { state.withLock { ($0.byteCount, $0.keyCount) } }

    /// Nil while the fetch runs.
    var outcome: Outcome? { state.withLock { $0.outcome } }

    /// Nothing is written to the directory after this call, although the thread may go on.
    func stop() { isStopped.withLock { $0 = true } }

    private func run(_ writer: FetchWriter, from clients: [APIClient], _ sizes: ObjectSizes) throws
    {
        for (source, client) in zip(fetch.sources, clients) {
            var failure: (any Error)?
            do {
                try download(source.shard, from: client, into: writer.stream, sizes)
            } catch  where KeyCollector.isOfNode(error) {
                failure = error
            }
            // The slots that were confirmed before a failure stay.
            guard try !write({ try await writer.endStream() }) else { continue }
            if let failure { throw failure }
            return
        }
    }

    private func download(
        _ shard: ShardID, from client: APIClient, into stream: PartWriter, _ sizes: ObjectSizes
    ) throws {
        var request = APIRequest("GET", "/v1/shards/\(shard)/rdb")
        request.query["slots"] = fetch.slots.ranges.map(\.description).joined(separator: ",")
        request.query["open_revision"] = fetch.openRevision.map { "\($0)" }
        request.timeout = Self.stallTimeout
        request.isRetried = false
        var uploadedCount = 0
        let receive = { [self] (bytes: UnsafeRawBufferPointer) throws in
            try stream.receive(bytes)
            state.withLock {
                $0.byteCount = stream.byteCount
                $0.keyCount = stream.keyCount
            }
            guard stream.byteCount - uploadedCount > sizes.partByteCount else { return }
            uploadedCount = stream.byteCount
            try write { try await stream.upload() }
        }
        try client.download(request, receive: receive)
        guard stream.isWhole else {
            throw CommandError("the download ended unexpectedly", status: .unavailable)
        }
    }

    private func write<Value: Sendable>(_ work: @escaping () async throws -> Value) throws -> Value
    {
        try isStopped.withLock { isStopped in
            guard !isStopped else { throw CommandError(.interrupted) }
            return try blocking(work)
        }
    }
}
