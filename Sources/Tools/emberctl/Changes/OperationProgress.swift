import APIDocuments

/// How far an operation is, for people.
struct OperationProgress: Hashable {
    var label: String
    /// From 0 to 1; nil if the operation does not say.
    var fraction: Double?
    /// Amounts, the rate, the ETA, and what it waits for.
    var details: [String] = []

    /// All of it on one line.
    var summary: String {
        let percent = fraction.map { ["\(Int(min(max($0, 0), 1) * 100))%"] } ?? []
        return ([label] + percent + details).joined(separator: ", ")
    }

    mutating func add(eta milliseconds: Int64?) {
        guard let milliseconds else { return }
        details.append("ETA " + Format.duration(.seconds(milliseconds / 1_000 + 1)))
    }
}

extension OperationDocument {
    var isRunning: Bool { state == OperationState.running.rawValue }
    var isPaused: Bool { isRunning && (migration?.is_paused ?? key_operation?.is_paused) == true }
    /// Its kind in a sentence.
    var noun: String { Format.words(kind) }

    /// Whether it has done all that it can do before somebody asks for the cut-over.
    var awaitsCutOver: Bool {
        guard isRunning else { return false }
        guard let migration else {
            return self.import != nil && phase == "following" && request?.import?.file == nil
        }
        let states = migration.moves.compactMap(\.progress?.state)
        return migration.options.cutover == CutOver.manual.rawValue && phase == "ready"
            && !states.contains { $0 == "copying" || $0 == "securing" }
    }

    var progress: OperationProgress {
        var progress = OperationProgress(label: Format.words(phase))
        if let migration {
            migration.describe(in: &progress)
        } else if let keyImport = self.import {
            progress.fraction = keyImport.percent.map { $0 / 100 }
            progress.details = [Format.count(keyImport.keys_copied, "key")]
            if let rate = keyImport.keys_per_second {
                progress.details.append("\(Format.count(rate)) keys/s")
            }
            progress.add(eta: keyImport.eta_ms)
        } else if let keys = key_operation {
            if keys.is_paused { progress.label = "paused" }
            progress.fraction = keys.percent / 100
            progress.details = [keys.result(of: request?.key_operation)]
        }
        if awaitsCutOver {
            progress = OperationProgress(label: "waiting for 'emberctl operation cutover'")
        }
        if let blocker = blockers.first { progress.details.append("blocked: \(blocker.message)") }
        return progress
    }

    /// The progress for somebody who has seen `earlier`. The fraction of a migration is an estimate
    /// from bytes, which changes when a move begins or ends. It does not go back.
    func progress(after earlier: OperationProgress?) -> OperationProgress {
        var progress = progress
        if migration != nil, let shown = earlier?.fraction {
            progress.fraction = max(shown, progress.fraction ?? 0)
        }
        return progress
    }

    /// The last words of a command about an operation that runs, or has succeeded.
    func outcome(in topology: TopologyDocument? = nil) -> [StyledText] {
        if awaitsCutOver {
            return [
                "The \(noun) has copied the keys, and follows their changes.",
                "  Finish it:  emberctl operation cutover \(id)",
            ]
        }
        if isPaused {
            return ["The \(noun) is paused.", "  Resume it:  emberctl operation resume \(id)"]
        }
        guard !isRunning else {
            return ["The \(noun) runs.", "  Follow it:  emberctl operation wait \(id)"]
        }
        let time = Format.duration(from: created_at, to: ended_at)
        let clause = result(in: topology).map { ": " + $0 } ?? ""
        var lines: [StyledText] = ["The \(noun) has \("succeeded", .green) in \(time)\(clause)."]
        for thing in self.import?.left_out ?? [] { lines.append("  Left out: \(thing)") }
        if kind == OperationKind.join.rawValue {
            lines.append("'emberctl rebalance' gives the new shard its share of the slots.")
        }
        if let order = request?.key_operation, ["count", "analyze"].contains(order.action) {
            lines.append("  Show it:  emberctl keys result \(id)")
        }
        if request?.import?.source != nil {
            lines.append(
                "Send the clients to this cluster within ten minutes, and stop the source.")
        }
        return lines
    }
}

extension MigrationDocument {
    fileprivate func describe(in progress: inout OperationProgress) {
        if is_paused { progress.label = "paused" }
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
}
