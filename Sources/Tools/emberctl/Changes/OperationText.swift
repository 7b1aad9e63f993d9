// An operation for people: one line in a list, or all that is known of it.

import APIDocuments

/// What one kind of operation adds to the texts that all have.
///
/// The member of its document conforms to this, beside the command that starts it. A kind that does
/// not is shown like one of a later release.
protocol OperationText {
    typealias Field = (name: String, value: StyledText)

    /// Whether the fraction of its progress can go back. By default it cannot.
    var isProgressEstimated: Bool { get }

    /// Its kind in a list; by default nil, for that of the API.
    func title(of operation: OperationDocument) -> String?
    /// What stands before its line in a list; by default nothing.
    func prefix(of operation: OperationDocument) -> String
    /// What it has done, as a clause.
    func result(of operation: OperationDocument, in topology: TopologyDocument?) -> String?
    /// Adds what it knows about a running operation. By default nothing.
    func describe(_ operation: OperationDocument, in progress: inout OperationProgress)
    /// Whether a running operation can do no more before its cut-over. By default false.
    func awaitsCutOver(_ operation: OperationDocument) -> Bool
    /// Its own fields in `emberctl operation show`.
    func fields(of operation: OperationDocument, in topology: TopologyDocument) -> [Field]
    /// A table below the fields; by default nil.
    func table(of operation: OperationDocument, in topology: TopologyDocument) -> Table?
    /// Lines that follow the news of its success; by default none.
    func advice(after operation: OperationDocument) -> [StyledText]
}

extension OperationText {
    var isProgressEstimated: Bool { false }
    func title(of operation: OperationDocument) -> String? { nil }
    func prefix(of operation: OperationDocument) -> String { "" }
    func describe(_ operation: OperationDocument, in progress: inout OperationProgress) {}
    func awaitsCutOver(_ operation: OperationDocument) -> Bool { false }
    func table(of operation: OperationDocument, in topology: TopologyDocument) -> Table? { nil }
    func advice(after operation: OperationDocument) -> [StyledText] { [] }
}

extension OperationDocument {
    var text: (any OperationText)? { details as? any OperationText }

    var styledState: StyledText {
        if isPaused { return StyledText("paused", .yellow) }
        let styles: [String: Style] = ["running": .cyan, "succeeded": .green, "failed": .red]
        return StyledText(state, styles[state] ?? .plain)
    }

    func detail(in topology: TopologyDocument) -> String {
        let state = isRunning ? progress.summary : error?.detail ?? result(in: topology)
        var detail = state ?? topology.name(ofSubject: subject)
        if let step = request?.membership?.text(in: topology) {
            detail = step + (state.map { " (\($0))" } ?? "")
        }
        return (text?.prefix(of: self) ?? "") + detail + (reason.map { ". Reason: \($0)" } ?? "")
    }

    var title: String { text?.title(of: self) ?? kind }

    /// What it has done, as a clause. Nil if its kind says it all.
    func result(in topology: TopologyDocument?) -> String? { text?.result(of: self, in: topology) }

    func lines(in topology: TopologyDocument) -> [StyledText] {
        var fields: [OperationText.Field] = [
            ("Id", "\(id)"), ("Kind", "\(title)"), ("State", styledState),
            ("Subject", "\(topology.name(ofSubject: subject))"),
            ("Started", "\(created_at) by \(created_by)"),
        ]
        if let step = request?.membership { fields.append(("Step", "\(step.text(in: topology))")) }
        if let goal { fields.append(("Goal", "\(Format.words(goal))")) }
        if let reason { fields.append(("Reason", "\(reason)")) }
        if let ended_at {
            let time = Format.duration(from: created_at, to: ended_at)
            fields.append(("Ended", "\(ended_at) after \(time)"))
        }
        if isRunning {
            fields.append(("Progress", "\(progress.summary)"))
        } else if let result = result(in: topology) {
            fields.append(("Result", "\(result)"))
        }
        if let error { fields.append(("Error", StyledText(error.detail, .red))) }
        for blocker in blockers { fields.append(("Blocked", "\(blocker.message)")) }
        fields += text?.fields(of: self, in: topology) ?? []
        let table = text?.table(of: self, in: topology)
        return Table.fields(fields) + (table.map { [""] + $0.lines } ?? [])
    }
}
