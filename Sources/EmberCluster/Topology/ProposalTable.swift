/// The results of changes whose clients may still propose them again. The table is part of the
/// state, the same on every node and in every snapshot.
///
/// A change is applied at most once. Its record stays until its client has been answered, or until
/// ``window`` entries have passed since it was applied. In the first case, `answeredBelow` rejects
/// a duplicate. In the second, the duplicate's own `since` is too old, so it is refused.
///
/// The table is bounded, because no record outlives the window by more than ``sweepInterval``.
package struct ProposalTable: Hashable, Sendable {
    package struct Record: Hashable, Sendable {
        package let sequence: UInt64
        /// Index of the entry that made the change.
        package let index: Revision
        package let outcome: ApplyOutcome

        package init(sequence: UInt64, index: Revision, outcome: ApplyOutcome) {
            self.sequence = sequence
            self.index = index
            self.outcome = outcome
        }
    }

    package struct Session: Identifiable, Hashable, Sendable {
        package let id: ProposalClient
        package fileprivate(set) var answeredBelow: UInt64
        package fileprivate(set) var lastUse: Revision
        /// The outcomes of the client's changes, by ascending sequence number. Some may already
        /// have been answered, and await removal.
        package fileprivate(set) var records: [Record]

        package init(
            id: ProposalClient, answeredBelow: UInt64, lastUse: Revision, records: [Record]
        ) {
            self.id = id
            self.answeredBelow = answeredBelow
            self.lastUse = lastUse
            self.records = records
        }

        /// The index of the record with this sequence number, or the index at which to insert it.
        fileprivate func position(of sequence: UInt64) -> Int {
            records.partitioningIndex { $0.sequence >= sequence }
        }

        fileprivate func record(of sequence: UInt64) -> Record? {
            let position = position(of: sequence)
            guard position < records.count, records[position].sequence == sequence else {
                return nil
            }
            return records[position]
        }
    }

    /// The number of log entries after which a duplicate is refused as too old. At the log's
    /// highest rate, 65,536 entries take some seconds, which is as long as a call waits. They also
    /// bound the table to a few megabytes.
    package static let window: Revision = 65_536

    /// Old sessions are removed at every log index that is a multiple of this number.
    package static let sweepInterval: Revision = 1_024

    package private(set) var sessions: OrderedTable<Session>

    package init(sessions: OrderedTable<Session> = OrderedTable()) {
        self.sessions = sessions
    }

    /// The result of the change with this stamp, if it is still known.
    package func record(of stamp: ProposalStamp) -> Record? {
        sessions[stamp.client]?.record(of: stamp.sequence)
    }

    /// The outcome to return instead of applying the change at `index`, because it is a duplicate
    /// or too old; nil if the change must be applied.
    func verdict(on stamp: ProposalStamp, at index: Revision) -> ApplyOutcome? {
        if Mutant.copyApplied.isPlanted { return nil }
        if let session = sessions[stamp.client] {
            if let record = session.record(of: stamp.sequence) { return record.outcome }
            // The client already has its answer, so nobody waits for this duplicate.
            if stamp.sequence < session.answeredBelow { return .unchanged }
        }
        return stamp.since + Self.window < index ? .refused(.outcomeUnknown) : nil
    }

    /// Records the outcome of a change that was applied for the first time at `index`.
    mutating func note(_ stamp: ProposalStamp, _ outcome: ApplyOutcome, at index: Revision) {
        if sessions[stamp.client] == nil {
            sessions[stamp.client] = Session(
                id: stamp.client, answeredBelow: 0, lastUse: 0, records: [])
        }
        sessions.update(stamp.client) { $0.note(stamp, outcome, at: index) }
    }

    /// Removes the sessions and records that are older than the window. A duplicate that needs them
    /// is refused as too old anyway.
    mutating func sweep(at index: Revision) {
        guard index.isMultiple(of: Self.sweepInterval), index > Self.window else { return }
        let oldest = index - Self.window
        sessions.removeAll { $0.lastUse < oldest }
        sessions.updateAll { session in session.records.removeAll { $0.index < oldest } }
    }
}

extension ProposalTable.Session {
    fileprivate mutating func note(
        _ stamp: ProposalStamp, _ outcome: ApplyOutcome, at index: Revision
    ) {
        lastUse = index
        answeredBelow = max(answeredBelow, stamp.answeredBelow)
        // Remove answered records only when they are the majority, so that each record is moved
        // once on average.
        let answered = position(of: answeredBelow)
        if answered > records.count / 2 { records.removeFirst(answered) }
        let record = ProposalTable.Record(
            sequence: stamp.sequence, index: index, outcome: outcome)
        records.insert(record, at: position(of: stamp.sequence))
    }
}
