/// A typed entry of the configuration log (see "One Raft group" in ClusterEngine/DESIGN.md).
///
/// Each is applied by ``ClusterState/apply(_:at:)``: it does its work, or is a no-op *with a
/// reason*.
public enum ClusterCommand: Hashable, Sendable {
    /// The first entry of a hand-built state: adds the founder, with an empty shard that is named
    /// after it. A real node writes ``found(founder:address:at:lease:)`` instead, and refuses a log
    /// that begins with this entry.
    case form(founder: NodeID, address: NodeAddress)
    /// Adds a member to a state that is built by hand, with a shard that is named after it. A node
    /// writes ``admitNode(_:)``.
    case addNode(NodeAdmission)
    /// A node reports another address; its identity stays.
    case updateNode(NodeID, NodeAddress)
    /// Removes a member and leaves a ``Tombstone``. Refused while
    /// ``ClusterState/removalBlockers(of:)`` has any.
    case removeNode(NodeID)
    /// Gives unassigned slots to shards. Either all assignments are made, or none.
    case assignSlots([SlotAssignment])
    /// Takes slots away from `shard`, or from whoever has them when nil.
    case unassignSlots(SlotSet, from: ShardID?)
    /// Ends the quarantine of the slots that were taken from the shard at revision `upTo` or
    /// earlier, because the shard no longer serves them.
    case releaseSlots(ShardID, upTo: Revision)
    /// Sets the shard's config epoch to this entry's index, the highest there is.
    case bumpEpoch(ShardID)
    /// Stops this single-node cluster from serving, because it is about to join another cluster.
    case seal(ClusterSeal)
    /// Removes the seal after the other cluster has refused the join, so that this node serves
    /// again.
    case unseal(nonce: UInt64)
    /// Starts a job. The outcome is ``ApplyOutcome/job(_:)``, or a refusal if it conflicts with
    /// another one.
    case createJob(Job)
    /// Sets ``Job/phase`` of a running job.
    case advanceJob(JobID, phase: String)
    /// Ends a running job, at wall-clock milliseconds since 1970.
    case endJob(JobID, Job.Status, at: Int64)
    /// Wraps a change that may be proposed more than once, so that it is applied only once. It is
    /// never nested in another `once`.
    indirect case once(ProposalStamp, ClusterCommand)
    /// A node reports its ``ClusterNode/zone``.
    case labelNode(NodeID, zone: String)
    /// Sets the ports at which a node speaks TLS; nil if it has none.
    case announceTLS(NodeID, TLSPorts?)
    /// Nodes form or join their cluster by themselves.
    case formation(FormationStep)
    /// An operator says whether a node should vote.
    case preferVoting(NodeID, VotingPreference)
    /// Gives a new Raft identity to a member that has lost its Raft state, and with it the promises
    /// it made as a voter. The node keeps its node id. A repeat is recognised by the nonce.
    case readmitNode(NodeID, nonce: UInt64)
    /// A node that the planner has removed becomes a spare at this address, and a new member of the
    /// Raft group. Refused without ``Tombstone/mayReturn``. A repeat is recognised by the nonce.
    case rejoinNode(NodeID, NodeAddress, nonce: UInt64)
    /// Makes this the process that acts for the node. Refused unless the boot that the log has for
    /// the node is `after`, which is ``Boot/none`` if it has none.
    case admitProcess(NodeProcess, after: Boot)
    /// A change that is made only if the precondition still holds. Guarded commands are not nested.
    indirect case guarded(Precondition, ClusterCommand)
    /// A change that a client has asked for. The change may be guarded, but not stamped.
    indirect case requested(ChangeOrigin, ClusterCommand)
    /// Adds records to the audit, at most ``AuditRecord/batchLimit``. Without any it does nothing.
    case audit([AuditRecord])
    /// Admits a sealed node. It becomes a member when it reports its arrival.
    case admitNode(NodeAdmission)
    /// The node has cancelled its join before it arrived.
    case cancelJoin(NodeID, nonce: UInt64)
    /// The admitted node reports that it is a member now.
    case arriveNode(NodeID, nonce: UInt64)
    /// The current blockers of a job; empty when the job can continue.
    case blockJob(JobID, [JobBlocker])
    /// The first entry of a cluster of one: its founder, with an empty shard.
    ///
    /// `lease` is the first ``ClusterSettings/leaseLength``; nil for the default.
    case found(founder: NodeID, address: NodeAddress, at: FeatureLevel, lease: Duration? = nil)
    /// Raises the feature level, after checking that every member's binary supports it. Refused if
    /// a node was admitted after revision `seen`, because that node was not checked.
    case raiseLevel(FeatureLevel, seen: Revision)
    /// The node becomes a replica of the shard. Refused if the shard has another epoch by then.
    case replicate(NodeID, ShardID, expecting: ShardEpoch?)
    /// Replaces the shard's in-sync set, as reported by the primary that was set at `primarySince`.
    /// The members are in ascending order.
    case setInSync(ShardID, primarySince: Revision, [InSyncMember])
    /// Gives the shard another primary. The old primary must already be fenced.
    case failOver(Failover)
    /// Changes the settings of the whole cluster.
    case configure(SettingsChange)
    /// The longer leases from before the entry at this index have ended. It does nothing if the
    /// length has changed again since.
    case expireLeases(before: Revision)
    /// An operator sets the zone or the promotion rule of a node.
    case describeNode(NodeID, NodeDescription)
    /// Pauses or resumes automatic failovers, or records what the leader has noticed.
    case automate(AutomationChange)
    /// Pauses slots whose keys have been copied to their target. The source stops executing
    /// commands for these slots.
    case pauseSlots(SlotPause)
    /// Gives the slots of the pause with this id to the target, which now has all their keys.
    case moveSlots(Revision)
    /// Ends the pause with this id without moving its slots, so that the source serves them again.
    case resumeSlots(Revision)
    /// Applies an update that is specific to the job's kind.
    case updateJob(JobID, Job.Update)
    /// Loads or deletes function libraries.
    case changeFunctions(FunctionChange)
    /// Changes the schedules of backups, or records the progress of the archive.
    case changeArchive(ArchiveChange)
    /// Opens a slot on its source and its target for a key-by-key migration. The job is a migration
    /// of that slot alone. ``endJob(_:_:at:)`` with ``Job/Status/cancelled`` moves the keys back.
    case openSlot(Job)
    /// Closes both ends of an open slot, and ends its job.
    case closeSlot(SlotClosing)
    /// Confirms that an operation has closed slots to clients, or opens such slots for an admin.
    case changeClosure(ClosureChange)
    /// Changes users or tokens.
    case changeAccess(AccessChange)
}

/// A node that asks to join the cluster, with the slots that it brings along.
public struct NodeAdmission: Hashable, Sendable {
    /// The node keeps the id that it had on its own.
    public let id: NodeID
    /// The node's address. No other member may be listed there, unless the join takes the address
    /// over.
    public let address: NodeAddress
    /// The slots that the node brings, often none. The admission is refused if another shard has
    /// one of them.
    public let slots: SlotSet
    /// A number chosen by the joining node, by which a repeat of the same join is recognised.
    public let nonce: UInt64
    /// Number of the highest ``FeatureLevel`` that the joiner's binary knows.
    public var level = FeatureLevel.highest.number

    /// Creates the admission of a node that runs this version.
    public init(id: NodeID, address: NodeAddress, slots: SlotSet, nonce: UInt64) {
        self.id = id
        self.address = address
        self.slots = slots
        self.nonce = nonce
    }
}

/// Slots for one shard.
public struct SlotAssignment: Hashable, Sendable {
    /// The new owner.
    public let shard: ShardID
    /// The slots to assign. Each must be unassigned and out of quarantine, or belong to the shard
    /// already.
    public let slots: SlotSet
    /// When given, the shard must still have this epoch.
    public let expectedEpoch: ShardEpoch?

    /// Creates an entry for ``ClusterCommand/assignSlots(_:)``.
    public init(shard: ShardID, slots: SlotSet, expectedEpoch: ShardEpoch? = nil) {
        self.shard = shard
        self.slots = slots
        self.expectedEpoch = expectedEpoch
    }
}

/// The result of an entry when it was applied.
public enum ApplyOutcome: Hashable, Sendable {
    /// The state is different now.
    case changed
    /// The state is as it was, because the entry was a repeat or had nothing to do.
    case unchanged
    /// The job that the entry made, or that an earlier entry with the same key had made.
    case job(JobID)
    /// The entry did not fit the state, and the state is as it was.
    case refused(ClusterError)
}
