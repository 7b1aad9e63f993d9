package import ClusterService
package import EmberCluster
package import HostSystem
package import Keyspace
package import Logging
import NIOCore
import NIOPosix
package import NodeDriver
import ShardReplication
package import SlotMigration
import Synchronization
package import WireCodec

/// The data side, as the control side sees it.
package protocol DataSide: Sendable {
    /// The node is running.
    ///
    /// - Parameters:
    ///   - plan: Asks the control side what it takes to open a stream to a node.
    ///   - propose: Hands a change in.
    func start(
        as node: NodeID, boot: Boot, plan: @escaping DataStreamPlanner,
        propose: @escaping ChangeProposer)
    /// Called before the threads of clients hear of the duty.
    func follow(_ duty: MemberDuty)
    /// Answers when the keys of a former process are there, and the data side has done all that it
    /// was asked for. Before that no client may be served.
    func whenReady(_ answer: @escaping @Sendable () -> Void)
    func accept(_ stream: InboundDataStream)
    /// Has the data stand still, and answers how far it goes.
    func settle(_ request: SettleRequest, answer: @escaping @Sendable (StreamReport) -> Void)
    /// The data need not stand still any more.
    func resume()
    /// Called before the threads of clients hear of the duty.
    func migrate(_ duty: MigrationDuty?)
    /// No thread executes commands in slots that the log has paused up to this revision.
    func calmed(through revision: Revision)
    /// When the write or flush began that clients wait for; nil if there is none.
    var writingSince: Instant? { get }
    /// See ``DutyDoors/foundKeys``.
    var foundKeys: FoundKeys? { get }
    /// Answers on any thread, unless this node loads or stops.
    func inquire(
        _ question: PrimaryQuestion, of slots: SlotSet,
        answer: @escaping @Sendable (PrimaryAnswer) -> Void)
}

/// Answers with nil while the node's address is not known. May be called, and answers, on any
/// thread.
package typealias DataStreamPlanner =
    @Sendable (NodeID, FrameKind, @escaping @Sendable (OutboundDataStream?) -> Void) -> Void

/// Answers whether the log has decided. If it has, ``DataSide/follow(_:)`` has told the result
/// before. May be called, and answers, on any thread.
package typealias ChangeProposer =
    @Sendable (ClusterCommand, @escaping @Sendable (_ isDecided: Bool) -> Void) -> Void

/// The replication of a node, on a thread of its own.
///
/// Everything but the published status is confined to that thread.
package final class ReplicationService<Partitions: PartitionAccess & Sendable>: DataSide,
    ShardReplicas
{
    let keyspace: EmbeddedKeyspace<Partitions>
    let backlog: GuardedBacklog
    let effects: EffectProgress
    /// The duty as a primary for which replies wait for replicas; nil without one.
    private let holding = Mutex<ReplicationDuty?>(nil)
    let log: Logger
    private let claim: @Sendable (SlotSet) -> Void
    private let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    let loop: any EventLoop
    private let core: NIOLoopBoundBox<ReplicationCore<Partitions>?>
    /// The keys of a former process; nil if the disk was not read.
    let store: NIOLoopBoundBox<ReplicatedStore<Partitions, GuardedBacklog>?>
    /// Nil when the keys are in memory only.
    let keeper = Mutex<(any StoreKeeper)?>(nil)
    /// Whether a primary may wait for this node's disk.
    private let isReplica = Atomic<Bool>(false)
    private let published = Mutex<ReplicationStatus?>(nil)
    private let migrated = Mutex(MigrationFigures())
    private let waitCount = Atomic<UInt64>(0)
    private let found = Mutex<FoundKeys?>(nil)
    /// The keys of a former process are not needed any more.
    let isLoadingEnded = Atomic<Bool>(false)
    /// The control side and clients may still ask for something then.
    private let isStopped = Mutex(false)

    /// - Parameters:
    ///   - backlogByteLimit: Of the stream, kept for replicas that are behind.
    ///   - effects: Where the threads of clients read which replies may leave.
    ///   - witness: Tells the end of the stream if this process dies.
    ///   - claim: Tells the threads of clients which slots this node asks the log for.
    package init(
        _ keyspace: EmbeddedKeyspace<Partitions>, backlogByteLimit: Int,
        effects: EffectProgress = EffectProgress(), witness: Witness? = nil,
        claim: @escaping @Sendable (SlotSet) -> Void = { _ in }, log: Logger
    ) {
        self.claim = claim
        self.effects = effects
        self.keyspace = keyspace
        self.log = log
        backlog = GuardedBacklog(byteLimit: backlogByteLimit, effects: effects, witness: witness)
        loop = group.next()
        core = .makeEmptyBox(eventLoop: loop)
        store = .makeEmptyBox(eventLoop: loop)
    }

    /// The body gets nil before the start and after the stop.
    func onLoop(_ body: @escaping @Sendable (ReplicationCore<Partitions>?) -> Void) {
        let isAccepted = isStopped.withLock { [core] isStopped in
            if !isStopped { loop.execute { body(core.value) } }
            return !isStopped
        }
        if !isAccepted { body(nil) }
    }

    package func stop() async {
        isLoadingEnded.store(true, ordering: .relaxed)
        // The keeper must write what the replication says last.
        await withCheckedContinuation { continuation in
            onLoop { core in
                core?.stop()
                continuation.resume()
            }
        }
        await keeper.withLock { $0 }?.stop()
        isStopped.withLock { $0 = true }
        try? await group.shutdownGracefully()
    }

    // MARK: DataSide

    package func start(
        as node: NodeID, boot: Boot, plan: @escaping DataStreamPlanner,
        propose: @escaping ChangeProposer
    ) {
        backlog.onBytes { [weak self] in self?.onLoop { $0?.bytesCame() } }
        loop.execute { [self] in
            // The loop has read the keys by now, unless it was told to stop.
            guard !isLoadingEnded.load(ordering: .relaxed) else { return }
            let store = store.value ?? ReplicatedStore(keyspace: keyspace, log: backlog)
            let keeper = keeper.withLock { $0 }
            store.disk = keeper
            found.withLock { $0 = FoundKeys(store) }
            core.value = ReplicationCore(
                Replicator(store, node: node, boot: boot), on: loop, keeper: keeper, log: log,
                replies: ReplyRelease(effects),
                plan: plan,
                propose: { [weak self] command in
                    propose(command) { [weak self] isDecided in
                        self?.onLoop { $0?.proposalEnded(command, isDecided: isDecided) }
                    }
                },
                claim: claim,
                publish: { [weak self] status in self?.published.withLock { $0 = status } },
                publishMigrations: { [weak self] figures in
                    self?.migrated.withLock { $0 = figures }
                })
        }
    }

    package func follow(_ duty: MemberDuty) {
        let hold = holdReplies(for: duty)
        if case .replica = duty.replication.role {
            isReplica.store(true, ordering: .relaxed)
        } else {
            isReplica.store(false, ordering: .relaxed)
        }
        onLoop { core in
            if let hold { core?.replies.hold = hold }
            core?.follow(duty)
        }
    }

    /// The disk has more of what this node may acknowledge.
    func hasFlushed() {
        if isReplica.load(ordering: .relaxed) { onLoop { $0?.diskHasMore() } }
    }

    /// Clients of a new primary are served before its replication has heard of the duty.
    private func holdReplies(for duty: MemberDuty) -> EffectProgress.Hold? {
        holding.withLock { last in
            guard case .primary = duty.replication.role, duty.settings.durability == .sync else {
                last = nil
                return nil
            }
            defer { last = duty.replication }
            return last == duty.replication ? nil : effects.holdAll()
        }
    }

    package func whenReady(_ answer: @escaping @Sendable () -> Void) {
        // The loop does everything in the order in which it was asked for.
        loop.execute(answer)
    }

    package func accept(_ stream: InboundDataStream) { onLoop { $0?.accept(stream) } }

    package func migrate(_ duty: MigrationDuty?) { onLoop { $0?.migration.follow(duty) } }

    package func calmed(through revision: Revision) {
        onLoop { $0?.migration.calmed(through: revision) }
    }

    package func settle(
        _ request: SettleRequest, answer: @escaping @Sendable (StreamReport) -> Void
    ) {
        onLoop { core in
            // No answer while this node loads or stops: an empty report would say that it has no
            // data.
            guard let core else { return }
            core.settle(request, then: answer)
        }
    }

    package var foundKeys: FoundKeys? { found.withLock { $0 } }

    package var writingSince: Instant? { keeper.withLock { $0 }?.writingSince }

    package func inquire(
        _ question: PrimaryQuestion, of slots: SlotSet,
        answer: @escaping @Sendable (PrimaryAnswer) -> Void
    ) {
        onLoop { core in
            if let core { answer(core.migration.answer(to: question, about: slots)) }
        }
    }

    package func resume() { onLoop { $0?.resume() } }

    /// Counters of the migrations from this node.
    package var migrationFigures: MigrationFigures { migrated.withLock { $0 } }

    // MARK: ShardReplicas

    /// The links as they were with the last tick, and the stream as it is now.
    package var status: ReplicationStatus? {
        guard var status = published.withLock({ $0 }) else { return nil }
        (status.offset, status.backlogStart, status.backlogByteLimit, status.backlogByteCount) =
            backlog.withBacklog { ($0.end, $0.start, $0.byteLimit, $0.byteCount) }
        return status
    }

    package func wait(for count: Int, until deadline: Instant) async -> Int {
        // The client's commands are executed, so all its writes are below this offset.
        let offset = backlog.offset
        let number = waitCount.wrappingAdd(1, ordering: .relaxed).newValue
        return await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                onLoop { core in
                    guard let core else { return continuation.resume(returning: 0) }
                    core.wait(for: count, at: offset, until: deadline, as: number) {
                        continuation.resume(returning: $0)
                    }
                }
            }
        } onCancel: {
            onLoop { $0?.cancelWait(number) }
        }
    }

    package func compare() async -> ReplicaComparison? {
        await withCheckedContinuation { continuation in
            onLoop { core in
                guard let core else { return continuation.resume(returning: nil) }
                core.compare { continuation.resume(returning: $0) }
            }
        }
    }
}
