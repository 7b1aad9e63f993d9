import EmberCluster
import Testing

@testable import KeyImport

/// What a source does in a week.
@Suite struct ChangingSourceTests {
    private func following(shards: Int = 1, merges: Bool = false) throws -> ImportWorld {
        try .following(.init(shardCount: shards, merges: merges))
    }

    /// Cuts over, and expects the keys of the source from the first copy.
    private func expectEqualKeys(_ world: ImportWorld) throws {
        try world.cutOver()
        #expect(world.node.restarts.isEmpty)
    }

    @Test(arguments: 1...12 as ClosedRange<UInt64>)
    func `whatever the source does, the cluster has its keys in the end`(seed: UInt64) throws {
        let setup = ImportWorld.Setup(shardCount: 3, databaseCount: seed > 10 ? 4 : nil)
        let world = try ImportWorld.following(setup, seed: seed)
        for round in 0..<40 {
            if let dying = world.model.shards.first(where: { $0.replicated != nil }) {
                world.model.promoteReplica(of: dying, downtime: 0)
            } else if round < 39, world.chance(12) {
                world.pick(world.model.shards).stopReplicating()
            } else {
                world.reshard()
            }
            if seed % 3 == 0, round % 4 == 3 { world.inject(.droppedConnection) }
            // Many writes would repair every wrong key.
            world.run(steps: 20, isWriting: true)
            world.run(steps: round % 4 * 10)
        }
        try world.cutOver()
    }

    @Test(arguments: [0, 200])
    func `a slow snapshot does not bring old values of a moved slot back`(delay: Int) throws {
        let world = ImportWorld(seed: 1, .init(shardCount: 2))
        world.stalledPort = world.model.shards[0].primary.port
        world.run(steps: 200)
        world.model.move("{0}", to: world.model.shards[1])
        for key in 0..<8 { world.model.set("{0}\(key)", to: key < 4 ? "new" : nil) }
        world.run(steps: delay)
        world.stalledPort = nil
        try expectEqualKeys(world)
    }

    @Test func `a new primary is followed, also what it did before that`() throws {
        let world = try following(shards: 2)
        let new = world.model.addShard()
        for tag in ["{1}", "{3}", "{5}"] { world.model.move(tag, to: new) }
        world.model.set("{1}1", to: nil)
        world.model.set("{1}9", to: "new")
        #expect(world.model.removeIdleShards() == 1)
        try expectEqualKeys(world)
    }

    @Test func `keys of a slot that stays open are read from both sides`() throws {
        let world = try following(shards: 2)
        for _ in 0..<4 { world.model.migrate("{0}", to: world.model.shards[1]) }
        for key in [0, 7, 9] { world.model.set("{0}\(key)", to: "new") }
        try expectEqualKeys(world)
    }

    @Test(arguments: [1, 3])
    func `a promoted replica continues the stream, without what only its primary had`(shards: Int)
        throws
    {
        let world = try following(shards: shards)
        let shard = world.model.shards[0]
        world.model.set("{0}1", to: "replicated")
        shard.stopReplicating()
        world.model.set("{0}1", to: "lost")
        world.run(steps: 600)
        #expect(world.cluster["{0}1"] == "lost")
        world.model.promoteReplica(of: shard)
        try expectEqualKeys(world)
    }

    @Test func `a source that has lost its history is copied anew`() throws {
        let world = try following()
        var contents = world.model.shards[0].contents
        contents.keys["{0}1"] = nil
        world.model.restart(world.model.shards[0], with: contents)
        try world.cutOver()
        #expect(world.node.restarts.count == 1)
    }

    @Test func `a quiet source may close idle connections for hours`() throws {
        let world = try following()
        for _ in 0..<5 {
            world.cut { $0.purpose == .values(0) }
            world.run(steps: 100)
            world.wait(milliseconds: 3_600_000)
        }
        world.model.set("{0}1", to: "new")
        try expectEqualKeys(world)
    }

    @Test func `a merge follows a move between its sources, and keeps other keys`() throws {
        let world = try following(shards: 2, merges: true)
        world.model.move("{0}", to: world.model.shards[1])
        world.model.set("{0}1", to: nil)
        try world.cutOver()
        #expect(world.cluster["{0}other"] != nil)
    }

    @Test func `a merge ends when the source may have removed keys unseen`() throws {
        let world = try following(shards: 2, merges: true)
        world.model.move("{0}", to: world.model.addShard())
        try world.run(until: { world.job.status.isEnded })
        #expect(world.failure.contains("may have deleted keys without reporting which ones"))
    }

    @Test func `a write on a lost connection does not follow a newer one`() throws {
        let world = try following()
        let resume = world.stallTargets()
        world.model.set("{0}1", to: "old")
        world.run(steps: 200)
        world.cut(where: \.leadsToTarget)
        world.model.set("{0}1", to: "new")
        try world.run(until: { world.cluster["{0}1"] == "new" })
        resume()
        try expectEqualKeys(world)
    }

    @Test func `a primary that hangs does not hold up its successor`() throws {
        let world = try following()
        world.stallTargets()
        world.model.set("{0}1", to: "new")
        world.run(steps: 200)
        for shard in world.own.shards { world.failOver(shard, isCrash: false) }
        try expectEqualKeys(world)
    }

    @Test func `no key is written after the lease`() throws {
        let world = try following()
        world.noQuorumUntil = world.time + 10_000
        world.run(steps: 610)
        world.model.set("{0}1", to: "new")
        world.run(steps: 200)
        #expect(world.cluster["{0}1"] == "first")
        try world.run(until: { world.cluster["{0}1"] == "new" })
        try expectEqualKeys(world)
    }
}
