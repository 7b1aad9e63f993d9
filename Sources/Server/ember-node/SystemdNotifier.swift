// Reports the state of a node to systemd.
//
// A node has started when it listens and has its keys. It need not be ready in the sense of
// `/readyz`: that takes other nodes, whose start may wait for this one.

import ClusterEngine
import ClusterService
import EmberCluster
import HostSystem

/// Decides which messages systemd gets, and repeats those that it did not take.
struct SystemdNotifier {
    private let send: @Sendable ([NotifySocket.Assignment]) -> Bool
    private var hasStarted = false
    private var lastStatus: String?

    /// - Parameter send: Returns whether the message was delivered.
    init(send: @escaping @Sendable ([NotifySocket.Assignment]) -> Bool) { self.send = send }

    /// Reports until the task is cancelled, and then that the node stops.
    static func run(_ socket: NotifySocket, for service: ClusterService) async {
        var notifier = SystemdNotifier { socket.send($0) }
        while !Task.isCancelled {
            notifier.report(isLoading: service.published.isLoading, status: status(of: service))
            try? await Ticker.shared.sleep(
                upTo: notifier.hasStarted ? .seconds(1) : .milliseconds(50))
        }
        socket.send([.stopping, .status("stopping")])
    }

    /// Many gigabytes of keys take longer to load than any fixed timeout allows.
    mutating func report(isLoading: Bool, status: String) {
        var message: [NotifySocket.Assignment] = status == lastStatus ? [] : [.status(status)]
        if !hasStarted { message.append(isLoading ? .extendTimeout(seconds: 30) : .ready) }
        guard !message.isEmpty, send(message) else { return }
        lastStatus = status
        if !isLoading { hasStarted = true }
    }

    /// Why the node is not ready. Otherwise its role, and the first warning.
    private static func status(of service: ClusterService) -> String {
        if service.published.isLoading { return "loading data from disk" }
        let failing = service.readiness.filter { !$0.ok }
        if let check = failing.first(where: { !$0.advisory }) {
            return "not ready: \(check.message)"
        }
        let view = service.view
        let shard = view.selfNode.flatMap { view.state.shards[$0.shard] }
        var role =
            shard?.primary == view.selfID
            ? "primary of \(view.state.slotCount(servedBy: view.selfID)) slots" : "replica"
        if view.state.isSpare(view.selfID) { role = "spare" }
        return role + (failing.first.map { "; \($0.message)" } ?? "")
    }
}
