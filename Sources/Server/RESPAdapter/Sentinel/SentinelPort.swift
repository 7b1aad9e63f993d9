import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Logging
import NIOCore

/// One listener for clients of Sentinel. Its connections are those of any other port, with fewer
/// commands (``SentinelCommands``).
///
/// While the node cannot name the primary, the port closes all connections without a reply (see
/// "Clients of Sentinel are never stranded" in RESPAdapter/DESIGN.md). Some clients give up at a
/// null, and others at an error, but after a failed connection they ask the next address.
final class SentinelPort: Sendable {
    /// How often connections are closed while the port refuses clients.
    private static let refusalInterval = Duration.milliseconds(100)

    /// It is apart from the broker of the keys' clients, so that nobody can publish a primary.
    let broker: Broker
    private let name: String
    private let isTLS: Bool

    init(of server: ServerContext, isTLS: Bool) {
        broker = Broker(nil, limits: server.pushLimits, logger: server.logger)
        name = server.settings.sentinelName
        self.isTLS = isTLS
    }

    func view(of view: ClusterView) -> SentinelView {
        SentinelView(view, name: name, isTLS: isTLS)
    }

    func refusesClients(of server: ServerContext) -> Bool {
        view(of: server.published.view).refusal != nil
    }

    /// Publishes events and closes connections until the task is cancelled. The control thread
    /// wakes the task with each new view, which queries have by then.
    func follow(_ server: ServerContext) -> Task<Void, Never> {
        let published = server.published
        var first = SentinelEvents()
        _ = first.follow(view(of: published.view))
        return Task { [first] in
            var events = first
            var refusal: SentinelView.Absence?
            while !Task.isCancelled {
                let generation = published.content.generation
                let current = view(of: published.view)
                for event in events.follow(current) { publish(event) }
                if exchange(&refusal, with: current.refusal) != current.refusal {
                    log(refusal, to: server.logger)
                }
                if refusal != nil {
                    // This repeats, because a connection may be accepted while the view changes.
                    closeConnections(of: server)
                    try? await Task.sleep(for: Self.refusalInterval)
                } else {
                    guard await published.content.wait(after: generation) else { return }
                }
            }
        }
    }

    private func closeConnections(of server: ServerContext) {
        for client in server.registry.clients where client.sentinel === self {
            client.channel.close(promise: nil)
        }
    }

    private func log(_ refusal: SentinelView.Absence?, to logger: Logger) {
        guard let refusal else { return logger.info("the Sentinel port accepts clients") }
        logger.notice(
            "closing Sentinel connections so that clients switch to another node",
            metadata: ["reason": "\(refusal.reason)"])
    }

    private func publish(_ event: SentinelEvents.Event) {
        var budget = PatternBudget(steps: PatternBudget.usualSteps)
        Array(event.channel.utf8).withUnsafeBytes { channel in
            Array(event.text.utf8).withUnsafeBytes {
                _ = broker.deliver(Message($0, on: channel, isSharded: false), within: &budget)
            }
        }
    }
}
