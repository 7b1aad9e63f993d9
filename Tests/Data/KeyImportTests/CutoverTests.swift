import EmberCluster
import Testing

@testable import KeyImport

/// One fault at a chosen step of a cutover. The world checks its rules in each test.
@Suite struct CutoverTests {
    private static let tracking = SourceAbilities(feed: .tracking, allowsPause: true)

    private func following(
        isWatched: Bool = false, _ abilities: SourceAbilities? = nil, seed: UInt64 = 1
    ) throws -> ImportWorld {
        var setup = ImportWorld.Setup(databaseCount: 3, isWatched: isWatched)
        setup.abilities = abilities ?? setup.abilities
        return try .following(setup, seed: seed)
    }

    /// Requests a cutover, and lets clients write until it has reached the step.
    private func cutOver(
        _ world: ImportWorld, upTo round: Cutover.Round, _ step: String,
        _ options: CutoverOptions = CutoverOptions()
    ) throws {
        world.requestCutover(options)
        try world.run(isWriting: !options.areWritersStopped) {
            world.cutoverStep == "\(round) \(step)"
        }
    }

    // MARK: The pause

    @Test(arguments: [Fault.cancellation, .kill, .cutOffNode])
    func `a cutover that ends before the long pause frees the writers by itself`(fault: Fault)
        throws
    {
        let world = try following()
        try cutOver(world, upTo: .catchUp, "pausingReplicas")
        world.stallTargets()
        world.model.set("{0}1", to: "new")
        try world.run(until: { world.cutoverStep == "catchUp draining" })
        // The pause is renewed for as long as the drain takes.
        for _ in 0..<12 {
            world.run(steps: 100)
            #expect(!world.model.takesWrites(world.model.shards[0]))
        }
        if fault == .cutOffNode { world.node.cutOffUntil = .max } else { world.inject(fault) }
        world.run(steps: 1_500)
        #expect(world.model.servers.allSatisfy { $0.pausedUntil <= world.time })
        #expect(world.job.status.isEnded && world.job.blockers.isEmpty)
        world.expectRulesKept()
    }

    @Test(arguments: [Fault.cancellation, .kill])
    func `after the long pause, the job asks the operator to unpause`(fault: Fault) throws {
        let world = try following()
        try cutOver(world, upTo: .last, "polling")
        world.inject(fault)
        try world.run(until: { world.job.status.isEnded })
        #expect(world.blocker.contains("CLIENT UNPAUSE") && world.state.closedSlots == .all)
        #expect(world.model.servers.allSatisfy { $0.pausedUntil > world.time + 500_000 })
        // Another import takes the closed slots over, and removes what the source has lost.
        for server in world.model.servers { server.pausedUntil = 0 }
        world.model.set("{0}1", to: nil)
        world.startJob()
        try world.cutOver()
    }

    @Test(arguments: [
        (Cutover.Round.catchUp, "pausingPrimaries"), (.catchUp, "draining"), (.catchUp, "checking"),
        (.last, "preparing"), (.last, "pausingReplicas"), (.last, "draining"), (.last, "checking"),
    ])
    func `a node that is frozen for 15 s loses no write`(round: Cutover.Round, step: String) throws
    {
        let world = try following()
        try cutOver(world, upTo: round, step)
        world.node.frozenUntil = world.time + 15_000
        world.noQuorumUntil = world.time + 15_020
        try world.awaitCutover(isWriting: true)
        #expect(world.job.status == .succeeded)
        world.expectRulesKept()
    }

    // MARK: Changes of the source

    @Test(arguments: [false, true], ["polling", "draining"])
    func `a server that restarts during the cutover is paused again`(isReplica: Bool, step: String)
        throws
    {
        let world = try following()
        let shard = world.model.shards[0]
        try cutOver(world, upTo: .last, step)
        (isReplica ? shard.replica : shard.primary).restart(at: world.time)
        try world.awaitCutover(isWriting: true)
        #expect(world.job.status == .succeeded && shard.replica.pausedUntil > world.time)
        world.expectRulesKept()
    }

    @Test(arguments: [false, true])
    func `a paused replica may be promoted during the cutover`(isWatched: Bool) throws {
        let world = try following(isWatched: isWatched)
        try cutOver(world, upTo: .last, "draining")
        world.model.promoteReplica(of: world.model.shards[0], downtime: 0)
        try world.awaitCutover(isWriting: true)
        #expect(world.job.status == .succeeded)
        world.expectRulesKept()
    }

    @Test func `a replica that joins during the cutover is paused too`() throws {
        let world = try following(isWatched: true)
        try cutOver(world, upTo: .last, "draining")
        let new = ModelServer(port: 90)
        world.model.watchedReplicas = [(new, "slave")]
        try world.awaitCutover()
        #expect(world.job.status == .succeeded && new.pausedUntil > world.time + 500_000)
    }

    @Test func `a cutover survives a broken feed, and one that has failed can be repeated`() throws
    {
        let world = try following()
        world.model.silentPort = world.model.shards[0].replica.port
        try world.attemptCutover(isWriting: true)
        #expect(world.blocker.contains("the cutover failed") && !world.blocker.contains("UNPAUSE"))
        #expect(world.blocker.contains("cut over with writers_stopped"))
        world.model.silentPort = nil
        try cutOver(world, upTo: .catchUp, "draining")
        world.cut { $0.purpose == .stream(0) }
        try world.awaitCutover(isWriting: true)
        #expect(world.job.status == .succeeded)
        world.expectRulesKept()
    }

    // MARK: The success

    @Test func `a success is not proposed after its pause has ended`() throws {
        let world = try following()
        try cutOver(world, upTo: .last, "recording")
        world.noQuorumUntil = world.time + 660_000
        world.run(steps: 10)
        world.wait(milliseconds: 650_000)
        try world.awaitCutover(isWriting: true)
        world.run(steps: 1_000, isWriting: true)
        #expect(world.job.copyPhase == .following)
        try world.cutOver()
    }

    @Test func `a node that has missed its success writes no more keys`() throws {
        let world = try following(Self.tracking)
        world.model.set("{0}9", to: "stream 1")
        world.requestCutover()
        try world.run(until: { world.job.status == .succeeded })
        world.node.cutOffUntil = world.time + 8_000
        world.run(steps: 250)
        world.cut { !$0.leadsToTarget }
        world.run(steps: 700)
        #expect(world.node.hasExited)
        world.expectRulesKept()
    }

    @Test func `a write on a connection that breaks after the drain precedes the success`() throws {
        let world = try following(SourceAbilities(feed: .replication, allowsPause: false))
        try cutOver(world, upTo: .last, "checking", CutoverOptions(areWritersStopped: true))
        let resume = world.stallTargets()
        // The key expires.
        world.model.set("{0}1", to: nil)
        try world.run(until: { world.cutoverStep == "last awaitingLastWrites" })
        world.cut(where: \.leadsToTarget)
        try world.awaitCutover()
        resume()
        world.run(steps: 20)
        world.expectRulesKept()
    }

    // MARK: Tracking

    @Test func `a consumer group may change while the first read of its stream is on its way`()
        throws
    {
        let world = try following(Self.tracking)
        try cutOver(world, upTo: .last, "preparing")
        // The short pause has lapsed.
        let values = try #require(world.node.links.first { $0.id.purpose == .values(0) })
        values.connection?.delayedUntil = world.time + 5_000
        world.noQuorumUntil = world.time + 200
        world.model.set("{0}new", to: "stream 1")
        world.run(steps: 15)
        world.model.set("{0}new", to: "stream 2", isTracked: false)
        try world.cutOver()
    }

    @Test(arguments: 0..<12)
    func `an earlier copy loses a key that comes and goes in an empty database`(delay: Int) throws {
        let world = try following(Self.tracking)
        world.model.set("{0}1", to: "old", in: 2)
        try world.run(until: { world.cluster["2/{0}1"] != nil })
        world.model.execute("FLUSHDB", in: 2)
        try world.run(until: { world.node.restarts.count == 1 && world.node.links.count == 2 })
        world.run(steps: delay)
        world.model.set("{0}1", to: "new", in: 2)
        world.run(steps: 60)
        world.model.set("{0}1", to: nil, in: 2)
        try world.cutOver()
    }

    @Test(arguments: [ChangeFeedKind.replication, .tracking, .none])
    func `a cutover fails if the writers have not stopped`(feed: ChangeFeedKind) throws {
        let world = try following(SourceAbilities(feed: feed, allowsPause: false))
        try world.attemptCutover(CutoverOptions(areWritersStopped: true), isWriting: true)
        #expect(world.job.copyPhase == .following && world.blocker.contains("the cutover failed"))
        try world.cutOver(CutoverOptions(areWritersStopped: true))
        #expect(world.model.servers.allSatisfy { $0.pausedUntil == 0 })
    }

    // MARK: Function libraries

    @Test func `a library that the source loses in a restart is deleted`() throws {
        let world = try following()
        var contents = world.model.shards[0].contents
        contents.library = ""
        world.model.restart(world.model.shards[0], with: contents)
        try world.cutOver()
        #expect(world.library.isEmpty)
    }

    @Test func `a former primary does not keep a deleted library alive`() throws {
        let world = try ImportWorld.following(
            .init(shardCount: 2, databaseCount: 3, abilities: Self.tracking))
        world.model.promoteReplica(of: world.model.shards[0], downtime: 0)
        world.run(steps: 300)
        world.model.loadLibrary("")
        try world.cutOver()
        #expect(world.library.isEmpty)
    }

    @Test func `a node that thaws after its job has ended changes no library`() throws {
        let world = try following()
        world.node.frozenUntil = world.time + 15_000
        world.model.loadLibrary("late")
        world.run(steps: 1_600)
        #expect(world.node.hasExited && world.library == "first")
    }

    // MARK: The target

    @Test(arguments: [false, true])
    func `a comparison finds and repairs each kind of difference`(isExport: Bool) throws {
        let world = try ImportWorld.following(.init(isExport: isExport, databaseCount: 3))
        world.target.shards[0].keys["{0}1"] = nil
        world.target.shards[0].keys["{0}2"] = "wrong"
        world.target.shards[0].keys["2/{0}3"] = "extra"
        try world.attemptCutover(CutoverOptions(verifies: true))
        var result = world.state.copyRecord(of: world.node.id).comparison
        #expect(result == ValueComparison(keyCount: 49, differenceCount: 3))
        #expect(world.job.copyPhase == .following)
        try world.cutOver(CutoverOptions(verifies: true))
        result = world.state.copyRecord(of: world.node.id).comparison
        #expect(result == ValueComparison(keyCount: 48, differenceCount: 0))
    }

    @Test func `the write of a client that comes before the slots are closed stays`() throws {
        for delay in 0... {
            let world = ImportWorld(seed: 1, .init(databaseCount: 3))
            world.run(steps: delay)
            guard world.state.closures.first?.isInForce != true else { return }
            world.own.set("{0}1", to: "early")
            try world.run(until: { world.job.status.isEnded })
            #expect(world.failure.contains("already contains 1 keys"))
            #expect(world.cluster == ["{0}1": "early"] && world.state.closures.isEmpty)
        }
    }

    @Test func `an export notices a target that has failed over and back`() throws {
        let world = try ImportWorld.following(.init(isExport: true, databaseCount: 3))
        let shard = world.model.shards[0]
        shard.stopReplicating()
        world.own.set("{0}1", to: "new")
        try world.run(until: { shard.keys["{0}1"] == "new" })
        for _ in 0..<2 { world.model.promoteReplica(of: shard, downtime: nil) }
        try world.cutOver()
    }

    @Test func `an export does not follow its target to a primary with other data`() throws {
        let world = try ImportWorld.following(.init(isExport: true))
        let shard = world.model.shards[0]
        world.model.promoteReplica(of: shard, downtime: nil)
        shard.load(ModelShard.Contents(keys: ["{0}theirs": "kept"]), as: "another history")
        try world.run(isWriting: true, until: { world.job.status.isEnded })
        #expect(world.failure.contains("has become a replica"))
        #expect(shard.keys == ["{0}theirs": "kept"])
    }

    @Test(arguments: [false, true])
    func `an export leaves the target as it is when a shard restarts empty`(isCutOff: Bool) throws {
        let world = try ImportWorld.following(.init(isExport: true))
        let keys = world.model.keys
        if isCutOff { world.node.cutOffUntil = world.time + 4_000 }
        world.restartEmpty(world.own.shards[1])
        try world.run(until: { world.job.status.isEnded })
        #expect(world.failure.contains("has restarted empty") && world.model.keys == keys)
        world.expectRulesKept()
    }
}
