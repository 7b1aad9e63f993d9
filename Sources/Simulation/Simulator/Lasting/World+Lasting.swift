// A run whose faults are never healed, and its comparison with a run without the autopilot.

import ClusterEngine
import ClusterService
import EmberCluster

extension World {
    /// In nanoseconds, as are the next two.
    private static let censusInterval: Int64 = 250_000_000
    /// The end of a run is longer than the period of a flapping node.
    private static let endLength: Int64 = 16_000_000_000
    /// The autopilot's handovers and copies may cost a shard so much service.
    private static let outageAllowance: Int64 = 5_000_000_000

    func runLastingFaults() {
        defer { finish() }
        let isHealthy = run(for: 10_000_000_000) { FaultCensus(of: self)?.verdict == .healthy }
        guard isHealthy, let state = reference?.state else {
            return fail(
                .setupTimedOut,
                "not healthy within 10 s: \(FaultCensus(of: self)?.description ?? "")")
        }
        enter("lasting faults")
        for shard in state.shards where state.holdsKeys(shard.id) {
            autopilotRun.service.add(shard.id, slots: state.slots.slots(of: shard.id), at: time)
        }
        startDataClients()
        for node in nodes { WriteProbe(of: node.index, streams).send(in: self) }
        let endBegin = time + max(plan.faultDuration, plan.schedule.end) - Self.endLength
        var nextCensus = time
        runSchedule {
            guard time >= nextCensus, let census = FaultCensus(of: self) else { return }
            nextCensus = time + Self.censusInterval
            trace(census)
            if time >= endBegin { countRedundancy(in: census) }
            switch plan.lasting {
            case .judged, .cutLinks, .evictions, .lostZone:
                checker(LastingFaultChecker.self)?.judge(census)
            case .stalls: checker(StallChecker.self)?.judge(census)
            case .lostMachine: checker(FloorChecker.self)?.judge(census)
            case .compared, .baseline, nil: break
            }
        }
    }

    private func trace(_ census: FaultCensus) {
        let summary = census.description
        guard exchange(&autopilotRun.service.summary, with: summary) != summary else { return }
        log.sink?("\(seconds(time)) census: \(summary) | \(census.shownPlan)")
    }

    /// Copies beyond the spec do not count. Nor do those on a disk that hangs: "A primary whose
    /// fsync hangs cannot record its new role, so it does not count as a replica after a handover"
    /// (`autopilot.md`). A slow replica that follows its primary does count, although it "stays out
    /// until it has recovered" (`durability.md`).
    private func countRedundancy(in census: FaultCensus) {
        var record = autopilotRun.service
        record.voterCount = max(record.voterCount, census.voterCount)
        let wanted = 1 + plan.replicaCount / plan.nodeCount
        for (index, entry) in record.shards.enumerated() {
            guard let shard = census.state.shards[entry.id] else { continue }
            let slow = shard.replicas.filter {
                census.state.isLeftOutOfSync($0) && census.sickness(of: $0) != nil
            }
            let copies = Set(census.copies(of: shard) + slow)
            let count = copies.count { census.sickness(of: $0) != .fsyncOverdue }
            record.shards[index].copyCount = max(entry.copyCount, min(count, wanted))
        }
        autopilotRun.service = record
    }

    /// Both runs are over. With the autopilot, the cluster has no fewer voters
    /// (`autopilotLosesVoters`) and no fewer copies (`autopilotLosesCopies`), and no slot was
    /// unserved for more than 5 s longer (`autopilotProlongsOutage`).
    func expectNoRisk(comparedWith baseline: World) {
        if let found = baseline.violation {
            return fail(
                found.rule, "without the autopilot, at \(seconds(found.time)): \(found.message)")
        }
        let own = autopilotRun.service
        let other = baseline.autopilotRun.service
        func report(_ rule: Rule, _ subject: String, _ with: String, _ without: String) {
            fail(
                rule,
                "\(subject): \(with) with the autopilot, \(without) without it. "
                    + "With: \(own.summary). Without: \(other.summary)")
        }
        if own.voterCount < other.voterCount {
            report(.autopilotLosesVoters, "voters", "\(own.voterCount)", "\(other.voterCount)")
        }
        for (with, without) in zip(own.shards, other.shards) {
            precondition(with.slots == without.slots, "the two runs began with different shards")
            let name = "shard \(with.id.short)"
            if with.copyCount < without.copyCount {
                report(
                    .autopilotLosesCopies, "copies of \(name)", "\(with.copyCount)",
                    "\(without.copyCount)")
            }
            let limit = without.unservedTime(until: baseline.time) + Self.outageAllowance
            if with.unservedTime(until: time) > limit {
                report(
                    .autopilotProlongsOutage, "\(name) unserved", describeOutages(with),
                    baseline.describeOutages(without))
            }
        }
    }

    private func describeOutages(_ shard: ServiceRecord.ShardRecord) -> String {
        let outages = shard.outages(until: time)
        let longest = outages.max { $0.count < $1.count }
            .map { ", the longest from \(seconds($0.lowerBound)) to \(seconds($0.upperBound))" }
        let total = seconds(shard.unservedTime(until: time))
        return "\(total) s (\(outages.count) outages\(longest ?? ""))"
    }
}
