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
    /// The log gives the node this role. If there is a hold, the control thread has already begun
    /// to hold replies for this role.
    case follow(MemberAssignment, EffectProgress.Hold? = nil)
    /// The log asks for these moves of slots; nil on a node that is no primary.
    case migrate(MigrationAssignment?)
    /// The log asks for this work on key jobs; nil if there is none.
    case runKeyJobs(KeyJobAssignment?)
    /// No I/O thread executes commands in slots that the log has paused up to this revision, and
    /// all know the slots that it has opened.
    case slotsQuiesced(through: Revision)
    /// The leader compares the members of the shard. The member quiesces and reports its position.
    case pause(PauseRequest)
    /// Ends the pause: replication and writes continue.
    case resume
    /// A question to the primary of the slots. ``DataReport/answer(_:for:)`` answers.
    case query(PrimaryQuestion, of: SlotSet, for: QueryOrigin)
    /// A proposal of the data thread has ended. `isDecided` is true if the log has accepted or
    /// refused the change, and an earlier task has delivered the result. It is false if the outcome
    /// is unknown.
    case proposalEnded(ClusterCommand, isDecided: Bool)
    /// Asks for a report when all earlier tasks are done.
    case barrier(Int)
    /// The archive needs time marks, and needs the stream to be retained; nil if it needs neither.
    case archiveStream(StreamAssignment?)
    case archive(ArchiveTask)
    /// The published routing has another revision, which the stream's next mark must have.
    case routingChanged
    /// The stream has effects that a link waits for.
    case effectsAppended
    case disk(KeyDiskEvent)
}

/// The leader's request to quiesce, on its way to the data thread.
package struct PauseRequest: Sendable {
    let request: QuiesceRequest
    package let id: DataPauseID
    /// The number of ``DataTask/resume`` tasks that were sent before the leader asked. A later
    /// resume may overtake this request, which is then ignored.
    let resumeCount: Int
    /// The slots of the shard; nil if the leader may not be able to read a ``Freshness``.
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
    /// The member is quiesced at this position of the stream.
    case paused(DataPauseID, StreamReport)
    case answer(PrimaryAnswer, for: QueryOrigin)
    case barrier(Int)
}
