import ClusterEngine
import ClusterService
import Synchronization

/// A value that depends only on the view. It is derived once per published view, a few times a
/// second, because even a copy of the view costs more than a request does.
final class ViewCache<Value: Sendable>: Sendable {
    private let derive: @Sendable (ClusterView, PublishedState) -> Value
    private let latest = Mutex<(generation: UInt64, value: Value?)>((0, nil))

    init(_ derive: @escaping @Sendable (ClusterView, PublishedState) -> Value) {
        self.derive = derive
    }

    /// The value for the latest view.
    func value(_ published: PublishedState) -> Value {
        let generation = published.viewGeneration
        let known = latest.withLock { $0.generation == generation ? $0.value : nil }
        if let known { return known }
        let value = derive(published.view, published)
        latest.withLock { $0 = (generation, value) }
        return value
    }
}
