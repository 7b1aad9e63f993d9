// A segment is an object with a piece of one shard's stream: the length of its head as four bytes,
// the head, and whole units up to a mark.

package import EmberCluster
package import KeyArchive
import Keyspace
import WireCodec

/// Says where a segment belongs.
struct SegmentHead: Hashable, WireCodable {
    private static let byteLimit = 1 << 10

    let history: History
    /// The stream's offset before its first unit.
    let start: UInt64
    /// The mark that ends there; nil in the first segment of a run.
    let previous: TimeMark?

    /// The head of the run's next segment.
    init(following run: StreamRun) {
        history = run.history
        start = run.end
        previous = run.segmentCount == 0 ? nil : run.last
    }

    init(from reader: inout WireReader) throws(WireError) {
        history = try reader.value()
        start = try reader.counter("start")
        previous = try reader.optional("previous mark")
    }

    /// Reads the head at the beginning of a segment of this run.
    init(reading object: ObjectReader, of run: StreamRun) async throws(ArchiveError) {
        let count = Int(UInt32(littleEndianBytes: try await object.read(count: 4)))
        self = try object.decode(try await object.read(count: min(count, Self.byteLimit)))
        guard history == run.history else {
            throw .damaged(object.name, "is not from the replication stream that its name says")
        }
    }

    func encode(into writer: inout WireWriter) {
        writer.value(history)
        writer.varint(start)
        writer.optional(previous)
    }

    /// With its length.
    var bytes: [UInt8] {
        var writer = WireWriter()
        writer.record { $0.value(self) }
        return writer.bytes
    }
}

/// Finds the marks in a stream that comes in pieces. It keeps no unit in memory.
struct MarkScanner {
    /// A mark, and whether other units came since the mark before it.
    typealias Found = (mark: TimeMark, offset: UInt64, followsEffects: Bool)

    private(set) var offset: UInt64
    /// The databases that the commands so far have written to.
    private(set) var databases = SlotSet()
    /// The beginning of a head, or of a mark.
    private var partial: [UInt8] = []
    /// Bytes that are left of a unit that is no mark.
    private var skipped = 0
    private var hasEffects = false

    /// - Parameter offset: Where a unit begins.
    init(at offset: UInt64) { self.offset = offset }

    /// Returns nil if the bytes are no units.
    mutating func scan(_ bytes: UnsafeRawBufferPointer) -> [Found]? {
        var found: [Found] = []
        var position = 0
        while position < bytes.count {
            let rest = UnsafeRawBufferPointer(rebasing: bytes[position...])
            if skipped == 0, partial.isEmpty, let head = EffectHead(rest), head.kind != .mark {
                skipped = head.unitByteCount
                hasEffects = true
                note(head)
            }
            if skipped > 0 {
                position += min(skipped, rest.count)
                skipped -= min(skipped, rest.count)
                continue
            }
            partial.append(rest[0])
            position += 1
            guard partial.count >= EffectHead.byteCount else { continue }
            guard let head = partial.withUnsafeBytes({ EffectHead($0) }) else { return nil }
            if head.kind != .mark {
                skipped = head.bodyByteCount
                hasEffects = true
                partial = []
                note(head)
            } else if partial.count == Int(TimeMark.byteCount) {
                let mark = partial[EffectHead.byteCount...].withUnsafeBytes { TimeMark(body: $0) }
                guard let mark, head.unitByteCount == partial.count else { return nil }
                found.append((mark, offset + UInt64(position), hasEffects))
                hasEffects = false
                partial = []
            }
        }
        offset += UInt64(bytes.count)
        return found
    }

    private mutating func note(_ head: EffectHead) {
        guard head.kind == .commands, let slot = head.database?.slot, !databases.contains(slot)
        else { return }
        databases.insert(slot)
    }
}

extension ArchiveLocation {
    /// Calls `body` with the bytes of the stream, cut anywhere, and the name of their object.
    func read(
        _ range: RestoreSource.Range, in names: ArchiveNames,
        _ body: (ArraySlice<UInt8>, String) async throws(ArchiveError) -> Void
    ) async throws(ArchiveError) {
        let run = range.listed.run
        var offset = range.listed.start
        let segments = SegmentReader(range.listed.segments, of: run, at: self, names)
        for number in range.listed.segments {
            guard offset < range.end else { return }
            let object = try await segments.open(number, readsAhead: true)
            guard try await SegmentHead(reading: object, of: run).start == offset else {
                throw .damaged(object.name, "does not start where the previous segment ends")
            }
            while offset < range.end,
                case let piece = try await object.read(upTo: Int(range.end - offset)),
                !piece.isEmpty
            {
                offset += UInt64(piece.count)
                try await body(piece, object.name)
            }
        }
        guard offset >= range.end else {
            throw .damaged(names.segment(max(0, run.segmentCount - 1), of: run), "is truncated")
        }
    }

    // MARK: Finding a time

    /// The keys at a time: for each shard its last mark that is not later, in the history that
    /// served then.
    ///
    /// - Parameters:
    ///   - start: In Unix milliseconds.
    ///   - later: Other times for some shards. No gap may lie before them.
    /// - Returns: Nil outside the window.
    package func reading(
        at start: Int64, in catalog: Catalog, except later: [ShardID: Int64] = [:]
    ) async throws(ArchiveError) -> ArchiveReading? {
        guard let base = catalog.base(at: start) else { return nil }
        var cuts: [StreamCut] = []
        for stream in catalog.streams {
            let time = later[stream.id] ?? start
            var latest: StreamCut?
            for listed in catalog.runs(of: stream, at: time, after: start) {
                guard let cut = try await cut(at: time, in: listed, catalog.names) else { continue }
                if latest?.offset ?? 0 < cut.offset { latest = cut }
                // Up to its fork, a run repeats the one before it, which may have later marks.
                guard listed.origin == .continuation, cut.offset <= listed.run.fork else { break }
            }
            if let latest { cuts.append(latest) }
        }
        return ArchiveReading(base.id, of: catalog.cluster, cuts: cuts, at: start)
    }

    /// Moves each cut on to the last mark of its shard that can be read.
    ///
    /// - Parameter common: The keys at the end of the window.
    package func latestPerShard(
        after common: ArchiveReading, in catalog: Catalog
    ) async throws(ArchiveError) -> ArchiveReading {
        let ends = try await intactEnds(after: common, in: catalog)
        return catalog.latestPerShard(after: common, intactEnds: ends)
    }

    /// For each run that is damaged after the reading, its last mark before the damage.
    func intactEnds(
        after common: ArchiveReading, in catalog: Catalog
    ) async throws(ArchiveError) -> [ListedRun.ID: StreamCut] {
        var ends: [ListedRun.ID: StreamCut] = [:]
        for listed in catalog.streams.flatMap(\.runs) {
            guard let damage = listed.damage,
                common.time < damage.startTime, damage.startTime <= listed.run.last.time
            else { continue }
            ends[listed.id] = try await cut(at: damage.startTime - 1, in: listed, catalog.names)
        }
        return ends
    }

    private func cut(
        at time: Int64, in listed: ListedRun, _ names: ArchiveNames
    ) async throws(ArchiveError) -> StreamCut? {
        let run = listed.run
        if run.last.time <= time {
            return StreamCut(at: run.last, offset: run.end, in: run.history)
        }
        let isBeforeDamage = time < listed.damage?.startTime ?? .min
        var numbers = isBeforeDamage ? listed.intactSegments : listed.segments
        guard !numbers.isEmpty else { return nil }
        let segments = SegmentReader(numbers, of: run, at: self, names)
        // A damaged segment must not cost the times before it, so the search goes on among those.
        var errorOfNext: ArchiveError?
        while numbers.count > 1 {
            let middle = numbers.lowerBound + numbers.count / 2
            do throws(ArchiveError) {
                let object = try await segments.open(middle, readsAhead: false)
                let before = try await SegmentHead(reading: object, of: run).previous?.time ?? .min
                numbers = before <= time ? middle..<numbers.upperBound : numbers.lowerBound..<middle
                if before > time { errorOfNext = nil }
            } catch {
                guard error.damagedObject != nil else { throw error }
                numbers = numbers.lowerBound..<middle
                errorOfNext = error
            }
        }
        let object = try await segments.open(numbers.lowerBound, readsAhead: false)
        let head = try await SegmentHead(reading: object, of: run)
        var cut = head.previous.map { StreamCut(at: $0, offset: head.start, in: run.history) }
        var scanner = MarkScanner(at: head.start)
        do throws(ArchiveError) {
            while case let piece = try await object.read(), !piece.isEmpty {
                guard let marks = piece.withUnsafeBytes({ scanner.scan($0) }) else {
                    throw .damaged(object.name, "contains invalid write records")
                }
                for found in marks {
                    guard found.mark.time <= time else { return cut }
                    cut = StreamCut(at: found.mark, offset: found.offset, in: run.history)
                }
            }
        } catch {
            // The search ends in a damaged segment if only a frame after its head is damaged.
            guard error.damagedObject != nil else { throw error }
            errorOfNext = error
        }
        if let errorOfNext, cut?.mark.time != time { throw errorOfNext }
        return cut
    }
}

extension Catalog {
    /// The keys at a restore point; nil unless the manifest lists all that it needs.
    package func reading(of point: RestorePoint) -> ArchiveReading? {
        guard hasRecorded(point), let base = base(at: point.time) else { return nil }
        return ArchiveReading(base.id, of: cluster, cuts: point.cuts, at: point.time)
    }
}
