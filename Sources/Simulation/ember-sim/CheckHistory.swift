import ArgumentParser
import Simulator

struct CheckCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "check", abstract: "Checks that a recorded history is linearizable.")

    @Option(name: .customLong("history"), help: "A file of operations on slots or on lists.")
    var path: String

    func run() throws {
        guard let text = readFile(path) else { throw UsageError("cannot read \(path)") }
        let history: HistoryFile
        do throws(HistoryFileError) {
            history = try HistoryFile(text)
        } catch {
            throw UsageError("\(path):\(error.line) is no operation")
        }
        let (violations, undecided) = history.check()
        for (slot, records) in violations {
            print("slot \(slot) is not linearizable:")
            for record in records { print("  \(record)") }
        }
        if !undecided.isEmpty { print("given up: slots \(undecided)") }
        let listViolations = history.listViolations()
        for violation in listViolations { print(violation) }
        let isShown = violations.isEmpty && undecided.isEmpty && listViolations.isEmpty
        print(
            "\(history.count) operations on \(history.slots.count) slots "
                + "and \(history.lists.count) lists: "
                + (isShown ? "linearizable" : "NOT shown linearizable"))
        guard isShown else { throw ExitCode.failure }
    }
}
