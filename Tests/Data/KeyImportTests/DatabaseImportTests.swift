import EmberCluster
import RDBFormat
import Testing

@testable import KeyImport

/// Imports into the keyspace `databases`, and sources that sentinels name.
@Suite struct DatabaseImportTests {
    private func following(
        databaseCount: Int? = 4, merges: Bool = false, isWatched: Bool = false
    ) throws -> ImportWorld {
        try .following(.init(databaseCount: databaseCount, merges: merges, isWatched: isWatched))
    }

    private func expectEqualKeys(_ world: ImportWorld) throws {
        try world.cutOver()
        #expect(world.node.restarts.isEmpty)
    }

    @Test(arguments: 4...5 as ClosedRange<UInt64>)
    func `whatever crosses databases, each has its keys in the end`(seed: UInt64) throws {
        let world = ImportWorld(seed: seed, .init(databaseCount: 4, isWatched: seed > 4))
        var random = SplitMix64(seed: seed)
        for database in 1..<4 { world.model.execute("SET {0}0 \(database)", in: database) }
        for round in 0..<80 {
            let key = "{0}\(random.next() % 12)"
            let other = random.next() % 4
            let commands = [
                "SET \(key) \(round)", "SET \(key) \(round)", "SET \(key) \(round)", "DEL \(key)",
                "MOVE \(key) \(other)", "COPY \(key) {1}\(other) DB \(other) REPLACE",
                "SWAPDB \(other) \(random.next() % 4)", round == 30 ? "FLUSHALL" : "FLUSHDB",
            ]
            let command = commands[round == 30 ? 7 : Int(random.next() % (round % 3 == 0 ? 8 : 7))]
            world.model.execute(command, in: Int(random.next() % 4))
            if round % 20 == 10 { world.moveSlots() }
            if seed % 2 == 1, round % 4 == 3 { world.inject(.droppedConnection) }
            if round % 25 == 24 { world.changeStandAloneSource() }
            world.run(steps: round % 4 * 10)
        }
        let shard = world.model.shards[0]
        if shard.replicated != nil { world.model.promoteReplica(of: shard, downtime: 0) }
        try world.cutOver()
    }

    @Test(arguments: 1...4)
    func `a value that was read before FLUSHDB does not stay`(steps: Int) throws {
        let world = try following()
        for key in 0..<9 { world.model.execute("SET {0}\(key) old", in: 2) }
        world.run(steps: steps)
        world.model.execute("FLUSHDB", in: 2)
        try expectEqualKeys(world)
    }

    @Test func `a refused SELECT puts no key into another database`() throws {
        let world = try following()
        world.own.selectRefusals = 2
        world.model.execute("SET {0}1 other", in: 3)
        try world.run(until: { world.cluster["3/{0}1"] != nil })
        #expect(world.cluster["{0}1"] == "first" && world.own.selectRefusals == 0)
    }

    @Test func `a promoted replica has keys that a scan of its primary has missed`() throws {
        let world = try following(isWatched: true)
        let shard = world.model.shards[0]
        world.model.execute("SWAPDB 0 1", in: 0)
        shard.stopReplicating()
        world.model.execute("FLUSHDB", in: 1)
        world.run(steps: 300)
        #expect(world.cluster.isEmpty)
        world.model.promoteReplica(of: shard)
        try world.run(until: { world.cluster["1/{0}1"] == "first" })
        try expectEqualKeys(world)
    }

    @Test(arguments: [nil, 4])
    func `the primary that a sentinel names goes on, without what it lacks`(count: Int?) throws {
        let world = try following(databaseCount: count, isWatched: true)
        let shard = world.model.shards[0]
        world.model.set("{0}1", to: "replicated")
        shard.stopReplicating()
        world.model.set("{0}1", to: "lost")
        world.run(steps: 600)
        #expect(world.cluster["{0}1"] == "lost")
        world.model.promoteReplica(of: shard)
        // No report has named this address.
        shard.primary.port += 10
        try expectEqualKeys(world)
    }

    @Test func `a cutover holds back every replica that a sentinel could promote`() throws {
        let world = try following(isWatched: true)
        let listed = ModelServer(port: 90)
        // The sentinel also lists the import, with port 0.
        world.model.watchedReplicas = [
            (listed, "slave"), (ModelServer(port: 91), "s_down,slave"),
            (ModelServer(port: 0), "slave"),
        ]
        for port in [world.model.shards[0].replica.port, 90] {
            world.model.silentPort = port
            try world.attemptCutover()
            #expect(world.blocker.contains("s:\(port) is not responding"))
        }
        world.model.silentPort = 91
        try expectEqualKeys(world)
        #expect(listed.pausedUntil > world.time + 500_000)
    }

    @Test(arguments: [false, true])
    func `a replica with priority 0 need not answer for a cutover`(isSilent: Bool) throws {
        let world = try following(isWatched: true)
        let linked = world.model.shards[0].replica
        world.model.watchedReplicas = [(linked, "slave,never")]
        if isSilent { world.model.silentPort = linked.port }
        try expectEqualKeys(world)
        #expect((linked.pausedUntil == 0) == isSilent)
    }

    @Test func `a priority of 0 counts only if all sentinels that answer list it`() throws {
        var topology = SourceTopology(sentinelCount: 2)
        topology.update(sentinels: [
            try SentinelReport(naming: 1, epoch: 1, replicas: [2: "never", 3: "never"]),
            try SentinelReport(naming: 1, epoch: 1, replicas: [2: "never", 3: "slave"]),
        ])
        #expect(topology.candidates.map(\.port) == [3])
    }

    @Test(arguments: ["MOVE {0}1 3", "SWAPDB 3 0"])
    func `a database beyond the setting ends the import`(command: String) throws {
        let world = try following(databaseCount: 3)
        world.model.execute(command, in: 0)
        try world.run(until: { world.job.status.isEnded })
        #expect(world.job.status == .failed(.unsupported("\(ImportError.lacksDatabase(3))")))
    }

    @Test func `a merge ends at FLUSHDB, and keeps the other keys`() throws {
        let world = try following(merges: true)
        world.model.execute("FLUSHDB", in: 0)
        try world.run(until: { world.job.status.isEnded })
        #expect(world.failure.contains("a database on the source was flushed or swapped"))
        #expect(world.cluster["{0}other"] == "kept")
    }

    @Test func `a plan says how far to raise the setting`() throws {
        let state = try oneNode(.databases)
        let node = try #require(state.nodes.first?.id)
        var survey = ImportSurvey(sources: [])
        for number in [17, 40, 2_000] { survey.leftOut.note(LeftOut(.database(number))) }
        survey.check(
            ImportRequest(from: .file("f"), by: node, boot: 1), ImportRoutes(state), .init())
        #expect(survey.blockers == [.leavesOut(LeftOut(.database(2_000))), .lacksDatabase(40)])
        #expect("\(survey.blockers[1])".contains("emberctl config set databases=41"))
    }

    @Test(arguments: [(1, 1, true), (1, 2, true), (1, 3, false), (2, 3, true), (2, 5, false)])
    func `half of the sentinels must answer`(answering: Int, of count: Int, suffices: Bool) throws {
        var topology = SourceTopology(sentinelCount: count)
        let report = try SentinelReport(naming: 1, epoch: 1)
        topology.update(sentinels: Array(repeating: report, count: answering))
        #expect((topology.doubtAboutPrimary == nil) == suffices)
        // Copying may go on.
        #expect(topology.blocker == nil)
    }

    @Test func `the newest configuration of the sentinels counts`() throws {
        let old = try SentinelReport(naming: 1, epoch: 3)
        let new = try SentinelReport(naming: 2, epoch: 4)
        var watch = SentinelWatch(sentinelCount: 3)
        watch.update([old, new])
        #expect(watch.primary?.port == 2 && watch.blocker == nil)
        for round in [[], [old]] {
            watch.update(round)
            #expect(watch.primary?.port == 2 && watch.blocker != nil)
        }
        watch.update([try SentinelReport(naming: 2, epoch: 4, flags: "master,failover_in_progress")]
        )
        #expect(watch.blocker == "a Sentinel failover is in progress")
        watch.update([old, old, old])
        #expect(watch.primary?.port == 1 && watch.blocker == nil)
        #expect(throws: ImportError.refused("ERR No such master with that name")) {
            try SentinelReport([.error("ERR No such master with that name"), .list([])])
        }
    }
}

extension ImportWorld {
    /// The replica falls behind, or takes over.
    fileprivate func changeStandAloneSource() {
        let shard = model.shards[0]
        if shard.replicated == nil {
            shard.stopReplicating()
        } else {
            model.promoteReplica(of: shard, downtime: 0)
        }
    }
}
