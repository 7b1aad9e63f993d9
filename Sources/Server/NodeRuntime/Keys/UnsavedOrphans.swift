import Logging
import Synchronization

/// Tells the operator about orphaned keys that the disk does not take. A stop would lose them.
final class UnsavedOrphans: Sendable {
    private let areWaiting = Atomic<Bool>(false)
    private let log: Logger

    init(log: Logger) { self.log = log }

    /// There is an attempt every second, so only the first of several failures in a row is logged.
    func recordAttempt(hasFailed: Bool) {
        let hadFailed = areWaiting.exchange(hasFailed, ordering: .relaxed)
        guard hasFailed, !hadFailed else { return }
        log.error(
            """
            cannot save the keys of slots that this shard no longer owns, because the disk is full \
            or failing; free some space before you stop this node, or these keys will be lost
            """)
    }

    /// Call this after the last attempt.
    func recordStop() {
        guard areWaiting.load(ordering: .relaxed) else { return }
        log.error(
            """
            the node is stopping, and the keys of slots that its shard no longer owns could not be \
            saved to files; this node's copy of these keys is lost
            """)
    }
}
