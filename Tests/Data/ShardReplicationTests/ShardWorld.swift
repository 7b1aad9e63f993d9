import EmberCluster
import Keyspace
import RESPCodec
import TestKit

@testable import ShardReplication

typealias TestReplicator = Replicator<UnguardedPartitions, UnguardedBacklog>

/// One process with its store.
struct TestNode {
    let replicator: TestReplicator

    init(_ number: Int, boot: UInt64, backlog: Int) {
        let partitions = UnguardedPartitions(
            partitionCount: 2, seed: HashSeed(low: UInt64(number), high: boot))
        let store = ReplicatedStore(
            keyspace: EmbeddedKeyspace(partitions), log: UnguardedBacklog(byteLimit: backlog))
        replicator = Replicator(
            store, node: Self.id(number), boot: Boot(epoch: boot, nonce: UInt32(number)))
    }

    static func id(_ number: Int) -> NodeID { NodeID(high: 0, middle: 0, low: UInt32(number)) }

    var keyspace: EmbeddedKeyspace<UnguardedPartitions> { replicator.store.keyspace }

    @discardableResult
    func send(_ words: String..., in database: Database? = nil, now: Int64 = 1_700_000_000_000)
        -> String
    {
        send(words, in: database, now: now)
    }

    @discardableResult
    func send(_ words: [String], in database: Database? = nil, now: Int64 = 1_700_000_000_000)
        -> String
    {
        var reply = ReplyWriter()
        withCommandFrame(words.map { Array($0.utf8) }) { frame in
            let table = CommandTable.standard
            guard let id = table.resolve(frame, into: &reply) else { return }
            var slot = HashSlot(0)!
            if case .slot(let found) = table.routing(of: frame, for: id, in: database) {
                slot = found
            }
            keyspace.execute(
                KeyspaceCall(id, frame, slot: slot, in: database, now: now), into: &reply)
        }
        return String(decoding: reply.bytes, as: UTF8.self)
    }

    /// Slots whose keys differ.
    func differences(from other: TestNode) -> [HashSlot] {
        (0..<HashSlot.count).map { HashSlot($0)! }.filter {
            keyspace.digest(of: $0).digest != other.keyspace.digest(of: $0).digest
        }
    }
}

/// The nodes of one shard and the connections between them, in one thread.
final class ShardWorld {
    /// What is on its way between a replica and its primary.
    struct Wire {
        let replica: (node: Int, link: LinkID)
        let primary: (node: Int, link: LinkID)
        var up: [UInt8] = []
        var down: [UInt8] = []
    }

    /// Bytes that a connection takes before its other end has read them.
    static let room = 100_000

    static let shard = ShardID(high: 1, middle: 2, low: 3)

    private(set) var nodes: [TestNode]
    private(set) var wires: [Wire] = []
    private(set) var now = Instant(nanoseconds: 1_000_000_000)
    var generator: SplitMix64
    let backlog: Int
    private var boots: UInt64 = 1
    private var nextHeartbeat = Instant.zero
    /// Gives a node its assignment.
    lazy var follow: (Int, ReplicationAssignment) -> Void = { [unowned self] index, assignment in
        guard assignment != nodes[index].replicator.assignment else { return }
        nodes[index].replicator.follow(assignment, at: now)
    }
    /// With databases, a node gets a topology only when it becomes the primary.
    var keyspace = KeyspaceKind.slots
    /// Nodes that nobody reaches.
    var unreachable: Set<Int> = []
    /// Replicas whose processes are stopped: their connections stay open.
    var silent: Set<Int> = []

    init(nodes count: Int, backlog: Int = 1 << 20, seed: UInt64 = 1) {
        self.backlog = backlog
        nodes = (0..<count).map { TestNode($0, boot: 1, backlog: backlog) }
        generator = SplitMix64(seed: seed)
    }

    /// Announces the primary to the nodes.
    func lead(_ primary: Int, since: Revision, to informed: [Int]? = nil) {
        for index in informed ?? Array(nodes.indices) {
            let role: ReplicationAssignment.Role =
                index == primary ? .primary(isFollowed: true) : .replica(of: TestNode.id(primary))
            let boot = nodes[index].replicator.boot
            if keyspace == .databases, index == primary {
                nodes[index].keyspace.follow(.everySlot(in: keyspace), at: now)
            }
            follow(
                index,
                ReplicationAssignment(role, of: Self.shard, since: since, as: boot, in: keyspace))
            carryOut(index)
        }
    }

    /// The process ends, and another one begins with an empty store. It knows nothing yet.
    func restart(_ index: Int) {
        for wire in wires where wire.replica.node == index || wire.primary.node == index {
            cut(wire)
        }
        boots += 1
        nodes[index] = TestNode(index, boot: boots, backlog: backlog)
    }

    // MARK: Connections

    func cutAll() { for wire in wires { cut(wire) } }

    func cut(_ wire: Wire) {
        wires.removeAll { $0.replica == wire.replica }
        for end in [wire.replica, wire.primary] {
            nodes[end.node].replicator.closed(end.link, "cut", at: now)
            carryOut(end.node)
        }
    }

    private func carryOut(_ index: Int) {
        for action in nodes[index].replicator.takeActions() {
            switch action {
            case .connect(let link, let target):
                let primary = Int(target.low)
                guard unreachable.isDisjoint(with: [index, primary]) else {
                    nodes[index].replicator.closed(link, "unreachable", at: now)
                    continue
                }
                let accepted = nodes[primary].replicator.accept(at: now)
                wires.append(Wire(replica: (index, link), primary: (primary, accepted)))
            case .close(let link, let farewell): close((index, link), farewell)
            }
        }
    }

    private func close(_ end: (node: Int, link: LinkID), _ farewell: [UInt8]) {
        guard let wire = wires.first(where: { $0.replica == end || $0.primary == end }) else {
            return
        }
        wires.removeAll { $0.replica == wire.replica }
        let other = wire.replica == end ? wire.primary : wire.replica
        let replicator = nodes[other.node].replicator
        // What was on its way arrives, as on a real connection.
        let rest = wire.replica == end ? wire.up : wire.down + farewell
        if !rest.isEmpty { replicator.receive(rest[...], on: other.link, at: now) }
        replicator.closed(other.link, "closed", at: now)
        carryOut(other.node)
    }

    /// Moves up to `limit` bytes in each direction of a connection.
    func transfer(_ index: Int, limit: Int) {
        var wire = wires[index]
        let replica = nodes[wire.replica.node].replicator
        let primary = nodes[wire.primary.node].replicator
        replica.write(wire.replica.link, into: &wire.up, limit: Self.room, at: now)
        if wire.down.count < Self.room {
            primary.write(wire.primary.link, into: &wire.down, limit: Self.room, at: now)
        }
        let up = wire.up.prefix(limit)
        let down = wire.down.prefix(limit)
        wire.up.removeFirst(up.count)
        wire.down.removeFirst(down.count)
        wires[index] = wire
        if !up.isEmpty { primary.receive(up[...], on: wire.primary.link, at: now) }
        if !down.isEmpty { replica.receive(down[...], on: wire.replica.link, at: now) }
        carryOut(wire.primary.node)
        carryOut(wire.replica.node)
    }

    // MARK: Time

    /// Lets time pass, with as many bytes on each connection.
    func pass(_ duration: Duration, limit: Int = .max) {
        now = now.advanced(by: duration)
        if now >= nextHeartbeat {
            nextHeartbeat = now.advanced(by: .milliseconds(100))
            for index in nodes.indices {
                nodes[index].replicator.tick(at: now)
                carryOut(index)
            }
        }
        var index = 0
        while index < wires.count {
            if !silent.contains(wires[index].replica.node) { transfer(index, limit: limit) }
            index += 1
        }
    }

    /// Whether all replicas of this primary have what it has.
    func hasConverged(_ primary: Int) -> Bool {
        let leader = nodes[primary].replicator
        return leader.replicas.count == nodes.count - 1
            && leader.replicas.allSatisfy {
                $0.isComplete && $0.acknowledged == leader.store.offset
            }
    }

    /// Lets time pass until the replicas have caught up; false when they do not.
    func converge(_ primary: Int, limit: Duration = .seconds(120)) -> Bool {
        let end = now.advanced(by: limit)
        while !hasConverged(primary), now < end { pass(.milliseconds(20)) }
        return hasConverged(primary)
    }
}

extension TestNode {
    func checkInvariants() {
        for index in 0..<keyspace.layout.partitionCount {
            keyspace.partitions.withPartition(index) { $0.checkInvariants() }
        }
    }
}
