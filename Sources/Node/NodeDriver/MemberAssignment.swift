package import ClusterEngine
package import EmberCluster
import GossipProtocol
import RaftConsensus
package import ShardReplication

/// A node's role in its shard as the Raft log has decided it, with the shard's in-sync replicas and
/// the cluster's settings.
package struct MemberAssignment: Hashable, Sendable {
    /// Describes the node's shard as the node last saw it before its removal.
    package struct Removal: Hashable, Sendable {
        /// Whether the node's shard owned slots, or slots were migrating to it.
        package let hadSlots: Bool

        package init(hadSlots: Bool) { self.hadSlots = hadSlots }
    }

    package let replication: ReplicationAssignment
    /// The in-sync members that writes wait for, without the primary.
    package let inSync: [InSyncMember]
    package let settings: ClusterSettings
    /// While the floor is ``CopyFloor/unmet``, replicas outside ``inSync`` may be promoted.
    package var floor = CopyFloor.one
    /// The replicas that may be promoted without an operator, the best `SuccessorRank` first.
    package var successors: [NodeID] = []
    /// The in-sync replicas under maintenance, if this primary's replies wait for them.
    package var stopping: [InSyncMember] = []
    /// The replicas whose faults would slow this primary's replies down.
    package var impaired: [NodeID] = []
    /// Automatic failovers are paused until this time, in Unix milliseconds.
    package var failoverPauseEnd: Int64 = 0
    /// The only nodes that may follow this primary; nil: any node may.
    package var followers: [NodeID]?
    /// Says which keys from its former shard the node may delete, because other nodes have them. It
    /// is set only when the node has just entered another shard.
    package var departure: Departure?
    /// Describes the node's former shard. It is set only for the first role that the node gets
    /// after it was removed from its cluster, or reset.
    package var removal: Removal?
    /// Whether this primary has no slots, and so may drop keys from any other shard. A primary with
    /// slots must keep such keys, because it may have brought them into the cluster with its slots.
    package var hasNoSlots = false
    /// Whether a quorum recovery (see "Recovering a lost quorum is a request" in
    /// ClusterEngine/DESIGN.md) or a new identity has ended this role, and the node has no other
    /// one yet. The role may come from a log that was abandoned, so the node makes no decisions in
    /// it. It only reports its data to the leader, which chooses the primary again.
    package var isRetired = false
    /// Whether an export to another Redis is running, so that a primary must keep its replication
    /// backlog.
    package var isExporting = false
    /// The shard's switch to `sync`, until a primary has confirmed it.
    package var pendingSwitch: SyncSwitch?
    /// For the shard's former primaries, the position beyond which they acknowledged no write. It
    /// takes a pass over all failovers, so it is set only in an assignment that is being sent.
    package var acknowledgedEnds: [StreamPosition] = []
    /// The feature level whose formats the node uses on its links and in its append-only log.
    package var level = FeatureLevel.oldest
    /// Whether the node may still be replaying entries from before its start, so that ``settings``
    /// may be former ones.
    package var mayBeOutdated = false

    package init(
        _ replication: ReplicationAssignment, inSync: [InSyncMember] = [],
        _ settings: ClusterSettings = ClusterSettings()
    ) {
        self.replication = replication
        self.inSync = inSync
        self.settings = settings
    }

    /// Reads this node's role from its view of the cluster. Returns nil while the node is not a
    /// member of that cluster. Also returns nil for a restarted primary until the Raft log confirms
    /// the new process as primary, because it may have lost its keys and its replicas must not copy
    /// that.
    package init?(_ view: ClusterView) {
        guard let shard = view.selfNode.flatMap({ view.state.shards[$0.shard] }) else {
            return nil
        }
        let isPrimary = shard.primary == view.selfID
        guard !isPrimary || view.state.processes[view.selfID]?.boot == view.boot else {
            return nil
        }
        let role: ReplicationAssignment.Role =
            isPrimary ? .primary(isFollowed: !shard.replicas.isEmpty) : .replica(of: shard.primary)
        self.init(
            ReplicationAssignment(
                role, of: shard.id, since: shard.primarySince, as: view.boot,
                in: view.state.settings.keyspace),
            inSync: shard.activeInSync.filter { $0.node != shard.primary }, view.state.settings)
        floor = shard.floor
        if isPrimary { successors = view.state.rankedSuccessors(in: shard) }
        if isSynchronousPrimary {
            let granted = view.state.nodesUnderMaintenance
            stopping = inSync.filter { granted[$0.node] != nil }
            impaired = shard.replicas.filter(view.state.isLeftOutOfSync)
        }
        failoverPauseEnd = view.state.pause(of: .failover, at: 0)?.expiresAt ?? 0
        isExporting = view.state.isExporting
        pendingSwitch = view.state.pendingSwitch(of: shard.id)
        mayBeOutdated =
            !view.condition.knowsPast && view.state.processes[view.selfID]?.boot != view.boot
        // A new node founds a cluster at its highest level, and may then join one at a lower level.
        let isNew = view.state.nodes.count == 1 && view.state.slots.assignedCount == 0
        if !isNew { level = view.state.featureLevel }
        guard view.state.automation.hasHadSpec else { return }
        // A node that rejoins has a new Raft ID, and replays old entries that give it its former
        // roles. Ignore those, because taking the role of a spare would delete its keys.
        guard view.selfNode?.raftID == view.raft.selfID.rawValue else { return nil }
        followPlanner(of: view.selfID, shard, view.state)
    }

    /// Allows only the replicas listed in the cluster state to connect to this primary, and notes
    /// whether it has slots. Only clusters with a spec need this: there the autopilot may take an
    /// unreachable replica out of its shard, and that replica may not learn of it for a long time.
    private mutating func followPlanner(of node: NodeID, _ shard: Shard, _ state: ClusterState) {
        guard shard.primary == node else { return }
        followers = shard.replicas
        hasNoSlots = state.slots.slots(of: shard.id).isEmpty
    }

    /// Whether replies of this node wait for its replicas.
    var isSynchronousPrimary: Bool { replication.isPrimary && settings.durability == .sync }
}

extension Departure {
    init(_ view: ClusterView) {
        // A node that has just come back has heard little gossip, so failures recorded in the log
        // count too.
        let down = view.state.shards.filter { shard in
            let isFailing = view.state.failures[shard.primary]?.isFailing == true
            return !view.service(of: shard).isPresent
                || isFailing && view.state.impairments[shard.primary] == nil
        }
        self.init(in: view.state, downShards: Set(down.map(\.id)))
    }
}
