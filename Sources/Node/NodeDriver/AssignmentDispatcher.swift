package import ClusterEngine
package import ClusterService
import DataPath
@_spi(Mutants) package import EmberCluster
import RaftConsensus
import ShardReplication
import SlotMigration
package import WireCodec

/// The receivers of the control thread's decisions: the data thread, and the threads of clients.
package protocol AssignmentPorts {
    var published: PublishedState { get }
    /// Which cluster and primary wrote the keys that this node's previous process left on disk; nil
    /// until the keys are loaded.
    var foundKeys: FoundKeys? { get }
    func send(_ task: DataTask)
    /// Sends the task to the data thread, but only after every I/O thread has read the routing and
    /// the lease that were published before this call.
    func send(afterThreadsPolled task: DataTask)
    /// Publishes this node's current view of the cluster to the I/O threads, which serve clients.
    func show(_ view: ClusterView)
}

/// Describes the keys that a node has found on its disk at startup: which cluster they belong to,
/// and which primary wrote them.
package struct FoundKeys: Hashable, Sendable {
    /// The cluster that the keys belong to; nil if there are none, or their log names no cluster.
    let cluster: ClusterID?
    let shard: ShardID?
    /// Identifies the last primary that changed the keys, by the revision at which it became the
    /// primary (``Shard/primarySince``).
    let since: Revision
    /// Whether the append-only log on disk keeps its old writes for now, because the node does not
    /// know yet which of them still have to be copied to the archive.
    var keepsStream = false
    /// Whether the keys are leftovers of a former cluster: they belong to no slot ownership (slot
    /// generation), so they can never be served again. A removed node leaves such files if it
    /// crashes just after writing the ID of its new cluster to them.
    var areFromFormerCluster = false

    package init(in cluster: ClusterID? = nil, of shard: ShardID? = nil, since: Revision = 0) {
        self.cluster = cluster
        self.shard = shard
        self.since = since
    }
}

/// Passes the decisions of the Raft log to a node's data thread, which replicates and migrates
/// keys, and to its I/O threads, which serve clients. It does so in a safe order.
///
/// The data thread learns of a new role or migration before the I/O threads do. When a cutover
/// pauses slots, the data thread is notified a second time, once no I/O thread executes commands in
/// them any more (see "Migration" in SlotMigration/DESIGN.md).
package struct AssignmentDispatcher: Sendable {
    private var member: MemberAssignment?
    /// The last cluster state in which this node took a role in a shard.
    private var lastState: ClusterState?
    /// The single-node cluster that this node has founded after it was removed from its former one.
    /// It is reset to nil when the node takes a role.
    private var clusterAfterRemoval: ClusterID?
    private var migration: MigrationAssignment?
    private var keyJobs: KeyJobAssignment?
    /// The value last sent to the data thread in ``DataTask/archiveStream(_:)``; `.none` if none
    /// was sent yet.
    private var stream: StreamAssignment??
    /// The topology revision for which ``DataTask/routingChanged`` was last sent.
    private var markedRevision: Revision = 0
    /// The entry of the log that ``migration`` and ``keyJobs`` were derived from.
    private var derivedAt: (cluster: ClusterID, applied: LogIndex)?
    /// The cluster and revision at which the autopilot last removed this node. When it rejoins, the
    /// node replays the Raft log from its start, and must not take the roles that it had before
    /// that revision.
    private var removal: (cluster: ClusterID, revision: Revision)?

    /// The number of the last ``DataTask/barrier(_:)`` sent to the data thread, and whether that
    /// thread has confirmed it, and so has finished all earlier tasks. `isPassed` is false until
    /// the node has taken its first role.
    private var barrier = (number: 0, isPassed: false)
    private var resumeCount = 0

    package init() {}

    // MARK: The lease

    /// Publishes the lease, but extends it only after the data thread has taken its role, or has
    /// resumed after a pause. Before that the node would refuse commands, or execute writes that
    /// reach neither replicas nor disk. Clients wait meanwhile.
    package func publishLease(
        until deadline: Instant, orWaitUntil end: Instant, on published: PublishedState
    ) {
        if Mutant.leaseBeforeRole.isPlanted {
            return published.publishLease(until: deadline, orWaitUntil: end)
        }
        published.publishLease(
            until: barrier.isPassed ? deadline : min(deadline, published.leaseDeadline),
            orWaitUntil: barrier.isPassed ? end : max(deadline, end))
    }

    private mutating func awaitData(through ports: some AssignmentPorts) {
        barrier = (barrier.number + 1, false)
        ports.send(.barrier(barrier.number))
    }

    /// Handles a report of the data thread. The caller must then carry out the engine's next
    /// ``Turn``, which publishes the lease again.
    package mutating func receive(
        _ report: DataReport, for engine: inout ClusterEngine, at now: Instant
    ) {
        switch report {
        case .paused(let id, let stream): engine.quiesced(id, stream, at: now)
        case .answer(let answer, let origin): engine.queried(answer, for: origin, at: now)
        case .barrier(let number): if number == barrier.number { barrier.isPassed = true }
        }
    }

    // MARK: Failovers

    /// Asks the data thread to pause writes and replication for a failover, but only after all I/O
    /// threads know that commands have to wait. Otherwise a client could get a refusal in the
    /// middle of its commands.
    package func pause(
        _ request: QuiesceRequest, as id: DataPauseID, through ports: some AssignmentPorts
    ) {
        let state = ports.published.view.state
        let slots = state.slots.slots(of: request.shard)
        let task = DataTask.pause(
            PauseRequest(request, as: id, resumeCount: resumeCount, slots: slots))
        ports.published.serving.scripts.slow.noteCandidacy(member?.replication.isPrimary == false)
        if Mutant.pauseBeforeThreads.isPlanted { return ports.send(task) }
        ports.send(afterThreadsPolled: task)
    }

    /// Ends the pause of a failover. The lease is extended only after the data thread has resumed.
    package mutating func resume(through ports: some AssignmentPorts) {
        resumeCount += 1
        ports.published.serving.scripts.slow.noteCandidacy(false)
        ports.send(.resume)
        awaitData(through: ports)
    }

    // MARK: The log

    /// Sends the data thread any change of this node's role, migrations or key jobs, and then
    /// publishes the new view of the cluster to the I/O threads.
    package mutating func publish(_ view: ClusterView, through ports: some AssignmentPorts) {
        if let tombstone = view.state.tombstones[view.selfID], tombstone.mayReturn,
            !isBeforeRemoval(view.state)
        {
            removal = (view.state.id, tombstone.revision)
        }
        if view.membership == .removed { clusterAfterRemoval = view.state.id }
        followArchive(view, through: ports)
        if view.condition.isAdopting, member?.replication.role == .primary(isFollowed: true) {
            // This primary is moving to another cluster, where it will invalidate all its keys. So
            // it drops its replicas first. Otherwise they would replicate the invalidation and lose
            // the keys too, although their shard may still need them.
            retire(keepingReplicas: false, through: ports)
        } else if mayFollow(view, with: ports.foundKeys), let assignment = MemberAssignment(view) {
            if assignment != member || view.state.id != lastState?.id {
                follow(assignment, in: view, through: ports)
            }
            lastState = view.state
            clusterAfterRemoval = nil
        } else if view.state.processes[view.selfID]?.boot == .replaced {
            retire(keepingReplicas: true, through: ports)
        }
        let hasOtherEntries = followEntries(view)
        let hasOtherMoves = hasOtherEntries && followMoves(view)
        if hasOtherMoves { ports.send(.migrate(migration)) }
        if hasOtherEntries, followKeyJobs(view) { ports.send(.runKeyJobs(keyJobs)) }
        ports.show(view)
        if case _?? = stream, markedRevision != view.state.revision {
            markedRevision = view.state.revision
            ports.send(.routingChanged)
        }
        guard hasOtherMoves, let revision = migration?.barrier else { return }
        ports.send(afterThreadsPolled: .slotsQuiesced(through: revision))
    }

    /// Sends this node's new role to the data thread. If the node is now a primary with synchronous
    /// replication, replies to clients are held back from this moment, because clients may be
    /// served before the data thread has received the role.
    private mutating func follow(
        _ assignment: MemberAssignment, in view: ClusterView, through ports: some AssignmentPorts
    ) {
        let isOtherRole = assignment.replication != member?.replication
        let holds =
            assignment.isSynchronousPrimary && (isOtherRole || member?.isSynchronousPrimary != true)
        var sent = assignment
        sent.acknowledgedEnds = view.state.acknowledgedEnds(in: assignment.replication.shard)
        if assignment.replication.shard != member?.replication.shard {
            sent.departure = Departure(view)
        }
        // Only a primary handles its removal. A replica's new primary decides what becomes of the
        // replica's keys.
        if assignment.replication.isPrimary {
            sent.removal = unhandledRemoval(in: view, with: ports.foundKeys)
        }
        member = assignment
        ports.send(.follow(sent, holds ? ports.published.effects.holdAll() : nil))
        if isOtherRole || sent.removal != nil { awaitData(through: ports) }
    }

    /// Makes this node give up its current role in its shard, although it has no new role yet.
    private mutating func retire(keepingReplicas: Bool, through ports: some AssignmentPorts) {
        guard var retired = member else { return }
        retired.isRetired = true
        if !keepingReplicas { retired.followers = [] }
        guard retired != member else { return }
        member = retired
        ports.send(.follow(retired, nil))
    }

    /// Returns this node's removal from its former cluster if the data thread has yet to handle it,
    /// which means that the node still has the keys that it had there. Returns nil otherwise.
    private func unhandledRemoval(in view: ClusterView, with keys: FoundKeys?)
        -> MemberAssignment.Removal?
    {
        guard let state = lastState, let shard = state.nodes[view.selfID]?.shard else {
            return areFromBeforeRemoval(keys, in: view) ? .init(hadSlots: true) : nil
        }
        guard let clusterAfterRemoval, state.id != clusterAfterRemoval else { return nil }
        let isTarget = state.migration(to: [shard]) != nil
        return .init(hadSlots: isTarget || !state.slots.slots(of: shard).isEmpty)
    }

    /// Whether the keys found on disk are from before the node's removal. The node may have joined
    /// a cluster, got slots or restarted while it was loading them.
    private func areFromBeforeRemoval(_ keys: FoundKeys?, in view: ClusterView) -> Bool {
        // The key files get the ID of the new cluster before the old keys are removed from them.
        // But a cluster that never had slots has no keys, so any keys must be old.
        if clusterAfterRemoval != nil, view.state.generations == SlotGenerations() { return true }
        // A founder brings no keys into its cluster.
        let isFounder = view.selfNode?.raftID == ClusterState.founderRaftID
        guard let founded = isFounder ? view.state.id : clusterAfterRemoval,
            let origin = keys?.cluster
        else { return false }
        return origin != founded || keys?.areFromFormerCluster == true
    }

    /// Notifies the data thread whether this shard's writes are being archived, and so must be kept
    /// on disk. Nothing is sent while a restarted node replays old Raft entries: they may predate
    /// the archive, and would make the append-only log discard writes that are not archived yet.
    private mutating func followArchive(_ view: ClusterView, through ports: some AssignmentPorts) {
        let state = view.state
        guard view.condition.knowsPast || state.processes[view.selfID]?.boot == view.boot else {
            return
        }
        var next: StreamAssignment?
        if state.archivesStreams, let shard = view.selfNode?.shard {
            let end = state.archive.summary.positions[shard]
            next = StreamAssignment(
                archived: end.map { HistoryPosition(history: $0.history, offset: $0.offset) },
                segmentInterval: state.settings.archiveInterval)
        }
        guard stream.map({ $0 != next }) ?? (next != nil || ports.foundKeys?.keepsStream == true)
        else { return }
        stream = .some(next)
        ports.send(.archiveStream(next))
    }

    /// Whether the node may take the role that the view gives it. After a restart, the applied log
    /// may be older than the keys. The view then shows an earlier primary or shard, and following
    /// it would replace the newer keys with older ones.
    private func mayFollow(_ view: ClusterView, with keys: FoundKeys?) -> Bool {
        if Mutant.oldAssignmentFollowed.isPlanted { return true }
        if isBeforeRemoval(view.state) { return false }
        // While the cluster recovers from a lost quorum, lost nodes that return may demote a
        // surviving primary to a replica. After the recovery that node is the primary again, so it
        // must not take that role and replace its keys.
        if view.condition.isFenced { return false }
        if member != nil { return true }
        guard let keys else { return false }
        // The view is safe to follow if the keys are from another cluster, whose revisions do not
        // compare with ours, or if the applied log is known to be newer than the keys. An entry
        // that names this process proves that it is.
        if keys.cluster != view.state.id || view.condition.knowsPast
            || view.state.processes[view.selfID]?.boot == view.boot
        {
            return true
        }
        return keys.shard == view.selfNode?.shard && keys.since <= view.raft.applied.rawValue
    }

    private func isBeforeRemoval(_ state: ClusterState) -> Bool {
        removal.map { $0.cluster == state.id && state.revision < $0.revision } ?? false
    }

    /// Returns whether Raft entries were applied since the last call. If not, the migrations and
    /// key jobs of this node cannot have changed.
    private mutating func followEntries(_ view: ClusterView) -> Bool {
        defer { derivedAt = (view.state.id, view.raft.applied) }
        return derivedAt?.cluster != view.state.id || derivedAt?.applied != view.raft.applied
    }

    /// Updates this node's share of the key jobs (bulk operations on keys that match a pattern),
    /// and returns whether it has changed.
    private mutating func followKeyJobs(_ view: ClusterView) -> Bool {
        let assignment = KeyJobAssignment(of: view.selfID, view.boot, in: view.state)
        defer { keyJobs = assignment }
        return assignment != keyJobs
    }

    /// Updates the slot migrations that this node takes part in, and returns whether they have
    /// changed.
    private mutating func followMoves(_ view: ClusterView) -> Bool {
        let assignment = MigrationAssignment(of: view.selfID, view.boot, in: view.state)
        defer { migration = assignment }
        return assignment != migration
    }
}
