// The data thread of a simulated process: the product's `DataDriver` on virtual links, a virtual
// disk and a virtual timer.

import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Keyspace
import NodeDriver
import ShardReplication
import WireCodec

typealias SimDriver = DataDriver<UnguardedPartitions, UnguardedBacklog>

/// An entry of the data thread's queue.
enum DataWork {
    case task(DataTask)
    /// The timer with this number has fired.
    case timer(UInt64)
    /// A client has sent `WAIT` after a write that ended at this offset.
    case wait(through: UInt64)
    /// A script has sent `MIGRATE`.
    case transfer(KeyTransfer, answer: (KeyTransfer.Outcome) -> Void)
}

/// The ports of one process's driver. They do nothing when the process has ended, which a failing
/// disk can bring about within a step.
final class SimDataThread: DataPorts {
    /// The commands of clients on each slot so far.
    var commandCounts: [HashSlot: UInt64] = [:]
    private unowned let world: World
    private unowned let node: SimNode
    let id: ProcessID
    var archiveCalls = SimArchiveCalls()
    /// Tasks that the thread has not begun.
    fileprivate var queue: [DataWork] = []
    /// Until when the thread is stuck.
    var busyUntil: Int64 = 0
    /// The last report of the process to the leader.
    private(set) var reported: StreamReport?
    /// The number of the last `WAIT`.
    fileprivate var lastWait: UInt64 = 0
    /// When the last task begins.
    var lastTask: Int64 = 0
    /// The number of the timer that is set.
    private(set) var timer: UInt64 = 0

    init(of node: SimNode, in world: World) {
        self.world = world
        self.node = node
        id = node.processID
    }

    private var process: SimProcess? { world.process(id) }

    private func end(of link: DataLink) -> (link: SimDataLink, side: SimDataLink.Side)? {
        world.connection(at: SimDataLink.End(process: id, link: .data(link)))
    }

    // MARK: Links

    func connect(_ link: DataLink, to target: NodeID) {
        if let process { world.connectData(.data(link), to: target, from: node, process) }
    }

    func isWritable(_ link: DataLink) -> Bool {
        // The driver asks before it writes. A short step of a migration ends with that write.
        if link.kind == .migration, let process { world.springAmbush(at: node, process) }
        guard let (link, side) = end(of: link) else { return false }
        let way = link.way(to: side.other)
        return !way.isEnded && way.byteCount < world.plan.connectionRoom
    }

    func send(_ bytes: [UInt8], on link: DataLink) {
        if let (link, side) = end(of: link) { world.transmit(bytes, on: link, to: side.other) }
    }

    func lend(_ link: DataLink) -> (any LinkOutlet)? {
        guard isWritable(link) else { return nil }
        return SimOutlet { [weak self] in
            self?.send($0, on: link)
            return self?.isWritable(link) == true
        }
    }

    /// A virtual connection takes each write as a whole.
    func takeBack(_ link: DataLink) {}

    func hasInput(_ link: DataLink) -> Bool {
        guard let (link, side) = end(of: link) else { return false }
        let way = link.way(to: side)
        return way.blockedSince == nil && way.inFlight.contains { $0.arrival <= world.time }
    }

    func setReading(_ isReading: Bool, on link: DataLink) {
        if let (link, side) = end(of: link) { world.setReading(isReading, link, at: side) }
    }

    func close(_ link: DataLink, farewell: [UInt8]) {
        if let (link, side) = end(of: link) { world.closeData(link, by: side, farewell: farewell) }
        guard link.kind == .replication else { return }
        for checker in world.checkers { checker.unlinked(node, in: world) }
    }

    // MARK: Disk and time

    var disk: (any KeyDiskPort)? { process?.keyDisk }

    func setTimer(to deadline: Instant) {
        timer += 1
        let due = max(world.time, node.clock.trueTime(of: deadline)) + 10_000
        world.schedule(.process(id, .dataWork(.timer(timer))), at: due)
    }

    var wallMilliseconds: Int64 { node.clock.wallMilliseconds(at: world.time) }

    /// A simulated script ends within its event.
    func beginKeyWork(at _: Instant) -> Bool { true }
    func endKeyWork() {}
    func giveWay() {}

    func refreshedGate() -> ServingGate? {
        process.map { ServingGate($0.published.serving, at: node.clock.now(at: world.time)) }
    }

    // MARK: Other threads

    func propose(_ command: ClusterCommand) {
        guard process != nil else { return }
        if case .moveSlots(let pause) = command {
            for checker in world.checkers { checker.secured(pause, by: node, in: world) }
        }
        world.propose(command, byDataOf: node)
    }

    func claim(_ slots: SlotSet) { process?.published.serving.claim(slots) }

    func report(_ report: DataReport) {
        guard process != nil else { return }
        if case .paused(_, let stream) = report {
            reported = stream
            for checker in world.checkers { checker.reported(stream, by: node, in: world) }
        }
        world.schedule(.process(id, .dataReport(report)), at: world.time + 20_000)
    }

    func note(_ event: DataEvent) {
        switch event {
        case .statusChanged: break
        case .replicationEnded(let link):
            world.trace(.replication, node, 0) { "link ended: \(link.end)" }
        case .migrationInterrupted(let reason):
            world.trace(.replication, node, 1) { "migration link ended: \(reason)" }
        case .stepped: if let process { world.dataStepped(at: node, process) }
        }
    }
}

/// Confined to the thread that runs the world.
private final class SimOutlet: LinkOutlet, @unchecked Sendable {
    private let write: ([UInt8]) -> Bool

    init(_ write: @escaping ([UInt8]) -> Bool) { self.write = write }

    func send(_ bytes: [UInt8]) -> Bool { write(bytes) }
}

/// The receivers of the control thread's decisions in a simulated process.
struct SimAssignmentPorts: AssignmentPorts {
    let world: World
    let node: SimNode
    let process: SimProcess

    var published: PublishedState { process.published }
    var foundKeys: FoundKeys? { process.foundKeys }

    /// The data thread is sometimes busy for a while, with a large value for example.
    func send(_ task: DataTask) {
        if world.plan.replicaCount > 0, world.dataRandom.chance(100) {
            let end = world.time + world.dataRandom.exponential(mean: 50_000_000)
            process.dataThread.lastTask = max(process.dataThread.lastTask, end)
        }
        world.hand(.task(task), to: process, of: node)
    }

    func send(afterThreadsPolled task: DataTask) {
        let id = node.processID
        published.readers.whenAllHaveRefreshed { [world] in
            guard let process = world.process(id) else { return }
            world.hand(.task(task), to: process, of: world.nodes[id.node])
        }
        world.wakeThread(of: node, process)
    }

    func show(_ view: ClusterView) {
        process.messageThread?.follow(view)
        published.publish(view, at: node.clock.now(at: world.time))
    }
}

extension World {
    /// The data thread takes one task after the other.
    func hand(_ work: DataWork, to process: SimProcess, of node: SimNode) {
        let due = time + 5_000 + Int64(dataRandom.below(100_000))
        enqueue(work, notBefore: due, at: node, process)
    }

    private func enqueue(
        _ work: DataWork, notBefore due: Int64, at node: SimNode, _ process: SimProcess
    ) {
        let thread = process.dataThread
        thread.lastTask = max(thread.lastTask + 1, due)
        thread.queue.append(work)
        schedule(.dataWork(nil), for: node, at: thread.lastTask)
    }

    /// - Parameter work: Nil for the first of the queue.
    func carryOut(_ work: DataWork?, at node: SimNode) {
        guard let process = node.process else { return }
        // The thread waits for a command that holds the lock of its partition.
        guard time > process.lockedUntil else {
            return schedule(.dataWork(work), for: node, at: process.lockedUntil + 1)
        }
        let now = node.clock.now(at: time)
        switch work ?? process.dataThread.queue.removeFirst() {
        case .task(let task):
            let last = process.replicator.assignment
            if case .query(.weights(.cpu), _, _) = task {
                autopilotRun.load?.count(at: node, process, until: time)
                process.sampleProcessorTime(at: now)
            }
            process.driver.handle(task, at: now)
            if let assignment = process.replicator.assignment, assignment != last {
                began(assignment, at: node, process)
            }
        case .timer(let number):
            if number == process.dataThread.timer { process.driver.timerFired(at: now) }
        case .transfer(let transfer, let answer):
            process.driver.transfer(transfer, at: now, answer: answer)
        case .wait(let offset): wait(through: offset, at: node, process)
        }
    }

    private func began(_ assignment: ReplicationAssignment, at node: SimNode, _ process: SimProcess)
    {
        let role = assignment.role
        let since = assignment.since
        trace(.replication, node, since) { "\(role) since \(since)" }
        // A run without real replicas sends the effects to pretended ones.
        guard role == .primary(isFollowed: false), let replicas = process.replicas else { return }
        process.keyspace.setSink(replicas)
    }

    /// Does what the runtime's backlog does for the threads that append to it.
    func observeBacklog(of node: SimNode, _ process: SimProcess) {
        let log = process.driver.store.log
        log.onChange = { [unowned self, unowned node, unowned process] in
            if process.replicas == nil { process.published.effects.write(through: $0) }
            if $1 { hand(.task(.effectsAppended), to: process, of: node) }
        }
        // The keys were loaded before anybody observed the backlog.
        log.onChange(log.effectsEnd, false)
    }

    /// The data thread asks for a change, and hears what became of it.
    func propose(_ command: ClusterCommand, byDataOf node: SimNode) {
        let id = node.processID
        spawn(on: node) { [self] api in
            let answer = try? await api.control.call(.propose(command))
            guard let process = self.process(id) else { return }
            let task = DataTask.proposalEnded(command, isDecided: answer != nil)
            hand(.task(task), to: process, of: nodes[id.node])
        }
    }

    func dataStepped(at node: SimNode, _ process: SimProcess) {
        springAmbush(at: node, process)
        interruptCopy(at: node, process)
        checkHeld(node)
        for checker in checkers { checker.dataStepped(node, in: self) }
    }

    private func wait(through offset: UInt64, at node: SimNode, _ process: SimProcess) {
        let now = node.clock.now(at: time)
        let timeout = Duration.nanoseconds(dataRandom.exponential(mean: 200_000_000))
        process.dataThread.lastWait += 1
        process.driver.wait(
            process.dataThread.lastWait, for: 1 + dataRandom.below(2), through: offset,
            until: now.advanced(by: timeout), at: now
        ) { [unowned self, unowned node] count in
            for checker in checkers { checker.waited(count, through: offset, at: node, in: self) }
        }
    }
}
