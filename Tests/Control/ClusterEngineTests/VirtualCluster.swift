@testable import ClusterEngine
import EmberCluster
import GossipProtocol
import NodeDriver
import RaftConsensus
import Testing
import WireCodec

/// Engines of several nodes in one thread and one virtual time. Messages take a millisecond or two
/// and arrive in order per pair; disks keep what was flushed; everything follows from the seed.
final class VirtualCluster {
    struct Node {
        var disk: Disk
        /// Nil while the process is down.
        var engine: ClusterEngine? { didSet { knownDeadline = nil } }
        var address: NodeAddress
        /// Another for each copy of a disk.
        var place: BootPlace
        /// Raised by a crash: what was under way then comes to nothing.
        var bootCount = 0
        /// When its disk is free again: operations are done in order.
        var diskFreeAt = Instant.zero
        /// Asking an engine copies it in a build for debugging, so its answer is kept.
        var knownDeadline: Instant?

        mutating func nextDeadline() -> Instant {
            let deadline = knownDeadline ?? engine?.nextDeadline ?? .distantFuture
            knownDeadline = deadline
            return deadline
        }
    }

    private enum Event {
        case message(BusMessage, from: PeerIdentity)
        case packet(GossipPacket)
        case durable(StoreTask)
        case quiesced(DataPauseID, StreamReport)
        case queried(PrimaryAnswer, QueryOrigin)
        /// The connection was refused.
        case unreachable(NodeAddress)
    }

    private struct Scheduled {
        let at: Instant
        let number: Int
        let node: Int
        let bootCount: Int?
        let cluster: ClusterID?
        let event: Event
    }

    private(set) var now = Instant(nanoseconds: 1_000_000_000)
    var nodes: [Node] = []
    private var queue: [Scheduled] = []
    private var lastNumber = 0
    private var lastPlace: UInt64 = 0
    private var lastCall: UInt64 = 0
    private var turnCount = 0
    /// Nodes with an I/O thread that is behind, and the topology that it uses.
    var slowThreads: [Int: TopologyVersion] = [:]
    private(set) var answers: [CallID: Result<EngineAnswer, ClusterError>] = [:]
    private(set) var events: [(node: Int, event: EngineEvent)] = []
    /// Who gave up its streams to whom.
    private(set) var renewals: [(node: Int, address: NodeAddress)] = []
    private var random: SplitMix64
    /// Pairs that cannot talk.
    var cuts: Set<[Int]> = []
    /// The milliseconds by which the wall clock of a node is ahead.
    var clockSkews: [Int: Int64] = [:]
    /// Sees every message before it is sent; false loses it.
    var filter: (BusMessage, _ from: Int) -> Bool = { _, _ in true }
    /// The percentage of the datagrams from one node to another that are lost.
    var loss: (_ from: Int, _ to: Int) -> Int = { _, _ in 0 }
    /// Sees every view that a node publishes.
    var onView: (ClusterView, _ node: Int) -> Void = { _, _ in }
    /// The forwarded requests that nodes have been given to answer.
    var forwarded: [(node: Int, request: ServiceRequest, origin: QueryOrigin)] = []
    /// How far the data of a node goes. Without it no replica has whole data.
    var report: (_ node: Int) -> StreamReport = { _ in .empty }
    /// Nodes whose binaries know the oldest feature level alone.
    var oldNodes: Set<Int>
    /// Changes the settings with which a node starts.
    var ownSettings: (_ node: Int, inout EngineSettings) -> Void
    let seed: UInt64
    var settings: EngineSettings
    private let zones: [String]

    /// Nodes beyond `zones` say nothing of where they stand.
    init(
        nodes count: Int, seed: UInt64, settings: EngineSettings = EngineSettings(),
        zones: [String] = [], old: Set<Int> = [],
        ownSettings: @escaping (Int, inout EngineSettings) -> Void = { _, _ in }
    ) {
        self.ownSettings = ownSettings
        oldNodes = old
        self.seed = seed
        self.settings = settings
        self.zones = zones
        random = SplitMix64(seed: seed)
        for index in 0..<count { addNode(index) }
    }

    /// One more node, alone.
    func addNode() -> Int {
        addNode(nodes.count)
        return nodes.count - 1
    }

    private func addNode(_ index: Int) {
        let address = NodeAddress(
            host: "127.0.0.1", respPort: UInt16(7001 + index), httpPort: UInt16(8001 + index),
            busPort: UInt16(17001 + index))
        let identity = NodeIdentity.founder(.random(using: &random), using: &random)
        nodes.append(
            Node(disk: Disk(identity: identity), engine: nil, address: address, place: newPlace()))
        start(index)
    }

    /// As a directory that has just been made.
    private func newPlace() -> BootPlace {
        lastPlace += 1
        return BootPlace(rawValue: lastPlace)
    }

    // MARK: Processes

    func start(_ index: Int) {
        nodes[index].disk.boot = nodes[index].disk.boot.next(nonce: random.next())
        if nodes[index].disk.place == .unknown { nodes[index].disk.place = nodes[index].place }
        let disk = nodes[index].disk
        var settings = settings
        if index < zones.count { settings.zone = zones[index] }
        if oldNodes.contains(index) { settings.featureLevels = [.oldest] }
        ownSettings(index, &settings)
        var stored = StoredIdentity(
            identity: disk.identity, boot: disk.boot, place: disk.place, level: disk.level)
        stored.promise = disk.promise
        do {
            nodes[index].engine = try ClusterEngine(
                stored, at: nodes[index].place, address: nodes[index].address,
                recovered: disk.recovered,
                hasForgotten: disk.hasLostLog, isForced: disk.isForced,
                snapshotBytes: disk.snapshot?.bytes, settings: settings, seed: random.next(),
                now: now,
                wallClock: 1_700_000_000_000)
        } catch {
            Issue.record("node \(index) cannot start: \(error)")
        }
    }

    func kill(_ index: Int) {
        nodes[index].engine = nil
        nodes[index].bootCount += 1
    }

    /// Comes back with its identity and without its log.
    func loseLog(_ index: Int) {
        let disk = nodes[index].disk
        kill(index)
        nodes[index].disk = Disk(identity: disk.identity, boot: disk.boot, place: disk.place)
        nodes[index].disk.hasLostLog = true
        start(index)
    }

    /// Comes back with an older copy of its disk.
    func restore(_ index: Int, from disk: Disk, inPlace: Bool = false) {
        kill(index)
        nodes[index].disk = disk
        if !inPlace { nodes[index].place = newPlace() }
        start(index)
    }

    /// Somebody copies the disk of a node and starts a process on the copy, at another port.
    func startCopy(of index: Int) -> Int {
        let copy = addNode()
        restore(copy, from: nodes[index].disk)
        return copy
    }

    /// Comes back at another address.
    func move(_ index: Int, to host: String, port: UInt16) {
        kill(index)
        nodes[index].address = NodeAddress(
            host: host, respPort: port, httpPort: port + 1_000, busPort: port + 10_000)
        start(index)
    }

    /// A fault of ours: the state is not what the log makes of it.
    func corrupt(_ index: Int, _ body: (inout ClusterState) -> Void) {
        guard var state = nodes[index].engine?.state else { return }
        body(&state)
        nodes[index].engine?.stateMachine.repair(with: state)
        nodes[index].engine?.stateMachine.snapshots.trust()
        nodes[index].engine?.shareMembership(at: now)
        carryOut(index)
    }

    /// What `--force-new-configuration` does to a stopped node. False when there is nothing to do.
    func force(_ index: Int) -> Bool {
        let disk = nodes[index].disk
        let state = try? ClusterState(
            after: disk.entries, from: disk.snapshot, of: disk.identity.cluster)
        guard let state,
            let forced = disk.recovered.forcingConfiguration(
                of: disk.identity.raftID, withState: { _ in state.wireBytes })
        else { return false }
        nodes[index].disk.write(forced.write)
        nodes[index].disk.isForced = true
        return true
    }

    /// Begins the farewell of a node that is about to stop.
    func leave(_ index: Int) {
        nodes[index].engine?.leave(at: now)
        carryOut(index)
    }

    /// Hands a message to a node as if it had come from another.
    func deliver(_ message: BusMessage, to node: Int, from other: Int) {
        guard let identity = nodes[other].engine?.peerIdentity else { return }
        deliver(message, to: node, from: identity)
    }

    func deliver(_ message: BusMessage, to node: Int, from peer: PeerIdentity) {
        nodes[node].engine?.receive(message, from: peer, at: now)
        carryOut(node)
    }

    func storage(isFull: Bool, of node: Int) {
        nodes[node].engine?.storage(isFull: isFull, at: now)
        carryOut(node)
    }

    /// What the node hands to its disk from now on is not done before this time has passed.
    func hangDisk(of node: Int, for duration: Duration) {
        nodes[node].diskFreeAt = now.advanced(by: duration)
    }

    /// What the inputs of one moment lead to; it is not carried out.
    func actions(
        of node: Int, after body: (inout ClusterEngine, Instant) -> Void
    ) -> [EngineAction] {
        guard nodes[node].engine != nil else { return [] }
        body(&nodes[node].engine!, now)
        return nodes[node].engine!.takeActions()
    }

    // MARK: Calls

    func call(_ node: Int, _ call: EngineCall) -> CallID {
        lastCall += 1
        let id = CallID(rawValue: lastCall)
        nodes[node].engine?.call(id, call, at: now)
        carryOut(node)
        return id
    }

    func state(_ node: Int) -> ClusterState? { nodes[node].engine?.state }

    func view(_ node: Int) -> ClusterView? { nodes[node].engine?.makeView() }

    var leaders: [Int] {
        nodes.indices.filter { nodes[$0].engine?.raft.isLeader == true }
    }

    // MARK: Time

    /// Runs until the claim holds; false when the time is over first.
    @discardableResult
    func run(for limit: Duration, until isDone: () -> Bool = { false }) -> Bool {
        let end = now.advanced(by: limit)
        while !isDone() {
            let wake = nodes.indices.map { nodes[$0].nextDeadline() }.min() ?? .distantFuture
            let next = min(wake, queue.first?.at ?? .distantFuture)
            guard next <= end else {
                now = end
                return isDone()
            }
            now = max(now, next)
            if let event = queue.first, event.at <= now {
                queue.removeFirst()
                deliver(event)
            } else {
                tickDueNodes()
            }
        }
        return true
    }

    private func tickDueNodes() {
        for index in nodes.indices where nodes[index].nextDeadline() <= now {
            let skew = clockSkews[index] ?? 0
            nodes[index].engine?.tick(
                at: now, wallClock: 1_700_000_000_000 + now.nanoseconds / 1_000_000 + skew)
            carryOut(index)
        }
    }

    private func deliver(_ scheduled: Scheduled) {
        let index = scheduled.node
        if let bootCount = scheduled.bootCount, bootCount != nodes[index].bootCount { return }
        switch scheduled.event {
        case .message(let message, let peer):
            if let engine = nodes[index].engine, message.staysInside,
                peer.cluster != engine.identity.cluster
            {
                return
            }
            nodes[index].engine?.receive(message, from: peer, at: now)
        case .unreachable(let address):
            nodes[index].engine?.unreachable(address, .refused, at: now)
        case .packet(let packet):
            guard nodes[index].engine?.identity.cluster == scheduled.cluster else { return }
            nodes[index].engine?.receive(packet, at: now)
        case .quiesced(let id, let report):
            nodes[index].engine?.quiesced(id, report, at: now)
        case .queried(let answer, let origin):
            nodes[index].engine?.queried(answer, for: origin, at: now)
        case .durable(let task):
            nodes[index].disk.perform(task)
            nodes[index].engine?.finished([task], at: now)
        }
        carryOut(index)
    }

    func carryOut(_ index: Int) {
        let ports = Ports(cluster: self, index: index)
        guard nodes[index].engine != nil else { return }
        let version = ports.topologyInUse
        let offset = ports.streamOffset
        nodes[index].engine?.takeTurn(whileThreadsUse: version, offset: offset, at: now)
            .carryOut(through: ports)
        turnCount += 1
        // Each check reads everything, so not every turn can have one.
        if turnCount.isMultiple(of: 16) { nodes[index].engine?.checkInvariants() }
    }

    private struct Ports: NodePorts {
        let cluster: VirtualCluster
        let index: Int

        func send(_ message: BusMessage, to address: NodeAddress, as identity: PeerIdentity) {
            guard cluster.filter(message, index) else { return }
            let message = cluster.roundTrip(message, to: address)
            cluster.send(.message(message, from: identity), from: index, to: address)
        }

        func send(_ packet: GossipPacket, to address: NodeAddress, in id: ClusterID) {
            cluster.send(.packet(packet), from: index, to: address, in: id)
        }

        func write(_ tasks: [StoreTask]) {
            for task in tasks { cluster.schedule(.durable(task), on: index) }
        }

        func quiesce(_ request: QuiesceRequest, as id: DataPauseID) {
            let report = cluster.report(index)
            // A replica that does not get so far says nothing.
            if let target = request.target, report.position?.offset ?? 0 < target { return }
            cluster.schedule(
                .quiesced(id, report), on: index,
                at: cluster.now.advanced(by: .milliseconds(1)),
                bootCount: cluster.nodes[index].bootCount, cluster: nil)
        }

        func resume() {}
        func probe(_ thread: WatchedThread) { cluster.nodes[index].engine?.threadAnswered(thread) }

        /// Each slot weighs as much as its number says. No slots move.
        func query(_ question: PrimaryQuestion, of slots: SlotSet, for origin: QueryOrigin) {
            var weights = SlotWeights()
            for slot in slots.slots { weights[slot] = UInt64(slot.index) }
            let answer = question == .moves ? PrimaryAnswer.moves([]) : .weights(weights)
            cluster.schedule(
                .queried(answer, origin), on: index,
                at: cluster.now.advanced(by: .milliseconds(1)),
                bootCount: cluster.nodes[index].bootCount, cluster: nil)
        }

        func serve(_ request: ServiceRequest, for origin: QueryOrigin) {
            cluster.forwarded.append((index, request, origin))
        }

        func answer(_ id: CallID, _ result: Result<EngineAnswer, ClusterError>) {
            cluster.answers[id] = result
        }

        func note(_ event: EngineEvent) {
            cluster.events.append((index, event))
            switch event {
            case .cloneFound, .levelUnknown, .otherLeaderWasFirst: cluster.kill(index)
            default: break
            }
        }

        // Engines are asked themselves for their leases, views and deadlines.
        func renewStreams(to address: NodeAddress) { cluster.renewals.append((index, address)) }
        func restartStreams() {}
        func flush() {}
        /// A node without threads: nobody is behind its engine, unless a test says so.
        var topologyInUse: TopologyVersion {
            let view = cluster.nodes[index].engine?.topologyVersion
            return cluster.slowThreads[index] ?? view!
        }
        var streamOffset: UInt64 { cluster.report(index).position?.offset ?? 0 }
        var publishedLease: Instant { .zero }
        func publishLease(until deadline: Instant, orWaitUntil end: Instant) {}
        func publish(_ view: ClusterView) {
            cluster.onView(view, index)
        }
        func wake(at deadline: Instant) {}
    }

    /// Every message passes through its wire form, as the receiver's binary reads it.
    private func roundTrip(_ message: BusMessage, to address: NodeAddress) -> BusMessage {
        let isOld = oldNodes.contains { nodes[$0].address.busPort == address.busPort }
        do {
            return try WireReader.read(message.wireBytes) { (reader) throws(WireError) in
                if isOld { reader.level = FeatureLevel.oldest.number }
                return try reader.value()
            }
        } catch {
            Issue.record("\(message) does not survive the wire: \(error)")
            return message
        }
    }

    private func send(
        _ event: Event, from index: Int, to address: NodeAddress, in cluster: ClusterID? = nil
    ) {
        guard
            let target = nodes.indices.first(where: {
                nodes[$0].address.busPort == address.busPort && nodes[$0].engine != nil
            })
        else {
            guard case .message = event else { return }
            return schedule(
                .unreachable(address), on: index, at: now.advanced(by: randomDelay()),
                bootCount: nodes[index].bootCount, cluster: nil)
        }
        guard !cuts.contains([index, target]), !cuts.contains([target, index]) else { return }
        if case .packet = event, case let percent = loss(index, target), percent > 0 {
            guard Int.random(in: 0..<100, using: &random) >= percent else { return }
        }
        schedule(
            event, on: target, at: now.advanced(by: randomDelay()), bootCount: nil, cluster: cluster
        )
    }

    /// Operations of one disk.
    private func schedule(_ event: Event, on node: Int) {
        let start = max(now, nodes[node].diskFreeAt)
        let end = start.advanced(by: randomDelay())
        nodes[node].diskFreeAt = end
        schedule(event, on: node, at: end, bootCount: nodes[node].bootCount, cluster: nil)
    }

    private func randomDelay() -> Duration {
        .microseconds(Int64.random(in: 500...1_500, using: &random))
    }

    private func schedule(
        _ event: Event, on node: Int, at: Instant, bootCount: Int?, cluster: ClusterID?
    ) {
        lastNumber += 1
        let scheduled = Scheduled(
            at: at, number: lastNumber, node: node, bootCount: bootCount, cluster: cluster,
            event: event)
        let position =
            queue.firstIndex { ($0.at, $0.number) > (scheduled.at, scheduled.number) }
            ?? queue.endIndex
        queue.insert(scheduled, at: position)
    }
}

extension BusMessage {
    /// Refused by the frame when it comes from another cluster.
    fileprivate var staysInside: Bool {
        switch self {
        case .hello, .request(_, .introduce), .request(_, .join), .reply(_, .introduced),
            .reply(_, .joined), .reply(_, .refused), .reply(_, .withdrawn), .request(_, .report),
            .reply(_, .report), .request(_, .formation), .reply(_, .formation):
            false
        case .raft, .gossipSync, .request, .reply, .removed, .streamPing, .streamPong, .relay,
            .relayed:
            true
        }
    }
}
