// How long requests wait at each node, and why (see "Health is what clients experience" in
// RESPAdapter/DESIGN.md). The RESP server publishes a measurement every second, so an answer needs
// neither an I/O thread nor a partition.

package import ClusterEngine
package import EmberCluster

/// The latency of one node during the last ``window``.
///
/// A *share* is a part of the time. It can exceed 1 if several threads contribute to it.
package struct NodeLatency: Equatable, Sendable {
    /// A thread that serves clients or replicas.
    package struct Thread: Equatable, Sendable {
        package let name: String
        /// The share in which it ran on a processor.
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
        /// At most ``NodeLatency/causeLimit``.
        package let causes: [LatencyCause]

        package init(p99: Duration, causes: [LatencyCause]) {
            self.p99 = p99
            self.causes = causes
        }
    }

    package static let window = Duration.seconds(10)
    /// A node reports so many of its commands.
    package static let commandLimit = 10
    /// A node names fewer causes than this.
    package static let causeLimit = 32

    /// The percentiles are zero while the node has no requests.
    package var median = Duration.zero
    package var p99 = Duration.zero
    package var longest = Duration.zero
    /// Whether ``p99``, or the wait of pipelines for their next turn, has kept exceeding
    /// ``ClusterSettings/slowLatency``.
    package var isSlow = false
    package var threads: [Thread] = []
    /// The one with the most execution time comes first.
    package var commands: [Command] = []
    /// Nil while requests hardly wait. A slow node keeps it from the last time that they did.
    package var slowness: Slowness?

    package init() {}
}

extension ClusterService {
    /// Leaves out the members that are down or take more than a second.
    package func latency(of nodes: [NodeID], in view: ClusterView) async -> [NodeID: NodeLatency] {
        await survey(.latency, of: nodes, in: view).compactMapValues {
            if case .latency(let latency) = $0 { latency } else { nil }
        }
    }
}
