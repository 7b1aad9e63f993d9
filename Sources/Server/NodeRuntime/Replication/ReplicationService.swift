package import ClusterEngine
package import ClusterService
package import DataPath
package import EmberCluster
package import HostSystem
package import Keyspace
package import Logging
import NIOCore
import NIOPosix
package import NodeDriver
import ShardReplication
import Synchronization
package import WireCodec

/// The data side, as the control side sees it.
package protocol DataSide: Sendable {
    /// The node is running.
    func start(as node: NodeID, boot: Boot, control: DataControl)
    /// Answers when the keys of a former process are loaded. Before that no client may be served.
    func whenLoaded(_ answer: @escaping @Sendable () -> Void)
    /// Puts a task into the queue of the data thread. A node that stops drops it.
    func send(_ task: DataTask)
    /// Answers on the data thread, or at once if that has stopped.
    func probe(_ answer: @escaping @Sendable () -> Void)
    func accept(_ stream: InboundDataStream)
    /// When the write or flush began that clients wait for; nil if there is none.
    var writingSince: Instant? { get }
    /// Idle if the keys are in memory only.
    var diskActivity: KeyDiskActivity { get }
    /// See ``AssignmentPorts/foundKeys``.
    var foundKeys: FoundKeys? { get }
}

/// The control side, as the data side sees it. Each may be called, and answers, on any thread.
package struct DataControl: Sendable {
    /// Answers with nil while the node's address is not known.
    package typealias Planner =
        @Sendable (NodeID, FrameKind, @escaping @Sendable (OutboundDataStream?) -> Void) -> Void
    /// Answers whether the log has decided. If it has, a task with the result was sent before.
    package typealias Proposer =
        @Sendable (ClusterCommand, @escaping @Sendable (_ isDecided: Bool) -> Void) -> Void

    /// Asks for the address and the first bytes of a stream to a node.
    package var plan: Planner
    /// Proposes an entry of the Raft log.
    package var propose: Proposer
    /// Passes a report of the data thread to the engine.
    package var report: @Sendable (DataReport) -> Void
}

/// The replication of a node, on a thread of its own.
///
/// Everything but the published status is confined to that thread.
package final class ReplicationService<Partitions: PartitionAccess & Sendable>: DataSide,
    ShardReplicas
{
    let keyspace: EmbeddedKeyspace<Partitions>
    let backlog: GuardedBacklog
    let effects: EffectProgress
    let log: Logger
    let serving: ServingState?
    private let witness: Witness?
    private let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    let loop: any EventLoop
    private let dataLoop: NIOLoopBoundBox<DataLoop<Partitions>?>
    /// The keys of a former process; nil if the disk was not read.
    let store: NIOLoopBoundBox<ReplicatedStore<Partitions, GuardedBacklog>?>
    /// Nil when the keys are in memory only.
    let keyDisk = Mutex<(any KeyDisk)?>(nil)
    /// Whether a primary may wait for this node's disk.
    let isReplica = Atomic<Bool>(false)
    private let published = Mutex<ReplicationStatus?>(nil)
    private let migrated = Mutex(MigrationMetrics())
    private let waitCount = Atomic<UInt64>(0)
    private let found = Mutex<FoundKeys?>(nil)
    /// The keys of a former process are not needed any more.
    let isLoadingEnded = Atomic<Bool>(false)
    /// The control side and clients may still send tasks after the stop. The loop must not get
    /// them.
    private let isStopped = Mutex(false)

    /// - Parameters:
    ///   - backlogByteLimit: Bytes of the stream that are kept for replicas that are behind.
    ///   - effects: Where the I/O threads read which replies may leave.
    ///   - witness: Reports the end of the stream if this process dies, and lets the last effects
    ///     reach the replicas.
    ///   - serving: Has the routing and the lease, and takes the slots that this node claims.
    package init(
        _ keyspace: EmbeddedKeyspace<Partitions>, backlogByteLimit: Int,
        effects: EffectProgress = EffectProgress(), witness: Witness? = nil,
        serving: ServingState? = nil, log: Logger
    ) {
        self.serving = serving
        self.witness = witness
        self.effects = effects
        self.keyspace = keyspace
        self.log = log
        backlog = GuardedBacklog(byteLimit: backlogByteLimit, effects: effects, witness: witness)
        loop = group.next()
        dataLoop = .makeEmptyBox(eventLoop: loop)
        store = .makeEmptyBox(eventLoop: loop)
        loop.execute { nameThread("ember-data") }
    }

    /// The body gets nil before the start and after the stop.
    func onLoop(_ body: @escaping @Sendable (DataLoop<Partitions>?) -> Void) {
        let isAccepted = isStopped.withLock { [dataLoop] isStopped in
            if !isStopped { loop.execute { body(dataLoop.value) } }
            return !isStopped
        }
        if !isAccepted { body(nil) }
    }

    /// - Returns: Bytes of effects that a full disk did not take, and that are lost.
    @discardableResult
    package func stop() async -> UInt64 {
        isLoadingEnded.store(true, ordering: .relaxed)
        // The data thread stops first, so that the key disk gets its last writes.
        await withCheckedContinuation { continuation in
            onLoop { dataLoop in
                dataLoop?.stop()
                continuation.resume()
            }
        }
        let lost = await keyDisk.withLock { $0 }?.stop()
        isStopped.withLock { $0 = true }
        try? await group.shutdownGracefully()
        return lost ?? 0
    }

    // MARK: DataSide

    package func start(as node: NodeID, boot: Boot, control: DataControl) {
        let meter = ThreadMeter()
        loop.execute(meter.attach)
        serving?.threads.add("data", reading: meter.read) { [weak self] in self?.probe($0) }
        backlog.onBytes { [weak self] in self?.send(.effectsAppended) }
        loop.execute { [self] in
            // The loop has read the keys by now, unless it was told to stop.
            guard !isLoadingEnded.load(ordering: .relaxed) else { return }
            let store = store.value ?? ReplicatedStore(keyspace: keyspace, log: backlog)
            let keyDisk = keyDisk.withLock { $0 }
            store.disk = keyDisk
            found.withLock { $0 = FoundKeys(store) }
            let outputs = DataLoop<Partitions>.Outputs(
                control: control, serving: serving, witness: witness,
                status: { [weak self] status in self?.published.withLock { $0 = status } },
                migrations: { [weak self] metrics in self?.migrated.withLock { $0 = metrics } },
                enqueue: { [weak self] in self?.send($0) })
            dataLoop.value = DataLoop(
                Replicator(store, node: node, boot: boot), effects: effects, keyDisk: keyDisk,
                on: loop, outputs: outputs, log: log)
        }
    }

    package func whenLoaded(_ answer: @escaping @Sendable () -> Void) {
        // The loop does everything in the order in which it was asked for.
        loop.execute(answer)
    }

    package func send(_ task: DataTask) {
        if case .follow(let assignment, _) = task {
            isReplica.store(!assignment.replication.isPrimary, ordering: .relaxed)
        }
        onLoop { dataLoop in
            if dataLoop == nil, case .archive(let call) = task { call.dismiss() }
            dataLoop?.handle(task)
        }
    }

    /// The stream for the archive. Read it after ``keep(in:_:_:acceptsLoss:)``, or it has no
    /// append-only log.
    package var primaryStream: DriverStream {
        let reader: DriverStream.AppendOnlyLogReader = { [self] history, offset, byteLimit in
            await keyDisk.withLock { $0 }?.readStream(
                of: history, from: offset, byteLimit: byteLimit)
        }
        let hasAppendOnlyLog = effects.isLoading || keyDisk.withLock { $0 != nil }
        return DriverStream(appendOnlyLog: hasAppendOnlyLog ? reader : nil) { [self] in
            send(.archive($0))
        }
    }

    /// A thread that reads the key files again is busy, and not stuck.
    package func probe(_ answer: @escaping @Sendable () -> Void) {
        if effects.isLoading { answer() } else { onLoop { _ in answer() } }
    }

    package func accept(_ stream: InboundDataStream) {
        onLoop { dataLoop in
            guard let dataLoop else { return closeSocket(stream.socket) }
            dataLoop.accept(stream)
        }
    }

    package var foundKeys: FoundKeys? { found.withLock { $0 } }

    package var writingSince: Instant? { keyDisk.withLock { $0 }?.writingSince }

    package var diskActivity: KeyDiskActivity {
        keyDisk.withLock { $0 }?.activity ?? KeyDiskActivity()
    }

    /// Counters of the migrations from this node.
    package var migrationMetrics: MigrationMetrics { migrated.withLock { $0 } }

    // MARK: ShardReplicas

    /// The links as they were with the last tick, and the stream as it is now.
    package var status: ReplicationStatus? {
        guard var status = published.withLock({ $0 }) else { return nil }
        (status.offset, status.backlogStart, status.backlogByteLimit, status.backlogByteCount) =
            backlog.withBacklog { ($0.end, $0.start, $0.byteLimit, $0.byteCount) }
        return status
    }

    package func position() async -> ReplicationPosition? {
        await withCheckedContinuation { continuation in
            onLoop { dataLoop in
                let position = dataLoop?.driver.store.position
                continuation.resume(
                    returning: position.map {
                        ReplicationPosition(historyID: $0.history.replicationID, offset: $0.offset)
                    })
            }
        }
    }

    package func changedKeys(after position: String) -> ChangedKeys? {
        backlog.changedKeys(after: position)
    }

    package func wait(for count: Int, until deadline: Instant) async -> Int {
        await wait(otherwise: 0) { loop, id, offset, answer in
            loop.driver.wait(
                id, for: count, through: offset, until: deadline, at: NodeClock.now(),
                answer: answer)
        }
    }

    package func waitForFlush(
        here: Bool, on count: Int, until deadline: Instant
    ) async -> (here: Bool, replicas: Int) {
        await wait(otherwise: (here: false, replicas: 0)) { loop, id, offset, answer in
            loop.driver.waitForFlush(
                id, here: here, on: count, through: offset, until: deadline, at: NodeClock.now()
            ) { answer((here: $0, replicas: $1)) }
        }
    }

    /// Runs a wait of the driver, which ends early if the task is cancelled.
    ///
    /// - Parameter begin: Gets the id of the wait, and the offset to wait for.
    private func wait<Answer: Sendable>(
        otherwise fallback: Answer,
        _ begin:
            @escaping @Sendable (DataLoop<Partitions>, UInt64, UInt64, @escaping (Answer) -> Void)
            -> Void
    ) async -> Answer {
        // The client's commands are executed, so all its writes are below this offset.
        let offset = backlog.offset
        let id = waitCount.wrappingAdd(1, ordering: .relaxed).newValue
        let cancel: @Sendable () -> Void = { self.onLoop { $0?.driver.cancelWait(id) } }
        return await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                onLoop { dataLoop in
                    guard let dataLoop else { return continuation.resume(returning: fallback) }
                    begin(dataLoop, id, offset) { continuation.resume(returning: $0) }
                }
                // An earlier cancellation has found no wait.
                if Task.isCancelled { cancel() }
            }
        } onCancel: {
            cancel()
        }
    }

    package func transfer(_ transfer: KeyTransfer) async -> KeyTransfer.Outcome {
        await withCheckedContinuation { continuation in
            onLoop { dataLoop in
                guard let dataLoop else { return continuation.resume(returning: .stopped) }
                dataLoop.driver.transfer(transfer, at: NodeClock.now()) {
                    continuation.resume(returning: $0)
                }
            }
        }
    }

    package func compare() async -> ReplicaComparison? {
        await withCheckedContinuation { continuation in
            onLoop { dataLoop in
                guard let dataLoop else { return continuation.resume(returning: nil) }
                dataLoop.driver.compare(at: NodeClock.now()) {
                    continuation.resume(returning: $0.map { ReplicaComparison($0) })
                }
            }
        }
    }
}
