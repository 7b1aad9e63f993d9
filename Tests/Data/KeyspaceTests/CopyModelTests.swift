import CommandGrammar
import EmberCluster
import Keyspace
import RESPCodec
import TestKit
import Testing

/// The model test of "Copies under load" in Keyspace/DESIGN.md: whatever clients do meanwhile, a
/// copy ends equal to its source.
///
/// Every store has its own hash seed and encoding limits. Stores are compared by reading their
/// values. `EMBER_TEST_ROUNDS` runs more seeds, from `EMBER_TEST_SEED` on.
@Suite struct CopyModelTests {
    private static let seeds = (0..<testRoundCount(3)).map { testSeed + UInt64($0) }

    @Test(arguments: seeds)
    func `copies and replicas end equal to their source`(seed: UInt64) throws {
        try CopyWorld(seed: seed).run(stepCount: 1_000)
    }

    /// Only the primary has a topology.
    @Test(arguments: seeds) func `so they do with databases`(seed: UInt64) throws {
        try CopyWorld(seed: seed, hasDatabases: true).run(stepCount: 1_000)
    }
}

/// A store and the stream of its effects.
private final class Source {
    let server: StoreServer
    let tape = EffectTape()

    init(_ server: StoreServer) {
        self.server = server
        server.keyspace.setSink(tape)
    }
}

/// A copy of the writer's slots, one after the other, into an empty store.
private final class RunningCopy {
    enum Kind: CaseIterable {
        /// The receiver gets the whole stream of the primary.
        case synchronization
        /// The receiver gets the effects on those slots that it has.
        case migration
        /// A replica writes its keys between the effects that it executes, as for its append-only
        /// log.
        case baseOfReplica
    }

    let kind: Kind
    let source: Source
    let receiver: StoreServer
    private let byteLimit: Int
    private var reader = EffectReader()
    private var applied: Int
    private var copiedCount = 0
    private var cursor = SlotCursor()

    /// Nil when all slots are copied.
    var slot: HashSlot? { RandomWriter.slots.dropFirst(copiedCount).first }

    init(_ kind: Kind, of source: Source, into receiver: StoreServer, byteLimit: Int) {
        self.kind = kind
        self.source = source
        self.receiver = receiver
        self.byteLimit = byteLimit
        applied = source.tape.bytes.count
        if kind != .migration { receiver.keyspace.beginLoading() }
    }

    func copyPart() throws {
        try followStream()
        guard let slot else { return }
        var part: [UInt8] = []
        let offset = source.server.keyspace.copyKeys(
            of: slot, from: &cursor, byteLimit: byteLimit, withGeneration: kind != .migration,
            into: &part)
        #expect(offset == source.tape.offset)
        #expect(try reader.apply(part, to: receiver.store) == part.count)
        guard cursor.isAtEnd else { return }
        copiedCount += 1
        cursor = SlotCursor()
        if self.slot == nil, kind != .migration { receiver.keyspace.take(.replica) }
    }

    private func followStream() throws {
        let stream = Array(source.tape.bytes[applied...])
        applied += stream.count
        guard kind == .migration else {
            let first = RandomWriter.slots.dropFirst(copiedCount).map(\.index).min()
            let failures = first.map(ExpectedFailures.fromSlot) ?? .never
            _ = try reader.apply(stream, to: receiver.store, ignoring: failures)
            return
        }
        var copied = SlotSet()
        for slot in RandomWriter.slots.prefix(copiedCount) { copied.insert(slot) }
        var units: [[UInt8]?] = []
        stream.withUnsafeBytes { stream in
            EffectHead.forEachUnit(in: stream) { _, body in
                units.append(reader.divide(body, over: copied))
            }
        }
        for unit in units {
            guard let unit else { return beginAgain() }
            _ = try reader.apply(unit, to: receiver.store)
        }
    }

    /// A migration does so after `FLUSHALL`.
    private func beginAgain() {
        receiver.keyspace.removeAll()
        copiedCount = 0
        cursor = SlotCursor()
    }
}

/// A primary with a random writer, a replica that lags, and up to three running copies.
private final class CopyWorld {
    private let seed: UInt64
    private var writer: RandomWriter
    private let primary: Source
    private let replica: Source
    private var reader = EffectReader()
    private var copies: [RunningCopy] = []
    private var finishedCount = 0

    private var hasDatabases: Bool { primary.server.store.database != nil }

    init(seed: UInt64, hasDatabases: Bool = false) {
        self.seed = seed
        var writer = RandomWriter(seed: seed)
        primary = Source(.random(&writer))
        replica = Source(.random(&writer))
        replica.server.keyspace.take(.replica)
        if hasDatabases { primary.server.store.useDatabases() }
        self.writer = writer
    }

    func run(stepCount: Int) throws {
        for step in 0..<stepCount {
            writer.step(&primary.server.store, favoring: copies.first?.slot)
            if writer.below(4) == 0 { try followPrimary() }
            if step >= 100, writer.below(3) == 0 { try advanceCopies() }
        }
        try followPrimary()
        for copy in copies { try finish(copy) }
        try expectEqual(replica.server, primary.server, "the replica")
        #expect(replica.tape.bytes == primary.tape.bytes, "seed \(seed)")
        #expect(finishedCount > 0, "seed \(seed)")
        if !hasDatabases { try expectRestoredValuesAreEqual() }
    }

    private func followPrimary() throws {
        let stream = Array(primary.tape.bytes[replica.tape.bytes.count...])
        do {
            #expect(try reader.apply(stream, to: replica.server.store) == stream.count)
        } catch {
            let effects = String(decoding: stream.prefix(600), as: UTF8.self).debugDescription
            Issue.record("seed \(seed): the replica refuses one of \(effects)")
            throw error
        }
    }

    private func advanceCopies() throws {
        let index = writer.below(3)
        guard index < copies.count else { return copies.append(newCopy()) }
        let copy = copies[index]
        // A receiver may go away at any time.
        guard writer.below(200) > 0 else {
            _ = copies.remove(at: index)
            return
        }
        for _ in 0...writer.below(6) { try copy.copyPart() }
        // A whole copy goes on as a replica for a while.
        if copy.slot == nil, writer.below(3) == 0 { try finish(copies.remove(at: index)) }
    }

    private func newCopy() -> RunningCopy {
        var kind = RunningCopy.Kind.allCases[writer.below(3)]
        // A database never migrates.
        if hasDatabases, kind == .migration { kind = .synchronization }
        return RunningCopy(
            kind, of: kind == .baseOfReplica ? replica : primary,
            into: .random(&writer),
            byteLimit: [1, 30, 200, 2_000][writer.below(4)])
    }

    private func finish(_ copy: RunningCopy) throws {
        for _ in 0..<100_000 {
            try copy.copyPart()
            if copy.slot == nil { break }
        }
        try expectEqual(copy.receiver, copy.source.server, "a \(copy.kind)")
        finishedCount += 1
    }

    private func expectRestoredValuesAreEqual() throws {
        let source = primary.server
        let restored = StoreServer.random(&writer)
        source.store.now = 0
        restored.store.now = 0
        for key in try source.replies(to: [Request(words: "KEYS", "*")])[0].strings {
            try limitEntriesRead(of: key)
            let read = try source.replies(to: ["PTTL", "DUMP"].map { Request(words: $0) + [key] })
            let expiry = read[0].text == "-1" ? "0" : read[0].text
            let request = Request(words: "RESTORE") + [key, Array(expiry.utf8)] + read[1].strings
            #expect(try restored.replies(to: [request])[0].text == "OK", "seed \(seed)")
        }
        // A payload has the format of Redis 7.0.
        try expectEqual(restored, source, "DUMP and RESTORE", ignoring: ["active-time"])
    }

    /// A payload lowers the counter of a group that is ahead of its stream. So does `XGROUP SETID`.
    private func limitEntriesRead(of key: [UInt8]) throws {
        let source = primary.server
        let groups = try source.replies(to: [Request(words: "XINFO", "GROUPS") + [key]])[0]
        for fields in groups.elements.map(\.elements) where fields[9].marker == ":" {
            let position = Request(words: fields[7].text, "ENTRIESREAD", fields[9].text)
            let request = Request(words: "XGROUP", "SETID") + [key] + fields[1].strings + position
            #expect(try source.replies(to: [request])[0].text == "OK", "seed \(seed)")
        }
    }

    /// Reads at time 0, so that expired keys and fields are compared too, and stay.
    private func expectEqual(
        _ copy: StoreServer, _ source: StoreServer, _ what: String, ignoring: Set<String> = []
    ) throws {
        let now = source.store.now
        defer { source.store.now = now }
        copy.store.now = 0
        source.store.now = 0
        let databases: [Database?] = hasDatabases ? RandomWriter.slots.map { Database($0) } : [nil]
        for database in databases {
            copy.store.database = database
            source.store.database = database
            // Only the source knows of reads that found nothing. The digests have the stored time.
            let ignoring = ignoring.union(["seen-time"])
            let difference = try copy.firstDifference(from: source, ignoring: ignoring)?.after(
                writer.history)
            let text = difference?.description ?? ""
            try #require(difference == nil, "seed \(seed), \(what): \(text)")
        }
        for slot in RandomWriter.slots {
            let digests = [copy, source].map { $0.keyspace.digest(of: slot).digest }
            try #require(digests[0] == digests[1], "seed \(seed), \(what), slot \(slot)")
        }
        copy.store.checkInvariants()
        source.store.checkInvariants()
    }
}

extension StoreServer {
    /// An empty store whose limits are tiny, small or the usual ones.
    fileprivate static func random(_ dice: inout RandomWriter) -> StoreServer {
        let server = StoreServer(
            partitionCount: 1 << dice.below(3), seed: UInt64(dice.below(1 << 30)))
        var limits = EncodingLimits()
        let paths: [WritableKeyPath<EncodingLimits, Int>] = [
            \.hashEntries, \.hashValueBytes, \.setIntsetEntries, \.setEntries, \.setValueBytes,
            \.sortedSetEntries, \.sortedSetValueBytes, \.listSize, \.streamNodeEntries,
            \.streamNodeBytes, \.hllSparseBytes,
        ]
        for path in paths where dice.below(4) > 0 {
            limits[keyPath: path] = dice.below([3, 12, 100][dice.below(3)])
        }
        server.keyspace.setEncodingLimits(limits)
        return server
    }
}
