// Findings about failovers and restarts that have lost acknowledged writes, or may have (see
// "A loss of writes is never a plain zero" in EmberCluster/DESIGN.md).

package import EmberCluster

/// A failover or a restart that may have lost writes of a shard.
private enum LossEvent {
    case failover(FailoverRecord)
    case restart(UncleanRestart)

    var shard: ShardID {
        switch self {
        case .failover(let record): record.shard
        case .restart(let restart): restart.id
        }
    }

    /// The revision at which the next primary took over.
    var revision: Revision {
        switch self {
        case .failover(let record): record.id
        case .restart(let restart): restart.primarySince
        }
    }

    var time: Int64 {
        switch self {
        case .failover(let record): record.account.beganAt
        case .restart(let restart): restart.time
        }
    }

    var knownLostBytes: UInt64 {
        if case .failover(let record) = self { record.knownLostBytes } else { 0 }
    }

    var subject: String {
        switch self {
        case .failover(let record): "operation:\(record.operationID)"
        case .restart(let restart): "restart:\(restart.primarySince)"
        }
    }
}

extension ClusterState {
    /// The shards that have the finding `write_loss` at this wall-clock time.
    package func shardsWithWriteLoss(at wallTime: Int64) -> [ShardID] {
        recentLosses(at: wallTime).filter { !archive.dismissed.contains($0.last.subject) }
            .map(\.last.shard)
    }

    /// The latest loss of each shard within a day, with all its losses in that time. So a shard
    /// that keeps failing makes one finding.
    fileprivate func recentLosses(at wallTime: Int64) -> [(last: LossEvent, all: [LossEvent])] {
        let events =
            failovers.filter(isReported).map(LossEvent.failover)
            + uncleanRestarts.map(LossEvent.restart)
        let recent = events.filter { $0.time > wallTime - FindingRules.lossMemory }
        return Dictionary(grouping: recent, by: \.shard).values
            .compactMap { events in
                events.max { $0.revision < $1.revision }.map { (last: $0, all: events) }
            }
            .sorted { $0.last.revision < $1.last.revision }
    }

    private func isReported(_ record: FailoverRecord) -> Bool {
        switch record.writeLoss {
        case .none: false
        case .certain: true
        // A shard without slots had no writes, and `shard_restarted_empty` covers an empty primary.
        case .possible:
            record.fork != nil && emptyRestarts[record.id] == nil
                && slots.runs.contains { $0.shard == record.shard }
        }
    }
}

extension FindingRules {
    var writeLosses: [Finding] {
        state.recentLosses(at: wallTime).map { event, all in
            Finding(
                .writeLoss, of: event.subject, since: event.time,
                evidence(of: event) + total(of: all),
                remedy: remedy(for: event),
                recovery: details(of: event))
        }
    }

    private func evidence(of event: LossEvent) -> String {
        let shard = "shard \(event.shard.short)"
        guard case .failover(let record) = event else {
            return """
                \(shard) may have lost acknowledged writes, because its primary has restarted from \
                files that were not flushed or were damaged, for example after a power failure
                """
        }
        guard record.writeLoss == .certain else {
            return record.primary == record.formerPrimary
                ? """
                \(shard) may have lost acknowledged writes, because no member is known to have \
                kept all of them across its restart, for example after a power failure
                """
                : """
                a failover of \(shard) may have lost acknowledged writes, because the new primary \
                is not known to have the last writes of \(name(record.formerPrimary))
                """
        }
        let bound = record.account.lostBytes == nil ? "at least " : ""
        return "a failover of \(shard) has lost \(bound)\(record.knownLostBytes) bytes of writes"
    }

    /// A later loss that is only possible must not hide an earlier one that is certain.
    private func total(of events: [LossEvent]) -> String {
        guard events.count > 1 else { return "" }
        let byteCount = events.reduce(UInt64(0)) { $0 &+ $1.knownLostBytes }
        return "; the shard has had \(events.count) such events within a day"
            + (byteCount > 0 ? ", which have lost at least \(byteCount) bytes" : "")
    }

    private func remedy(for event: LossEvent) -> String {
        var steps = ["check the application's writes from just before that time, and repeat them"]
        if case .failover(let record) = event, record.primary != record.formerPrimary {
            steps.append("the former primary sets aside those that it still has when it returns")
        }
        if state.settings.durability == .async {
            steps.append("to prevent such losses, set durability to sync")
        } else {
            steps.append("check that no node of the shard has --persistence everysec or none")
        }
        return (steps + ["to accept the loss, dismiss this finding"]).joined(separator: "; ")
    }

    private func details(of event: LossEvent) -> Remedy {
        switch event {
        case .failover(let record): .showOperation(record.operationID)
        case .restart: .showTopology
        }
    }
}
