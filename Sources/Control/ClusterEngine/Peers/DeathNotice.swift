package import EmberCluster
package import GossipProtocol

/// The message by which others learn that a process has died (see "Leases" in
/// ClusterEngine/DESIGN.md). Its witness sends it.
package struct DeathNotice: Hashable, Sendable {
    /// A witness has room for this many addresses. The other members hear the news by gossip.
    package static let receiverLimit = 64

    /// The prepared packet, with a stream offset of 0. ``packet(endingAt:)`` fills in the real one.
    package let packet: GossipPacket
    /// The members to notify. Voters come first, because they decide on the failover.
    package let receivers: [NodeAddress]

    /// Returns the packet with the dead process's last replication offset filled in, which only the
    /// witness knows.
    package func packet(endingAt offset: UInt64) -> GossipPacket {
        var packet = packet
        packet.streamEnd = packet.streamEnd.map {
            StreamPosition(history: $0.history, offset: offset)
        }
        return packet
    }
}
