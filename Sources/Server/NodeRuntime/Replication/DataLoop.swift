import ClusterService
import DataPath
import EmberCluster
import HostSystem
import Keyspace
import Logging
import NIOCore
import NodeDriver
import ShardReplication
import SlotMigration
import WireCodec

/// The data thread: the ports of a ``DataDriver``, made of sockets and an event loop.
///
/// Confined to `loop`: every method runs there.
final class DataLoop<Partitions: PartitionAccess & Sendable> {
    /// The receivers of what the data thread publishes. They may be called on any thread.
    struct Outputs {
        let control: DataControl
        /// Nil if the node serves no clients.
        let serving: ServingState?
        /// Keeps the links to replicas open when this process dies.
        let witness: Witness?
        let status: (ReplicationStatus?) -> Void
        let migrations: (MigrationMetrics) -> Void
        /// Puts a task into the queue of this thread.
        let enqueue: @Sendable (DataTask) -> Void
    }

    /// Set by `init`, which has to pass `self`.
    private(set) var driver: DataDriver<Partitions, GuardedBacklog>!
    let disk: (any KeyDiskPort)?
    private let loop: any EventLoop
    private let outputs: Outputs
    private let log: Logger
    private var connections: [DataLink: DataConnection<DataLink>] = [:]
    private var processor = ProcessorYield()
    private let pauses: PollPauses
    private var timer: NIOScheduledCallback?
    private var migrations: (totals: MigrationTotals, backlog: UInt64)?

    /// - Parameter keyDisk: Nil when the keys are in memory only.
    init(
        _ replicator: Replicator<Partitions, GuardedBacklog>, effects: EffectProgress,
        keyDisk: (any KeyDisk)?, on loop: any EventLoop, outputs: Outputs, log: Logger
    ) {
        disk = keyDisk
        self.loop = loop
        self.outputs = outputs
        self.log = log
        pauses = PollPauses(on: loop) { outputs.serving?.takeLockWait() ?? .zero }
        driver = DataDriver(replicator, effects: effects, ports: self)
    }

    func handle(_ task: DataTask) {
        guard case .disk(.rewriteMayContinue) = task else {
            return driver.handle(task, at: NodeClock.now())
        }
        pauses.run { self.driver.handle(task, at: NodeClock.now()) }
    }

    func stop() {
        driver.stop(at: NodeClock.now())
        timer?.cancel()
        for connection in connections.values { connection.close() }
        connections = [:]
        entrustSockets()
    }

    private func entrustSockets() {
        guard outputs.witness?.hold(connections.values.compactMap(\.lentSocket)) == false else {
            return
        }
        log.warning(
            """
            the witness process (crash watchdog) cannot keep all replica connections open after a \
            crash; if this node crashes, its latest writes may not reach the replicas
            """)
    }

    @discardableResult
    private func remove(_ link: DataLink) -> DataConnection<DataLink>? {
        let connection = connections.removeValue(forKey: link)
        if connection?.lentSocket != nil { entrustSockets() }
        return connection
    }

    func accept(_ stream: InboundDataStream) {
        let kind = DataLink.Kind.allCases.first { $0.frameKind == stream.kind } ?? .replication
        guard let link = driver.accept(kind, at: NodeClock.now()) else {
            return closeSocket(stream.socket)
        }
        connections[link] = DataConnection.accept(stream, as: link, for: self, on: loop)
        // The connection may have been writable before it was known here.
        received(stream.begun, on: link)
    }

    private func open(_ link: DataLink, _ stream: OutboundDataStream?) {
        guard driver.wants(link) else { return }
        guard let stream else { return closed(link, "the node's address is not known") }
        precondition(connections[link] == nil, "\(link) has a connection")
        connections[link] = DataConnection.open(stream, as: link, for: self, on: loop)
    }
}

extension DataLoop: DataConnectionOwner {
    func received(_ bytes: [UInt8], on link: DataLink) {
        driver.receive(bytes, on: link, at: NodeClock.now())
    }

    func becameWritable(_ link: DataLink) { driver.becameWritable(link, at: NodeClock.now()) }

    func closed(_ link: DataLink, _ reason: String) {
        remove(link)
        driver.closed(link, reason, at: NodeClock.now())
    }
}

extension DataLoop: NIOScheduledCallbackHandler {
    func handleScheduledCallback(eventLoop: some EventLoop) {
        timer = nil
        pauses.run { self.driver.timerFired(at: NodeClock.now()) }
    }
}

extension DataLoop: DataPorts {
    func connect(_ link: DataLink, to node: NodeID) {
        let bound = NIOLoopBound(self, eventLoop: loop)
        outputs.control.plan(node, link.kind.frameKind) { stream in
            bound.eventLoop.execute { bound.value.open(link, stream) }
        }
    }

    func isWritable(_ link: DataLink) -> Bool { connections[link]?.isWritable ?? false }

    func send(_ bytes: [UInt8], on link: DataLink) { connections[link]?.send(bytes) }

    func lend(_ link: DataLink) -> (any LinkOutlet)? {
        let isFirst = connections[link]?.lentSocket == nil
        guard let outlet = connections[link]?.lend() else { return nil }
        if isFirst, connections[link]?.lentSocket != nil { entrustSockets() }
        return outlet
    }

    func takeBack(_ link: DataLink) { connections[link]?.takeBack() }

    func hasInput(_ link: DataLink) -> Bool { connections[link]?.hasInput ?? false }

    func setReading(_ isReading: Bool, on link: DataLink) {
        connections[link]?.isReading = isReading
    }

    func close(_ link: DataLink, farewell: [UInt8]) {
        guard let connection = remove(link) else { return }
        if !farewell.isEmpty, connection.isWritable { connection.send(farewell) }
        connection.close()
    }

    func setTimer(to deadline: Instant) {
        timer?.cancel()
        // The loop polls its sockets only when no task is due. A long step sets a timer that is
        // overdue already, and a chain of those would keep a sender from reading its replica.
        let delay = max(30_000, NodeClock.now().duration(to: deadline).wholeNanoseconds)
        // This fails only when the loop has ended.
        timer = try? loop.assumeIsolated().scheduleCallback(in: .nanoseconds(delay), handler: self)
    }

    var wallMilliseconds: Int64 { NodeClock.wallMilliseconds() }

    func refreshedGate() -> ServingGate? {
        outputs.serving.map { ServingGate($0, at: NodeClock.now()) }
    }

    func beginKeyWork(at now: Instant) -> Bool {
        outputs.serving?.scripts.slow.beginStep(at: now) ?? true
    }

    func endKeyWork() { outputs.serving?.scripts.slow.endStep() }

    func giveWay() { processor.giveWay() }

    func propose(_ command: ClusterCommand) {
        outputs.control.propose(command) { [enqueue = outputs.enqueue] isDecided in
            enqueue(.proposalEnded(command, isDecided: isDecided))
        }
    }

    func claim(_ slots: SlotSet) { outputs.serving?.claim(slots) }

    func report(_ report: DataReport) { outputs.control.report(report) }

    func note(_ event: DataEvent) {
        switch event {
        case .statusChanged: outputs.status(driver.member.status(at: NodeClock.now()))
        case .replicationEnded(let link):
            log.notice(
                "replication link ended",
                metadata: ["peer": "\(link.node?.short ?? "unknown")", "reason": "\(link.end)"])
        case .migrationInterrupted(let reason):
            log.notice(
                "a slot migration was interrupted and will resume automatically",
                metadata: ["reason": "\(reason)"])
        case .stepped:
            let next = (totals: driver.mover.totals, backlog: driver.mover.backlogByteCount)
            if let migrations, migrations == next { return }
            migrations = next
            outputs.migrations(MigrationMetrics(next.totals, backlogByteCount: next.backlog))
        }
    }
}

extension DataLink.Kind {
    fileprivate var frameKind: FrameKind {
        switch self {
        case .replication: .replication
        case .migration: .migration
        case .keys: .keys
        }
    }
}
