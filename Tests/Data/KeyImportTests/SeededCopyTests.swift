import EmberCluster
import Foundation
import Testing

@testable import KeyImport

/// Whole imports and exports under the faults of `ImportWorld+Faults.swift`.
///
/// `EMBER_TEST_SEED` sets the first seed, and `EMBER_TEST_ROUNDS` the number of seeds.
@Suite struct SeededCopyTests {
    private static func seeds(_ count: UInt64) -> Range<UInt64> {
        let environment = ProcessInfo.processInfo.environment
        let first = environment["EMBER_TEST_SEED"].flatMap { UInt64($0) } ?? 1
        return first..<first + (environment["EMBER_TEST_ROUNDS"].flatMap { UInt64($0) } ?? count)
    }

    private func world(_ seed: UInt64) -> (ImportWorld, CutoverOptions) {
        var random = SplitMix64(seed: ~seed)
        func chance(_ oneIn: UInt64) -> Bool { random.next() % oneIn == 0 }
        var setup = ImportWorld.Setup(isExport: chance(3), shardCount: chance(3) ? 3 : 1)
        setup.databaseCount = chance(3) ? nil : 3
        var options = CutoverOptions(verifies: chance(4))
        if setup.isExport {
            setup.hasOldKeys = !chance(3)
        } else {
            let feed: ChangeFeedKind = chance(2) ? .replication : chance(6) ? .none : .tracking
            setup.abilities = SourceAbilities(feed: feed, allowsPause: !chance(4))
            setup.isWatched = setup.shardCount == 1 && chance(3)
            setup.merges = feed == .replication && chance(6)
            options.areWritersStopped = setup.abilities.needsStoppedWriters
        }
        return (ImportWorld(seed: seed, setup), options)
    }

    @Test(arguments: seeds(120))
    func `after a success, no write that the source has kept is missing`(seed: UInt64) {
        let (world, options) = world(seed)
        // A few kinds of faults meet each other more often than all kinds would.
        let faults = (0..<world.number(in: 2...6)).map { _ in world.pick(Fault.allCases) }
        world.runToEnd(faults, count: world.number(in: 3...12), options)
        #expect(world.violations.isEmpty, "seed \(seed): \(world.summary)")
    }

    /// The rule is in `ImportWorld+Permission.swift`, and holds in the other runs too.
    @Test(arguments: seeds(24))
    func `after six seconds without writes, an export waits for its operator`(seed: UInt64) throws {
        var setup = ImportWorld.Setup(isExport: true, shardCount: seed % 3 == 0 ? 3 : 1)
        setup.databaseCount = seed % 2 == 0 ? nil : 3
        let world = try ImportWorld.following(setup, seed: seed)
        let length: Int64 = world.number(in: 6_100...12_000)
        if world.chance(2) {
            world.refuseWrites(for: length)
        } else {
            world.noQuorumUntil = world.time + length
        }
        let faults = (0..<3).map { _ in world.pick(Fault.allCases) }
        world.runToEnd(faults, count: world.number(in: 0...8), CutoverOptions())
        #expect(world.violations.isEmpty, "seed \(seed): \(world.summary)")
        let hasHalted = world.trace.contains { $0.contains("halt: ") }
        #expect(hasHalted || world.nodes.count > 1 || world.job.status != .succeeded)
    }

    @Test(arguments: seeds(12))
    func `without faults, the first cutover succeeds`(seed: UInt64) {
        let (world, options) = world(seed)
        world.runToEnd([], count: 0, options)
        #expect(world.violations.isEmpty, "seed \(seed): \(world.summary)")
        #expect(world.nodes.count == 1 && world.node.restarts.isEmpty, "\(world.summary)")
        // Without a feed, the first cutover copies what has changed since the scan.
        let limit = world.setup.abilities.feed == .none ? 1 : 0
        #expect(world.node.abandonments.count <= limit, "\(world.summary)")
    }
}
