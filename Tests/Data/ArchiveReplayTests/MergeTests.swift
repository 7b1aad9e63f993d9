import ArchiveKit
import ArchiveReplay
import EmberCluster
import KeyArchive
import Testing

extension ArchivedCluster {
    /// Increments the key `a` so often, each time in a segment of its own.
    ///
    /// - Returns: The time of the mark after each increment.
    @discardableResult
    func increment(_ count: Int) async throws -> [Int64] {
        var times: [Int64] = []
        for _ in 0..<count {
            run("INCR a")
            times.append(tick())
            try await writeSegments(of: 1)
        }
        try await archive()
        return times
    }

    /// The objects with the segments of the shard that has `a`, oldest first.
    var segmentsOfA: [String] { segments.filter { $0.contains("\(log.shards[1])") } }

    /// A new leader merges all that it can.
    ///
    /// - Returns: The names of the objects that it could not read.
    @discardableResult
    func merge() async throws -> Set<String> {
        let merger = SegmentMerger(at: location, catalog.names)
        var errors: [ArchiveError] = []
        for _ in 0..<3 {
            errors += try await merger.merge(in: catalog)
            errors += try await merger.removeReplaced()
        }
        return Set(errors.compactMap(\.damagedObject))
    }
}

/// Small segments become large objects, and no reader notices.
@Suite struct MergeTests {
    private let cluster: ArchivedCluster

    init() async throws { cluster = try await ArchivedCluster.withBase("SET a 0") }

    private func expectCounts(at times: [Int64], every distance: Int) async throws {
        for index in stride(from: times.count - 1, through: 0, by: -distance) {
            #expect(try await cluster.strings(at: times[index]) == ["a": "\(index + 1)"])
        }
    }

    @Test func `thousands of segments are restored with few requests`() async throws {
        var times: [Int64] = []
        for count in [40, 300, 2_100] {
            times += try await cluster.increment(count)
            #expect(try await cluster.merge() == [])
        }
        #expect(cluster.segmentsOfA.count < 20)
        let before = cluster.objects.calls.count
        #expect(try await cluster.strings(at: times[2_400]) == ["a": "2401"])
        #expect(cluster.objects.calls.count - before < 100)
        try cluster.sweep()
        try await expectCounts(at: times, every: 487)
    }

    @Test func `a restore follows a merge that overtakes it`() async throws {
        let times = try await cluster.increment(70)
        let singles = cluster.segmentsOfA
        _ = try await SegmentMerger(at: cluster.location, cluster.catalog.names)
            .merge(in: cluster.catalog)
        let objects = cluster.objects
        let merged = cluster.segmentsOfA.filter { !singles.contains($0) }.map { ($0, objects[$0]) }
        try objects.remove(merged.map(\.0))
        objects.fail { call in
            guard call.kind == .read, call.name == singles[20] else { return nil }
            for (name, bytes) in merged { objects[name] = bytes }
            for name in singles[1..<64] { objects[name] = nil }
            return nil
        }
        #expect(try await cluster.strings(at: times[69]) == ["a": "70"])
        #expect(objects[singles[20]] == nil)
    }

    @Test func `a block with a damaged segment stays as it is`() async throws {
        try await cluster.increment(70)
        let singles = cluster.segmentsOfA
        cluster.objects.damage(singles[10])
        #expect(try await cluster.merge() == [singles[10]])
        #expect(cluster.segmentsOfA.starts(with: singles[..<32]))
        #expect(cluster.objects[singles[40]] == nil)
    }

    @Test(arguments: [true, false])
    func `nothing is deleted unless the merged object can be read back`(isLost: Bool) async throws {
        try await cluster.increment(40)
        let singles = cluster.segmentsOfA
        let merger = SegmentMerger(at: cluster.location, cluster.catalog.names)
        _ = try await merger.merge(in: cluster.catalog)
        let merged = try #require(cluster.segmentsOfA.first { !singles.contains($0) })
        if isLost { cluster.objects[merged] = nil } else { cluster.objects.damage(merged) }
        #expect(try await merger.removeReplaced().count == 1)
        #expect(cluster.segmentsOfA == singles)
    }

    @Test(arguments: [MemoryStore.Call.Kind.create, .remove])
    func `the next leader finishes a merge`(failing: MemoryStore.Call.Kind) async throws {
        let times = try await cluster.increment(70)
        cluster.objects.fail { $0.kind == failing ? .lostReply : nil }
        await #expect(throws: ArchiveError.self) { try await cluster.merge() }
        try await expectCounts(at: times, every: 23)
        cluster.objects.heal()
        try await cluster.merge()
        #expect(cluster.segmentsOfA.count == 1 + 2 + 7)
        try await expectCounts(at: times, every: 23)
    }

    @Test func `retention removes the merged segments before its oldest backup`() async throws {
        try await cluster.increment(40)
        try await cluster.backUp()
        let times = try await cluster.increment(30)
        try await cluster.merge()
        cluster.log.apply(.configure(SettingsChange(\.archiveWindow, .seconds(1))))
        try await cluster.archive()
        try cluster.sweep()
        #expect(cluster.segmentsOfA.count == 1 + 7)
        #expect(try await cluster.strings(at: times[0]) == ["a": "41"])
    }
}
