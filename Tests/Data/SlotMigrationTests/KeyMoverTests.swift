import EmberCluster
import Keyspace
import ShardReplication
import Testing

@testable import SlotMigration

final class SmallDisk: StoreDisk {
    let kept = UInt64.max
    let mayRewrite = false
    var spillDisk: (any SpillDisk)? { nil }
    var admission = DiskAdmission.unlimited

    func hasRoom(for byteCount: Int) -> Bool { true }
    func setAside(writes: [UInt8], commands: [UInt8], as number: UInt64) -> Bool { true }
    func reload() { Issue.record("no copy has broken off") }
    func fail(_ message: String) { Issue.record("\(message)") }
}

/// The two primaries of an open slot, with the keys `{a}1` and `{a}2` at the source. A test says
/// when a stream is secured.
final class OpenSlotPair {
    typealias Mover = KeyMover<UnguardedPartitions, UnguardedBacklog>

    let world: MoveWorld
    let source: Mover
    let target: Mover
    let marks: [MarkWriter<UnguardedPartitions, UnguardedBacklog>]
    let slot = keySlot("{a}")
    private(set) var outcomes: [KeyTransfer.Outcome] = []
    private var opening: Revision = 0
    let disks = [SmallDisk(), SmallDisk()]
    private(set) var now: Instant

    /// - Parameter clocks: The times of day at the source and at the target. They stand still.
    init(clocks: [Int64] = [0, 0]) {
        let world = MoveWorld(seed: 1)
        self.world = world
        now = world.now
        marks = zip(world.movers, clocks).map { mover, time in MarkWriter(mover.store) { time } }
        source = Mover(world.movers[0].store, marks: marks[0]) { 0 }
        target = Mover(world.movers[1].store, marks: marks[1]) { 0 }
        for key in ["{a}1", "{a}2"] { world.set(key, "value") }
        for (mover, disk) in zip(world.movers, disks) { mover.store.disk = disk }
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
        for mover in [source, target] { mover.barrierPassed(through: opening, at: world.now) }
        _ = target.accept(at: world.now)
        exchange()
    }

    private func follow() {
        source.follow(world.movers[0].assignment, at: now)
        target.follow(world.movers[1].assignment, at: now)
    }

    func exchange() {
        for _ in 0..<4 {
            for (from, to) in [(source, target), (target, source)] {
                var bytes: [UInt8] = []
                from.write(from.links[0], into: &bytes, limit: .max)
                to.receive(bytes, on: to.links[0], at: now)
            }
        }
        for action in source.takeActions() {
            if case .finish(_, let outcome) = action { outcomes.append(outcome) }
            guard case .propose(let command) = action else { continue }
            world.commit(command)
            follow()
        }
        for mover in [source, target] { mover.checkInvariants() }
    }

    /// Lets time pass, while both sides secure all that they have.
    func pass(milliseconds: Int) {
        follow()
        for _ in 0..<milliseconds / 100 {
            now = now.advanced(by: .milliseconds(100))
            for mover in [source, target] { mover.tick(at: now) }
            exchange()
            for mover in [target, source] { secure(mover) }
        }
    }

    /// Of the slot, at the source and at the target.
    var keyCounts: [Int] { world.movers.map { $0.store.keyspace.keyCount(in: slot) } }

    /// Sets the memory limit of a node, so that so many bytes are free.
    func leaveFree(_ byteCount: Int, at node: Int) {
        let keyspace = world.movers[node].store.keyspace
        keyspace.limitMemory(to: keyspace.bytesUsed() + byteCount)
    }

    func migrate(_ keys: String...) {
        let transfer = KeyTransfer(
            of: keys.map { Array($0.utf8) }, in: slot, opening: opening, timeout: .seconds(60))
        source.transfer(transfer, for: 1, at: now)
        exchange()
    }

    /// `SETSLOT STABLE`.
    func cancel() {
        world.commit(.endJob(JobID(high: 1, low: 1), .cancelled, at: 0))
        follow()
        exchange()
    }

    func secure(_ mover: Mover) {
        mover.secured(through: .max, at: now)
        exchange()
    }

    /// The keys that one step of a scan shows at a node, and why it stops.
    func scan(from cursor: inout ScanCursor?, at node: Int) -> (keys: [String], stop: ScanStop?) {
        var scan = KeyScan(
            KeyFilter(), from: cursor, only: slot, budget: KeyScan.Budget(visits: 10), now: 0)
        var keys: [String] = []
        let stop = world.movers[node].store.keyspace.advance(&scan, opening: opening) {
            keys.append(String(decoding: $0.name, as: UTF8.self))
        }
        cursor = scan.cursor
        return (keys, stop)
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

    @Test func `a scan reads the source and then the target, and neither while keys return`() {
        var cursor: ScanCursor? = ScanCursor(pair.slot)
        pair.migrate("{a}1")
        pair.secure(pair.target)
        #expect(pair.scan(from: &cursor, at: 0).stop == .wait)
        pair.secure(pair.source)
        #expect(pair.scan(from: &cursor, at: 1).stop == .elsewhere)
        #expect(pair.scan(from: &cursor, at: 0).keys == ["{a}2"])
        #expect(pair.scan(from: &cursor, at: 0).stop == .atTarget)
        var other = cursor
        #expect(pair.scan(from: &other, at: 1).keys == ["{a}1"])
        #expect(other == nil)
        pair.cancel()
        #expect(pair.scan(from: &cursor, at: 1).stop == .elsewhere)
        #expect(pair.scan(from: &cursor, at: 0).stop == .wait)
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

    // MARK: No room

    private static let noMemory = KeyTransfer.Outcome.refused("OOM \(LinkEnd.noMemory)")

    /// The target secures nothing in this test, as on a full disk or without its replicas.
    @Test(arguments: [
        (DiskAdmission.stalled, false, "MISCONF No space left on device"),
        (DiskAdmission.unlimited, true, "NOREPLICAS Not enough good replicas to write."),
    ])
    func `a target that takes no writes says why, and the key stays writable`(
        admission: DiskAdmission, lacksReplicas: Bool, line: String
    ) {
        pair.disks[1].admission = admission
        pair.world.movers[1].store.keyspace.setLacksReplicas(lacksReplicas)
        pair.migrate("{a}1")
        pair.secure(pair.source)
        #expect(pair.outcomes == [.refused(line)])
        #expect(pair.verdict(on: "{a}1", isWrite: true, at: 0) == .serve)
        #expect(pair.keyCounts == [2, 0])
    }

    @Test func `keys wait for a rewrite that makes room at the target`() {
        pair.disks[1].admission = DiskAdmission(
            requestByteLimit: 0, admitsDeletions: true, isRewriting: true)
        pair.migrate("{a}1")
        pair.pass(milliseconds: 300)
        #expect(pair.outcomes == [])
        pair.disks[1].admission = .unlimited
        pair.pass(milliseconds: 100)
        #expect(pair.outcomes == [.done])
        #expect(pair.keyCounts == [1, 1])
    }

    @Test func `a key that would take the target's last tenth stays, and the others move`() {
        pair.world.set("{a}1", String(repeating: "x", count: 950_000))
        pair.leaveFree(1_000_000, at: 1)
        pair.migrate("{a}1", "{a}2")
        pair.pass(milliseconds: 100)
        #expect(pair.outcomes == [Self.noMemory])
        #expect(pair.keyCounts == [1, 1])
        #expect(pair.verdict(on: "{a}1", isWrite: true, at: 0) == .serve)
        #expect(pair.verdict(on: "{a}2", isWrite: true, at: 0) == .ask)
    }

    @Test func `a migration fails when the rest of an open slot does not fit`() throws {
        pair.leaveFree(0, at: 1)
        let job = try #require(pair.world.move(SlotSet(pair.slot), from: 0))
        pair.pass(milliseconds: 1_000)
        #expect(pair.world.state.jobs[job]?.status == .running)
        pair.pass(milliseconds: 3_000)
        let reason = """
            the migration of slot \(pair.slot) cannot finish: the target replied OOM \
            \(LinkEnd.noMemory)
            """
        #expect(pair.world.state.jobs[job]?.status == .failed(.notReady(reason)))
        #expect(pair.world.state.openSlots[pair.slot] != nil)
        #expect(pair.keyCounts == [2, 0])
    }

    @Test(arguments: ["OOM", "disk"])
    func `keys return when the source has room again`(lack: String) {
        pair.migrate("{a}1")
        pair.pass(milliseconds: 100)
        if lack == "OOM" { pair.leaveFree(0, at: 0) } else { pair.disks[0].admission = .stalled }
        pair.cancel()
        pair.pass(milliseconds: 3_000)
        #expect(pair.keyCounts == [1, 1])
        #expect(pair.verdict(on: "{a}1", isWrite: false, at: 0) == .stalled)
        let blockers = pair.world.state.jobs[JobID(high: 1, low: 1)]?.blockers ?? []
        let reason =
            lack == "OOM"
            ? "the source replied OOM command not allowed when used memory > 'maxmemory'."
            : "the disk of the migration source is full"
        #expect(blockers.map(\.reason) == [.notReady(reason)])
        pair.leaveFree(1_000_000, at: 0)
        pair.disks[0].admission = .unlimited
        pair.pass(milliseconds: 500)
        #expect(pair.keyCounts == [2, 0])
        #expect(pair.world.state.openSlots.isEmpty)
    }

    // MARK: Bad bytes

    @Test(arguments: [(count: 1, isEmpty: true), (count: 2, isEmpty: false)])
    func `fetched keys that contradict themselves end the link`(count: Int, isEmpty: Bool) {
        let key = DumpedKey(Array("{a}1".utf8), payload: [], expiry: 0)
        let reply = KeyReply.fetched(
            Array(repeating: key, count: count), answered: 0, isEmpty: isEmpty)
        var link = KeyLink(at: .zero)
        var bytes: [UInt8] = []
        link.send(.reply(reply, pair.slot, opening: 1))
        link.write(into: &bytes, limit: .max)
        #expect(throws: LinkEnd.self) { try link.receive(bytes, at: .zero) }
    }
}
