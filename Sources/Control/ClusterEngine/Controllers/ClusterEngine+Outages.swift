// The leader records in the log which primaries are alive and do not do their work. Others
// cannot see that: gossip only knows whether a process answers.

import EmberCluster

extension ClusterEngine {
    mutating func reportOutages(at now: Instant) -> Bool {
        let state = state
        controllers.outages.forget { state.shards[$0] == nil }
        var outages: [Outage] = []
        for shard in state.shards {
            let known = state.outage(of: shard)
            let kind = controllers.outages.kind(
                of: shard, observed: observedOutage(of: shard, at: now), known: known?.kind,
                at: now)
            guard let kind else { continue }
            let outage = Outage(
                of: shard.id, primarySince: shard.primarySince, kind,
                noticedAt: clock.wallTime(at: now))
            outages.append(known.flatMap { $0.kind == kind ? $0 : nil } ?? outage)
        }
        guard !outages.elementsEqual(state.outages) else { return false }
        proposeInternally(.automate(.report(outages)), at: now)
        return true
    }

    /// What keeps this primary from serving normally, such as a stuck thread or a full disk; nil if
    /// nothing does. The leader learns it from the lease request.
    var ownOutage: Outage.Kind? {
        if dataPath.stuck != nil || disk.holdsClients { return .unserved }
        if disk.isFullForKeys { return .diskFull }
        return dataPath.isMemoryFull ? .memoryFull : nil
    }

    func observedOutage(of shard: Shard, at now: Instant) -> Outage.Kind? {
        if let report = granter.report(of: shard.id), report.isGranted,
            report.key.primarySince == shard.primarySince, granter.latestEnd(of: shard.id) > now
        {
            return report.outage
        }
        // A dead primary needs no outage record, because every node learns of its death from
        // gossip.
        let isAlive = process(of: shard.primary) != nil
        return isAlive && !state.slots.slots(of: shard.id).isEmpty ? .unserved : nil
    }
}
