package import EmberCluster

/// The members and their addresses as the Raft log lists them, ordered by id.
///
/// Never changed once made, so that copies share their storage: in a simulation of 10,000 nodes
/// each holds the same one.
package struct MemberDirectory: Hashable, Sendable {
    let ids: [NodeID]
    let addresses: [NodeAddress]

    static let empty = MemberDirectory([])

    /// Creates a directory from entries in any order. Of two entries with the same id, the later
    /// one counts.
    package init(_ listed: [(id: NodeID, address: NodeAddress)]) {
        let isOrdered = zip(listed, listed.dropFirst()).allSatisfy { $0.id < $1.id }
        let entries = isOrdered ? listed : Self.ordered(listed)
        ids = entries.map(\.id)
        addresses = entries.map(\.address)
    }

    package init(_ nodes: OrderedTable<ClusterNode>) {
        var ids: [NodeID] = []
        var addresses: [NodeAddress] = []
        ids.reserveCapacity(nodes.count)
        addresses.reserveCapacity(nodes.count)
        for node in nodes {
            ids.append(node.id)
            addresses.append(node.address)
        }
        self.ids = ids
        self.addresses = addresses
    }

    private static func ordered(
        _ listed: [(id: NodeID, address: NodeAddress)]
    ) -> [(id: NodeID, address: NodeAddress)] {
        let sorted = listed.enumerated().sorted {
            ($0.element.id, $0.offset) < ($1.element.id, $1.offset)
        }.map(\.element)
        return zip(sorted.indices, sorted).filter { index, entry in
            index + 1 == sorted.count || sorted[index + 1].id != entry.id
        }.map(\.1)
    }

    package var count: Int { ids.count }

    /// The index of the id in ``ids``; nil if it is not listed.
    func position(of id: NodeID) -> Int? {
        let position = ids.partitioningIndex { $0 >= id }
        return position < ids.count && ids[position] == id ? position : nil
    }
}
