import ArchiveKit
import EmberCluster
import KeyArchive
import Testing

/// Clocks that were far ahead, and are set right.
@Suite struct ClockTests {
    private static let year: Int64 = 365 * 86_400_000

    @Test(arguments: [false, true])
    func `a shard follows its clock back, after a gap`(failsOver: Bool) async throws {
        let cluster = try await ArchivedCluster.withBase("SET b 1", "SET a 1")
        let before = cluster.tick()
        try await cluster.archive()
        cluster.run("SET b 2")
        cluster.primaries[0].mark(at: cluster.time + Self.year)
        try await cluster.archive()
        if failsOver { cluster.failOver(0, keeping: cluster.primaries[0].stream.offset) }
        cluster.run("SET b 3")
        cluster.tick()
        for _ in 0..<2 { try await cluster.archive() }
        #expect(cluster.catalog.wantsBase(in: cluster.log.state, interval: .max, at: cluster.time))

        try await cluster.backUp()
        cluster.run("SET b 4")
        cluster.tick()
        try await cluster.archive()
        #expect(cluster.catalog.window.count == 2)
        #expect(try await cluster.strings(at: before) == ["a": "1", "b": "1"])
        #expect(try await cluster.strings(at: cluster.time) == ["a": "1", "b": "4"])
    }

    @Test(arguments: [3_600_000, -600_000] as [Int64])
    func `the time of wrong clocks is a gap, when they are right again`(step: Int64) async throws {
        let cluster = try await ArchivedCluster.withBase("SET b 1")
        let before = cluster.tick()
        try await cluster.archive()
        for (value, step) in [(2, step), (3, 30_000 - step)] {
            cluster.run("SET b \(value)")
            cluster.tick(by: step)
            for _ in 0..<2 { try await cluster.archive() }
            try await cluster.backUp()
        }
        let window = cluster.catalog.window
        #expect(window.count == 2 && window[0].end == before && window[1].start > before + 30_000)
        #expect(try await cluster.strings(at: before) == ["b": "1"])
        #expect(try await cluster.strings(at: cluster.time) == ["b": "3"])
    }

    @Test func `a leader whose clock is wrong neither drops times nor stops bases`() async throws {
        let cluster = try await ArchivedCluster.withBase("SET b 1")
        var catalog = cluster.catalog
        let earlier = cluster.time - 600_000
        #expect(catalog.wantsBase(in: cluster.log.state, interval: .max, at: earlier))
        catalog.adopt(after: catalog.number, at: earlier)
        #expect(catalog.window == cluster.catalog.window)
    }

    @Test func `a reset drops the future of a window, and the present follows`() async throws {
        let cluster = try await ArchivedCluster.withBase("SET b 1")
        cluster.log.apply(.configure(SettingsChange(\.archiveWindow, .seconds(86_400))))
        let before = cluster.tick()
        cluster.run("SET b 2")
        cluster.restart(after: 3_600_000)
        try await cluster.archive()
        let corrected = cluster.tick(by: -3_599_000)
        try await cluster.backUp()
        #expect(cluster.catalog.window.map(\.end) == [before + 3_600_000])
        #expect([before, corrected].map(cluster.catalog.isAmbiguous) == [false, true])

        let cuts = cluster.primaries.map { $0.mark(.point, at: cluster.time + 1) }
        cluster.tick()
        try await cluster.archive()
        #expect(!cluster.catalog.has(RestorePoint("p", createdBy: "", cuts: cuts)))

        cluster.reset()
        cluster.tick()
        for _ in 0..<2 { try await cluster.archive() }
        try await cluster.backUp()
        cluster.run("SET b 3")
        cluster.tick()
        try await cluster.archive()
        #expect(cluster.catalog.window.map(\.end) == [corrected - 1, cluster.time])
        #expect(try await cluster.strings(at: before) == ["b": "1"])
        #expect(try await cluster.strings(at: cluster.time) == ["b": "3"])
    }
}
