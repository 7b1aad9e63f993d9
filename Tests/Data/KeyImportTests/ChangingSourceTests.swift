import EmberCluster
import Testing

@testable import KeyImport

/// What a source does in a week.
@Suite struct ChangingSourceTests {
    private func following(shards: Int = 1, merges: Bool = false) throws -> ImportWorld {
        let world = ImportWorld(seed: 1, shards: shards, merges: merges)
        world.faults = 0
        try world.run(until: { world.progress.phase == .following })
        world.run(steps: 400)
        return world
    }

    /// Cuts over, and expects the keys of the source from the first copy.
    private func expectEqualKeys(_ world: ImportWorld) throws {
        try world.cutOver()
        #expect(world.cluster == world.source)
        #expect(world.restarts == 0)
    }

    @Test(arguments: 1...12 as ClosedRange<UInt64>)
    func `whatever the source does, the cluster has its keys in the end`(seed: UInt64) throws {
        let world = ImportWorld(seed: seed, shards: 3)
        world.faults = seed % 3 == 0 ? 1 : 0
        for round in 0..<40 {
            world.changeSource()
            // Many writes would repair every wrong key.
            world.run(steps: 10, isWriting: true)
            world.run(steps: round % 4 * 30)
        }
        for shard in world.model.shards where shard.replicated != nil {
            world.model.promoteReplica(of: shard)
        }
        try world.cutOver()
        #expect(world.cluster == world.source, "seed \(seed)")
    }

    @Test(arguments: [0, 400])
    func `a slow snapshot does not bring old values of a moved slot back`(delay: Int) throws {
        let world = ImportWorld(seed: 1, shards: 2)
        world.faults = 0
        world.stalledPort = world.model.shards[0].port
        world.run(steps: 400)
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
        #expect(world.model.removeIdleShards().count == 1)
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
        shard.replicated = (shard.keys, shard.commands.count)
        world.model.set("{0}1", to: "lost")
        world.run(steps: 600)
        #expect(world.cluster["{0}1"] == "lost")
        world.model.promoteReplica(of: shard)
        try expectEqualKeys(world)
    }

    @Test func `a source that has lost its history is copied anew`() throws {
        let world = try following()
        world.model.shards[0].history = "restarted"
        world.model.shards[0].keys["{0}1"] = nil
        world.cutStream()
        try world.cutOver()
        #expect(world.cluster == world.source && world.restarts == 1)
    }

    @Test func `a quiet source may close idle connections for hours`() throws {
        let world = try following()
        for _ in 0..<5 {
            world.cutReads()
            world.run(steps: 200)
            world.wait(seconds: 3_600)
        }
        world.model.set("{0}1", to: "new")
        try expectEqualKeys(world)
    }

    @Test func `a merge follows a move between its sources, and keeps other keys`() throws {
        let world = try following(shards: 2, merges: true)
        world.model.move("{0}", to: world.model.shards[1])
        world.model.set("{0}1", to: nil)
        try world.cutOver()
        #expect(world.cluster == world.source.merging(["{0}other": "kept"]) { $1 })
    }

    @Test func `a merge ends when the source may have removed keys unseen`() throws {
        let world = try following(shards: 2, merges: true)
        world.model.move("{0}", to: world.model.addShard())
        try world.run(until: { world.end != nil })
        #expect(
            world.end
                == .anew(
                    "the source moved or flushed slots without reporting which keys were deleted"))
    }

    @Test func `a write on a lost connection does not follow a newer one`() throws {
        let world = try following()
        world.stallTargets()
        world.model.set("{0}1", to: "old")
        world.run(steps: 400)
        world.cutWrites()
        world.model.set("{0}1", to: "new")
        try world.run(until: { world.cluster["{0}1"] == "new" })
        world.resumeTargets()
        try expectEqualKeys(world)
    }

    @Test func `a primary that hangs does not hold up its successor`() throws {
        let world = try following()
        world.stallTargets()
        world.model.set("{0}1", to: "new")
        world.run(steps: 400)
        world.move(.all)
        try expectEqualKeys(world)
    }

    @Test func `no key is written after the lease`() throws {
        let world = try following()
        world.write(until: .zero)
        world.model.set("{0}1", to: "new")
        world.run(steps: 400)
        #expect(world.cluster["{0}1"] == "first")
        world.write(until: .distantFuture)
        try expectEqualKeys(world)
    }
}
