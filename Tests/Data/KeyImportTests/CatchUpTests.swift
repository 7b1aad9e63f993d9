import EmberCluster
import Testing

@testable import KeyImport

/// Copies to a slow target: what their progress says, and when a cutover stops the writers.
@Suite struct CatchUpTests {
    enum Kind: CaseIterable {
        case export, tracking, replication

        var setup: ImportWorld.Setup {
            var setup = ImportWorld.Setup(isExport: self == .export, databaseCount: 3)
            let feed: ChangeFeedKind = self == .tracking ? .tracking : .replication
            setup.abilities = SourceAbilities(feed: feed, allowsPause: true)
            return setup
        }
    }

    private struct Outcome {
        /// In milliseconds.
        var stoppedTime: Int64 = 0
        var totalTime: Int64 = 0
        var firstWait: String?
    }

    private static let seeds: ClosedRange<UInt64> = 1...3

    private func limitTarget(of world: ImportWorld, toBytesPerSecond rate: Int) {
        for link in world.node.links where link.id.leadsToTarget {
            link.connection?.bytesPerTurn = rate / 100
        }
    }

    /// Changes one of so many keys.
    private func change(_ world: ImportWorld, oneOf count: Int, to size: String) {
        world.source.set("{0}k\(world.number(in: 1...count))", to: "\(size) \(world.time)")
    }

    /// Requests one cutover. Until its end, clients write whenever they can.
    private func cutOver(_ world: ImportWorld, verifies: Bool = false, write: () -> Void = {})
        throws -> Outcome
    {
        var outcome = Outcome()
        world.requestCutover(CutoverOptions(verifies: verifies))
        while world.job.status == .running,
            [.cuttingOver, .finishing].contains(world.job.copyPhase)
        {
            try #require(outcome.totalTime < 120_000, "\(world.summary)")
            let isStopped =
                world.setup.isExport
                ? !world.state.closures.isEmpty : !world.model.takesWrites(world.model.shards[0])
            if isStopped { outcome.stoppedTime += 10 } else { write() }
            outcome.totalTime += 10
            outcome.firstWait = outcome.firstWait ?? world.node.control.progress.cutoverWait
            world.step(isWriting: true)
        }
        #expect(world.node.control.progress.cutoverWait == nil)
        world.expectRulesKept()
        return outcome
    }

    @Test(arguments: Kind.allCases, seeds)
    func `the first copy counts only the keys that the target has`(kind: Kind, seed: UInt64) throws
    {
        let world = ImportWorld(seed: seed, kind.setup)
        var largestLead = 0
        try world.run {
            limitTarget(of: world, toBytesPerSecond: 1_000)
            let progress = world.node.control.progress
            #expect(progress.arrivedKeyCount <= world.target.keys.count)
            largestLead = max(largestLead, progress.copiedKeyCount - progress.arrivedKeyCount)
            return progress.phase == .following
        }
        #expect(largestLead > 20)
        #expect(world.target.keys == world.source.keys)
        #expect(world.node.control.progress.arrivedKeyCount == world.source.keys.count)
        #expect(world.node.control.progress.copyTime > .seconds(1))
    }

    /// Either backlog takes the target about six seconds.
    @Test(arguments: Kind.allCases, [("large", 30, 100_000), ("small", 50, 500)])
    func `writes go on until the rest takes about a second`(
        kind: Kind, backlog: (size: String, count: Int, rate: Int)
    ) throws {
        for seed in Self.seeds {
            let world = try ImportWorld.following(kind.setup, seed: seed)
            world.writeInterval = 400
            limitTarget(of: world, toBytesPerSecond: backlog.rate)
            for key in 0..<backlog.count { world.source.set("{0}k\(key)", to: backlog.size) }
            let outcome = try cutOver(world)
            #expect(world.job.status == .succeeded, "seed \(seed): \(world.summary)")
            #expect(outcome.totalTime > 4_000, "seed \(seed)")
            #expect(outcome.stoppedTime < 2_500, "seed \(seed): \(world.summary)")
            #expect(outcome.firstWait?.contains("must still be copied") == true, "seed \(seed)")
        }
    }

    @Test(arguments: Kind.allCases)
    func `a cutover that cannot catch up ends without having stopped writes`(kind: Kind) throws {
        let world = try ImportWorld.following(kind.setup)
        limitTarget(of: world, toBytesPerSecond: 50_000)
        for key in 1...20 { world.source.set("{0}k\(key)", to: "large") }
        let outcome = try cutOver(world) {
            if world.chance(5) { change(world, oneOf: 20, to: "large") }
        }
        #expect(outcome.stoppedTime == 0 && outcome.totalTime < 62_000, "\(world.summary)")
        #expect(world.job.copyPhase == .following)
        #expect(world.blocker.contains("writes were not stopped"), "\(world.blocker)")
        #expect(world.blocker.contains("which takes about"), "\(world.blocker)")
        #expect(world.blocker.contains("--verify"), "\(world.blocker)")
        try world.cutOver()
    }

    @Test(arguments: Kind.allCases)
    func `a cutover that compares all values accepts a longer rest`(kind: Kind) throws {
        let world = try ImportWorld.following(kind.setup)
        limitTarget(of: world, toBytesPerSecond: 50_000)
        for key in 1...20 { world.source.set("{0}k\(key)", to: "large") }
        let outcome = try cutOver(world, verifies: true) {
            if world.chance(5) { change(world, oneOf: 20, to: "large") }
        }
        #expect(world.job.status == .succeeded, "\(world.summary)")
        #expect(outcome.stoppedTime > 2_500 && outcome.stoppedTime < 35_000, "\(world.summary)")
    }

    /// The value takes the target 2.5 s.
    @Test(arguments: Kind.allCases, seeds)
    func `one value that keeps changing is copied once while the writers wait`(
        kind: Kind, seed: UInt64
    ) throws {
        let world = try ImportWorld.following(kind.setup, seed: seed)
        limitTarget(of: world, toBytesPerSecond: 40_000)
        change(world, oneOf: 1, to: "huge")
        world.run(steps: 30)
        let outcome = try cutOver(world) {
            if world.chance(10) { change(world, oneOf: 1, to: "huge") }
        }
        #expect(world.job.status == .succeeded, "\(world.summary)")
        #expect(outcome.stoppedTime < 4_900, "\(world.summary)")
    }

    @Test(arguments: Kind.allCases, seeds)
    func `a few keys may change faster than the target can take them`(kind: Kind, seed: UInt64)
        throws
    {
        let world = try ImportWorld.following(kind.setup, seed: seed)
        limitTarget(of: world, toBytesPerSecond: 300_000)
        for _ in 0..<100 {
            change(world, oneOf: 3, to: "large")
            world.step(isWriting: false)
        }
        let outcome = try cutOver(world) { change(world, oneOf: 3, to: "large") }
        #expect(world.job.status == .succeeded, "\(world.summary)")
        #expect(outcome.stoppedTime < 2_500, "\(world.summary)")
    }

    // MARK: The estimate

    private func instant(_ milliseconds: Int) -> Instant {
        Instant.zero.advanced(by: .milliseconds(milliseconds))
    }

    @Test func `the slower of keys and bytes decides`() {
        var catchUp = CatchUp(at: .zero)
        func estimate(_ keyCount: Int, _ byteCount: Int) -> Duration? {
            let rest = CatchUp.Work(keyCount: keyCount, byteCount: byteCount)
            return catchUp.estimate(rest, largestByteCount: 0, at: instant(100))
        }
        #expect(estimate(0, 0) == .zero)
        #expect(estimate(1, 0) == nil)
        for _ in 0..<10 { catchUp.noteTaken(KeyName([1]), byteCount: 100) }
        #expect(estimate(40, 2_000) == .seconds(4))
        #expect(estimate(5, 2_000) == .seconds(2))
    }

    @Test func `a value that has taken ten seconds does not count as one second of work`() {
        var catchUp = CatchUp(at: .zero, beingWritten: [KeyName([1])])
        func estimate(at second: Int) -> Duration? {
            let rest = CatchUp.Work(keyCount: 1, byteCount: 1_000)
            return catchUp.estimate(rest, largestByteCount: 1_000, at: instant(second * 1_000))
        }
        catchUp.noteTaken(KeyName([1]), byteCount: 1_000)
        for second in 0..<10 { #expect(estimate(at: second) == nil) }
        catchUp.noteTaken(KeyName([1]), byteCount: 1_000)
        #expect(estimate(at: 10) == .seconds(10))
    }
}
