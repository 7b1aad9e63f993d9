// The control plane of a real node. It opens the directory, binds the bus, and drives the engine on
// its own thread. The executable starts RESP and HTTP, with a `ClusterService` on top of this.

package import BusSecurity
package import ClusterEngine
package import ClusterService
import DataPath
import DurableLog
package import EmberCluster
import Glibc
package import HostSystem
package import Logging
import NIOCore
import NIOPosix
import NodeDriver
import GossipProtocol
import RaftConsensus
import Synchronization
import WireCodec

/// Where a node listens, and the address that it announces.
package struct NodeListening: Sendable {
    /// Bind address of the bus.
    package var host: String
    /// 0 takes any free port.
    package var busPort: Int
    /// The host and ports that others use. Behind a port mapping they are not the bound ones.
    package var announcedHost: String
    package var announcedRESPPort: UInt16
    package var announcedHTTPPort: UInt16
    /// Nil for the port in use.
    package var announcedBusPort: UInt16?
    /// Maximum number of streams that others may have open.
    package var busStreamLimit = Int.max

    package init(
        host: String, busPort: Int, announcedHost: String, announcedRESPPort: UInt16,
        announcedHTTPPort: UInt16, announcedBusPort: UInt16? = nil
    ) {
        self.host = host
        self.busPort = busPort
        self.announcedHost = announcedHost
        self.announcedRESPPort = announcedRESPPort
        self.announcedHTTPPort = announcedHTTPPort
        self.announcedBusPort = announcedBusPort
    }

    func announced(busPort: Int) -> NodeAddress {
        NodeAddress(
            host: announcedHost, respPort: announcedRESPPort, httpPort: announcedHTTPPort,
            busPort: announcedBusPort ?? UInt16(busPort))
    }
}

/// A node starts in two steps, because the addresses of all listeners must be known before the
/// engine can announce them: ``open(_:log:)`` recovers the node, and `start` runs it.
package final class NodeRuntime: ControlPlane {
    package let directory: DataDirectory
    /// The latest view and lease. Any thread may read it, also before the start.
    package let published: PublishedState
    package let busCounters = BusCounters()
    package let diskMetrics = DiskMetrics()
    package let nodeID: NodeID
    /// The cluster that the data directory named at the start. A join changes the node's cluster.
    package var clusterAtStart: ClusterID { stored.identity.cluster }
    private let stored: StoredIdentity
    private let recovered: RecoveredLog<ClusterCommand>
    private let nodeLog: NodeLog
    private let closedMark: ClosedMark
    private let log: Logger
    private let group: MultiThreadedEventLoopGroup
    private let loop: any EventLoop
    private let messages: MessageLoop
    private let running = Mutex<Running?>(nil)

    private struct Running: Sendable {
        let control: NIOLoopBound<ControlLoop>
        let writer: LogWriter
    }

    private init(
        directory: DataDirectory, stored: StoredIdentity,
        opened: (log: NodeLog, recovered: RecoveredLog<ClusterCommand>), log: Logger
    ) {
        self.directory = directory
        self.stored = stored
        self.log = log
        (nodeLog, recovered) = opened
        nodeID = stored.identity.node
        group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        loop = group.next()
        published = PublishedState(view: .starting(stored.identity, boot: stored.boot))
        messages = MessageLoop(published.serving.messages, log: log)
        closedMark = ClosedMark(in: directory.path, for: published.access, log: log)
    }

    /// Recovers the node from its directory.
    ///
    /// - Parameter highest: The highest feature level that this version knows.
    /// - Throws: `LogError`, which names file and offset and says what to do.
    package static func open(
        _ directory: DataDirectory, knowing highest: FeatureLevel = .highest, log: Logger
    ) throws -> NodeRuntime {
        let (stored, opened) = try recover(directory, knowing: highest)
        do {
            _ = try opened.recovered.snapshot.map { try ClusterState(wireBytes: $0.bytes) }
        } catch {
            throw LogError.unknownFormat(file: "the Raft snapshot", why: "\(error)")
        }
        for repair in opened.recovered.repairs {
            log.notice("Raft log repaired after a crash", metadata: ["repair": "\(repair)"])
        }
        return NodeRuntime(directory: directory, stored: stored, opened: opened, log: log)
    }

    private static func recover(
        _ directory: DataDirectory, knowing highest: FeatureLevel
    ) throws -> (StoredIdentity, (log: NodeLog, recovered: RecoveredLog<ClusterCommand>)) {
        do throws(LogError) {
            let stored = try directory.start(knowing: highest)
            return (stored, try directory.openLog(generation: stored.identity.generation))
        } catch {
            guard case .diskFull(let cause) = error else { throw error }
            throw DataDirectoryError(
                "the volume of \(directory.path) is full (\(cause)); free at least 1 MiB there, "
                    + "and start the node again")
        }
    }

    /// Binds the bus and starts the control thread.
    ///
    /// - Parameters:
    ///   - protection: Nil when the cluster has no secret.
    ///   - data: Follows the shard's primary, or leads its replicas.
    ///   - witness: Notifies the others if this process dies; nil: they detect that by timeouts.
    ///   - mustEnd: Called when another process has this node's identity, or when this version does
    ///     not know the cluster's feature level. This process serves nothing any more. The default,
    ///     `EX_CONFIG`, shows a supervisor that a restart does not help.
    /// - Returns: Where others reach this node, with the bus port in use.
    /// - Throws: A bind error.
    package func start(
        listening: NodeListening, settings: EngineSettings = EngineSettings(),
        protection: BusProtection? = nil, data: any DataSide, witness: Witness? = nil,
        mustEnd: @escaping @Sendable () -> Void = { _exit(EX_CONFIG) }
    ) async throws -> NodeAddress {
        let loop = loop
        let published = published
        let log = log
        let counters = busCounters
        published.access.setImportPasswords(protection?.ring.importPasswords ?? [])
        let stored = stored
        let recovered = recovered
        let place = directory.place
        let messages = messages
        let started = try await loop.submit { () -> EventLoopFuture<Started> in
            let bus = NIOLoopBound(
                Bus(
                    loop: loop, protection: protection, counters: counters, published: published,
                    log: log),
                eventLoop: loop)
            bus.value.streamLimit = listening.busStreamLimit
            let relay = NIOLoopBound(
                BusRelay(identity: stored.identity, level: settings.highestLevel.number),
                eventLoop: loop)
            return bus.value.bind(
                host: listening.host, port: listening.busPort, receiver: relay.value
            ).flatMapThrowing {
                let address = listening.announced(busPort: bus.value.port)
                var own = settings
                own.acceptsClearMessages = protection?.phase != .required
                let engine = try Self.makeEngine(
                    stored, recovered, at: place, address: address, settings: own)
                guard protection?.phase == .required || !engine.knowsCredentials else {
                    throw Self.missingSecret
                }
                let control = ControlLoop(
                    loop: loop, bus: bus.value, engine: engine, published: published,
                    counters: counters, log: log, data: data, messages: messages,
                    witness: witness, mustEnd: mustEnd)
                relay.value.target = control
                return Started(
                    control: NIOLoopBound(control, eventLoop: loop), address: address)
            }
        }.flatMap { $0 }.get()
        let control = DataControl(
            plan: { [loop] node, kind, answer in
                loop.execute { answer(started.control.value.planDataStream(kind, to: node)) }
            },
            propose: { [loop] command, ended in
                loop.execute { started.control.value.propose(command, then: ended) }
            },
            report: { [loop] report in loop.execute { started.control.value.received(report) } })
        data.start(as: stored.identity.node, boot: stored.boot, control: control)
        messages.start(plan: control.plan)
        run(started.control)
        // The start of the control loop queues its first turn, which publishes the view. The first
        // task here follows that start, and the second one follows the turn.
        try await loop.submit {}.flatMap { loop.submit {} }.get()
        log.info(
            "node started",
            metadata: [
                "node_id": "\(stored.identity.node)", "cluster_id": "\(stored.identity.cluster)",
                "boot_epoch": "\(stored.boot)", "address": "\(started.address)",
            ])
        return started.address
    }

    private static let missingSecret = DataDirectoryError(
        """
        this node's cluster has users, so the cluster bus must be encrypted; start the node \
        with --cluster-secret-file and --cluster-secret-phase required
        """)

    private struct Started: Sendable {
        let control: NIOLoopBound<ControlLoop>
        let address: NodeAddress
    }

    private func run(_ control: NIOLoopBound<ControlLoop>) {
        let loop = loop
        let log = log
        let published = published
        let path = directory.path
        published.report(LogWriter.Room.enough.condition(nil, at: path))
        let writer = LogWriter(
            directory: directory, log: nodeLog, generation: stored.identity.generation,
            fail: { message in
                log.critical("\(message)")
                // Nothing that waits for this write may ever be acknowledged.
                _exit(EX_SOFTWARE)
            },
            metrics: diskMetrics,
            changed: { room, space in
                room.report(of: space, at: path, to: log)
                published.report(room.condition(space, at: path))
                loop.execute { control.value.storage(isFull: !room.takesChanges) }
            },
            done: { tasks in loop.execute { control.value.finished(tasks) } })
        running.withLock { $0 = Running(control: control, writer: writer) }
        loop.execute { control.value.start(writer: writer) }
    }

    private static func makeEngine(
        _ stored: StoredIdentity, _ recovered: RecoveredLog<ClusterCommand>,
        at place: BootPlace, address: NodeAddress, settings: EngineSettings
    ) throws -> ClusterEngine {
        var generator = SystemRandomNumberGenerator()
        return try ClusterEngine(
            stored, at: place, address: address,
            recovered: recovered.state(of: stored.identity), hasForgotten: recovered.isLost,
            isForced: recovered.isForced, snapshotBytes: recovered.snapshot?.bytes,
            settings: settings, seed: generator.next(),
            now: NodeClock.now(), wallClock: NodeClock.wallMilliseconds())
    }

    /// Uses the cluster's new secrets at once. All streams restart.
    package func replaceRing(_ ring: KeyRing) {
        published.access.setImportPasswords(ring.importPasswords)
        guard let control = running.withLock({ $0?.control }) else { return }
        loop.execute { control.value.replaceRing(ring) }
    }

    /// - Returns: The new name of the directory with the keys; nil when there is none.
    package func putKeysAside() throws -> String? {
        try directory.putKeysAside(before: stored.boot)
    }

    // MARK: ControlPlane

    package func call(
        _ call: EngineCall, in cluster: ClusterID?
    ) async throws(ClusterError) -> EngineAnswer {
        guard let control = running.withLock({ $0?.control }) else {
            throw .notReady("the node is starting or stopping")
        }
        let loop = loop
        let result: Result<EngineAnswer, ClusterError> = await withCheckedContinuation {
            continuation in
            loop.execute {
                control.value.call(call, in: cluster) { continuation.resume(returning: $0) }
            }
        }
        return try result.get()
    }

    package func now() -> Instant { NodeClock.now() }

    package func sleep(upTo duration: Duration) async {
        try? await Ticker.shared.sleep(upTo: duration)
    }

    package func wallMilliseconds() -> Int64 { NodeClock.wallMilliseconds() }

    package func randomNumber() -> UInt64 { .random(in: 0 ... .max) }

    // MARK: Stopping

    /// Notifies the other nodes, finishes what is queued for the disk, and closes everything.
    package func stop() async {
        guard let running = running.withLock({ $0.take() }) else { return }
        let control = running.control
        let loop = loop
        await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
            loop.execute {
                var waiting: CheckedContinuation<Void, Never>? = continuation
                let finish = {
                    waiting?.resume()
                    waiting = nil
                }
                control.value.leave(then: finish)
                let bound = NIOLoopBound(finish, eventLoop: loop)
                loop.scheduleTask(in: .milliseconds(1_500)) { bound.value() }
            }
        }
        await messages.stop()
        try? await loop.submit { control.value.stop() }.get()
        running.writer.stop()
        closedMark.save()
        directory.release()
        try? await group.shutdownGracefully()
    }
}

/// Stands in for the control loop until the bus knows its port.
private final class BusRelay: BusReceiver {
    private let identity: NodeIdentity
    let level: Int
    var target: ControlLoop?

    init(identity: NodeIdentity, level: Int) {
        self.identity = identity
        self.level = level
    }

    var cluster: ClusterID { target?.cluster ?? identity.cluster }
    func greeted(by peer: PeerIdentity) { target?.greeted(by: peer) }
    func received(_ packet: GossipPacket) { target?.received(packet) }
    func received(_ message: BusMessage, from peer: PeerIdentity) {
        target?.received(message, from: peer)
    }
    func opened(_ stream: InboundDataStream) {
        if let target { target.opened(stream) } else { closeSocket(stream.socket) }
    }
    func refused(_ error: any Error, from address: String) {
        target?.refused(error, from: address)
    }
    func skipped(_ error: WireError, from address: String) {
        target?.skipped(error, from: address)
    }
}

extension ClusterView {
    /// Before the engine runs: only this node's identity is known.
    static func starting(
        _ identity: NodeIdentity, boot: Boot
    ) -> ClusterView {
        ClusterView(
            selfID: identity.node,
            selfAddress: NodeAddress(host: "", respPort: 0, httpPort: 0, busPort: 0),
            boot: boot, state: ClusterState(id: identity.cluster),
            members: OrderedTable(),
            raft: RaftView(
                selfID: identity.raftID, role: .learner, term: .zero, leader: nil, commit: .zero,
                applied: .zero, lastIndex: .zero, snapshotIndex: .zero, isJoint: false,
                members: []),
            gossip: GossipCounters(), localHealthScore: 0)
    }
}
