package import EmberCluster
package import GossipProtocol
package import RaftConsensus

/// One change: an effect of an entry of the log, or an observation of this node.
package struct ClusterEvent: Identifiable, Hashable, Sendable {
    package enum Change: Hashable, Sendable {
        /// The node is in another cluster now. What it knew of the old one no longer counts, and
        /// the nodes and slots of the new one are not listed.
        case clusterChanged(from: ClusterID, to: ClusterID)
        case nodeAdded(NodeID, at: NodeAddress)
        case nodeRemoved(NodeID, at: NodeAddress)
        case addressChanged(NodeID, from: NodeAddress, to: NodeAddress)
        /// The node belongs to another shard.
        case shardChanged(NodeID, from: ShardID, to: ShardID)
        /// The node has another host label. The values are those of ``ClusterNode/host``.
        case hostChanged(NodeID, from: String, to: String)
        case leavingChanged(NodeID, isLeaving: Bool)
        /// The spec has changed. The values are its old and new revision; nil stands for "no spec".
        case specChanged(from: Revision?, to: Revision?)
        case primaryChanged(ShardID, from: NodeID, to: NodeID)
        /// The slots have changed their owner. Nil stands for "no owner".
        case slotsChanged(SlotSet, from: ShardID?, to: ShardID?)
        /// The leader has changed, as far as this node knows. Nil stands for "no known leader".
        case leaderChanged(from: NodeID?, to: NodeID?)
        /// The health of a member has changed, as this node observes it.
        case healthChanged(NodeID, from: MemberHealth, to: MemberHealth)
        /// The status of a job has changed. `from` is nil if the job has just been created.
        case jobChanged(JobID, from: Job.Status?, to: Job.Status)
        case jobProgressed(JobID, from: Job.Phase, to: Job.Phase)
        case keysFlushed(KeyFlush)
    }

    /// The position in the event stream. An event that this node observed itself, such as a change
    /// of health, is placed at the end of the last log entry applied before it.
    package let position: EventPosition
    /// When the leader made the entry, or this node the observation, in milliseconds since 1970.
    package let time: Int64
    /// The revision of the topology that showed the change.
    package let revision: Revision
    package let change: Change

    package init(_ change: Change, at position: EventPosition, time: Int64, revision: Revision) {
        self.position = position
        self.time = time
        self.revision = revision
        self.change = change
    }

    /// Unique among the events of one log. Observed events may share it.
    package var id: EventPosition { position }

    /// Whether the event comes from the log, so that every node has the same event at this
    /// position.
    package var isOfLog: Bool {
        switch change {
        case .clusterChanged, .leaderChanged, .healthChanged: false
        case .nodeAdded, .nodeRemoved, .addressChanged, .shardChanged, .primaryChanged,
            .slotsChanged, .jobChanged, .jobProgressed, .hostChanged, .leavingChanged, .specChanged,
            .keysFlushed:
            true
        }
    }
}

/// A position among the events of one cluster's log. It means the same on every node.
package struct EventPosition: Hashable, Comparable, Sendable {
    package let cluster: ClusterID
    package let entry: LogPosition
    /// The number of the entry's events after this position. So 0 is the end of the entry, whether
    /// or not it has events.
    package let remaining: Int

    package init(in cluster: ClusterID, _ entry: LogPosition, remaining: Int = 0) {
        self.cluster = cluster
        self.entry = entry
        self.remaining = remaining
    }

    /// The order within one log.
    package static func < (left: EventPosition, right: EventPosition) -> Bool {
        (left.entry.index, right.remaining) < (right.entry.index, left.remaining)
    }
}
