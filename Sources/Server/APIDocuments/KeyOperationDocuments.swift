package import EmberCluster

extension KeyOperationRequestDocument {
    /// The effect of the operation on the keys that match.
    public enum Action: String, Sendable, CaseIterable {
        case count, analyze, delete, expire
    }

    /// The keys whose expiry `expire` sets.
    public enum Condition: String, Sendable, CaseIterable {
        case ifSooner = "if_sooner"
        case ifNone = "if_none"
        case always
    }
}

extension KeyOperationDocument: OperationDetails {
    package var picture: [String] {
        [
            Self.bar(percent),
            "\(keys_visited) keys visited, \(keys_matched) matched, \(keys_changed) changed",
        ]
    }
}

extension KeyOperationDocument {
    package init(_ record: KeyJobRecord, of job: Job, in state: ClusterState) {
        let done = (job.kind.keyJobRequest?.slots ?? .all).subtracting(record.pending).count
        let left =
            switch job.status {
            case .running: state.remainingSlots(ofKeyJob: job.id).count
            case .succeeded: 0
            case .failed, .cancelled: record.pending.count
            }
        let total = done + left
        let result = record.result
        self.init(
            is_paused: record.isPaused, keys_per_second: record.rateLimit, slots_done: done,
            slots_total: total, percent: result.percent(slotsDone: done, of: total),
            keys_visited: result.visitedCount, keys_matched: result.matchedCount,
            keys_changed: result.changedCount, memory_bytes: result.memoryBytes)
    }
}

extension KeyJobResult {
    /// The progress, rounded down to a tenth.
    package func percent(slotsDone done: Int, of total: Int) -> Double {
        guard done < total else { return 100 }
        return Double((done * 1_000 + Int(visitedShare * 1_000)) / total) / 10
    }
}
