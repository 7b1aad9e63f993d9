package import EmberCluster

/// How a node forms or joins its cluster without an operator (see "Forming by itself" in
/// ClusterEngine/DESIGN.md).
package struct FormingSettings: Sendable {
    /// The nodes that found the cluster: at most ``FormationStep/founderLimit`` different ones.
    /// They must divide into complete shards; with `databases` they must fill at least one shard.
    /// Default empty: the node does nothing by itself.
    package var founders: [JoinTarget] = []

    /// The number of replicas that each shard gets. Default 0.
    package var replicasPerShard = 0

    /// The keyspace of the new cluster. Default: `slots`. With `databases` the founders make one
    /// shard, and the remaining ones are spares.
    package var keyspace = KeyspaceKind.slots

    /// Whether the founders give their cluster its first spec. Default true. If they disagree, the
    /// value of the founder that is the leader counts.
    package var writesSpec = true

    /// How long all founders must be blank before they found a cluster. Default 3 s: the other
    /// members of a cluster that they have forgotten contact them once a second. Lower: founders
    /// that have all lost their disks may make a second cluster. Higher: forming takes longer.
    package var graceTime: Duration = .seconds(3)

    package init() {}

    package var isOn: Bool { !founders.isEmpty }

    /// The position of the founder that begins attempts. The order of the list does not change it.
    var coordinator: Int? { founders.indices.min { name(at: $0) < name(at: $1) } }

    /// FNV-1a of the sorted list.
    var digest: UInt64 {
        founders.indices.map(name).sorted().joined(separator: ",").utf8
            .reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
    }

    /// The index of the address in ``founders``; nil if it is not listed, or is listed under
    /// another name.
    func position(of address: NodeAddress) -> Int? {
        founders.firstIndex { $0.busPort == address.busPort && $0.host == address.host }
    }

    private func name(at position: Int) -> String {
        founders[position].address.description.lowercased()
    }
}
