import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer

extension ControlHandlers {
    func startRebalance(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let order = try request.json(RebalanceRequestDocument.self)
        if let steps = order.plan { return try await carryOut(steps, of: order, request) }
        guard order.based_on_revision == nil else {
            throw Problem(fault: "goes with plan", at: "/based_on_revision")
        }
        let weights = try order.checkedWeights
        let strategy = try order.checkedStrategy
        let tolerance = order.threshold_percent ?? (strategy == .slots ? 0 : 5)
        guard (0...100).contains(tolerance) else {
            throw Problem(fault: "must be from 0 to 100", at: "/threshold_percent")
        }
        return try await migrate(request, .all, order.options) { (view) throws(ClusterError) in
            var load: SlotWeights?
            if let measure = strategy.measure { load = try await service.weighSlots(measure) }
            return try ClusterService.balance(
                by: weights, of: load, excluding: Set(order.excluded_shard_ids?.map(\.id) ?? []),
                tolerance: tolerance, in: view)
        }
    }

    /// Makes the moves of a dry run, unless the topology has changed since.
    private func carryOut(
        _ steps: [PlanStepDocument], of order: RebalanceRequestDocument, _ request: HTTPRequest
    ) async throws(Problem) -> HTTPResponse {
        guard order.strategy == nil, order.weights == nil, order.excluded_shard_ids == nil,
            order.threshold_percent == nil
        else { throw Problem(fault: "goes with based_on_revision and options only", at: "/plan") }
        guard let revision = order.based_on_revision else {
            throw Problem(fault: "must be that of the dry run", at: "/based_on_revision")
        }
        let slots = try steps.slotsByTarget
        let all = slots.values.reduce(SlotSet()) { $0.union($1) }
        return try await migrate(request, all, order.options, basedOn: revision) {
            (view) throws(ClusterError) in try ClusterService.moves(of: slots, in: view.state)
        }
    }
}

extension [PlanStepDocument] {
    fileprivate var slotsByTarget: [ShardID: SlotSet] {
        get throws(Problem) {
            var result: [ShardID: SlotSet] = [:]
            var all = SlotSet()
            for (position, step) in enumerated() {
                let (target, slots) = try step.move(at: "/plan/\(position)")
                if let slot = all.intersection(slots).ranges.first?.start {
                    throw Problem(fault: "moves slot \(slot) again", at: "/plan/\(position)/slots")
                }
                all = all.union(slots)
                result[target] = slots.union(result[target] ?? SlotSet())
            }
            return result
        }
    }
}

extension PlanStepDocument {
    /// - Parameter pointer: Where the step is in the request.
    fileprivate func move(at pointer: String) throws(Problem) -> (target: ShardID, slots: SlotSet) {
        guard action == Action.moveSlots.rawValue else {
            throw Problem(fault: "must be move_slots", at: pointer + "/action")
        }
        guard subject.hasPrefix("shard:"), let target = ShardID(hex: String(subject.dropFirst(6)))
        else {
            throw Problem(fault: "must be shard: and the id of a shard", at: pointer + "/subject")
        }
        guard slots.allSatisfy({ 0 <= $0.start && $0.start <= $0.end && $0.end < HashSlot.count })
        else { throw Problem(fault: "must be ranges within 0 to 16383", at: pointer + "/slots") }
        return (target, SlotSet(slots.compactMap { SlotRange(start: $0.start, end: $0.end) }))
    }
}

extension RebalanceStrategy {
    /// Nil where the number of slots counts.
    fileprivate var measure: SlotMeasure? {
        switch self {
        case .slots: nil
        case .keys: .keys
        case .memory: .memory
        case .traffic: .traffic
        }
    }
}

extension RebalanceRequestDocument {
    fileprivate var checkedStrategy: RebalanceStrategy {
        get throws(Problem) {
            guard let strategy else { return .slots }
            guard let known = RebalanceStrategy(rawValue: strategy) else {
                let names = RebalanceStrategy.allCases.map(\.rawValue).joined(separator: ", ")
                throw Problem(fault: "must be one of \(names)", at: "/strategy")
            }
            return known
        }
    }

    fileprivate var checkedWeights: [ShardID: Int] {
        get throws(Problem) {
            var result: [ShardID: Int] = [:]
            for (position, weight) in (weights ?? []).enumerated() {
                guard (0...1_000).contains(weight.weight) else {
                    throw Problem(
                        fault: "must be from 0 to 1000", at: "/weights/\(position)/weight")
                }
                guard result.updateValue(weight.weight, forKey: weight.shard_id.id) == nil else {
                    throw Problem(fault: "names a shard twice", at: "/weights/\(position)/shard_id")
                }
            }
            return result
        }
    }
}
