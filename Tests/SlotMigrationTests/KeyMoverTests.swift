import EmberCluster
import Keyspace
import ShardReplication
import Testing

@testable import SlotMigration

/// The two primaries of an open slot, with the keys `{a}1` and `{a}2` at the source. A test says
/// when a stream is secured.
private final class OpenSlotPair {
    typealias Mover = KeyMover<UnguardedPartitions, UnguardedBacklog>

    let world: MoveWorld
    let source: Mover
    let target: Mover
    let slot = keySlot("{a}")
    private(set) var outcomes: [KeyTransfer.Outcome] = []
    private var opening: Revision = 0

    init() {
        let world = MoveWorld(seed: 1)
        self.world = world
        source = Mover(world.movers[0].store) { 0 }
        target = Mover(world.movers[1].store) { 0 }
        world.commit(.raiseLevel(.third, seen: .max))
        for key in ["{a}1", "{a}2"] { world.set(key, "value") }
        follow()
        let move = SlotMove(SlotSet(slot), from: world.shard(0), to: world.shard(1))
        let kind = Job.Kind.migration(MigrationPlan([move]))
        world.commit(
            .openSlot(Job(id: JobID(high: 1, low: 1), kind: kind, createdAt: 0, createdBy: "test")))
        let state = world.state
        opening = state.revision
        world.movers[1].store.keyspace.follow(
            OwnedSlots(
                number: .max, cluster: state.id, revision: opening, memberSince: 1,
                slots: SlotSet(slot),
                generations: state.generations.importing(Array(state.openSlots))),
            at: world.now)
        follow()
        for mover in [source, target] { mover.passedBarrier(opening, at: world.now) }
        _ = target.accept(at: world.now)
        exchange()
    }

    private func follow() {
        source.follow(world.movers[0].duty, at: world.now)
        target.follow(world.movers[1].duty, at: world.now)
    }

    private func exchange() {
        for _ in 0..<4 {
            for (from, to) in [(source, target), (target, source)] {
                var bytes: [UInt8] = []
                from.write(from.links[0], into: &bytes, limit: .max)
                to.receive(bytes, on: to.links[0], at: world.now)
            }
        }
        for case .finish(_, let outcome) in source.takeEffects() { outcomes.append(outcome) }
    }

    func migrate(_ key: String) {
        let transfer = KeyTransfer(
            of: [Array(key.utf8)], in: slot, opening: opening, timeout: .seconds(60))
        source.transfer(transfer, for: 1, at: world.now)
        exchange()
    }

    /// `SETSLOT STABLE`.
    func cancel() {
        world.commit(.endJob(JobID(high: 1, low: 1), .cancelled, at: 0))
        follow()
        exchange()
    }

    func secure(_ mover: Mover) {
        mover.secured(through: .max, at: world.now)
        exchange()
    }

    /// Of a request after `ASKING`; node 0 is the source. Several keys are a transaction.
    func verdict(on keys: String..., isWrite: Bool, at node: Int) -> OpenSlotVerdict {
        var request = OpenSlotRequest(
            slot, keys: keys.map { Array($0.utf8) }, isWrite: isWrite, isAsking: true)
        request.isTransaction = keys.count > 1
        return world.movers[node].store.keyspace.withUnit(.slot(slot)) {
            $0.verdict(on: request, opening: opening, now: 0)
        }
    }
}

@Suite struct KeyMoverTests {
    private let pair = OpenSlotPair()

    @Test func `clients are sent after a key when both sides have secured its move`() {
        pair.migrate("{a}1")
        #expect(pair.verdict(on: "{a}1", isWrite: false, at: 0) == .serve)
        #expect(pair.verdict(on: "{a}1", isWrite: true, at: 0) == .wait)
        #expect(pair.verdict(on: "{a}2", isWrite: true, at: 0) == .serve)
        pair.secure(pair.target)
        #expect(pair.verdict(on: "{a}1", isWrite: false, at: 0) == .wait)
        #expect(pair.outcomes == [])
        pair.secure(pair.source)
        #expect(pair.verdict(on: "{a}1", isWrite: false, at: 0) == .ask)
        #expect(pair.outcomes == [.done])
    }

    /// The source answers `ASK` to the first command, and never sees the second.
    @Test func `a transaction at the target waits for a key that is on both sides`() {
        pair.migrate("{a}1")
        pair.secure(pair.target)
        pair.secure(pair.source)
        pair.migrate("{a}2")
        #expect(pair.verdict(on: "{a}1", "{a}2", isWrite: true, at: 1) == .wait)
        pair.secure(pair.target)
        pair.secure(pair.source)
        #expect(pair.verdict(on: "{a}1", "{a}2", isWrite: true, at: 1) == .serve)
    }

    @Test func `the target keeps a returning key until the source has secured it`() {
        pair.migrate("{a}1")
        pair.secure(pair.target)
        pair.secure(pair.source)
        pair.cancel()
        let stores = pair.world.movers.map(\.store.keyspace)
        #expect(pair.verdict(on: "{a}1", isWrite: false, at: 1) == .moved)
        pair.secure(pair.target)
        #expect(stores.map { $0.keyCount(in: pair.slot) } == [2, 1])
        pair.secure(pair.source)
        #expect(stores.map { $0.keyCount(in: pair.slot) } == [2, 0])
    }

    @Test func `a key waits for a rewrite at the target, and a full disk refuses it`() {
        let store = pair.world.movers[1].store
        let steps: [(key: String?, disk: TargetDisk?)] = [
            ("{a}1", .rewriting), (nil, nil), ("{a}2", .full),
        ]
        for (count, step) in steps.enumerated() {
            store.disk = step.disk
            if let key = step.key { pair.migrate(key) }
            for mover in [pair.target, pair.target, pair.source] { pair.secure(mover) }
            #expect(pair.outcomes.count == count)
        }
        #expect(pair.outcomes == [.done, .refused("MISCONF No space left on device")])
        #expect(store.keyspace.keyCount(in: pair.slot) == 1)
    }

    @Test func `nobody waits without end for the other side`() {
        pair.migrate("{a}1")
        pair.secure(pair.target)
        pair.secure(pair.source)
        pair.migrate("{a}2")
        for seconds in [0, 3] {
            for mover in [pair.source, pair.target] {
                mover.tick(at: pair.world.now.advanced(by: .seconds(seconds)))
            }
        }
        #expect(pair.verdict(on: "{a}2", isWrite: true, at: 0) == .stalled)
        #expect(pair.verdict(on: "{a}1", "{a}2", isWrite: true, at: 1) == .stalled)
    }
}
