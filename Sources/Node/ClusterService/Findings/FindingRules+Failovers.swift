// Findings about automatic failover: it is suspended for a shard, disabled, or paused.

import EmberCluster

extension FindingRules {
    func failoverBlocked(_ shard: Shard) -> Finding? {
        guard let block = state.failoverBlock(of: shard.id, at: wallTime),
            let last = state.failovers[block.failover]?.operationID
        else { return nil }
        return Finding(
            .failoverBlocked, of: "shard:\(shard.id)",
            """
            automatic failover is suspended for shard \(shard.id.short), because it has had too \
            many failovers
            """,
            remedy: """
                find the cause of the repeated failovers, then acknowledge the latest failover \
                to enable automatic failover again
                """,
            .only(.acknowledgeFailover(last)))
    }

    var failoverDisabled: [Finding] {
        guard !state.settings.failsOver else { return [] }
        return [
            Finding(
                .failoverDisabled, of: cluster, "automatic failover is disabled",
                remedy: "set the cluster setting automatic_failover to true",
                .only(.enableFailover))
        ]
    }

    var failoverPaused: [Finding] {
        guard let pause = state.pause(of: .failover, at: wallTime) else { return [] }
        return [
            Finding(
                .failoverPaused, of: cluster, since: pause.createdAt,
                "failovers are paused by \(pause.createdBy): \(pause.reason)",
                remedy: "resume failovers when you no longer need the pause",
                .only(.resumeFailover))
        ]
    }
}
