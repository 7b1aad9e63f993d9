import EmberCluster
import ShardReplication

extension DataDriver {
    /// The history that this node writes; nil unless it is a primary.
    var ledHistory: History? {
        guard case .primary? = replicator.assignment?.role else { return nil }
        return store.histories?.current
    }

    func carryOut(_ task: ArchiveTask, at now: Instant) {
        switch task {
        case .history(let reply): reply(ledHistory)

        case .status, .pauseWrites, .markPoint: task.dismiss()

        case .secure, .write: task.dismiss()
        }
    }
}
