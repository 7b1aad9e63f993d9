// Refuses requests that contradict the spec (see "Planner and impact" in ClusterEngine/DESIGN.md).
// The autopilot would undo a change that moves the number of shards or replicas away from the spec.
// So the client is refused, and learns which field of the spec to change instead. The autopilot's
// own steps are never checked here.

import ClusterEngine
import EmberCluster
import GossipProtocol

extension Impact {
    /// Returns an error if the step moves the number of shards or replicas further from a spec in
    /// the mode `auto`, and nil otherwise. The client cannot override this error.
    func contradiction(
        of step: Step, since before: Impact, in view: ClusterView
    ) -> ClusterError? {
        guard let spec = view.state.enforcedSpec else { return nil }
        let blockers =
            switch step {
            case .apply: replicaBlockers(of: spec, since: before, in: view)
            case .move: shardBlockers(of: spec, since: before)
            case .handOver, .changeMembers: [Blocker]()
            }
        return blockers.isEmpty ? nil : .blocked(blockers)
    }

    private func replicaBlockers(
        of spec: ClusterSpec, since before: Impact, in view: ClusterView
    ) -> [Blocker] {
        shards.compactMap { shard in
            guard let former = before.shards[shard.id]?.members else { return nil }
            let new = shard.members.count { view.isStaying($0) || !former.contains($0) }
            return state.blocker(
                ofResizing: shard.id, from: former.count(where: view.isStaying), to: new, by: spec)
        }
    }

    private func shardBlockers(of spec: ClusterSpec, since before: Impact) -> [Blocker] {
        guard let wanted = spec.shardCount,
            abs(shards.count - wanted) > abs(before.shards.count - wanted)
        else { return [] }
        let advice =
            shards.count < before.shards.count
            ? """
            , or set is_leaving ('emberctl node set --leaving') on the nodes that you want to \
            remove
            """
            : ""
        let message = """
            the number of shards with slots would be \(shards.count), but the spec requires \
            \(wanted); change the spec with 'emberctl spec set' (PATCH /v1/cluster/spec)\(advice)
            """
        return [Blocker(code: .contradictsSpec, subject: "cluster:\(state.id)", message: message)]
    }
}

extension ClusterView {
    /// Returns an error if adding a new node to the shard would give it more replicas than the spec
    /// allows.
    func contradiction(ofAddingReplicaTo shard: Shard) -> ClusterError? {
        guard let spec = state.enforcedSpec, !state.slots.slots(of: shard.id).isEmpty else {
            return nil
        }
        let count = ([shard.primary] + shard.replicas).count(where: isStaying)
        return state.blocker(ofResizing: shard.id, from: count, to: count + 1, by: spec)
            .map { .blocked([$0]) }
    }

    /// Whether the member counts toward the spec. One that is dead, impaired or leaving does not,
    /// so that an operator can replace it.
    fileprivate func isStaying(_ node: NodeID) -> Bool {
        health(of: node).isPresent && state.nodes[node]?.isLeaving != true
            && state.impairments[node] == nil
    }
}

extension ClusterState {
    /// The blocker for a change in a shard's number of members; nil unless the new number is
    /// further from the spec than the old one.
    fileprivate func blocker(
        ofResizing shard: ShardID, from old: Int, to new: Int, by spec: ClusterSpec
    ) -> Blocker? {
        let wanted = copyCount(by: spec)
        guard abs(new - wanted) > abs(old - wanted) else { return nil }
        let (comparison, advice) =
            new < old
            ? (
                "fewer",
                """
                set is_leaving ('emberctl node set --leaving') on the node, so that the \
                autopilot replaces it first
                """
            )
            : ("more", "leave the node as a spare")
        return Blocker(
            code: .contradictsSpec, subject: "shard:\(shard)",
            message: """
                shard \(shard.short) would have \(comparison) replicas than the spec requires \
                (replicas_per_shard is \(spec.replicasPerShard)); change the spec with PATCH \
                /v1/cluster/spec, or \(advice)
                """)
    }

    /// The spec, if the autopilot enforces its numbers of shards and replicas (the mode `auto`);
    /// otherwise nil.
    var enforcedSpec: ClusterSpec? { automation.spec.flatMap { $0.shapeMode == .auto ? $0 : nil } }
}

extension ClusterError {
    var contradictsSpec: Bool {
        guard case .blocked(let blockers) = self else { return false }
        return blockers.contains { $0.code == .contradictsSpec }
    }
}
