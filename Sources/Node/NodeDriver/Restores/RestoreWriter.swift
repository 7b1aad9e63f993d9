import ClusterService
import DataPath
import EmberCluster
import KeyArchive
import Keyspace
import RDBFormat

/// Writes restored keys into a primary, for calls of ``PrimaryStream/write(_:by:in:)`` (see
/// "The archive" in KeyArchive/DESIGN.md). It handles the calls in order, and waits whenever a
/// client's write would.
///
/// It writes only to slots that this node serves alone. It waits for a paused slot, and skips the
/// keys of any other slot that it cannot write to.
struct RestoreWriter {
    typealias Outcome = Result<WrittenKeys, ArchiveError>

    struct Call {
        let keys: [ImportedKey]
        let rules: WriteRules
        let history: History
        let reply: ArchiveTask.Reply<Outcome>
        /// The number of keys that are done.
        var position = 0
        var written = WrittenKeys()

        var author: RequestAuthor { rules.job.map { .job($0) } ?? .client }
    }

    /// The most keys and bytes in one batch, which takes about a millisecond. Replication and
    /// migrations wait meanwhile, because they share the thread.
    private static let turnLimit = (keys: 1_024, bytes: 128 << 10)
    /// The lease and the routing are read again after this many bytes, as they are for the requests
    /// of a client.
    private static let refreshInterval = 16 << 10
    /// The pause between two batches of keys. It gives the thread time for replication and
    /// migrations.
    private static let yieldTime = Duration.microseconds(200)
    /// The pause after a batch of keys was blocked. It is short, because flow control blocks a fast
    /// restore often.
    private static let retryDelay = Duration.milliseconds(4)
    /// A call fails when it has made no progress for this long. The job then shows the reason.
    static let stallLimit = Duration.seconds(5)

    private var calls: [Call] = []
    private let restorer = KeyRestorer()
    private var due = Instant.zero
    /// Since when the oldest request has made no progress; nil unless it is blocked.
    private var stalledSince: Instant?

    var isIdle: Bool { calls.isEmpty }

    /// When the next batch of keys is due; nil if no request is pending.
    var deadline: Instant? { isIdle ? nil : due }

    mutating func add(_ call: Call) { calls.append(call) }

    /// Writes the next batch of keys of the oldest call, if one is due.
    ///
    /// - Returns: The call and its answer, if it has ended.
    mutating func run(
        in keyspace: EmbeddedKeyspace<some PartitionAccess>, ports: any DataPorts, at now: Instant
    ) -> (call: Call, outcome: Outcome)? {
        guard !isIdle, due <= now else { return nil }
        due = now.advanced(by: Self.yieldTime)
        var error: ArchiveError?
        switch takeTurn(in: keyspace, ports: ports) {
        case .blocked(let reason):
            let since = stalledSince ?? now
            stalledSince = since
            guard since.duration(to: now) >= Self.stallLimit else {
                due = now.advanced(by: Self.retryDelay)
                return nil
            }
            error = .unavailable("the node cannot write the restored keys, because \(reason)")
        case .disturbed(let reason):
            error = .unavailable(
                "the node cannot finish restoring a large value, because \(reason)")
        case .refused(let line):
            let slot = calls[0].keys[calls[0].position].slot
            error = .refused("cannot restore a value in slot \(slot): \(line)")
        case .created, .replaced, .kept, .expired, .unfinished, .chunkDone, nil:
            guard calls[0].position == calls[0].keys.count else { return nil }
        }
        if error != nil || !restorer.awaitsChunk { abandonKey(in: keyspace, ports: ports) }
        stalledSince = nil
        let call = calls.removeFirst()
        return (call, error.map { .failure($0) } ?? .success(call.written))
    }

    /// Removes and returns the pending calls, unless they were made for `history`, the replication
    /// stream that this node now writes. No keys are touched, so the temporary key of a partly
    /// restored value is left to expire.
    mutating func takeCalls(unlessOf history: History?) -> [Call] {
        guard calls.contains(where: { $0.history != history }) else { return [] }
        // All queued calls were made for the same replication stream, so they are all removed.
        return exchange(&self, with: RestoreWriter()).calls
    }

    /// Writes one batch of keys. If a key could not be finished, returns the result that says why.
    private mutating func takeTurn(
        in keyspace: EmbeddedKeyspace<some PartitionAccess>, ports: any DataPorts
    ) -> KeyRestorer.Step? {
        var call = calls[0]
        defer { calls[0] = call }
        let end = min(call.keys.count, call.position + Self.turnLimit.keys)
        let wallTime = ports.wallMilliseconds
        var gate: ServingGate?
        var byteCount = 0
        var nextRefresh = 0
        while call.position < end, byteCount < Self.turnLimit.bytes {
            if nextRefresh <= byteCount {
                gate = ports.refreshedGate()
                nextRefresh = byteCount + Self.refreshInterval
            }
            guard let gate, gate.mayRead else {
                return .blocked("the node is not serving its slots at the moment")
            }
            let key = call.keys[call.position]
            let slot = key.slot
            let size = restorer.neededByteCount(for: key)
            var request = ServingGate.Request(.slot(slot), isWrite: true)
            request.write = WriteSize(byteCount: size, .grows)
            request.author = call.author
            switch gate.admit(request) {
            case .serve:
                let step = restorer.step(
                    key, in: slot, of: keyspace, replacing: call.rules.replaces, now: wallTime,
                    diskByteLimit: gate.writeByteLimit,
                    eviction: call.rules.evicts ? gate.evictionScope(now: wallTime) : nil)
                if step == .unfinished { stalledSince = nil }
                // Continue within this batch. With a pause after each piece, restoring a value of a
                // gigabyte would spend most of its time waiting.
                if step == .unfinished, key.chunk != nil {
                    byteCount += size
                    continue
                }
                guard call.written.counts.count(step) else { return step }
            case .wait(.links):
                return .blocked("replication or disk writes cannot keep up with the restore")
            case .wait:
                return .blocked(
                    "writes are waiting for a paused slot or for a rewrite of the append-only log")
            case .refuse(.diskFull): return .blocked("its disk is full")
            case .refuse(.closed(let job, _, _)):
                return .blocked("operation \(job) has closed their slot")
            case .openSlot, .readCopy, .serveWithoutLease, .refuse:
                restorer.abandon(in: keyspace, removing: false, now: wallTime)
                call.written.unserved.insert(slot)
            }
            stalledSince = nil
            call.position += 1
            byteCount += size
        }
        return nil
    }

    private func abandonKey(
        in keyspace: EmbeddedKeyspace<some PartitionAccess>, ports: any DataPorts
    ) {
        var mayRemove = false
        if let slot = restorer.stagingSlot {
            var request = ServingGate.Request(.slot(slot), isWrite: true)
            request.write = WriteSize(byteCount: 0, .deletes)
            request.author = calls[0].author
            if case .serve? = ports.refreshedGate()?.admit(request) { mayRemove = true }
        }
        restorer.abandon(in: keyspace, removing: mayRemove, now: ports.wallMilliseconds)
    }
}

extension ArchiveCounts {
    /// Adds the result of restoring one key to the counts. Returns whether that key, or the current
    /// piece of a large value, is finished.
    fileprivate mutating func count(_ step: KeyRestorer.Step) -> Bool {
        switch step {
        case .created: createdCount += 1
        case .replaced: replacedCount += 1
        case .kept: keptCount += 1
        case .expired: expiredCount += 1
        case .chunkDone: break
        case .unfinished, .blocked, .disturbed, .refused: return false
        }
        return true
    }
}
