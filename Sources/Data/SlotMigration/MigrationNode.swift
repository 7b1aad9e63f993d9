// The public face of this module. `ember-node` joins the mover with threads, replicas and disks.
// This file joins it with a store in memory and nothing else, so that the generic store and the
// replication stream need not be public.

public import EmberCluster
import Keyspace
import RESPCodec
import ShardReplication

/// A primary that keeps its keys in memory, and moves slots to and from other nodes while it serves
/// them.
///
/// The node does no I/O. Its owner passes in every `ClusterState`, the commands of clients, the
/// bytes of its links and the time. After each input the owner carries out ``takeActions()``, and
/// calls ``write(_:into:limit:at:)`` for each open link.
///
/// The node has no replicas, no disk and no lease. It ignores open slots, whose keys move one by
/// one. Use it from one thread at a time.
public final class MigrationNode {
    /// Names a connection to another node: a reliable, ordered stream of bytes. The number is valid
    /// at this node only, and is never used again.
    public typealias Link = UInt64

    /// Something that the owner must do. Carry actions out in the order given.
    public enum Action: Hashable, Sendable {
        /// Open a connection to the node, which must ``MigrationNode/accept(at:)`` it. If that
        /// fails, call ``MigrationNode/closed(_:reason:at:)``.
        case connect(Link, to: NodeID)
        /// Send these last bytes if the connection takes them at once, and close it.
        case close(Link, lastBytes: [UInt8])
        /// Append the command to the cluster's log, and then call
        /// ``MigrationNode/proposalEnded(_:isDecided:at:)``.
        case propose(ClusterCommand)
    }

    /// What has become of a client's command.
    public enum Outcome: Hashable, Sendable {
        /// The reply in RESP2, which may be an error.
        case reply([UInt8])
        /// Nothing was executed, because another node serves the slot: `MOVED` in Redis.
        case moved(HashSlot, to: NodeAddress)
        /// Nothing was executed, because the slot is changing hands or the log has not admitted
        /// this process yet. Try again after the next state or tick.
        case wait
    }

    /// How many bytes of writes a target may lag behind. Beyond that, the copy begins again.
    private static let backlogByteLimit = 64 << 20
    /// The maximum number of keys that one tick expires, and also the maximum that it frees. This
    /// keeps ticks short.
    private static let upkeepKeyLimit = 10_000
    /// Keys of slots that were lost in another way than by a migration are dropped after this time.
    private static let outdatedKeyDelay = Duration.seconds(60)

    private let mover: SlotMover<UnguardedPartitions, UnguardedBacklog>
    private let boot: Boot
    private let wallClock: () -> Int64
    private var state: ClusterState?
    private var stateCount: UInt64 = 0
    /// Slots whose keys have arrived, and whose ownership this node has requested from the Raft
    /// log.
    private var claimed = SlotSet()

    private var keyspace: EmbeddedKeyspace<UnguardedPartitions> { mover.store.keyspace }

    /// Creates a node without keys.
    ///
    /// - Parameters:
    ///   - process: The node serves nothing until `ClusterCommand.admitProcess` has named this
    ///     process. Each start needs a later boot.
    ///   - generator: Seeds the hash tables. Clients must not be able to guess its numbers.
    ///   - wallClock: Returns milliseconds since 1970, for keys that expire.
    public init(
        _ process: NodeProcess, using generator: inout some RandomNumberGenerator,
        wallClock: @escaping () -> Int64
    ) {
        let seed = HashSeed(low: generator.next(), high: generator.next())
        let store = ReplicatedStore(
            keyspace: EmbeddedKeyspace(UnguardedPartitions(partitionCount: 1, seed: seed)),
            log: UnguardedBacklog(byteLimit: Self.backlogByteLimit))
        mover = SlotMover(store, node: process.id)
        boot = process.boot
        self.wallClock = wallClock
    }

    // MARK: The log

    /// Takes the state after an entry of the log. Pass the states of one cluster, in order.
    ///
    /// The node begins to copy slots when the state has a running migration from its shard.
    public func follow(_ state: ClusterState, at now: Instant) {
        self.state = state
        stateCount += 1
        let member = state.nodes[mover.node]
        let assignment = MigrationAssignment(of: mover.node, boot, in: state)
        if let assignment, assignment.since != mover.assignment?.since {
            let history = History(shard: assignment.shard, since: assignment.since, boot: boot)
            mover.store.lead(history, isFollowed: false)
        }
        let incoming = state.pausedSlots.map(\.move).filter { $0.target == member?.shard }
        keyspace.follow(
            OwnedSlots(
                number: stateCount, cluster: state.id, revision: state.revision,
                memberSince: member?.raftID ?? 0, slots: assignment?.slots,
                generations: state.generations, expected: MigrationPlan(incoming).slots),
            at: now)
        mover.follow(assignment, at: now)
        // There is one thread, so no command is running in a slot that this state pauses.
        mover.barrierPassed(through: state.revision, at: now)
    }

    /// Reports the end of an ``Action/propose(_:)``.
    ///
    /// - Parameters:
    ///   - command: The command as it was proposed.
    ///   - isDecided: True if the log has applied or refused it, and ``follow(_:at:)`` has had the
    ///     resulting state. False if its outcome is unknown.
    ///   - now: The present time.
    public func proposalEnded(_ command: ClusterCommand, isDecided: Bool, at now: Instant) {
        mover.proposalEnded(command, isDecided: isDecided, at: now)
    }

    // MARK: Clients

    /// Executes a Redis command on keys, such as `SET`, `GET` or `DBSIZE`.
    ///
    /// Commands about connections, transactions or the server get an error reply. In a cluster with
    /// databases, all keys are in database 0.
    ///
    /// - Parameter arguments: The name of the command, then its arguments. It must not be empty.
    public func execute(_ arguments: [[UInt8]]) -> Outcome {
        var reply = ReplyWriter()
        let database = state?.settings.keyspace.firstDatabase
        let diversion: Outcome? = withCommandFrame(arguments) { frame in
            guard let id = CommandTable.standard.resolve(frame, into: &reply) else { return nil }
            guard id.isExecutedByKeyspace else {
                return .error("ERR only commands that operate on keys are supported")
            }
            var slot = SlotRange.all.start
            switch CommandTable.standard.routing(of: frame, for: id, in: database) {
            case .crossSlot: return .error("CROSSSLOT Keys in request don't hash to the same slot")
            case .anywhere: if id.touchesAllKeys, isHandingOver { return .wait }
            case .slot(let keySlot):
                if let diversion = self.diversion(of: keySlot) { return diversion }
                slot = keySlot
            }
            let call = KeyspaceCall(id, frame, slot: slot, in: database, now: wallClock())
            keyspace.execute(call, into: &reply)
            return nil
        }
        return diversion ?? .reply(Array(reply.bytes))
    }

    /// Why this node does not execute commands in the slot now; nil if it does.
    private func diversion(of slot: HashSlot) -> Outcome? {
        guard let owner = state?.primary(of: slot) else {
            return .error("CLUSTERDOWN Hash slot not served")
        }
        guard owner.id == mover.node else {
            return claimed.contains(slot) ? .wait : .moved(slot, to: owner.address)
        }
        guard let assignment = mover.assignment else { return .wait }
        return assignment.pauses.contains { $0.move.slots.contains(slot) } ? .wait : nil
    }

    private var isHandingOver: Bool {
        mover.assignment?.pauses.isEmpty == false || !mover.takeovers.isEmpty
    }

    // MARK: Links

    /// Call this when another node has opened a connection for ``Action/connect(_:to:)``.
    ///
    /// The node trusts the peer: the owner must authenticate it.
    public func accept(at now: Instant) -> Link { mover.accept(at: now) }

    /// Processes bytes received on a link, which may be split at any point. The node closes a link
    /// that violates the protocol.
    public func receive(_ bytes: some Collection<UInt8>, on link: Link, at now: Instant) {
        mover.receive(bytes, on: link, at: now)
        acknowledgeArrivals(at: now)
    }

    /// Appends the next bytes to send on a link, until `output` has `limit` bytes or somewhat more.
    ///
    /// Call it whenever the connection has room, until it appends nothing. A link that is not
    /// written to for ten seconds is given up by the other side.
    public func write(_ link: Link, into output: inout [UInt8], limit: Int, at now: Instant) {
        mover.write(link, into: &output, limit: limit, at: now)
    }

    /// Reports that a connection has ended, or could not be opened. The source tries again; if that
    /// keeps failing, the reason appears in `Job.blockers`.
    public func closed(_ link: Link, reason: String, at now: Instant) {
        mover.closed(link, reason, at: now)
    }

    /// Confirms arrived keys at once, because this node has no disk or replicas to wait for.
    private func acknowledgeArrivals(at now: Instant) {
        if mover.awaitedOffset != nil { mover.secured(replicated: .max, flushed: .max, at: now) }
    }

    // MARK: Time and results

    /// Retries, sends heartbeats, and frees expired and moved keys. Call it ten times a second or
    /// more often.
    public func tick(at now: Instant) {
        mover.tick(at: now)
        acknowledgeArrivals(at: now)
        _ = keyspace.expireSome(now: wallClock(), limit: Self.upkeepKeyLimit)
        let limit = now.advanced(by: .zero - Self.outdatedKeyDelay)
        _ = keyspace.dropOutdated(since: limit, count: Self.upkeepKeyLimit)
    }

    /// Returns the actions since the last call.
    public func takeActions() -> [Action] {
        mover.takeActions().compactMap { action in
            switch action {
            case .connect(let link, let node): return .connect(link, to: node)
            case .close(let link, let bytes): return .close(link, lastBytes: bytes)
            case .propose(let command): return .propose(command)
            case .fail(let job, let error):
                return .propose(.endJob(job, .failed(error), at: wallClock()))
            case .claim(let slots):
                claimed = slots
                return nil
            }
        }
    }

    /// The progress of each unfinished move from this node, in the order in which it makes them.
    public var progress: [MoveStatus] {
        guard case .moves(let moves) = mover.answer(to: .moves, about: SlotSet()) else { return [] }
        return moves
    }
}

extension MigrationNode.Outcome {
    fileprivate static func error(_ text: String) -> Self { .reply(Array("-\(text)\r\n".utf8)) }
}
