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
    /// Its kind in a sentence.
    var noun: String {
        switch OperationKind(rawValue: kind) {
        case .membership?: "membership change"
        default: Format.words(kind)
        }
    }

    /// Whether it has done all that it can do before somebody asks for the cut-over.
    var awaitsCutOver: Bool { isRunning && text?.awaitsCutOver(self) == true }

    var progress: OperationProgress {
        let label = details?.is_paused == true ? "paused" : Format.words(phase)
        var progress = OperationProgress(label: label)
        text?.describe(self, in: &progress)
        if awaitsCutOver {
            progress = OperationProgress(label: "waiting for 'emberctl operation cutover'")
        }
        if let blocker = blockers.first { progress.details.append("blocked: \(blocker.message)") }
        return progress
    }

    /// The progress for somebody who has seen `earlier`. It does not go back.
    func progress(after earlier: OperationProgress?) -> OperationProgress {
        var progress = progress
        if text?.isProgressEstimated == true, let shown = earlier?.fraction {
            progress.fraction = max(shown, progress.fraction ?? 0)
        }
        return progress
    }

    /// The last words of a command about an operation that runs, or has succeeded.
    ///
    /// - Parameter role: What a node that has joined is, or can become.
    func outcome(in topology: TopologyDocument? = nil, role: StyledText? = nil) -> [StyledText] {
        if awaitsCutOver { return adviceBeforeCutOver }
        if isPaused {
            return ["The \(noun) is paused.", "  Resume it:  emberctl operation resume \(id)"]
        }
        guard !isRunning else {
            return ["The \(noun) is running.", "  Follow it:  emberctl operation wait \(id)"]
        }
        let time = Format.duration(from: created_at, to: ended_at)
        let clause = result(in: topology).map { ": " + $0 } ?? ""
        var lines: [StyledText] = ["The \(noun) has \("succeeded", .green) in \(time)\(clause)."]
        if let role { lines.append(role) }
        return lines + (text?.advice(after: self) ?? [])
    }
}
