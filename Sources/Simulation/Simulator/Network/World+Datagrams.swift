import ClusterEngine
import EmberCluster
import GossipProtocol
import WireCodec

extension World {
    /// Sends one gossip packet in its wire form. It may be lost, doubled, damaged or overtaken.
    func send(
        _ packet: GossipPacket, from node: SimNode, to address: NodeAddress, in cluster: ClusterID
    ) {
        guard let target = network.node(at: address, from: node.index),
            let bytes = GossipDatagram.bytes(cluster: cluster, packet)
        else { return }
        counters.datagrams += 1
        network.count(bytes.count, from: node.index, to: target)
        if network.isBlocked(node.index, target) { return }
        if network.drawLoss(node.index, target) { return }
        let copies = network.random.chance(plan.network.duplication) ? 2 : 1
        for _ in 0..<copies {
            var copy = bytes
            if network.random.chance(plan.network.corruption) {
                let offset = network.random.below(copy.count)
                copy[offset] ^= 1 << UInt8(network.random.below(8))
            }
            for arriving in attacker?.datagrams(replacing: copy) ?? [copy] {
                schedule(.datagram(to: target, arriving), at: time + network.drawLatency())
            }
        }
    }

    func receiveDatagram(_ bytes: [UInt8], at node: SimNode) {
        guard let process = node.process else { return }
        trace(.datagram, node, UInt64(bytes.count)) { "datagram of \(bytes.count) bytes" }
        let packet: GossipPacket
        do {
            packet = try GossipDatagram.decode(bytes, in: process.identity.cluster)
        } catch {
            counters.refusals += 1
            return
        }
        for checker in checkers { checker.received(packet, by: node, in: self) }
        input(node) { engine, now in engine.receive(packet, at: now) }
    }
}
