// Linearizable reads without a log entry: thesis section 6.4. After a read arrives, the leader
// starts a heartbeat round and notes its commit index. Once a quorum has answered that round, the
// read is safe at that index. Answers to an older round do not prove that this member still leads:
// a leader that was stalled and deposed finds such answers in its sockets when it wakes up.

@_spi(Mutants) import EmberCluster

extension RaftCore {
    /// Asks which index must be applied before a read is linearizable (thesis, section 6.4). The
    /// answer comes in ``RaftActions/reads``, after a round trip to a quorum. A new leader first
    /// commits an entry of its term.
    ///
    /// - Parameters:
    ///   - token: Comes back in the ``ReadOutcome``.
    ///   - canWait: Whether to wait for the next heartbeat, at most
    ///     ``RaftSettings/heartbeatInterval`` from now, rather than to cost a round of its own.
    /// - Throws: ``RaftRefusal/notLeader(leader:)``.
    public mutating func readIndex(
        _ token: ReadToken, canWait: Bool = false
    ) throws(RaftRefusal) {
        _ = try requireLeadership()
        leadership?.newReads.append(token)
        if canWait, !isSoleVoter { return }
        mayHaveActions = true
        leadership?.isReadRoundDue = true
    }

    /// Sends heartbeats at once to confirm the reads that were willing to wait for the next regular
    /// heartbeat. Call it when other requests are waiting for those reads to finish.
    public mutating func hurryReads() {
        guard leadership?.newReads.isEmpty == false else { return }
        mayHaveActions = true
        leadership?.isReadRoundDue = true
    }

    /// Starts a heartbeat round, if one is due, for all reads that have arrived since the last
    /// round.
    mutating func beginReadRound() {
        guard let leadership, !leadership.newReads.isEmpty,
            leadership.isReadRoundDue || leadership.isHeartbeatDue
        else { return }
        var hasCommittedInTerm = committed >= leadership.firstIndex
        if Mutant.readBeforeOwnTerm.isPlanted { hasCommittedInTerm = true }
        guard hasCommittedInTerm else { return }
        let batch = Leadership.ReadBatch(
            round: leadership.round + 1, index: committed, tokens: leadership.newReads)
        self.leadership?.round = batch.round
        self.leadership?.reads.append(batch)
        self.leadership?.newReads = []
        self.leadership?.isReadRoundDue = false
        self.leadership?.isHeartbeatDue = false
        broadcastHeartbeat()
        confirmReads()
    }

    /// Whether the heartbeats that confirm this read have not left yet. Until they do, a later
    /// request may share the outcome of the read (thesis 6.4).
    public func isRoundAhead(of token: ReadToken) -> Bool {
        leadership?.newReads.contains(token) ?? false
    }

    mutating func confirmReads() {
        guard let leadership, !leadership.reads.isEmpty else { return }
        let confirmed = configuration.quorumValue { voter in
            if Mutant.readUnconfirmed.isPlanted { return leadership.round }
            if voter == id { return leadership.round }
            return leadership.peers.first { $0.id == voter }?.ackedRound ?? 0
        }
        guard var confirmed else { return }
        if Mutant.olderRoundConfirms.isPlanted { confirmed += 1 }
        let done = leadership.reads.prefix { $0.round <= confirmed }
        self.leadership?.reads.removeFirst(done.count)
        for batch in done {
            outbox.reads += batch.tokens.map { .ready($0, index: batch.index) }
        }
    }

    mutating func loseReads() {
        guard let leadership else { return }
        let tokens = leadership.reads.flatMap(\.tokens) + leadership.newReads
        outbox.reads += tokens.map { .lost($0) }
    }
}
