package import EmberCluster

/// How a node forms or joins its cluster without an operator (see "Forming by itself" in
/// ClusterEngine/DESIGN.md).
package struct FormingSettings: Sendable {
    /// The nodes that found the cluster: at most ``FormationStep/founderLimit`` different ones.
    /// They must fill at least one shard, and those that are left over become spares.
    /// Default empty: the node does nothing by itself.
    package var founders: [JoinTarget] = []

    /// The number of replicas that each shard gets. The node derives its default from the
    /// number of founders.
    package var replicasPerShard = 0

    /// The keyspace of the new cluster. Default: `slots`. With `databases` the founders make one
    /// shard, and the remaining ones are spares.
    package var keyspace = KeyspaceKind.slots

    /// Whether the founders give their cluster its first spec. Default true. If they disagree, the
    /// value of the founder that is the leader counts.
    package var writesSpec = true

    /// How long all founders must have been without a cluster before they found one. Default 3 s:
    /// if the founders have lost their disks, surviving members of their old cluster contact them
    /// once a second. Lower: such founders may make a second cluster. Higher: forming takes longer.
    package var graceTime: Duration = .seconds(3)

    package init() {}

    package var isOn: Bool { !founders.isEmpty }

    /// The index in ``founders`` of the node that coordinates the founding. It is the one whose
    /// address sorts first, so that all nodes agree whatever the order of their lists.
    var coordinator: Int? { founders.indices.min { name(at: $0) < name(at: $1) } }

    /// An FNV-1a hash of the sorted founder addresses, by which nodes check that they have the same
    /// list.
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
