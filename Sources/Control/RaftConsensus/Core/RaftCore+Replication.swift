// Log replication: Raft section 5.3, commit rule 5.4.2, pipelining as in thesis 10.2. Replies and
// proposals only change the leader's state. `pump()` sends the resulting messages when the actions
// are drained, so that many inputs share one message.

@_spi(Mutants) import EmberCluster

// MARK: - Leader

extension RaftCore {
    /// Appends an entry of the current term. It is sent with the next actions, and a configuration
    /// takes effect at once.
    @discardableResult
    mutating func appendAsLeader(
        _ payload: RaftEntry<Command>.Payload, byteCount: Int
    ) -> LogPosition {
        let entry = RaftEntry(
            index: log.lastIndex.next, term: term, payload: payload, byteCount: byteCount)
        appendToLog(entry)
        leadership?.uncommittedByteCount += byteCount
        if case .configuration = payload { refreshPeers(sendingFrom: entry.index) }
        return LogPosition(index: entry.index, term: entry.term)
    }

    /// Sends the leader's pending messages: heartbeats, then as many entries as flow control
    /// allows, then the new commit index.
    mutating func pump() {
        beginReadRound()
        if leadership?.isHeartbeatDue == true {
            leadership?.isHeartbeatDue = false
            if leadership?.repeatsRound == false { leadership?.round += 1 }
            broadcastHeartbeat()
        }
        if allPeersHaveEverything { return }
        for position in 0..<(leadership?.peers.count ?? 0) {
            sendEntries(toPeerAt: position)
            sendCommit(toPeerAt: position)
        }
    }

    var allPeersHaveEverything: Bool {
        let end = log.lastIndex
        return leadership?.peers.allSatisfy { $0.hasEverything(through: end) } ?? false
    }

    /// Sends a heartbeat to the peers. Heartbeats go ahead of entries and carry none, so that
    /// neither large entries nor the receiver's disk delay them.
    mutating func broadcastHeartbeat() {
        leadership?.isBeatLight.toggle()
        leadership?.repeatsRound = false
        for position in 0..<(leadership?.peers.count ?? 0) where !isResting(peerAt: position) {
            sendAppend([], toPeerAt: position)
        }
    }

    /// Whether this heartbeat skips the peer. A learner that is up to date gets only every other
    /// heartbeat, because it is no part of a quorum and never campaigns. It still gets one within
    /// the election timeout.
    private func isResting(peerAt position: Int) -> Bool {
        guard let leadership, leadership.isBeatLight, settings.allowsLightBeats else {
            return false
        }
        let peer = leadership.peers[position]
        return !configuration.isVoter(peer.id) && peer.phase == .replicate
            && peer.match == log.lastIndex && peer.ackedRound + 1 >= leadership.round
    }

    private mutating func sendEntries(toPeerAt position: Int) {
        // The peer's next entry is compacted, so it needs a snapshot. Start it even if the window
        // is full: a heartbeat cannot name a compacted previous entry, so it would never reveal
        // that the messages in flight were lost.
        if let peer = leadership?.peers[position], !peer.isReceivingSnapshot,
            log.term(at: peer.next.previous) == nil
        {
            return beginSnapshot(toPeerAt: position)
        }
        while let peer = leadership?.peers[position], peer.maySendEntries(within: settings) {
            let entries = log.entries(
                from: peer.next, byteLimit: settings.appendByteLimit,
                countLimit: settings.appendEntryLimit)
            if entries.isEmpty { return }
            sendAppend(entries, toPeerAt: position)
        }
    }

    /// Sends the commit index to a peer that has not been sent it yet. Otherwise the peer would
    /// apply the entries only after the next heartbeat.
    private mutating func sendCommit(toPeerAt position: Int) {
        guard let peer = leadership?.peers[position], peer.phase == .replicate,
            min(committed, peer.next.previous) > peer.commitSent
        else { return }
        sendAppend([], toPeerAt: position)
    }

    /// Sends an append whose previous entry is the one before `next`, so that even an empty append
    /// checks whether the peer has what was sent. During a snapshot the previous index is zero, and
    /// the append only keeps the peer from campaigning.
    private mutating func sendAppend(
        _ entries: ArraySlice<RaftEntry<Command>>, toPeerAt position: Int
    ) {
        guard let leadership else { return }
        let peer = leadership.peers[position]
        var previous = peer.next.previous
        var previousTerm = log.term(at: previous)
        if peer.isReceivingSnapshot || previousTerm == nil {
            precondition(entries.isEmpty, "entries for \(peer.id) stand on compacted \(previous)")
            previous = .zero
            previousTerm = .zero
        }
        send(
            .append(
                AppendRequest(
                    previousIndex: previous, previousTerm: previousTerm ?? .zero,
                    entries: Array(entries), commit: committed, round: leadership.round)),
            to: peer.id)
        let last = entries.last?.index ?? previous
        let commitSent = max(peer.commitSent, min(committed, last))
        if commitSent != peer.commitSent {
            self.leadership?.peers[position].commitSent = commitSent
        }
        if !entries.isEmpty {
            let byteCount = entries.reduce(0) { $0 + $1.byteCount }
            self.leadership?.peers[position].sent(entriesThrough: last, byteCount: byteCount)
        }
    }

    mutating func receiveAppendReply(_ reply: AppendReply, from peer: RaftID, at now: Instant) {
        guard let position = leadership?.position(of: peer) else { return }
        noteContact(withPeerAt: position, by: reply, at: now)
        // A `stale` reply answers a request from an earlier term, so its heartbeat round does not
        // confirm leadership in this term.
        if reply.outcome != .stale {
            let acked = max(leadership?.peers[position].ackedRound ?? 0, reply.round)
            leadership?.peers[position].ackedRound = acked
        }
        switch reply.outcome {
        case .accepted(let match):
            // A peer cannot match more entries than the leader has, so this reply is about another
            // log.
            guard match <= log.lastIndex else { return }
            let logStart = log.startIndex
            let round = leadership?.round ?? 0
            leadership?.peers[position].accepted(
                through: match, logStart: logStart, at: round)
            advanceCommit(at: now)
            handOverIfCaughtUp(peer)
        case .rejected(let previous, let hintIndex, let hintTerm):
            let isForgetful = leadership?.peers[position].hasForgotten(previous, in: reply.round)
            if isForgetful == true { outbox.forgetfulPeers.append(peer) }
            let candidate = log.lastIndex(notAfter: hintIndex, termAtMost: hintTerm)
            _ = leadership?.peers[position].refused(at: previous, candidate: candidate)
        case .stale: break
        }
        nudgeSnapshot(to: peer)
        confirmReads()
    }

    private mutating func noteContact(
        withPeerAt position: Int, by reply: AppendReply, at now: Instant
    ) {
        if Mutant.heartbeatsUncounted.isPlanted, let match = leadership?.peers[position].match {
            if reply.outcome == .accepted(match: match) { return }
        }
        leadership?.peers[position].lastContact = now
    }

    /// Whether the message is merely an up-to-date peer's answer to a heartbeat that nothing is
    /// waiting for. Such an answer changes only the time of the last contact.
    func isRoutine(_ message: RaftMessage<Command>, from peer: RaftID) -> Bool {
        guard case .appendReply(let reply) = message.body, message.term == term,
            reply.outcome == .accepted(match: committed), committed == log.lastIndex,
            let leadership, leadership.reads.isEmpty, leadership.transfer == nil,
            let position = leadership.position(of: peer)
        else { return false }
        return leadership.peers[position].hasEverything(through: committed)
    }

    /// Reports that the connection to `peer` was lost. The messages in flight to it are presumed
    /// lost.
    public mutating func reportUnreachable(_ peer: RaftID) {
        guard let position = leadership?.position(of: peer) else { return }
        mayHaveActions = true
        leadership?.peers[position].unreachable()
    }

    /// Commits what a quorum has made durable, if that reaches an entry of this term (section
    /// 5.4.2: counting alone does not commit an older leader's entry).
    mutating func advanceCommit(at now: Instant) {
        guard let leadership else { return }
        let agreed = configuration.quorumValue { voter in
            if Mutant.ownMatchBeforeFlush.isPlanted, voter == id { return log.lastIndex }
            if voter == id { return durable }
            return leadership.peers.first { $0.id == voter }?.match ?? .zero
        }
        guard let agreed, agreed > committed else { return }
        var isOfThisTerm = log.term(at: agreed) == term
        if Mutant.olderTermCommitted.isPlanted { isOfThisTerm = true }
        guard isOfThisTerm else { return }
        let newlyCommitted = log.entries(from: committed.next, through: agreed)
        self.leadership?.uncommittedByteCount -= newlyCommitted.reduce(0) { $0 + $1.byteCount }
        committed = agreed
        continueConfigurationChange(at: now)
    }
}

// MARK: - Follower

extension RaftCore {
    mutating func receiveAppend(
        _ request: AppendRequest<Command>, from leader: RaftID, at now: Instant
    ) {
        // A term has only one leader, so a leader ignores appends of its own term.
        if isLeader { return }
        heard(leader: leader, at: now)
        guard isWellFormed(request) else { return }
        guard agrees(with: request) else { return refuse(request, from: leader) }
        // The leader is continuing from this log, so a partly received snapshot is no longer
        // needed.
        if request.previousIndex > .zero { incomingSnapshot = nil }
        let last = request.previousIndex.advanced(by: request.entries.count)
        store(request.entries)
        committed = max(committed, min(request.commit, last))
        acknowledge(through: last, of: request, to: leader)
    }

    /// Whether a correct leader could have sent this request. It is false if the entries are out of
    /// order, or contradict a committed entry. Such entries come from another history, for example
    /// one that was forced on half of a group (``SnapshotPoint/forcing(_:after:in:gaps:)``).
    func isWellFormed(_ request: AppendRequest<Command>) -> Bool {
        var previous = (index: request.previousIndex, term: request.previousTerm)
        guard !contradictsCommitted(previous.index, previous.term) else { return false }
        for entry in request.entries {
            guard entry.index == previous.index.next, entry.term >= previous.term,
                !contradictsCommitted(entry.index, entry.term)
            else { return false }
            previous = (entry.index, entry.term)
        }
        return previous.term <= term
    }

    private func contradictsCommitted(_ index: LogIndex, _ term: Term) -> Bool {
        guard index <= committed, index > .zero, let known = log.term(at: index) else {
            return false
        }
        return known != term
    }

    /// The consistency check: whether this log has the request's previous entry. A committed entry
    /// always passes, even if compacted, because every later leader has it.
    func agrees(with request: AppendRequest<Command>) -> Bool {
        request.previousIndex <= committed
            || log.term(at: request.previousIndex) == request.previousTerm
    }

    /// Appends the entries that are new, and truncates the log only at a conflict. A delayed
    /// message that is shorter than the log must not cut off later entries.
    mutating func store(_ entries: [RaftEntry<Command>]) {
        if Mutant.staleAppendTruncates.isPlanted, let last = entries.last?.index,
            last >= committed, last < log.lastIndex
        {
            truncateLog(from: last.next)
        }
        // A loop instead of a closure, because a closure that retains the log would make the
        // appends copy all of it.
        var new = entries[...]
        while let entry = new.first,
            entry.index <= committed || log.term(at: entry.index) == entry.term
        {
            new.removeFirst()
        }
        guard let first = new.first else { return }
        if first.index <= log.lastIndex { truncateLog(from: first.index) }
        for entry in new { appendToLog(entry) }
    }

    /// Acknowledges an append. The answer to entries waits for their flush. The answer to a
    /// heartbeat is sent at once, and reports the durable part of the matching prefix. The same
    /// answer to a heartbeat is not sent twice; a leader that needs one starts a new round.
    private mutating func acknowledge(
        through last: LogIndex, of request: AppendRequest<Command>, to leader: RaftID
    ) {
        let agreed = max(last, committed)
        var flushed = durable
        if Mutant.ackBeforeFlush.isPlanted { flushed = log.lastIndex }
        if request.entries.isEmpty || last <= flushed {
            let outcome = AppendReply.Outcome.accepted(match: min(agreed, flushed))
            let reply = AppendReply(outcome: outcome, round: request.round)
            if request.entries.isEmpty {
                if let lastAnswer, lastAnswer == (term, reply) { return }
                lastAnswer = (term, reply)
            }
            send(.appendReply(reply), to: leader)
        } else {
            let outcome = AppendReply.Outcome.accepted(match: last)
            sendAfterFlush(
                .appendReply(AppendReply(outcome: outcome, round: request.round)), to: leader)
        }
    }

    /// Rejects an append. The hint is the last entry that can match, given the leader's term at the
    /// rejected index. So each rejection skips a whole term instead of one entry.
    private mutating func refuse(_ request: AppendRequest<Command>, from leader: RaftID) {
        let hint = log.lastIndex(
            notAfter: request.previousIndex, termAtMost: request.previousTerm)
        send(
            .appendReply(
                AppendReply(
                    outcome: .rejected(
                        previousIndex: request.previousIndex, hintIndex: hint,
                        hintTerm: log.term(at: hint) ?? .zero),
                    round: request.round)),
            to: leader)
    }
}

extension RaftSettings {
    /// Whether two heartbeat intervals fit into the election timeout, so that every other heartbeat
    /// may skip learners or go unanswered.
    var allowsLightBeats: Bool {
        heartbeatInterval.wholeNanoseconds * 2 < electionTimeout.wholeNanoseconds
    }
}
