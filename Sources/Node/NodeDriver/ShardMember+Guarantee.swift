// A primary works out the guarantee that its shard has (see "The cluster decides about fsync" in
// KeyStorage/DESIGN.md).

package import ClusterService
@_spi(Mutants) package import EmberCluster
import ShardReplication

extension ShardMember {
    /// Whether replies wait for the in-sync replicas, and these also have all writes that were
    /// acknowledged before that began.
    private var hasReplicatedEarlierWrites: Bool {
        guard let synchronousFrom else { return false }
        if Mutant.switchIgnoresEarlierWrites.isPlanted { return true }
        return inSync.awaited.isEmpty || inSync.released >= synchronousFrom
    }

    /// Nil unless this node is a primary.
    package var guarantee: ShardGuarantee? {
        guard replicator.assignment?.isPrimary == true else { return nil }
        guard synchronousFrom != nil else { return .async }
        let replicas = inSync.committed.map { member in
            replicator.replicas.first { $0.member == member }?.persistence
        }
        return ShardGuarantee(
            ofSynchronous: replicas + [replicator.store.persistence],
            haveEarlierWrites: hasReplicatedEarlierWrites)
    }

    /// The replicator's status with the shard's guarantee; nil until the node has a role.
    package func status(at now: Instant) -> ReplicationStatus? {
        var status = replicator.status(at: now)
        status?.guarantee = guarantee
        return status
    }
}
