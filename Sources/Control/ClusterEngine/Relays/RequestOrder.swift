import EmberCluster
import WireCodec

/// Detects requests that arrive out of order because a newer one took a faster route, directly or
/// through a relay (see "A second route" in ClusterEngine/DESIGN.md).
///
/// A late quiesce would pause a shard whose failover was given up, a late resume would end the
/// pause of the next attempt, and a late lease request would report an old offset. A process
/// numbers its requests in ascending order.
struct RequestOrder: Sendable {
    private struct Newest: Identifiable, Sendable {
        let id: NodeID
        let boot: Boot
        let request: UInt64
        let wasRelayed: Bool
    }

    private var newest = OrderedTable<Newest>()

    mutating func isOvertaken(_ message: BusMessage, from peer: PeerIdentity, isRelayed: Bool)
        -> Bool
    {
        switch message {
        case .request(let id, .lease), .request(let id, .quiesce), .request(let id, .resume):
            if let known = newest[peer.node], known.boot == peer.boot, id < known.request,
                isRelayed || known.wasRelayed
            {
                return true
            }
            newest[peer.node] = Newest(
                id: peer.node, boot: peer.boot, request: id, wasRelayed: isRelayed)
            return false
        default: return false
        }
    }

    mutating func keep(_ members: OrderedTable<ClusterNode>) {
        newest.removeAll { members[$0.id] == nil }
    }
}
