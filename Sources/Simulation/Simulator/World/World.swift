// A whole cluster in one thread and one virtual time: real engines, real wire codecs, real log
// recovery, the real embedded store and the real service layer, between a simulated network,
// simulated disks and simulated clocks. Everything follows from a plan and a seed.

package import EmberCluster

/// A fault that a checker has found.
package struct Violation: Hashable, Sendable {
    package let rule: Rule
    package let message: String
    /// True time in nanoseconds.
    package let time: Int64
}

/// What a run has counted.
package struct RunCounters: Hashable, Sendable {
    package var events = 0
    /// Inputs to the engines of all nodes.
    package var steps = 0
    package var messages = 0
    package var datagrams = 0
    /// Frames and datagrams that could not be read.
    package var refusals = 0
    package var faults = 0
    /// Nodes that died at a certain step of a migration.
    package var ambushes = 0
    /// Steps that the planner has proposed.
    package var plannerSteps = 0
    /// Nodes that scripts have killed under a maintenance.
    package var maintainedNodes = 0
    /// Backups, times and points that were read from the archive and compared.
    package var restoredMoments = 0
    /// Shards whose nodes were all destroyed.
    package var lostShards = 0
    /// Logs that survivors of a lost quorum have begun.
    package var recoveries = 0
    /// Recoveries after which the survivors have written to the archive.
    package var takeovers = 0
    /// Manifests that lost nodes have written before the takeover.
    package var abandonedManifests = 0
    /// Objects of the archive that were removed or changed.
    package var damagedObjects = 0
    /// Copies whose waiting effects were offered to the disk.
    package var spills = 0
    /// Power cuts that have met unflushed records in the prepared space of a key log.
    package var cutOverwrites = 0
    /// Writes of clients that were left to the next flush.
    package var deferredWrites = 0
    /// Flushes after which a primary has waited for its writers to return.
    package var gatherings = 0
    /// Flushes of replicas that the thread of the append-only log has acknowledged.
    package var delegatedAcknowledgements = 0
    /// Operations of clients.
    package var operations = 0
    /// Those of which nobody knows whether they were executed.
    package var undecided = 0
}

/// What operators have asked of the membership.
struct MemberRequests {
    /// Meetings of a scattered run that succeeded.
    var meetings: [Meeting] = []
    /// The nodes that an operator has tried to remove from a cluster of founders.
    var removals: [NodeID] = []
}

/// Confined to the thread that runs it, which is why clients may hold on to it from their tasks.
package final class World: @unchecked Sendable {
    enum Event {
        /// It reaches only this process, and no later one of the node.
        case process(ProcessID, ProcessEvent)
        case datagram(to: Int, [UInt8])
        case link(SimLink)
        case linkEnded(SimLink)
        case request(DataRequest, node: Int)
        case reply(DataRequest, DataReply)
        /// A replica's connection has reached this node.
        case dataAccept(SimDataLink.End, node: Int)
        /// It could not be opened.
        case dataRefused(SimDataLink.End)
        /// It is open, or takes more again.
        case dataWritable(SimDataLink.End)
        case data(SimDataLink, to: SimDataLink.Side)
        case turn(DataClient)
        case probe(WriteProbe)
        case wake(UnsafeContinuation<Void, Never>)
        case start(ProcessID)
        case ambushed(Fault)
        /// The node that has forced a new log is lost too.
        case doomed(Int)
        case fault(Int)
        case faultEnd(Int)
        /// The node of the recurring fault with this number goes away, or comes back.
        case recurrence(Int, isAway: Bool)
    }

    package let plan: Plan
    package let seed: UInt64
    /// True time in nanoseconds.
    package private(set) var time: Int64 = 0
    package internal(set) var nodes: [SimNode] = []
    package internal(set) var history = History()
    package internal(set) var violation: Violation?
    package internal(set) var counters = RunCounters()
    package var checkers: [any Checker] = []
    /// The run ends within so many events. Without a limit, a livelock would never end.
    var eventLimit = Int.max
    /// Nobody begins anything new any more.
    package internal(set) var isWorkloadOver = false
    package internal(set) var log: TraceLog
    /// The cluster that the warm-up has made.
    package internal(set) var cluster: ClusterID?

    private var queue = EventQueue<Event>()
    let executor = JobExecutor()
    let streams: RandomStreams
    var network: SimNetwork
    var storage: StorageModel
    var threads: ThreadModel
    /// For the victims of faults, for the data threads, and for the service layer.
    var faultRandom: SplitMix64
    var dataRandom: SplitMix64
    var jobRandom: SplitMix64
    var activeFaults: [Int: Fault] = [:]
    var ambushes = Ambushes()
    var attacker: (any Attacker)?
    var messageClients: MessageClients?
    var autopilotRun = AutopilotRun()
    var recovery: RecoveryRun
    var timings: LongestTimings
    var memberRequests = MemberRequests()
    private(set) var isOver = false

    package init(plan: Plan, seed: UInt64, keepsText: Bool = false) {
        self.plan = plan
        self.seed = seed
        recovery = RecoveryRun(isOn: plan.schedule.faults.contains { $0.action.quorumEvent != nil })
        timings = LongestTimings(of: plan)
        streams = RandomStreams(seed: seed)
        storage = StorageModel(plan, streams)
        threads = ThreadModel(plan, streams)
        faultRandom = streams.stream("faults")
        dataRandom = streams.stream("data")
        jobRandom = streams.stream("jobs")
        let count = plan.nodeCount + plan.spareCount
        network = SimNetwork(plan.network, count: count, random: streams.stream("network"))
        log = TraceLog(nodeCount: count, keepsText: keepsText)
        var clocks = streams.stream("clocks")
        for index in 0..<count {
            let address = Self.address(port: UInt16(7_001 + index))
            var clock = SimClock(offset: Int64(1 + clocks.below(1_000)) * 1_000_000_000)
            if plan.driftMax > 0 {
                let drift = Int64.random(in: -plan.driftMax...plan.driftMax, using: &clocks)
                clock.setDrift(drift, at: 0)
            }
            let node = SimNode(
                index: index, address: address, clock: clock,
                random: streams.stream("node \(index)"))
            if plan.startsOld { node.highestLevel = .oldest }
            node.settingsRandom = streams.stream("settings of node \(index)")
            nodes.append(node)
            network.bind(address, to: index)
        }
        if plan.hasSecondCoordinator { nodes.last?.address = nodes[0].address }
    }

    static func address(port: UInt16) -> NodeAddress {
        NodeAddress(
            host: "127.0.0.1", respPort: port, httpPort: port + 1_000, busPort: port + 10_000)
    }

    // MARK: Finding nodes

    /// Nil when the process has ended.
    func process(_ id: ProcessID) -> SimProcess? {
        nodes[id.node].processID == id ? nodes[id.node].process : nil
    }

    /// By `host:port` of the RESP listener, as a redirect names it.
    func index(ofRESP text: [UInt8]) -> Int? {
        nodes.first { Array($0.address.resp.utf8) == text }?.index
    }

    func move(_ node: SimNode, to address: NodeAddress) {
        network.bind(node.address, to: nil)
        node.address = address
        network.bind(address, to: node.index)
    }

    package func describe(_ node: SimNode) -> String { "n\(node.index)" }

    // MARK: Time

    func schedule(_ event: Event, at time: Int64) {
        queue.schedule(event, at: time)
    }

    /// Schedules an event for the process that the node runs now.
    func schedule(_ event: ProcessEvent, for node: SimNode, at time: Int64) {
        schedule(.process(node.processID, event), at: time)
    }

    /// Runs until the condition holds, a checker reports a violation, or the time is over.
    ///
    /// - Parameter isDone: Checked every 10 ms of simulated time.
    /// - Returns: Whether the condition holds.
    @discardableResult
    func run(for duration: Int64, until isDone: () -> Bool = { false }) -> Bool {
        let end = time + duration
        var nextCheck = time
        while violation == nil {
            if time >= nextCheck {
                if isDone() { return true }
                nextCheck = time + 10_000_000
            }
            guard let next = queue.nextTime, next <= end else {
                time = end
                return isDone()
            }
            guard let (when, event) = queue.next() else { return false }
            precondition(when >= time, "time went back from \(time) to \(when)")
            time = when
            counters.events += 1
            dispatch(event)
            storage.archive?.recorder.capture(in: self)
            if !executor.isIdle { executor.drain() }
            if counters.events >= eventLimit {
                fail(.tooManyEvents, "the run has not ended after \(eventLimit) events")
            }
        }
        return false
    }

    private func dispatch(_ event: Event) {
        if let node = target(of: event), node.isPaused { return addToBacklog(event, node) }
        if let end = endOfDataStall(before: event) { return schedule(event, at: end + 1) }
        switch event {
        case .process(let id, let event):
            let node = nodes[id.node]
            if node.processID == id { dispatch(event, at: node) } else { abandon(event) }
        case .datagram(let index, let bytes): receiveDatagram(bytes, at: nodes[index])
        case .link(let link): advance(link)
        case .linkEnded(let link): reportEnd(of: link)
        case .request(let request, let index): receive(request, at: nodes[index])
        case .reply(let request, let reply): receive(reply, to: request)
        case .dataAccept(let end, let index): acceptData(end, at: nodes[index])
        case .dataRefused(let end): refuseData(end)
        case .dataWritable(let end): noteWritable(end)
        case .data(let link, let side): deliver(link, to: side)
        case .turn(let client): takeTurn(client)
        case .probe(let probe): probe.send(in: self)
        case .wake(let continuation): continuation.resume()
        case .start(let id): if nodes[id.node].processID == id { start(nodes[id.node]) }
        case .ambushed(let fault):
            begin(fault, number: plan.schedule.faults.count + counters.faults)
        case .doomed(let index): doom(nodes[index])
        case .fault(let index): begin(plan.schedule.faults[index], number: index)
        case .faultEnd(let index): end(faultNumber: index)
        case .recurrence(let number, let isAway): repeatFault(number, isAway: isAway)
        }
    }

    /// The node whose process must run for the event.
    private func target(of event: Event) -> SimNode? {
        switch event {
        case .process(let id, _): nodes[id.node]
        case .datagram(let index, _), .request(_, let index), .dataAccept(_, let index):
            nodes[index]
        case .dataRefused(let end), .dataWritable(let end): nodes[end.node]
        case .data(let link, let side): nodes[link[side].node]
        case .link, .linkEnded, .reply, .turn, .wake, .start, .ambushed, .fault, .faultEnd,
            .recurrence, .probe, .doomed:
            nil
        }
    }

    /// Nil unless the event is for a data thread that is stuck.
    private func endOfDataStall(before event: Event) -> Int64? {
        switch event {
        case .process(_, .dataWork), .dataAccept, .dataRefused, .data:
            (target(of: event)?.process?.dataThread.busyUntil).flatMap { time <= $0 ? $0 : nil }
        default: nil
        }
    }

    /// A paused process gets all events when it resumes, except datagrams that overflow its
    /// socket's buffer.
    private func addToBacklog(_ event: Event, _ node: SimNode) {
        if case .datagram = event, node.backlog.count > 512 { return }
        node.backlog.append(event)
    }

    // MARK: Reports

    /// The first violation ends the run.
    package func fail(_ rule: Rule, _ message: String) {
        guard violation == nil else { return }
        violation = Violation(rule: rule, message: message, time: time)
    }

    @inline(__always)
    func trace(_ kind: TraceLog.Kind, _ node: SimNode, _ detail: UInt64, _ text: () -> String) {
        log.add(kind, node: node.index, at: time, detail, text)
    }

    /// A client's pause.
    func sleep(_ duration: Int64) async {
        if isOver { return }
        await withUnsafeContinuation { continuation in
            schedule(.wake(continuation), at: time + duration)
        }
    }

    /// A pause of a task within a process. It lasts while the process is paused.
    func sleep(_ duration: Int64, in process: ProcessID) async {
        if isOver { return }
        await withUnsafeContinuation { continuation in
            schedule(.process(process, .wake(continuation)), at: time + duration)
        }
    }

    /// Ends every process and every client, so that nothing is left waiting.
    func close() {
        isOver = true
        isWorkloadOver = true
        network.forgetLinks()
        for node in nodes { end(node, .killed) }
        executor.drain()
        while let (_, event) = queue.next() {
            switch event {
            case .wake(let continuation), .process(_, .wake(let continuation)):
                continuation.resume()
            case .process(_, .call(_, _, let answer)): answer.resume(returning: Self.gone)
            default: break
            }
            executor.drain()
        }
        precondition(executor.taskCount == 0, "\(executor.taskCount) clients never return")
    }
}

extension JoinTarget {
    init(_ address: NodeAddress) {
        self.init(host: address.host, respPort: address.respPort, busPort: address.busPort)
    }
}
