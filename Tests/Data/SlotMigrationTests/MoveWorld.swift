import EmberCluster
@testable import Keyspace
import RESPCodec
import ShardReplication
import TestKit

@testable import SlotMigration

typealias TestMover = SlotMover<UnguardedPartitions, UnguardedBacklog>

/// Two shards of one node each, the log, and clients that know what every key should be.
final class MoveWorld {
    private struct Wire {
        let source: (node: Int, link: LinkID)
        let target: (node: Int, link: LinkID)
        var up: [UInt8] = []
        var down: [UInt8] = []
    }

    let movers: [TestMover]
    private(set) var state: ClusterState
    private(set) var now = Instant(nanoseconds: 1_000_000_000)
    private var index: Revision = 0
    private var wires: [Wire] = []
    private var topologies: UInt64 = 0
    private var jobs: UInt64 = 0
    var generator: SplitMix64
    /// The answer to one of so many proposals does not come.
    var lostAnswers = 0
    /// Whether replicas and disks take what comes.
    var isSecuring = true
    /// The store of this node hears of no new topology, as if its I/O threads were busy.
    var lateStore: Int?
    /// The writes that were acknowledged to clients.
    private(set) var model: [String: String] = [:]

    static func id(_ number: Int) -> NodeID { NodeID(high: 0, middle: 0, low: UInt32(number + 1)) }

    /// - Parameter lightSlotLimit: ``MigrationSettings/lightSlotLimit``.
    init(seed: UInt64, lightSlotLimit: Int = MigrationSettings().lightSlotLimit) {
        var settings = MigrationSettings()
        settings.lightSlotLimit = lightSlotLimit
        generator = SplitMix64(seed: seed)
        movers = (0..<2).map { number in
            let partitions = UnguardedPartitions(
                partitionCount: 2, seed: HashSeed(low: UInt64(number), high: seed))
            return SlotMover(
                ReplicatedStore(
                    keyspace: EmbeddedKeyspace(partitions),
                    log: UnguardedBacklog(byteLimit: 1 << 20)
                ), node: Self.id(number), settings: settings)
        }
        state = ClusterState(id: ClusterID(high: 1, middle: 2, low: 3))
        commit(.found(founder: Self.id(0), address: Self.address(0), at: .highest))
        let admission = NodeAdmission(
            id: Self.id(1), address: Self.address(1), slots: SlotSet(), nonce: 1)
        commit(.admitNode(admission))
        commit(.arriveNode(Self.id(1), nonce: 1))
        for number in 0..<2 {
            let process = NodeProcess(id: Self.id(number), boot: Self.boot, place: .unknown)
            commit(.admitProcess(process, after: .none))
        }
        for number in 0..<2 {
            let history = History(
                shard: shard(number), since: state.shards[shard(number)]!.primarySince,
                boot: Self.boot)
            movers[number].store.lead(history, isFollowed: false)
        }
        commit(.assignSlots([SlotAssignment(shard: shard(0), slots: .all)]))
    }

    private static let boot = Boot(epoch: 1, nonce: 1)

    private static func address(_ number: Int) -> NodeAddress {
        let port = UInt16(7_001 + number)
        return NodeAddress(
            host: "127.0.0.1", respPort: port, httpPort: port + 1_000, busPort: port + 10_000)
    }

    func shard(_ number: Int) -> ShardID { state.nodes[Self.id(number)]!.shard }

    // MARK: The log

    @discardableResult
    func commit(_ command: ClusterCommand) -> ApplyOutcome {
        index += 1
        let outcome = state.apply(command, at: index)
        topologies += 1
        for number in movers.indices where state.nodes[Self.id(number)] != nil {
            let shard = shard(number)
            let assignment = MigrationAssignment(of: Self.id(number), Self.boot, in: state)
            movers[number].follow(assignment, at: now)
            guard number != lateStore else { continue }
            let expected = state.pausedSlots.filter { $0.move.target == shard }
            movers[number].store.keyspace.follow(
                OwnedSlots(
                    number: topologies, cluster: state.id, revision: state.revision,
                    memberSince: 1, slots: state.slots.slots(of: shard),
                    generations: state.generations,
                    expected: expected.reduce(SlotSet()) { $0.union($1.move.slots) }),
                at: now)
            if let pause = assignment?.pauses.last {
                movers[number].barrierPassed(through: pause.id, at: now)
            }
        }
        return outcome
    }

    /// Moves the slots from one node to the other.
    func move(
        _ slots: SlotSet, from source: Int,
        _ options: MigrationOptionsChange = MigrationOptionsChange()
    ) -> JobID? {
        jobs += 1
        var plan = MigrationPlan([SlotMove(slots, from: shard(source), to: shard(1 - source))])
        plan.options = options.changed(plan.options)
        let job = Job(
            id: JobID(high: jobs, low: 0), kind: .migration(plan), createdAt: 0, createdBy: "test")
        if case .job(let id) = commit(.createJob(job)) { return id }
        return nil
    }

    // MARK: Clients

    /// Sends a command to the node that owns the key. Returns nil while the slot is paused.
    @discardableResult
    func send(_ words: String...) -> String? {
        let slot = keySlot(words[1])
        guard !state.pausedSlots.contains(where: { $0.move.slots.contains(slot) }),
            let owner = state.slots.owner(of: slot)
        else { return nil }
        return execute(words, on: owner == shard(0) ? 0 : 1, in: slot)
    }

    func set(_ key: String, _ value: String) {
        if send("SET", key, value) != nil { model[key] = value }
    }

    /// Sets the key in a unit that holds all slots, as a transaction with `DBSIZE` does.
    func setAmongAll(_ key: String, _ value: String) {
        let slot = keySlot(key)
        guard !state.pausedSlots.contains(where: { $0.move.slots.contains(slot) }) else { return }
        let number = state.slots.owner(of: slot) == shard(0) ? 0 : 1
        var reply = ReplyWriter()
        withCommandFrame(["SET", key, value].map { Array($0.utf8) }) { frame in
            guard let id = CommandTable.standard.resolve(frame, into: &reply) else { return }
            movers[number].store.keyspace.withUnit(.allSlots) {
                $0.execute(KeyspaceCall(id, frame, slot: slot, now: 0), into: &reply)
            }
        }
        model[key] = value
        carryOut(number)
    }

    func remove(_ key: String) { if send("DEL", key) != nil { model[key] = nil } }

    func append(_ key: String, _ value: String) {
        if send("APPEND", key, value) != nil { model[key, default: ""] += value }
    }

    /// `FLUSHALL` waits while slots of the node are paused.
    func removeAll(on number: Int) {
        guard !state.pausedSlots.contains(where: { $0.move.source == shard(number) }) else {
            return
        }
        _ = execute(["FLUSHALL"], on: number, in: HashSlot(0)!)
        for key in model.keys where state.slots.owner(of: keySlot(key)) == shard(number) {
            model[key] = nil
        }
    }

    private func execute(_ words: [String], on number: Int, in slot: HashSlot) -> String {
        var reply = ReplyWriter()
        withCommandFrame(words.map { Array($0.utf8) }) { frame in
            guard let id = CommandTable.standard.resolve(frame, into: &reply) else { return }
            movers[number].store.keyspace.execute(
                KeyspaceCall(id, frame, slot: slot, now: 0), into: &reply)
        }
        carryOut(number)
        return String(decoding: reply.bytes, as: UTF8.self)
    }

    /// Has a command change a key in a slot whose keys are arriving.
    func changeArrived(_ key: String, by name: String, _ rest: String..., on number: Int) throws {
        let words = [name, key] + rest
        let command = Array(
            ("*\(words.count)\r\n" + words.map { "$\($0.utf8.count)\r\n\($0)\r\n" }.joined()).utf8)
        let slot = keySlot(key)
        let head = EffectHead(.commands, slot: slot, bodyByteCount: command.count)
        let unit = withUnsafeBytes(of: head.word) { Array($0) } + command
        let count = try unit.withUnsafeBytes {
            try movers[number].store.apply(
                arriving: $0, in: SlotSet(slot))
        }
        precondition(count == unit.count, "the unit is not whole")
    }

    /// The progress that the first node reports.
    var statuses: [MoveStatus] {
        guard case .moves(let moves) = movers[0].answer(to: .moves, about: .all) else {
            return []
        }
        return moves
    }

    /// Keys that differ from the acknowledged writes, or are counted where nobody serves them.
    var mistakes: [String] {
        var found = model.filter { key, value in
            send("GET", key).map { $0 != "$\(value.utf8.count)\r\n\(value)\r\n" } ?? false
        }.map { "\($0.key) is not \($0.value)" }
        let count = movers.reduce(0) { $0 + $1.store.keyspace.totalKeyCount() }
        if count != model.count { found.append("\(count) keys are served, not \(model.count)") }
        return found
    }

    // MARK: Connections

    func cutAll() {
        let lost = wires
        wires = []
        for wire in lost {
            for end in [wire.source, wire.target] {
                movers[end.node].closed(end.link, "cut", at: now)
                carryOut(end.node)
            }
        }
    }

    private func carryOut(_ number: Int) {
        movers[number].checkInvariants()
        if isSecuring, movers[number].awaitedOffset != nil {
            movers[number].secured(replicated: .max, flushed: .max, at: now)
        }
        for action in movers[number].takeActions() {
            switch action {
            case .connect(let link, let node):
                let target = Int(node.low) - 1
                wires.append(
                    Wire(source: (number, link), target: (target, movers[target].accept(at: now))))
            case .close(let link, let farewell): close((number, link), farewell)
            case .claim: break
            case .fail(let job, let error): commit(.endJob(job, .failed(error), at: 1))
            case .propose(let command):
                commit(command)
                let isLost = lostAnswers > 0 && generator.below(lostAnswers) == 0
                movers[number].proposalEnded(command, isDecided: !isLost, at: now)
                carryOut(number)
            }
        }
    }

    private func close(_ end: (node: Int, link: LinkID), _ farewell: [UInt8]) {
        guard let index = wires.firstIndex(where: { $0.source == end || $0.target == end }) else {
            return
        }
        let wire = wires.remove(at: index)
        let isSource = wire.source == end
        let other = isSource ? wire.target : wire.source
        // What was on its way arrives, as on a real connection.
        movers[other.node].receive(
            (isSource ? wire.up : wire.down) + farewell, on: other.link, at: now)
        movers[other.node].closed(other.link, "closed", at: now)
        carryOut(other.node)
    }

    /// Lets time pass, with up to `limit` bytes in each direction of each connection.
    func pass(_ duration: Duration = .milliseconds(10), limit: Int = .max) {
        now = now.advanced(by: duration)
        for number in movers.indices {
            movers[number].tick(at: now)
            carryOut(number)
        }
        for end in wires.map(\.source) { transfer(from: end, limit: limit) }
    }

    private func transfer(from end: (node: Int, link: LinkID), limit: Int) {
        guard let index = wires.firstIndex(where: { $0.source == end }) else { return }
        var wire = wires[index]
        if wire.up.count < 100_000 {
            movers[end.node].write(end.link, into: &wire.up, limit: 100_000, at: now)
        }
        movers[wire.target.node].write(wire.target.link, into: &wire.down, limit: 1_000, at: now)
        let up = wire.up.prefix(limit)
        let down = wire.down.prefix(limit)
        wire.up.removeFirst(up.count)
        wire.down.removeFirst(down.count)
        wires[index] = wire
        if !up.isEmpty { movers[wire.target.node].receive(up, on: wire.target.link, at: now) }
        if !down.isEmpty { movers[end.node].receive(down, on: end.link, at: now) }
        carryOut(wire.target.node)
        carryOut(end.node)
    }

    /// Lets time pass until nothing is left to move; false when that does not come.
    func finish(limit: Int = 20_000) -> Bool {
        for _ in 0..<limit {
            if movers.allSatisfy({ !$0.isBusy }) { return true }
            pass()
        }
        return false
    }
}
