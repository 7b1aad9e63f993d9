// The views that requests are answered from, and how fresh each one is (see "Any node answers" in
// ClusterService/DESIGN.md).

package import ClusterEngine
package import EmberCluster

/// How fresh a read has to be.
package enum Consistency: String, Hashable, Sendable, CaseIterable {
    /// The state that this node has applied.
    case local
    /// Everything that was committed when the request came.
    case linearizable
}

/// A snapshot of the cluster as this node sees it, with the consistency that it was read at.
package struct Reading: Sendable {
    package let view: ClusterView
    package let consistency: Consistency

    package init(view: ClusterView, consistency: Consistency) {
        self.view = view
        self.consistency = consistency
    }
}

extension ClusterService {
    /// This node's current view. After a restart it is the last state on disk, until a leader is
    /// heard.
    package var localReading: Reading { Reading(view: view.lastKnown, consistency: .local) }

    /// Reads a state that has everything committed before the call. It throws the same errors as
    /// ``linearizableView()``.
    package func linearizableReading() async throws(ClusterError) -> Reading {
        Reading(view: try await linearizableView(), consistency: .linearizable)
    }

    /// The state for a dry run without an idempotency key or a condition. Without a quorum, it
    /// falls back to the local state.
    func dryRunReading() async -> Reading {
        guard view.leader != nil, let view = try? await planningView() else { return localReading }
        return Reading(view: view, consistency: .linearizable)
    }
}
