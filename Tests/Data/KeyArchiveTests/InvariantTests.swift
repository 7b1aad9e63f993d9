import ArchiveKit
import EmberCluster
import Testing

@testable import KeyArchive

/// A catalog that retention has broken is recognized. ``Leader`` checks that all others pass.
@Suite struct InvariantTests {
    private var catalog: Catalog

    init() {
        var leader = Leader.withBase()
        for _ in 0..<2 { leader.backUp() }
        catalog = leader.catalog
    }

    @Test mutating func `each time of the window has a backup`() {
        catalog.backups.removeFirst()
        #expect(catalog.violation?.hasSuffix("has no backup") == true)
    }

    @Test mutating func `no base has lost its segments`() {
        catalog.prunedManifest = catalog.number
        #expect(catalog.violation?.hasPrefix("segments required by") == true)
    }

    @Test mutating func `the parts of a run follow each other`() {
        catalog.streams.updateAll { $0.runs.remove(at: 1) }
        #expect(catalog.violation?.contains("are missing before") == true)
    }

    @Test mutating func `each slot has an owner`() {
        catalog.tenures.removeLast()
        #expect(catalog.violation == "some slots have no recorded owner")
    }
}
