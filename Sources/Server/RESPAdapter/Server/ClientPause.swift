import EmberCluster
import Keyspace
import Synchronization

/// The state of `CLIENT PAUSE`. While it lasts, the store removes no expired keys by itself, so
/// that replicas can catch up with a primary that does not change.
///
/// Changes are made under the mutex, and I/O threads read without it.
final class ClientPause: Sendable {
    enum Scope: Int64 {
        case writes
        case all
    }

    /// The end in nanoseconds of the node's clock, with the scope in its lowest bit; 0 without a
    /// pause.
    private let word = Atomic<Int64>(0)
    private let changing = Mutex(())

    @inline(__always)
    func scope(at now: Instant) -> Scope? { current(at: now)?.scope }

    @inline(__always)
    func current(at now: Instant) -> (scope: Scope, end: Instant)? {
        let word = word.load(ordering: .acquiring)
        guard now.nanoseconds < word & ~1 else { return nil }
        return (word & 1 == 0 ? .writes : .all, Instant(nanoseconds: word & ~1))
    }

    /// As in Redis, a pause that is under way becomes neither shorter nor narrower.
    func begin(_ scope: Scope, for time: Duration, at now: Instant, in keyspace: NodeKeyspace) {
        changing.withLock { _ in
            let known = current(at: now) ?? (scope: scope, end: now)
            let end = max(known.end, now.advanced(by: time))
            keyspace.setExpiryPaused(true)
            word.store(
                end.nanoseconds & ~1 | max(scope.rawValue, known.scope.rawValue),
                ordering: .releasing)
        }
    }

    /// Lets expiry go on if the pause is over at this time. `distantFuture` ends any pause.
    func endIfOver(at now: Instant, in keyspace: NodeKeyspace) {
        guard word.load(ordering: .relaxed) != 0 else { return }
        changing.withLock { _ in
            guard current(at: now) == nil else { return }
            word.store(0, ordering: .releasing)
            keyspace.setExpiryPaused(false)
        }
    }
}
