/// A typed entry of the configuration log (see "One Raft group" in ClusterEngine/DESIGN.md).
///
/// Each is applied by ``ClusterState/apply(_:at:)``: it does its work, or is a no-op *with a
/// reason*.
///
/// The enum is `indirect` because its largest case has over 400 bytes, and most have a few dozen.
/// Every node keeps thousands of commands in its log.
public indirect enum ClusterCommand: Hashable, Sendable {
    /// A node reports another address; its identity stays.
    case updateNode(NodeID, NodeAddress)
    /// Removes a member, and records a ``Tombstone`` so that it cannot rejoin by itself. Refused if
    /// ``ClusterState/removalBlockers(of:)`` returns a blocker.
    case removeNode(NodeID)
    /// Gives unassigned slots to shards. Either all assignments are made, or none.
    case assignSlots([SlotAssignment])
    /// Takes slots away from `shard`, or from whoever has them when nil.
    case unassignSlots(SlotSet, from: ShardID?)
    /// Makes slots that were taken from the shard available to other shards, because it no longer
    /// serves them. It covers the slots taken at revision `upTo` or earlier.
    case releaseSlots(ShardID, upTo: Revision)
    /// Sets the shard's config epoch to this entry's index, the highest there is.
    case bumpEpoch(ShardID)
    /// Stops this single-node cluster from serving, because it is about to join another cluster.
    case seal(ClusterSeal)
    /// Lets this single-node cluster serve again, after the cluster that it tried to join has
    /// refused it.
    case unseal(nonce: UInt64)
    /// Starts a job. The outcome is ``ApplyOutcome/job(_:)``, or a refusal if it conflicts with
    /// another one.
    case createJob(Job)
    /// Sets ``Job/phase`` of a running job.
    case advanceJob(JobID, phase: Job.Phase)
    /// Ends a running job, at wall-clock milliseconds since 1970.
    case endJob(JobID, Job.Status, at: Int64)
    /// Wraps a change that may be proposed more than once, so that it is applied only once. It is
    /// never nested in another `once`.
    case once(ProposalStamp, ClusterCommand)
    /// Records the availability zone that a node reports.
    case labelNode(NodeID, zone: String)
    /// Sets the ports at which a node speaks TLS; nil if it has none.
    case announceTLS(NodeID, TLSPorts?)
    /// One step by which nodes form or join their cluster without an operator.
    case formation(FormationStep)
    /// An operator says whether a node should vote.
    case preferVoting(NodeID, VotingPreference)
    /// Gives a new Raft identity to a member that has lost its Raft state, and with it the promises
    /// it made as a voter. The node keeps its node id. A repeat is recognised by the nonce.
    case readmitNode(NodeID, nonce: UInt64)
    /// Lets a node that the autopilot has removed return as a spare at this address, with a new
    /// Raft identity. Refused unless its ``Tombstone/mayReturn`` is set. A repeat is recognised by
    /// the nonce.
    case rejoinNode(NodeID, NodeAddress, nonce: UInt64)
    /// Records which process runs the node now. It is a compare-and-swap: refused unless the
    /// process on record is `after`, which is ``Boot/none`` if there is none.
    case admitProcess(NodeProcess, after: Boot)
    /// A change that is made only if the precondition still holds. Guarded commands are not nested.
    case guarded(Precondition, ClusterCommand)
    /// A change that a client has asked for, with the request's details. It may wrap `guarded`, but
    /// not `once`.
    case requested(ChangeOrigin, ClusterCommand)
    /// Adds records to the audit, at most ``AuditRecord/batchLimit``. Without any it does nothing.
    case audit([AuditRecord])
    /// Accepts a node that has stopped serving its own cluster in order to join this one. It
    /// becomes a full member with ``arriveNode(_:nonce:)``.
    case admitNode(NodeAdmission)
    /// Undoes the admission of a node that has cancelled its join before completing it.
    case cancelJoin(NodeID, nonce: UInt64)
    /// The admitted node reports that it is a member now.
    case arriveNode(NodeID, nonce: UInt64)
    /// The current blockers of a job; empty when the job can continue.
    case blockJob(JobID, [JobBlocker])
    /// The first entry of a cluster of one: its founder, with an empty shard.
    ///
    /// `lease` is the first ``ClusterSettings/leaseLength``; nil for the default. `durability` is
    /// the first ``ClusterSettings/durability``, and also chooses
    /// ``ClusterSettings/WithoutReplicas/auto``. It needs level 8; nil keeps the initial values.
    /// `sharesEntries` lets the log have a ``batch(_:)``, and needs level 8 too.
    case found(
        founder: NodeID, address: NodeAddress, at: FeatureLevel, lease: Duration? = nil,
        durability: ClusterSettings.Durability? = nil, sharesEntries: Bool = false)
    /// Raises the feature level, after checking that every member's binary supports it. Refused if
    /// a node was admitted after revision `seen`, because that node was not checked.
    /// `sharesEntries` is as for `found`.
    case raiseLevel(FeatureLevel, seen: Revision, sharesEntries: Bool = false)
    /// The node becomes a replica of the shard. Refused if the shard has another epoch by then.
    case replicate(NodeID, ShardID, expecting: ShardEpoch?)
    /// Replaces the shard's in-sync set, as reported by the primary that was set at `primarySince`.
    /// The members are in ascending order.
    case setInSync(ShardID, primarySince: Revision, [InSyncMember])
    /// Gives the shard another primary. The proposer must have made sure that the old primary no
    /// longer serves.
    case failOver(Failover)
    /// Changes the settings of the whole cluster.
    case configure(SettingsChange)
    /// Records that all leases of the former, longer length have expired. The index is that of the
    /// entry that changed the length; nothing happens if it has changed again since.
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
    /// Ends a key-by-key migration of a slot on both its source and its target, and ends its job.
    case closeSlot(SlotClosing)
    /// Confirms that an operation has closed slots to clients, or opens such slots for an admin.
    case changeClosure(ClosureChange)
    /// Changes users or tokens.
    case changeAccess(AccessChange)
    /// Changes that the leader has put into one entry, at most ``batchLimit``. Each is wrapped in
    /// ``once(_:_:)``, and has an outcome of its own. A batch is never wrapped. It needs level 8.
    case batch([ClusterCommand])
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
    /// What the node would otherwise report in further entries. It needs level 8.
    package var profile: NodeProfile?

    /// Creates the admission of a node that runs this version.
    public init(id: NodeID, address: NodeAddress, slots: SlotSet, nonce: UInt64) {
        self.id = id
        self.address = address
        self.slots = slots
        self.nonce = nonce
    }
}

/// What a joining node says about itself, so that the entry that admits it can record all of it.
package struct NodeProfile: Hashable, Sendable {
    /// The process that asks, which becomes the node's ``NodeProcess``.
    package let boot: Boot
    package let place: BootPlace
    package var zone = ""
    package var hostLabel = ""
    package var clientAddress = ClientAddress.same
    package var tls: TLSPorts?

    package init(boot: Boot, place: BootPlace) {
        self.boot = boot
        self.place = place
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
