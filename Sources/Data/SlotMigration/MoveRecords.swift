import EmberCluster

/// Progress of the moves from this node, for the HTTP API.
struct MoveRecords: Sendable {
    private struct Record: Sendable {
        let job: JobID
        let target: ShardID
        var copiedByteCount = 0
        var pauseCount = 0
        var pauseTime = Duration.zero
        var retryCount = 0
    }

    private var records: [Record] = []

    private subscript(job: JobID, target: ShardID) -> Record {
        get {
            records.first { $0.job == job && $0.target == target }
                ?? Record(job: job, target: target)
        }
        set {
            records.removeAll { $0.job == job && $0.target == target }
            records.append(newValue)
        }
    }

    /// Forgets the moves that the log does not ask for any more.
    mutating func follow(_ assignment: MigrationAssignment?) {
        records.removeAll { record in
            assignment?.moves.contains { $0.job == record.job && $0.target == record.target }
                != true
        }
    }

    /// Records how long clients had to wait during one cutover of this move.
    mutating func note(pause: Duration, for job: JobID, to target: ShardID) {
        self[job, target].pauseCount += 1
        self[job, target].pauseTime += pause
    }

    /// The connection to the target has ended.
    mutating func end(_ sender: SlotSender, hasFailed: Bool) {
        let move = sender.move
        self[move.job, move.target].copiedByteCount += sender.copiedByteCount
        if hasFailed { self[move.job, move.target].retryCount += 1 }
    }

    /// The progress of each move of the assignment.
    ///
    /// - Parameters:
    ///   - end: The end of this shard's stream.
    ///   - weigh: Returns the memory of slots.
    func statuses(
        for assignment: MigrationAssignment, _ sender: SlotSender?, end: UInt64,
        weigh: (SlotSet) -> UInt64
    ) -> [MoveStatus] {
        assignment.moves.prefix(MoveStatus.countLimit).map { move in
            let record = self[move.job, move.target]
            var status = MoveStatus(of: move.job, from: assignment.shard, to: move.target)
            status.copiedBytes = UInt64(record.copiedByteCount)
            status.pauseCount = UInt64(record.pauseCount)
            status.pausedMilliseconds = UInt64(record.pauseTime.wholeMilliseconds)
            status.retryCount = UInt64(record.retryCount)
            guard let sender, sender.move.job == move.job, sender.move.target == move.target else {
                status.remainingBytes = weigh(move.slots)
                return status
            }
            status.phase = sender.phase.name
            status.copiedBytes += UInt64(sender.copiedByteCount)
            status.bytesPerSecond = sender.rate.bytesPerSecond
            status.backlogBytes = sender.lag(behind: end)
            // An estimate, because keys have a different size in memory than on the wire.
            let weight = weigh(sender.uncopied)
            status.remainingBytes = weight - min(weight, UInt64(sender.slotByteCount))
            return status
        }
    }
}

extension SlotSender.Phase {
    fileprivate var name: MoveStatus.Phase {
        switch self {
        case .copying: .copying
        case .securing: .securing
        case .ready: .ready
        case .pausing, .draining, .finishing, .complete: .handingOver
        }
    }
}
