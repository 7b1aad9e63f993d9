// The only code that carries out the engine's actions (see "One driver" in NodeDriver/DESIGN.md).
// The server, the simulator and the engine's tests all run it, each with its own implementation of
// `NodePorts`.

package import ClusterEngine
@_spi(Mutants) package import EmberCluster
import RaftConsensus
import WireCodec

/// One batch of work that the cluster engine hands out after it has processed some events: messages
/// to send, disk writes, answers to callers, and the new view and lease.
///
/// Carrying it out does not use the engine. So a caller that gets its answer may immediately make
/// another request.
package struct Turn: Sendable {
    package let actions: [EngineAction]
    /// The end of this node's lease. Clients may be served until this instant.
    package let leaseDeadline: Instant
    private let waitDeadline: Instant
    /// When the engine needs its next tick.
    package let nextDeadline: Instant
    /// The identity under which the messages are sent. A readmitted node uses its old identity
    /// until the new one is on disk.
    private let identity: PeerIdentity
    /// The new view of the cluster to publish; nil if it has not changed.
    private let view: ClusterView?
    private let probes: [WatchedThread]
    /// Whether the node has switched to a new history of the Raft log (timeline), as it does after
    /// a quorum recovery. Its bus connections are then reopened, so that their handshakes name the
    /// new timeline.
    private let changesTimeline: Bool

    fileprivate init(of engine: inout ClusterEngine, at now: Instant) {
        probes = engine.takeThreadProbes(at: now)
        identity = engine.peerIdentity
        actions = engine.takeActions()
        changesTimeline = engine.timeline != identity.timeline
        leaseDeadline = engine.leaseDeadline
        waitDeadline = engine.waitDeadline
        nextDeadline = engine.nextDeadline
        view = engine.isViewStale ? engine.makeView() : nil
    }

    /// Carries out everything, in this order:
    ///
    /// 1. A lease end that is earlier than the published one. Commands wait until step 5, because
    ///    the view may name the node to which they are redirected.
    /// 2. Messages. None of them waits for this disk, and their receivers must write to disk too
    ///    (Raft thesis, 10.2.1). Messages that must wait are part of their write.
    /// 3. Writes.
    /// 4. The view, with the routing for the data path. Quiesced data resumes in its new role.
    /// 5. A later lease end. It comes after the view, so that nobody uses the old routing with it.
    /// 6. Answers. Callers then find their change in the view. If there are answers, messages and
    ///    writes leave after them, because callers are waiting.
    package func carryOut(through ports: some NodePorts) {
        var isShorter = leaseDeadline < ports.publishedLease
        if Mutant.leaseEndsLate.isPlanted { isShorter = false }
        if Mutant.leaseBeforeRouting.isPlanted, !isShorter { publishLease(through: ports) }
        if isShorter { ports.publishLease(until: leaseDeadline, orWaitUntil: .distantFuture) }
        let (tasks, answers, resumes) = send(through: ports)
        var unsent = answers[...]
        if Mutant.answerBeforeView.isPlanted {
            while let (id, result) = unsent.popFirst() { ports.answer(id, result) }
        }
        if answers.isEmpty { handOver(tasks, to: ports) }
        if let view { ports.publish(view) }
        if resumes { ports.resume() }
        publishLease(through: ports)
        for (id, result) in unsent { ports.answer(id, result) }
        if !answers.isEmpty { handOver(tasks, to: ports) }
        if changesTimeline { ports.restartStreams() }
        for thread in probes { ports.probe(thread) }
        ports.wake(at: nextDeadline)
    }

    private func publishLease(through ports: some NodePorts) {
        ports.publishLease(until: leaseDeadline, orWaitUntil: waitDeadline)
    }

    private func handOver(_ tasks: [StoreTask], to ports: some NodePorts) {
        ports.flush()
        if !tasks.isEmpty { ports.write(tasks) }
    }

    private typealias Answer = (call: CallID, result: Result<EngineAnswer, ClusterError>)

    /// Sends the messages and requests among the actions.
    ///
    /// - Returns: The disk writes and answers that are still to be done, and whether a pause for a
    ///   failover ends.
    private func send(
        through ports: some NodePorts
    ) -> (tasks: [StoreTask], answers: [Answer], resumes: Bool) {
        var tasks: [StoreTask] = []
        var answers: [Answer] = []
        var resumes = false
        for action in actions {
            ports.willCarryOut(action)
            switch action {
            case .persist(let write): tasks.append(.write(write))
            case .message(let message, let address):
                ports.send(message, to: address, as: identity)
            case .datagram(let packet, let address):
                ports.send(packet, to: address, in: identity.cluster)
            case .renewStreams(let address): ports.renewStreams(to: address)
            case .saveSnapshot(let snapshot, let dropThrough):
                tasks.append(.snapshot(snapshot, dropThrough: dropThrough))
            case .distrustLog: tasks.append(.distrustLog)
            case .record(let stored): tasks.append(.record(stored))
            case .adopt(let stored): tasks.append(.adopt(stored))
            case .quiesce(let request, let id):
                ports.quiesce(request, as: id)
                resumes = false
            case .resume: resumes = true
            case .query(let question, let slots, let origin):
                ports.query(question, of: slots, for: origin)
            case .serve(let request, let origin): ports.serve(request, for: origin)
            case .answer(let id, let result): answers.append((id, result))
            case .log(let event): ports.note(event)
            }
        }
        return (tasks, answers, resumes)
    }
}

extension ClusterEngine {
    /// Reports the topology in use and the replication offset to the engine, and returns its
    /// pending actions. It is a single call because each access to an engine inside a class would
    /// copy the whole engine.
    ///
    /// - Parameters:
    ///   - version: The oldest topology that a thread still uses (``NodePorts/topologyInUse``).
    ///   - offset: This node's replication offset (``NodePorts/streamOffset``).
    package mutating func takeTurn(
        whileThreadsUse version: TopologyVersion, offset: UInt64, at now: Instant
    ) -> Turn {
        threadsUse(version, at: now)
        streamCame(to: offset)
        return Turn(of: &self, at: now)
    }

    /// Reports to the engine that these tasks are durable, in order.
    package mutating func finished(_ tasks: [StoreTask], at now: Instant) {
        for task in tasks {
            switch task {
            case .write(let write):
                persisted(write.token, releasing: write.messagesAfterFlush, at: now)
            case .snapshot(let snapshot, let dropThrough):
                snapshotSaved(snapshot.point, dropThrough: dropThrough, at: now)
            case .distrustLog: break
            case .record(let stored): recorded(stored)
            case .adopt(let stored): adopted(stored, at: now)
            }
        }
    }
}

extension [StoreTask] {
    /// Whether the tasks give the node a new member identity. Its bus connections must then be
    /// reopened with a new handshake.
    package var changesIdentity: Bool {
        contains { if case .adopt = $0 { true } else { false } }
    }
}
