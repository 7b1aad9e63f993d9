import ClusterEngine
import EmberCluster
import Keyspace
import RDBFormat
import RaftConsensus
import ShardReplication
import SlotMigration

/// The link that carries the keys of an open slot, between two real movers.
///
/// Forged messages must not crash a mover, break its invariants, or touch another slot. A link that
/// is only cut and split must lose and double no key.
enum KeyLinkTarget: FuzzTarget {
    static let name = "keys"
    static let casesPerSecond = 100.0
    static let summary = "the link of an open slot: forged, repeated, cut and in pieces"

    static func run(_ random: inout SplitMix64) throws(Flaw) {
        let world = OpenSlotWorld(&random)
        let forgeryShare = random.pick([0, 5, 20, 50])
        for _ in 0..<150 {
            world.step(&random, forgeryShare: forgeryShare)
            try world.checkOtherSlots()
            if forgeryShare == 0 { try world.checkKeys(isClosed: false) }
        }
        guard forgeryShare == 0 else { return }
        try world.close(&random)
        try world.checkKeys(isClosed: true)
    }
}

/// Two shards of one node each. Node 0 is the source of the open slot.
private final class OpenSlotWorld {
    private typealias Store = ReplicatedStore<UnguardedPartitions, UnguardedBacklog>

    private static let slot = keySlot("{a}")
    private static let job = JobID(high: 1, low: 1)
    private static let boot = Boot(epoch: 1, nonce: 1)
    /// Both stores have this key of another slot.
    private static let bystander = DumpedKey(Array("{b}".utf8), payload: payload(3), expiry: 0)

    private let stores: [Store]
    private let movers: [KeyMover<UnguardedPartitions, UnguardedBacklog>]
    private let keys: [DumpedKey]
    private var state = ClusterState(id: ClusterID(high: 1, middle: 2, low: 3))
    private var index: Revision = 0
    private var now = Instant(nanoseconds: 1_000_000_000)
    /// The name of the link at each node; nil without one.
    private var link: [LinkID]?
    /// All messages so far, for repeats.
    private var messages: [[UInt8]] = []

    init(_ random: inout SplitMix64) {
        var settings = KeyMoverSettings()
        settings.batchKeyLimit = random.pick([1, 3, 1_024])
        stores = (0..<2).map { _ in
            let seed = HashSeed(low: random.next(), high: 0)
            return Store(
                keyspace: EmbeddedKeyspace(UnguardedPartitions(partitionCount: 2, seed: seed)),
                log: UnguardedBacklog(byteLimit: 1 << 20))
        }
        movers = stores.map {
            KeyMover($0, marks: MarkWriter($0) { 1_000 }, settings: settings) { 1_000 }
        }
        keys = (0...random.below(12)).map { number in
            let size = random.chance(5) ? LinkMessage.bodyByteLimit : random.below(40)
            return DumpedKey(
                Array("{a}\(number)".utf8), payload: OpenSlotWorld.payload(size),
                expiry: random.pick([0, 1 << 40]))
        }
        form()
        for key in keys { put(key, into: stores[0]) }
        for store in stores { put(Self.bystander, into: store) }
        let move = SlotMove(SlotSet(Self.slot), from: shard(0), to: shard(1))
        let kind = Job.Kind.migration(MigrationPlan([move]))
        commit(.openSlot(Job(id: Self.job, kind: kind, createdAt: 0, createdBy: "fuzzer")))
        precondition(state.openSlots[Self.slot] != nil, "the slot has not opened")
    }

    private static func payload(_ byteCount: Int) -> [UInt8] {
        (0..<byteCount).map { UInt8(truncatingIfNeeded: $0) }.withUnsafeBytes {
            ValuePayload.dump($0)
        }
    }

    private func put(_ key: DumpedKey, into store: Store) {
        let error = store.keyspace.restore(key, in: keySlot(key.key), replaces: false, now: 0)
        precondition(error == nil, "a key is refused: \(error ?? "")")
    }

    // MARK: The log

    private func id(_ node: Int) -> NodeID { NodeID(high: 0, middle: 0, low: UInt32(node + 1)) }

    private func shard(_ node: Int) -> ShardID { state.nodes[id(node)]!.shard }

    private func form() {
        let addresses = [7_001, 7_002 as UInt16].map {
            NodeAddress(host: "10.0.0.1", respPort: $0, httpPort: $0 + 1_000, busPort: $0 + 10_000)
        }
        let admission = NodeAdmission(id: id(1), address: addresses[1], slots: SlotSet(), nonce: 1)
        apply(.found(founder: id(0), address: addresses[0], at: .highest))
        apply(.admitNode(admission))
        apply(.arriveNode(id(1), nonce: 1))
        for node in 0..<2 {
            let process = NodeProcess(id: id(node), boot: Self.boot, place: .unknown)
            apply(.admitProcess(process, after: .none))
            let since = state.shards[shard(node)]!.primarySince
            stores[node].lead(
                History(shard: shard(node), since: since, boot: Self.boot), isFollowed: false)
        }
        commit(.assignSlots([SlotAssignment(shard: shard(0), slots: SlotSet(Self.slot))]))
    }

    private func apply(_ command: ClusterCommand) {
        index += 1
        _ = state.apply(command, at: index)
    }

    private func commit(_ command: ClusterCommand) {
        apply(command)
        for node in 0..<2 {
            let member = RaftID(rawValue: state.nodes[id(node)]!.raftID)
            let routing = RoutingSnapshot(
                state: state, selfID: id(node), member: member, number: index)
            stores[node].keyspace.follow(routing.owned, at: now)
            movers[node].follow(MigrationAssignment(of: id(node), Self.boot, in: state), at: now)
            movers[node].barrierPassed(through: index, at: now)
        }
    }

    // MARK: Steps

    func step(_ random: inout SplitMix64, forgeryShare: Int) {
        switch random.below(100) {
        case 0..<50: deliver(from: random.below(2), &random, forgeryShare: forgeryShare)
        case 50..<75: movers[random.below(2)].secured(through: .max, at: now)
        case 75..<85: pass(.milliseconds(random.pick([100, 100, 3_000])))
        case 85..<96: migrate(&random)
        case 96..<99: cut()
        default: commit(.endJob(Self.job, .cancelled, at: 0))
        }
        carryOutActions()
    }

    /// Brings all keys back to the source, over a link without faults.
    func close(_ random: inout SplitMix64) throws(Flaw) {
        commit(.endJob(Self.job, .cancelled, at: 0))
        for _ in 0..<200 where state.openSlots[Self.slot] != nil {
            pass(.milliseconds(100))
            for node in 0..<2 {
                movers[node].secured(through: .max, at: now)
                deliver(from: node, &random, forgeryShare: 0)
                carryOutActions()
            }
        }
        guard state.openSlots[Self.slot] == nil else { throw Flaw("the slot does not close") }
    }

    private func pass(_ duration: Duration) {
        now = now.advanced(by: duration)
        for mover in movers { mover.tick(at: now) }
    }

    private func migrate(_ random: inout SplitMix64) {
        guard let opening = state.openSlots[Self.slot]?.opening else { return }
        let names = (0...random.below(4)).map { _ in random.pick(keys).key }
        let transfer = KeyTransfer(of: names, in: Self.slot, opening: opening, timeout: .seconds(1))
        movers[0].transfer(transfer, for: random.next(), at: now)
    }

    private func carryOutActions() {
        for node in 0..<2 {
            movers[node].checkInvariants()
            for action in movers[node].takeActions() {
                switch action {
                case .connect(let id, _):
                    cut()
                    link = [id, movers[1].accept(at: now)]
                case .close(let id, _): if link?[node] == id { cut() }
                case .propose(let command):
                    commit(command)
                    movers[node].proposalEnded(command, at: now)
                case .finish, .report: break
                }
            }
        }
    }

    // MARK: The link

    private func cut() {
        guard let ends = link.take() else { return }
        for node in 0..<2 { movers[node].closed(ends[node], "cut", at: now) }
    }

    private func deliver(from node: Int, _ random: inout SplitMix64, forgeryShare: Int) {
        guard let link else { return }
        var written: [UInt8] = []
        movers[node].write(link[node], into: &written, limit: .max)
        var bytes: [UInt8] = []
        for message in Self.split(written) {
            messages.append(message)
            bytes += random.chance(forgeryShare) ? forge(message, &random) : message
        }
        var rest = bytes[...]
        while !rest.isEmpty {
            let piece = rest.prefix(random.pick([1, 7, 100, .max]))
            movers[1 - node].receive(piece, on: link[1 - node], at: now)
            rest = rest.dropFirst(piece.count)
        }
    }

    private static func split(_ bytes: [UInt8]) -> [[UInt8]] {
        var messages: [[UInt8]] = []
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = rest.prefix(4).reversed().reduce(0) { $0 << 8 | Int($1) }
            messages.append(Array(rest.prefix(LinkMessage.headByteCount + count)))
            rest = rest.dropFirst(LinkMessage.headByteCount + count)
        }
        return messages
    }

    /// Most forgeries have a true length, so that they reach the code behind the framing.
    private func forge(_ message: [UInt8], _ random: inout SplitMix64) -> [UInt8] {
        var mutator = Mutator(&random)
        var kind = message[4]
        var body = Array(message[LinkMessage.headByteCount...])
        switch random.below(10) {
        case 0: return mutator.mutate(message)
        case 1: return message + random.pick(messages)
        case 2: return random.pick(messages)
        case 3: kind = UInt8(96 + random.below(18))
        default: body = mutator.mutate(body, with: messages)
        }
        return (0..<4).map { UInt8(truncatingIfNeeded: body.count >> (8 * $0)) } + [kind] + body
    }

    // MARK: Checks

    private func copies(of key: DumpedKey) -> [DumpedKey?] {
        stores.map {
            $0.keyspace.dump([key.key], in: keySlot(key.key), byteLimit: 1, now: 0).keys.first
        }
    }

    func checkOtherSlots() throws(Flaw) {
        let counts = stores.map {
            $0.keyspace.storedKeyCount() - $0.keyspace.keyCount(in: Self.slot)
        }
        guard counts == [1, 1], copies(of: Self.bystander).allSatisfy({ $0 == Self.bystander })
        else { throw Flaw("another slot has changed") }
    }

    /// Each key is on one side at least. When the slot is closed, it is at the source only.
    func checkKeys(isClosed: Bool) throws(Flaw) {
        for key in keys {
            let found = copies(of: key)
            guard isClosed ? found == [key, nil] : Set(found).subtracting([nil]) == [key] else {
                let name = String(decoding: key.key, as: UTF8.self)
                throw Flaw("the two sides have \(name) as \(found.map { $0?.payload.count })")
            }
        }
    }
}
