/// What a run of ``ScaleBar`` has measured.
package struct ScaleReport: Sendable {
    /// A phase in which the cluster changes.
    package struct Change: Sendable {
        /// The entries of the log until the cluster is at rest again.
        package var entryCount: Int64 = 0
        /// Simulated nanoseconds until the goal is reached, and the autopilot has no more steps.
        package var duration: Int64 = 0
    }

    /// The work of a node in an idle cluster. It counts what the node sends and what it receives:
    /// datagrams, messages of the bus, and heartbeats of replication.
    package struct Load: Sendable {
        package var messagesPerMinute: Int64 = 0
        package var bytesPerSecond: Int64 = 0
        /// Open connections at the end of the idle time, whichever end has opened them.
        package var connectionCount: Int64 = 0

        fileprivate var text: String {
            "\(messagesPerMinute) messages a minute, \(bytesPerSecond) bytes a second, "
                + "\(connectionCount) connections"
        }
    }

    package let nodeCount: Int
    package var forming = Change()
    package var growing = Change()
    /// Until all shards have a primary that serves.
    package var zoneLoss = Change()
    /// Simulated nanoseconds from the loss until no in-sync set has a lost replica either. An idle
    /// primary waits for its link to time out, which takes longer than with writes.
    package var recoveryTime: Int64 = 0
    /// The mean of the nodes outside the Raft group. A median would hide what is large and rare,
    /// such as an exchange of whole member lists.
    package var ordinary = Load()
    package var leader = Load()
    /// Why the run has ended early; nil if it is complete.
    package var failure: String?

    /// The figures, for people.
    package var lines: [String] {
        func text(_ change: Change) -> String {
            "\(change.duration / 1_000_000) ms, \(change.entryCount) entries"
        }
        return [
            "\(nodeCount) nodes, in simulated time:",
            "  forming: \(text(forming))",
            "  idle, outside the Raft group: \(ordinary.text)",
            "  idle, the leader: \(leader.text)",
            "  growing by a tenth: \(text(growing))",
            "  losing the leader's zone: \(text(zoneLoss))",
        ]
    }

    /// - Parameter base: The run of a smaller cluster. Entries may grow with the nodes, and an
    ///   ordinary node's traffic may double, up to 3 kB a second.
    package func bars(comparedWith base: ScaleReport? = nil) -> [Bar] {
        func bar(
            _ name: String, _ measured: Int64, _ limit: Int64, _ unit: String, _ remark: String
        ) -> Bar {
            Bar(
                name: "\(nodeCount) nodes: \(name)", measured: failure == nil ? measured : .max,
                limit: limit, unit: unit, remark: failure ?? remark)
        }
        let served = bar(
            "the leader's zone is lost: all shards serve again", zoneLoss.duration / 1_000_000,
            10_000, "ms",
            "after \(recoveryTime / 1_000_000) ms, no in-sync set has a lost replica either")
        guard let base, base.failure == nil, failure == nil else { return [served] }
        let entries = base.forming.entryCount
        let messages = base.ordinary.messagesPerMinute
        let bytes = base.ordinary.bytesPerSecond
        let size = "with \(base.nodeCount) nodes"
        return [
            served,
            bar(
                "entries for forming", forming.entryCount,
                entries * Int64(nodeCount) / Int64(base.nodeCount), "", "\(entries) \(size)"),
            bar(
                "messages of an idle node", ordinary.messagesPerMinute, 2 * messages, "a minute",
                "\(messages) \(size)"),
            bar(
                "bytes of an idle node", ordinary.bytesPerSecond, min(2 * bytes, 3_000), "a second",
                "\(bytes) \(size)"),
        ]
    }
}
