// An operator, or a tool, asks that leadership of the Raft group moves to another node. The leader
// starts the transfer, and every node sees for itself whether it succeeds.

import EmberCluster
import GossipProtocol
import RaftConsensus
import WireCodec

extension ClusterEngine {
    mutating func transfer(
        to node: NodeID?, for origin: PendingCall.Origin, at now: Instant
    ) {
        guard hasRoomForCalls else {
            return deliver(
                LeadershipTransfers.Answer(origin: origin, result: .failure(.overloaded)))
        }
        let id = local.nextRequestID()
        transfers.begin(to: node, as: id, for: origin, at: now)
        attemptTransfer(id, at: now)
        clock.wake(by: now.advanced(by: EngineClock.busyInterval))
    }

    mutating func attemptTransfer(_ id: UInt64, at now: Instant) {
        guard let transfer = transfers[id], case .waiting = transfer.stage else { return }
        switch leadership {
        case .here: handOver(transfer, at: now)
        // Two nodes that take each other for the leader would forward the request for ever.
        case .elsewhere where transfer.origin.isPeer, .unknown where transfer.origin.isPeer:
            endTransfer(id, .failure(.noLeader))
        case .elsewhere(let leader):
            outbox.ask(.transfer(to: transfer.node), as: id, to: address(of: leader))
            transfers.forwarded(id, to: leader, at: now)
        case .unknown: transfers.postpone(id, at: now)
        }
    }

    mutating func retryTransfers(at now: Instant) {
        for step in transfers.dueSteps(leader: leader, at: now) {
            switch step {
            case .attempt(let id): attemptTransfer(id, at: now)
            case .check(let id, let member, let term): checkTransfer(id, to: member, from: term)
            case .end(let id, let error): endTransfer(id, .failure(error))
            }
        }
    }

    /// The leader was asked to hand leadership over.
    private mutating func handOver(_ transfer: LeadershipTransfer, at now: Instant) {
        let target: RaftID
        switch successor(transfer.node) {
        case .failure(let error): return endTransfer(transfer.id, .failure(error))
        case .success(let id): target = id
        }
        do {
            // A transfer succeeds when the target leads in a later term than the recorded one. If
            // this leader is itself the target, record the previous term, so that it succeeds at
            // once.
            let isHere = target == local.raftID
            let term = isHere ? Term(raft.term.rawValue - 1) : raft.term
            try raft.transferLeadership(to: target, at: now)
            transfers.handingOver(transfer.id, to: target, from: term)
            if case .peer(let request, let peer) = transfer.origin {
                // Reply as soon as the transfer starts, because this node is about to step down.
                // The requester observes the outcome of the election itself.
                outbox.reply(.handingOver(to: target, from: term), as: request, to: peer)
                _ = transfers.end(transfer.id, .failure(.noLeader))
            }
        } catch {
            transfers.postpone(transfer.id, at: now)
        }
    }

    private func successor(_ node: NodeID?) -> Result<RaftID, ClusterError> {
        guard let node else {
            guard raft.configuration.voters.contains(where: { $0 != local.raftID }) else {
                return .failure(
                    .blocked([
                        Blocker(
                            code: .lastNode, subject: "node:\(local.id)",
                            message: """
                                leadership cannot be transferred, because no other node is a voter
                                """)
                    ]))
            }
            let best = raft.status.peers.filter { raft.configuration.isVoter($0.id) }
                .filter { addresses.node(of: $0.id).map { isAlive($0) } ?? false }
                .max { ($0.match, $1.id) < ($1.match, $0.id) }
            return best.map { .success($0.id) }
                ?? .failure(
                    .notReady("leadership cannot be transferred, because no other voter is alive"))
        }
        guard let record = state.nodes[node] else { return .failure(.unknownNode(node)) }
        guard raft.configuration.voters.contains(RaftID(record.raftID)) else {
            return .failure(
                .unsupported(
                    """
                    node \(node) is not a voter; make it a voter first with PUT \
                    /v1/nodes/{id}/voting
                    """))
        }
        guard isAlive(node) else {
            return .failure(.unreachable(address: record.address.respAuthority))
        }
        return .success(RaftID(record.raftID))
    }

    func isAlive(_ node: NodeID) -> Bool {
        node == local.id || gossip.health(of: node) == .alive
    }

    /// Ends the request if the member leads now, or if the transfer has failed.
    private mutating func checkTransfer(_ id: UInt64, to member: RaftID, from term: Term) {
        guard let leader else { return }
        if leader == member, leaderTerm > term {
            let node = addresses.node(of: member) ?? local.id
            endTransfer(id, .success(.leads(node, term: leaderTerm)))
        } else if leaderTerm > term {
            endTransfer(
                id,
                .failure(
                    .notReady(
                        """
                        the leadership transfer failed, because a different node was elected \
                        leader; try again
                        """)))
        } else if raft.isLeader, raft.transferTarget == nil {
            endTransfer(
                id,
                .failure(
                    .notReady(
                        """
                        the requested node did not become the leader in time; try the transfer \
                        again
                        """)))
        }
    }

    private mutating func endTransfer(_ id: UInt64, _ result: Result<EngineAnswer, ClusterError>) {
        deliver(transfers.end(id, result))
    }

    mutating func deliver(_ answer: LeadershipTransfers.Answer?) {
        guard let answer else { return }
        switch (answer.origin, answer.result) {
        case (.service(let caller), let result): outbox.answer(caller, result)
        case (.engine, _): preconditionFailure("the engine transfers leadership without a request")
        case (.peer(let request, let peer), .failure(let error)):
            outbox.reply(.refused(error), as: request, to: peer)
        case (.peer(let request, let peer), .success):
            // A peer's request ends when the transfer begins.
            preconditionFailure("request \(request) of \(peer.node) was still under way")
        }
    }
}
