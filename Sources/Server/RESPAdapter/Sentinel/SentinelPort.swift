import ClusterEngine
import ClusterService
import DataPath

/// One listener for clients of Sentinel. Its connections are those of any other port, with fewer
/// commands (``SentinelCommands``).
final class SentinelPort: Sendable {
    /// It is apart from the broker of the keys' clients, so that nobody can publish a primary.
    let broker: Broker
    private let name: String
    private let isTLS: Bool

    init(of server: ServerContext, isTLS: Bool) {
        broker = Broker(nil, limits: server.pushLimits, logger: server.logger)
        name = server.settings.sentinelName
        self.isTLS = isTLS
    }

    func view(of view: ClusterView) -> SentinelView { SentinelView(view, name: name, isTLS: isTLS) }

    /// Publishes `+switch-master` until the task is cancelled. The control thread wakes the task
    /// with each new view, which queries have by then.
    func follow(_ published: PublishedState) -> Task<Void, Never> {
        var first = PrimarySwitches()
        _ = first.follow(view(of: published.view))
        return Task { [first] in
            var switches = first
            var generation: UInt64
            repeat {
                generation = published.content.generation
                if let text = switches.follow(view(of: published.view)) { publishSwitch(text) }
            } while await published.content.wait(after: generation)
        }
    }

    private func publishSwitch(_ text: String) {
        var budget = PatternBudget(steps: PatternBudget.usualSteps)
        Array("+switch-master".utf8).withUnsafeBytes { channel in
            Array(text.utf8).withUnsafeBytes {
                _ = broker.deliver(Message($0, on: channel, isSharded: false), within: &budget)
            }
        }
    }
}
