import EmberCluster
import ShardReplication

extension DataDriver {
    /// Identifies the replication stream that this node writes as a primary, like a replication ID
    /// in Redis; nil unless it is a primary.
    var ledHistory: History? {
        guard case .primary? = replicator.assignment?.role else { return nil }
        return store.histories?.current
    }

    func carryOut(_ task: ArchiveTask, at now: Instant) {
        switch task {
        case .history(let reply): reply(ledHistory)

        case .status(let history, let reply): reply(streamStatus(comparedWith: history))
        case .pauseWrites(let token, let duration, let reply):
            reply(pauseWrites(token, until: now.advanced(by: duration), at: now))
        case .markPoint(let token, let reply): reply(markPoint(token, at: now))

        case .secure(let history, let reply): secure(history, at: now, reply: reply)
        case .write(let keys, let rules, let history, let reply):
            write(.init(keys: keys, rules: rules, history: history, reply: reply))
        }
    }
}
