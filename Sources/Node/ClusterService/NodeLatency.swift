// How long requests wait at each node, and why (see "Health is what clients experience" in
// RESPAdapter/DESIGN.md). The RESP server publishes a measurement every second, so an answer needs
// neither an I/O thread nor a lock of the store.

package import ClusterEngine
package import EmberCluster

/// The latency of one node during the last ``window``.
///
/// A *share* is a fraction of the elapsed time. It can exceed 1 if several threads contribute to
/// it.
package struct NodeLatency: Equatable, Sendable {
    /// A thread that serves clients or replicas.
    package struct Thread: Equatable, Sendable {
        package let name: String
        /// The fraction of the time in which the thread ran on a CPU.
        package let busy: Double

        package init(_ name: String, busy: Double) {
            self.name = name
            self.busy = busy
        }
    }

    /// The executions of one command. Those inside a script also count for the script's command.
    package struct Command: Equatable, Sendable {
        package let name: String
        package let callsPerSecond: Double
        package let timeShare: Double

        package init(_ name: String, callsPerSecond: Double, timeShare: Double) {
            self.name = name
            self.callsPerSecond = callsPerSecond
            self.timeShare = timeShare
        }
    }

    /// A 99th percentile that is too high, with its explanation.
    package struct Slowness: Equatable, Sendable {
        package let p99: Duration
        /// The causes of the latency, at most ``NodeLatency/causeLimit``.
        package let causes: [LatencyCause]

        package init(p99: Duration, causes: [LatencyCause]) {
            self.p99 = p99
            self.causes = causes
        }
    }

    package static let window = Duration.seconds(10)
    /// The maximum number of commands that a node reports.
    package static let commandLimit = 10
    /// An upper bound on the number of causes that a node reports.
    package static let causeLimit = 32

    /// The median latency. Like the other percentiles, it is zero while the node has no requests.
    package var median = Duration.zero
    package var p99 = Duration.zero
    package var longest = Duration.zero
    /// Whether ``p99``, or the time that pipelined requests wait to be executed, has kept exceeding
    /// ``ClusterSettings/slowLatency``.
    package var isSlow = false
    package var threads: [Thread] = []
    /// The commands that take the most execution time, in descending order.
    package var commands: [Command] = []
    /// The explanation of a high latency; nil while requests hardly wait. As long as a node counts
    /// as slow, it keeps the last explanation.
    package var slowness: Slowness?

    package init() {}
}

extension ClusterService {
    /// The latency of the members. It omits those that are down or take more than a second to
    /// answer.
    package func latency(of nodes: [NodeID], in view: ClusterView) async -> [NodeID: NodeLatency] {
        await survey(.latency, of: nodes, in: view).compactMapValues {
            if case .latency(let latency) = $0 { latency } else { nil }
        }
    }
}
