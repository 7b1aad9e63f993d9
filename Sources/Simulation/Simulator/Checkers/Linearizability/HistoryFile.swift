// A history that was recorded outside of the simulator, as text: one operation a line,
//
//     SUBJECT CLIENT CALLED ANSWERED OPERATION OUTCOME
//
// with times in nanoseconds of one clock, and `-` for an answer that never came. The subject is
// the number of a slot for
//
//     assign SHARD     done | refused | -
//     unassign any     done | refused | -
//     read             SHARD REVISION | none REVISION | -
//
// and the number of a list for
//
//     append ELEMENT   done | -
//     range            ELEMENT… | -

import EmberCluster

/// The content of such a file.
package struct HistoryFile {
    package typealias Record = RecordedOperation<SlotModel.Operation, SlotModel.Outcome>

    /// Operations by slot, in the order in which slots first occur.
    package private(set) var slots: [(slot: Int, records: [Record])] = []

    /// Operations by list.
    package private(set) var lists: [Int: [AppendListChecker.Record]] = [:]

    /// The operations of all slots and lists together.
    package private(set) var count = 0

    /// - Throws: ``HistoryFileError`` with the number of the first line that cannot be read.
    package init(_ text: String) throws(HistoryFileError) {
        var indices: [Int: Int] = [:]
        for (number, line) in text.split(separator: "\n").enumerated() {
            count += 1
            if let (list, record) = Self.parse(line, Self.listOperation, Self.listOutcome) {
                lists[list, default: []].append(record)
                continue
            }
            guard let (slot, record) = Self.parse(line, Self.operation, Self.outcome) else {
                throw HistoryFileError(line: number + 1)
            }
            if let index = indices[slot] {
                slots[index].records.append(record)
            } else {
                indices[slot] = slots.count
                slots.append((slot, [record]))
            }
        }
    }

    /// Slots with no order of their operations, each with the shortest beginning that shows it, and
    /// slots of which the search was given up.
    package func check(
        stepLimit: Int = 5_000_000
    ) -> (violations: [(slot: Int, records: [Record])], undecided: [Int]) {
        let checker = LinearizabilityChecker(SlotModel(), stepLimit: stepLimit)
        var violations: [(slot: Int, records: [Record])] = []
        var undecided: [Int] = []
        for (slot, records) in slots {
            switch checker.check(records) {
            case .linearizable: break
            case .violation(let shortest): violations.append((slot, shortest))
            case .undecided: undecided.append(slot)
            }
        }
        return (violations, undecided)
    }

    /// One sentence for each fault of a list; empty if all lists are linearizable.
    package func listViolations() -> [String] {
        lists.sorted { $0.key < $1.key }.flatMap { list, records in
            AppendListChecker(records).violations().map { "list \(list): \($0)" }
        }
    }

    private static func parse<Operation, Outcome>(
        _ line: Substring, _ readOperation: (inout ArraySlice<Substring>) -> Operation?,
        _ readOutcome: (inout ArraySlice<Substring>, Operation) -> Outcome?
    ) -> (subject: Int, record: RecordedOperation<Operation, Outcome>)? {
        var words = line.split(separator: " ")[...]
        guard let subject = words.popFirst().flatMap({ Int($0) }),
            let client = words.popFirst().flatMap({ Int($0) }),
            let called = words.popFirst().flatMap({ Int64($0) }), let end = words.popFirst(),
            let operation = readOperation(&words)
        else { return nil }
        var record = RecordedOperation<Operation, Outcome>(
            client: client, operation: operation, calledAt: Instant(nanoseconds: called))
        if end == "-" { return words == ["-"] ? (subject, record) : nil }
        guard let answered = Int64(end), let outcome = readOutcome(&words, operation),
            words.isEmpty
        else { return nil }
        record.answer = .init(at: Instant(nanoseconds: answered), outcome: outcome)
        return (subject, record)
    }

    private static func listOperation(
        _ words: inout ArraySlice<Substring>
    ) -> AppendListModel.Operation? {
        switch words.popFirst() {
        case "append": words.popFirst().flatMap { Int($0) }.map { .append($0) }
        case "range": .read
        default: nil
        }
    }

    private static func listOutcome(
        _ words: inout ArraySlice<Substring>, of operation: AppendListModel.Operation
    ) -> AppendListModel.Outcome? {
        guard operation == .read else { return words.popFirst() == "done" ? .appended : nil }
        var elements: [Int] = []
        while let word = words.popFirst() {
            guard let element = Int(word) else { return nil }
            elements.append(element)
        }
        return .elements(elements)
    }

    private static func operation(_ words: inout ArraySlice<Substring>) -> SlotModel.Operation? {
        switch words.popFirst() {
        case "assign": words.popFirst().flatMap { ShardID(hex: $0) }.map { .assign($0) }
        case "unassign": words.popFirst() == "any" ? .unassign(from: nil) : nil
        case "read": .read
        default: nil
        }
    }

    private static func outcome(
        _ words: inout ArraySlice<Substring>, of operation: SlotModel.Operation
    ) -> SlotModel.Outcome? {
        guard operation == .read else {
            switch words.popFirst() {
            case "done": return .done
            case "refused": return .refused
            default: return nil
            }
        }
        guard let owner = words.popFirst(),
            let revision = words.popFirst().flatMap({ Revision($0) })
        else { return nil }
        if owner == "none" { return .owner(nil, revision) }
        return ShardID(hex: owner).map { .owner($0, revision) }
    }
}

/// A line that is no valid operation.
package struct HistoryFileError: Error, Hashable {
    package let line: Int
}
