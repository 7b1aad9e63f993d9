/// A typed entry of the configuration log (see "One Raft group" in ClusterEngine/DESIGN.md).
///
/// Each is applied by ``ClusterState/apply(_:at:)``: it does its work, or is a no-op *with a
/// reason*.
public enum ClusterCommand: Hashable, Sendable {
    /// Begins a state that is built by hand: its founder, with an empty shard that is named after
    /// it. A node writes ``found(founder:address:at:lease:)``, and refuses a log that begins with
    /// this entry.
    case form(founder: NodeID, address: NodeAddress)
    /// Adds a member to a state that is built by hand, with a shard that is named after it. A node
    /// writes ``admitNode(_:)``.
    case addNode(NodeAdmission)
    /// A node reports another address; its identity stays.
    case updateNode(NodeID, NodeAddress)
    /// Removes a member and leaves a ``Tombstone``. Refused while
    /// ``ClusterState/removalBlockers(of:)`` has any.
    case removeNode(NodeID)
    /// All or nothing: gives unowned slots to shards.
    case assignSlots([SlotAssignment])
    /// Takes slots away from `shard`, or from whoever has them when nil.
    case unassignSlots(SlotSet, from: ShardID?)
    /// The shard no longer serves the slots that revision `upTo` and earlier took from it.
    case releaseSlots(ShardID, upTo: Revision)
    /// Sets the shard's config epoch to this entry's index, the highest there is.
    case bumpEpoch(ShardID)
    /// This cluster of one is about to join another.
    case seal(ClusterSeal)
    /// The other cluster refused: serve on.
    case unseal(nonce: UInt64)
    /// Starts a job. The outcome is ``ApplyOutcome/job(_:)``, or a refusal if it conflicts with
    /// another one.
    case createJob(Job)
    /// Sets ``Job/phase`` of a running job.
    case advanceJob(JobID, phase: String)
    /// Ends a running job, at wall-clock milliseconds since 1970.
    case endJob(JobID, Job.Status, at: Int64)
    /// A change that may be handed in more than once and is made once; never one in another.
    indirect case once(ProposalStamp, ClusterCommand)
    /// A node reports its ``ClusterNode/zone``.
    case labelNode(NodeID, zone: String)
    /// Sets the ports at which a node speaks TLS; nil if it has none.
    case announceTLS(NodeID, TLSPorts?)
    /// Nodes form or join their cluster by themselves.
    case formation(FormationStep)
    /// An operator says whether a node should vote.
    case preferVoting(NodeID, VotingPreference)
    /// A member that has lost what it had promised as a voter begins anew: it stays the node it is
    /// and becomes another member of the Raft group. A repeat is recognised by the nonce.
    case readmitNode(NodeID, nonce: UInt64)
    /// A node that the planner has removed becomes a spare at this address, and a new member of the
    /// Raft group. Refused without ``Tombstone/mayReturn``. A repeat is recognised by the nonce.
    case rejoinNode(NodeID, NodeAddress, nonce: UInt64)
    /// From now on the node is this process. Refused unless the log names `after`, or no process at
    /// all.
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
    /// Every member's binary knows the level. Refused if a node was admitted after `seen`, because
    /// nobody has asked it.
    case raiseLevel(FeatureLevel, seen: Revision)
    /// The node becomes a replica of the shard. Refused if the shard has another epoch by then.
    case replicate(NodeID, ShardID, expecting: ShardEpoch?)
    /// The primary that was set at `primarySince` says whose data is complete; ascending.
    case setInSync(ShardID, primarySince: Revision, [InSyncMember])
    /// The shard gets another primary. The old one certainly serves nothing any more.
    case failOver(Failover)
    /// Operators change what holds for the whole cluster.
    case configure(SettingsChange)
    /// The longer leases from before the entry at this index have ended. It does nothing if the
    /// length has changed again since.
    case expireLeases(before: Revision)
    /// An operator sets the zone or the promotion rule of a node.
    case describeNode(NodeID, NodeDescription)
    /// Pauses or resumes automatic failovers, or records what the leader has noticed.
    case automate(AutomationChange)
    /// The keys of these slots are at their target. The source no longer executes commands in them.
    case pauseSlots(SlotPause)
    /// The target has everything of the pause with this id: the slots are its own.
    case moveSlots(Revision)
    /// The source of the pause with this id keeps the slots for now, and goes on.
    case resumeSlots(Revision)
    /// A change of a job that only its kind has.
    case updateJob(JobID, Job.Update)
    /// Loads or deletes function libraries.
    case changeFunctions(FunctionChange)
    /// Changes the schedules of backups, or records the progress of the archive.
    case changeArchive(ArchiveChange)
    /// Opens both ends of a slot for single keys. The job is a migration of that slot alone.
    /// ``endJob(_:_:at:)`` with ``Job/Status/cancelled`` makes its keys return.
    case openSlot(Job)
    /// Closes both ends of an open slot, and ends its job.
    case closeSlot(SlotClosing)
    /// Confirms that an operation has closed slots to clients, or opens such slots for an admin.
    case changeClosure(ClosureChange)
    /// Changes users or tokens.
    case changeAccess(AccessChange)
}

/// A node that asks to be taken in, with the slots it brings along.
public struct NodeAdmission: Hashable, Sendable {
    /// The node keeps the id that it had on its own.
    public let id: NodeID
    /// No other member may be listed there, unless the join takes the address over.
    public let address: NodeAddress
    /// Often empty. The admission is refused if another shard has one of them.
    public let slots: SlotSet
    /// The joiner's own; a repeat of the same join is recognised by it.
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
    /// Each must be unassigned and out of quarantine, or belong to the shard already.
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
    /// Already so: a repeat, or nothing to do.
    case unchanged
    /// The job that the entry made, or that an earlier entry with the same key had made.
    case job(JobID)
    /// The entry did not fit the state, and the state is as it was.
    case refused(ClusterError)
}
