// The target's side of a join. The target admits a sealed node and repeats the confirmation until
// the node arrives or cancels its join. `ClusterEngine+Joining` describes the protocol.

import EmberCluster
import RaftConsensus
import WireCodec

extension ClusterEngine {
    /// A sealed node of another cluster requests admission.
    mutating func admissionAsked(
        _ admission: NodeAdmission, into cluster: ClusterID, request id: UInt64,
        from peer: PeerIdentity, at now: Instant
    ) {
        guard state.nodes[identity.node] != nil else {
            return emit(
                .reply(id: id, .refused(.notReady("the node is starting"))), to: peer.address)
        }
        guard cluster == identity.cluster else {
            // The node is sealed for a cluster that this node has left. The answer names the
            // present cluster.
            let own = introduction(.confirm, at: now)
            return emit(.reply(id: id, .introduced(own)), to: peer.address)
        }
        if let seal = state.seal {
            // Both clusters are sealed for each other. The one with the smaller id removes its
            // seal.
            if seal.target == peer.cluster, identity.cluster < peer.cluster {
                takeBack(seal, .joinRefused(.sealed(target: identity.cluster)), at: now)
            }
            let refusal = ClusterError.joining(target: seal.target)
            return emit(.reply(id: id, .refused(refusal)), to: peer.address)
        }
        if let refusal = levelRefusal(of: peer) {
            return emit(.reply(id: id, .refused(.joinRefused(refusal))), to: peer.address)
        }
        self.request(
            .admission(admission.by(peer, at: state)), for: .peer(request: id, peer), at: now)
    }

    func acceptance(of admission: NodeAdmission, _ outcome: ApplyOutcome) -> BusReply {
        if case .refused(let error) = outcome { return .refused(error) }
        guard let node = state.nodes[admission.id], node.joinNonce == admission.nonce else {
            return .refused(.notReady("the admission is not applied here yet"))
        }
        return .joined(acceptance(of: node))
    }

    private func acceptance(of node: ClusterNode) -> JoinAcceptance {
        JoinAcceptance(
            node: node.id, cluster: identity.cluster, raftID: RaftID(node.raftID),
            revision: node.revision, nonce: node.joinNonce)
    }

    /// Reports a mix of loopback and other addresses. Nodes on one machine reach each other at both
    /// kinds, but clients on other machines do not.
    mutating func noteMixedHosts(_ admission: NodeAdmission) {
        guard raft.isLeader, admission.address.isLoopback != address.isLoopback else { return }
        note(.hostsMixed(admission.id, admission.address))
    }

    // MARK: Duties

    /// Confirms the admission to each node that has not arrived.
    mutating func attendArrivals(at now: Instant) {
        for id in controllers.arrivals.due(for: state.arrivals, at: now) {
            guard let node = state.nodes[id] else { continue }
            emit(.reply(id: 0, .joined(acceptance(of: node))), to: node.address)
        }
    }

    /// The node was admitted, but it has cancelled its join.
    mutating func joinWithdrawn(
        with nonce: UInt64, from peer: PeerIdentity, at now: Instant
    ) {
        guard raft.isLeader, state.arrivals[peer.node]?.nonce == nonce else { return }
        proposeInternally(.withdrawNode(peer.node, nonce: nonce), at: now)
    }
}

extension NodeAddress {
    /// Whether only processes of the same machine can use it.
    fileprivate var isLoopback: Bool {
        host == "::1" || host == "localhost" || host.hasPrefix("127.")
    }
}
