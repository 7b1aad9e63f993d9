// The details of a running migration that its job record lacks: the live progress that the sources
// report, and where each slot is.

import APIDocuments
import EmberCluster
import HostSystem

extension MigrationDocument {
    /// Adds the answers of the sources, and estimates the end from their present rates.
    mutating func add(_ statuses: [MoveStatus], observedAt time: Int64) {
        for status in statuses {
            let index = moves.firstIndex {
                $0.source_shard_id == status.source.description
                    && $0.target_shard_id == status.target.description
            }
            if let index { moves[index].progress = MoveProgressDocument(status, observedAt: time) }
        }
        guard options.cutover == CutOver.automatic.rawValue, !is_paused else { return }
        // A source makes one move after the other. All sources work at the same time.
        var times: [String: Double] = [:]
        for move in moves where !move.remaining_slots.isEmpty {
            guard let progress = move.progress else {
                eta_ms = nil
                return
            }
            let rate = moves.first {
                $0.source_shard_id == move.source_shard_id
                    && $0.progress?.state == MoveState.copying.rawValue
            }?.progress?.bytes_per_second
            // Without a rate, the estimate from the log stays.
            guard let rate, rate > 0 else { return }
            let time = Double(progress.bytes_left) * 1_000 / Double(rate)
            times[move.source_shard_id, default: 0] += time
        }
        eta_ms = times.values.max().map { Int64(min($0, Double(Int32.max) * 1_000)) }
    }
}

extension MoveProgressDocument {
    fileprivate init(_ status: MoveStatus, observedAt time: Int64) {
        let phase: MoveState =
            switch status.phase {
            case .waiting: .waiting
            case .copying: .copying
            case .securing: .securing
            case .ready: .ready
            case .handingOver: .handing_over
            }
        self.init(
            state: phase.rawValue, bytes_copied: Int64(clamping: status.copiedBytes),
            bytes_per_second: status.bytesPerSecond.map { Int64(clamping: $0) },
            bytes_left: Int64(clamping: status.remainingBytes),
            backlog_bytes: Int64(clamping: status.backlogBytes),
            pauses: Int64(clamping: status.pauseCount),
            paused_ms: Int64(clamping: status.pausedMilliseconds),
            retries: Int64(clamping: status.retryCount),
            observed_at: RFC3339.string(milliseconds: time))
    }
}

extension MigrationSlotsDocument {
    /// The slots of the job, in no order. None, unless it moves slots.
    static func all(of job: Job, in state: ClusterState) -> [MigrationSlotsDocument] {
        let paused = state.pausedSlots.filter { $0.job == job.id }
            .reduce(SlotSet()) { $0.union($1.move.slots) }
        guard case .migration(let plan) = job.kind else { return [] }
        return plan.moves.flatMap { move in
            let rest = state.remaining(of: move)
            let parts: [(MigrationSlotsDocument.State, SlotSet)] = [
                (.at_source, rest.subtracting(paused)), (.handing_over, rest.intersection(paused)),
                (.at_target, move.slots.intersection(state.slots.slots(of: move.target))),
                (.elsewhere, state.diverted(of: move)),
            ]
            return parts.flatMap { slotState, slots in
                slots.ranges.map {
                    MigrationSlotsDocument(
                        start: $0.start.index, end: $0.end.index, state: slotState.rawValue,
                        source_shard_id: move.source.description,
                        target_shard_id: move.target.description)
                }
            }
        }
    }
}
