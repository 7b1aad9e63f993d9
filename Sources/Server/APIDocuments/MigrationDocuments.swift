package import EmberCluster
import HostSystem

/// Request: slots that go to another shard, with their keys.
public struct MigrationRequestDocument: Codable, Hashable, Sendable {
    /// At least one range. Slots that the target has already are skipped.
    public var slots: [SlotRangeInput]
    /// The shard that gets the slots.
    public var target_shard_id: String
    /// If given, the slots must be of this shard.
    public var source_shard_id: String?
    /// Rate, priority and cut-over; the defaults when left out.
    public var options: MigrationOptionsDocument?

    /// The body of `POST /v1/migrations`.
    public init(
        slots: [SlotRangeInput], target_shard_id: String,
        source_shard_id: String? = nil, options: MigrationOptionsDocument? = nil
    ) {
        self.slots = slots
        self.target_shard_id = target_shard_id
        self.source_shard_id = source_shard_id
        self.options = options
    }
}

/// When slots whose keys are at the target may change hands.
public enum CutOver: String, Hashable, Sendable, CaseIterable {
    /// At once.
    case automatic
    /// After `POST /v1/operations/{id}/cutover`.
    case manual
    /// At `cutover_at`.
    case scheduled
}

/// Options of a migration. A request leaves those as they are that it does not name.
public struct MigrationOptionsDocument: Codable, Hashable, Sendable {
    /// Maximum number of bytes that each source copies per second; 0: no limit.
    public var bytes_per_second: UInt64?
    /// 0 to 9. Each source makes the migration with the highest priority first.
    public var priority: Int?
    /// A ``CutOver``.
    public var cutover: String?
    /// RFC 3339. It implies the cut-over `scheduled`, and goes with no other.
    public var cutover_at: String?

    /// The body of `PATCH /v1/operations/{id}`, or a part of a request that starts one.
    public init(
        bytes_per_second: UInt64? = nil, priority: Int? = nil, cutover: String? = nil,
        cutover_at: String? = nil
    ) {
        self.bytes_per_second = bytes_per_second
        self.priority = priority
        self.cutover = cutover
        self.cutover_at = cutover_at
    }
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

/// Request: spread the slots over the shards.
public struct RebalanceRequestDocument: Codable, Hashable, Sendable {
    /// A ``RebalanceStrategy``.
    public var strategy: String?
    /// Shards that give all their slots away.
    public var excluded_shard_ids: [String]?
    /// Shards that are not named have weight 1.
    public var weights: [ShardWeightDocument]?
    /// Nothing moves while no shard is further from its share than this.
    public var threshold_percent: Int?
    /// Exactly these moves, as a dry run has shown them. Goes with `based_on_revision`, and with
    /// none of the fields above.
    public var plan: [PlanStepDocument]?
    /// That of the dry run. The request fails with 412 if the topology has changed since.
    public var based_on_revision: UInt64?
    /// Rate, priority and cut-over; the defaults when left out.
    public var options: MigrationOptionsDocument?

    /// The body of `POST /v1/rebalances`.
    public init(
        strategy: String? = nil, excluded_shard_ids: [String]? = nil,
        weights: [ShardWeightDocument]? = nil, threshold_percent: Int? = nil,
        plan: [PlanStepDocument]? = nil, based_on_revision: UInt64? = nil,
        options: MigrationOptionsDocument? = nil
    ) {
        self.strategy = strategy
        self.excluded_shard_ids = excluded_shard_ids
        self.weights = weights
        self.threshold_percent = threshold_percent
        self.plan = plan
        self.based_on_revision = based_on_revision
        self.options = options
    }
}

/// A shard with weight 2 gets twice as much as one with weight 1.
public struct ShardWeightDocument: Codable, Hashable, Sendable {
    /// A shard id, or a unique prefix of one.
    public var shard_id: String
    /// From 0 to 1,000. With 0 the shard gives all its slots away.
    public var weight: Int

    /// An item of `weights` in a rebalance.
    public init(shard_id: String, weight: Int) {
        self.shard_id = shard_id
        self.weight = weight
    }
}

/// How far an operation that moves slots is.
public struct MigrationDocument: Codable, Hashable, Sendable {
    /// An operator has paused it. `state` stays `running`.
    public var is_paused: Bool
    /// Those in force now.
    public var options: MigrationOptionsDocument
    /// Migrations that go first; null unless it may go on.
    @Nullable public var queue_position: Int?
    /// Of all its moves.
    public var slots_total: Int
    /// Slots that have left their source.
    public var slots_moved: Int
    /// Keys of the slots that have changed hands.
    public var keys_moved: Int
    /// Share of the slots that have moved, from 0 to 100.
    public var percent: Double
    /// On average since the start; null before the first slots have moved.
    @Nullable public var keys_per_second: Int?
    /// Estimated time until the end. Null without an estimate, and after the end.
    @Nullable public var eta_ms: Int64?
    /// One for each pair of source and target.
    public var moves: [SlotMoveDocument]

    package init(
        is_paused: Bool, options: MigrationOptionsDocument,
        queue_position: Int?, slots_total: Int, slots_moved: Int, keys_moved: Int,
        percent: Double, keys_per_second: Int?, eta_ms: Int64?, moves: [SlotMoveDocument]
    ) {
        self.is_paused = is_paused
        self.options = options
        self.queue_position = queue_position
        self.slots_total = slots_total
        self.slots_moved = slots_moved
        self.keys_moved = keys_moved
        self.percent = percent
        self.keys_per_second = keys_per_second
        self.eta_ms = eta_ms
        self.moves = moves
    }
}

/// The slots that one shard gives to another.
public struct SlotMoveDocument: Codable, Hashable, Sendable {
    /// The shard that gives the slots.
    public var source_shard_id: String
    /// The shard that gets the slots.
    public var target_shard_id: String
    /// The slots that the source still owns.
    public var remaining_slots: [SlotRangeDocument]
    /// Live progress of the source. Null in lists and replies to changes, after the end, and
    /// if the source does not answer.
    @Nullable public var progress: MoveProgressDocument?

    package init(
        source_shard_id: String, target_shard_id: String, remaining_slots: [SlotRangeDocument],
        progress: MoveProgressDocument? = nil
    ) {
        self.source_shard_id = source_shard_id
        self.target_shard_id = target_shard_id
        self.remaining_slots = remaining_slots
        self.progress = progress
    }
}

/// The slots of a migration, ascending.
public struct MigrationSlotListDocument: Codable, Hashable, Sendable {
    /// They do not overlap.
    public var ranges: [MigrationSlotsDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(ranges: [MigrationSlotsDocument], next_page_token: String?) {
        self.ranges = ranges
        self.next_page_token = next_page_token
    }
}

/// Consecutive slots of one move that are equally far.
public struct MigrationSlotsDocument: Codable, Hashable, Sendable {
    /// The present owner of the slots.
    public enum State: String, Hashable, Sendable, CaseIterable {
        case at_source
        /// Their clients wait for a moment.
        case handing_over
        case at_target
        /// A third shard, or none.
        case elsewhere
    }

    /// The first slot, from 0 to 16383.
    public var start: Int
    /// The last slot, included.
    public var end: Int
    /// A ``State``.
    public var state: String
    /// The shard that gives the slots.
    public var source_shard_id: String
    /// The shard that gets the slots.
    public var target_shard_id: String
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

/// Progress of a move at `observed_at`.
public struct MoveProgressDocument: Codable, Hashable, Sendable {
    /// A ``MoveState``.
    public var state: String
    /// What was copied again counts again.
    public var bytes_copied: Int64
    /// Over the last second; null if nothing is copied, or has been for a shorter time.
    @Nullable public var bytes_per_second: Int64?
    /// Memory of the slots that are still to be copied.
    public var bytes_left: Int64
    /// Writes of clients that the target has not been sent.
    public var backlog_bytes: Int64
    /// How often clients had to wait for slots that changed hands.
    public var pauses: Int64
    /// The sum of these waits.
    public var paused_ms: Int64
    /// Connections to the target that have ended too early.
    public var retries: Int64
    /// RFC 3339, by the clock of the answering node.
    public var observed_at: String
}

/// Request: other nodes serve what this one serves.
public struct DrainRequestDocument: Codable, Hashable, Sendable {
    /// Its id, a unique prefix of that, its address, or `self`.
    public var node_id: String

    /// The body of `POST /v1/drains`.
    public init(node_id: String) {
        self.node_id = node_id
    }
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
            lines.append("migrations that go first: \(queue_position)")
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
