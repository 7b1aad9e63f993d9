import ClusterEngine
import EmberCluster
import GossipProtocol

extension VirtualCluster {
    /// A process dies, and its witness notifies the others at once.
    func killWithWitness(_ index: Int, streamEndsAt end: UInt64 = 0) {
        let deathNotice = nodes[index].engine?.deathNotice
        kill(index)
        guard let deathNotice else { return }
        for node in nodes.indices where deathNotice.receivers.contains(nodes[node].address) {
            deliver(deathNotice.packet(endingAt: end), to: node)
        }
    }

    func deliver(_ packet: GossipPacket, to node: Int) {
        nodes[node].engine?.receive(packet, at: now)
        carryOut(node)
    }
}
