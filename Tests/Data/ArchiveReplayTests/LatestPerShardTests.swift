import ArchiveKit
import ArchiveReplay
import EmberCluster
import KeyArchive
import Keyspace
import Testing

/// Shard 1, with the key `a`, stops archiving. The others go on.
@Suite struct LatestPerShardTests {
    private let cluster: ArchivedCluster

    init() async throws { cluster = try await .withBase("SET a 1", "SET b 1") }

    private func restore() async throws -> (strings: [String: String], times: [Int64]) {
        let living = [0, 2]
        for shard in living { try await cluster.writeSegments(of: shard) }
        var catalog = cluster.catalog
        catalog.advance(
            to: cluster.log.state, with: living.compactMap { cluster.primaries[$0].archiver.run })
        let end = try #require(catalog.window.last?.end)
        let common = try #require(try await cluster.location.reading(at: end, in: catalog))
        let reading = catalog.latestPerShard(after: common)
        let reader = try await ArchiveReader(
            reading, in: catalog, at: cluster.location, ArchiveReader.Settings(), seed: 5)
        let keys = try await reader.keys(of: usedSlots)
        return (cluster.strings(in: keys), catalog.moments(of: reading).map(\.time))
    }

    @Test func `each shard goes as far as its data, and says how far that is`() async throws {
        let death = cluster.time
        cluster.run("SET a 2", "SET b 2")
        let last = cluster.tick(by: 30_000)
        let restored = try await restore()
        #expect(restored.strings == ["a": "1", "b": "2"])
        #expect(restored.times == [death, last])
    }

    @Test(arguments: [(1, "1"), (2, "12")])
    func `a moved slot comes from the shard that has archived it`(target: Int, value: String)
        async throws
    {
        cluster.commit(cluster.stage(slotB, from: 0, to: target), of: slotB, to: target)
        cluster.tick()
        cluster.drop(slotB, at: 0)
        cluster.run("APPEND b 2")
        cluster.tick()
        #expect(try await restore().strings["b"] == value)
    }

    @Test func `a key that has left an open slot for the dead shard is not lost`() async throws {
        cluster.log.open(slotB, from: 0, to: 1)
        cluster.tick()
        cluster.copy([Array("b".utf8)], from: 0, to: 1)
        cluster.run("DEL b")
        cluster.tick()
        #expect(try await restore().strings["b"] == "1")
    }

    @Test func `shards with missing segments each end before their own damage`() async throws {
        for _ in 0..<9 {
            cluster.run("INCR a", "INCR b")
            cluster.tick()
            for shard in 0...1 { try await cluster.writeSegments(of: shard) }
        }
        try await cluster.archive()
        for (shard, lostCount) in [(0, 2), (1, 6)] {
            let names = cluster.segments.filter { $0.contains("\(cluster.log.shards[shard])") }
            cluster.objects[names[names.count - lostCount]] = nil
        }
        var catalog = cluster.catalog
        let scrubber = Scrubber(at: cluster.location, catalog.names)
        try await scrubber.check(catalog)
        catalog.apply(scrubber.report)
        let end = try #require(catalog.window.last?.end)
        let common = try #require(try await cluster.location.reading(at: end, in: catalog))
        let reading = try await cluster.location.latestPerShard(after: common, in: catalog)
        let reader = try await ArchiveReader(
            reading, in: cluster.catalog, at: cluster.location, ArchiveReader.Settings(), seed: 5)
        #expect(cluster.strings(in: try await reader.keys(of: usedSlots)) == ["a": "4", "b": "8"])
    }

    @Test func `a shard that has lost its keys ends before that loss`() async throws {
        cluster.failOver(0, keeping: nil)
        cluster.tick()
        #expect(try await restore().strings["b"] == "1")
    }
}
