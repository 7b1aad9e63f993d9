// Lets alerts find operations that fail or hang, and migrations that do not advance.

import APIDocuments
import ClusterEngine
import EmberCluster
import Synchronization

/// The metrics of operations, and of the migrations among them, as the log shows them.
///
/// The log keeps the latest operations only, so this counts their ends from scrape to scrape. Each
/// node counts the same ones; rules take the maximum over nodes.
final class OperationMetrics: Sendable {
    /// Seconds. A failover takes milliseconds, and a large migration hours.
    private static let bounds = [0.1, 1, 10, 60, 600, 3_600, 21_600]

    private struct Totals {
        /// The ended operations of the last scrape; nil before the first one.
        var seen: Set<JobID>?
        var durations: [OperationKind: [OperationState: DurationHistogram]] = [:]
        var steps: [ClusterSpec.Goal: [OperationState: Int]] = [:]
    }

    /// The open moves from one shard to another.
    private struct Flow {
        var slotCount = 0
        var remainingCount = 0
        /// Of the migration that goes first; nil while all are paused.
        var rateLimit: UInt64?
    }

    private let totals = Mutex(Totals())

    func write(_ view: ClusterView, to page: inout MetricsText) {
        let totals = count(view.state)
        writeDurations(totals, to: &page)
        writeSteps(totals, to: &page)
        Self.writeMigrations(view, to: &page)
    }

    /// - Parameter now: Wall-clock milliseconds since 1970.
    static func writeAges(_ state: ClusterState, at now: Int64, to page: inout MetricsText) {
        let running = state.jobs.filter { !$0.status.isEnded }
        page.family(
            "ember_operation_oldest_age_seconds", .gauge,
            "Age of the oldest unfinished operation by kind; 0 if there is none.")
        for kind in OperationKind.allCases {
            let open = running.filter { $0.kindName == kind }
            let start = open.map(\.createdAt).min() ?? now
            page.sample(["kind": kind.rawValue], max(0, Double(now) - Double(start)) / 1e3)
        }
    }

    private func count(_ state: ClusterState) -> Totals {
        let ended = state.jobs.filter(\.status.isEnded)
        return totals.withLock { totals in
            for job in ended where totals.seen?.contains(job.id) == false {
                let time = UInt64(clamping: (job.endedAt ?? job.createdAt) &- job.createdAt)
                var outcomes = totals.durations[job.kindName] ?? [:]
                outcomes[job.status.name, default: DurationHistogram(Self.bounds)]
                    .add(milliseconds: time)
                totals.durations[job.kindName] = outcomes
                if case .step(let goal, _)? = job.purpose {
                    totals.steps[goal, default: [:]][job.status.name, default: 0] += 1
                }
            }
            totals.seen = Set(ended.map(\.id))
            return totals
        }
    }

    private func writeDurations(_ totals: Totals, to page: inout MetricsText) {
        page.family(
            "ember_operation_duration_seconds", .histogram,
            "Duration of operations that ended since the first scrape, by kind and outcome.")
        for kind in OperationKind.allCases {
            // Each series begins at 0. Otherwise `increase` would miss the first operation.
            for outcome in [OperationState.succeeded, .failed, .cancelled] {
                let durations = totals.durations[kind]?[outcome] ?? DurationHistogram(Self.bounds)
                durations.write(["kind": kind.rawValue, "outcome": outcome.rawValue], to: &page)
            }
        }
    }

    private func writeSteps(_ totals: Totals, to page: inout MetricsText) {
        page.family(
            "ember_autopilot_operations_total", .counter,
            "Autopilot operations that ended since the first scrape, by goal and outcome.")
        for goal in ClusterSpec.Goal.allCases {
            for outcome in [OperationState.succeeded, .failed, .cancelled] {
                let count = totals.steps[goal]?[outcome] ?? 0
                page.sample(["goal": goal.name, "outcome": outcome.rawValue], count)
            }
        }
    }

    // MARK: Migrations

    private static func writeMigrations(_ view: ClusterView, to page: inout MetricsText) {
        let flows = flows(in: view.state).filter { $0.key.contains(where: view.exports) }
            .sorted { $0.key.lexicographicallyPrecedes($1.key) }
        func family(_ name: String, _ help: String, _ value: (Flow) -> Double?) {
            page.family("ember_migration_\(name)", .gauge, help)
            for (shards, flow) in flows {
                guard let value = value(flow) else { continue }
                page.sample(
                    ["source_shard_id": "\(shards[0])", "target_shard_id": "\(shards[1])"], value)
            }
        }
        family("slots_remaining", "Slots that remain to be migrated.") {
            Double($0.remainingCount)
        }
        family("progress_ratio", "Fraction of the requested slots that have been migrated.") {
            1 - Double($0.remainingCount) / Double(max(1, $0.slotCount))
        }
        family("rate_limit_bytes_per_second", "Rate limit of the migration; 0 means unlimited.") {
            $0.rateLimit.map { Double($0) }
        }
        page.gauge(
            "ember_migration_slots_paused",
            "Slots whose commands are paused for a migration cutover.",
            view.state.pausedSlots.reduce(0) { $0 + $1.move.slots.count })
    }

    /// By source and target.
    private static func flows(in state: ClusterState) -> [[ShardID]: Flow] {
        var flows: [[ShardID]: Flow] = [:]
        for job in state.jobs where !job.status.isEnded {
            guard case .migration(let plan) = job.kind else { continue }
            for move in plan.moves {
                let shards = [move.source, move.target]
                flows[shards, default: Flow()].slotCount += move.slots.count
                flows[shards]?.remainingCount += state.remaining(of: move).count
            }
        }
        for (job, plan) in state.migrationQueue.reversed() {
            let limit = state.options(of: job, plan).rateLimit
            for move in plan.moves { flows[[move.source, move.target]]?.rateLimit = limit }
        }
        return flows
    }
}
