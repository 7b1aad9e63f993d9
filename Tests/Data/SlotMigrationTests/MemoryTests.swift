import EmberCluster
import Keyspace
import ShardReplication
import Testing

@testable import SlotMigration

/// The target of a move keeps a tenth of its memory for its own clients.
@Suite struct MemoryTests {
    private let world = MoveWorld(seed: 1)
    private let limit = 4_000_000
    private let value = String(repeating: "x", count: 10_000)
    private let slot = SlotSet(keySlot("a"))

    private var target: EmbeddedKeyspace<UnguardedPartitions> { world.movers[1].store.keyspace }

    init() { target.limitMemory(to: limit) }

    /// Sets keys of one slot that take about this share of the target's room, in percent.
    private func fill(_ tag: String, _ percent: Int, from start: Int = 0) {
        let count = (limit * 9 / 10 - 1_000_000) * percent / 100 / value.count
        for number in start..<start + count { world.set("{\(tag)}\(number)", value) }
    }

    /// Runs until the source has nothing to move.
    ///
    /// - Returns: The most memory that the target has used.
    private func run(each step: () -> Void = {}) -> Int {
        var peak = 0
        for _ in 0..<2_000 where world.movers[0].assignment?.moves.isEmpty == false {
            step()
            world.pass()
            peak = max(peak, target.bytesUsed())
        }
        return peak
    }

    private func hasFailedForMemory(_ job: JobID) -> Bool {
        guard case .failed(.notReady(let reason))? = world.state.jobs[job]?.status else {
            return false
        }
        return reason.contains("--max-memory")
    }

    @Test(arguments: [MigrationOptions.CutOver.automatic, .manual])
    func `a slot that cannot fit is not copied`(cutOver: MigrationOptions.CutOver) throws {
        fill("a", 300)
        let before = target.bytesUsed()
        let job = try #require(world.move(slot, from: 0, MigrationOptionsChange(cutOver: cutOver)))
        #expect(run() == before)
        #expect(hasFailedForMemory(job))
        #expect(world.mistakes == [])
    }

    @Test func `a slot is not copied until the target's disk has room for it`() throws {
        fill("a", 30)
        let store = world.movers[1].store
        store.disk = TargetDisk(
            admission: .unlimited, freeByteCount: target.copyByteCount + 1_000_000)
        let before = target.bytesUsed()
        let job = try #require(world.move(slot, from: 0))
        #expect(run() == before)
        let blocker = try #require(world.state.jobs[job]?.blockers.first)
        #expect("\(blocker.reason)".contains("disk has no room"))
        store.disk = TargetDisk(admission: .unlimited)
        _ = run()
        #expect(world.state.slots.slots(of: world.shard(1)) == slot)
        #expect(world.mistakes == [])
    }

    @Test func `a slot that grows on its way stops at the limit`() throws {
        let job = try #require(world.move(slot, from: 0, MigrationOptionsChange(cutOver: .manual)))
        var count = 0
        let peak = run {
            guard count < 600 else { return }
            for number in count..<count + 5 { world.set("{a}\(number)", value) }
            count += 5
        }
        #expect((limit * 8 / 10...limit * 9 / 10).contains(peak))
        #expect(hasFailedForMemory(job))
        #expect(world.mistakes == [])
    }

    @Test func `many small slots leave room for the clients of the target`() throws {
        for number in 0..<600 { world.set("key\(number)", value) }
        let job = try #require(world.move(.all, from: 0))
        #expect(run() <= limit * 9 / 10)
        #expect(hasFailedForMemory(job))
        #expect(!world.state.slots.slots(of: world.shard(1)).isEmpty)
        #expect(target.makeRoom(for: limit / 10) == .enough)
    }

    @Test func `a cache evicts for the keys that arrive`() throws {
        target.setEviction(EvictionSettings(policy: .allKeysLRU))
        world.movers[1].evictionScope = { EvictionScope(now: 0) { _ in true } }
        // Together the slots have more than the limit, and each alone has much less.
        let tags = (0..<8).map { "tag\($0)" }
        for tag in tags { fill(tag, 25) }
        for tag in tags {
            _ = try #require(world.move(SlotSet(keySlot(tag)), from: 0))
            #expect(run() <= limit + limit / 32)
        }
        #expect(world.state.slots.slots(of: world.shard(1)).count == tags.count)
        #expect(target.counters().evictedKeys > 0)
        #expect(target.bytesUsed() > limit * 9 / 10)
    }

    @Test func `keys of a broken attempt make room for the next one`() throws {
        fill("a", 80)
        _ = try #require(world.move(slot, from: 0))
        for _ in 0..<100 where target.bytesUsed() < limit * 6 / 10 { world.pass() }
        world.cutAll()
        #expect(run() <= limit * 9 / 10)
        #expect(world.state.slots.slots(of: world.shard(1)) == slot)
        #expect(world.mistakes == [])
    }

    @Test func `keys that wait for their cut-over give way to the clients of the target`() throws {
        #expect(world.move(SlotSet(keySlot("b")), from: 0) != nil)
        _ = run()
        fill("a", 70)
        let job = try #require(world.move(slot, from: 0, MigrationOptionsChange(cutOver: .manual)))
        for _ in 0..<100 { world.pass() }
        #expect(world.state.jobs[job]?.phase == .ready)
        // They count as free, because the source still has them.
        guard case .rooms(let rooms) = world.movers[1].answer(to: .room, about: SlotSet()) else {
            throw ClusterError.internal("no room")
        }
        #expect(try #require(rooms.first?.byteCount) > 2_500_000)
        for start in 0..<60 {
            fill("b", 1, from: 3 * start)
            fill("b", 1, from: 1_000 + 3 * start)
            world.pass()
            _ = target.dropOutdated(since: world.now, count: 128)
        }
        _ = run()
        #expect(hasFailedForMemory(job))
        #expect(world.mistakes == [])
    }
}
