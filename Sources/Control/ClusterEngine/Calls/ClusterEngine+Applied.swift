// A change of users or functions must hold on every node when its caller gets the answer. So the
// caller's node asks each member to catch up, and names those that do not confirm it in time.

@_spi(Mutants) import EmberCluster
import GossipProtocol
import RaftConsensus
import WireCodec

extension ClusterEngine {
    mutating func awaitApplied(_ index: Revision, for caller: CallID, at now: Instant) {
        guard hasRoomForCalls else { return outbox.answer(caller, .failure(.overloaded)) }
        var wait = ApplyWatch.Wait(
            id: local.nextRequestID(), caller: caller,
            deadline: now.advanced(by: ApplyWatch.timeout), awaited: [], absent: [])
        for node in state.nodes where node.id != local.id {
            outbox.ask(.catchUp(index), as: wait.id, to: node.address)
            if gossip.health(of: node.id)?.isPresent == false {
                wait.absent.insert(node.id)
            } else {
                wait.awaited.insert(node.id)
            }
        }
        applyWatch.add(wait)
    }

    mutating func catchUpAsked(
        to index: LogIndex, as id: UInt64, by peer: PeerIdentity, at now: Instant
    ) {
        applyWatch.add(
            ApplyWatch.Request(
                id: id, address: peer.address, index: index,
                deadline: now.advanced(by: ApplyWatch.timeout)))
        want(index, from: peer.address, isUrgent: true, at: now)
    }

    /// After a restart, the view has the users and functions of the disk until the log is applied.
    var showsApplied: Bool { recovery.remembered == nil }

    /// Clients are checked against the view, and messages leave before the view of their turn. So
    /// a request is confirmed one turn after its entry was applied.
    mutating func advanceApplyWatch(at now: Instant) {
        endApplyWaits(at: now)
        for request in applyWatch.takeSatisfied(at: now) {
            outbox.send(.reply(id: request.id, .caughtUp), to: request.address)
        }
        guard showsApplied, applyWatch.needsView(of: applied) else { return }
        outbox.invalidateView()
        clock.wake(at: now)
    }

    mutating func endApplyWaits(at now: Instant) {
        for wait in applyWatch.takeEnded(at: now) {
            var lagging = wait.awaited.union(wait.absent)
            if Mutant.absentNodeNotNamed.isPlanted { lagging = wait.awaited }
            outbox.answer(wait.caller, .success(.lagging(lagging.sorted())))
        }
    }
}
