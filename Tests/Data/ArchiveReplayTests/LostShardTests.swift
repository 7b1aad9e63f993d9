import ArchiveKit
import ArchiveReplay
import EmberCluster
import KeyArchive
import Keyspace
import Testing

/// Shard 1, with the key `a`, is lost first. Shard 0, with the key `b`, goes on for a while.
@Suite final class LostShardTests {
    private let cluster: ArchivedCluster
    private var catalog: Catalog

    init() async throws {
        cluster = try await .withBase("SET a 1", "SET b 1")
        catalog = cluster.catalog
    }

    private func archive(_ living: Int...) async throws { try await archive(living) }

    private func archive(_ living: [Int]) async throws {
        for shard in living { try await cluster.writeSegments(of: shard) }
        catalog.advance(
            to: cluster.log.state, with: living.compactMap { cluster.primaries[$0].archiver.run })
        let record = ArchiveChange.Step.record(
            catalog.summary, through: catalog.appliedIndex, by: TopologyLog.writer)
        cluster.log.apply(.archive(record))
    }

    private func part(of shard: Int, at time: Int64? = nil) -> ShardRecoveryRequest.Part {
        let state = cluster.log.state
        var part = ShardRecoveryRequest.Part(
            of: cluster.log.shards[shard], after: state.revision, at: cluster.time)
        part.nodes = state.members(of: part.shard)
        part.slots = state.lostSlots(of: part.shard)
        part.time = time
        return part
    }

    /// Nil if the time cannot be restored.
    private func restore(
        _ part: ShardRecoveryRequest.Part
    ) async throws -> (strings: [String: String], times: [Int64])? {
        let state = cluster.log.state
        guard let readings = try await cluster.location.readings(of: part, in: catalog, state)
        else { return nil }
        #expect(readings.map(\.slots.count).reduce(0, +) == part.slots.count)
        var strings: [String: String] = [:]
        for found in readings {
            let reader = try await ArchiveReader(
                found.reading, in: catalog, at: cluster.location, ArchiveReader.Settings(), seed: 5)
            let keys = try await reader.keys(of: usedSlots.intersection(found.slots))
            strings.merge(cluster.strings(in: keys)) { first, _ in first }
        }
        return (strings, readings.map(\.reading.time))
    }

    /// Gives the slots of shard 1 to shard 0, and starts their restore.
    private func reassign(_ lost: ShardRecoveryRequest.Part) async throws -> JobID {
        var lost = lost
        lost.receivers = [.init(cluster.log.shards[0], of: lost.slots)]
        let id = cluster.log.start(.shardRecovery(ShardRecoveryRequest([lost], from: .archive)))
        cluster.log.apply(.releaseSlots(lost.shard, upTo: .max))
        cluster.log.apply(.steerShardRecovery(id, .assign))
        let found = try await cluster.location.readings(of: lost, in: catalog, cluster.log.state)
        var request = RestoreRequest(try #require(found?.first).reading)
        request.slots = lost.slots
        request.closesSlots = true
        let restore = JobID(high: cluster.log.index, low: 2)
        cluster.log.apply(.steerShardRecovery(id, .restore(request, as: restore, at: 0)))
        cluster.log.apply(.changeClosure(.init(.confirm(restore, revision: cluster.log.index))))
        cluster.log.apply(.steerArchiveJob(restore, .verified(lost.slots, ArchiveCounts())))
        cluster.log.apply(.steerArchiveJob(restore, .beginWriting))
        return restore
    }

    @Test(arguments: [false, true])
    func `shards that were lost one after the other each get their own time`(hasGap: Bool)
        async throws
    {
        let first = cluster.time
        cluster.run("SET a 2", "SET b 2")
        let second = cluster.tick(by: 30_000)
        try await archive(0, 2)
        if hasGap {
            // As after the recovery of a quorum.
            cluster.log.apply(.archive(.reset))
            cluster.log.apply(.archive(.claim(writer: TopologyLog.writer)))
            try await archive(2)
        }
        let early = try #require(try await restore(part(of: 1)))
        #expect(early.strings == ["a": "1"] && early.times == [first])
        let late = try #require(try await restore(part(of: 0)))
        #expect(late.strings == ["b": "2"] && late.times == [second])
    }

    @Test func `a time behind the window can be named for the shard that has it`() async throws {
        cluster.run("SET b 2")
        let wanted = cluster.tick(by: 10_000)
        cluster.tick()
        cluster.run("SET b 3")
        let last = cluster.tick()
        try await archive(0, 2)
        #expect(try await restore(part(of: 0, at: wanted))?.strings == ["b": "2"])
        #expect(try await restore(part(of: 0, at: last + 1)) == nil)
        #expect(try await restore(part(of: 1, at: wanted)) == nil)
    }

    @Test func `no time of a half restored shard is offered`() async throws {
        let loss = cluster.time
        let lost = part(of: 1)
        let restore = try await reassign(lost)
        for _ in 0..<3 {
            cluster.run("INCR b")
            cluster.tick(by: 10_000)
            try await archive(0, 2)
        }
        #expect(catalog.window.last?.end == loss)
        #expect(try await self.restore(lost)?.strings == ["a": "1"])

        // The receiver is lost before it has archived the restored key.
        cluster.run("SET a 1")
        let history = cluster.log.history(of: 0)
        cluster.log.apply(
            .steerArchiveJob(restore, .written(lost.slots, ArchiveCounts(), by: history)))
        cluster.log.apply(.endJob(restore, .succeeded, at: 0))
        #expect(try await self.restore(part(of: 0))?.strings == ["a": "1", "b": "4"])
    }

    /// What the recovery of the whole cluster would restore.
    private func newestStrings() async throws -> [String: String] {
        let end = try #require(catalog.window.last?.end)
        let common = try #require(try await cluster.location.reading(at: end, in: catalog))
        let reader = try await ArchiveReader(
            catalog.latestPerShard(after: common), in: catalog, at: cluster.location,
            ArchiveReader.Settings(), seed: 5)
        return cluster.strings(in: try await reader.keys(of: usedSlots))
    }

    @Test(arguments: [[0, 2], [0, 1, 2]])
    func `a lost cluster gets the keys of a shard whose recovery has not finished`(living: [Int])
        async throws
    {
        cluster.tick()
        _ = try await reassign(part(of: 1))
        cluster.log.apply(.endJob(cluster.log.state.shardRecoveries[0].id, .cancelled, at: 0))
        for _ in 0..<3 {
            cluster.tick(by: 10_000)
            try await archive(living)
            #expect(try await newestStrings() == ["a": "1", "b": "1"])
        }
    }

    @Test func `a lost cluster gets a receiver's keys once it has archived the recovery`()
        async throws
    {
        let lost = part(of: 1)
        let restore = try await reassign(lost)
        cluster.tick()
        try await archive(0)
        cluster.run("SET a 1")
        let history = cluster.log.history(of: 0)
        cluster.log.apply(
            .steerArchiveJob(restore, .written(lost.slots, ArchiveCounts(), by: history)))
        cluster.log.apply(.endJob(restore, .succeeded, at: 0))
        cluster.log.apply(.endJob(cluster.log.state.shardRecoveries[0].id, .succeeded, at: 0))
        try await archive([])
        #expect(try await newestStrings() == ["a": "1", "b": "1"])

        cluster.tick()
        cluster.run("INCR a", "INCR b")
        cluster.tick()
        try await archive(0)
        #expect(try await newestStrings() == ["a": "2", "b": "2"])
    }

    @Test func `a backup is taken if the archive has no later time`() async throws {
        cluster.log.apply(.configure(SettingsChange(\.archivesContinuously, false)))
        cluster.run("SET a 2")
        cluster.tick(by: 10_000)
        try await cluster.backUp()
        catalog = cluster.catalog
        #expect(try await restore(part(of: 1))?.strings == ["a": "2"])
    }
}
