// The admitting cluster's side of a join. It adds the joining node to its log, and repeats the
// confirmation until the node reports as a member ("arrives") or cancels its join.
// `ClusterEngine+Joining` describes the protocol.

import EmberCluster
import RaftConsensus
import WireCodec

extension ClusterEngine {
    /// The longest log that a new member replays. Beyond it, decoding and saving the state is
    /// cheaper than applying the entries.
    private static let replayLimit: UInt64 = 64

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
        var admission = admission.by(peer)
        if !state.formation.sharesEntries {
            // Some members may not read a profile, so the node reports its parts after the join.
            admission.profile = nil
        } else if admission.profile == nil {
            endMeetings(with: peer.node, .joinerIsEarlierBuild)
            return outbox.reply(.refused(.joinerIsEarlierBuild), as: id, to: peer)
        }
        request(.admission(admission), for: .peer(request: id, peer), at: now)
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

    /// The state that a new member gets in place of a long log; nil if it gets entries. It includes
    /// the member's admission, so the joiners of one wave share one encoding.
    func firstState(for peer: PeerIdentity, _ request: TopologyRequest) -> StatePosition? {
        guard request.last.index == .zero, applied.rawValue > Self.replayLimit,
            let node = state.nodes[peer.node]
        else { return nil }
        return StatePosition(index: LogIndex(node.raftID), offset: 0)
    }

    /// Reacts to an applied change that adds a node or gives nodes their roles.
    mutating func formingChanged(
        by change: ClusterCommand, _ outcome: ApplyOutcome, at now: Instant
    ) {
        if case .admitNode(let admission) = change.action {
            controllers.pendingAdmissions.remove(admission.nonce)
        }
        // A bootstrap ends when each primary has reported, with a request, that it has its slots.
        if case .assignSlots(let assignments) = change.action, outcome == .changed,
            let shard = leaseKey?.shard, assignments.contains(where: { $0.shard == shard })
        {
            renewLeaseSoon(at: now)
        }
        guard raft.isLeader, outcome == .changed else { return }
        // The next step begins at once. Gossip would take a second to reach the nodes for it.
        switch change.action {
        case .seal, .unseal: clock.wake(at: now)
        case .admitNode(let admission): noteMixedHosts(admission)
        case .replicate(let node, let shard, _):
            inform(node, at: now)
            if let primary = state.shards[shard]?.primary { inform(primary, at: now) }
        case .assignSlots(let assignments):
            for primary in assignments.compactMap({ state.shards[$0.shard]?.primary }) {
                inform(primary, at: now)
            }
        default: break
        }
    }

    /// Reports a mix of loopback and other addresses. Nodes on one machine reach each other at both
    /// kinds, but clients on other machines do not.
    private mutating func noteMixedHosts(_ admission: NodeAdmission) {
        guard admission.address.isLoopback != local.address.isLoopback else {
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

extension ClusterError {
    /// The joiner knows level 8, but not the shared entries that this cluster's log has.
    fileprivate static let joinerIsEarlierBuild = ClusterError.unsupported(
        """
        the joining node runs an earlier build, which cannot read this cluster's log; install the \
        cluster's version of ember-node on that node
        """)
}

extension NodeAddress {
    /// Whether the host is a loopback address, which only processes on the same machine can reach.
    fileprivate var isLoopback: Bool {
        host == "::1" || host == "localhost" || host.hasPrefix("127.")
    }
}
