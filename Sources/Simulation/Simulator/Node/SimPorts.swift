import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import NodeDriver
import RaftConsensus
import ShardReplication
import WireCodec

/// The simulated environment of one process.
struct SimPorts: NodePorts {
    let world: World
    let node: SimNode
    let process: SimProcess

    private var ports: SimAssignmentPorts {
        SimAssignmentPorts(world: world, node: node, process: process)
    }

    func willCarryOut(_ action: EngineAction) {
        for checker in world.checkers { checker.decided(action, by: node, in: world) }
    }

    func send(_ message: BusMessage, to address: NodeAddress, as identity: PeerIdentity) {
        // Others may act on the message as if the lease had ended.
        if publishedLease > process.summary.leaseDeadline {
            fail("a message leaves while the data path has a lease that has ended")
        }
        world.send(message, from: node, to: address)
    }

    func send(_ packet: GossipPacket, to address: NodeAddress, in cluster: ClusterID) {
        world.send(packet, from: node, to: address, in: cluster)
    }

    func renewStreams(to address: NodeAddress) { process.renewStreams(to: address) }

    func restartStreams() { world.restartStreams(of: process) }

    /// Does nothing, because `send` already starts the transfer.
    func flush() {}

    func write(_ tasks: [StoreTask]) { world.enqueue(tasks, of: node, process) }

    var topologyInUse: TopologyVersion { world.topologyInUse(by: node, process) }

    var streamOffset: UInt64 { process.replicator.store.offset }

    var publishedLease: Instant { process.published.leaseDeadline }

    func publishLease(until deadline: Instant, orWaitUntil end: Instant) {
        if deadline > publishedLease, isViewBehind(process.summary.applied) {
            fail("the lease grows before the data path has the routing")
        }
        process.dispatcher.publishLease(until: deadline, orWaitUntil: end, on: process.published)
    }

    /// Whether the published view lacks entries up to the index.
    private func isViewBehind(_ index: LogIndex) -> Bool {
        let view = process.published.view
        return view.state.id == process.summary.identity.cluster && view.raft.applied < index
    }

    /// The order of a turn is wrong.
    private func fail(_ problem: String) {
        world.fail(.threadsOutOfOrder, "\(world.describe(node)): \(problem)")
    }

    func publish(_ view: ClusterView) { process.dispatcher.publish(view, through: ports) }

    func quiesce(_ request: QuiesceRequest, as id: DataPauseID) {
        process.dispatcher.pause(request, as: id, through: ports)
    }

    func resume() { process.dispatcher.resume(through: ports) }

    func query(_ question: PrimaryQuestion, of slots: SlotSet, for origin: QueryOrigin) {
        ports.send(.query(question, of: slots, for: origin))
    }

    func serve(_ request: ServiceRequest, for origin: QueryOrigin) {
        world.serve(request, for: origin, at: node, process)
    }

    func probe(_ thread: WatchedThread) {
        world.schedule(.thread(.probe(thread)), for: node, at: world.time + 10_000)
    }

    func answer(_ id: CallID, _ result: Result<EngineAnswer, ClusterError>) {
        guard let answer = process.calls.remove(id) else {
            return world.fail(
                .callAnsweredTwice, "\(world.describe(node)) answered call \(id.rawValue) twice")
        }
        world.trace(.answer, node, id.rawValue) { "answer \(id.rawValue): \(result)" }
        // A call that is out of time gets a known outcome even before it is applied here.
        if case .success(.applied(_, let revision)) = result,
            isViewBehind(min(LogIndex(revision), process.summary.applied))
        {
            fail("call \(id.rawValue) is answered before its change is visible")
        }
        answer.resume(returning: result)
    }

    func note(_ event: EngineEvent) {
        world.trace(.event, node, 0) { "\(event)" }
        if case .topologyRepaired = event { node.isMisled = false }
        if case .cloneFound = event {
            process.absence = 100_000_000
            node.isClone = true
            world.schedule(.stop, for: node, at: world.time)
        }
        if case .leaveFinished = event, process.absence != nil {
            world.schedule(.stop, for: node, at: world.time)
        }
    }

    func wake(at deadline: Instant) {
        guard let number = process.timer.set(to: deadline) else { return }
        let wake = node.clock.trueTime(of: deadline)
        guard wake < .max else { return }
        world.schedule(.timer(number), for: node, at: max(world.time, wake) + 10_000)
    }
}
