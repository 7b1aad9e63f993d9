import EmberCluster
import Keyspace
import ShardReplication
import TestKit
import Testing

@testable import SlotMigration

@Suite struct MoverTests {
    private func slots(_ range: ClosedRange<Int>) -> SlotSet {
        var slots = SlotSet()
        for number in range { slots.insert(HashSlot(number)!) }
        return slots
    }

    @Test func `slots change hands with their keys`() {
        let world = MoveWorld(seed: 1)
        for number in 0..<2_000 { world.set("key\(number)", "\(number)") }
        let moved = slots(0...999)
        #expect(world.move(moved, from: 0) != nil)
        #expect(world.finish())
        #expect(world.state.slots.slots(of: world.shard(1)) == moved)
        #expect(world.mistakes == [])
        // The source has dropped what it does not serve.
        let left = world.movers.map { $0.store.keyspace.storedKeyCount() }.reduce(0, +)
        #expect(left == 2_000)
        #expect(world.state.jobRecords.migrations.map(\.movedKeyCount).reduce(0, +) > 50)
    }

    @Test(arguments: [(0, 2), (10, 2), (20_000, 32)])
    func `slots with few keys change hands in large batches`(size: Int, pauseCount: Int) {
        let world = MoveWorld(seed: 1)
        let moved = slots(0...2_047)
        for number in 0..<(size == 0 ? 0 : 8_000) where moved.contains(keySlot("key\(number)")) {
            world.set("key\(number)", String(repeating: "x", count: size))
        }
        #expect(world.move(moved, from: 0) != nil)
        #expect(world.finish())
        #expect((pauseCount * 3 / 4...pauseCount).contains(world.movers[0].totals.pauseCount))
        #expect(world.state.slots.slots(of: world.shard(1)) == moved)
    }

    /// Seed 5 of `collections`.
    @Test func `a former primary of the source cannot begin slots that have moved`() throws {
        let world = MoveWorld(seed: 1)
        for number in 0..<100 { world.set("{a}\(number)", "kept") }
        world.lateStore = 1
        let slots = SlotSet(keySlot("a"))
        #expect(world.move(slots, from: 0) != nil)
        #expect(world.finish())

        let target = try #require(world.movers[1].assignment)
        let offer = MoveOffer(
            node: MoveWorld.id(2), source: world.shard(0), sourceSince: 0, target: target.shard,
            targetSince: target.since)
        var late: [UInt8] = []
        late.add(.offer(offer))
        late.add(.begin(slots))
        let link = world.movers[1].accept(at: world.now)
        world.movers[1].receive(late, on: link, at: world.now)
        #expect(world.movers[1].receivers.isEmpty)
        #expect(world.movers[1].store.keyspace.keyCount(in: keySlot("a")) == 100)
    }

    @Test func `the next primary of a source drops the keys of moved slots`() {
        let world = MoveWorld(seed: 1)
        for number in 0..<100 { world.set("{a}\(number)", "old") }
        #expect(world.move(SlotSet(keySlot("a")), from: 0) != nil)
        for _ in 0..<50 { world.pass() }
        #expect(world.movers.map { $0.store.keyspace.storedKeyCount() } == [100, 100])
        // This node becomes the primary only now.
        let assignment = world.movers[0].assignment
        world.movers[0].follow(nil, at: world.now)
        world.movers[0].follow(assignment, at: world.now)
        for _ in 0..<150 { world.pass() }
        #expect(world.movers.map { $0.store.keyspace.storedKeyCount() } == [0, 100])
    }

    @Test func `a job says that its target cannot make the keys safe`() throws {
        let world = MoveWorld(seed: 1)
        world.isSecuring = false
        let job = try #require(world.move(slots(0...99), from: 0))
        for _ in 0..<40 { world.pass(.milliseconds(100)) }
        #expect(world.state.jobs[job]?.blockers == [])
        for _ in 0..<40 { world.pass(.milliseconds(100)) }
        #expect(world.state.jobs[job]?.blockers.count == 1)
        world.isSecuring = true
        #expect(world.finish())
        #expect(world.state.jobs[job]?.blockers == [])
    }

    @Test func `trouble of a former primary ends when slots move`() throws {
        let world = MoveWorld(seed: 1)
        let job = try #require(world.move(slots(0...99), from: 0))
        let blocker = JobBlocker(address: "10.0.0.2:7001", reason: .notReady("the old story"))
        // This node becomes the primary only now.
        world.movers[0].follow(nil, at: world.now)
        #expect(world.commit(.blockJob(job, [blocker])) == .changed)
        #expect(world.finish())
        #expect(world.state.jobs[job]?.blockers == [])
    }

    /// Their keys have no other copy, so they stay for as long as those of any slot that is lost.
    @Test func `slots that have arrived and are then given up are not dropped early`() throws {
        let world = MoveWorld(seed: 1)
        _ = try #require(world.move(slots(0...99), from: 0))
        #expect(world.finish())
        #expect(world.commit(.unassignSlots(slots(0...9), from: nil)) == .changed)
        #expect(world.movers[1].assignment?.abandoned == SlotSet())
    }

    @Test func `a job fails when its target has no memory for the keys`() throws {
        let world = MoveWorld(seed: 1)
        for number in 0..<2_000 { world.set("key\(number)", String(repeating: "x", count: 500)) }
        world.movers[1].store.keyspace.limitMemory(
            to: world.movers[1].store.keyspace.bytesUsed() + 200_000)
        let job = try #require(world.move(slots(0...8_191), from: 0))
        #expect(world.finish())
        guard case .failed(.notReady(let reason)) = world.state.jobs[job]?.status else {
            Issue.record("\(String(describing: world.state.jobs[job]))")
            return
        }
        #expect(reason.contains("--max-memory"))
        // The source serves what has not moved.
        #expect(world.state.slots.slots(of: world.shard(0)).count > 8_000)
        #expect(world.mistakes == [])
    }

    @Test func `nothing is lost while clients write and links break`() {
        for seed in 1...5 as ClosedRange<UInt64> {
            let world = MoveWorld(seed: seed, lightSlotLimit: seed < 4 ? 0 : 1_024)
            world.lostAnswers = seed % 2 == 0 ? 5 : 0
            for number in 0..<300 { world.set("key\(number)", "old") }
            var moving: JobID?
            for _ in 0..<3_000 {
                let key = "key\(world.generator.below(400))"
                switch world.generator.below(1_000) {
                case 0..<4: world.cutAll()
                case 4..<6: world.removeAll(on: world.generator.below(2))
                case 6..<12: moving = world.startMove() ?? moving
                case 12..<14:
                    if let moving { world.commit(.endJob(moving, .cancelled, at: 0)) }
                case 14..<200:
                    world.pass(
                        .milliseconds(world.generator.below(40)),
                        limit: world.generator.below(30_000))
                case 200..<300: world.remove(key)
                case 300..<400: world.append(key, "more")
                case 400..<420: world.set(key, String(repeating: "x", count: 30_000))
                case 420..<440: world.setAmongAll(key, "\(world.generator.below(1_000))")
                default: world.set(key, "\(world.generator.below(1_000))")
                }
            }
            #expect(world.finish(), "seed \(seed)")
            #expect(world.mistakes == [], "seed \(seed)")
        }
    }

    @Test func `units of any size go out in messages that the target takes`() throws {
        let units = [UInt8](repeating: 7, count: 2 * LinkMessage.bodyByteLimit + 7)
        var output: [UInt8] = []
        units.withUnsafeBytes { output.add(.units($0)) }
        var input = LinkInput()
        input.receive(output)
        var sizes: [Int] = []
        while try input.nextMessage({ sizes.append($1.count) }) {}
        #expect(sizes == [LinkMessage.bodyByteLimit, LinkMessage.bodyByteLimit, 7])
    }

    @Test func `a slot that takes all writes changes hands`() {
        let world = MoveWorld(seed: 4)
        for number in 0..<100 { world.set("{hot}\(number)", "old") }
        let slot = keySlot("{hot}").index
        #expect(world.move(slots(slot...slot), from: 0) != nil)
        for round in 0..<400 {
            // Units of all lengths, so that the stream is cut at each position of one.
            for number in 0..<60 {
                world.set(
                    "{hot}\(number)", String(repeating: "x", count: (7 * round + number) % 90))
            }
            if round % 50 == 49 { world.pass() }
        }
        #expect(world.finish())
        #expect(world.state.slots.slots(of: world.shard(1)).count == 1)
        #expect(world.mistakes == [])
    }

    @Test func `a transaction that reads all keys does not void a copy`() {
        let world = MoveWorld(seed: 5)
        for number in 0..<300 { world.set("key\(number)", "old") }
        #expect(world.startMove() != nil)
        while !world.movers.allSatisfy({ !$0.isBusy }) {
            world.setAmongAll("key\(world.generator.below(300))", "new")
            world.pass(limit: 2_000)
        }
        #expect(world.movers[0].totals.failureCount == 0)
        #expect(world.mistakes == [])
    }

    @Test func `a source that may go on with its slots keeps them`() {
        let world = MoveWorld(seed: 3)
        for number in 0..<100 { world.set("key\(number)", "\(number)") }
        let job = world.move(slots(0...63), from: 0)!
        let pause = SlotPause(
            of: SlotMove(slots(0...63), from: world.shard(0), to: world.shard(1)), for: job,
            sourceSince: world.state.shards[world.shard(0)]!.primarySince,
            targetSince: world.state.shards[world.shard(1)]!.primarySince, keyCount: 0)
        #expect(world.commit(.pauseSlots(pause)) == .changed)
        let id = world.state.pausedSlots.first!.id
        #expect(world.commit(.resumeSlots(id)) == .changed)
        // The target comes too late.
        guard case .refused = world.commit(.moveSlots(id)) else {
            Issue.record("the slots have two owners")
            return
        }
        #expect(world.commit(.endJob(job, .cancelled, at: 0)) == .changed)
        #expect(world.finish())
        #expect(world.state.slots.slots(of: world.shard(0)) == .all)
        #expect(world.mistakes == [])
    }
}

extension MoveWorld {
    /// Some slots go from the node that has more of them to the other one.
    func startMove() -> JobID? {
        let counts = (0..<2).map { state.slots.slots(of: shard($0)).count }
        let source = counts[0] > counts[1] ? 0 : 1
        var slots = SlotSet()
        for number in 0..<400 where generator.below(2) == 0 {
            slots.insert(keySlot("key\(number)"))
        }
        return move(slots.intersection(state.slots.slots(of: shard(source))), from: source)
    }
}
