// Carries out gossip's actions: it sends packets and syncs, and reacts to changes of members'
// health.

import EmberCluster
import GossipProtocol
import RaftConsensus
import WireCodec

extension ClusterEngine {
    mutating func drainGossip(at now: Instant) {
        guard gossip.hasActions else { return }
        for action in gossip.drainActions() { gossiped(action, at: now) }
    }

    private mutating func gossiped(_ action: GossipAction, at now: Instant) {
        switch action {
        case .send(var packet, let node):
            if packet.body != .gossip { packet.sighting = sighting(at: now) }
            if let address = state.nodes[node]?.address, address != .none {
                outbox.add(.datagram(packet, to: address))
            }
            if case .ping(let sequence, _) = packet.body, isAlive(node) {
                meter.links.gossipPinged(node, sequence: sequence, at: now)
            }
        case .sync(let sync, let node):
            outbox.send(.gossipSync(sync), to: state.nodes[node]?.address)
        case .streamPing(let node, let sequence):
            guard let node = state.nodes[node], node.address != .none else { return }
            outbox.send(.streamPing(sequence), to: node.address)
            doubtLink(to: node)
        case .healthChanged(let event):
            outbox.invalidateView()
            outbox.log(.memberHealth(event.id, from: event.old, to: event.new))
            if event.old == .dead || event.new == .dead,
                let address = state.nodes[event.id]?.address
            {
                outbox.add(.renewStreams(to: address))
            }
            if hasEnded(event.id) { processEnded(event.id, at: now) }
        case .restarted(let node, let boot, _, _):
            outbox.invalidateView()
            outbox.log(.memberRestarted(node, boot: boot))
        case .addressDiffers(let node, let listed, let heard):
            outbox.log(.addressDiffers(node, listed: listed, heard: heard))
        case .datagramsLost(let node):
            if let address = state.nodes[node]?.address, outbox.routes.isDirect(address) {
                outbox.log(.datagramsLost(node, at: address))
            }
        case .topologyHeard(let hint, let node):
            if hint.revision == state.revision {
                topologyDiffers(from: node, hint, at: now)
            } else {
                follower.preview.heard(of: hint.revision, at: state.nodes[node]?.address)
                wantGossiped(LogIndex(hint.revision), from: node, at: now)
            }
        case .bootSuperseded(let later): superseded(by: later, at: now)
        case .leaveFinished:
            outbox.log(.leaveFinished)
        }
    }
}
