// The recovery of a lost quorum in running processes (see "Recovering a lost quorum is a request"
// in ClusterEngine/DESIGN.md). The service of any survivor coordinates it, and `QuorumRecoveryPlan`
// says whether it may.
//
//   1) Every survivor promises one attempt on its disk. From then on it is fenced: it takes no part
//      in Raft, and serves nothing.
//   2) The survivor with the newest log replaces that log by a snapshot, in which it is the only
//      voter. The snapshot has the attempt as its timeline, and an index beyond all lost entries.
//   3) Each stream on the bus names the timeline of its sender. A node that hears of a timeline
//      which descends from its own is fenced too, and fetches a snapshot of that timeline.
//
// Step 3 is the same for survivors and for lost nodes that return. They keep their Raft ids: all
// their votes and acknowledgements were for a log that the new timeline does not use.

@_spi(Mutants) import EmberCluster
import GossipProtocol
import RaftConsensus
import WireCodec

extension ClusterEngine {
    /// A quorum recovery waits until no running node has heard of a leader for this long.
    package static let leaderSilence = Duration.seconds(5)
    /// After a quorum recovery, the leader contacts at most this many members at a time that have
    /// not learned of it yet.
    private static let callLimit = 32
    /// A recovered log continues after a random gap of up to this many indices. Log indices also
    /// serve as ids of replication histories, so without the gap, two sides of a partition that
    /// were both recovered would give the same id to different data.
    private static let indexSpread: UInt64 = 100_000_000

    /// Whether this node must neither take part in Raft nor serve.
    var isFenced: Bool { local.survivor.isFenced(in: state.timeline) }

    /// Explains why a quorum recovery keeps this node from voting and serving; nil if none does.
    var recoveryBlocker: String? {
        guard isFenced else { return nil }
        if local.survivor.successor != nil {
            return "the cluster has recovered its quorum, and this node is fetching the new state"
        }
        return """
            a quorum recovery has stopped this node from voting and serving; if that recovery was \
            interrupted, run 'emberctl recover quorum' again
            """
    }

    // MARK: Survivors

    mutating func take(_ step: RecoveryStep, for caller: CallID, at now: Instant) {
        // Refuse while a new snapshot is not applied yet. Otherwise a node that has just completed
        // one recovery attempt could promise another on the basis of its old state.
        guard !isSilent, !local.isAdopting, raft.snapshotPoint.index <= applied else {
            let error = ClusterError.notReady("the node is catching up with the cluster")
            return outbox.answer(caller, .failure(error))
        }
        var last = state
        last.apply(raft.entries(from: applied.next, through: raft.lastIndex))
        if case .promise(let attempt) = step { promise(attempt, at: now) }
        let report = report(withLast: last, at: now)
        if case .force(let attempt, let command) = step, report.member != nil {
            force(attempt, from: last, applying: command, at: now)
        }
        outbox.answer(caller, .success(.survivor(report)))
    }

    private func report(withLast last: ClusterState, at now: Instant) -> SurvivorReport {
        let isMember =
            !local.awaitsReadmission && last.nodes[local.id]?.raftID == local.raftID.rawValue
        var report = SurvivorReport(
            of: isMember ? local.raftID : nil, last: raft.lastPosition,
            configuration: raft.configuration, nodes: last.nodes.map(\.id))
        report.boot = local.boot
        report.hearsLeader = raft.isLeader || !hasMissedLeader(for: Self.leaderSilence, at: now)
        report.hearsSuccessor = local.survivor.hasHeardSuccessor(in: Self.leaderSilence, at: now)
        report.promise = local.survivor.pendingRecovery(in: state.timeline)
        report.isPromiseDurable = local.survivor.isPromiseDurable
        return report
    }

    private mutating func promise(_ attempt: Timeline, at now: Instant) {
        guard local.survivor.promise(attempt, in: state.timeline) else { return }
        outbox.add(.record(local.stored))
        outbox.log(.recoveryPromised(attempt: attempt.number))
        fence(at: now)
    }

    /// Notes that the identity file is on disk, including any promise to take part in a quorum
    /// recovery.
    package mutating func recorded(_ stored: StoredIdentity) {
        local.survivor.recorded(stored.promise)
    }

    private mutating func force(
        _ attempt: Timeline, from last: ClusterState, applying command: ClusterCommand,
        at now: Instant
    ) {
        guard local.survivor.mayForce(attempt, in: state.timeline),
            case .createJob(let job) = command.action, case .quorumRecovery(let request) = job.kind
        else { return }
        // Skip a range of indices for each attempt so far, because another node may have carried
        // out an earlier attempt, used its indices, and died.
        let end = raft.lastIndex.advanced(by: Int(attempt.id % Self.indexSpread))
        let point = SnapshotPoint.forcing(
            local.raftID, after: end, in: raft.term,
            gaps: Int(attempt.number - state.timeline.number))
        var forced = last
        forced.timeline = attempt
        forced.assumeLostEntries(before: point.index.rawValue, on: request.lostNodes)
        _ = forced.apply(command, at: point.index.rawValue)
        raft.learn(SnapshotToInstall(point: point, bytes: forced.wireBytes), at: now)
        if case .requested(let origin, _) = command { outbox.log(.audited(origin.record)) }
    }

    mutating func fence(at now: Instant) {
        raft.abstain(at: now)
        outbox.invalidateView()
        clock.wake(at: now)
    }

    /// Resumes work after the snapshot from a quorum recovery has been stored and has replaced the
    /// state.
    ///
    /// - Parameter wasMember: Whether the former state had this node with its present Raft id.
    mutating func timelineChanged(wasMember: Bool, at now: Instant) {
        local.survivor.entered(state.timeline)
        // End the log replay now. Otherwise the view would keep showing the former log from the
        // disk, because no further entry may arrive.
        recovery.caughtUp()
        // Forget the former leader. Terms of the former log may be higher, so the new leader would
        // be ignored.
        guide = LeaderGuide()
        outbox.log(.timelineChanged(number: state.timeline.number))
        if !local.awaitsReadmission, !isFenced { raft.endAbstention(at: now) }
        // Leave the cluster if the recovered state does not list this node, because its admission
        // was among the lost log entries.
        if wasMember, state.nodes[local.id] == nil, !isRejoining { leaveForGood() }
    }

    // MARK: Other timelines

    /// Handles a message from a node in another timeline, which means that one of the two nodes has
    /// been through a quorum recovery that the other has missed.
    ///
    /// - Returns: Whether the message is also dispatched like any other.
    mutating func admitOtherTimeline(
        _ message: BusMessage, from peer: PeerIdentity, at now: Instant
    ) -> Bool {
        // Let the check for duplicate processes go ahead. A process must know that no other has its
        // node id before it follows a recovered cluster.
        if isSilent || peer.node == local.id || message.seeksClone { return true }
        if peer.timeline.descends(from: state.timeline) {
            if Mutant.returnedNodeServesOn.isPlanted, leaseDeadline > now { return false }
            follow(peer, message, at: now)
            return false
        }
        let isAncestor = state.timeline.descends(from: peer.timeline)
        switch message {
        case .request(_, .topology) where isAncestor: return true
        case .reply(_, .standing(let standing)):
            let leads = standing.leader.map { $0.rawValue == state.nodes[peer.node]?.raftID }
            if !isAncestor, leads == true, raft.isLeader { secondLeaderFound(peer, at: now) }
        case .reply: break
        // Reply, so that the sender learns this node's timeline, which every message carries.
        default: outbox.reply(.standing(standing(at: now)), as: 0, to: peer)
        }
        return false
    }

    /// Stops voting and serving, and fetches a snapshot from a peer that has been through a quorum
    /// recovery which this node has missed.
    private mutating func follow(_ peer: PeerIdentity, _ message: BusMessage, at now: Instant) {
        if local.survivor.hear(of: peer.timeline, at: now) { fence(at: now) }
        // The snapshot may make a primary a replica. As in a failover, its lease must be over by
        // then, because a thread may have begun a command under it. The peers will call again.
        guard holder.deadline(for: leaseKey) <= now else { return }
        switch message {
        case .reply(let id, .topology(let reply)): topologyCame(reply, to: id, from: peer, at: now)
        case .reply(let id, .clone(let answer)): cloneAnswered(answer, to: id, from: peer, at: now)
        case .removed(let revision): removalHeard(at: revision)
        default: want(raft.commitIndex.next, from: peer.address, isUrgent: true, at: now)
        }
    }

    // MARK: The leader

    /// Contacts the members that have not learned of the last quorum recovery. A node that was
    /// declared lost but was only cut off may still serve, so it must learn of the recovery as soon
    /// as it can be reached. Gossip tries dead members too rarely for that.
    mutating func callAbsentMembers(at now: Instant) {
        guard raft.isLeader, state.timeline != .original, local.survivor.beginContactRound(at: now)
        else {
            return
        }
        let followers = local.survivor.followers
        let absent = state.nodes.filter { $0.id != local.id && !followers.contains($0.id) }
        for node in absent.shuffled(using: &random).prefix(Self.callLimit) {
            outbox.ask(.standing, as: 0, to: node.address)
        }
    }

    /// Whether each shard is served, or cannot be served without an operator.
    var haveShardsRecovered: Bool {
        state.shards.allSatisfy { shard in
            let members = [shard.primary] + shard.replicas
            let isGone = members.allSatisfy { gossip.health(of: $0)?.isPresent == false }
            let isSkipped = state.skippedFailovers.contains {
                $0.shard == shard.id && $0.primarySince == shard.primarySince
            }
            return isGone || isSkipped || !state.holdsKeys(shard.id) || isServing(shard.primary)
        }
    }
}
