package import EmberCluster
import HostSystem

/// When slots whose keys are at the target may change hands.
public enum CutOver: String, Hashable, Sendable, CaseIterable {
    /// At once.
    case automatic
    /// After `POST /v1/operations/{id}/cutover`.
    case manual
    /// At `cutover_at`.
    case scheduled
}

/// A rebalance spreads this evenly over the shards.
public enum RebalanceStrategy: String, Hashable, Sendable, CaseIterable {
    /// The number of slots.
    case slots
    /// The number of keys.
    case keys
    /// The bytes of keys, values and tables.
    case memory
    /// The bytes that clients send and receive, averaged over about a minute.
    case traffic
}

extension MigrationSlotsDocument {
    /// The present owner of the slots.
    public enum State: String, Hashable, Sendable, CaseIterable {
        case at_source
        /// Their clients wait for a moment.
        case handing_over
        case at_target
        /// A third shard, or none.
        case elsewhere
    }
}

/// The present step of a move.
public enum MoveState: String, Hashable, Sendable, CaseIterable {
    /// Other moves go first, or the next attempt is not due yet.
    case waiting
    case copying
    /// The replicas and the disk of the target get the keys.
    case securing
    /// Only the cut-over is missing.
    case ready
    /// Clients of the slots wait for a moment.
    case handing_over
}

extension MigrationDocument: OperationDetails {
    package var picture: [String] {
        var lines = [
            Self.bar(percent),
            "\(slots_moved) of \(slots_total) slots, \(keys_moved) keys"
                + (keys_per_second.map { ", \($0) keys/s" } ?? ""),
        ]
        lines += moves.compactMap(\.picture)
        if let queue_position, queue_position > 0 {
            lines.append("migrations ahead in the queue: \(queue_position)")
        }
        return lines
    }
}

extension SlotMoveDocument {
    /// One line for people; nil without an answer of the source.
    fileprivate var picture: String? {
        guard let progress else { return nil }
        let phase = String(progress.state.map { $0 == "_" ? " " : $0 })
        let rate = progress.bytes_per_second.map { ", \(megabytes($0))/s" } ?? ""
        let rest = progress.bytes_left > 0 ? ", \(megabytes(progress.bytes_left)) left" : ""
        return "\(source_shard_id.prefix(8)) to \(target_shard_id.prefix(8)): \(phase), "
            + "\(megabytes(progress.bytes_copied)) copied\(rate)\(rest)"
    }

    private func megabytes(_ count: Int64) -> String {
        "\((Double(count) / 100_000).rounded() / 10) MB"
    }
}

extension MigrationSlotsDocument {
    /// The slots of the job, in no order. None, unless it moves slots.
    package static func all(of job: Job, in state: ClusterState) -> [MigrationSlotsDocument] {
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

extension MigrationDocument {
    /// Adds the answers of the sources, and estimates the end from their present rates.
    package mutating func add(_ statuses: [MoveStatus], observedAt time: Int64) {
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
