import ClusterEngine
import ClusterService
import Synchronization

/// A text that depends only on the view. It is rendered once per published view, a few times a
/// second, and not for every request from probes and exporters.
final class PreparedText: Sendable {
    private let render: @Sendable (ClusterView, PublishedState) -> [UInt8]
    /// The text, and the generation of its view.
    private let latest = Mutex<(generation: UInt64, text: [UInt8])>((0, []))

    init(_ render: @escaping @Sendable (ClusterView, PublishedState) -> [UInt8]) {
        self.render = render
    }

    /// The text for the latest view.
    func text(_ published: PublishedState) -> [UInt8] {
        let generation = published.viewGeneration
        let known = latest.withLock { $0.generation == generation ? $0.text : nil }
        if let known { return known }
        let text = render(published.view.lastKnown, published)
        latest.withLock { $0 = (generation, text) }
        return text
    }
}
