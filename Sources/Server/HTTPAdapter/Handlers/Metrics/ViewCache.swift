import ClusterEngine
import ClusterService
import Synchronization

/// Values that follow from the content of a view and from the wall clock. They must not show the
/// times and counters that ``ClusterView/hasSameContent(as:)`` leaves out.
final class ViewCache<Key: Hashable & Sendable, Value: Sendable>: Sendable {
    private struct State {
        let view: ClusterView
        let validity: Range<Int64>
        var values: [Key: Value] = [:]

        func isValid(for other: ClusterView, at now: Int64) -> Bool {
            validity.contains(now) && view.hasSameContent(as: other)
        }
    }

    private let state = Mutex<State?>(nil)

    /// - Parameter now: Milliseconds since 1970.
    func value<Failure>(
        for key: Key, in view: ClusterView, at now: Int64, make: () throws(Failure) -> Value
    ) throws(Failure) -> Value {
        let known = state.withLock { $0 }
        let isValid = known?.isValid(for: view, at: now) == true
        if isValid, let value = known?.values[key] { return value }
        // Two threads may both get here, which does no harm.
        let value = try make()
        var next =
            (isValid ? known : nil)
            ?? State(view: view, validity: view.validity(from: now, renderedAt: now))
        next.values[key] = value
        state.withLock { [next] in $0 = next }
        return value
    }
}
