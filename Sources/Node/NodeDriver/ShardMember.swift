// Connects replication to the cluster: it takes the roles that the Raft log assigns, maintains the
// set of in-sync replicas, decides which replies may be sent, and reports to the leader during a
// failover.

@_spi(Mutants) package import EmberCluster
package import Keyspace
package import ShardReplication
package import WireCodec

/// Says which replies a node may send to clients, given what its replicas have acknowledged (see
/// "Replicas and failover" in ShardReplication/DESIGN.md).
package enum ReplyRule: Hashable, Sendable {
    case all
    /// A reply may be sent if it depends only on writes up to this offset, which all in-sync
    /// replicas have.
    case through(UInt64)
    /// Only reads are served, because the settings require an in-sync replica and there is none.
    /// Replies that depend on writes after the offset are never sent.
    case reads(abandoningAfter: UInt64)
}

/// A node's membership in its shard: its role, the in-sync set, and the rule for releasing replies.
/// The ``DataDriver`` owns it, on the data thread.
package final class ShardMember<Partitions: PartitionAccess, Log: BacklogAccess> {
    /// A running replica learns of its removal within this time after its last heartbeat.
    private static var removalDelay: Duration { .seconds(3) }

    package let replicator: Replicator<Partitions, Log>
    /// Tracks which replicas may be promoted. A replica that lags for too long drops out.
    package private(set) var inSync = InSyncWatch(.async)
    private var settings = ClusterSettings()
    package private(set) var floor = CopyFloor.one
    private var rule = ReplyRule.all
    /// The end of the stream when this node last began to wait for replicas, or to be the primary.
    private var inheritedEnd: UInt64 = 0
    /// The end of the stream when this primary's replies began to wait for replicas; nil if they
    /// do not.
    private(set) var synchronousFrom: UInt64?
    /// Who may be promoted without an operator, and until when automatic failovers are paused.
    /// Copied from the ``MemberAssignment``.
    private var restraints: (successors: [NodeID], pauseEnd: Int64) = ([], 0)
    /// How many full syncs this replica had done when it got its primary, or was last in sync.
    private var formerCopyCount = 0
    private var stalls = StallWatch()
    private var confirmation = SwitchConfirmation()
    /// Whether this node's role has ended, for example by a quorum recovery, and it has no new one
    /// yet; see ``MemberAssignment/isRetired``.
    private var isRetired = false
    /// Called when the rule for sending replies changes, before any write is executed under the new
    /// rule.
    private let release: (ReplyRule) -> Void

    package init(
        _ replicator: Replicator<Partitions, Log>, release: @escaping (ReplyRule) -> Void = { _ in }
    ) {
        self.replicator = replicator
        self.release = release
    }

    /// Call this at each tick of the replicator while the member has peers.
    package func tick(at now: Instant) {
        stalls.tick(at: now)
        replicator.tick(at: now)
    }

    // MARK: The log

    /// Takes the role and the settings that the Raft log has assigned to this node.
    ///
    /// - Returns: Whether the role, the shard, its primary or the identity of this node's process
    ///   has changed.
    @discardableResult
    package func follow(_ asked: MemberAssignment, at now: Instant) -> Bool {
        let assignment = asked.replication
        let settings = asked.settings
        let last = replicator.assignment
        // A primary may have no ticks for a long time, which must not count as a stall.
        if last?.isPrimary == false { stalls.tick(at: now) } else { stalls = StallWatch() }
        // A removal from the cluster always counts as a change, because a node that founded its
        // former cluster may get an identical role in the one that it founds next.
        let isReassigned = assignment != last || asked.removal != nil
        if isReassigned || isListed { formerCopyCount = replicator.store.copyCount }
        if assignment.shard != last?.shard || assignment.since != last?.since {
            inSync = InSyncWatch(InSyncSettings(for: settings))
            noteInheritedEnd()
        } else if InSyncSettings(for: settings) != inSync.settings {
            inSync.change(to: InSyncSettings(for: settings))
        }
        let isNewDurability = settings.durability != self.settings.durability
        self.settings = settings
        isRetired = asked.isRetired
        restraints = (asked.successors, asked.failoverPauseEnd)
        inSync.apply(asked.inSync)
        inSync.stopping = asked.stopping
        inSync.impaired = asked.impaired
        floor = asked.floor
        inSync.needsReplica = settings.requiresReplicas || floor.needsReplica
        if Mutant.floorNotEnforced.isPlanted { inSync.needsReplica = settings.requiresReplicas }
        inSync.stallAllowance = settings.stallAllowance
        replicator.store.log.withBacklog { $0.level = asked.level }
        replicator.acknowledgedEnds = asked.acknowledgedEnds
        replicator.store.keepBacklog(for: .export, asked.isExporting)
        // A new primary accepts writes at once, so its reply rule is set before the role changes. A
        // former primary keeps its rule until it accepts no more writes.
        let isPromoted = assignment.isPrimary && isReassigned
        if isPromoted { releaseReplies(as: assignment, again: true) }
        if let removal = asked.removal {
            replicator.store.leaveCluster(savingKeys: mayHaveOnlyCopy(after: removal, at: now))
        }
        if assignment.shard != last?.shard { leaveFormerShard(for: asked) }
        if isReassigned { replicator.follow(assignment, at: now) }
        limitFollowers(to: asked.followers, at: now)
        if !isPromoted { releaseReplies(as: assignment, again: isReassigned || isNewDurability) }
        // Both read the end of the stream only now, when replies wait under the new rule.
        if !asked.isSynchronousPrimary {
            synchronousFrom = nil
        } else if isReassigned || synchronousFrom == nil {
            synchronousFrom = replicator.store.offset
        }
        confirmation.follow(asked, end: replicator.store.offset)
        return isReassigned
    }

    /// Whether this removed node may hold the only copy of its keys. It learns nothing about what
    /// its cluster did while it was down or cut off, so it can rely only on what it saw itself just
    /// before the removal.
    private func mayHaveOnlyCopy(after removal: MemberAssignment.Removal, at now: Instant) -> Bool {
        guard let last = replicator.assignment else { return true }
        if last.isPrimary { return removal.hadSlots || replicator.store.keyspace.hasOrphans() }
        // If the keys are from an earlier shard, the node already decided whether to save them when
        // it left that shard.
        guard replicator.store.shardOfData == last.shard else { return false }
        guard let caughtUpAt = replicator.caughtUpAt, !replicator.hasPrimaryLostKeys else {
            return true
        }
        return caughtUpAt.duration(to: now) > Self.removalDelay
            || !stalls.isFresh(readAt: caughtUpAt)
    }

    /// Disposes of the keys of the node's former shard. A replica would replace them by itself, but
    /// a primary would keep them.
    private func leaveFormerShard(for asked: MemberAssignment) {
        let store = replicator.store
        let shard = asked.replication.shard
        let isPrimary = asked.replication.isPrimary
        var dropsKeys = asked.hasNoSlots
        if let departure = asked.departure, let former = store.shardOfData, former != shard {
            // The autopilot made this node a spare and then gave it slots, and the node learns of
            // both at once. Its keys are from the former shard, so it drops them.
            if asked.followers != nil, !departure.hasBroughtSlots(replicator.node) {
                dropsKeys = true
            }
            if dropsKeys || !isPrimary { store.leaveShard(after: departure) }
        }
        if dropsKeys { store.dropKeys(unlessOf: shard) }
    }

    /// Closes the links of nodes that have left the shard. A former replica may not know that it
    /// has left. Replies would then wait for it, and the log would refuse each in-sync set that
    /// names it.
    private func limitFollowers(to followers: [NodeID]?, at now: Instant) {
        replicator.store.followers = followers
        guard let followers else { return }
        for link in replicator.replicas {
            guard let node = link.replica?.node, !followers.contains(node) else { continue }
            replicator.closed(link.id, "the node has left the shard", at: now)
        }
    }

    /// Handles a replication connection that was closed, or could not be opened.
    func closed(_ link: LinkID, _ reason: String, at now: Instant) {
        inSync.noteLinks(replicator.progress(at: now))
        replicator.closed(link, reason, at: now)
    }

    /// Whether the shard has other members, or writes still wait for one that has left it.
    package var hasPeers: Bool {
        guard let role = replicator.assignment?.role else { return false }
        return role != .primary(isFollowed: false) || !inSync.awaited.isEmpty
    }

    /// Returns the change of the in-sync set that this primary should propose now, or else its
    /// confirmation of a switch to `sync`. Call it after each tick of the replicator, and when a
    /// connection has ended.
    ///
    /// The caller reports the outcome with ``proposalEnded(_:isDecided:)``. No other change is
    /// proposed until then.
    ///
    /// - Parameter isMoving: Whether a migration waits for the replicas in sync. Silent ones then
    ///   leave the set after two seconds.
    package func proposal(isMoving: Bool, at now: Instant) -> ClusterCommand? {
        guard let assignment = replicator.assignment, assignment.isPrimary, hasPeers, !isRetired
        else {
            return nil
        }
        replicator.excuseReplicas(at: now)
        inSync.update(
            replicator.progress(at: now), end: replicator.store.offset,
            isMoving: isMoving, at: now)
        releaseReplies(as: assignment)
        guard let members = inSync.takeRequest() else {
            return confirmation.takeProposal(for: inSync.awaited, replicator.acknowledged(by:))
        }
        let own = InSyncMember(node: replicator.node, boot: replicator.boot)
        return .setInSync(
            assignment.shard, primarySince: assignment.since, (members + [own]).sorted())
    }

    /// - Parameter isDecided: The log has accepted or refused the change, and ``follow`` was called
    ///   with the result.
    package func proposalEnded(_ command: ClusterCommand, isDecided: Bool) {
        confirmation.proposalEnded(command, isDecided: isDecided)
        guard case .setInSync(let shard, let since, _) = command,
            let assignment = replicator.assignment,
            assignment.shard == shard, assignment.since == since
        else { return }
        inSync.answered(isDecided: isDecided)
        releaseReplies(as: assignment)
    }

    /// The replication offset up to which writes are as safe as an acknowledged write. With
    /// synchronous replication, all in-sync replicas must have it. With asynchronous replication,
    /// one of them is enough, and without any, all writes count. It is 0 while the primary refuses
    /// writes for lack of replicas.
    package var securedOffset: UInt64 {
        switch rule {
        case .all: inSync.committed.map { replicator.acknowledged(by: $0) ?? 0 }.max() ?? .max
        case .through(let offset): offset
        case .reads: 0
        }
    }

    /// The replication offset that all replicas which may be promoted have reached; the maximum if
    /// there are none. Unlike ``offsetOfAllInSync``, it is not 0 while the primary refuses writes
    /// for lack of replicas.
    var offsetOfSuccessors: UInt64 {
        guard case .reads(let abandoned) = rule else { return offsetOfAllInSync }
        if floor == .unmet { return abandoned }
        return inSync.awaited.map { replicator.acknowledged(by: $0) ?? 0 }.min() ?? .max
    }

    /// The replication offset up to which replies may be sent, so that clients may have seen those
    /// writes.
    var releasedOffset: UInt64 {
        switch rule {
        case .all: .max
        case .through(let offset): offset
        case .reads(let abandoned): floor == .unmet ? abandoned : .max
        }
    }

    /// The lowest replication offset among the replicas that are in sync, or are about to be.
    var offsetOfAllInSync: UInt64 {
        guard case .all = rule else { return securedOffset }
        return inSync.awaited.map { replicator.acknowledged(by: $0) ?? 0 }.min() ?? .max
    }

    /// The best replica in sync whose disk would take writes, and that may be promoted without an
    /// operator.
    ///
    /// - Parameter wallClock: Unix milliseconds.
    func successorWithRoom(at wallClock: Int64) -> NodeID? {
        guard restraints.pauseEnd <= wallClock else { return nil }
        return restraints.successors.first { node in
            inSync.committed.contains { $0.node == node }
                && replicator.replicas.contains { $0.replica?.node == node && $0.hasRoom }
        }
    }

    /// Whether a replica has a whole copy, and the log does not list it as in sync.
    var hasUnlistedReplicas: Bool {
        // By index, because a copy of a link costs more than the whole check.
        replicator.replicas.indices.contains { index in
            guard replicator.replicas[index].isComplete else { return false }
            return replicator.replicas[index].member.map(inSync.committed.contains) != true
        }
    }

    /// Whether this primary has nothing to propose for as long as its replicas keep up.
    var needsNoTicks: Bool {
        inSync.needsNoTicks && !hasUnlistedReplicas && !confirmation.isPending
    }

    // MARK: Progress of a replica

    /// A replica that needs more full syncs than this to get in sync counts as stalled.
    private static var copyCountLimit: Int { 3 }
    /// A replica that misses this many heartbeats in a row counts as stalled.
    private static var missedHeartbeatLimit: Int { 10 }

    private var isListed: Bool { inSync.committed.contains { $0.node == replicator.node } }

    /// Whether this member is a replica that gets no closer to its primary (see "Impaired members"
    /// in ClusterEngine/DESIGN.md). A full sync counts as progress, however long it takes.
    package func isStalled(at now: Instant) -> Bool {
        let store = replicator.store
        guard replicator.assignment?.isPrimary == false, !replicator.isPaused, !store.areKeysBusy
        else { return false }
        guard let link = replicator.primary, link.phase != .asking else { return true }
        let silenceLimit =
            replicator.settings.heartbeatInterval * Self.missedHeartbeatLimit
            + (replicator.isPrimaryResting ? replicator.restDelay : .zero)
        return link.heard.duration(to: now) > silenceLimit
            || !isListed && store.copyCount - formerCopyCount > Self.copyCountLimit
    }

    // MARK: Back pressure

    /// The progress of each replica's connection through the replication stream, for flow control.
    var readers: [FlowControl.Reader] {
        replicator.replicas.compactMap { link in
            link.member.map {
                FlowControl.Reader(
                    sent: link.sent, isCopying: link.phase != .following,
                    isAwaited: awaitsReplicas && inSync.awaited.contains($0))
            }
        }
    }

    /// The lag beyond which writers stop waiting for a replica that replies do not wait for. It is
    /// capped at the lag limit, so that a replica that has left the in-sync set for its lag no
    /// longer holds writers up.
    var delayLimit: Duration { min(FlowControl.delayLimit, inSync.settings.lagLimit) }

    // MARK: Replies

    /// Whether replies wait for replicas. These should then acknowledge at once.
    package var awaitsReplicas: Bool { if case .through = rule { true } else { false } }

    /// Releases the replies that new acknowledgements from replicas cover.
    package func noteAcknowledged() {
        guard awaitsReplicas, let assignment = replicator.assignment else { return }
        inSync.release(replicator.acknowledged(by:))
        releaseReplies(as: assignment)
    }

    /// Works out which replies may be sent to clients, and publishes that rule if it has changed.
    ///
    /// - Parameter again: Publishes the rule even if it is unchanged, because the role or the
    ///   durability has changed.
    private func releaseReplies(as assignment: ReplicationAssignment, again: Bool = false) {
        if rule == .all { noteInheritedEnd() }
        let next = nextRule(as: assignment)
        guard again || next != rule else { return }
        rule = next
        release(next)
        if case .reads = next { return }
        setLacksReplicas(false)
    }

    private func nextRule(as assignment: ReplicationAssignment) -> ReplyRule {
        if Mutant.promiseBroken.isPlanted { return .all }
        guard assignment.isPrimary, settings.durability == .sync else { return .all }
        // A primary whose role has ended cannot take a lost replica out of the in-sync set, so it
        // must not wait for one.
        guard isRetired || inSync.committed.isEmpty && inSync.needsReplica else {
            return inSync.awaited.isEmpty ? .all : .through(inSync.released)
        }
        if case .reads = rule, lacksReplicas { return rule }
        // Refuse writes first, so that no new write is executed after the replies have been
        // abandoned.
        setLacksReplicas(true)
        // If nobody else can be promoted, no failover takes away the keys that this primary began
        // with. Otherwise it could show no key at all.
        let isOnlyCopy = inSync.committed.isEmpty && floor != .unmet
        return .reads(abandoningAfter: max(inSync.released, isOnlyCopy ? inheritedEnd : 0))
    }

    /// A new primary may skip one offset; see ``ReplicatedStore/lead(_:isFollowed:)``.
    private func noteInheritedEnd() { inheritedEnd = replicator.store.offset + 1 }

    private var lacksReplicas = false

    private func setLacksReplicas(_ lacksReplicas: Bool) {
        guard lacksReplicas != self.lacksReplicas else { return }
        self.lacksReplicas = lacksReplicas
        replicator.store.keyspace.setLacksReplicas(lacksReplicas)
    }

    // MARK: The leader

    /// Pauses writes and replication for a failover, so that the leader can compare the offsets of
    /// the shard's members.
    ///
    /// - Returns: False if this node is no member of that shard, or knows a later primary.
    package func quiesce(_ request: QuiesceRequest, at now: Instant) -> Bool {
        if let assignment = replicator.assignment {
            // A member that has not yet heard of the latest primary answers, too. Its report names
            // the primary that its data is from.
            guard assignment.shard == request.shard,
                assignment.since <= request.primarySince || isRetired
            else { return false }
            if Mutant.oldAssignmentFollowed.isPlanted, assignment.since != request.primarySince {
                return false
            }
        } else if replicator.store.completeData(of: request.shard) == nil,
            !replicator.store.isDamaged, !replicator.store.hasFoundNothing
        {
            // A restarted primary has no assignment yet. It answers only from what it found on its
            // disk.
            return false
        }
        replicator.quiesce(at: request.target ?? 0, now: now)
        return true
    }

    /// The replication offset to report to the leader during a failover; nil until this node has
    /// paused and no reply waits for replicas.
    package var quiescedReport: StreamReport? {
        guard replicator.isQuiesced else { return nil }
        let store = replicator.store
        if case .through(let offset) = rule, offset < store.offset { return nil }
        let shard = replicator.assignment?.shard ?? store.histories?.current.shard
        let data = shard.flatMap { store.completeData(of: $0) }
        var isDamaged = store.isDamaged
        if Mutant.damagedPrimaryLeads.isPlanted { isDamaged = false }
        let position = data.map {
            StreamPosition(history: $0.position.history.since, offset: $0.position.offset)
        }
        let lacksFiles = replicator.assignment == nil && store.hasFoundNothing
        return StreamReport(
            position: position ?? (isDamaged ? StreamPosition(history: 0, offset: 0) : nil),
            isComplete: data != nil && !isDamaged && !replicator.declinesHandover,
            primaryOffset: max(replicator.primaryOffset, store.offset),
            isRecovered: data?.isRecovered == true || isDamaged || lacksFiles,
            keptBoot: data.flatMap { $0.isRecovered ? $0.keptBoot : nil } ?? .none)
    }

    /// Crashes the process if the state of this shard member is inconsistent.
    package func checkInvariants() {
        replicator.checkInvariants()
        inSync.checkInvariants()
        let isPromised = replicator.assignment?.isPrimary == true && settings.durability == .sync
        precondition(rule == .all || isPromised, "replies wait by \(rule) without a promise")
        let refusesWrites = if case .reads = rule { true } else { false }
        precondition(lacksReplicas == refusesWrites, "the store does not follow the rule \(rule)")
    }
}

extension InSyncSettings {
    fileprivate init(for settings: ClusterSettings) {
        switch settings.durability {
        case .async:
            self = .async
            lagLimit = settings.lagMax
            absenceLimit = max(absenceLimit, settings.lagMax)
        case .sync: self = .sync
        }
    }
}

extension FoundKeys {
    /// - Parameter store: Recovered from the disk, and without an assignment yet.
    package init(_ store: ReplicatedStore<some PartitionAccess, some BacklogAccess>) {
        let history = store.histories?.current
        self.init(in: store.cluster, of: history?.shard, since: history?.since ?? 0)
        keepsStream = store.log.withBacklog { $0.marks.keptFrom != .max }
        // If damage has cut off the end of the append-only log, the lost part may have had newer
        // keys.
        guard store.cutBefore != .max else { return }
        let slots = store.keyspace.occupiedSlots()
        areFromFormerCluster = !slots.isEmpty && slots.allSatisfy { $0.generation == nil }
    }
}
