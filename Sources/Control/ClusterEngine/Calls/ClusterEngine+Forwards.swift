// A client's request or a question goes to the node that has the answer (see "Any node answers" in
// ClusterService/DESIGN.md). The engine only carries it: the service of that node answers, on
// another thread.

package import EmberCluster
import GossipProtocol
import RaftConsensus
import WireCodec

extension ClusterEngine {
    // MARK: Asking

    mutating func forward(
        _ request: ServiceRequest, within timeout: Duration, for caller: CallID, at now: Instant
    ) {
        guard hasRoomForCalls else { return outbox.answer(caller, .failure(.overloaded)) }
        let members = routableMembers
        guard let member = members[request.node] else {
            return outbox.answer(caller, .failure(.unknownNode(request.node)))
        }
        // Without a quorum, the log cannot record that a member has moved. Gossip then probes the
        // old address, and takes the member for dead. A quorum recovery must reach it all the same.
        let address = addresses.address(of: RaftID(member.raftID), in: members) ?? member.address
        let hasMoved = address != member.address
        guard hasMoved || gossip.health(of: request.node)?.isPresent != false else {
            return outbox.answer(caller, .success(.forwarded(.silent)))
        }
        let id = local.nextRequestID()
        forwards.add(
            ForwardBook.Forward(
                id: id, caller: caller, request: request, address: address,
                deadline: now.advanced(by: timeout), isLong: timeout > ForwardBook.shortTimeout,
                hasMoved: hasMoved))
        sendForwards(to: request.node)
        clock.wake(by: now.advanced(by: timeout))
    }

    /// Ends a forwarded request with the peer's answer. Late and repeated answers are ignored, and
    /// so are answers from a node that was not asked.
    mutating func endForward(
        _ id: UInt64, of peer: PeerIdentity, with result: Result<EngineAnswer, ClusterError>
    ) {
        end(forwards.take { $0.id == id && $0.request.node == peer.node }, with: result)
    }

    mutating func forwardsUnreachable(_ address: NodeAddress, _ failure: ReachFailure) {
        end(
            forwards.take { $0.address == address },
            with: .success(.forwarded(.notReached(failure))))
    }

    /// Ends the requests that are late, and those to nodes that are gone.
    mutating func endForwards(lateAt time: Instant) {
        guard forwards.count > 0 else { return }
        let gossip = gossip
        let ended = forwards.take {
            $0.deadline <= time
                || !$0.hasMoved && gossip.health(of: $0.request.node)?.isPresent == false
        }
        end(ended, with: .success(.forwarded(.silent)))
    }

    private mutating func end(
        _ ended: [ForwardBook.Forward], with result: Result<EngineAnswer, ClusterError>
    ) {
        for forward in ended { outbox.answer(forward.caller, result) }
        for node in Set(ended.map(\.request.node)).sorted() { sendForwards(to: node) }
    }

    private mutating func sendForwards(to node: NodeID) {
        for forward in forwards.takeSendable(to: node) {
            outbox.ask(.forward(forward.request), as: forward.id, to: forward.address)
        }
    }

    // MARK: Answering

    mutating func forwardAsked(_ request: ServiceRequest, as id: UInt64, by peer: PeerIdentity) {
        // Ignore a request for a former member whose address this node has taken over.
        guard request.node == local.id else { return }
        guard forwards.beginServing() else {
            return outbox.reply(.refused(.overloaded), as: id, to: peer)
        }
        outbox.add(.serve(request, for: .peer(request: id, peer.address)))
    }

    /// Sends this node's reply to a forwarded request back to the peer that forwarded it. Call this
    /// when an ``EngineAction/serve(_:for:)`` action is complete.
    package mutating func served(
        _ reply: Result<ServiceReply, ClusterError>, for origin: QueryOrigin, at now: Instant
    ) {
        forwards.endServing()
        guard !local.isAdopting, case .peer(let id, let address) = origin else { return }
        switch reply {
        case .success(let reply): outbox.send(.reply(id: id, .forwarded(reply)), to: address)
        case .failure(let error): outbox.send(.reply(id: id, .refused(error)), to: address)
        }
        clock.markDirty(at: now)
    }
}
