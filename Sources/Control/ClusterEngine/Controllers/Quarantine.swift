@_spi(Mutants) import EmberCluster

extension SlotQuarantine {
    /// The command that makes the slots assignable again; nil while their former owner may still
    /// serve them (see "Shards, epochs, slots" in EmberCluster/DESIGN.md).
    ///
    /// - Parameters:
    ///   - seen: The revision that every thread of the former owner has seen.
    ///   - leaseEnd: When the former owner's lease has certainly expired.
    func release(seen: Revision, leaseEnd: Instant, at now: Instant) -> ClusterCommand? {
        if seen >= revision { return .releaseSlots(shard, upTo: seen) }
        if Mutant.quarantineReleasedEarly.isPlanted { return .releaseSlots(shard, upTo: revision) }
        return leaseEnd < now ? .releaseSlots(shard, upTo: revision) : nil
    }
}
