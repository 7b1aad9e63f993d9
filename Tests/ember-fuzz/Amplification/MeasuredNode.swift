import ClusterEngine
import CommandGrammar
import DataPath
import EmberCluster
import GossipProtocol
import Keyspace
import LuaSandbox
import RESPCodec
import RaftConsensus
import ShardReplication
import TestKit

/// The data path of a lone primary with one client. Its limits are low, and its clocks count steps,
/// so a case takes the same course on every machine.
final class MeasuredNode: ScriptThread {
    /// For the reply of a unit, and for its effects.
    static let byteLimit = 4 << 20
    static let memoryLimit = 48 << 20
    /// A transaction or a script is overdue after so many slow commands, or polls of Lua.
    static let slowCommandLimit = 16
    static let startMilliseconds: Int64 = 1_700_000_000_000

    /// Counts the effects.
    private final class Meter: EffectSink, @unchecked Sendable {
        // No lock: the node has one thread.
        private(set) var offset: UInt64 = 0

        func append(_ unit: EffectUnit) -> UInt64 {
            offset += UInt64(unit.byteCount)
            return offset
        }
    }

    private static let slot = keySlot(LargeRequests.tag)
    private static let table: CommandTable = {
        var eval = CommandSpec(
            "eval", -3, .noScript, keys: [.counted(at: 2, .readWrite)], .scripting)
        eval.script = .source
        eval.inTransaction = .inUnit
        let containers = CommandTable.standard.all.filter { !$0.id.isExecutedByKeyspace }
        return CommandTable(serverCommands: containers + [eval])
    }()

    let keyspace: EmbeddedKeyspace<UnguardedPartitions>
    var store: AnyKeyspace { AnyKeyspace(keyspace.partitions) }
    let gate: ServingGate
    let scriptRunner: ScriptRunner
    private(set) var wallMilliseconds = MeasuredNode.startMilliseconds
    private let meter = Meter()
    private let session = ClientSession()
    private let emptyByteCount: Int
    private var clock = Instant.zero
    private var replyByteCount = 0

    init(_ random: inout SplitMix64) {
        let partitions = UnguardedPartitions(
            partitionCount: 2, seed: HashSeed(low: random.next(), high: random.next()))
        let keyspace = EmbeddedKeyspace(partitions)
        let serving = ServingState(view: Self.view)
        serving.publishLease(until: Instant(nanoseconds: .max), orWaitUntil: .zero)
        serving.scripts.settings.limitMilliseconds = .init(Self.slowCommandLimit)
        if random.chance(25) {
            serving.effects.admit(DiskAdmission(requestByteLimit: 3 << 20, admitsDeletions: true))
        }
        var gate = ServingGate(serving)
        gate.refresh(serving, clock: { .zero }, follow: { keyspace.follow($0, at: $1) })
        keyspace.limitMemory(to: Self.memoryLimit)
        keyspace.setSink(meter)
        self.keyspace = keyspace
        self.gate = gate
        emptyByteCount = keyspace.bytesUsed()
        scriptRunner = ScriptRunner(serving, partitions, seed: random.next())
        scriptRunner.effectByteLimit = Self.byteLimit
    }

    /// A cluster of one node that has all slots.
    private static var view: ClusterView {
        let id = NodeID(high: 1, middle: 0, low: 0)
        var state = ClusterState(id: ClusterID(high: 1, middle: 0, low: 0))
        _ = state.apply(.form(founder: id, address: .none), at: 1)
        let assignment = SlotAssignment(shard: state.nodes[id]!.shard, slots: .all)
        _ = state.apply(.assignSlots([assignment]), at: 2)
        let raft = RaftView(
            selfID: RaftID(1), role: .leader, term: Term(1), leader: RaftID(1), commit: LogIndex(2),
            applied: LogIndex(2), lastIndex: LogIndex(2), snapshotIndex: .zero, isJoint: false,
            members: [], quorumDeadline: nil)
        return ClusterView(
            selfID: id, selfAddress: .none, boot: 1, state: state, members: OrderedTable(),
            raft: raft, gossip: GossipCounters(), localHealthScore: 0)
    }

    // MARK: Requests

    /// - Returns: The beginning of the last reply.
    @discardableResult
    func send(_ requests: [Request]) -> String {
        var reply = ReplyWriter()
        reply.byteLimit = Self.byteLimit
        for request in requests {
            reply.removeAll()
            withCommandFrame(request) { execute($0, named: request.name, into: &reply) }
            replyByteCount = max(replyByteCount, reply.count)
            if reply.hasOverflowed { reply.replaceOverflow(since: 0, isOfWrite: true) }
        }
        return String(decoding: reply.bytes.prefix(200), as: UTF8.self)
    }

    private func execute(_ frame: CommandFrame, named name: String, into reply: inout ReplyWriter) {
        if name == "multi" { return session.begin(into: &reply) }
        if name == "exec" {
            var slowCount = 0
            let isOverdue = {
                slowCount += 1
                return slowCount > Self.slowCommandLimit
            }
            return session.execute(self, isOverdue: isOverdue, into: &reply)
        }
        guard let id = commands.resolve(frame, into: &reply) else { return }
        guard session.transaction == nil else {
            return session.queue(id, frame, byteLimit: 64 << 20, self, into: &reply)
        }
        guard id.isExecutedByKeyspace else { return executeOther(id, frame, into: &reply) }
        // A connection sends a request with keys of another slot elsewhere.
        let routing = commands.routing(of: frame, for: id, in: nil)
        guard routing == .anywhere || routing == .slot(Self.slot) else { return }
        let call = KeyspaceCall(
            id, frame, slot: Self.slot, now: wallMilliseconds,
            diskByteLimit: gate.diskByteLimit(for: id))
        keyspace.execute(call, into: &reply)
    }

    // MARK: Measuring

    var keyByteCount: Int { keyspace.bytesUsed() - emptyByteCount }
    var digest: SlotDigest { keyspace.digest(of: Self.slot).digest }

    func measure(_ work: () -> Void) -> Cost {
        replyByteCount = 0
        let offset = meter.offset
        let used = keyByteCount
        let start = threadNanoseconds()
        work()
        return Cost(
            effects: Int(meter.offset - offset), reply: replyByteCount, memory: keyByteCount - used,
            nanoseconds: threadNanoseconds() - start)
    }

    /// The memory of the keys that the commands name; of all keys if one of them names none.
    func byteCount(namedBy commands: [Request]) -> Int {
        let keys = commands.map { $0.filter { $0.starts(with: LargeRequests.tag.utf8) } }
        guard !keys.contains(where: \.isEmpty) else { return keyByteCount }
        return Set(keys.joined()).reduce(0) { sum, key in
            let reply = send([Request(words: "MEMORY", "USAGE") + [key]])
            return sum + max(0, Int(reply.dropFirst().dropLast()) ?? 0)
        }
    }

    /// Copies the keys into an empty store, in the parts that a replica gets.
    func copy() throws(Flaw) -> (byteCount: Int, digest: SlotDigest) {
        let target = EmbeddedKeyspace(
            UnguardedPartitions(partitionCount: 1, seed: HashSeed(low: 1, high: 2)))
        var reader = EffectReader()
        var cursor = SlotCursor()
        var byteCount = 0
        // The caller's bar is lower, so a copy that would never end fails there.
        while !cursor.isAtEnd, byteCount <= 2 * keyspace.copyByteCount {
            var part: [UInt8] = []
            _ = keyspace.copyKeys(of: Self.slot, from: &cursor, byteLimit: 16 << 10, into: &part)
            byteCount += part.count
            do {
                _ = try part.withUnsafeBytes { try reader.apply($0, to: target) }
            } catch {
                throw Flaw("the copy is not taken: \(error)")
            }
        }
        return (byteCount, target.digest(of: Self.slot).digest)
    }

    /// Lets the time pass, with a cycle of active expiry in each millisecond.
    func expire(for milliseconds: Int) {
        for _ in 0...milliseconds {
            wallMilliseconds += 1
            _ = keyspace.expireSome(now: wallMilliseconds, limit: 64)
        }
    }

    // MARK: The I/O thread

    var commands: CommandTable { Self.table }
    var readsCopies: Bool { false }
    var asking: Asking? { nil }
    var userName: String { "default" }
    var pausesWrites: Bool { false }

    func executeOther(_ id: CommandID, _ frame: CommandFrame, into reply: inout ReplyWriter) {
        guard commands[id].script != nil else { return reply.error("ERR not on keys") }
        scriptRunner.execute(id, frame, self, into: &reply)
    }

    func executeScripted(
        _: CommandID, _: CommandFrame, holdsKeys _: Bool, into reply: inout ReplyWriter
    ) {
        reply.error("ERR not on keys")
    }

    func changeSlots(_: Transaction, into _: inout ReplyWriter) {
        preconditionFailure("the grammar changes no slots")
    }

    func readClock() -> Instant {
        clock = clock.advanced(by: .milliseconds(1))
        return clock
    }

    // The node has no peers, users or statistics.
    func wait(for _: RequestWait) {}
    func dependOnKeys() {}
    func acknowledgeWrite() {}
    func repeatError() {}
    func permits(_: CommandID, _: CommandFrame) -> Bool { true }
    func refusal(ofScripted _: CommandID, _: CommandFrame) -> String? { nil }
    func willRun(_: CommandID, _: CommandFrame) {}
    func willCall() {}
    func didCall(_: CommandID, _: CommandFrame, reply _: UnsafeRawBufferPointer) {}
    func didReject(_: CommandID?, reply _: UnsafeRawBufferPointer) {}
    func log(_: ScriptLogLevel, _: UnsafeRawBufferPointer) {}
    func attend(during _: SlowScript, at _: Instant) {}
    func receiverCount(_: CommandID, _: CommandFrame) -> Int { 0 }
    func publish(_: CommandID, _: CommandFrame) {}
}
