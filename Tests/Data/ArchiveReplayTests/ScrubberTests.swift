import ArchiveKit
import ArchiveReplay
import EmberCluster
import KeyArchive
import Testing
import WireCodec

/// The window has only times whose objects can be read (see "The archive checks itself" in
/// KeyArchive/DESIGN.md).
@Suite struct ScrubberTests {
    enum Loss: CaseIterable { case removed, truncated, emptied }

    private let cluster: ArchivedCluster
    private let scrubber: Scrubber
    private let start: Int64

    init() async throws {
        cluster = try await ArchivedCluster.withBase("SET a 0")
        scrubber = Scrubber(at: cluster.location, cluster.catalog.names)
        start = cluster.time
    }

    private var window: [ClosedRange<Int64>] { cluster.catalog.window.map { $0.start...$0.end } }

    private var wantsBase: Bool {
        cluster.catalog.wantsBase(in: cluster.log.state, interval: 86_400_000, at: cluster.time)
    }

    private func scrub(suspecting suspects: [String] = []) async throws {
        try await scrubber.check(cluster.catalog, suspecting: suspects)
        try await cluster.archive(with: scrubber.report)
    }

    private func inflict(_ loss: Loss, on name: String) {
        switch loss {
        case .removed: cluster.objects[name] = nil
        case .truncated: cluster.objects[name]?.removeLast()
        case .emptied: cluster.objects[name] = []
        }
    }

    @Test func `an intact archive is checked without reading keys`() async throws {
        try await cluster.increment(70)
        try await cluster.merge()
        let before = cluster.objects.calls.count
        try await scrub()
        let reads = cluster.objects.calls[before...].filter { $0.kind == .read }
        #expect(
            reads.allSatisfy { $0.name.hasSuffix("/backup") || $0.name.contains("/manifests/") })
        #expect(window == [start...cluster.time] && cluster.catalog.damage == [] && !wantsBase)
    }

    @Test func `more backups need no more listings of an idle shard`() async throws {
        func listingCount() async throws -> Int {
            let before = cluster.objects.calls.count
            try await scrubber.check(cluster.catalog)
            return cluster.objects.calls[before...].count {
                $0.kind == .list && $0.name.contains("/segments/\(cluster.log.shards[1])")
            }
        }
        try await cluster.increment(1)
        let first = try await listingCount()
        for _ in 0..<3 {
            try await cluster.backUp()
            try await cluster.increment(1)
        }
        #expect(try await listingCount() == first)
    }

    @Test func `an object of another release is no damage, and hides none`() async throws {
        let times = try await cluster.increment(9)
        let backup = try #require(cluster.catalog.backups.last)
        let name = cluster.catalog.folder(of: backup).index
        let index = try await cluster.location.index(of: backup, in: cluster.catalog)
        let next = FeatureLevel(number: FeatureLevel.highest.number + 1, release: "next")
        var newer = cluster.location.writing(at: next)
        newer.versions = FormatVersions.archive.adding(from: next)
        cluster.objects[name] = nil
        try await newer.create(name, with: index)
        inflict(.removed, on: cluster.segmentsOfA[5])
        await #expect(throws: ArchiveError.unknownFormat(name, "version 4")) {
            try await scrubber.check(cluster.catalog)
        }
        try await cluster.archive(with: scrubber.report)
        #expect(window == [start...times[3]])
        #expect(cluster.catalog.backup(backup.id)?.damage == nil)
    }

    @Test func `the loss of the last manifest is noticed`() async throws {
        inflict(.truncated, on: cluster.catalog.names.manifest(cluster.catalog.number))
        await #expect(throws: ArchiveError.self) { try await scrubber.check(cluster.catalog) }
    }

    @Test func `the times before a refused segment are restored`() async throws {
        let times = try await cluster.increment(9)
        let name = cluster.segmentsOfA[5]
        cluster.objects.fail { $0.kind == .read && $0.name == name ? .refusal : nil }
        try await scrub(suspecting: [name])
        #expect(window == [start...times[3]])
        #expect(try await cluster.strings(at: times[3]) == ["a": "4"])
    }

    @Test func `a merge during a check does not put the run in doubt`() async throws {
        try await cluster.increment(50)
        let former = cluster.catalog
        try await cluster.increment(20)
        try await cluster.merge()
        let before = cluster.objects.calls.count
        try await scrubber.check(former)
        try await scrub()
        let reads = cluster.objects.calls[before...].filter { $0.kind == .read }.map(\.name)
        #expect(reads.filter(cluster.segmentsOfA.contains) == [cluster.segmentsOfA[2]])
    }

    @Test(arguments: Loss.allCases)
    func `a lost segment ends the window until the next backup`(loss: Loss) async throws {
        let times = try await cluster.increment(9)
        let name = cluster.segmentsOfA[5]
        inflict(loss, on: name)
        try await scrub()
        #expect(window == [start...times[3]] && wantsBase && !cluster.catalog.isWindowGrowing)
        #expect(cluster.catalog.summary.damage?.contains(name) == true)
        #expect(try Catalog(wireBytes: cluster.catalog.wireBytes) == cluster.catalog)
        #expect(try await cluster.strings(at: times[3]) == ["a": "4"])
        await #expect(throws: ArchiveError.self) { try await cluster.strings(at: times[4]) }

        let backup = try await cluster.backUp()
        try await scrub()
        #expect(window == [start...times[3], cluster.time...cluster.time] && !wantsBase)
        #expect(cluster.catalog.needs(backup) && cluster.catalog.summary.damage != nil)
        #expect(try await cluster.strings(at: cluster.time) == ["a": "9"])
    }

    @Test func `the window's end is restored although the next segment has a good head`()
        async throws
    {
        let times = try await cluster.increment(3)
        cluster.run("SET a " + String(repeating: "x", count: 5_000))
        cluster.tick()
        try await cluster.archive()
        inflict(.truncated, on: try #require(cluster.segmentsOfA.last))
        try await scrub()
        #expect(window == [start...times[2]])
        #expect(try await cluster.strings(at: times[2]) == ["a": "3"])
    }

    @Test func `a second loss is found, and times return with their objects`() async throws {
        let times = try await cluster.increment(9)
        let names = [3, 7].map { cluster.segmentsOfA[$0] }
        let saved = names.map { cluster.objects[$0] }
        inflict(.removed, on: names[1])
        try await scrub()
        inflict(.truncated, on: names[0])
        try await scrub()
        #expect(window == [start...times[1]])
        try cluster.sweep()

        cluster.objects[names[0]] = saved[0]
        try await scrub()
        #expect(window == [start...times[5]])
        cluster.objects[names[1]] = saved[1]
        try await scrub()
        #expect(window == [start...times[8]] && cluster.catalog.summary.damage == nil)
        #expect(try await cluster.strings(at: times[8]) == ["a": "9"])
    }

    @Test func `a truncated merged object keeps the times before the cut`() async throws {
        let times = try await cluster.increment(70)
        try await cluster.merge()
        inflict(.truncated, on: cluster.segmentsOfA[2])
        try await scrub()
        #expect(window == [start...times[61]])
        #expect(try await cluster.strings(at: times[61]) == ["a": "62"])
    }

    @Test(arguments: Loss.allCases, ["/part-", "0001/backup"])
    func `the times of a lost backup leave the window`(loss: Loss, word: String) async throws {
        try await cluster.increment(2)
        inflict(loss, on: try #require(cluster.objects.names.last { $0.contains(word) }))
        try await scrub()
        #expect(window == [] && wantsBase && cluster.catalog.summary.lastBackupAt == nil)
        try await cluster.backUp()
        #expect(window == [cluster.time...cluster.time] && !wantsBase)
    }

    @Test(arguments: ["/part-", "/segments/"])
    func `a changed byte is found by reading`(word: String) async throws {
        try await cluster.increment(2)
        let names = word == "/segments/" ? cluster.segmentsOfA : cluster.objects.names
        let name = try #require(names.last { $0.contains(word) })
        cluster.objects.damage(name)
        try await scrubber.check(cluster.catalog) { _ in true }
        var suspects: [String] = []
        while scrubber.hasSamples {
            if let name = try await scrubber.readNext().error?.damagedObject { suspects += [name] }
        }
        try await scrub(suspecting: suspects)
        // A later check does not forget it, although the listing looks right.
        try await scrub()
        #expect(cluster.catalog.damage.map(\.object) == [name])
    }

    @Test func `objects that need another key are damage`() async throws {
        let location = cluster.objects.location(key: 7)
        cluster.objects[cluster.catalog.names.manifest(cluster.catalog.number)] = nil
        try await location.write(cluster.catalog)
        let outsider = Scrubber(at: location, cluster.catalog.names)
        try await outsider.check(cluster.catalog)
        try await cluster.archive(with: outsider.report)
        #expect(window == [])
        try await scrub()
        #expect(window == [start...start])
    }

    @Test func `lost users and settings cost their times, unless there is a copy`() async throws {
        var catalog = cluster.catalog
        catalog.states = [ListedState(1, after: catalog.number, revision: 5, at: 0)]
        try await scrubber.check(catalog)
        catalog.apply(scrubber.report)
        #expect(catalog.window == [] && catalog.needsState(of: 5))
        catalog.states.append(ListedState(2, after: catalog.number, revision: 5, at: start + 1))
        #expect(catalog.window == catalog.recordedWindow)
    }

    @Test func `an unmounted directory is an outage, and not damage`() async throws {
        try cluster.objects.remove(cluster.objects.names)
        await #expect(throws: ArchiveError.self) { try await scrubber.check(cluster.catalog) }
        #expect(scrubber.report == ScrubReport())
    }

    @Test func `a refused object is damage, unless all are refused`() async throws {
        cluster.objects.fail { $0.kind == .read ? .refusal : nil }
        await #expect(throws: ArchiveError.self) { try await scrubber.check(cluster.catalog) }
        cluster.objects.fail { $0.kind == .read && $0.name.contains("/backups/") ? .refusal : nil }
        try await scrub()
        #expect(window == [] && cluster.catalog.summary.damage?.contains("from storage") == true)
    }
}
