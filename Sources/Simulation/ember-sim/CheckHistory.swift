import ArgumentParser
import Simulator

struct CheckCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "check", abstract: "Checks that a recorded history of slots is linearizable.")

    @Option(name: .customLong("history"), help: "A file that the benchmark control has written.")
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
        let isShown = violations.isEmpty && undecided.isEmpty
        print(
            "\(history.count) operations on \(history.slots.count) slots: "
                + (isShown ? "linearizable" : "NOT shown linearizable"))
        guard isShown else { throw ExitCode.failure }
    }
}
