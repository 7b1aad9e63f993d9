// Both sides of the topology exchange. The asking node gets committed entries and gives them to its
// own Raft log. From there they reach the disk and the state like any others. So the node can
// answer others in turn, continues after a restart, and may become a member of the group at any
// time.

import EmberCluster
import GossipProtocol
import RaftConsensus
import WireCodec

extension ClusterEngine {
    // MARK: Asking

    /// Notes that the entries up to `index` are committed, and plans to fetch those that this node
    /// lacks; see ``LogFollower``.
    mutating func want(
        _ index: LogIndex, from source: NodeAddress?, isUrgent: Bool = false, at now: Instant
    ) {
        let canWait = receivesEntries(at: now) && !(isUrgent && learnerFeedEnd != nil)
        let isPlanned = follower.want(
            index, from: source, isUrgent: isUrgent, isFed: canWait,
            committed: raft.commitIndex, at: now, using: &random)
        if isPlanned { clock.wake(by: follower.notBefore) }
    }

    /// Plans to fetch entries that gossip has announced. An observer that knows the leader asks its
    /// feeder, because asking the sender would open new connections for each entry.
    mutating func wantGossiped(_ index: LogIndex, from sender: NodeID, at now: Instant) {
        let hasFeeder = isObserver && guide.hint != nil
        want(index, from: hasFeeder ? nil : state.nodes[sender]?.address, at: now)
    }

    /// The member of the Raft group from which an observer fetches entries. The observers are
    /// spread over the members, and the leader is spared if there is another one.
    func feeder(of observer: RaftID) -> RaftID? {
        let members = raft.configuration.members
        guard !members.isEmpty else { return nil }
        let position = Int(observer.rawValue % UInt64(members.count))
        return members[members[position] == leader ? (position + 1) % members.count : position]
    }

    /// Fetches the entries up to `index` from the leader at once, because a caller on this node
    /// waits for them.
    mutating func catchUp(to index: LogIndex, at now: Instant) {
        want(index, from: leaderAddress, isUrgent: true, at: now)
    }

    /// Whether this node can rely on the leader to send it committed entries. A learner fetches
    /// urgent entries itself, because it may just have been removed from the Raft group.
    func receivesEntries(at now: Instant) -> Bool {
        guard isFed(at: now) else { return false }
        guard let end = learnerFeedEnd else { return true }
        return end > now && !(isPulling && follower.isSourceUrgent)
    }

    /// When a Raft learner, without a further heartbeat, assumes that the leader no longer sends it
    /// entries; nil for a voter. The leader does not notify a learner that it removes from the
    /// group, so missing heartbeats are the only sign.
    var learnerFeedEnd: Instant? {
        guard !raft.isLeader, !raft.configuration.voters.contains(local.raftID) else { return nil }
        return raft.lastHeardLeader?.advanced(by: settings.raft.heartbeatInterval * 3 / 2)
    }

    var isPulling: Bool { follower.isPulling(committed: raft.commitIndex) }

    mutating func pullTopology(at now: Instant) {
        if state.nodes[local.id] == nil, !local.identity.isFounder || local.awaitsReadmission {
            // A member must at least have the entry that admitted it. Its Raft id is that entry's
            // index.
            want(LogIndex(local.raftID.rawValue), from: local.identity.contact, at: now)
        }
        guard isPulling, !isForcedSoleVoter, follower.dispute != nil || !receivesEntries(at: now),
            follower.isRequestDue(at: now)
        else { return }
        // There is nobody to ask now, or another node has taken the chosen member's address over.
        // The next attempt comes after a pause.
        guard let address = pullSource(), address != .none else { return follower.failed(at: now) }
        let id = local.nextRequestID()
        let request = TopologyRequest(
            committed: raft.commitIndex, last: raft.lastPosition,
            state: follower.ask(address, as: id, applied: applied, at: now))
        outbox.ask(.topology(request), as: id, to: address)
    }

    /// Returns the node to ask for entries or a snapshot. If this node's state has diverged, that
    /// must be the leader. For ordinary catch-up other nodes are preferred, to spare the leader.
    private mutating func pullSource() -> NodeAddress? {
        if follower.dispute != nil { return leader.flatMap { address(of: $0) } }
        if let source = follower.source { return source }
        // A feeder that has answered gets a second attempt, because it may apply an entry a moment
        // after others.
        if isObserver, follower.failureCount < 2, let feeder = feeder(of: local.raftID),
            addresses.node(of: feeder).flatMap(health(of:)) == .alive,
            let address = address(of: feeder), outbox.routes.isPrompt(address)
        {
            return address
        }
        let members = raft.configuration.members.filter { $0 != local.raftID && $0 != leader }
            .filter { addresses.node(of: $0).flatMap(health(of:))?.isPresent != false }
            .compactMap { address(of: $0) }.filter(outbox.routes.isDirect)
        if follower.failureCount < 3, let address = members.randomElement(using: &random) {
            return address
        }
        return follower.failureCount % 2 == 0
            ? leaderAddress ?? anybody() : anybody()
    }

    /// Nobody is at the address that was asked.
    mutating func followingUnreachable(_ address: NodeAddress, at now: Instant) {
        follower.unreachable(address, at: now)
        if let hint = guide.hint, self.address(of: hint.leader) == address {
            guide.doubt(at: now)
            clock.wake(at: now)
        }
    }

    mutating func topologyCame(
        _ reply: TopologyReply, to id: UInt64, from peer: PeerIdentity, at now: Instant
    ) {
        if follower.preview.awaits(id) { return previewCame(reply, from: peer, at: now) }
        let isAwaited = follower.takeAnswer(id, at: now)
        guard isAwaited || isPulling && follower.takeOverdueAnswer(id) else { return }
        let committed = raft.commitIndex
        let gathered = follower.gatheredByteCount
        // The leader may have sent the same entries meanwhile. That is no failure of the peer.
        var hasEntries = false
        switch reply.content {
        case .entries(let previous, let entries):
            follower.dropState()
            hasEntries = raft.learn(entries, after: previous, at: now) && !entries.isEmpty
        case .state(let chunk): gather(chunk, from: peer, at: now)
        }
        standingHeard(reply.standing, from: peer, at: now)
        if hasEntries || raft.commitIndex > committed || follower.gatheredByteCount > gathered {
            follower.progressed(with: peer.address, at: now)
            pullTopology(at: now)
        } else if isPulling, isAwaited {
            follower.failed(at: now)
        }
        if !isPulling { follower.caughtUp() }
    }

    private mutating func gather(_ chunk: SnapshotChunk, from peer: PeerIdentity, at now: Instant) {
        let limit = settings.raft.snapshotByteLimit
        // The state comes from a single peer, so check that it decodes before using it.
        guard let snapshot = follower.gather(chunk, byteLimit: limit),
            let whole = decodeState(snapshot.bytes, from: peer)
        else { return }
        // While its state differs from the leader's, this node fetches no entries. Unless the
        // leader sends them, it would never reach the index of a later state, so it installs that
        // state as a snapshot.
        let isLater = chunk.point.index > applied && !isFed(at: now)
        if follower.dispute == nil || isLater {
            raft.learn(snapshot, at: now)
        } else {
            resolveDispute(with: whole, at: chunk.point.index, at: now)
        }
    }

    // MARK: While the disk hangs

    /// While this node's disk hangs, fetches the latest cluster state from a peer, so that clients
    /// are still redirected correctly. See ``TopologyPreview``.
    mutating func previewTopology(at now: Instant) {
        follower.preview.forget(through: state.revision)
        guard disk.isHanging || overdueFsync != nil else {
            // The disk works again, so drop the preview once the log has caught up. Its revision
            // cannot decide that: after a forced quorum, the log may never reach it.
            let isCaughtUp = applied >= raft.commitIndex && !isPulling
            if follower.preview.state != nil, isCaughtUp { follower.preview = TopologyPreview() }
            return
        }
        let timeout = follower.timeout
        guard !isForcedSoleVoter,
            let (address, part) = follower.preview.takeDueRequest(timeout: timeout, at: now)
        else { return }
        askForPreview(part, from: address, at: now)
    }

    private mutating func askForPreview(
        _ part: StatePosition, from address: NodeAddress, at now: Instant
    ) {
        let id = local.nextRequestID()
        follower.preview.asked(as: id, at: now)
        let request = TopologyRequest(
            committed: raft.commitIndex, last: raft.lastPosition, state: part)
        outbox.ask(.topology(request), as: id, to: address)
    }

    private mutating func previewCame(
        _ reply: TopologyReply, from peer: PeerIdentity, at now: Instant
    ) {
        guard case .state(let chunk) = reply.content else { return }
        let limit = settings.raft.snapshotByteLimit
        let (snapshot, next) = follower.preview.gather(chunk, byteLimit: limit)
        if let next { askForPreview(next, from: peer.address, at: now) }
        guard let snapshot, let whole = decodeState(snapshot.bytes, from: peer) else { return }
        follower.preview.adopt(whole)
        outbox.invalidateView()
    }

    // MARK: Answering

    /// Answers a peer's request for entries or for the whole state. Any node answers from its own
    /// log, unless that log may be the wrong one.
    mutating func topologyAsked(
        _ request: TopologyRequest, id: UInt64, by peer: PeerIdentity, at now: Instant
    ) {
        // Always answer a node with an empty log. It has no entries to lose, and it takes no part
        // in gossip until it has a log.
        guard request.committed == .zero || maySendRaft(to: peer.node, at: now) else { return }
        let content: TopologyReply.Content
        let wanted = request.state ?? firstState(for: peer, request)
        if wanted == nil, let (start, entries) = entries(after: request) {
            content = .entries(after: start, entries)
        } else {
            let position = wanted ?? StatePosition(index: .zero, offset: 0)
            guard let chunk = statePart(at: position, at: now) else { return }
            content = .state(chunk)
        }
        let reply = TopologyReply(standing: standing(at: now), content: content)
        outbox.reply(.topology(reply), as: id, to: peer)
    }

    private func entries(
        after request: TopologyRequest
    ) -> (start: LogPosition, [RaftEntry<ClusterCommand>])? {
        var start = request.last
        if start.index > applied || raft.term(at: start.index) != start.term {
            let index = min(request.committed, applied)
            guard let term = raft.term(at: index) else { return nil }
            start = LogPosition(index: index, term: term)
        }
        return raft.appliedEntries(
            after: start.index, byteLimit: settings.raft.appendByteLimit,
            countLimit: settings.raft.appendEntryLimit
        ).map { (start, Array($0)) }
    }

    private mutating func statePart(
        at position: StatePosition, at now: Instant
    ) -> SnapshotChunk? {
        stateMachine.snapshots.asked(at: now)
        let request = SnapshotRequest(
            peer: local.raftID, index: position.index == .zero ? nil : position.index,
            offset: position.offset, byteLimit: settings.raft.snapshotChunkByteLimit)
        return outgoingState(for: request)?.chunk(for: request)
    }

    /// Returns the snapshot to send for this request: the cached one if it suits, or else a new one
    /// of the current state.
    mutating func outgoingState(for request: SnapshotRequest) -> SnapshotSource? {
        if let source = stateMachine.snapshots.source(for: request, term: { raft.term(at: $0) }) {
            return source
        }
        let source = raft.snapshotPoint(at: applied).map {
            SnapshotSource(
                SnapshotToInstall(point: $0, bytes: state.wireBytes),
                chunkByteLimit: request.byteLimit)
        }
        stateMachine.snapshots.keep(source)
        return source
    }
}
