import Logging
import Synchronization

/// Tells the operator about orphaned keys that the disk does not take. A stop loses those whose
/// slots have come back to the shard. The append-only log has the others.
final class UnsavedOrphans: Sendable {
    private let areWaiting = Atomic<Bool>(false)
    private let log: Logger

    init(log: Logger) { self.log = log }

    var hasLastAttemptFailed: Bool { areWaiting.load(ordering: .relaxed) }

    /// There is an attempt every second, so only the first of several failures in a row is logged.
    func recordAttempt(hasFailed: Bool) {
        let hadFailed = areWaiting.exchange(hasFailed, ordering: .relaxed)
        guard hasFailed, !hadFailed else { return }
        log.error(
            """
            cannot save the keys of slots that this shard no longer owns, because the disk is full \
            or failing; free some space before you give these slots back or stop this node
            """)
    }

    /// Call this after the last attempt.
    func recordStop() {
        guard hasLastAttemptFailed else { return }
        log.error(
            """
            the node is stopping, and the keys of slots that its shard no longer owns could not be \
            saved to files; the keys remain in the append-only log, except that those of slots \
            which the shard has been given back are lost
            """)
    }
}
