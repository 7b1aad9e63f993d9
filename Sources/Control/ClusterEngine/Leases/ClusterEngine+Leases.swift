// Leases (see "Leases" in ClusterEngine/DESIGN.md): a primary serves only while it holds one. It
// renews the lease with the Raft leader before half of it is over. The log names the shard's
// primary and the process that acts for it.

@_spi(Mutants) package import EmberCluster
import RaftConsensus
import WireCodec

extension ClusterEngine {
    /// Until when the data path may serve this node's slots.
    package var leaseDeadline: Instant {
        mayUseLease && !participant.isPaused ? holder.deadline(for: leaseKey) : .zero
    }

    private var mayUseLease: Bool {
        var isSealed = state.seal != nil
        if Mutant.sealedServesOn.isPlanted { isSealed = false }
        var isFit = !local.awaitsReadmission && !isFenced && follower.dispute == nil
        if Mutant.unfitServesOn.isPlanted { isFit = true }
        // Do not serve until this node has applied the log entry that registers this process.
        // Before that, it may also lack older entries, such as those that have moved some of its
        // slots to other shards.
        let isNamed = stateMachine.own.boot == local.boot
        return !isSealed && isRunning && isFit && isNamed
    }

    /// The instant until which commands wait for a lease instead of being refused. They wait while
    /// a failover chooses the shard's primary, or while this node is the primary and expects a
    /// lease.
    package var waitDeadline: Instant {
        guard state.seal == nil, isRunning else { return .zero }
        let failoverEnd = participant.clientDeadline(
            awaitsLease: leaseKey.map { holder.deadline(for: $0) == .zero } ?? false)
        if Mutant.lapsedLeaseRefuses.isPlanted { return failoverEnd }
        return max(failoverEnd, holder.lapse.deadline)
    }

    /// Updates how long commands wait if the lease lapses. Call this each time the engine has
    /// handled an input.
    mutating func watchLapse(at now: Instant) {
        var key = mayUseLease ? leaseKey : nil
        // A node whose disk hangs cannot apply the entry that has replaced it as the primary, so
        // also check the state that it has fetched from a peer.
        if let preview = follower.preview.state,
            preview.leaseKey(of: local.id, boot: local.boot) != key
        {
            key = nil
        }
        // Count this node as cut off after it has heard nobody for half a lease. That detects a
        // network cut before the lease lapses, because renewals keep at least three fifths of the
        // lease in reserve.
        let silence = holder.delays.history.runningTime(since: holder.lapse.heardAt, at: now)
        holder.lapse.update(
            key, leaseEnd: leaseDeadline, isCutOff: silence >= leaseLength / 2,
            limit: state.settings.leaseLengthMax, at: now)
    }

    /// Whether this process is an active member: it has checked at startup that no other process
    /// has its node id, is not changing its identity, and has not left.
    private var isRunning: Bool { !isSilent && !local.isAdopting && !local.hasLeft }

    /// The lease that this process can hold; nil if this node is no primary.
    var leaseKey: LeaseKey? { stateMachine.own.ledShard.map { LeaseKey(of: $0, boot: local.boot) } }

    // MARK: Holder

    /// Notes that this node is still loading its keys. It asks for no lease until
    /// ``endLoading(at:)``. Otherwise the leader would wait for this node to report its data, time
    /// out, and promote a member with less data (see "Replicas and failover" in
    /// ShardReplication/DESIGN.md).
    package mutating func beginLoading() { dataPath.keys(areLoading: true) }

    /// Notes that loading has finished or was abandoned, and asks for a lease at once.
    package mutating func endLoading(at now: Instant) {
        dataPath.keys(areLoading: false)
        renewLeaseSoon(at: now)
    }

    /// Makes the next lease request due now, instead of at the regular interval.
    mutating func renewLeaseSoon(at now: Instant) {
        holder.askSoon()
        clock.wake(at: now)
    }

    mutating func renewLease(at now: Instant) {
        guard let key = leaseKey else {
            // Nobody answers the last requests of a former primary. If it went on waiting for
            // them, it would search for the leader for as long as it is a replica.
            if Mutant.leaseRequestsOutliveRole.isPlanted { return }
            return holder.release()
        }
        guard !dataPath.isLoading, !local.awaitsReadmission, !isFenced, !participant.isPaused,
            holder.isRequestDue(for: key, backingOff: repeatsSlowly, at: now),
            let leader, let shard = state.shards[key.shard]
        else { return }
        // If clients are waiting for this node's slow disk, let the lease expire, because a replica
        // that takes over will answer them sooner. An absent replica may be down for long.
        if disk.holdsClients, shard.hasOtherInSync,
            shard.floor != .unmet || shard.absentReplicas.contains(where: { isAlive($0) })
        {
            return
        }
        if dataPath.mustYieldToReplica(in: shard) { return }
        let id = local.nextRequestID()
        holder.requested(key, as: id, at: now, wallClock: clock.wallTime(at: now))
        // Report missing grants as an outage, because the leader cannot see that its grants are
        // lost or arrive too late.
        let wait = holder.unansweredSince?.duration(to: now) ?? .zero
        let missesGrants =
            wait >= leaseLength / 2 && holder.deadline(for: key) <= now
            && !state.slots.slots(of: key.shard).isEmpty
        let request = LeaseRequest(
            shard: key.shard, epoch: shard.epoch, place: local.place, applied: applied.rawValue,
            seen: seenRevision, offset: shard.replicas.isEmpty ? 0 : dataPath.streamOffset,
            outage: missesGrants ? .unserved : ownOutage)
        if raft.isLeader {
            leaseAsked(request, as: id, by: nil, at: now)
        } else {
            outbox.ask(.lease(request), as: id, to: address(of: leader))
        }
    }

    /// The leader has granted this node's request.
    mutating func leaseGranted(request id: UInt64, for granted: Duration, at now: Instant) {
        var length = min(granted, leaseLength)
        if Mutant.ownLeaseLengthCounts.isPlanted { length = leaseLength }
        let key = leaseKey
        let wasHeld = holder.deadline(for: key) > now
        guard holder.granted(id, for: key, lasting: length, at: now) else { return }
        holder.lapse.heardAt = now
        if !wasHeld, holder.deadline(for: key) > now {
            // The end of the former lease may not have been reported yet.
            watchLease(until: .zero, at: now)
            holder.beganToServe(at: now)
            participant.primaryFound(at: now)
            outbox.log(.leaseGained)
            outbox.invalidateView()
            // Renew a long lease early. The granted request may have reported an outage, which the
            // leader would otherwise believe in until the next regular renewal.
            if length > OutageWatch.delay { holder.askSoon() }
        }
        clock.wake(by: max(holder.nextRequest, now))
    }

    // MARK: Leader

    /// Handles a primary's request for a lease.
    ///
    /// - Parameter peer: Nil for the leader's own request.
    mutating func leaseAsked(
        _ lease: LeaseRequest, as id: UInt64, by peer: PeerIdentity?, at now: Instant
    ) {
        // The reply names the leader, so that the primary can ask there.
        guard raft.isLeader else { return reportStanding(to: peer, answering: id, at: now) }
        let node = peer?.node ?? local.id
        guard let key = state.leaseKey(of: node, boot: peer?.boot ?? local.boot),
            key.shard == lease.shard, state.shards[key.shard]?.epoch == lease.epoch
        else { return keepIfEarly(lease, as: id, by: peer) }
        let request = LeaseGranter.Request(
            id: id, key: key, lease: lease, peer: peer, length: leaseLength)
        guard isUpToDate(request) else { return refuse(request, at: now) }
        guard isNamed(request) else {
            if isEarly(lease) { return keepIfEarly(lease, as: id, by: peer) }
            return admitHolder(request, at: now)
        }
        guard !granter.isEnding(key),
            !controllers.failovers.isDeciding(key.shard, since: key.primarySince)
        else { return keepIfEarly(lease, as: id, by: peer) }
        let isInTime = granter.round.map { raft.isRoundAhead(of: $0) } ?? false
        let mustBegin = granter.add(
            request, joinsRound: isInTime, remembering: state.settings.lagMax, at: now)
        if Mutant.leaseUnconfirmed.isPlanted { return grant(request, at: now) }
        if mustBegin {
            beginLeaseRound()
        } else if !granter.canWait {
            raft.hurryReads()
        }
    }

    /// Keeps the request for later if its sender has applied more of the log than this leader. A
    /// primary may learn of its role before the leader, whose disk may be slower, applies that
    /// entry.
    private mutating func keepIfEarly(
        _ lease: LeaseRequest, as id: UInt64, by peer: PeerIdentity?
    ) {
        guard let peer, isEarly(lease), state.nodes[peer.node] != nil else { return }
        granter.keepEarly(lease, as: id, by: peer)
    }

    private func isEarly(_ lease: LeaseRequest) -> Bool { lease.applied > applied.rawValue }

    /// Handles the kept lease requests that the leader's applied state has now caught up with.
    mutating func handleEarlyRequests(at now: Instant) {
        for (lease, id, peer) in granter.takeEarly(appliedThrough: applied) {
            leaseAsked(lease, as: id, by: peer, at: now)
        }
    }

    private mutating func reportStanding(
        to peer: PeerIdentity?, answering id: UInt64, at now: Instant
    ) {
        guard let peer else { return }
        outbox.reply(.standing(standing(at: now)), as: id, to: peer)
    }

    private mutating func beginLeaseRound() {
        let token = local.nextReadToken()
        do {
            try raft.readIndex(token, canWait: granter.canWait)
            granter.began(token)
        } catch {
            granter.cannotBegin()
        }
    }

    /// Whether the requesting primary has applied every change of its shard and of the settings. A
    /// node that was away may not know yet that some of its slots now belong to other shards, or
    /// that writes must wait for replicas.
    private func isUpToDate(_ request: LeaseGranter.Request) -> Bool {
        guard let shard = state.shards[request.key.shard] else { return false }
        return request.lease.applied >= max(shard.revision, state.settings.revision)
    }

    /// Whether the log still gives the shard to the process that asks, and will go on to do so.
    private func isCurrent(_ request: LeaseGranter.Request) -> Bool {
        let node = request.peer?.node ?? local.id
        return state.leaseKey(of: node, boot: request.key.boot) == request.key
            && isNamed(request) && !granter.isEnding(request.key)
            && !controllers.failovers.isDeciding(request.key.shard, since: request.key.primarySince)
    }

    /// Answers the requests that have waited for a round of heartbeats. If the round has confirmed
    /// this node's leadership, no other leader can have granted these leases to another node.
    mutating func leaseRoundEnded(_ outcome: ReadOutcome, at now: Instant) {
        let requests = granter.endRound()
        if case .ready = outcome {
            for request in requests where isCurrent(request) {
                if isUpToDate(request) { grant(request, at: now) } else { refuse(request, at: now) }
            }
        }
        if granter.needsRound { beginLeaseRound() }
    }

    /// Refuses a request because the shard has changed. The holder must apply the change and ask
    /// again.
    private mutating func refuse(_ request: LeaseGranter.Request, at now: Instant) {
        // The answer says which entries the holder lacks. It may have to fetch them itself.
        if let peer = request.peer {
            return reportStanding(to: peer, answering: request.id, at: now)
        }
        renewLeaseSoon(at: now)
    }

    /// Starts granting leases when this node becomes the leader. Its log may hold unapplied entries
    /// of earlier leaders that end leases, so those entries are scanned.
    mutating func beganToGrant(at now: Instant) {
        granter = LeaseGranter(settings: settings, leadsSince: now)
        let entries = raft.entries(from: applied.next, through: raft.lastIndex)
        granter.inherit(inheritedLeaseLength(after: entries))
        for entry in entries {
            if case .command(let command) = entry.payload { appended(command, at: entry.index) }
        }
    }

    /// Checks an entry that the leader has just appended to its log, and remembers it if it will
    /// end a lease or change a shard's set of in-sync replicas.
    mutating func appended(_ command: ClusterCommand, at index: LogIndex) {
        for part in command.parts {
            if let key = state.leaseEnded(by: part) { granter.appended(ending: key, at: index) }
            if case .setInSync(let shard, _, _) = part.action {
                controllers.pendingInSyncSets[shard] = index.rawValue
            }
        }
    }

    private mutating func grant(_ request: LeaseGranter.Request, at now: Instant) {
        granter.granted(request.key)
        // The lease length may have been lowered while the request waited for the round of
        // heartbeats.
        let length = min(request.length, leaseLength)
        guard let peer = request.peer else {
            return leaseGranted(request: request.id, for: length, at: now)
        }
        outbox.reply(.leased(standing(at: now), for: length), as: request.id, to: peer)
    }
}
