import ArchiveKit
import ArchiveReplay
import EmberCluster
import KeyArchive
import Keyspace
import RDBFormat
import TestKit
import Testing

/// The keys of a moment, while each slot stays with one primary.
@Suite struct ReplayTests {
    @Test func `a time goes to the last mark that is not later`() async throws {
        let cluster = try await ArchivedCluster.withBase("SET a 0")
        let start = cluster.time
        for step in 1...9 {
            cluster.run("INCR a")
            cluster.tick()
            if step % 2 == 1 { try await cluster.archive() }
        }
        for step in 0...9 {
            let mark = start + Int64(step) * 100
            let time = min(mark + 99, cluster.time)
            let reading = try await cluster.location.reading(at: time, in: cluster.catalog)
            let cut = reading?.cuts.first { $0.shard == cluster.log.shards[1] }
            #expect(step == 0 || cut?.mark.time == mark)
            #expect(try await cluster.strings(at: time) == ["a": "\(step)"])
        }
        for time in [start - 1, cluster.time + 1] {
            #expect(try await cluster.location.reading(at: time, in: cluster.catalog) == nil)
        }
    }

    @Test func `an effect that the base has already is not replayed`() async throws {
        let cluster = ArchivedCluster()
        try await cluster.backUp { cluster.run("APPEND b x") }
        cluster.run("APPEND b y")
        cluster.tick()
        try await cluster.archive()
        #expect(try await cluster.strings(at: cluster.time) == ["b": "xy"])
    }

    @Test func `an idle cluster can be restored to the present`() async throws {
        let cluster = try await ArchivedCluster.withBase("SET a 1")
        let segments = cluster.segments
        cluster.tick(by: 60_000)
        try await cluster.archive()
        #expect(cluster.segments == segments)
        #expect(try await cluster.strings(at: cluster.time) == ["a": "1"])
    }

    @Test func `no key expires in a replay, and each keeps its time`() async throws {
        let cluster = ArchivedCluster()
        let expiry = cluster.time + 1_000
        cluster.run("SET a 1 PXAT \(expiry)", "SET b 1 PXAT \(expiry)")
        try await cluster.backUp()
        cluster.run("APPEND a 2", "PERSIST a", "APPEND b 2")
        cluster.tick(by: 5_000)
        try await cluster.archive()
        let keys = try await cluster.keys(at: cluster.time)
        #expect(cluster.strings(in: keys) == ["a": "12", "b": "12"])
        #expect(keys.map(\.expiry).sorted() == [0, expiry])
    }

    @Test func `values of all types equal those of the cluster`() async throws {
        let cluster = try await ArchivedCluster.withBase(
            "RPUSH {a}l 1 2 3", "SADD {a}s 1 2 x y", "HSET {a}h f 1 g 2", "ZADD {a}z 1 m 2 n",
            "XADD {a}x * f 1", "PFADD {a}p 1 2", "SETBIT {a}b 70 1", "SET {a}n 1.5")
        let store = cluster.primaries[1].store
        store.execute(["XGROUP CREATE {a}x group 0"], at: cluster.time)
        cluster.run(
            "LPOP {a}l", "SPOP {a}s", "HINCRBYFLOAT {a}h f 0.1", "ZINCRBY {a}z 2.5 m",
            "XADD {a}x * f 2", "PFADD {a}p 3", "SETRANGE {a}b 3 text", "INCRBYFLOAT {a}n 0.25",
            "RENAME {a}l {a}m", "EXPIRE {a}z 100", "GEOADD {a}g 13.4 52.5 city")
        cluster.tick()
        try await cluster.archive()
        let restored = Store(holding: try await cluster.keys(at: cluster.time))
        #expect(restored.keyCount(in: slotA) == 9)
        #expect(restored.digest(of: slotA).digest == store.digest(of: slotA).digest)
    }

    @Test func `a flush within a transaction is replayed, and can be undone`() async throws {
        let cluster = try await ArchivedCluster.withBase("SET a 1", "SET b 1")
        cluster.run("SET c 1")
        let before = cluster.primaries[0].mark(.flush, at: cluster.time + 1).mark.time
        cluster.primaries[0].store.execute(
            ["SET {b}early 1", "FLUSHALL", "SET {c}late 1"], at: cluster.time)
        cluster.tick()
        try await cluster.archive()
        #expect(cluster.catalog.flushes.map(\.time) == [before])
        #expect(try await cluster.strings(at: before) == ["a": "1", "b": "1", "c": "1"])
        #expect(try await cluster.strings(at: cluster.time) == ["a": "1", "{c}late": "1"])
    }

    @Test func `a restore point goes to its own marks, and a backup to none`() async throws {
        let cluster = try await ArchivedCluster.withBase("SET a 1")
        cluster.run("SET a 2")
        let first = cluster.primaries[0].mark(.point, at: cluster.time + 1)
        cluster.run("SET b late")
        let cuts = [first, cluster.primaries[1].mark(.point, at: cluster.time + 50)]
        let point = RestorePoint("p", createdBy: "test", cuts: cuts)
        #expect(cluster.catalog.reading(of: point) == nil)
        cluster.tick()
        try await cluster.archive()
        let catalog = cluster.catalog
        let location = cluster.location
        let backup = ArchiveReading(catalog.backups[0].id, of: catalog.cluster, at: 0)
        for (reading, value) in [(try #require(catalog.reading(of: point)), "2"), (backup, "1")] {
            let reader = try await ArchiveReader(
                reading, in: catalog, at: location, .init(), seed: 1)
            #expect(cluster.strings(in: try await reader.keys(of: .all)) == ["a": value])
        }
    }

    @Test func `a pattern chooses whole values, whatever keys they came from`() async throws {
        let cluster = try await ArchivedCluster.withBase("SET {a}old 1", "SET b 2")
        cluster.run("RENAME {a}old {a}new")
        cluster.tick()
        try await cluster.archive()
        let keys = try await cluster.keys(at: cluster.time, matching: "*new")
        #expect(cluster.strings(in: keys) == ["{a}new": "1"])
    }

    @Test func `a scratch store far smaller than the keys takes several passes`() async throws {
        let cluster = ArchivedCluster()
        let names = (0..<40).map { "k\($0)" }
        let value = String(repeating: "v", count: 2_000)
        for name in names.prefix(20) { cluster.run("SET \(name) \(value)") }
        try await cluster.backUp()
        for name in names { cluster.run("APPEND \(name) \(value)") }
        cluster.tick()
        try await cluster.archive()
        let slots = SlotSet(names.map { SlotRange(keySlot($0)) })
        var settings = ArchiveReader.Settings()
        settings.scratchByteLimit = 20_000
        settings.batchByteCount = 100
        let keys = try await cluster.keys(at: cluster.time, of: slots, settings)
        let lengths = cluster.strings(in: keys).mapValues(\.count)
        #expect(names.map { lengths[$0] } == names.indices.map { $0 < 20 ? 4_000 : 2_000 })
        let reads = cluster.objects.calls.filter { $0.kind == .read }.map(\.name)
        #expect(cluster.segments.contains { name in reads.count { $0 == name } > 2 })

        settings.scratchByteLimit = 1_000
        let error = await #expect(throws: ArchiveError.self) {
            try await cluster.keys(at: cluster.time, of: slots, settings)
        }
        #expect(error?.description.contains("--restore-memory") == true)
    }

    @Test func `a slot that is or was larger than the scratch store uses free memory`() async throws
    {
        let cluster = try await ArchivedCluster.withBase("SET a 1", "SET d 2")
        let value = String(repeating: "v", count: 10_000)
        for _ in 0..<100 { cluster.run("RPUSH {d}queue \(value)") }
        cluster.tick()
        try await cluster.archive()
        let peak = cluster.time
        cluster.run("DEL {d}queue")
        cluster.tick()
        try await cluster.archive()
        var settings = ArchiveReader.Settings()
        settings.scratchByteLimit = 100_000
        settings.freeByteCount = { 10 << 20 }
        #expect(try await cluster.keys(at: peak, settings).count == 3)
        let keys = try await cluster.keys(at: cluster.time, settings)
        #expect(cluster.strings(in: keys) == ["a": "1", "d": "2"])

        settings.freeByteCount = { 900_000 }
        await #expect(throws: ArchiveError.self) { try await cluster.keys(at: peak, settings) }
    }

    @Test func `the verification names each needed object that is missing or changed`() async throws
    {
        let cluster = try await ArchivedCluster.withBase("SET a 1", "SET b 1")
        let older = cluster.segments
        for _ in 0..<2 {
            cluster.run("INCR a", "INCR b")
            cluster.tick()
            try await cluster.archive()
        }
        let needed = cluster.objects.names.filter {
            $0.contains("/backups/") || $0.contains("/segments/") && !older.contains($0)
        }
        #expect(needed.count == 7)
        func verify() async throws(ArchiveError) {
            try await ArchivedCluster.reader(at: cluster.time, in: cluster.location)?
                .verify(usedSlots)
        }
        for name in needed {
            let bytes = try #require(cluster.objects[name])
            cluster.objects.damage(name, at: 30)
            await #expect(throws: ArchiveError.damaged(name, "has changed since it was written")) {
                try await verify()
            }
            cluster.objects[name] = nil
            await #expect(throws: ArchiveError.missing(name)) { try await verify() }
            cluster.objects[name] = bytes
        }
        try await verify()
    }

    @Test func `each time of the window is restored after retention and sweeps`() async throws {
        let cluster = try await ArchivedCluster.withBase("SET a 0")
        cluster.log.apply(.configure(SettingsChange(\.archiveWindow, .seconds(1))))
        var times: [Int64] = []
        var removed: [String] = []
        for step in 1...9 {
            cluster.run("APPEND a \(step)")
            times.append(cluster.tick(by: 400))
            if step % 3 == 0 { try await cluster.backUp() } else { try await cluster.archive() }
            removed += try cluster.sweep()
        }
        #expect(removed.contains { $0.contains("/segments/") })
        #expect(removed.contains { $0.contains("/backups/") })
        #expect(times.map { cluster.catalog.base(at: $0) != nil } == (1...9).map { $0 > 6 })
        for step in 7...9 {
            let value = (0...step).map(String.init).joined()
            #expect(try await cluster.strings(at: times[step - 1]) == ["a": value])
        }
    }

    /// Archives of earlier releases must stay readable. So a difference needs a new version in
    /// `Frame.swift`, unless only the steps of this test or the effects of a command have changed.
    @Test func `objects keep their names and bytes`() async throws {
        let cluster = try await ArchivedCluster.withBase("SET a 1", "SET b 2 PXAT 5000000")
        cluster.run("APPEND a 3")
        cluster.tick()
        try await cluster.archive()
        let lines = cluster.objects.names.map { name in
            let bytes = cluster.objects[name] ?? []
            let checksum = bytes.withUnsafeBytes { CRC64(of: $0).value }
            return "\(name) \(bytes.count) \(checksum.hexadecimal)\n"
        }
        try Repository.requireCurrent(
            "Tests/Data/ArchiveReplayTests/objects.txt", is: lines.joined())
    }
}
