import BusSecurity
import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import GossipProtocol
import HostSystem
import Logging
import NIOCore
import NodeDriver
import WireCodec

/// The control thread: owns the engine, feeds it what happens, and carries out what it decides.
///
/// Confined to `loop`: every method runs there. The data path never waits for it.
final class ControlLoop: BusReceiver {
    private let loop: any EventLoop
    private let bus: Bus
    private let log: Logger
    private var engine: ClusterEngine
    let published: PublishedState
    private var writer: LogWriter?
    private var timer: (task: NIOScheduledCallback, at: Instant)?
    private var answers: [CallID: (Result<EngineAnswer, ClusterError>) -> Void] = [:]
    private var lastCall: UInt64 = 0
    private var leaveFinished: (() -> Void)?
    private var isRunning = false
    private var isTurnScheduled = false
    private var isStorageFull = false
    private var accessGeneration: UInt64 = 0
    private let counters: BusCounters
    private var foreignPeers = (since: Instant.zero, last: Instant.zero, recurrence: Recurrence())
    private var otherVersions = Recurrence()
    private var skips = Recurrence()
    private var secretFailures = Recurrence()
    /// Time of the last failed check of a peer's secret. Nil when all peers are accepted and this
    /// was reported.
    private var secretFailedAt: Instant? = .zero
    /// Called when this process may not go on as its node.
    private let mustEnd: () -> Void
    private let data: any DataSide
    private let messages: MessageLoop
    private let witness: Witness?
    private var isWitnessLost = false
    private var nextHostCheck = Instant.zero
    private let probeAnswers = ProbeAnswers()
    private var dispatcher = AssignmentDispatcher()

    init(
        loop: any EventLoop, bus: Bus, engine: ClusterEngine, published: PublishedState,
        counters: BusCounters, log: Logger, data: any DataSide, messages: MessageLoop,
        witness: Witness?, mustEnd: @escaping () -> Void
    ) {
        self.witness = witness
        self.data = data
        self.messages = messages
        self.mustEnd = mustEnd
        self.loop = loop
        self.bus = bus
        self.engine = engine
        self.counters = counters
        self.log = log
        self.published = published
        bus.unreachable = { [weak self] address, failure in
            self?.input { engine, now in engine.unreachable(address, failure, at: now) }
        }
        bus.complained = { [weak self] error, address in self?.warn(error, about: address.bus) }
    }

    func start(writer: LogWriter) {
        precondition(!isRunning, "the control loop runs already")
        nameThread("ember-control")
        self.writer = writer
        isRunning = true
        // The leader may wait until the I/O threads use a new topology, so that starts a turn.
        let bound = NIOLoopBound(self, eventLoop: loop)
        published.readers.whenCaughtUp { [loop] in
            loop.execute { bound.value.input { _, _ in } }
        }
        engine.beginLoading()
        data.whenLoaded { [loop] in
            loop.execute { bound.value.input { engine, now in engine.endLoading(at: now) } }
        }
        reportWitness()
        tick()
    }

    func stop() {
        isRunning = false
        timer?.task.cancel()
        bus.close()
        witness?.dismiss()
        for answer in answers.values { answer(.failure(.notReady("the node is stopping"))) }
        answers = [:]
        published.close()
    }

    /// Runs once a second, with a tick that wakes the thread anyway.
    private func checkHost(at now: Instant) {
        guard isRunning, now >= nextHostCheck else { return }
        nextHostCheck = Ticker.shared.tick(after: now)
        // Other processes use the volume too, and an operator may free space. So the check also
        // runs when this node writes nothing.
        writer?.checkSpace()
        watchWitness()
    }

    /// Replaces a witness that somebody has ended.
    private func watchWitness() {
        guard let witness else { return }
        let wasLost = isWitnessLost
        isWitnessLost = witness.isLost
        if isWitnessLost != wasLost {
            reportWitness()
            if isWitnessLost {
                log.warning("the witness process (crash watchdog) exited; restarting it")
            }
        }
        if isWitnessLost { witness.replace() }
    }

    private func reportWitness() {
        let text =
            isWitnessLost
            ? """
            lost: the witness process (crash watchdog) is not running; until it restarts, a crash \
            of this node takes longer to detect
            """
            : "active: the witness process will report a crash of this node"
        published.report(
            HostCondition(.witness, isWell: !isWitnessLost, witness == nil ? "off" : text))
    }

    // MARK: Inputs

    var cluster: ClusterID { read { $0.identity.cluster } }

    var level: Int { read { $0.settings.highestLevel.number } }

    /// A plain read of a property would first copy the whole engine.
    private func read<Value>(_ body: (inout ClusterEngine) -> Value) -> Value { body(&engine) }

    func greeted(by peer: PeerIdentity) {
        if peer.cluster == cluster { bus.heard(from: peer.address) }
    }

    func received(_ packet: GossipPacket) {
        counters.datagramsReceived.add()
        input { engine, now in engine.receive(packet, at: now) }
    }

    func received(_ message: BusMessage, from peer: PeerIdentity) {
        counters.messagesReceived.add()
        guard isRunning else { return }
        // A request for the lease may follow, and must carry the present end of the stream.
        engine.streamCame(to: streamOffset)
        followAccess()
        if engine.receive(message, from: peer, at: NodeClock.now()) { scheduleTurn() }
    }

    func opened(_ stream: InboundDataStream) {
        stream.kind == .pubSub ? messages.accept(stream) : data.accept(stream)
    }

    func received(_ report: DataReport) {
        input { engine, now in dispatcher.receive(report, for: &engine, at: now) }
    }

    func propose(_ command: ClusterCommand, then ended: @escaping (_ isDecided: Bool) -> Void) {
        call(.propose(command), in: cluster) { result in
            if case .success = result { ended(true) } else { ended(false) }
        }
    }

    /// Returns the plan of a stream to a node; nil while its address is not known.
    func planDataStream(_ kind: FrameKind, to node: NodeID) -> OutboundDataStream? {
        guard isRunning, let address = published.view.state.nodes[node]?.address else { return nil }
        return bus.planDataStream(kind, to: address, as: read { $0.peerIdentity })
    }

    func refused(_ error: any Error, from address: String) {
        counters.refused.add()
        log.debug("bus message refused", metadata: ["from": "\(address)", "error": "\(error)"])
        // A witness repeats its message, and so may a network.
        if let error = error as? BusSecurityError, error != .replayed {
            warn(error, about: address)
        }
        switch (error as? WireError)?.reason {
        case .foreignCluster: warnOfForeignPeer(at: address)
        case .unknownVersion: warnOfVersion(error, at: address)
        default: break
        }
    }

    /// A message of a kind that only a later version knows is not handled.
    func skipped(_ error: WireError, from address: String) {
        counters.skipped.add()
        guard let count = skips.happened(at: NodeClock.now()) else { return }
        log.notice(
            "skipped a cluster bus message from a newer version of ember-node; upgrade this node",
            metadata: ["peer": "\(address)", "unknown": "\(error)", "times": "\(count)"])
    }

    private func warnOfVersion(_ error: any Error, at address: String) {
        guard let count = otherVersions.happened(at: NodeClock.now()) else { return }
        log.warning(
            """
            ignoring a node with an incompatible cluster bus protocol; run the same version of \
            ember-node on all nodes
            """,
            metadata: ["peer": "\(address)", "error": "\(error)", "times": "\(count)"])
    }

    /// Logs a sender from another cluster at a member's address. This is normal for a moment while
    /// nodes change clusters. If it continues, a node with another disk uses the address, or the
    /// reverse.
    private func warnOfForeignPeer(at address: String) {
        let now = NodeClock.now()
        if foreignPeers.last.advanced(by: .seconds(10)) <= now { foreignPeers.since = now }
        foreignPeers.last = now
        guard foreignPeers.since.advanced(by: .seconds(10)) <= now,
            let count = foreignPeers.recurrence.happened(at: now)
        else { return }
        log.warning(
            """
            received a message from a node of another cluster; check whether a member's \
            address has been reused
            """,
            metadata: ["peer": "\(address)", "times": "\(count)"])
    }

    /// A peer has another secret, or none. This is logged once a minute, because many peers may
    /// fail for a long time.
    private func warn(_ error: any Error, about address: String) {
        counters.disbelieved.add()
        let now = NodeClock.now()
        secretFailedAt = now
        published.report(
            HostCondition(
                .secret, isWell: false,
                "cluster bus authentication with \(address) failed: \(error)"
            ))
        guard let count = secretFailures.happened(at: now) else { return }
        log.warning(
            "cluster bus authentication failed",
            metadata: ["peer": "\(address)", "error": "\(error)", "times": "\(count)"])
    }

    /// A rejected peer tries again within seconds. So a minute without an attempt means that the
    /// problem is over.
    private func clearSecretFailure(at now: Instant) {
        guard let last = secretFailedAt, last.advanced(by: .seconds(60)) <= now else { return }
        secretFailedAt = nil
        published.report(
            HostCondition(.secret, isWell: true, "no recent cluster bus authentication failures"))
    }

    /// The cluster's secrets have changed.
    func replaceRing(_ ring: KeyRing) {
        bus.replaceRing(ring)
        secretFailures.reset()
        secretFailedAt = .zero
    }

    func call(
        _ call: EngineCall, in cluster: ClusterID?,
        then answer: @escaping (Result<EngineAnswer, ClusterError>) -> Void
    ) {
        guard isRunning else { return answer(.failure(.notReady("the node is stopping"))) }
        lastCall += 1
        let id = CallID(rawValue: lastCall)
        precondition(answers[id] == nil, "call \(id.rawValue) is under way already")
        answers[id] = answer
        input { engine, now in engine.call(id, call, in: cluster, at: now) }
    }

    /// Announces that this node leaves. `finished` is called when that is sent, or is not needed.
    func leave(then finished: @escaping () -> Void) {
        leaveFinished = finished
        input { engine, now in engine.leave(at: now) }
    }

    /// The log writer has no room on its disk, or has room again.
    func storage(isFull: Bool) {
        guard isFull != isStorageFull else { return }
        isStorageFull = isFull
        input { engine, now in engine.storage(isFull: isFull, at: now) }
    }

    /// Tasks of the log writer are done.
    func finished(_ tasks: [StoreTask]) {
        if tasks.changesIdentity { bus.restartStreams() }
        input { engine, now in engine.finished(tasks, at: now) }
    }

    private func tick() {
        checkHost(at: NodeClock.now())
        clearSecretFailure(at: NodeClock.now())
        probeAnswers.take { engine.threadAnswered($0) }
        published.checkWaiters(at: NodeClock.now())
        engine.processor(hasRunFor: NodeClock.processTime())
        engine.sampleThreads(at: NodeClock.now(), published.serving.threads.sample)
        input { engine, now in engine.tick(at: now, wallClock: NodeClock.wallMilliseconds()) }
    }

    private func input(_ body: (inout ClusterEngine, Instant) -> Void) {
        guard isRunning else { return }
        engine.streamCame(to: streamOffset)
        followAccess()
        body(&engine, NodeClock.now())
        scheduleTurn()
    }

    private func followAccess() {
        let generation = published.access.generation
        guard generation != accessGeneration else { return }
        accessGeneration = generation
        engine.setPosture(published.access.posture)
    }

    /// A node that takes the first user has checked only its own bus.
    private func protectBus(for state: ClusterState) {
        guard bus.guard.hasSecret, bus.guard.acceptsClear, state.access.hasCredentials else {
            return
        }
        bus.requireSeals()
        log.warning(
            """
            the cluster has ACL users, so the cluster bus now rejects unencrypted messages; set \
            --cluster-secret-phase required before you restart this node
            """)
    }

    /// All inputs of one turn of the loop share its writes and messages.
    private func scheduleTurn() {
        guard !isTurnScheduled else { return }
        isTurnScheduled = true
        loop.assumeIsolated().execute { self.runTurn() }
    }

    private func runTurn() {
        precondition(isTurnScheduled, "nobody has asked for this turn")
        isTurnScheduled = false
        guard isRunning else { return }
        probeAnswers.take { engine.threadAnswered($0) }
        let version = topologyInUse
        let offset = streamOffset
        engine.keysAreWritten(
            since: data.writingSince, isFull: published.effects.refusesWrites)
        engine.keyDisk(data.diskActivity)
        engine.keys(haveLoaded: published.effects.loadedByteCount)
        engine.replication(isStalled: published.effects.isReplicationStalled)
        engine.primary(hasLostKeys: published.effects.hasPrimaryLostKeys)
        engine.memory(isFull: published.isMemoryFull)
        engine.clients(have: published.clientSymptoms)
        engine.takeTurn(whileThreadsUse: version, offset: offset, at: NodeClock.now())
            .carryOut(through: self)
    }
}

extension ControlLoop: NodePorts {
    func send(_ message: BusMessage, to address: NodeAddress, as identity: PeerIdentity) {
        bus.send(message, to: address, as: identity)
    }

    func send(_ packet: GossipPacket, to address: NodeAddress, in cluster: ClusterID) {
        if bus.send(packet, to: address, in: cluster) { return }
        input { engine, now in engine.sendFailed(to: address, at: now) }
    }

    func renewStreams(to address: NodeAddress) { bus.renewStreams(to: address) }

    func restartStreams() { bus.restartStreams() }

    func flush() { bus.flush() }

    func write(_ tasks: [StoreTask]) { writer?.enqueue(tasks) }

    var topologyInUse: TopologyVersion { published.readers.oldest }

    var streamOffset: UInt64 { published.effects.writtenOffset }

    var publishedLease: Instant { published.leaseDeadline }

    func publishLease(until deadline: Instant, orWaitUntil end: Instant) {
        var deadline = deadline
        if RuntimeMutant.leaseTooLong.isPlanted { deadline = deadline.advanced(by: .seconds(60)) }
        dispatcher.publishLease(until: deadline, orWaitUntil: end, on: published)
    }

    func publish(_ view: ClusterView) {
        protectBus(for: view.state)
        dispatcher.publish(view, through: self)
        if let witness { bus.setNotice(read { $0.deathNotice }, in: cluster, with: witness) }
    }

    func quiesce(_ request: QuiesceRequest, as id: DataPauseID) {
        dispatcher.pause(request, as: id, through: self)
    }

    func resume() { dispatcher.resume(through: self) }

    func query(_ question: PrimaryQuestion, of slots: SlotSet, for origin: QueryOrigin) {
        data.send(.query(question, of: slots, for: origin))
    }

    func serve(_ request: ServiceRequest, for origin: QueryOrigin) {
        let bound = NIOLoopBound(self, eventLoop: loop)
        let published = published
        Task {
            let reply = await published.answer(request)
            // A stopped node may have no loop any more.
            guard !published.isClosed else { return }
            bound.eventLoop.execute {
                bound.value.input { engine, now in engine.served(reply, for: origin, at: now) }
            }
        }
    }

    func probe(_ thread: WatchedThread) {
        let answer = published.serving.scripts.slow.sharing(
            { [probeAnswers] in probeAnswers.add(thread) }, of: thread)
        switch thread {
        case .io: published.readers.whenAllHaveRefreshed(answer)
        case .data: data.probe(answer)
        }
    }

    func answer(_ id: CallID, _ result: Result<EngineAnswer, ClusterError>) {
        answers.removeValue(forKey: id)?(result)
    }

    func note(_ event: EngineEvent) {
        if case .leaveFinished = event {
            leaveFinished?()
            leaveFinished = nil
        }
        if case .datagramsLost(let node, let address) = event {
            return bus.datagramsLost(by: node, at: address)
        }
        let state = published.view.state
        EventLog(log: log) { state.nodes[$0]?.address }.write(event)
        switch event {
        case .cloneFound, .levelUnknown, .otherLeaderWasFirst:
            // The witness must not report a death: the node may still run in another process.
            witness?.dismiss()
            mustEnd()
        default: break
        }
    }

    func wake(at deadline: Instant) {
        guard timer?.at != deadline else { return }
        timer?.task.cancel()
        let delay = max(0, NodeClock.now().duration(to: deadline).wholeNanoseconds)
        // The checks of the host need a tick each second. This fails only when the loop has ended.
        let task = try? loop.assumeIsolated().scheduleCallback(
            in: .nanoseconds(min(delay, 1_000_000_000)), handler: self)
        timer = task.map { ($0, deadline) }
    }
}

extension ControlLoop: NIOScheduledCallbackHandler {
    /// NIO has read the sockets before it runs timers. So no further input would share this turn.
    func handleScheduledCallback(eventLoop: some EventLoop) {
        timer?.task.cancel()
        timer = nil
        guard !isTurnScheduled else { return tick() }
        isTurnScheduled = true
        tick()
        runTurn()
    }
}

extension ControlLoop: AssignmentPorts {
    var foundKeys: FoundKeys? { data.foundKeys }

    func send(_ task: DataTask) { data.send(task) }

    func send(afterThreadsPolled task: DataTask) {
        published.readers.whenAllHaveRefreshed { [data] in data.send(task) }
    }

    func show(_ view: ClusterView) {
        messages.follow(view)
        published.publish(view, at: NodeClock.now())
    }
}
