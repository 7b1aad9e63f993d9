import EmberCluster
import HostSystem
import Keyspace
import Logging
import NIOCore
import NodeDriver
import ShardReplication
import SlotMigration
import WireCodec

/// The data side's event loop around a ``SlotMover``: gives it connections, time and the log's
/// decisions.
///
/// Confined to its event loop, which is also that of the replication.
final class MigrationCore<Partitions: PartitionAccess & Sendable>: DataConnectionOwner {
    private static var tickInterval: TimeAmount { .milliseconds(100) }
    /// Long enough for NIO to look at the sockets first.
    private static var turnPause: TimeAmount { .microseconds(100) }

    private let loop: any EventLoop
    private let mover: SlotMover<Partitions, GuardedBacklog>
    private let member: ShardMember<Partitions, GuardedBacklog>
    /// Nil when the keys are in memory only.
    private let keeper: (any StoreKeeper)?
    private let log: Logger
    private let plan: DataStreamPlanner
    private let propose: (ClusterCommand) -> Void
    private let claim: (SlotSet) -> Void
    private let publish: (MigrationFigures) -> Void
    private let connections = LinkConnections()
    private var timer: RepeatedTask?
    private var isSettling = false
    private var isSettleDue = false
    /// The disk has the stream up to here.
    private var flushedOffset: UInt64 = 0
    private var isFlushing = false
    private var toldFailure: LinkEnd?
    private var toldFigures = MigrationFigures()

    init(
        _ member: ShardMember<Partitions, GuardedBacklog>, on loop: any EventLoop,
        keeper: (any StoreKeeper)?, log: Logger, plan: @escaping DataStreamPlanner,
        propose: @escaping (ClusterCommand) -> Void, claim: @escaping (SlotSet) -> Void,
        publish: @escaping (MigrationFigures) -> Void
    ) {
        self.member = member
        mover = SlotMover(member.replicator.store, node: member.replicator.node)
        self.loop = loop
        self.keeper = keeper
        self.log = log
        self.plan = plan
        self.propose = propose
        self.claim = claim
        self.publish = publish
    }

    func stop() {
        timer?.cancel()
        timer = nil
        connections.closeAll()
    }

    private var now: Instant { NodeClock.now() }

    // MARK: Inputs

    func follow(_ duty: MigrationDuty?) {
        // Another stream has other offsets.
        if duty?.since != mover.duty?.since { flushedOffset = 0 }
        mover.follow(duty, at: now)
        settle()
    }

    /// No thread executes commands in slots that were paused up to this revision.
    func calmed(through revision: Revision) {
        mover.calmed(through: revision, at: now)
        settle()
    }

    func proposalEnded(_ command: ClusterCommand, isDecided: Bool) {
        mover.proposalEnded(command, isDecided: isDecided, at: now)
        settle()
    }

    func accept(_ stream: InboundDataStream) {
        let link = mover.accept(at: now)
        connections[link] = DataConnection.accept(stream, as: link, for: self, on: loop)
        if !stream.begun.isEmpty { mover.receive(stream.begun, on: link, at: now) }
        settle()
    }

    func received(_ bytes: [UInt8], on link: LinkID) {
        mover.receive(bytes, on: link, at: now)
        settle()
    }

    /// The kernel may take everything while it is being written. Other links then have their turn
    /// before this one goes on.
    func isWritable(_ link: LinkID) {
        guard isSettling else { return settle() }
        guard !isSettleDue else { return }
        isSettleDue = true
        let bound = NIOLoopBound(self, eventLoop: loop)
        loop.scheduleTask(in: Self.turnPause) {
            bound.value.isSettleDue = false
            bound.value.settle()
        }
    }

    func closed(_ link: LinkID, _ reason: String) {
        connections[link] = nil
        mover.closed(link, reason, at: now)
        settle()
    }

    /// There are effects that a link waits for, or replicas have acknowledged more.
    func wake() { if mover.isBusy { settle() } }

    func answer(to question: PrimaryQuestion, about slots: SlotSet) -> PrimaryAnswer {
        mover.answer(to: question, about: slots)
    }

    /// Whether keys are on their way, so that another node waits for the next bytes.
    var isMoving: Bool { mover.isMoving }

    /// Whether slots are about to change hands. Replicas should acknowledge at once then.
    var awaitsReplicas: Bool { mover.awaitedOffset != nil }

    // MARK: Outputs

    private func settle() {
        loop.assertInEventLoop()
        guard !isSettling else { return }
        isSettling = true
        var effects: [MoverEffect] = []
        repeat {
            secure()
            for link in connections.links {
                connections.write(to: link) { output, limit in
                    mover.write(link, into: &output, limit: limit, at: now)
                }
            }
            effects = mover.takeEffects()
            for effect in effects { carryOut(effect) }
        } while !effects.isEmpty
        isSettling = false
        runTimer()
        tellFailure()
        let figures = MigrationFigures(mover.totals, backlogByteCount: mover.backlogByteCount)
        if figures != toldFigures {
            toldFigures = figures
            publish(figures)
        }
    }

    private func carryOut(_ effect: MoverEffect) {
        switch effect {
        case .connect(let link, let node):
            let bound = NIOLoopBound(self, eventLoop: loop)
            plan(node, .migration) { stream in
                bound.eventLoop.execute { bound.value.connect(link, stream) }
            }
        case .close(let link, let farewell): connections.close(link, farewell: farewell)
        case .claim(let slots): claim(slots)
        case .propose(let command): propose(command)
        case .fail(let job, let error):
            propose(.endJob(job, .failed(error), at: NodeClock.wallMilliseconds()))
        }
    }

    private func connect(_ link: LinkID, _ stream: OutboundDataStream?) {
        guard mover.sender?.id == link else { return }
        guard let stream else { return closed(link, "the target's address is not known") }
        precondition(connections[link] == nil, "link \(link) has a connection")
        connections[link] = DataConnection.open(stream, as: link, for: self, on: loop)
    }

    private func runTimer() {
        guard mover.isBusy != (timer != nil) else { return }
        timer?.cancel()
        timer = nil
        guard mover.isBusy else { return }
        let bound = NIOLoopBound(self, eventLoop: loop)
        timer = loop.scheduleRepeatedTask(
            initialDelay: Self.tickInterval, delay: Self.tickInterval
        ) { _ in
            bound.value.mover.tick(at: bound.value.now)
            bound.value.settle()
        }
    }

    private func tellFailure() {
        guard mover.lastFailure != toldFailure else { return }
        toldFailure = mover.lastFailure
        guard let failure = mover.lastFailure else { return }
        log.notice(
            "a migration has been interrupted, and goes on by itself",
            metadata: ["reason": "\(failure)"])
    }

    // MARK: Safety

    /// The log gives this shard the slots when others could take over with their keys, and the disk
    /// has them.
    private func secure() {
        guard let offset = mover.awaitedOffset else { return }
        if let keeper, flushedOffset < offset { flush(keeper) }
        mover.secured(
            replicated: member.securedOffset, flushed: keeper == nil ? .max : flushedOffset, at: now
        )
    }

    private func flush(_ keeper: any StoreKeeper) {
        guard !isFlushing else { return }
        isFlushing = true
        let bound = NIOLoopBound(self, eventLoop: loop)
        keeper.flushSoon { [loop] offset in
            loop.execute {
                bound.value.isFlushing = false
                bound.value.flushedOffset = max(bound.value.flushedOffset, offset ?? 0)
                // A full disk is tried again with the next tick.
                if offset != nil { bound.value.settle() }
            }
        }
    }
}
