// The whole control plane of one node as one value: Raft, gossip, joining, leases and the leader's
// controllers, composed. One input in, one ordered batch of actions out; time and randomness are
// arguments, so the simulator runs this very code.

package import EmberCluster
package import GossipProtocol
package import RaftConsensus
package import WireCodec

/// The control plane of one node. The engine passes inputs to its components (Raft, gossip, leases
/// and others), and collects what they return in one batch of actions. Each component is a state
/// machine that knows no other one. The extensions of this type connect them.
///
/// Invariants (`checkInvariants()`): `state` is the result of all entries up to `applied`; every
/// call gets one answer; nothing is sent for a cluster other than `local.cluster`, except to join
/// it.
package struct ClusterEngine: Sendable {
    var timedSettings: TimedSettings
    var local: LocalNode
    var clock: EngineClock
    var random: SplitMix64
    var outbox = Outbox()

    // MARK: The log

    var raft: RaftCore<ClusterCommand>
    var stateMachine: StateMachine
    var recovery = LogRecovery()
    var follower = LogFollower()
    var guide = LeaderGuide()

    // MARK: Calls

    var calls: CallBook
    var meetings = MeetingBook()
    var transfers: LeadershipTransfers
    var gather = Gather()
    var forwards = ForwardBook()

    // MARK: Membership

    var gossip: GossipCore
    var addresses = AddressBook()
    var joiner = Joiner()
    var founders: FounderPoll
    var clones = CloneWatch()
    var splitBrain: SplitBrainGuard

    // MARK: This node's shard

    var holder: LeaseHolder
    var participant = FailoverParticipant()
    var dataPath = DataPathMonitor()
    var disk = DiskWatch()
    var meter = HealthMeter()

    // MARK: Leadership

    var granter: LeaseGranter
    var controllers: LeaderControllers
    var evidence = FailoverEvidence()

    /// - Parameters:
    ///   - stored: The identity on disk, with this process recorded in it.
    ///   - place: Where this process runs.
    ///   - recovered: Log and votes on disk for this identity; empty when there are none.
    ///   - hasForgotten: Whether the disk has lost votes or entries that this member had
    ///     acknowledged.
    ///   - isForced: An operator has made this node the only voter.
    ///   - snapshotBytes: The state that `recovered.snapshot` stands for; nil when there is none.
    /// - Throws: `WireError` when the snapshot is not one of this version.
    package init(
        _ stored: StoredIdentity, at place: BootPlace, address: NodeAddress,
        recovered: RecoveredState<ClusterCommand>, hasForgotten: Bool = false,
        isForced: Bool = false, snapshotBytes: [UInt8]?,
        settings: EngineSettings = EngineSettings(), seed: UInt64, now: Instant, wallClock: Int64
    ) throws(WireError) {
        timedSettings = TimedSettings(settings)
        random = SplitMix64(seed: seed)
        local = LocalNode(stored, at: place, address: address, using: &random)
        clock = EngineClock(now: now, wallClock: wallClock)
        splitBrain = SplitBrainGuard(isForced: isForced)
        let whole = try snapshotBytes.map(ClusterState.init(wireBytes:))
        let end = LogPosition(index: recovered.snapshot.index, term: recovered.snapshot.term)
        stateMachine = StateMachine(
            whole ?? ClusterState(id: local.cluster), of: local.id,
            at: whole == nil || end.index == .zero ? .start : end, keepsEvents: settings.keepsEvents
        )
        raft = RaftCore(
            id: local.raftID, recovered: recovered, settings: settings.raft, at: now,
            using: &random)
        gossip = GossipCore(
            selfID: local.id, boot: local.boot, address: address,
            settings: settings.gossip, using: &random)
        calls = CallBook(client: local.proposalClient, settings: settings)
        transfers = LeadershipTransfers(settings: settings)
        holder = LeaseHolder(settings: settings)
        granter = LeaseGranter(settings: settings)
        controllers = LeaderControllers(settings: settings)
        founders = FounderPoll(settings.forming, at: address)
        shareMembership(at: now)
        previewLog(recovered.entries)
        followLease(at: now)
        if stored.place != .unknown, !place.provesEnd(ofProcessAt: stored.place) {
            clones.begin(isSilent: true, at: now)
        }
        let isMissing = recovered.isEmpty && recovered.snapshot.configuration.voters.isEmpty
        if hasForgotten || isMissing { missingLog(at: now) }
        followRemoval(wasRejoining: false, at: now)
        if isFenced { fence(at: now) }
        // A node that was forced to lead searches for another leader before its first election. An
        // entry in its log shows that it has led already.
        if recovered.entries.isEmpty { delayElection(at: now) }
    }

    /// The settings in force. Their timings are derived from the length of the cluster's lease.
    package var settings: EngineSettings {
        _read { yield timedSettings.inForce }
    }

    /// The result of all entries up to `applied`.
    package var state: ClusterState {
        _read { yield stateMachine.state }
    }

    /// Index of the last applied entry. It is zero again when the node takes a new identity.
    package var applied: LogIndex { stateMachine.applied }

    // MARK: Inputs

    /// Records who may log in at this node, which the node reports to its peers.
    package mutating func setPosture(_ posture: AccessPosture) { local.posture = posture }

    /// Advances time, and runs the timers that are due. Call this at ``nextDeadline`` or soon
    /// after.
    package mutating func tick(at now: Instant, wallClock milliseconds: Int64) {
        clock.set(wallClock: milliseconds, at: now)
        guard !local.isAdopting else { return }
        noteStall(at: now)
        if isSilent {
            seekClone(at: now)
            return clock.markDirty(at: now)
        }
        raft.tick(at: now)
        gossip.tick(at: now, wallClock: milliseconds)
        probeRoutes(at: now)
        if clock.isDue(isLeader: raft.isLeader, at: now) { runPeriodicTasks(at: now) }
        clock.markDirty(at: now)
    }

    /// A datagram of gossip has arrived; it may be the death notice that a witness sends.
    package mutating func receive(_ packet: GossipPacket, at now: Instant) {
        guard !local.isAdopting, !isSilent else { return }
        holder.lapse.heardAt = now
        if let end = packet.streamEnd, let shard = replicatedShard(of: packet.sender, packet.boot) {
            evidence.streamEnded(at: end, in: shard)
        }
        if !takeMeasurement(packet, at: now) { gossip.receive(packet, at: now) }
        if let sighting = packet.sighting { sightingHeard(sighting, from: packet.sender, at: now) }
        clock.markDirty(at: now)
    }

    /// - Returns: Whether the caller must call ``takeActions()`` next. Most messages to a leader do
    ///   not need that: they are replies to heartbeats, or lease requests that can wait for the
    ///   next heartbeat.
    @discardableResult
    package mutating func receive(
        _ message: BusMessage, from peer: PeerIdentity, at now: Instant
    ) -> Bool {
        guard !local.isAdopting else { return false }
        let deadline = nextDeadline
        dispatch(message, from: peer, at: now)
        if message.isOftenIdle, !hasNews, nextDeadline >= deadline { return false }
        clock.markDirty(at: now)
        return true
    }

    private var hasNews: Bool { raft.mayHaveActions || gossip.hasActions || !outbox.isEmpty }

    /// Reports that a log write and all earlier ones are durable, and sends the messages that
    /// waited for them.
    package mutating func persisted(
        _ token: WriteToken, releasing messages: [RaftEnvelope<ClusterCommand>], at now: Instant
    ) {
        guard !local.isAdopting else { return }
        for message in messages { post(message, at: now) }
        raft.persisted(token, at: now)
        disk.finished(through: token)
        watchDisk(at: now)
        clock.markDirty(at: now)
    }

    /// - Parameter cluster: The cluster that the call is meant for. The call fails if this node has
    ///   left that cluster since. Nil accepts any cluster.
    package mutating func call(
        _ id: CallID, _ call: EngineCall, in cluster: ClusterID? = nil, at now: Instant
    ) {
        outbox.callBegan()
        if cluster == nil || cluster == local.cluster {
            begin(call, for: id, at: now)
        } else {
            outbox.answer(id, .failure(.joining(target: local.cluster)))
        }
        clock.markDirty(at: now)
    }

    /// Reports that the disk that holds the Raft log is full, or has free space again.
    package mutating func storage(isFull: Bool, at now: Instant) {
        guard !local.isAdopting else { return }
        raft.storage(isFull: isFull, at: now)
        disk.log(isFull: isFull)
        outbox.log(.storageFull(isFull))
        outbox.invalidateView()
        clock.markDirty(at: now)
    }

    /// A datagram to an address could not be sent.
    package mutating func sendFailed(to address: NodeAddress, at now: Instant) {
        guard !local.isAdopting, let node = state.nodes.first(where: { $0.address == address })
        else {
            return
        }
        gossip.sendFailed(to: node.id, at: now)
        clock.markDirty(at: now)
    }

    /// Reports that the bus connection to an address broke, or could not be opened.
    package mutating func unreachable(
        _ address: NodeAddress, _ failure: ReachFailure = .closed, at now: Instant
    ) {
        guard !local.isAdopting else { return }
        if let node = state.nodes.first(where: { $0.address == address }) {
            raft.reportUnreachable(RaftID(node.raftID))
        }
        outbox.routes.lost(relay: address, at: now)
        if outbox.routes.relay(to: address) == nil {
            followingUnreachable(address, at: now)
            forwardsUnreachable(address, failure)
        }
        meetingsUnreachable(address, failure, at: now)
        founders.unreachable(address, failure)
        if state.seal != nil { joiner.unreachable(address) }
        clock.markDirty(at: now)
    }

    /// Reports the topology version that the slowest I/O thread of this node uses.
    ///
    /// A removal of slots from this node, or a block on client access to slots, is complete only
    /// when every I/O thread has seen it. So if such a change was pending, the node renews its
    /// lease early, because the lease request reports this progress to the leader.
    package mutating func threadsUse(_ version: TopologyVersion, at now: Instant) {
        let before = seenRevision
        dataPath.threadsUse(version)
        let seen = seenRevision
        guard seen > before, let key = leaseKey else { return }
        let awaited =
            state.quarantine.filter { $0.shard == key.shard }.map(\.revision)
            + state.closures.filter { !$0.isInForce }.map(\.revision)
        if awaited.contains(where: { $0 > before && $0 <= seen }) { renewLeaseSoon(at: now) }
    }

    /// Reports the current offset of the replication stream of this node's shard, in bytes.
    package mutating func streamCame(to offset: UInt64) { dataPath.streamCame(to: offset) }

    /// The latest revision of the cluster state that every I/O thread of this node has seen.
    var seenRevision: Revision { dataPath.seenRevision(of: state, applied: applied.rawValue) }

    /// Begins a clean shutdown. The node announces that it leaves, so that the others need not
    /// suspect it first. It also transfers leadership, so that nobody waits for an election
    /// timeout.
    package mutating func leave(at now: Instant) {
        local.leave()
        if let target = raft.bestTransferTarget(at: now) {
            try? raft.transferLeadership(to: target, at: now)
        }
        gossip.leave(at: now)
        clock.markDirty(at: now)
    }

    // MARK: Outputs

    /// When ``tick(at:wallClock:)`` must be called at the latest.
    package var nextDeadline: Instant {
        if local.isAdopting { return .distantFuture }
        if isSilent, let search = clones.search { return search.nextRound }
        // A leader sends its probes with its heartbeats, and wakes once for both.
        let leeway = raft.isLeader ? settings.gossip.probeInterval / 2 : .zero
        return min(
            raft.nextDeadline, gossip.nextDeadline(probeLeeway: leeway), clock.deadline,
            outbox.routes.deadline, meter.nextSample)
    }

    /// Returns the actions that result from all inputs since the last call. These inputs are
    /// batched: they share one log write, one message to each peer and one round of heartbeats.
    package mutating func takeActions() -> [EngineAction] {
        if let now = clock.takeDirty() {
            noteStall(at: now)
            runUntilIdle(at: now)
            outbox.routes.endTurn(heartbeat: routeHeartbeat, at: now)
            watchLapse(at: now)
            // The periodic tasks extend the contact, but its return must not wait for them.
            if guide.contact.deadline <= now { watchContact(at: now) }
            measureHealth(at: now)
            holder.delays.history.expectTurn(by: max(nextDeadline, now))
        }
        return outbox.takeActions()
    }

    // MARK: Steps

    /// Collects the actions of gossip, pending calls and Raft in the outbox, until none is left.
    private mutating func runUntilIdle(at now: Instant) {
        repeat {
            // Stop if this node is switching to a new identity. Otherwise a write of the old Raft
            // instance could end up in the new log.
            if local.isAdopting { return }
            drainGossip(at: now)
            advanceCalls(at: now)
        } while drainRaft(at: now)
    }

    /// Does the work that is driven by time and not by an input. The order of the steps determines
    /// the order of their actions.
    private mutating func runPeriodicTasks(at now: Instant) {
        // 1) This node's health. The steps below depend on it.
        watchDisk(at: now)
        watchThreads(at: now)
        watchLease(until: leaseDeadline, at: now)
        watchContact(at: now)
        holder.delays.forget(at: now)
        if isSlowedDown { updateSlowdown(at: now) }
        measureLinks(at: now)
        reportHealth(at: now)
        reportLoad(at: now)
        // 2) Requests that are due, or that are still without an answer.
        retryCalls(at: now)
        stateMachine.snapshots.forget(isSending: raft.isSendingSnapshot, at: now)
        guide.forget(isFed: isFed(at: now), after: hintLifetime, at: now)
        renewLease(at: now)
        continueJoin(at: now)
        completeRecovery(at: now)
        reportSelf(at: now)
        continueForming(at: now)
        // 3) Searches: for the leader, for the entries that this node lacks, for a clone.
        watchSecondLeaders(at: now)
        seekLeader(at: now)
        callAbsentMembers(at: now)
        pullTopology(at: now)
        previewTopology(at: now)
        seekClone(at: now)
        // 4) Work that follows from the applied state or from a timeout.
        recordLevel()
        endLateWaits(at: now)
        requestReadmission(at: now)
        closeIdleStreams(at: now)
        // 5) The leader's work. Only the deadlines that are set from here on count.
        let isUrged = clock.isUrged
        clock.restart(at: now)
        runControllers(at: now)
        watchLeader(at: now)
        let isBusy = isBusy(at: now) && !repeatsSlowly
        scheduleNextRun(isBusy: isBusy, at: now)
        refreshView(isForced: isUrged || isBusy || raft.isLeader, at: now)
    }

    /// A view costs more than all other periodic work, so a quiet node makes few.
    private mutating func refreshView(isForced: Bool, at now: Instant) {
        let facts = ViewRefresh.Facts(
            condition: condition, leader: knownLeader, term: raft.term, last: raft.lastPosition)
        let isDue = outbox.refresh.isDue(
            facts, contactDeadline: guide.contact.deadline, isForced: isForced, at: now)
        if isDue { outbox.invalidateView() }
    }

    private mutating func endLateWaits(at now: Instant) {
        endRounds(at: now, includingLate: true)
        endForwards(lateAt: now)
        if participant.deadline <= now { resumeData(at: now) }
    }

    private mutating func scheduleNextRun(isBusy: Bool, at now: Instant) {
        let pause = isBusy ? EngineClock.busyInterval : EngineClock.idleInterval.upperBound
        clock.wake(by: min(now.advanced(by: pause), participant.deadline, forwards.deadline))
        if isPulling, let due = receivesEntries(at: now) ? learnerFeedEnd : follower.deadline {
            clock.wake(by: due)
        }
        if holder.nextRequest > now { clock.wake(by: holder.nextRequest) }
        if let due = confirmationDeadline(at: now), due > now { clock.wake(by: due) }
    }

    /// Whether some work is pending that only the periodic tasks advance, so that they must run
    /// more often.
    private func isBusy(at now: Instant) -> Bool {
        !calls.isEmpty || !meetings.isEmpty || !transfers.isEmpty || state.seal != nil
            || controllers.jobs.isBusy || controllers.failovers.isBusy || isSeeking(at: now)
            || !isFed(at: now) && holder.unansweredSince != nil || lacksLease(at: now)
    }

    /// Whether this node is a primary without a valid lease, although a leader is known.
    private func lacksLease(at now: Instant) -> Bool {
        leader != nil && leaseKey.map { holder.deadline(for: $0) <= now } ?? false
    }

    /// The identity that this node presents to a peer on a cluster bus connection.
    package var peerIdentity: PeerIdentity {
        var identity = PeerIdentity(
            node: local.id, cluster: local.cluster, boot: local.boot, address: local.address,
            level: settings.highestLevel.number)
        identity.restartWait = settings.restartWait
        identity.timeline = state.timeline
        return identity
    }
}

extension RecoveredState {
    /// Whether the disk has no entries, no snapshot, no term and no vote.
    fileprivate var isEmpty: Bool {
        entries.isEmpty && snapshot.index == .zero && hardState == HardState()
    }
}
