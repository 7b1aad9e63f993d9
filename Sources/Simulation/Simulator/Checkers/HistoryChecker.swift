// The clients' observations are compared with those of a single copy.

import EmberCluster

/// Checks that the topology is linearizable. Keys must be linearizable in one store while it owns
/// their slot. In the whole cluster, a slot that changes its owner loses its keys, but an old value
/// must never return. Nearly all operations must be judged, and clients must learn what became of
/// nearly all.
final class HistoryChecker: Checker {
    /// Operations in percent for which the search for an order may be given up.
    private static let undecidedLimit = 5

    private var judgedCount = 0
    private var undecidedCount = 0

    func finished(in world: World) {
        let operations = world.history.operations
        if let violation = topologyViolation(in: operations) {
            world.fail(.topologyNotLinearizable, violation)
        }
        if let violation = revival(in: operations) { world.fail(.oldValueReturns, violation) }
        if let violation = keyViolation(in: operations) {
            world.fail(.keysNotLinearizable, violation)
        }
        let counters = world.counters
        // Each fault can leave every client with one.
        if counters.undecided > 10 + counters.operations / 10 {
            world.fail(
                .tooFewOperationsJudged,
                "nobody knows what became of \(counters.undecided) of \(counters.operations) "
                    + "operations")
        }
        guard undecidedCount * 100 > judgedCount * Self.undecidedLimit else { return }
        world.fail(
            .tooFewOperationsJudged,
            "\(undecidedCount) of \(judgedCount) operations could not be judged")
    }

    /// The shortest beginning of the history that is not linearizable; nil if all is.
    private func violation<Model: SequentialModel>(
        of model: Model, in records: [RecordedOperation<Model.Operation, Model.Outcome>]
    ) -> [RecordedOperation<Model.Operation, Model.Outcome>]? {
        judgedCount += records.count
        switch LinearizabilityChecker(model).check(records) {
        case .linearizable: return nil
        case .violation(let records): return records
        case .undecided:
            undecidedCount += records.count
            return nil
        }
    }

    /// Why the history is not that of one topology; nil if it is.
    private func topologyViolation(in history: [History.Operation]) -> String? {
        for (position, slot) in History.watchedSlots.enumerated() {
            let records = history.compactMap { Self.record(of: $0, slot, at: position) }
            if let violation = slotViolation(in: records) {
                return "slot \(slot) is not linearizable:\n" + Self.text(of: violation)
            }
        }
        return nil
    }

    /// Describes a key whose lost value has returned; nil if there is none.
    private func revival(in history: [History.Operation]) -> String? {
        let records = history.compactMap { Self.record(of: $0) }
        for key in DataClient.keys.indices {
            let own = records.filter { $0.key == key }.map(\.1)
            if let violation = violation(of: LossyRegisterModel<Int>(), in: own) {
                return "an old value of key \(key) came back:\n" + Self.text(of: violation)
            }
        }
        return nil
    }

    /// Describes a violation of `keysNotLinearizable`: keys in one process of a node, during its
    /// ownership of their slot, that do not behave like one store. Nil if there is none.
    private func keyViolation(in history: [History.Operation]) -> String? {
        struct Scope: Hashable {
            let key: Int
            let node: Int
            let bootCount: Int
            let generation: History.Generation?
        }
        var groups: [Scope: [RecordedOperation<Register.Operation, Register.Outcome>]] = [:]
        var order: [Scope] = []
        // Operations without an answer. They may have run on any node, or not at all.
        var unanswered: [Int: [RecordedOperation<Register.Operation, Register.Outcome>]] = [:]
        for operation in history {
            guard let (key, record) = Self.record(of: operation) else { continue }
            guard record.answer != nil else {
                unanswered[key, default: []].append(record)
                continue
            }
            let scope = Scope(
                key: key, node: operation.node, bootCount: operation.bootCount,
                generation: operation.generation)
            if groups[scope] == nil { order.append(scope) }
            groups[scope, default: []].append(record)
        }
        for (position, scope) in order.enumerated() {
            let records = groups[scope] ?? []
            let open = unanswered[scope.key] ?? []
            guard let found = violation(of: Register(), in: records + open) else { continue }
            // A node that joins another cluster brings its keys into a new generation.
            let earlier = order[..<position].last {
                ($0.key, $0.node, $0.bootCount) == (scope.key, scope.node, scope.bootCount)
            }
            if let earlier, earlier.generation?.cluster != scope.generation?.cluster {
                groups[scope] = (groups[earlier] ?? []) + records
                if violation(of: Register(), in: (groups[scope] ?? []) + open) == nil { continue }
            }
            return "key \(scope.key) at n\(scope.node) is not linearizable:\n"
                + Self.text(of: found)
        }
        return nil
    }

    private typealias Register = RegisterModel<Int>
    private typealias SlotRecord = RecordedOperation<SlotModel.Operation, SlotModel.Outcome>

    // MARK: Slots

    /// The history does not show the owner before the first operation. Any owner will do.
    private func slotViolation(in records: [SlotRecord]) -> [SlotRecord]? {
        var owners: [ShardID?] = [nil]
        for record in records {
            var named: ShardID?
            switch (record.operation, record.answer?.outcome) {
            case (_, .owner(let shard, _)): named = shard
            case (_, .busy(let shard)): named = shard
            default: break
            }
            if let named, !owners.contains(named) { owners.append(named) }
        }
        var longest: [SlotRecord]?
        for owner in owners {
            guard let found = violation(of: SlotModel(owner: owner), in: records) else {
                return nil
            }
            // Of the failing prefixes, the longest explains most.
            if found.count >= longest?.count ?? 0 { longest = found }
        }
        return longest
    }

    private static func record(
        of operation: History.Operation, _ slot: HashSlot, at position: Int
    ) -> SlotRecord? {
        let request: SlotModel.Operation
        switch operation.request {
        case .assign(let slots, let shard) where slots.contains(slot): request = .assign(shard)
        case .unassign(let slots) where slots.contains(slot): request = .unassign(from: nil)
        case .readOwners: request = .read
        case .assign, .unassign, .set, .get, .delete: return nil
        }
        let outcome: SlotModel.Outcome?
        switch operation.result {
        case .done: outcome = .done
        case .owners(let owners): outcome = .owner(owners[position], 0)
        case .refused(.slotBusy(slot, let owner)): outcome = .busy(owner)
        case .refused(.slotQuarantined(slot, _)): outcome = .quarantined
        case .refused, .value: return nil
        case .unknown: outcome = nil
        }
        if outcome == nil, request == .read { return nil }
        return recorded(operation, request, outcome)
    }

    // MARK: Keys

    private static func record(
        of operation: History.Operation
    ) -> (key: Int, RecordedOperation<Register.Operation, Register.Outcome>)? {
        switch (operation.request, operation.result) {
        case (.set(let key, let value), .done):
            (key, recorded(operation, .write(value), .written))
        case (.set(let key, let value), .unknown):
            (key, recorded(operation, .write(value), nil))
        case (.delete(let key), .done): (key, recorded(operation, .clear, .written))
        case (.delete(let key), .unknown): (key, recorded(operation, .clear, nil))
        case (.get(let key), .value(let value)):
            (key, recorded(operation, .read, .value(value)))
        default: nil
        }
    }

    private static func recorded<Request, Outcome>(
        _ operation: History.Operation, _ request: Request, _ outcome: Outcome?
    ) -> RecordedOperation<Request, Outcome> {
        var record = RecordedOperation<Request, Outcome>(
            client: operation.client, operation: request,
            calledAt: Instant(nanoseconds: operation.start))
        if let outcome, let end = operation.end {
            record.answer = .init(at: Instant(nanoseconds: end), outcome: outcome)
        }
        return record
    }

    private static func text<Request, Outcome>(
        of records: [RecordedOperation<Request, Outcome>]
    ) -> String {
        records.map { "  \($0)" }.joined(separator: "\n")
    }
}
