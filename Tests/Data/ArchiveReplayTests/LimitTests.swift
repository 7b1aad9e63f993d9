import ArchiveKit
import ArchiveReplay
import EmberCluster
import KeyArchive
import Keyspace
import RDBFormat
import Testing

/// The memory, the disk and the requests that a restore needs.
@Suite struct LimitTests {
    private let value = String(repeating: "v", count: 10_000)

    private func reader(
        of cluster: ArchivedCluster, free: Int = 0, disk: Int = .max
    ) async throws -> ArchiveReader {
        var settings = ArchiveReader.Settings()
        settings.scratchByteLimit = 100_000
        settings.wholeByteLimit = 50_000
        settings.freeByteCount = { free }
        settings.disk = MemoryScratchDisk(fileByteLimit: disk)
        let found = try await ArchivedCluster.reader(
            at: cluster.time, in: cluster.location, settings)
        let reader = try #require(found as ArchiveReader?)
        reader.spoolByteLimit = .max
        return reader
    }

    /// A cluster that has archived these commands after its base.
    private func cluster(running commands: [String]) async throws -> ArchivedCluster {
        let cluster = try await ArchivedCluster.withBase("SET b 1")
        for command in commands { cluster.run(command) }
        cluster.tick()
        try await cluster.archive()
        return cluster
    }

    @Test(arguments: [Int.max, 1_000])
    func `each segment is read once, or again if the disk has no room`(disk: Int) async throws {
        let names = (0..<80).map { "k\($0)" }
        let slots = SlotSet(names.map { SlotRange(keySlot($0)) })
        let cluster = try await cluster(running: names.map { "SET \($0) \(value)" })
        let first = try await reader(of: cluster, disk: disk)
        let second = try await reader(of: cluster, disk: disk)
        let start = cluster.objects.calls.count
        second.verified = try await first.verify(slots.first(70))
        let verifying = cluster.objects.calls[start...].map(\.name)
        let most = cluster.segments.map { name in verifying.count { $0 == name } }.max()
        #expect((most == 1) == (disk == .max))

        #expect(try await second.keys(of: slots.first(50)).count >= 50)
        #expect((cluster.objects.calls.count == start + verifying.count) == (disk == .max))
        // Some of these slots have arrived since the verification.
        let strings = cluster.strings(in: try await second.keys(of: slots))
        #expect(strings.count == 80 && strings.values.allSatisfy { $0 == value })
    }

    @Test(arguments: [Int.max, 0])
    func `a slot that fills most of the memory is restored`(disk: Int) async throws {
        let text = value.prefix(400)
        let cluster = try await cluster(running: (0..<2_500).map { "SET {a}\($0) \(text)" })
        let store = cluster.primaries[1].store
        let free = store.load(of: slotA).memoryBytes / 4 * 5
        let reader = try await reader(of: cluster, free: free, disk: disk)
        reader.verified = try await reader.verify(usedSlots)
        let restored = Store(holding: try await reader.keys(of: usedSlots))
        #expect(restored.digest(of: slotA).digest == store.digest(of: slotA).digest)
    }

    @Test func `a large slot leaves the scratch store as it is handed on`() {
        let store = Store.makeEmpty()
        for number in 0..<100 { store.execute(["SET {a}\(number) \(value)"], at: 0) }
        var drain = SlotDrain(slotA, of: store, database: nil, wholeByteLimit: .max)
        drain.removesKeys = true
        let count = drain.next().count
        #expect(count < 50 && store.keyCount(in: slotA) == 100 - count)
    }

    @Test func `a past peak is replayed before other keys take its memory`() async throws {
        let pushes = Array(repeating: "RPUSH {a}queue \(value)", count: 100)
        let cluster = try await cluster(running: pushes + ["DEL {a}queue", "SET a 1"])
        let roomy = try await reader(of: cluster, free: 3_000_000, disk: 0)
        roomy.verified = try await roomy.verify(usedSlots)
        #expect(try await roomy.keys(of: usedSlots).map(\.slot) == [slotA, slotB])

        let tight = try await reader(of: cluster, free: 500_000)
        let error = await #expect(throws: ArchiveError.self) {
            _ = try await tight.verify(usedSlots)
        }
        #expect(error?.description.contains("slot \(slotA) needs more than") == true)
    }

    @Test func `the verification refuses keys that do not fit together`() async throws {
        let cluster = try await cluster(running: ["a", "c", "d"].map { "SET \($0) \(value)" })
        let small = try await reader(of: cluster, free: 25_000)
        await #expect(throws: ArchiveError.self) { _ = try await small.verify(usedSlots) }

        let large = try await reader(of: cluster)
        var diskBound = RestoreTarget()
        diskBound.diskRoom = 25_000
        await #expect(throws: ArchiveError.self) {
            _ = try await large.verify(usedSlots, for: diskBound)
        }

        var target = RestoreTarget()
        target.memoryRoom = 25_000
        let error = await #expect(throws: ArchiveError.self) {
            _ = try await large.verify(usedSlots, for: target)
        }
        #expect(error?.description.contains("raise maxmemory") == true)
        var cache = target
        cache.evictsExpiringKeys = true
        let refusal = await #expect(throws: ArchiveError.self) {
            _ = try await large.verify(usedSlots, for: cache)
        }
        #expect(refusal?.description.contains("without an expiry time") == true)
        try await large.verify(usedSlots, matching: Array("[ac]".utf8), for: target)
        target.existingByteCounts = { $0.map { $0.byteCount } }
        for isReplacing in [false, true] {
            target.isReplacing = isReplacing
            try await large.verify(usedSlots, for: target)
        }
    }

    @Test(arguments: [("RPUSH a", ""), ("SADD a", ""), ("ZADD a 1.5", ""), ("HSET a", " v")])
    func `a large collection is never in one payload`(command: String, rest: String) async throws {
        let cluster = ArchivedCluster()
        for number in 0..<2_000 { cluster.run("\(command) \(number)\(value.prefix(300))\(rest)") }
        cluster.run("\(command) first\(rest)", "PEXPIRE a 900000")
        if command == "HSET a" { cluster.run("HPEXPIRE a 800000 FIELDS 1 first") }
        cluster.tick()
        try await cluster.backUp()
        cluster.run("\(command) last\(rest)")
        cluster.tick()
        try await cluster.archive()
        let reader = try await reader(of: cluster, free: 10 << 20)
        reader.verified = try await reader.verify(usedSlots)
        let chunks = try await reader.keys(of: usedSlots)
        #expect(chunks.count > 1 && chunks.map(\.chunk?.index) == chunks.indices.map { $0 })
        #expect(chunks.last?.chunk?.isLast == true && chunks.allSatisfy { $0.expiry > 0 })
        let restored = Store.makeEmpty()
        for chunk in chunks { #expect(restored.load(chunk, into: slotA, now: 0) == nil) }
        let store = cluster.primaries[1].store
        #expect(restored.digest(of: slotA).digest == store.digest(of: slotA).digest)
    }
}
