// The messages between the control thread and the data thread of a node. Each side takes them in
// the order in which the other has sent them.

package import ClusterEngine
package import DataPath
package import EmberCluster
package import ShardReplication
package import SlotMigration
package import WireCodec

/// An input of the ``DataDriver`` that another thread has sent.
package enum DataTask: Sendable {
    /// Take this role in the shard, as decided by the Raft log. If a `Hold` is given, the control
    /// thread has already begun to hold back replies to clients for this role.
    case follow(MemberAssignment, EffectProgress.Hold? = nil)
    /// Run these slot migrations; nil on a node that is not a primary.
    case migrate(MigrationAssignment?)
    /// Run this share of the key jobs (bulk operations on keys that match a pattern); nil if there
    /// is none.
    case runKeyJobs(KeyJobAssignment?)
    /// All I/O threads have seen the cluster state up to this revision. So they no longer execute
    /// commands in slots that are paused for a cutover, and know which slots are migrating key by
    /// key.
    case slotsQuiesced(through: Revision)
    /// Pause writes and replication, and report the replication offset, so that the leader can
    /// choose the next primary.
    case pause(PauseRequest)
    /// Ends the pause: replication and writes continue.
    case resume
    /// Answer a question about slots that this primary serves, with ``DataReport/answer(_:for:)``.
    case query(PrimaryQuestion, of: SlotSet, for: QueryOrigin)
    /// A proposal of the data thread has ended. `isDecided` is true if the log has accepted or
    /// refused the change, and an earlier task has delivered the result. It is false if the outcome
    /// is unknown.
    case proposalEnded(ClusterCommand, isDecided: Bool)
    /// Asks for a report when all earlier tasks are done.
    case barrier(Int)
    /// Write timestamps into the replication stream and keep the stream on disk, as the archive
    /// needs; nil to stop both.
    case archiveStream(StreamAssignment?)
    case archive(ArchiveTask)
    /// The topology has a new revision. The next timestamp that is written into the replication
    /// stream for the archive must carry it.
    case routingChanged
    /// Clients have added writes to the replication stream, and a connection is waiting to send
    /// them.
    case effectsAppended
    case disk(KeyDiskEvent)
}

/// The leader's request to pause for a failover, as the control thread passes it to the data
/// thread.
package struct PauseRequest: Sendable {
    let request: QuiesceRequest
    package let id: DataPauseID
    /// The number of ``DataTask/resume`` tasks that were sent before the leader asked. A later
    /// resume may overtake this request, which is then ignored.
    let resumeCount: Int
    /// The slots of the shard, which a replica needs to report how recent its data is
    /// (``Freshness``). Nil if the node does not know its shard.
    let slots: SlotSet?

    package init(
        _ request: QuiesceRequest, as id: DataPauseID, resumeCount: Int = 0, slots: SlotSet? = nil
    ) {
        self.request = request
        self.id = id
        self.resumeCount = resumeCount
        self.slots = slots
    }
}

/// An answer of the ``DataDriver`` to the control thread.
package enum DataReport: Sendable {
    /// This node has paused for a failover, at the reported replication offset.
    case paused(DataPauseID, StreamReport)
    case answer(PrimaryAnswer, for: QueryOrigin)
    case barrier(Int)
}
