import EmberCluster
import Keyspace
import ShardReplication
import Testing

@testable import SlotMigration

@Suite struct OptionsTests {
    private func slots(_ range: ClosedRange<Int>) -> SlotSet {
        var slots = SlotSet()
        for number in range { slots.insert(HashSlot(number)!) }
        return slots
    }

    private func moved(in world: MoveWorld) -> SlotSet {
        world.state.slots.slots(of: world.shard(1))
    }

    @Test func `slots wait for their cut-over while clients write`() throws {
        let world = MoveWorld(seed: 1, lightSlotLimit: 0)
        for number in 0..<2_000 { world.set("key\(number)", "old") }
        let wanted = slots(0...299)
        let job = try #require(
            world.move(wanted, from: 0, MigrationOptionsChange(cutOver: .manual)))
        for round in 0..<300 {
            for number in 0..<10 { world.append("key\(7 * round + number)", "more") }
            world.pass()
        }
        #expect(moved(in: world).isEmpty)
        #expect(world.state.jobs[job]?.phase == .ready)
        #expect(world.movers[0].totals.pauseCount == 0)
        world.commit(.steerMigration(job, MigrationOptionsChange(cutOver: .automatic)))
        let copied = world.movers[0].sender?.copiedByteCount
        for round in 0..<20 {
            for number in 0..<100 { world.set("key\(number)", "\(round)") }
            world.pass()
            // Nothing is copied twice.
            if let sender = world.movers[0].sender { #expect(sender.copiedByteCount == copied) }
        }
        #expect(world.finish())
        #expect(moved(in: world) == wanted)
        // As many as change hands at a time.
        #expect(world.movers[0].totals.pauseCount == 5)
        #expect(world.mistakes == [])
    }

    @Test func `a migration that is paused moves nothing, and goes on`() throws {
        let world = MoveWorld(seed: 2, lightSlotLimit: 0)
        for number in 0..<2_000 { world.set("key\(number)", "\(number)") }
        let job = try #require(world.move(slots(0...999), from: 0))
        while moved(in: world).isEmpty { world.pass(limit: 5_000) }
        world.commit(.steerMigration(job, MigrationOptionsChange(isPaused: true)))
        let before = moved(in: world)
        for _ in 0..<300 { world.pass() }
        #expect(moved(in: world) == before && before.count < 1_000)
        #expect(world.state.pausedSlots.isEmpty)
        world.commit(.steerMigration(job, MigrationOptionsChange(isPaused: false)))
        #expect(world.finish())
        #expect(moved(in: world).count == 1_000)
        #expect(world.mistakes == [])
    }

    @Test func `a source keeps to its rate, which may change`() throws {
        let world = MoveWorld(seed: 3)
        let value = String(repeating: "x", count: 1_000)
        for number in 0..<1_000 { world.set("key\(number)", value) }
        let slow = MigrationOptionsChange(rateLimit: 100_000)
        let job = try #require(world.move(.all, from: 0, slow))
        var seconds = 0.0
        while seconds < 5 {
            world.pass()
            seconds += 0.01
        }
        let bytes = world.state.jobRecords.migrations[job].map { $0.movedKeyCount * 1_000 } ?? 0
        #expect((300_000...600_000).contains(bytes), "\(bytes) bytes in 5 s")
        world.commit(.steerMigration(job, MigrationOptionsChange(rateLimit: 0)))
        #expect(world.finish(limit: 2_000))
        #expect(moved(in: world) == .all)
        #expect(world.mistakes == [])
    }

    @Test func `a source leaves its rate when too many writes wait for a slot`() throws {
        let world = MoveWorld(seed: 3)
        let keyspace = world.movers[0].store.keyspace
        keyspace.setUsualCatchUp(byteCount: 100_000)
        // The first of these buys minutes of silence.
        for number in 0..<4 { world.set("{t}\(number)", String(repeating: "x", count: 300_000)) }
        let slot = keySlot("{t}").index
        let slow = MigrationOptionsChange(rateLimit: 1_000)
        let job = try #require(world.move(slots(slot...slot), from: 0, slow))
        for _ in 0..<20 { world.pass() }
        #expect(world.movers[0].sender?.phase == .copying(slot: 0))
        for round in 0..<100 {
            world.set("{t}hot", "\(round)" + String(repeating: "y", count: 10_000))
            world.pass()
        }
        // The slot is whole, and the next step waits for the rate again.
        #expect(world.movers[0].sender?.phase == .copying(slot: 1))
        #expect(keyspace.memory().snapshots == 0)
        world.commit(.steerMigration(job, MigrationOptionsChange(rateLimit: 0)))
        #expect(world.finish())
        #expect(world.movers[0].totals.failureCount == 0)
        #expect(world.mistakes == [])
    }

    @Test func `a move that the writes have outrun begins again`() throws {
        let world = MoveWorld(seed: 3)
        world.movers[0].store.keyspace.setUsualCatchUp(byteCount: 1_000)
        for number in 0..<200 { world.set("{t}\(number)", String(repeating: "x", count: 1_000)) }
        let slot = keySlot("{t}").index
        let slow = MigrationOptionsChange(rateLimit: 1_000)
        let job = try #require(world.move(slots(slot...slot), from: 0, slow))
        for _ in 0..<20 { world.pass() }
        for _ in 0..<40 { world.set("{t}hot", String(repeating: "y", count: 10_000)) }
        world.commit(.steerMigration(job, MigrationOptionsChange(rateLimit: 0)))
        #expect(world.finish())
        #expect(world.movers[0].totals.failureCount == 1)
        #expect(world.mistakes == [])
    }

    @Test func `the migration with the highest priority goes first`() throws {
        let world = MoveWorld(seed: 4)
        for number in 0..<2_000 { world.set("key\(number)", "\(number)") }
        _ = try #require(
            world.move(slots(0...99), from: 0, MigrationOptionsChange(cutOver: .manual)))
        for _ in 0..<100 { world.pass() }
        let second = try #require(world.move(slots(100...199), from: 0))
        let third = try #require(
            world.move(slots(200...299), from: 0, MigrationOptionsChange(priority: 9)))
        #expect(world.state.migrationQueue.map(\.job).first == third)
        for _ in 0..<300 { world.pass() }
        #expect(moved(in: world) == slots(200...299))
        world.commit(.steerMigration(second, MigrationOptionsChange(priority: 6)))
        for _ in 0..<300 { world.pass() }
        #expect(moved(in: world) == slots(100...299))
        #expect(world.mistakes == [])
    }

    @Test func `keys that are missing at the target do not change hands`() throws {
        let world = MoveWorld(seed: 5)
        for number in 0..<200 { world.set("{a}\(number)", "\(number)") }
        let slot = keySlot("{a}").index
        #expect(world.move(slots(slot...slot), from: 0) != nil)
        // Something at the target removes a key that has come.
        while world.movers[1].store.keyspace.keyCount(in: keySlot("{a}")) < 200 {
            world.pass(limit: 500)
        }
        try world.changeArrived("{a}7", by: "DEL", on: 1)
        #expect(world.finish())
        #expect(world.movers[0].totals.failureCount == 1)
        // Clients do not wait for a target that has refused.
        #expect(world.movers[0].totals.longestPause < .milliseconds(200))
        #expect(world.mistakes == [])
    }

    @Test func `keys that differ at the target do not change hands`() throws {
        let world = MoveWorld(seed: 7)
        for number in 0..<200 { world.set("{a}\(number)", "\(number)") }
        let slot = keySlot("{a}").index
        #expect(world.move(slots(slot...slot), from: 0) != nil)
        while world.movers[1].store.keyspace.keyCount(in: keySlot("{a}")) < 200 {
            world.pass(limit: 500)
        }
        try world.changeArrived("{a}7", by: "APPEND", "!", on: 1)
        while world.movers[0].lastFailure == nil { world.pass() }
        let reason = "refused: the keys of slot \(slot) differ between source and target"
        #expect(world.movers[0].lastFailure?.description == reason)
        #expect(world.finish())
        #expect(world.movers[0].totals.failureCount == 1)
        // Clients do not wait for a target that has refused.
        #expect(world.movers[0].totals.longestPause < .milliseconds(200))
        #expect(world.mistakes == [])
    }

    @Test func `a source reports its progress`() throws {
        let world = MoveWorld(seed: 8)
        let value = String(repeating: "x", count: 1_000)
        for number in 0..<1_000 { world.set("key\(number)", value) }
        #expect(world.statuses == [])
        let slow = MigrationOptionsChange(rateLimit: 100_000)
        let job = try #require(world.move(.all, from: 0, slow))
        let all = try #require(world.statuses.first).remainingBytes
        #expect(all > 1_000_000)
        for _ in 0..<500 { world.pass() }
        let status = try #require(world.statuses.first)
        #expect((status.job, status.source, status.target) == (job, world.shard(0), world.shard(1)))
        #expect((300_000...600_000).contains(status.copiedBytes))
        #expect((300_000...800_000).contains(all - status.remainingBytes))
        #expect(status.pauseCount > 0 && status.retryCount == 0)
        #expect((60_000...140_000).contains(try #require(status.bytesPerSecond)))
        world.commit(.steerMigration(job, MigrationOptionsChange(rateLimit: 0)))
        #expect(world.finish(limit: 2_000))
        #expect(world.statuses == [])
    }

    @Test func `a migration that waits for its cut-over gives way to an earlier one`() throws {
        let world = MoveWorld(seed: 6)
        for number in 0..<2_000 { world.set("key\(number)", "\(number)") }
        let first = try #require(
            world.move(slots(0...99), from: 0, MigrationOptionsChange(isPaused: true)))
        let second = try #require(
            world.move(slots(100...199), from: 0, MigrationOptionsChange(cutOver: .manual)))
        for _ in 0..<100 { world.pass() }
        #expect(world.state.jobs[second]?.phase == .ready)
        world.commit(.steerMigration(first, MigrationOptionsChange(isPaused: false)))
        for _ in 0..<200 { world.pass() }
        #expect(moved(in: world) == slots(0...99))
        #expect(world.state.jobs[second]?.phase == .ready)
        #expect(world.mistakes == [])
    }

    @Test func `a scheduled cut-over does not come if the time was changed`() throws {
        let world = MoveWorld(seed: 7)
        let job = try #require(
            world.move(slots(0...99), from: 0, MigrationOptionsChange(cutOver: .at(5))))
        let plan = MigrationPlan([])
        let due = MigrationOptionsChange(cutOver: .automatic, dueTime: 5)
        world.commit(.steerMigration(job, MigrationOptionsChange(cutOver: .manual)))
        #expect(world.commit(.steerMigration(job, due)) == .unchanged)
        #expect(world.state.options(of: job, plan).cutOver == .manual)
        world.commit(.steerMigration(job, MigrationOptionsChange(cutOver: .at(5))))
        #expect(world.commit(.steerMigration(job, due)) == .changed)
        #expect(world.state.options(of: job, plan).allowsCutOver)
    }
}
