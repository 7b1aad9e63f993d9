// `/v1/rebalances`: a migration whose moves the cluster works out. The request names a strategy, or
// the moves of a dry run that an operator has reviewed.

import APIDocuments
import ClusterService
import EmberCluster
import HTTPServer

extension ControlHandlers {
    func startRebalance(_ request: HTTPRequest) async throws -> Change {
        try await submit(rebalanceJob(in: request), by: request)
    }

    private func rebalanceJob(in request: HTTPRequest) throws(Problem) -> JobSubmission {
        let body = try request.json(RebalanceRequestDocument.self)
        let goal = try body.goal(shard: { text, location throws(Problem) in
            try shardID(text, at: location)
        })
        return try migration(to: goal, body.options)
    }
}

extension RebalanceRequestDocument {
    /// Finds the shard that a text at a location of the request names.
    fileprivate typealias Lookup = (String, String) throws(Problem) -> ShardID

    fileprivate func goal(shard: Lookup) throws(Problem) -> MigrationGoal {
        if let steps { return try reviewed(steps) }
        guard based_on_revision == nil else {
            throw Problem(
                fault: "is only valid together with the field 'steps'", at: "/based_on_revision")
        }
        let weights = try checkedWeights(shard)
        var excluded: Set<ShardID> = []
        for (position, text) in (excluded_shard_ids ?? []).enumerated() {
            excluded.insert(try shard(text, "/excluded_shard_ids/\(position)"))
        }
        let strategy = try strategy?.choice(\RebalanceStrategy.rawValue, at: "/strategy") ?? .slots
        let tolerance = try threshold_percent?.limited(to: 0...100, at: "/threshold_percent")
        return .balance(
            weights: weights, measure: strategy.measure,
            excluded: excluded,
            tolerance: tolerance ?? (strategy == .slots ? 0 : 5))
    }

    private func reviewed(_ steps: [DryRunStepDocument]) throws(Problem) -> MigrationGoal {
        guard strategy == nil, weights == nil, excluded_shard_ids == nil, threshold_percent == nil
        else {
            throw Problem(
                fault:
                    "can only be combined with the fields 'based_on_revision' and 'options'",
                at: "/steps")
        }
        guard let revision = based_on_revision else {
            throw Problem(
                fault:
                    "must be the revision that the dry run returned", at: "/based_on_revision")
        }
        return .reviewed(try steps.slotsByTarget, basedOn: revision)
    }

    private func checkedWeights(_ shard: Lookup) throws(Problem) -> [ShardID: Int] {
        var result: [ShardID: Int] = [:]
        for (position, item) in (weights ?? []).enumerated() {
            let weight = try item.weight.limited(to: 0...1_000, at: "/weights/\(position)/weight")
            let id = try shard(item.shard_id, "/weights/\(position)/shard_id")
            guard result.updateValue(weight, forKey: id) == nil else {
                throw Problem(
                    fault:
                        "lists the same shard twice", at: "/weights/\(position)/shard_id")
            }
        }
        return result
    }
}

extension [DryRunStepDocument] {
    fileprivate var slotsByTarget: [ShardID: SlotSet] {
        get throws(Problem) {
            var result: [ShardID: SlotSet] = [:]
            var all = SlotSet()
            for (position, step) in enumerated() {
                let (target, slots) = try step.move(at: "/steps/\(position)")
                if let slot = all.intersection(slots).ranges.first?.start {
                    throw Problem(
                        fault:
                            "moves slot \(slot) more than once", at: "/steps/\(position)/slots")
                }
                all = all.union(slots)
                result[target] = slots.union(result[target] ?? SlotSet())
            }
            return result
        }
    }
}

extension DryRunStepDocument {
    /// - Parameter pointer: Where the step is in the request.
    fileprivate func move(at pointer: String) throws(Problem) -> (target: ShardID, slots: SlotSet) {
        guard action == Action.moveSlots.rawValue else {
            throw Problem(fault: "must be move_slots", at: pointer + "/action")
        }
        guard subject.hasPrefix("shard:"), let target = ShardID(hex: String(subject.dropFirst(6)))
        else {
            throw Problem(fault: "must have the form shard:ID", at: pointer + "/subject")
        }
        guard slots.allSatisfy({ 0 <= $0.start && $0.start <= $0.end && $0.end < HashSlot.count })
        else {
            throw Problem(fault: "must be slot ranges within 0 to 16383", at: pointer + "/slots")
        }
        return (target, SlotSet(slots.compactMap { SlotRange(start: $0.start, end: $0.end) }))
    }
}

extension RebalanceStrategy {
    /// Nil where the number of slots counts.
    var measure: SlotMeasure? {
        switch self {
        case .slots: nil
        case .keys: .keys
        case .memory: .memory
        case .traffic: .traffic
        }
    }
}
