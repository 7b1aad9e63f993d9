import ArchiveKit
import ArchiveReplay
import EmberCluster
import KeyArchive
import Testing
import WireCodec

/// A primary's segments.
@Suite struct ArchiverTests {
    private let cluster = ArchivedCluster()
    private var primary: ArchivedPrimary { cluster.primaries[0] }

    @Test func `writes are deferred until the period ends, or a segment is full`() async throws {
        func segmentCount(after step: Int64, writing byteCount: Int = 1) async throws -> Int? {
            cluster.run("SET b " + String(repeating: "v", count: byteCount))
            cluster.tick(by: step)
            _ = try await primary.archiver.step(
                of: cluster.log.shards[0], in: cluster.log.state, drawing: 99, oncePer: .seconds(10)
            )
            return primary.archiver.run?.segmentCount
        }
        try await cluster.archive()
        #expect(try await segmentCount(after: 9_999) == 1)
        #expect(try await segmentCount(after: 1) == 2)
        #expect(try await segmentCount(after: 1, writing: 5_000) == 3)
    }

    @Test func `a segment ends at a mark, and a long stream is divided`() async throws {
        for _ in 0..<20 {
            cluster.run("SET b " + String(repeating: "v", count: 500))
            cluster.tick()
        }
        let end = primary.stream.offset
        cluster.run("SET b unmarked")
        try await cluster.writeSegments(of: 0)
        let run = try #require(primary.archiver.run)
        #expect(run.origin == .empty && run.start == 0 && run.end == end)
        #expect(run.segmentCount == 3 && run.last.time == cluster.time)
        #expect(run.byteCount == cluster.segments.reduce(0) { $0 + cluster.objects[$1]!.count })
    }

    @Test func `an idle shard says that time passes, and seldom writes an object`() async throws {
        try await cluster.writeSegments(of: 0)
        for count in 1...10 {
            let time = cluster.tick()
            try await cluster.writeSegments(of: 0)
            #expect(primary.archiver.run?.knownTime == time)
            #expect(cluster.segments.count == (count < 10 ? 1 : 2))
        }
    }

    @Test func `idle marks are stored for a member that has come into sync`() async throws {
        try await cluster.writeSegments(of: 0)
        let shard = try #require(cluster.log.state.shards[cluster.log.shards[0]])
        let spare = try #require(cluster.log.state.shards[cluster.log.shards[2]]).primary
        cluster.log.apply(.replicate(spare, shard.id, expecting: nil))
        cluster.tick()
        try await cluster.writeSegments(of: 0)
        let former = try #require(cluster.log.state.shards[shard.id]).inSync
        let members = (former + [InSyncMember(node: spare, boot: Boot(rawValue: 1))]).sorted()
        cluster.log.apply(.setInSync(shard.id, primarySince: shard.primarySince, members))
        // The mark has the old revision, so it says nothing new.
        let cut = primary.mark(at: cluster.time + 1)
        try await cluster.writeSegments(of: 0)
        #expect(primary.archiver.run?.end == cut.offset)
    }

    @Test func `a mark of a new topology or of a flush is stored at once`() async throws {
        try await cluster.writeSegments(of: 0)
        cluster.log.open(slotA, from: 1, to: 2)
        cluster.tick()
        try await cluster.writeSegments(of: 0)
        #expect(primary.archiver.run?.last.revision == cluster.log.state.revision)
        primary.mark(.flush, at: cluster.time + 1)
        try await cluster.writeSegments(of: 0)
        #expect(primary.archiver.run?.flushes == [cluster.time + 1])
        #expect(cluster.segments.count == 3)
    }

    @Test(arguments: [MemoryStore.Fault.refusal, .lostReply])
    func `a segment that has failed is written again with the same units`(
        fault: MemoryStore.Fault
    ) async throws {
        let cluster = try await ArchivedCluster.withBase()
        cluster.run("APPEND b 1")
        let first = cluster.tick()
        cluster.objects.fail { $0.kind == .create ? fault : nil }
        await #expect(throws: ArchiveError.self) { try await cluster.writeSegments(of: 0) }
        cluster.objects.heal()
        cluster.run("APPEND b 2")
        let second = cluster.tick()
        try await cluster.archive()
        #expect(try await cluster.strings(at: first) == ["b": "1"])
        #expect(try await cluster.strings(at: second) == ["b": "12"])
    }

    @Test func `an upload that fails is aborted`() async throws {
        cluster.run("SET b " + String(repeating: "v", count: 30_000))
        cluster.tick()
        cluster.objects.fail { $0.kind == .appendPart ? .refusal : nil }
        await #expect(throws: ArchiveError.self) { try await cluster.writeSegments(of: 0) }
        #expect(cluster.objects.count(of: .abortUpload) == 1 && primary.archiver.run == nil)
    }

    @Test func `an append-only log that has moved on makes a gap, until the next base`()
        async throws
    {
        let cluster = try await ArchivedCluster.withBase("SET b 1")
        let before = cluster.time
        cluster.run("SET b 2")
        let missed = cluster.tick()
        cluster.primaries[0].stream.discard()
        for _ in 0..<2 {
            cluster.tick()
            try await cluster.archive()
        }
        #expect(cluster.primaries[0].archiver.run?.origin == .gap)
        #expect(cluster.catalog.wantsBase(in: cluster.log.state, interval: .max, at: cluster.time))
        try await cluster.backUp()
        try cluster.sweep()
        #expect(cluster.catalog.window.count == 2 && cluster.catalog.base(at: missed) == nil)
        #expect(try await cluster.strings(at: before) == ["b": "1"])
        #expect(try await cluster.strings(at: cluster.time) == ["b": "2"])
    }

    /// Seed 22325 of `archive`.
    @Test func `a position that the log has passed meanwhile makes no gap`() async throws {
        let cluster = try await ArchivedCluster.withBase("SET b 1")
        let stale = cluster.log.state
        let primary = cluster.primaries[0]
        cluster.run("SET b 2")
        cluster.tick()
        try await cluster.archive()
        primary.archiver.stop()
        primary.stream.discard()
        cluster.tick()
        _ = try await primary.archiver.step(of: cluster.log.shards[0], in: stale, drawing: 99)
        try await cluster.writeSegments(of: 0)
        #expect(primary.archiver.run?.origin == .continuation)
    }

    @Test func `questions and answers survive the bus`() throws {
        let history = cluster.log.history(of: 0)
        let cut = primary.mark(.point, at: 9)
        let reading = ArchiveReading(
            JobID(high: 1, low: 2), of: cluster.log.state.id, cuts: [cut], at: 9)
        let questions: [ArchiveQuestion] = [
            .run, .probe("a/b"), .pause(1), .mark(2), .preview(RestoreRequest(reading)), .outage,
            .find([SampleKey([0, 255], in: nil), SampleKey([], in: Database(3))]),
        ]
        let answers: [ArchiveAnswer] = [
            .run(StreamRun(1, in: history, after: 2, basis: 3), trouble: "t"),
            .run(nil, trouble: nil), .done, .cut(cut), .counts(usedSlots, ArchiveCounts()),
            .failed(.noLeader), .counts(usedSlots, ArchiveCounts(), replaced: [[], [0, 255]]),
        ]
        #expect(try questions.map { try ArchiveQuestion(wireBytes: $0.wireBytes) } == questions)
        #expect(try answers.map { try ArchiveAnswer(wireBytes: $0.wireBytes) } == answers)
        #expect(throws: WireError.self) { try ArchiveQuestion(wireBytes: [5]) }
        #expect(throws: WireError.self) { try ArchiveAnswer(wireBytes: []) }
    }
}
