// Carries out Raft's actions (log writes, messages, committed entries, snapshots), and reacts to
// the entries that it has applied.

package import EmberCluster
import GossipProtocol
package import RaftConsensus
import WireCodec

extension ClusterEngine {
    /// Carries out Raft's pending actions, and returns whether there were any.
    mutating func drainRaft(at now: Instant) -> Bool {
        guard raft.mayHaveActions else { return false }
        let batch = raft.takeActions()
        guard !batch.isEmpty else { return false }
        if let write = batch.write {
            disk.began(write.token, at: now)
            outbox.add(.persist(write))
        }
        for envelope in batch.messages { post(envelope, at: now) }
        if let snapshot = batch.installedSnapshot { install(snapshot, at: now) }
        let revision = state.revision
        for entry in batch.committed where !local.isAdopting { apply(entry, at: now) }
        if local.isAdopting { return false }
        if !batch.committed.isEmpty, applied == raft.commitIndex { recovery.caughtUp() }
        if state.revision != revision { shareMembership(at: now) }
        if !batch.committed.isEmpty { followLease(at: now) }
        handleEarlyRequests(at: now)
        for read in batch.reads { readEnded(read, at: now) }
        for change in batch.roleChanges { observe(change, at: now) }
        for request in batch.snapshotRequests { sendSnapshot(for: request) }
        for member in batch.forgetfulPeers { reportForgetful(member) }
        // Publish the status at once only for these changes. Contact times and the last log index
        // can wait for the periodic tasks.
        if !batch.committed.isEmpty || !batch.roleChanges.isEmpty || batch.installedSnapshot != nil
        {
            outbox.invalidateView()
        }
        return true
    }

    /// Sends a message that Raft has released. The message is dropped if the receiver's address is
    /// unknown.
    mutating func post(_ envelope: RaftEnvelope<ClusterCommand>, at now: Instant) {
        precondition(!local.isAdopting, "a message of the old cluster for \(envelope.to)")
        let member = envelope.to
        guard !local.awaitsReadmission, !isFenced,
            maySendRaft(to: addresses.node(of: member), at: now)
        else { return }
        outbox.send(
            .raft(from: local.raftID, to: member, envelope.message), to: address(of: member))
    }

    /// Handles the result of a Raft leadership check (ReadIndex), which either a read or a batch of
    /// lease requests was waiting for.
    private mutating func readEnded(_ outcome: ReadOutcome, at now: Instant) {
        switch outcome {
        case .ready(let token, _) where granter.round == token,
            .lost(let token) where granter.round == token:
            leaseRoundEnded(outcome, at: now)
        case .ready, .lost: deliver(calls.readEnded(outcome, applied: applied))
        }
    }

    // MARK: Applying

    private mutating func apply(_ entry: RaftEntry<ClusterCommand>, at now: Instant) {
        granter.applied(through: entry.index)
        // An entry that carries no time is dated now only if this node has caught up since its
        // start. Before that, the entry may be an old one that is being replayed.
        let time = recovery.isComplete ? clock.wallTime(at: now) : nil
        switch entry.payload {
        case .noOp:
            stateMachine.advance(to: entry, time: time)
            // With its no-op entry applied, a new leader is up to date. Run its periodic tasks at
            // once, because a shard may be waiting for a failover.
            if raft.isLeader { clock.wake(at: now) }
        case .configuration(let configuration):
            stateMachine.advance(to: entry, time: time)
            if !recovery.isReplayed(entry.index) { outbox.log(event(for: configuration)) }
        case .command(let command): apply(command, of: entry, time: time, at: now)
        }
        if local.isAdopting { return }
        recordLevel()
        resolveDisputeIfDue(at: now)
        if entriesSinceSnapshot >= settings.snapshotThreshold || isLogLarge { saveSnapshot() }
    }

    private mutating func apply(
        _ command: ClusterCommand, of entry: RaftEntry<ClusterCommand>, time: Int64?,
        at now: Instant
    ) {
        // Compare the Raft id too: a node that was removed and has rejoined replays the entries of
        // its former membership, and must not take them for its present one.
        let wasMember = state.nodes[local.id]?.raftID == local.raftID.rawValue
        let wasRejoining = isRejoining
        let paused = state.pausedSlots
        let open = state.openSlots
        let closed = state.closedSlots
        let impairments = state.impairments
        let formerShards = command.parts.compactMap { part in
            if case .setInSync(let shard, _, _) = part.action { state.shards[shard] } else { nil }
        }
        let outcome = stateMachine.apply(command, of: entry, time: time)
        let isReplayed = recovery.isReplayed(entry.index)
        if !isReplayed { logImpairments(after: impairments) }
        for slot in open where !isReplayed && state.openSlots[slot.id] == nil {
            evidence.closed(slot, by: applied.rawValue, at: now)
        }
        for former in formerShards where !isReplayed {
            guard let shard = state.shards[former.id] else { continue }
            evidence.changed(from: former, to: shard, at: now)
        }
        if raft.isLeader {
            informOfEnds(of: paused, at: now)
            informOfChanges(to: open, at: now)
            informOfClosures(after: closed, at: now)
        }
        if case .batch(let parts) = command {
            for part in parts {
                let own = state.outcome(ofPart: part, at: entry.index.rawValue) ?? outcome
                conclude(part, with: own, in: entry, at: now)
            }
        } else {
            conclude(command, with: outcome, in: entry, at: now)
        }
        if wasMember, state.nodes[local.id] == nil, !isRejoining { leaveForGood() }
        if case .admitProcess(let process, _) = command.action { processAdmitted(process, at: now) }
        adoptMembership(wasMember: wasMember)
        followRemoval(wasRejoining: wasRejoining, at: now)
        if !wasMember, leaseKey != nil { participant.expectLease(at: now) }
    }

    /// Logs an applied change, answers its callers, and informs the nodes that wait for it.
    private mutating func conclude(
        _ command: ClusterCommand, with outcome: ApplyOutcome, in entry: RaftEntry<ClusterCommand>,
        at now: Instant
    ) {
        let isReplayed = recovery.isReplayed(entry.index)
        // A repeated proposal gets the outcome and index of the first entry, which made the change.
        let maker =
            command.stamp.flatMap { state.proposals.record(of: $0)?.index } ?? entry.index.rawValue
        if outcome != .unchanged, maker == entry.index.rawValue {
            let event = isReplayed ? EngineEvent.replayed : EngineEvent.applied
            outbox.log(event(command.change, outcome, entry.index))
        }
        if case .requested = command.change, !isReplayed, let record = state.audit.changes.last,
            record.revision == entry.index.rawValue
        {
            outbox.log(.audited(record))
        }
        formingChanged(by: command, outcome, at: now)
        if let node = command.removedNode, state.tombstones[node]?.revision == entry.index.rawValue
        {
            endMeetings(with: node)
        }
        let position = LogPosition(index: entry.index, term: entry.term)
        for answer in calls.applied(position, command.stamp, outcome, madeAt: LogIndex(maker)) {
            deliver(answer)
        }
        if let change = command.memberChange, outcome == .changed, !isReplayed {
            memberChanged(change, at: now)
        }
    }

    /// Tells the primaries at once that slots were closed to clients or opened. So few writes slip
    /// in after a restore has begun, and a client that has waited for its end is served.
    private mutating func informOfClosures(after former: SlotSet, at now: Instant) {
        let closed = state.closedSlots
        guard closed != former else { return }
        let changed = closed.subtracting(former).union(former.subtracting(closed))
        for shard in state.shardsServing(changed) {
            if let primary = state.shards[shard]?.primary { inform(primary, at: now) }
        }
    }

    /// Propagates a change of a shard's members to the nodes involved without delay, because the
    /// planner's next step may follow at once.
    private mutating func memberChanged(_ change: MemberChange, at now: Instant) {
        if raft.isLeader {
            if let shard = state.shards[change.shard] { inform(shard.primary, at: now) }
            inform(change.node, at: now)
        }
        guard change.node == local.id, change.action == .release else { return }
        participant.expectLease(at: now)
        renewLeaseSoon(at: now)
    }

    /// The log event for a new Raft configuration, with node ids instead of Raft ids. Members that
    /// the state does not list yet are left out.
    private func event(for configuration: RaftConfiguration) -> EngineEvent {
        func nodes(_ members: [RaftID]) -> [NodeID] {
            members.compactMap { member in
                state.nodes.first { $0.raftID == member.rawValue }?.id
            }
        }
        return .configurationChange(
            voters: nodes(configuration.voters), learners: nodes(configuration.learners),
            leaving: nodes(
                configuration.outgoingVoters.filter { !configuration.voters.contains($0) }))
    }

    /// Passes the applied topology on to the engine's other components. Gossip then probes the
    /// members that the log lists, and announces this node's revision.
    mutating func shareMembership(at now: Instant) {
        let changes = addresses.list(state.nodes)
        let hasOtherMembers = changes.contains { $0.old?.address != $0.new?.address }
        if isRejoining {
            // The members do not list a removed node, so it would suspect all of them.
            gossip.setMembers([], at: now)
        } else if hasOtherMembers || gossip.memberCount == 1 {
            gossip.setMembers(MemberDirectory(state.nodes), at: now)
        }
        stateMachine.endBatch()
        gossip.setTopologyHint(stateMachine.topologyHint, at: now)
        if changes.contains(where: { $0.new == nil }) {
            evidence.restartWaits.keep(state.nodes)
            evidence.requestOrder.keep(state.nodes)
        }
        endDecidedPause(at: now)
        outbox.invalidateView()
        clock.wake(at: now)
    }

    // MARK: Leadership

    private mutating func observe(_ change: RoleChange, at now: Instant) {
        switch change {
        case .becameLeader(let term):
            recovery.metLeader()
            controllers = LeaderControllers(settings: settings)
            beganToGrant(at: now)
            outbox.log(.becameLeader(term: term.rawValue))
            foundIfNew(at: now)
        case .lostLeadership(let term):
            outbox.log(.lostLeadership(term: term.rawValue))
            for answer in calls.lostLeadership(of: term) { deliver(answer) }
        case .leaderKnown(let leader, let term):
            leaderChanged(to: leader, in: term, at: now)
        }
    }

    /// Proposes the first entry of a new cluster, which makes the founder its first member.
    private mutating func foundIfNew(at now: Instant) {
        // After a restart the entry may be on disk and not applied yet.
        guard local.identity.isFounder, state.nodes.isEmpty, !addresses.hasMembersOnDisk else {
            return
        }
        let level = settings.highestLevel
        let isEighth = level >= .eighth
        let entry = ClusterCommand.found(
            founder: local.id, address: local.address, at: level, lease: settings.leaseLength,
            durability: isEighth ? settings.durability : nil, sharesEntries: isEighth)
        proposeInternally(entry, at: now)
    }

    // MARK: Snapshots

    private mutating func install(_ snapshot: SnapshotToInstall, at now: Instant) {
        let wasMember = state.nodes[local.id]?.raftID == local.raftID.rawValue
        let wasRejoining = isRejoining
        let timeline = state.timeline
        let end = LogPosition(index: snapshot.point.index, term: snapshot.point.term)
        do {
            stateMachine.install(try ClusterState(wireBytes: snapshot.bytes), at: end)
        } catch {
            // This cannot happen: `isReadable` decoded the snapshot before Raft got its last chunk.
            preconditionFailure("snapshot at \(snapshot.point.index) is unreadable: \(error)")
        }
        granter.applied(through: applied)
        shareMembership(at: now)
        followLease(at: now)
        // This node was removed while it was away. It never applies the entry of the removal,
        // because the snapshot covers that entry.
        if state.nodes[local.id] == nil, let tombstone = state.tombstones[local.id], !isRejoining {
            removalHeard(at: tombstone.revision)
        }
        adoptMembership(wasMember: wasMember)
        followRemoval(wasRejoining: wasRejoining, at: now)
        if !wasMember, leaseKey != nil { participant.expectLease(at: now) }
        if follower.dispute != nil { disputeResolved() }
        if state.timeline != timeline { timelineChanged(wasMember: wasMember, at: now) }
    }

    /// Whether the message may be passed to Raft. False if it completes a snapshot that this node
    /// cannot decode, because installing that snapshot would replace a readable state.
    mutating func isReadable(
        _ message: RaftMessage<ClusterCommand>, from peer: PeerIdentity
    ) -> Bool {
        guard case .snapshot(let chunk) = message.body,
            let bytes = raft.snapshot(completedBy: chunk)
        else { return true }
        return decodeState(bytes, from: peer) != nil
    }

    /// Decodes a state that a peer has sent. Logs an event and returns nil if the bytes are
    /// unreadable or belong to another cluster.
    mutating func decodeState(_ bytes: [UInt8], from peer: PeerIdentity) -> ClusterState? {
        if let whole = try? ClusterState(wireBytes: bytes), whole.id == local.cluster {
            return whole
        }
        outbox.log(.snapshotRefused(from: peer.node))
        return nil
    }

    private var entriesSinceSnapshot: UInt64 {
        applied.rawValue - raft.snapshotPoint.index.rawValue
    }

    /// Whether the entries since the last snapshot have enough bytes to justify a new one. A few
    /// entries with function libraries can fill memory and disk.
    private var isLogLarge: Bool {
        stateMachine.snapshots.newByteCount >= settings.snapshotByteThreshold
    }

    mutating func saveSnapshot() {
        // Save nothing while a snapshot from the leader is being written: until it is installed,
        // the applied state is older than that snapshot.
        guard !stateMachine.snapshots.isSaving, raft.snapshotPoint.index <= applied,
            let point = raft.snapshotPoint(at: applied)
        else { return }
        let tail = isLogLarge ? 0 : min(settings.snapshotTail, entriesSinceSnapshot)
        let dropThrough = LogIndex(applied.rawValue - tail)
        stateMachine.snapshots.beginSaving()
        outbox.add(
            .saveSnapshot(
                SnapshotToInstall(point: point, bytes: state.wireBytes), dropThrough: dropThrough))
    }

    /// Reports that a snapshot is on disk, and that the log entries up to and including
    /// `dropThrough` have been deleted.
    package mutating func snapshotSaved(
        _ point: SnapshotPoint, dropThrough: LogIndex, at now: Instant
    ) {
        guard !local.isAdopting else { return }
        stateMachine.snapshots.saved()
        raft.compacted(to: point, dropThrough: dropThrough)
        if stateMachine.snapshots.isWrong { saveSnapshot() }
        clock.markDirty(at: now)
    }

    /// Sends a snapshot chunk to a peer that needs entries which are compacted already. The
    /// snapshot is the state at the start of the transfer. Concurrent transfers share one snapshot,
    /// as long as the log still has the entries after it.
    private mutating func sendSnapshot(for request: SnapshotRequest) {
        guard let state = outgoingState(for: request) else { return }
        raft.sendSnapshotChunk(state.chunk(for: request), to: request.peer)
    }
}
