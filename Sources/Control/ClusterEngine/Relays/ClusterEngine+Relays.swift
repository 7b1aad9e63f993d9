// Requests and replies go through a third member while a link is cut (see "A second route" in
// ClusterEngine/DESIGN.md). `Outbox` chooses the route, and a relayed message is dispatched like a
// direct one. So no other part of the engine knows about relays, and no rule of safety depends on
// them.

import EmberCluster
import GossipProtocol
import RaftConsensus
import WireCodec

extension ClusterEngine {
    /// How many members are tried at once in the search for a relay around a broken link. It is
    /// lower in a large cluster, because all nodes search at the same time when the leader stalls.
    private var relaysPerSearch: Int { state.isLarge ? 2 : 5 }

    /// The members that can be relays or be reached through one. After a restart they come from the
    /// log on disk, because catching up may need a relay, and a cluster without a quorum applies
    /// nothing.
    var routableMembers: OrderedTable<ClusterNode> { (recovery.remembered ?? state).nodes }

    // MARK: Finding routes

    mutating func probeRoutes(at now: Instant) {
        for probe in outbox.routes.takeProbes(heartbeat: routeHeartbeat, at: now) {
            guard let node = routableMembers.first(where: { $0.address == probe.address }),
                node.id != local.id, gossip.report(of: node.id)?.hasEnded != true
            else {
                outbox.routes.forget(probe.address)
                continue
            }
            let ping = BusMessage.streamPing(probe.sequence)
            outbox.send(ping, to: node.address, through: nil)
            if let relay = probe.relay {
                outbox.send(ping, to: node.address, through: relay)
                if probe.isNewRoute { relayBegan(to: node.id, through: relay, at: now) }
            }
            // Do not search for a relay to a member that gossip reports as dead, unless it is the
            // leader. After a mass failure, such searches would flood the voters with pings.
            let mayBeAlive =
                gossip.health(of: node.id)?.isPresent != false || RaftID(node.raftID) == leader
            guard let search = probe.search, mayBeAlive else { continue }
            for relay in relayCandidates(to: node, search: search) where relay != probe.relay {
                outbox.send(ping, to: node.address, through: relay)
            }
        }
    }

    /// The members to try as relays in this round of a search. The Raft group comes first, because
    /// its members have connections to each other. Each round continues where the last one stopped,
    /// so every member is tried in the end. Each node begins at a different member, to spread the
    /// load.
    private func relayCandidates(to target: ClusterNode, search: Int) -> [NodeAddress] {
        let group = raft.configuration
        func usable(inGroup: Bool) -> [ClusterNode] {
            let nodes = routableMembers.filter {
                group.contains(RaftID($0.raftID)) == inGroup && $0.id != local.id
                    && $0.address != target.address && $0.address != .none
                    && gossip.health(of: $0.id)?.isPresent != false
                    && outbox.routes.isDirect($0.address)
            }
            let start = Int(local.raftID.rawValue % UInt64(max(1, nodes.count)))
            return Array(nodes[start...] + nodes[..<start])
        }
        var ordered = usable(inGroup: true)
        if ordered.count < (search + 1) * relaysPerSearch { ordered += usable(inGroup: false) }
        return (0..<min(relaysPerSearch, ordered.count)).map {
            ordered[(search * relaysPerSearch + $0) % ordered.count].address
        }
    }

    private mutating func relayBegan(to node: NodeID, through relay: NodeAddress, at now: Instant) {
        outbox.log(.routeChanged(to: node, relay: relay))
        guard leader == nil || leader.flatMap(addresses.node) == node else { return }
        guide.seekSoon()
        renewLeaseSoon(at: now)
    }

    /// Begins to probe the link to a member that has not answered a gossip datagram. This finds cut
    /// links that no bus request uses, such as those of replication.
    mutating func doubtLink(to node: ClusterNode) {
        let needsHelpers = !isSlowedDown && gossip.report(of: node.id)?.reachedBy == .helper
        // A node with many cut links may go through several rounds of probes before it picks a
        // helper that reaches the member. So once it needs a relay, each missed probe is a reason.
        let hasCutLinks = !state.isLarge && outbox.routes.hasRelays
        guard needsHelpers || hasCutLinks || isImportantPeer(node),
            gossip.health(of: node.id)?.isPresent == true
        else { return }
        outbox.routes.expectAnswer(from: node.address)
    }

    /// Whether the node is the leader, or a member of this node's shard.
    private func isImportantPeer(_ node: ClusterNode) -> Bool {
        RaftID(node.raftID) == leader || node.shard == state.nodes[local.id]?.shard
    }

    /// Returns the members that have been reachable only through a relay for some time, for
    /// ``HealthReport/cutPeers``. Their direct links keep being probed until they work again.
    mutating func watchCutPeers(at now: Instant) -> [NodeID] {
        guard outbox.routes.hasRelays else { return [] }
        let relayed = state.nodes.filter { outbox.routes.relay(to: $0.address) != nil }
        let watched = (relayed.filter(isImportantPeer) + relayed.filter { !isImportantPeer($0) })
            .prefix(HealthReport.cutPeerLimit)
        for node in watched { outbox.routes.keep(node.address, at: now) }
        return watched.filter { node in
            let since = outbox.routes.relayedSince(node.address) ?? now
            return since.duration(to: now) >= healthLimits.cutTime
        }.map(\.id)
    }

    // MARK: Receiving

    /// Forwards a member's message to a third member that it cannot reach directly. The message is
    /// forwarded only once, so it cannot loop.
    mutating func relay(
        _ message: BusMessage, from peer: PeerIdentity, to address: NodeAddress, at now: Instant
    ) {
        guard !outbox.routes.mayHaveOldMessages(at: now) else { return }
        let members = routableMembers
        guard members[peer.node] != nil, address != .none, address != local.address,
            members.contains(where: { $0.address == address })
        else { return }
        outbox.send(.relayed(message, from: peer), to: address, through: nil)
    }

    /// Handles a message from `origin` that the member `relay` has forwarded.
    mutating func relayed(
        _ message: BusMessage, from origin: PeerIdentity, by relay: PeerIdentity, at now: Instant
    ) {
        guard origin.cluster == local.cluster, origin.address != relay.address,
            origin.node != local.id, routableMembers[relay.node] != nil
        else { return }
        // In a large cluster, a refutation has so many paths that cut links do not swallow it.
        if case .streamPong = message, !state.isLarge {
            gossip.memberAnswered(origin.node, through: relay.node)
        }
        dispatch(message, from: origin, through: relay.address, at: now)
    }

    /// Updates the routes according to whether a message has arrived directly or through a relay.
    mutating func noteRoute(
        of message: BusMessage, from peer: PeerIdentity, through relay: NodeAddress?,
        at now: Instant
    ) {
        switch (message, relay) {
        case (.reply, nil): _ = outbox.routes.answeredDirectly(by: peer.address, isPong: false)
        case (.streamPong, nil):
            guard outbox.routes.answeredDirectly(by: peer.address, isPong: true) else { return }
            outbox.log(.routeChanged(to: peer.node, relay: nil))
        case (.reply, let relay?), (.streamPong, let relay?):
            let sequence: UInt64? =
                if case .streamPong(let number) = message { number } else { nil }
            outbox.routes.answered(
                by: peer.address, through: relay, sequence: sequence,
                heartbeat: routeHeartbeat, at: now)
        case (.request, let relay?):
            guard outbox.routes.asked(by: peer.address, through: relay, at: now) else { return }
            relayBegan(to: peer.node, through: relay, at: now)
        default: break
        }
    }
}
