// Lets alerts find shards without a primary or a successor, and shows what failovers cost.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import Synchronization

/// The metrics of shards, their replicas and their failovers.
///
/// The log keeps the latest failovers only, so this counts them from scrape to scrape. Each node
/// counts the same ones; rules take the maximum over nodes.
final class FailoverMetrics: Sendable {
    /// Seconds. A lease that runs out takes less than two, and a handover milliseconds.
    private static let bounds = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2, 5, 10, 30]

    private struct Totals {
        /// Index of the last one that was counted; nil before the first scrape.
        var seen: Revision?
        var decided: [FailoverAccount.Cause: Int] = [:]
        var skipped: [SkippedFailover.Reason: Int] = [:]
        var lostBytes: UInt64 = 0
        var estimatedLostBytes: UInt64 = 0
        var detecting = DurationHistogram(bounds)
        var fencing = DurationHistogram(bounds)
        var collecting = DurationHistogram(bounds)
        var whole = DurationHistogram(bounds)

        mutating func add(_ record: FailoverRecord, _ estimate: FailoverEstimate?) {
            let account = record.account
            decided[record.cause, default: 0] += 1
            lostBytes &+= record.knownLostBytes
            estimatedLostBytes &+= record.estimatedLostBytes(by: estimate) ?? record.knownLostBytes
            if let estimate { detecting.add(milliseconds: estimate.silenceMilliseconds) }
            fencing.add(milliseconds: account.fencingMilliseconds)
            collecting.add(milliseconds: account.collectingMilliseconds)
            whole.add(milliseconds: account.fencingMilliseconds + account.collectingMilliseconds)
        }
    }

    private let totals = Mutex(Totals())

    func write(_ view: ClusterView, at now: Int64, to page: inout MetricsText) {
        writeTotals(count(view.state), to: &page)
        Self.writeShards(view, to: &page)
        Self.writeLosses(view, at: now, to: &page)
        Self.writeReplicas(view, to: &page)
        Self.writeAutomation(view, at: now, to: &page)
    }

    private func count(_ state: ClusterState) -> Totals {
        totals.withLock { totals in
            let last = max(state.failovers.last?.id ?? 0, state.skippedFailovers.last?.id ?? 0)
            let seen = totals.seen ?? last
            for record in state.failovers where record.id > seen {
                totals.add(record, state.failoverEstimates[record.id])
            }
            for skipped in state.skippedFailovers where skipped.id > seen {
                totals.skipped[skipped.reason, default: 0] += 1
            }
            // Another cluster has a log of its own.
            totals.seen = last
            return totals
        }
    }

    private func writeTotals(_ totals: Totals, to page: inout MetricsText) {
        page.family(
            "ember_failovers_total", .counter, "Completed failovers by cause.")
        for cause in FailoverAccount.Cause.allCases {
            page.sample(["cause": cause.name], totals.decided[cause] ?? 0)
        }
        page.family(
            "ember_failovers_skipped_total", .counter,
            "Times a shard stayed without a primary for several seconds, by reason.")
        for reason in SkippedFailover.Reason.allCases {
            page.sample(["reason": reason.name], totals.skipped[reason] ?? 0)
        }
        page.counter(
            "ember_failover_lost_bytes_total",
            "Bytes of the replication stream known to be lost in failovers. The actual loss may "
                + "be higher.",
            totals.lostBytes)
        page.counter(
            "ember_failover_estimated_lost_bytes_total",
            "Bytes of the replication stream lost in failovers, estimated from the last write "
                + "rate.",
            totals.estimatedLostBytes)
        page.family(
            "ember_failover_phase_duration_seconds", .histogram,
            "Duration of each failover phase: detecting the failure, fencing the old primary "
                + "and choosing the new one.")
        totals.detecting.write(["phase": "detect"], to: &page)
        totals.fencing.write(["phase": "fence"], to: &page)
        totals.collecting.write(["phase": "collect"], to: &page)
        page.family(
            "ember_failover_duration_seconds", .histogram,
            "Time from the start of a failover until the new primary was chosen.")
        totals.whole.write([:], to: &page)
    }

    private static func writeShards(_ view: ClusterView, to page: inout MetricsText) {
        let shards = view.exportedShards
        page.family(
            "ember_shard_has_primary", .gauge,
            "Whether the shard's primary is up according to gossip.")
        for shard in shards {
            page.sample(["shard_id": "\(shard.id)"], view.service(of: shard).isPresent)
        }
        page.family(
            "ember_shard_writes_refused", .gauge,
            "Whether the shard refuses writes because no replica is in sync, or its disk or "
                + "memory is full.")
        let state = view.state
        for shard in shards {
            let isRefusing = state.slots.hasSlots(shard.id) && state.writeRefusal(of: shard) != nil
            page.sample(["shard_id": "\(shard.id)"], isRefusing)
        }
        page.family("ember_shard_slots", .gauge, "Slots assigned to the shard.")
        for shard in shards {
            page.sample(["shard_id": "\(shard.id)"], state.slots.count(of: shard.id))
        }
        page.family(
            "ember_shard_epoch", .gauge,
            "Shard epoch, which increases when the primary or the members change.")
        for shard in shards {
            page.sample(["shard_id": "\(shard.id)"], shard.epoch.rawValue)
        }
        page.family(
            "ember_failover_last_timestamp_seconds", .gauge,
            "Start time of the shard's last recorded failover.")
        let starts = Dictionary(state.failovers.map { ($0.shard, $0.account.beganAt) }) { $1 }
        for shard in shards {
            guard let start = starts[shard.id] else { continue }
            page.sample(["shard_id": "\(shard.id)"], Double(start) / 1e3)
        }
    }

    /// A gauge, because the counters miss a loss that is older than this process.
    private static func writeLosses(_ view: ClusterView, at now: Int64, to page: inout MetricsText)
    {
        let affected = Set(view.state.shardsWithWriteLoss(at: now))
        page.family(
            "ember_shard_write_loss", .gauge,
            "Whether the shard has lost acknowledged writes, or may have. It is 1 for a day, or "
                + "until the finding write_loss is dismissed.")
        for shard in view.exportedShards {
            page.sample(["shard_id": "\(shard.id)"], affected.contains(shard.id))
        }
    }

    private static func writeReplicas(_ view: ClusterView, to page: inout MetricsText) {
        let shards = view.exportedShards
        page.family("ember_shard_replicas", .gauge, "Replicas of the shard by state.")
        for shard in shards {
            let states = shard.replicas.map { replica in
                if !view.health(of: replica).isPresent { return "down" }
                return view.isInSync(replica, in: shard) ? "in_sync" : "behind"
            }
            for state in ["in_sync", "behind", "down"] {
                page.sample(
                    ["shard_id": "\(shard.id)", "state": state], states.count { $0 == state })
            }
        }
        page.family(
            "ember_replication_promotable", .gauge,
            "Whether the replica has all of its primary's data and can be promoted.")
        for shard in shards {
            for replica in shard.replicas {
                page.sample(
                    ["shard_id": "\(shard.id)", "node_id": "\(replica)"],
                    view.isInSync(replica, in: shard)
                        && view.state.nodes[replica]?.promotion != .mustNot)
            }
        }
    }

    private static func writeAutomation(
        _ view: ClusterView, at now: Int64, to page: inout MetricsText
    ) {
        let state = view.state
        page.family(
            "ember_failover_blocked", .gauge,
            "Whether automatic failover is blocked because the shard failed over too often.")
        let blocked = Set(state.failovers.map(\.shard)).filter {
            state.failoverBlock(of: $0, at: now) != nil
        }
        for shard in view.exportedShards {
            page.sample(["shard_id": "\(shard.id)"], blocked.contains(shard.id))
        }
        page.family("ember_cluster_paused", .gauge, "Whether operators have paused an automation.")
        for scope in AutomationPause.Scope.allCases {
            page.sample(["scope": scope.name], state.pause(of: scope, at: now) != nil)
        }
        page.family(
            "ember_cluster_pause_expires_timestamp_seconds", .gauge,
            "Time when the pause expires.")
        for pause in state.automation.pauses where pause.expiresAt > now {
            page.sample(["scope": pause.id.name], Double(pause.expiresAt) / 1e3)
        }
    }
}
