import APIDocuments
import ClusterService
import EmberCluster
@testable import HTTPAdapter
import RESPAdapter
import TestKit
import Testing

/// Makes `errors.md` from the codes, their docstrings, and the error tables of HTTP and RESP.
struct ProblemReferenceTests {
    /// The docstring of each case of the enum, by its raw value.
    private static func docstrings(of type: String) throws -> [String: String] {
        try docstrings(in: "Sources/Server/APIDocuments/\(type).swift")
    }

    private static func docstrings(in path: String) throws -> [String: String] {
        var found: [String: String] = [:]
        var lines: [Substring] = []
        let source = try Repository.text(of: path)
        for line in source.split(separator: "\n") {
            if let comment = line.wholeMatch(of: /\s+\/\/\/ (.*)/) {
                lines.append(comment.1)
                continue
            }
            if !lines.isEmpty, let match = line.wholeMatch(of: /\s+case (\w+)(?: = "(\w+)")?/) {
                found[String(match.2 ?? match.1)] = lines.joined(separator: " ")
            }
            lines = []
        }
        return found
    }

    /// The first words of the RESP errors that have the same causes.
    private static func respCodes(of code: ProblemCode) -> String {
        let lines = ProblemTests.errors.filter { Problem($0).code == code }
            .map { RESPErrorTable.line(for: $0) }
        return Set(lines.map { "`\($0.prefix { $0 != " " })`" }).sorted().joined(separator: ", ")
    }

    private static func problemTable() throws -> String {
        let advice = try docstrings(of: "ProblemCode")
        let rows = try ProblemCode.allCases.map { code -> [String] in
            let remedy = try #require(advice[code.rawValue], "\(code) has no docstring")
            return [
                "`\(code.rawValue)`", "\(code.summary.status)", "\(code.summary.title).", remedy,
                code.isRetryable ? "yes" : "no", respCodes(of: code),
            ]
        }
        return ReferencePage.table(
            [["code", "status", "meaning", "what to do", "retry", "RESP"]] + rows)
    }

    private static func blockerTable() throws -> String {
        let meanings = try docstrings(of: "BlockerCode")
        let rows = try BlockerCode.allCases.map { code -> [String] in
            let meaning = try #require(meanings[code.rawValue], "\(code) has no docstring")
            return ["`\(code.rawValue)`", meaning]
        }
        return ReferencePage.table([["code", "meaning"]] + rows)
    }

    @Test func `the reference of the findings is current, and explains every code`() throws {
        let source = "Sources/Node/ClusterService/Findings/Finding.swift"
        let meanings = try Self.docstrings(in: source)
        func table(_ head: [String], _ rows: [[String]]) throws -> String {
            ReferencePage.table(
                [head]
                    + (try rows.map { ["`\($0[0])`"] + $0[1...] + [try #require(meanings[$0[0]])] })
            )
        }
        let severities = try table(
            ["severity", "meaning"], Finding.Severity.allCases.map { [$0.rawValue] })
        let codes = try table(
            ["code", "severity", "meaning"],
            Finding.Code.allCases.map { [$0.rawValue, $0.severity.rawValue] })
        try ReferencePage(name: "findings.md").expect(
            """
            # Findings

            <!-- Made from the code by ProblemReferenceTests. Do not edit. -->

            [`GET /v1/cluster/findings`](../monitoring.md#what-is-wrong) reports these. Each comes
            with its evidence, its remedy and the commands for it.

            \(codes)

            \(severities)

            """)
    }

    @Test func `the reference of the errors is current, and explains every code`() throws {
        let problems = try Self.problemTable()
        let blockers = try Self.blockerTable()
        try ReferencePage(name: "errors.md").expect(
            """
            # Error codes

            <!-- Made from the code by ProblemReferenceTests. Do not edit. -->

            The REST API reports an error as `application/problem+json` (RFC 9457). Scripts
            branch on `code`, which is stable. `detail` is for people, and may change.

            *Retry* says whether the same request can usually succeed later; `retryable` in the
            reply says it for the case at hand. *RESP* is the first word of the error that a
            `CLUSTER` command gets for the same cause. It is empty where only HTTP has the error.

            \(problems)

            ## Blockers

            Errors, dry runs and operations list what is in the way under `blockers`. Each
            blocker has one of these codes, and names its object in `subject`.

            \(blockers)

            """)
    }
}
