import Foundation
import TestKit
import Testing

@testable import Keyspace
@testable import RESPAdapter

/// The table at the end of `deploy/docs/reference/commands.md` is made from the table of commands.
/// Only its last column is written by hand, and a rewrite keeps it.
@Suite struct CommandReferenceTests {
    private static let page = "deploy/docs/reference/commands.md"
    private static let head = """
        | Command | Arity | Keys | Categories | In `MULTI` | Differences from Redis |
        |---|---|---|---|---|---|

        """

    @Test func `the reference has every command, each with its differences from Redis`() throws {
        let text = try Repository.text(of: Self.page)
        let start = try #require(text.firstRange(of: Self.head)).upperBound
        var differences: [String: String] = [:]
        for line in text[start...].split(separator: "\n") {
            let cells = line.dropFirst(2).dropLast(2).components(separatedBy: " | ")
            differences[cells[0]] = cells.dropFirst(5).joined(separator: " | ")
        }
        let table = ServerCommand.table
        let rows = table.all.filter { !$0.isOfSentinel }
            .filter { $0.arity == -1 || table.subcommands(of: $0.id).isEmpty }
            .map(cells(of:)).sorted { $0[0].dropLast() < $1[0].dropLast() }
            .map { $0 + [differences[$0[0]] ?? ""] }
        let lines = rows.map { "| \($0.joined(separator: " | ")) |\n" }
        let current = String(text[..<start]) + lines.joined()
        try Repository.requireCurrent(Self.page, is: current)
        let undescribed = rows.filter { $0[5].isEmpty }.map { $0[0] }
        #expect(undescribed == [], "write their differences into commands.md, or `None.`")
    }

    private func cells(of spec: CommandSpec) -> [String] {
        let name = spec.fullName.uppercased().replacing("|", with: " ")
        let categories = spec.categories.memberNames.map { "`\($0)`" }.joined(separator: " ")
        let arity = spec.arity < 0 ? "\(-spec.arity)+" : "\(spec.arity)"
        return ["`\(name)`", arity, keys(of: spec), categories, transactionRule(of: spec)]
    }

    private func keys(of spec: CommandSpec) -> String {
        if spec.hasMovableKeys { return "vary" }
        guard let (first, last, step) = spec.keyRange else { return "none" }
        return first == last ? "\(first)" : "\(first), \(first + step), …"
    }

    private func transactionRule(of spec: CommandSpec) -> String {
        guard spec.isListed, !spec.flags.contains(.noMulti) else { return "no" }
        return switch spec.inTransaction {
        case .queued, .inUnit: "yes"
        case .immediate: "at once"
        case .refused: "no"
        case .slotChange: "slot change"
        }
    }
}
