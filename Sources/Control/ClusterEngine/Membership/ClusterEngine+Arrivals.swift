// The admitting cluster's side of a join. It adds the joining node to its log, and repeats the
// confirmation until the node reports as a member ("arrives") or cancels its join.
// `ClusterEngine+Joining` describes the protocol.

import EmberCluster
import RaftConsensus
import WireCodec

extension ClusterEngine {
    /// Handles the request for admission from a node that has committed to joining this cluster.
    mutating func admissionAsked(
        _ admission: NodeAdmission, into cluster: ClusterID, request id: UInt64,
        from peer: PeerIdentity, at now: Instant
    ) {
        guard state.nodes[local.id] != nil else {
            return outbox.reply(.refused(.notReady("the node is starting")), as: id, to: peer)
        }
        guard cluster == local.cluster else {
            // The sender wants to join a cluster that this node has left, so answer with this
            // node's present cluster.
            let own = introduction(.confirm, at: now)
            return outbox.reply(.introduced(own), as: id, to: peer)
        }
        if let seal = state.seal {
            // If each of the two nodes is trying to join the other, the one with the smaller
            // cluster id cancels its join.
            if seal.target == peer.cluster, local.cluster < peer.cluster {
                takeBack(seal, .joinRefused(.sealed(target: local.cluster)), at: now)
            }
            let refusal = ClusterError.joining(target: seal.target)
            return outbox.reply(.refused(refusal), as: id, to: peer)
        }
        if let refusal = levelRefusal(of: peer) {
            return outbox.reply(.refused(.joinRefused(refusal)), as: id, to: peer)
        }
        self.request(
            .admission(admission.by(peer)), for: .peer(request: id, peer), at: now)
    }

    func acceptance(of admission: NodeAdmission, _ outcome: ApplyOutcome) -> BusReply {
        if case .refused(let error) = outcome { return .refused(error) }
        guard let node = state.nodes[admission.id], node.joinNonce == admission.nonce else {
            return .refused(
                .notReady(
                    """
                    this node has not yet learned that the new node was added to the cluster; try \
                    again
                    """))
        }
        return .joined(acceptance(of: node))
    }

    private func acceptance(of node: ClusterNode) -> JoinAcceptance {
        JoinAcceptance(
            node: node.id, cluster: local.cluster, raftID: RaftID(node.raftID),
            revision: node.revision, nonce: node.joinNonce)
    }

    /// Reports a mix of loopback and other addresses. Nodes on one machine reach each other at both
    /// kinds, but clients on other machines do not.
    mutating func noteMixedHosts(_ admission: NodeAdmission) {
        guard raft.isLeader, admission.address.isLoopback != local.address.isLoopback else {
            return
        }
        outbox.log(.hostsMixed(admission.id, admission.address))
    }

    // MARK: The leader

    /// Resends the confirmation to each admitted node that has not yet reported as a member.
    mutating func attendArrivals(at now: Instant) {
        for id in controllers.arrivals.due(for: state.arrivals, at: now) {
            guard let node = state.nodes[id] else { continue }
            outbox.send(.reply(id: 0, .joined(acceptance(of: node))), to: node.address)
        }
    }

    /// The node was admitted, but it has cancelled its join.
    mutating func joinWithdrawn(
        with nonce: UInt64, from peer: PeerIdentity, at now: Instant
    ) {
        guard raft.isLeader, state.arrivals[peer.node]?.nonce == nonce else { return }
        proposeInternally(.cancelJoin(peer.node, nonce: nonce), at: now)
    }
}

extension NodeAddress {
    /// Whether the host is a loopback address, which only processes on the same machine can reach.
    fileprivate var isLoopback: Bool {
        host == "::1" || host == "localhost" || host.hasPrefix("127.")
    }
}
