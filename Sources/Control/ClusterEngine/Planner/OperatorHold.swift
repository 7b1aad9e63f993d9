package import EmberCluster

/// A period in which the planner does not move a primary or slots that an operator has moved.
package struct OperatorHold: Hashable, Sendable {
    package enum Subject: Hashable, Sendable {
        case primary(ShardID)
        case slots(SlotSet)
    }

    /// The failover or the migration of the operator.
    package let job: JobID
    package let subject: Subject
    /// When the hold ends, in wall-clock milliseconds since 1970.
    package let end: Int64

    /// The current holds, for goals that are not off. If several have the same subject, only the
    /// last one is listed.
    package static func all(in view: ClusterView) -> [OperatorHold] {
        guard let spec = view.state.automation.spec else { return [] }
        var seen = Set<Subject>()
        return Restraints(in: view, spec).holds.reversed().filter { hold in
            guard seen.insert(hold.subject).inserted else { return false }
            guard case .primary(let shard) = hold.subject else { return spec.loadMode != .off }
            return spec.primariesMode != .off && view.state.shards[shard] != nil
        }.reversed()
    }
}
