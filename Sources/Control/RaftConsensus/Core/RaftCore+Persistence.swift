// Some writes must be durable before a message leaves. Terms, votes, entries and snapshots share
// one ordered stream of writes, and a message that depends on a write travels attached to it. So a
// message never confirms something that a crash could take back:
//
// 1) While a term or vote is not durable, no message of this member leaves.
// 2) An acknowledgement of entries leaves after the write that holds them.
// 3) The leader counts itself only up to `durable`.
// 4) Entries are handed out for application only up to `durable`.

@_spi(Mutants) public import EmberCluster

extension RaftCore {
    /// Returns and clears the work that has accumulated since the last call: messages to send, a
    /// disk write, and entries to apply. Call it after every input, or after several that arrived
    /// together.
    public mutating func takeActions() -> RaftActions<Command> {
        guard mayHaveActions else { return RaftActions() }
        mayHaveActions = false
        if isLeader { pump() }
        issueWrite()
        handOutCommitted()
        defer { outbox = RaftActions() }
        return outbox
    }

    /// Reports that the write with this token, and all writes before it, are durable.
    public mutating func persisted(_ token: WriteToken, at now: Instant) {
        precondition(token <= lastToken, "write \(token.rawValue) of \(lastToken.rawValue)")
        mayHaveActions = true
        let hasAsked = isHardStateDurable
        while let write = issuedWrites.first, write.token <= token {
            issuedWrites.removeFirst()
            durable = max(durable, write.durableThrough)
            if let snapshot = write.snapshot { installed(snapshot) }
        }
        if isLeader { advanceCommit(at: now) }
        // A candidate sends no vote requests until its own vote is on disk, so its election timeout
        // starts now.
        if case .candidate = role, !hasAsked, isHardStateDurable {
            electionDeadline = now.advanced(by: electionTimeout)
        }
    }

    /// Reports that the disk has no room for more entries, or has room again.
    ///
    /// A leader with a full disk refuses proposals, keeps sending heartbeats, and hands leadership
    /// to the most up-to-date voter. A follower with a full disk does not campaign. The caller must
    /// still complete the writes that were already handed out.
    public mutating func storage(isFull: Bool, at now: Instant) {
        guard isFull != isStorageFull else { return }
        isStorageFull = isFull
        mayHaveActions = true
        handOverIfUnfit(at: now)
    }

    /// Reports that the disk hangs, or works again. Call it when a write has taken several election
    /// timeouts, and again when that write has ended.
    ///
    /// The group can commit without this member's disk. But a leader applies only entries that are
    /// durable on its own disk, so it could neither answer clients nor act on new entries. It hands
    /// leadership over after the others have committed without it. If no other member can take
    /// over, it continues to lead. A follower with a hanging disk does not start an election.
    public mutating func storage(isHanging: Bool, at now: Instant) {
        guard isHanging != isStorageHanging else { return }
        isStorageHanging = isHanging
        mayHaveActions = true
        handOverIfUnfit(at: now)
    }

    /// Whether this member can write its log. A member that can is a better leader.
    var isFitToLead: Bool { !isStorageFull && !isStorageHanging }

    // MARK: Messages

    mutating func send(
        _ body: RaftMessage<Command>.Body, in messageTerm: Term? = nil, to peer: RaftID
    ) {
        let envelope = envelope(body, in: messageTerm, to: peer)
        if isHardStateDurable {
            outbox.messages.append(envelope)
        } else {
            pendingWrite.messages.append(envelope)
        }
    }

    mutating func sendAfterFlush(_ body: RaftMessage<Command>.Body, to peer: RaftID) {
        pendingWrite.messages.append(envelope(body, in: nil, to: peer))
    }

    private func envelope(
        _ body: RaftMessage<Command>.Body, in messageTerm: Term?, to peer: RaftID
    ) -> RaftEnvelope<Command> {
        RaftEnvelope(to: peer, message: RaftMessage(term: messageTerm ?? term, body: body))
    }

    private var isHardStateDurable: Bool {
        !pendingWrite.hardStateChanged && !issuedWrites.contains { $0.hasHardState }
    }

    // MARK: The log

    mutating func appendToLog(_ entry: RaftEntry<Command>) {
        log.append(entry)
        configurations.record(entry)
        pendingWrite.firstUnwritten = min(pendingWrite.firstUnwritten ?? entry.index, entry.index)
    }

    /// Drops a suffix that conflicts with the leader's log. Writes in flight are adjusted too, so
    /// that their completion does not mark new entries at those indexes as durable.
    mutating func truncateLog(from index: LogIndex) {
        precondition(index > committed, "truncation at \(index), committed is \(committed)")
        let lastWritten = (pendingWrite.firstUnwritten ?? log.lastIndex.next).previous
        log.truncate(from: index)
        configurations.truncate(from: index)
        durable = min(durable, index.previous)
        if index <= lastWritten {
            pendingWrite.truncateFrom = min(pendingWrite.truncateFrom ?? index, index)
        }
        if let first = pendingWrite.firstUnwritten, first >= index {
            pendingWrite.firstUnwritten = nil
        }
        if Mutant.oldWriteConfirms.isPlanted { return }
        for position in issuedWrites.indices {
            issuedWrites[position].durableThrough = min(
                issuedWrites[position].durableThrough, index.previous)
        }
    }

    /// Replaces the whole log with a snapshot. Nothing counts as durable until the snapshot is
    /// written.
    mutating func replaceLog(with snapshot: SnapshotToInstall) {
        log = RaftLog(startIndex: snapshot.point.index, startTerm: snapshot.point.term)
        configurations = ConfigurationHistory(snapshot: snapshot.point)
        self.snapshot = snapshot.point
        committed = snapshot.point.index
        durable = .zero
        for position in issuedWrites.indices { issuedWrites[position].durableThrough = .zero }
        pendingWrite.snapshot = snapshot
        pendingWrite.truncateFrom = nil
        pendingWrite.firstUnwritten = nil
    }

    // MARK: Actions

    private mutating func issueWrite() {
        if !pendingWrite.hasContent {
            if pendingWrite.messages.isEmpty { return }
            if issuedWrites.isEmpty {
                outbox.messages += pendingWrite.messages
                pendingWrite.messages = []
                return
            }
        }
        lastToken = WriteToken(lastToken.rawValue + 1)
        issuedWrites.append(
            IssuedWrite(
                token: lastToken, hasHardState: pendingWrite.hardStateChanged,
                snapshot: pendingWrite.snapshot, durableThrough: log.lastIndex))
        let first = pendingWrite.firstUnwritten ?? log.lastIndex.next
        precondition(outbox.write == nil, "a write was issued and not drained")
        outbox.write = RaftWrite(
            token: lastToken, hardState: pendingWrite.hardStateChanged ? hardState : nil,
            snapshot: pendingWrite.snapshot, truncateFrom: pendingWrite.truncateFrom,
            entries: Array(log.entries(from: first, through: log.lastIndex)),
            messagesAfterFlush: pendingWrite.messages)
        pendingWrite = PendingWrite()
    }

    private mutating func handOutCommitted() {
        var last = min(committed, durable)
        if Mutant.appliedBeforeDurable.isPlanted { last = committed }
        guard last > applied else { return }
        outbox.committed += log.entries(from: applied.next, through: last)
        applied = last
    }
}
