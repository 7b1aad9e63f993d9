package import EmberCluster

extension OwnedSlots {
    /// The topology of a founder that has had all slots from the beginning.
    package static func everySlot(in keyspace: KeyspaceKind) -> OwnedSlots {
        OwnedSlots(
            number: 1, cluster: ClusterID(high: 1, middle: 1, low: 1), keyspace: keyspace,
            revision: 1, memberSince: 1, slots: .all, generations: SlotGenerations())
    }
}
