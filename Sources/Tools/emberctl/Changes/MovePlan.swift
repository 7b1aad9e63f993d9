import APIDocuments
import EmberCluster

/// Shows the moves of a plan as a table: which slots go from where to where, and how much that is.
final class MovePlan {
    private let client: APIClient
    /// They are read once, so that clients' writes do not make a confirmed plan a different one.
    private lazy var keys = weights("keys")
    private lazy var bytes = weights("memory")

    init(client: APIClient) {
        self.client = client
    }

    func lines(of plan: DryRunDocument, in topology: TopologyDocument) -> [StyledText] {
        var table = Table(
            ["FROM", "TO", "SLOTS", "RANGES", "KEYS", "SIZE"],
            rightAligned: ["SLOTS", "KEYS", "SIZE"])
        let owners = topology.shards.map {
            (primary: $0.primary_id, slots: SlotSet(documents: $0.slots))
        }
        var moves: [(source: String, target: String, slots: SlotSet)] = []
        for step in plan.steps {
            let target = topology.primary(ofShard: String(step.subject.dropFirst("shard:".count)))
            let name = target.map(topology.name(ofNode:)) ?? step.subject
            let wanted = SlotSet(documents: step.slots)
            for owner in owners {
                let slots = wanted.intersection(owner.slots)
                if !slots.isEmpty {
                    moves.append((topology.name(ofNode: owner.primary), name, slots))
                }
            }
        }
        for move in moves.sorted(by: { $0.slots.ranges[0] < $1.slots.ranges[0] }) {
            let ranges = move.slots.documents
            table.add(plain: [
                move.source, move.target, Format.count(move.slots.count), Format.slots(ranges),
                Self.sum(keys, of: move.slots).map { Format.count($0) } ?? "-",
                Self.sum(bytes, of: move.slots).map { Format.bytes($0) } ?? "-",
            ])
        }
        return moves.isEmpty ? plan.steps.map { $0.line(in: topology) } : table.lines
    }

    private func weights(_ measure: String) -> SlotWeightsDocument? {
        try? client.pinned(to: client.endpoint, retryTimeout: .zero)
            .get("/v1/slots/weights", query: ["measure": measure], as: SlotWeightsDocument.self)
    }

    /// Nil unless all of the slots were reported.
    private static func sum(_ document: SlotWeightsDocument?, of slots: SlotSet) -> UInt64? {
        guard let document, document.weights.count == HashSlot.count,
            SlotSet(documents: document.unreported_slots).intersection(slots).isEmpty
        else { return nil }
        return slots.slots.reduce(0) { $0 &+ document.weights[$1.index] }
    }
}

extension MigrationOptionsDocument {
    var summary: String {
        let rate = bytes_per_second.map {
            $0 == 0 ? "no rate limit" : "at most \(Format.bytes($0))/s"
        }
        return [rate, priority.map { "priority \($0)" }, cutover.map { "\($0) cut-over" }]
            .compactMap { $0 }.joined(separator: ", ")
    }
}

extension MigrationDocument: OperationText {
    /// It is estimated from bytes, which change when a move begins or ends.
    var isProgressEstimated: Bool { true }

    func result(of operation: OperationDocument, in topology: TopologyDocument?) -> String? {
        "moved \(Format.count(slots_moved, "slot")) with \(Format.count(keys_moved, "key"))"
    }

    func describe(_ operation: OperationDocument, in progress: inout OperationProgress) {
        // Slots change hands in batches, so their number stands still while a batch is copied.
        let reports = moves.compactMap(\.progress)
        let copied = reports.reduce(0.0) { $0 + Double($1.bytes_copied) }
        let left = reports.reduce(0.0) { $0 + Double($1.bytes_left) }
        let isKnown =
            left > 0 && moves.allSatisfy { $0.progress != nil || $0.remaining_slots.isEmpty }
        progress.fraction = max(percent / 100, isKnown ? copied / (copied + left) : 0)
        progress.details = ["\(Format.count(slots_moved))/\(Format.count(slots_total)) slots"]
        let rate = moves.reduce(0) { $0 + ($1.progress?.bytes_per_second ?? 0) }
        if rate > 0 { progress.details.append(Format.bytes(rate) + "/s") }
        progress.add(eta: eta_ms)
    }

    func awaitsCutOver(_ operation: OperationDocument) -> Bool {
        let states = moves.compactMap(\.progress?.state)
        return options.cutover == CutOver.manual.rawValue && operation.phase == "ready"
            && !states.contains { $0 == "copying" || $0 == "securing" }
    }

    func fields(of operation: OperationDocument, in topology: TopologyDocument) -> [Field] {
        [("Options", "\(options.summary)")]
    }

    func table(of operation: OperationDocument, in topology: TopologyDocument) -> Table? {
        guard operation.isRunning else { return nil }
        var table = Table(
            ["FROM", "TO", "REMAINING", "STATE", "COPIED", "LEFT"],
            rightAligned: ["COPIED", "LEFT"])
        func name(_ shard: String) -> String {
            topology.name(ofNode: topology.primary(ofShard: shard) ?? shard)
        }
        for move in moves {
            let state = move.remaining_slots.isEmpty ? "done" : move.progress?.state ?? "-"
            table.add(plain: [
                name(move.source_shard_id), name(move.target_shard_id),
                Format.slots(move.remaining_slots), Format.words(state),
                move.progress.map { Format.bytes($0.bytes_copied) } ?? "-",
                move.progress.map { Format.bytes($0.bytes_left) } ?? "-",
            ])
        }
        return table
    }
}
