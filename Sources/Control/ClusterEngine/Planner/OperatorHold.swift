package import EmberCluster

/// A primary or slots that the planner leaves for a time where an operator has put them.
package struct OperatorHold: Hashable, Sendable {
    package enum Subject: Hashable, Sendable {
        case primary(ShardID)
        case slots(SlotSet)
    }

    /// The failover or the migration of the operator.
    package let job: JobID
    package let subject: Subject
    /// Wall-clock milliseconds since 1970.
    package let end: Int64

    /// The holds on goals that are not off. Of those with the same subject it has the last one.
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
