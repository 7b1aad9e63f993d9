import EmberCluster
import Testing

@testable import KeyImport

/// An export whose cluster or target is down (see "An export stops when clients may have gone back"
/// in KeyImport/DESIGN.md).
@Suite struct ExportHaltTests {
    enum Cause: CaseIterable { case noQuorum, refusedWrites, silentPrimary, frozenNode }

    private func following() throws -> ImportWorld {
        try ImportWorld.following(.init(isExport: true))
    }

    private func begin(_ outage: Cause, for milliseconds: Int64, in world: ImportWorld) {
        let end = world.time + milliseconds
        switch outage {
        case .noQuorum: world.noQuorumUntil = end
        case .refusedWrites: world.refuseWrites(for: milliseconds)
        case .silentPrimary:
            let port = world.own.shards[1].primary.port
            world.own.silentPort = port
            for link in world.node.links where link.address.port == port { world.node.cut(link) }
            world.after(milliseconds) { [own = world.own] in own.silentPort = nil }
        case .frozenNode:
            world.node.frozenUntil = end
            // Otherwise the leader ends the job of the silent node.
            world.after(4_000) { [unowned world] in world.noQuorumUntil = end + 20 }
        }
    }

    private func halted() throws -> ImportWorld {
        let world = try following()
        begin(.refusedWrites, for: 7_000, in: world)
        world.run(steps: 800)
        try #require(world.job.isHalted, "\(world.summary)")
        return world
    }

    @Test(arguments: Cause.allCases)
    func `what clients write to the target after an outage stays`(outage: Cause) throws {
        let world = try following()
        begin(outage, for: 8_000, in: world)
        world.run(steps: 610, isWriting: true)
        let shard = world.model.shards[0]
        shard.keys["{0}order"] = "new"
        shard.keys["{0}2"] = "renewed"
        let keys = world.model.keys
        world.run(steps: 600, isWriting: true)
        world.model.restart(shard, with: shard.contents, downtime: 300)
        world.run(steps: 600, isWriting: true)
        #expect(world.job.isHalted && world.blocker.contains("gone back"), "\(world.summary)")
        #expect(world.model.keys == keys && world.node.links.isEmpty)
        #expect(try #require(world.node.control.progress.lag) > .seconds(11))

        world.resumeExport()
        try world.run(until: { world.job.copyPhase == .following })
        #expect(world.blocker.isEmpty)
        try world.cutOver()
    }

    @Test(arguments: [Cause.noQuorum, .refusedWrites, .silentPrimary])
    func `short outages and failovers do not halt an export`(outage: Cause) throws {
        let world = try following()
        for round in 0..<4 {
            begin(outage, for: 1_500, in: world)
            world.run(steps: 500, isWriting: true)
            world.failOver(world.own.shards[0], isCrash: round % 2 == 0)
        }
        #expect(world.job.copyPhase == .following, "\(world.summary)")
        try world.cutOver()
    }

    @Test(arguments: [Outage.Kind.diskFull, .unserved, .memoryFull])
    func `an outage that only the log shows halts an export, unless it is of memory`(
        kind: Outage.Kind
    ) throws {
        let world = try following()
        let shard = world.logged(world.own.shards[0])
        let outage = Outage(
            of: shard.id, primarySince: shard.primarySince, kind, noticedAt: world.time)
        world.apply(.automate(.report([outage])))
        world.run(steps: 700)
        #expect(world.job.isHalted == (kind != .memoryFull), "\(world.summary)")
    }

    @Test func `a halt during the cutover opens the slots`() throws {
        let world = try following()
        world.requestCutover()
        try world.run(until: { world.job.copyPhase == .finishing })
        begin(.noQuorum, for: 8_000, in: world)
        try world.run(until: { world.job.isHalted })
        #expect(world.state.closures.isEmpty)
        world.expectRulesKept()
    }

    @Test func `a halted export can be cancelled`() throws {
        let world = try halted()
        world.cancel()
        try world.run(until: { world.job.status == .cancelled })
        world.expectRulesKept()
    }

    @Test func `a resumption that the node learns of late has expired`() throws {
        let world = try halted()
        world.resumeExport()
        begin(.frozenNode, for: 8_000, in: world)
        world.run(steps: 1_500, isWriting: true)
        #expect(world.job.isHalted, "\(world.summary)")
        world.expectRulesKept()
    }

    @Test func `an export that cannot reach its target when it is resumed halts again`() throws {
        let world = try halted()
        world.model.silentPort = world.model.shards[0].primary.port
        world.resumeExport()
        world.run(steps: 300)
        #expect(world.job.isHalted && world.blocker.contains("could not resume"))
    }

    @Test func `a resumed export notices an empty restart before the log does`() throws {
        let world = try halted()
        let keys = world.model.keys
        world.own.restart(world.own.shards[1], with: ModelShard.Contents())
        world.own.shards[1].origin = "second"
        world.resumeExport()
        try world.run(until: { world.job.status.isEnded })
        #expect(world.failure.contains("has restarted empty") && world.model.keys == keys)
    }

    @Test func `while its target is down, an export reads no values, and lags and stalls`() throws {
        let world = try following()
        world.run(steps: 300, isWriting: true)
        #expect(try #require(world.node.control.progress.lag) < .seconds(1))
        let shard = world.model.shards[0]
        world.model.restart(shard, with: shard.contents, downtime: 20_000)
        world.run(steps: 50, isWriting: true)
        let readByteCount = world.node.readByteCount
        world.run(steps: 1_000, isWriting: true)
        #expect(world.node.control.progress.stall == nil)
        world.run(steps: 700, isWriting: true)
        let progress = world.node.control.progress
        #expect(world.node.readByteCount == readByteCount)
        #expect(progress.stall?.contains("is not responding") == true)
        #expect(try #require(progress.lag) > .seconds(17))

        world.run(steps: 1_000, isWriting: true)
        #expect(world.node.control.progress.stall == nil)
        #expect(try #require(world.node.control.progress.lag) < .seconds(1))
        try world.cutOver()
    }
}
