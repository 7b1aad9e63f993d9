package import EmberCluster
package import GossipProtocol

/// The message by which others learn that a process has died (see "Leases" in
/// ClusterEngine/DESIGN.md). Its witness sends it.
package struct DeathNotice: Hashable, Sendable {
    /// The offset of its stream end is 0; see ``packet(endingAt:)``.
    package let packet: GossipPacket
    /// Voters come first, because they decide what follows.
    package let receivers: [NodeAddress]

    /// The packet as the witness sends it. Only the witness knows the last offset of the stream.
    package func packet(endingAt offset: UInt64) -> GossipPacket {
        var packet = packet
        packet.streamEnd = packet.streamEnd.map {
            StreamPosition(history: $0.history, offset: offset)
        }
        return packet
    }
}
