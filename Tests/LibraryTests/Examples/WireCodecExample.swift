import EmberCluster
import GossipProtocol
import WireCodec

extension Example {
    func wireCodec() throws {
        var random = SplitMix64(seed: 1)
        let cluster = ClusterID.random(using: &random)
        let packet = GossipPacket(
            sender: .random(using: &random), boot: Boot(epoch: 1, nonce: 0), topologyHint: .none,
            body: .ack(sequence: 7), rumors: [])

        // A datagram has a header of 30 bytes, and then the packet.
        guard let bytes = GossipDatagram.bytes(cluster: cluster, packet) else {
            fatalError("the packet does not fit into a datagram")
        }
        print("\(bytes.count) bytes")
        print(try GossipDatagram.decode(bytes, in: cluster) == packet)

        // An error names the field, its position and the reason.
        do {
            _ = try GossipDatagram.decode(bytes, in: .random(using: &random))
        } catch {
            print(error)
        }
    }
}
