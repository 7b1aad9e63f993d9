// An event may outlive the process that it was scheduled for. The world compares the process's ID
// in one place, so that no handler acts on a later process of the same node.

import ClusterEngine
import EmberCluster
import NodeDriver

/// Names one process of a node, from its start to its end.
struct ProcessID: Equatable {
    /// ``SimNode/index``.
    let node: Int
    let bootCount: Int
}

/// An event for one process. It waits while that process is paused.
enum ProcessEvent {
    /// The engine's timer with this number has fired.
    case timer(UInt64)
    /// An attempt to connect has ended. The link is nil if it failed.
    case connected(SimStream, SimLink?)
    /// The disk has finished the writes to the Raft log that were under way.
    case disk
    case call(EngineCall, in: ClusterID?, PendingCalls.Answer)
    /// The service has the answer for another node.
    case served(Result<ServiceReply, ClusterError>, for: QueryOrigin)
    /// A long command ends.
    case command(DataRequest)
    /// The I/O thread sends the reply that it has composed.
    case flush(WrittenReply)
    /// The replicas have all effects up to this offset.
    case released(offset: UInt64)
    case heldCheck
    /// The I/O thread looks at a client that waits for keys.
    case blockedCheck(DataRequest)
    case thread(ThreadTask)
    /// The I/O thread wakes, because the topology has changed.
    case refresh
    /// The data thread answers the control thread.
    case dataReport(DataReport)
    /// Nil: the next task of the data thread's queue.
    case dataWork(DataWork?)
    case keys(KeyTask)
    /// The message thread takes the step that it has planned for this time.
    case messageStep(Int64)
    /// The engine has new inputs, and takes its next turn.
    case turn
    case stop
    /// A task of the process goes on.
    case wake(UnsafeContinuation<Void, Never>)
}

extension World {
    func dispatch(_ event: ProcessEvent, at node: SimNode) {
        switch event {
        case .timer(let number):
            guard node.process?.timer.fire(number) == true else { return }
            trace(.timer, node, 0) { "tick" }
            tick(node)
        case .connected(let stream, let link): finishConnecting(stream, link, of: node)
        case .disk where node.areFlushesHanging, .keys(.flushed) where node.areFlushesHanging:
            schedule(event, for: node, at: time + 100_000_000)
        case .disk: finishDisk(of: node)
        case .call(let call, let cluster, let answer): begin(call, in: cluster, at: node, answer)
        case .served(let reply, let origin): input(node) { $0.served(reply, for: origin, at: $1) }
        case .command(let request): execute(request, at: node)
        case .flush(let written): flush(written, of: node)
        case .released(let offset): release(through: offset, at: node)
        case .heldCheck:
            guard node.process?.nextHeldCheck == time else { return }
            node.process?.nextHeldCheck = nil
            checkHeld(node)
        case .blockedCheck(let request): checkBlocked(request, at: node)
        case .thread(let task): carryOut(task, at: node)
        case .refresh: refreshGate(node)
        case .dataReport(let report):
            guard let process = node.process else { return }
            input(node) { process.dispatcher.receive(report, for: &$0, at: $1) }
        case .dataWork(let work): carryOut(work, at: node)
        case .keys(let task): carryOut(task, at: node)
        case .messageStep(let due): node.process?.messageThread?.step(plannedFor: due)
        case .turn: takeTurn(of: node)
        case .stop: stop(node)
        case .wake(let continuation): continuation.resume()
        }
    }

    /// Answers the caller that waits for an event whose process has ended.
    func abandon(_ event: ProcessEvent) {
        switch event {
        case .call(_, _, let answer): answer.resume(returning: Self.gone)
        case .command(let request): answer(request, .notServed)
        case .flush(let written): answer(written.request, .closed)
        case .wake(let continuation): continuation.resume()
        default: break
        }
    }
}
