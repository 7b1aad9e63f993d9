// The log's records of lost writes (see "A loss of writes is never a plain zero" in
// EmberCluster/DESIGN.md).

/// Whether a shard has lost acknowledged writes.
package enum WriteLoss: String, Hashable, Sendable, CaseIterable {
    /// The shard certainly has all of them.
    case none
    /// The cluster cannot tell whether writes are missing.
    case possible
    /// Some writes are known to be missing.
    case certain
}

extension FailoverRecord {
    /// Whether this failover has lost writes. An estimate proves nothing either way.
    package var writeLoss: WriteLoss {
        if account.lostBytes == 0 { return .none }
        return knownLostBytes > 0 ? .certain : .possible
    }
}

/// Records that a primary without replicas has restarted from files that may lack its last writes,
/// for example after a power failure without fsync. No failover takes place then.
public struct UncleanRestart: Identifiable, Hashable, Sendable {
    /// The shard of the primary.
    public let id: ShardID
    /// The revision at which the new process became the primary.
    public let primarySince: Revision
    /// When the primary reported it, in wall-clock milliseconds since 1970.
    public let time: Int64

    /// Creates the record for ``AutomationChange/reportUncleanRestart(_:)``.
    public init(of shard: ShardID, primarySince: Revision, at time: Int64) {
        id = shard
        self.primarySince = primarySince
        self.time = time
    }
}

/// A shard's switch from `async` to `sync` durability. Until its primary confirms the switch, an
/// in-sync replica may lack writes that were acknowledged before it.
public struct SyncSwitch: Identifiable, Hashable, Sendable {
    /// The shard that switches.
    public let id: ShardID
    /// The index of the entry that began the switch.
    public let revision: Revision

    /// Creates the record from stored values.
    public init(of shard: ShardID, at revision: Revision) {
        id = shard
        self.revision = revision
    }
}

/// The facts about lost writes that the records of failovers do not have.
///
/// The first builds of feature level 8 cannot read them, and may run beside this one. So the log
/// keeps them only from its first entry that sets ``ClusterSettings/WithoutReplicas/auto``, which
/// those builds never wrote. In a new cluster that is the founding entry.
package struct LossRecords: Hashable, Sendable {
    /// The index of the entry from which on the records are kept; 0 while they are not.
    package var keptSince: Revision = 0
    /// The latest unclean restart of each shard.
    package var uncleanRestarts = OrderedTable<UncleanRestart>()
    /// The switches that are not confirmed yet.
    package var switches = OrderedTable<SyncSwitch>()

    package init() {}
}

extension ClusterState {
    /// Whether the log takes the entries of ``LossRecords``.
    package var keepsLossRecords: Bool { automation.losses.keptSince > 0 }

    /// Begins the records, and begins or cancels the switches. Called after each log entry.
    ///
    /// - Parameters:
    ///   - former: The rule for writes without replicas before the entry.
    ///   - recordedSwitches: ``recordsSwitches`` before the entry.
    mutating func updateLossRecords(
        after former: ClusterSettings.WithoutReplicas, recordedSwitches: Bool, _ index: Revision
    ) {
        if !keepsLossRecords, former != .auto, settings.withoutReplicas == .auto {
            automation.losses.keptSince = index
        }
        if recordsSwitches != recordedSwitches { resetSwitches(at: index) }
    }

    // MARK: Switches to `sync`

    /// Whether durability is `sync`, and the log records which shards have finished their switch.
    var recordsSwitches: Bool { settings.durability == .sync && keepsLossRecords }

    /// The shard's switch to `sync` while it is not confirmed; otherwise nil.
    package func pendingSwitch(of shard: ShardID) -> SyncSwitch? {
        automation.losses.switches[shard]
    }

    /// Whether the log proves that every in-sync member of the shard has received all acknowledged
    /// writes, and will receive all later ones.
    package func hasConfirmedSync(in shard: ShardID) -> Bool {
        recordsSwitches && pendingSwitch(of: shard) == nil
    }

    /// Begins or cancels the switches, after an entry has changed ``recordsSwitches``.
    ///
    /// A shard without replicas needs none, because a replica joins the in-sync set only with all
    /// earlier writes.
    mutating func resetSwitches(at index: Revision) {
        let switching = recordsSwitches ? shards.filter { !$0.replicas.isEmpty } : []
        automation.losses.switches = OrderedTable(
            switching.map { SyncSwitch(of: $0.id, at: index) })
    }

    /// Ends a switch, unless the shard has another primary or a later switch by now. Clients do not
    /// see that, so the revision does not change.
    mutating func confirm(_ confirmed: SyncSwitch, by primarySince: Revision) -> ApplyOutcome {
        guard pendingSwitch(of: confirmed.id) == confirmed,
            shards[confirmed.id]?.primarySince == primarySince
        else { return .unchanged }
        automation.losses.switches[confirmed.id] = nil
        return .changed
    }

    // MARK: Writes that were never acknowledged

    /// For former primaries of the shard, the position beyond which they acknowledged no write.
    ///
    /// A failover that lost no acknowledged write proves that for the primary that it replaced.
    /// The list is empty if the log does not record switches, because the proof may then be wrong.
    package func acknowledgedEnds(in shard: ShardID) -> [StreamPosition] {
        guard recordsSwitches else { return [] }
        // Older records may have been dropped, and with them the failover that replaced a primary.
        var earliest = failovers.count < Self.failoverLimit ? 0 : failovers.first?.id ?? 0
        var ends: [StreamPosition] = []
        for record in failovers where record.shard == shard {
            // A fork in an earlier history says nothing about the end of that history.
            if record.writeLoss == .none, record.id > automation.losses.keptSince,
                let fork = record.fork, fork.history >= earliest
            {
                ends.append(fork)
            }
            earliest = record.id
        }
        return ends
    }

    // MARK: Unclean restarts

    /// The latest restart of each shard that may have lost writes without a failover.
    package var uncleanRestarts: OrderedTable<UncleanRestart> { automation.losses.uncleanRestarts }

    mutating func note(_ restart: UncleanRestart, _ index: Revision) -> ApplyOutcome {
        guard shards[restart.id] != nil else { return .refused(.unknownShard(restart.id)) }
        guard keepsLossRecords,
            uncleanRestarts[restart.id]?.primarySince ?? 0 < restart.primarySince
        else { return .unchanged }
        var restarts = uncleanRestarts
        restarts.removeAll { shards[$0.id] == nil }
        restarts[restart.id] = restart
        automation.losses.uncleanRestarts = restarts
        // Nodes outside the Raft group fetch the state only when its revision changes.
        revision = index
        return .changed
    }
}
