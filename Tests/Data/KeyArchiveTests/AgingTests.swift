import ArchiveKit
import EmberCluster
import KeyArchive
import Testing

/// See "No request gets slower with age" in KeyArchive/DESIGN.md.
@Suite struct AgingTests {
    private let store = MemoryStore(pageSize: 1_000, isVersioned: true)
    private let cluster = TopologyLog.formed.state.id
    private var names: ArchiveNames { ArchiveNames(of: cluster) }
    private var location: ArchiveLocation { store.location() }

    private func catalog(_ number: UInt64) -> Catalog {
        var catalog = Catalog(of: cluster)
        catalog.number = number
        return catalog
    }

    private func makeSweeper() -> Sweeper { Sweeper(at: location, names, while: { true }) }

    /// Writes and deletes manifests as one leader does.
    private func lead(_ numbers: ClosedRange<UInt64>, at level: FeatureLevel) async throws {
        let sweeper = makeSweeper()
        let location = location.writing(at: level)
        var known: UInt64?
        for number in numbers {
            known = try await location.writeSignposts(to: catalog(number), after: known)
            try await location.write(catalog(number))
            guard number.isMultiple(of: Catalog.keptManifestCount) else { continue }
            try await sweeper.sweep(.manifests, by: catalog(number), at: level)
        }
    }

    private func lastManifest() async throws -> UInt64? {
        try await location.lastManifest(of: cluster)
    }

    private var hasListedManifests: Bool {
        store.calls.contains { $0.kind == .list && $0.name == names.manifests }
    }

    @Test func `signposts lead to each last manifest, and no manifest is listed`() async throws {
        try await lead(1...2_040, at: .eighth)
        for number in UInt64(2_041)...2_060 {
            try await lead(number...number, at: .eighth)
            #expect(try await lastManifest() == number)
        }
        try await lead(2_061...2_200, at: .eighth)
        #expect(!hasListedManifests && store.takeMarkersPassed() < 256)
        #expect(store.names.count < 80)
    }

    @Test func `signposts also save the listing while deletions are late`() async throws {
        try await lead(1...200, at: .eighth)
        for number in UInt64(201)...400 { try await location.write(catalog(number)) }
        _ = try await location.writing(at: .eighth).writeSignposts(to: catalog(400), after: 200)
        #expect(try await lastManifest() == 400)
        #expect(!hasListedManifests)
    }

    @Test func `the names of signposts never change`() async throws {
        _ = try await location.writing(at: .eighth).writeSignposts(
            to: catalog(0x81_23f), after: nil)
        #expect(
            store.names.map { String($0.dropFirst(names.folder.count)) } == [
                "0-index/0/fffffffffff7ffff",
                "0-index/1/fffffffffff7ffff/fffffffffff7efff",
                "0-index/2/fffffffffff7ffff/fffffffffff7efff/fffffffffff7edc7",
            ])
    }

    @Test func `level 7 writes only manifests, and finds the last behind markers`() async throws {
        try await lead(1...1_000, at: .seventh)
        #expect(store.names.allSatisfy { $0.hasPrefix(names.manifests) } && store.names.count < 80)
        #expect(try await lastManifest() == 1_000)
        #expect(store.takeMarkersPassed() <= 64)
    }

    @Test func `a recent result saves the listing, and never hides a later manifest`() async throws
    {
        try await lead(1...1_003, at: .seventh)
        #expect(try await location.lastManifest(of: cluster, near: 1_001) == 1_003)
        #expect(!hasListedManifests)
        for recent in [0, 500, 975, 999, 1_010, 5_000, UInt64.max] as [UInt64] {
            #expect(try await location.lastManifest(of: cluster, near: recent) == 1_003)
        }
    }

    @Test func `a new leader deletes the manifests that the former one has left`() async throws {
        for number in UInt64(1)...200 { try await location.write(catalog(number)) }
        try store.remove((UInt64(1)...42).map(names.manifest))
        try await lead(201...224, at: .eighth)
        let manifests = store.names.filter { $0.hasPrefix(names.manifests) }
        #expect(manifests == (UInt64(192)...224).map(names.manifest) && !hasListedManifests)
    }

    @Test func `an old manifest is never taken for the last one`() async throws {
        try await lead(1...102, at: .eighth)
        // A deposed leader writes an old number again, with its signposts.
        try await lead(20...20, at: .eighth)
        #expect(try await lastManifest() == 102)
        store[names.manifest(101)] = nil
        #expect(try await lastManifest() == 102)
        // The chain goes on without signposts, at first in the next block and then far ahead.
        try await lead(103...105, at: .seventh)
        #expect(try await lastManifest() == 105)
        try await lead(106...400, at: .seventh)
        #expect(try await lastManifest() == 400)
        try await location.write(catalog(99))
        #expect(try await lastManifest() == 400)
    }

    @Test func `a copy that lacks the last signposts has its last manifest`() async throws {
        let copy = MemoryStore()
        try await lead(1...300, at: .eighth)
        for name in store.names { copy[name] = store[name] }
        try await lead(301...500, at: .eighth)
        for name in store.names where name.hasPrefix(names.manifests) { copy[name] = store[name] }
        #expect(try await copy.location().lastManifest(of: cluster) == 500)
    }

    @Test func `a copy that was repeated has its last manifest behind a gap`() async throws {
        let copy = MemoryStore()
        for numbers in [1...180, 181...300] as [ClosedRange<UInt64>] {
            try await lead(numbers, at: .eighth)
            for name in store.names { copy[name] = store[name] }
        }
        try await lead(301...500, at: .eighth)
        for name in store.names where name.hasPrefix(names.manifests) { copy[name] = store[name] }
        #expect(copy[names.manifest(300 - 128)] != nil)
        #expect(try await copy.location().lastManifest(of: cluster) == 500)
    }

    @Test func `a signpost may be ahead of the manifests, and numbers may jump`() async throws {
        try await lead(1...47, at: .eighth)
        for ahead in [48, 5_000] as [UInt64] {
            _ = try await location.writing(at: .eighth).writeSignposts(
                to: catalog(ahead), after: 47)
            #expect(try await lastManifest() == 47)
        }
        try await lead(5_000...5_000, at: .eighth)
        #expect(try await lastManifest() == 5_000)
    }

    @Test func `a new leader sweeps from where the last sweep has ended`() async throws {
        func addGarbage(after manifest: UInt64) {
            store[names.probe(1, after: manifest)] = [0]
            store[names.backup(JobID(high: 0x7001, low: 1 << 63), after: manifest).part(1)] = [0]
        }
        for manifest in UInt64(0)..<100 { addGarbage(after: manifest) }
        for number in [10_000, 20_000] as [UInt64] {
            try await lead(number - 50...number, at: .eighth)
            addGarbage(after: number - 40)
            try await makeSweeper().sweep(.everything, by: catalog(number), at: .eighth)
            #expect(!store.names.contains { $0.contains("/probes/") || $0.contains("/backups/") })
            #expect(store.names.count { $0.hasPrefix(names.sweeps) } == 1)
        }
        #expect(store.takeMarkersPassed() <= 2)
    }

    @Test(arguments: [FeatureLevel.seventh, .eighth])
    func `sweeps find all old segments, one group at a time`(level: FeatureLevel) async throws {
        var leader = Leader.withBase()
        leader.log.apply(.configure(SettingsChange(\.archiveWindow, .seconds(30))))
        var sweeper = makeSweeper()
        for number in 1...leader.catalog.number { try await location.write(catalog(number)) }
        for round in 1...300 {
            if round == 210 { leader.failOver(0, .continuation, at: leader.runs[0].end) }
            if round % 70 == 0 { sweeper = makeSweeper() }
            // Every hundredth segment stands for the others, so a group has 41 objects.
            leader.runs[0].segmentCount += 99
            store[names.segment(leader.runs[0].segmentCount, of: leader.runs[0])] = [0]
            if round == 100 {
                let unlisted = StreamRun(99, in: leader.runs[0].history, after: 90, basis: 0)
                store[names.segment(0, of: unlisted)] = [0]
            }
            let former = leader.catalog
            if round % 20 == 0 { leader.backUp() } else { leader.step() }
            for number in former.number + 1...leader.catalog.number {
                var written = leader.catalog
                written.number = number
                try await location.write(written)
            }
            guard leader.catalog.hasDropped(since: former) else { continue }
            try await sweeper.sweep(.everything, by: leader.catalog, at: level)
            let segments = store.names.filter { $0.contains("/segments/") }
            #expect(segments.filter(leader.catalog.isGarbage) == [], "in round \(round)")
        }
        #expect(store.names.count { $0.contains("/segments/") } < 80)
        #expect(store.takeMarkersPassed() <= 50)
    }

    enum Acquaintance: CaseIterable { case fromRecord, fromManifests, fromListing }

    @Test(arguments: Acquaintance.allCases)
    func `the segments of a removed shard are deleted`(knows: Acquaintance) async throws {
        let leader = Leader()
        var former = leader.catalog
        former.number = 100
        let segment = names.segment(0, of: leader.runs[0])
        try await lead(1...99, at: .eighth)
        try await location.write(former)
        var sweeper = makeSweeper()
        switch knows {
        case .fromRecord:
            try await sweeper.sweep(.everything, by: former, at: .eighth)
            sweeper = makeSweeper()
        case .fromManifests:
            try await sweeper.sweep(.everything, by: catalog(99), at: .eighth)
            try await sweeper.sweep(.manifests, by: former, at: .eighth)
        case .fromListing: break
        }
        store[segment] = [0]
        try await location.write(catalog(101))
        try await sweeper.sweep(.everything, by: catalog(101), at: .eighth)
        #expect(store[segment] == nil)
    }

    @Test func `segments are listed one group at a time`() async throws {
        let run = Leader().runs[0]
        let blocks = stride(from: 0, to: 3 * 4_096, by: 2_048).map { $0..<$0 + 2_048 }
        for block in blocks { store[names.segments(block, of: run)] = [0] }
        try store.remove(stride(from: 0, to: 3 * 4_096, by: 64).map { names.segment($0, of: run) })
        let layout = try await location.layout(of: 100..<12_000, in: run, names)
        #expect(layout.objects.map(\.segments) == blocks && store.takeMarkersPassed() == 64)
    }
}
