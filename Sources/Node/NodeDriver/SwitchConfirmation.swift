// After a switch from `async` to `sync`, a replica of the in-sync set may still lack writes that
// were acknowledged before (see "A loss of writes is never a plain zero" in
// EmberCluster/DESIGN.md).

@_spi(Mutants) import EmberCluster
import ShardReplication

/// Decides when a primary confirms its shard's switch to `sync` in the Raft log.
struct SwitchConfirmation {
    private struct Pending {
        let subject: SyncSwitch
        let primarySince: Revision
        /// No write beyond this offset was acknowledged without the in-sync replicas.
        let end: UInt64
        var isProposed = false

        var command: ClusterCommand {
            .automate(.confirmSwitch(subject, primarySince: primarySince))
        }
    }

    private var pending: Pending?

    var isPending: Bool { pending != nil }

    /// Takes the switch that the log waits for.
    ///
    /// - Parameter end: The end of the stream. It must be read after replies have begun to wait for
    ///   the replicas.
    mutating func follow(_ asked: MemberAssignment, end: UInt64) {
        guard asked.replication.isPrimary, let subject = asked.pendingSwitch else {
            pending = nil
            return
        }
        let since = asked.replication.since
        guard pending?.subject != subject || pending?.primarySince != since else { return }
        pending = Pending(subject: subject, primarySince: since, end: end)
    }

    /// Returns the confirmation once, when it is true.
    ///
    /// - Parameters:
    ///   - members: The replicas that the log may list as in sync.
    ///   - acknowledged: The offset that a replica has; nil if that is unknown.
    mutating func takeProposal(
        for members: [InSyncMember], _ acknowledged: (InSyncMember) -> UInt64?
    ) -> ClusterCommand? {
        guard let due = pending, !due.isProposed else { return nil }
        var isTrue = members.allSatisfy { acknowledged($0) ?? 0 >= due.end }
        if Mutant.switchConfirmedEarly.isPlanted { isTrue = true }
        guard isTrue else { return nil }
        pending?.isProposed = true
        return due.command
    }

    /// Repeats the confirmation later if its outcome is unknown.
    mutating func proposalEnded(_ command: ClusterCommand, isDecided: Bool) {
        if !isDecided, command == pending?.command { pending?.isProposed = false }
    }
}
