import ArchiveKit
import ArchiveReplay
import EmberCluster
import KeyArchive
import Keyspace
import Testing

/// The keys of a moment, across failovers, moves and open slots.
@Suite struct TopologyReplayTests {
    private let cluster: ArchivedCluster

    init() async throws { cluster = try await .withBase("SET b 1", "SET {b}2 1") }

    /// Archives the streams, and compares key `b` at each time.
    private func expect(
        _ values: [(time: Int64, value: String?)], at location: SourceLocation = #_sourceLocation
    ) async throws {
        try await cluster.archive()
        try cluster.sweep()
        for (time, value) in values {
            let strings = try await cluster.strings(at: time)
            #expect(strings["b"] == value, "at \(time)", sourceLocation: location)
        }
    }

    private func append(_ text: String) -> Int64 {
        cluster.run("APPEND b \(text)")
        return cluster.tick()
    }

    @Test func `a successor archives what its predecessor has left`() async throws {
        let early = append("2")
        cluster.failOver(0, keeping: cluster.primaries[0].stream.offset)
        try await expect([(early, "12"), (append("3"), "123")])
        #expect(cluster.catalog.window.count == 1)
    }

    /// A successor whose view lags begins its run before the fork.
    @Test(arguments: [false, true])
    func `writes that a failover has lost count only for their own time`(lags: Bool) async throws {
        let view = lags ? cluster.log.state : nil
        let kept = append("2")
        let fork = cluster.primaries[0].stream.offset
        let lost = append("x")
        try await cluster.archive()
        cluster.failOver(0, keeping: fork)
        let later = append("3")
        try await cluster.writeSegments(of: 0, in: view)
        try await expect([(kept, "12"), (lost, "12x"), (later, "123")])
    }

    @Test func `a shard that restarts empty erases nothing of its past`() async throws {
        let before = append("2")
        try await cluster.archive()
        let unarchived = append("x")
        cluster.failOver(0, keeping: nil)
        let after = append("3")
        try await expect([(before, "12"), (after, "3")])
        #expect(cluster.catalog.base(at: unarchived) == nil)
    }

    @Test func `a slot is followed to another shard, and back`() async throws {
        var job = cluster.stage(slotB, from: 0, to: 2)
        let staged = cluster.tick()
        cluster.commit(job, of: slotB, to: 2)
        cluster.tick()
        cluster.drop(slotB, at: 0)
        let moved = append("2")
        job = cluster.stage(slotB, from: 2, to: 0)
        cluster.commit(job, of: slotB, to: 0)
        cluster.tick()
        cluster.drop(slotB, at: 2)
        try await expect([(staged, "1"), (moved, "12"), (append("3"), "123")])
        #expect(cluster.catalog.window.count == 1)
    }

    /// The target's last mark is from before the move, so the source's keys count.
    @Test(arguments: [false, true])
    func `neither the drop nor a later flush at the source is a client's write`(
        flushes: Bool
    ) async throws {
        cluster.commit(cluster.stage(slotB, from: 0, to: 2), of: slotB, to: 2)
        if flushes {
            cluster.primaries[0].follow(cluster.log.state)
            cluster.primaries[0].mark(.flush, at: cluster.time + 1)
            cluster.primaries[0].store.execute(["FLUSHALL"], at: cluster.time)
        } else {
            cluster.drop(slotB, at: 0)
        }
        let between = cluster.tick(lagging: [2])
        try await expect([(between, "1"), (cluster.tick(), "1")])
    }

    @Test func `the drop is no client's write after an empty restart either`() async throws {
        cluster.failOver(0, keeping: nil)
        _ = append("2")
        try await cluster.archive()
        cluster.commit(cluster.stage(slotB, from: 0, to: 2), of: slotB, to: 2)
        cluster.drop(slotB, at: 0)
        try await expect([(cluster.tick(lagging: [2]), "2")])
    }

    @Test func `the staged keys of an aborted move never come back`() async throws {
        cluster.log.apply(.endJob(cluster.stage(slotB, from: 0, to: 2), .cancelled, at: 0))
        cluster.run("DEL b")
        let aborted = cluster.tick()
        cluster.commit(cluster.stage(slotB, from: 0, to: 2), of: slotB, to: 2)
        try await expect([(aborted, nil), (cluster.tick(), nil)])
        #expect(try await cluster.strings(at: cluster.time) == ["{b}2": "1"])
    }

    @Test func `a base from the middle of a move has the whole copy behind it`() async throws {
        cluster.log.apply(.configure(SettingsChange(\.archiveWindow, .seconds(1))))
        let job = cluster.stage(slotB, from: 0, to: 2)
        cluster.tick()
        let base = try await cluster.backUp()
        cluster.commit(job, of: slotB, to: 2)
        cluster.tick(by: 5_000)
        try await expect([(append("2"), "12")])
        #expect(cluster.catalog.backups.map(\.id) == [base])
    }

    @Test(arguments: [false, true])
    func `an open slot has the keys of both halves, each once`(isInBase: Bool) async throws {
        cluster.log.open(slotB, from: 0, to: 2)
        cluster.tick()
        cluster.copy([Array("b".utf8)], from: 0, to: 2)
        cluster.run("APPEND b 2")
        cluster.primaries[2].store.execute(["SET {b}new 1"], at: cluster.time)
        if isInBase { try await cluster.backUp() }
        let inBoth = cluster.tick()
        cluster.copy([Array("b".utf8), Array("{b}2".utf8)], from: 0, to: 2)
        cluster.run("DEL b {b}2")
        let atTarget = cluster.tick()
        cluster.log.close(slotB)
        let closed = cluster.tick()
        try await cluster.archive()
        for time in [inBoth, atTarget, closed] {
            #expect(try await cluster.strings(at: time) == ["b": "12", "{b}2": "1", "{b}new": "1"])
        }
    }
}
