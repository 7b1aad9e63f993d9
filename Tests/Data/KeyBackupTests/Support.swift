import ArchiveKit
import EmberCluster
import KeyArchive
@testable import Keyspace
import RDBFormat
import RESPCodec
import Testing

typealias Store = EmbeddedKeyspace<UnguardedPartitions>

/// A change of a store, as a replica gets it.
enum Effect {
    case set(String, String)
    case append(String, String)
    case delete(String)
    /// The slot is emptied, and has this generation.
    case empty(HashSlot, generation: Revision?)
    case beginLoading
    case endLoading
}

extension Store {
    init(seed: UInt64) {
        self.init(UnguardedPartitions(partitionCount: 1, seed: HashSeed(low: seed, high: 1)))
    }

    func apply(_ effect: Effect) {
        switch effect {
        case .set(let key, let value): execute("SET", key, value)
        case .append(let key, let value): execute("APPEND", key, value)
        case .delete(let key): execute("DEL", key)
        case .empty(let slot, let generation):
            withPartition(of: slot) { $0.apply(generation: generation, of: slot, isEmptied: true) }
            _ = dropOutdated(since: .zero, count: .max)
        case .beginLoading: beginLoading()
        case .endLoading: take(.replica)
        }
    }

    /// Executes a command on one key, whatever the role of the store.
    func execute(_ words: String...) {
        let slot = keySlot(words[1])
        var reply = ReplyWriter()
        withCommandFrame(words.map { Array($0.utf8) }) { frame in
            guard let command = CommandTable.standard.command(named: frame[0]) else { return }
            withPartition(of: slot) {
                $0.apply(command, frame, in: slot, database: nil, into: &reply)
            }
        }
    }
}

extension ArchiveLocation {
    /// A location in memory. Its frames and parts are so small that a few keys need several.
    static func tiny(_ store: MemoryStore = MemoryStore()) -> ArchiveLocation {
        var sizes = ObjectSizes()
        sizes.frameByteCount = 200
        sizes.partByteCount = 500
        sizes.readByteCount = 700
        return store.location(sizes: sizes)
    }

    /// The RDB file that a restore or an export makes of the parts.
    func file(of parts: [BackupPart]) async throws -> (bytes: [UInt8], keyCount: Int) {
        let generator = RDBGenerator(parts, of: BackupFolder(), in: self, at: 1_000)
        var bytes: [UInt8] = []
        while case let piece = try await generator.next(), !piece.isEmpty { bytes += piece }
        return (bytes, generator.keyCount)
    }
}

extension [BackupPart] {
    var slots: SlotSet { reduce(SlotSet()) { $0.union($1.slots) } }
}

/// The keys of a whole RDB file, in their order.
func keys(inFile bytes: [UInt8]) throws -> [(name: String, value: String, expiry: Int64)] {
    var parser = RDBStream()
    var input = InputBytes(bytes)
    var keys: [(name: String, value: String, expiry: Int64)] = []
    while case .key(let key) = try #require(try parser.next(from: &input), "the file has no end") {
        let value = try (key.payload ?? []).withUnsafeBytes { try ValuePayload.value(in: $0).bytes }
        keys.append(
            (
                String(decoding: key.name, as: UTF8.self), String(decoding: value, as: UTF8.self),
                key.expiry
            ))
    }
    #expect(input.count == 0)
    return keys
}

/// The Raft log of a cluster with three shards.
struct Log {
    private(set) var state = ClusterState(id: ClusterID(high: 1, middle: 2, low: 3))
    private(set) var index: Revision = 0
    private(set) var shards: [ShardID] = []

    init() {
        for number in 1...3 {
            let id = NodeID(high: UInt64(number), middle: 0, low: 0)
            let address = NodeAddress(host: "h\(number)", respPort: 1, httpPort: 2, busPort: 3)
            let admission = NodeAdmission(id: id, address: address, slots: SlotSet(), nonce: 1)
            if number == 1 {
                apply(.found(founder: id, address: address, at: .highest))
            } else {
                apply(.admitNode(admission))
                apply(.arriveNode(id, nonce: 1))
            }
            shards += [state.nodes[id]?.shard].compactMap(\.self)
        }
    }

    mutating func apply(_ command: ClusterCommand) {
        index += 1
        if case .refused(let error) = state.apply(command, at: index) {
            Issue.record("\(command) is refused: \(error)")
        }
    }

    /// Gives the slot to the shard, with a new generation.
    mutating func assign(_ slot: HashSlot, to shard: ShardID) {
        if let owner = state.slots.owner(of: slot) {
            apply(.unassignSlots(SlotSet(slot), from: owner))
            apply(.releaseSlots(owner, upTo: index))
        }
        apply(.assignSlots([SlotAssignment(shard: shard, slots: SlotSet(slot))]))
    }

    mutating func open(_ slot: HashSlot, from source: ShardID, to target: ShardID) {
        let plan = MigrationPlan([SlotMove(SlotSet(slot), from: source, to: target)])
        let id = JobID(high: index, low: 1)
        apply(.openSlot(Job(id: id, kind: .migration(plan), createdAt: 0, createdBy: "test")))
    }

    mutating func close(_ open: OpenSlot) {
        let since = state.shards[open.source]?.primarySince ?? 0
        let outcome: SlotClosing.Outcome =
            open.isReturning ? .returned(sourceSince: since) : .moved(sourceSince: since)
        apply(.closeSlot(SlotClosing(open.slot, opening: open.opening, outcome, at: 0)))
    }
}

/// With pieces of this size, a few keys make a large slot, and 900 bytes a large string.
let tinyPiece = 100
