extension BootstrapManifest {
    /// Chooses the members of each shard, so that they share as few zones as possible. Within a
    /// zone, and among nodes without one, they share as few hosts as possible. The primaries are
    /// spread in the same way. Where nothing else decides, the first nodes become the primaries.
    ///
    /// - Parameter zones: One for each node; empty if it has none.
    /// - Returns: For each of ``slots``, the positions in ``nodes`` of the members, primary first.
    public func placement(zones: [String]) -> [[Int]] {
        precondition(zones.count == nodes.count, "\(zones.count) zones, \(nodes.count) nodes")
        // A failure domain is named by the position of its first node.
        let zone = Self.firstPositions(zones)
        let host = Self.firstPositions(zip(zones, nodes).map { [$0, $1.host] })
        // Neighbours in this order go to different shards.
        let order = nodes.indices.sorted { (zone[$0], host[$0], $0) < (zone[$1], host[$1], $1) }
        var primariesInZone = [Int](repeating: 0, count: nodes.count)
        var primariesOnHost = primariesInZone
        func rank(_ node: Int) -> (Int, Int, Int) {
            (primariesInZone[zone[node]], primariesOnHost[host[node]], node)
        }
        var shards: [[Int]] = []
        for first in 0..<shardCount {
            let members = stride(from: first, to: nodes.count, by: shardCount).map { order[$0] }
                .sorted { rank($0) < rank($1) }
            primariesInZone[zone[members[0]]] += 1
            primariesOnHost[host[members[0]]] += 1
            shards.append(members)
        }
        return shards.sorted { $0[0] < $1[0] }
    }

    private static func firstPositions<Value: Hashable>(_ values: [Value]) -> [Int] {
        let first = Dictionary(zip(values, values.indices)) { earlier, _ in earlier }
        return values.compactMap { first[$0] }
    }
}
