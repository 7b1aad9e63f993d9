// Every entry that is set aside can be turned into commands that restore its keys (see
// "What is on disk" in KeyStorage/DESIGN.md). Segments are replayed into a scratch store for that.
// Unlike a recovery, this changes no file, needs no beginning of the log, and goes on behind
// damage.

package import DurableLog
import EmberCluster
import Keyspace
import ShardReplication

extension SetAsideFiles {
    /// Produces commands that create the entry's keys where there are none.
    ///
    /// - Parameter write: Gets them in pieces.
    /// - Returns: False if records are missing, so that keys may be missing or incomplete too.
    package func export(from disk: some Disk, write: ([UInt8]) -> Void) throws(DiskError) -> Bool {
        let segments = names.filter { $0.hasPrefix(id.name(of: KeySegment.namePrefix)) }
        guard !segments.isEmpty else {
            for name in names where name == id.name(of: "commands.resp") {
                write(try disk.contents(of: name))
            }
            return true
        }
        var replay = SetAsideReplay(of: id)
        for name in segments {
            KeyRecord.forEachIntact(in: try disk.contents(of: name)) { replay.scan($0, $1, $2) }
        }
        for name in segments {
            KeyRecord.forEachIntact(in: try disk.contents(of: name)) { replay.apply($0, $1, $2) }
        }
        replay.keyspace.writeCommandsForAllKeys(write)
        return replay.isComplete
    }
}

/// Gets all records twice: to find those that count, and to execute them.
private struct SetAsideReplay: ~Copyable {
    let keyspace = EmbeddedKeyspace(
        UnguardedPartitions(partitionCount: 1, seed: HashSeed(low: 1, high: 2)))
    private(set) var isComplete: Bool
    private let id: SetAsideID
    private var bases = AppendOnlyLogBases()
    /// Whether the scan has reached the end of the copy that has replaced these keys.
    private var isReplaced = false
    private var reader = EffectReader(skipsFailures: true)
    private var lastNumber: UInt64?
    /// Whether a later base has begun. It is not whole, and only repeats earlier records.
    private var skipsCopies = false

    init(of id: SetAsideID) {
        self.id = id
        isComplete = id.reason != .damaged
        keyspace.takeRecovered(in: nil)
    }

    mutating func scan(
        _ number: UInt64, _ kind: StoreJournal.Kind, _ payload: UnsafeRawBufferPointer
    ) {
        if kind == .whole, SetAsideID(endOfCopy: payload) == id { isReplaced = true }
        guard !isReplaced else { return }
        bases.note(kind, payload, at: AppendOnlyLogMark(number: number, offset: 0, position: 0))
        bases.flushed(through: number)
    }

    mutating func apply(
        _ number: UInt64, _ kind: StoreJournal.Kind, _ payload: UnsafeRawBufferPointer
    ) {
        let next = lastNumber.map { $0 + 1 } ?? bases.start.number
        guard number >= next, number < bases.unfinished?.first.number ?? .max else { return }
        if number > next { isComplete = false }
        if kind == .base, lastNumber != nil { skipsCopies = true }
        lastNumber = number
        guard kind == .effects || kind == .copy && !skipsCopies else { return }
        if (try? reader.apply(payload, to: keyspace)) != payload.count { isComplete = false }
    }
}

extension KeyRecord {
    /// Calls `body` with the number, kind and payload of each intact record. Between them it tries
    /// every offset, because the length of a damaged record cannot be trusted.
    fileprivate static func forEachIntact(
        in file: [UInt8], _ body: (UInt64, StoreJournal.Kind, UnsafeRawBufferPointer) -> Void
    ) {
        file.withUnsafeBytes { bytes in
            var rest = bytes
            while rest.count >= headByteCount {
                var step = 1
                if let record = KeyRecord(rest, byteLimit: rest.count),
                    let kind = UInt8(exactly: record.kind).flatMap(StoreJournal.Kind.init),
                    record.flushed < record.number, record.number < .max, record.isIntact(rest)
                {
                    step = record.byteCount
                    body(record.number, kind, .init(rebasing: rest[headByteCount..<step]))
                }
                rest = UnsafeRawBufferPointer(rebasing: rest[step...])
            }
        }
    }
}

extension Disk {
    fileprivate func contents(of name: String) throws(DiskError) -> [UInt8] {
        try read(name, from: 0, count: byteCount(of: name) ?? 0)
    }
}
