import Foundation
import TestKit

/// A file of `Tests/Tools/Transcripts`: shell commands, each with the output that it must have.
///
///     # A comment. These three have a meaning before the first command:
///     # nodes: 4          It gets so many blank nodes, in place of the shared cluster.
///     # secured           They have TLS, a cluster secret and a bootstrap token.
///     # covers: a b       Operations of the API that emberctl must call; see ``CoverageTests``.
///     $ emberctl status
///     > a further line of the command
///     standard output and standard error; … stands for any text, alone for any lines
///     [exit 3]
///
/// One `bash` runs all commands, in an empty folder that is also `HOME`. `EMBER_ENDPOINTS` names
/// the first node. Node 1 has the address `$N1`, the API `$API1`, the port `$PORT1` and the process
/// `$PID1`. `$SPARE` is the first of eight free ports. The amount of spaces is not compared.
/// `Fixtures/eventually.sh` says what `eventually` may wait for. `Tests/Tools/bin` is in `PATH`.
/// Background jobs are killed after the last command.
/// A secured cluster has `$CERT` and `$KEY`, a client certificate with the name alice.
struct Transcript {
    struct Step: Equatable {
        /// The comments and the command, as the file has them.
        var source: [String] = []
        var command = ""
        var output: [String] = []
    }

    static let folder = Repository.root + "/Tests/Tools/Transcripts"

    private(set) var steps: [Step] = []

    static func names() throws -> [String] {
        try FileManager.default.contentsOfDirectory(atPath: folder)
            .filter { $0.hasSuffix(".txt") }.map { String($0.dropLast(4)) }.sorted()
    }

    init(named name: String) throws {
        self.init(try String(contentsOfFile: "\(Self.folder)/\(name).txt", encoding: .utf8))
    }

    init(_ text: String) {
        var pending: [String] = []
        for line in text.components(separatedBy: "\n") {
            if line.hasPrefix("$ ") {
                steps.append(Step(source: pending + [line], command: String(line.dropFirst(2))))
                pending = []
            } else if line.isEmpty || line.hasPrefix("# ") || line == "#" || steps.isEmpty {
                pending.append(line)
            } else if line.hasPrefix("> "), pending.isEmpty, steps[steps.count - 1].output.isEmpty {
                steps[steps.count - 1].source.append(line)
                steps[steps.count - 1].command += "\n" + line.dropFirst(2)
            } else {
                steps[steps.count - 1].output += pending + [line]
                pending = []
            }
        }
    }

    /// The value of a line `# name: value` before the first command; empty for `# name`.
    func header(_ name: String) -> String? {
        steps.first?.source.first { $0 == "# \(name)" || $0.hasPrefix("# \(name): ") }
            .map { String($0.dropFirst(name.count + 4)) }
    }

    /// The operations in all its lines `# covers:`.
    var coveredOperations: [String] {
        (steps.first?.source ?? []).filter { $0.hasPrefix("# covers: ") }
            .flatMap { $0.components(separatedBy: " ").dropFirst(2) }
    }

    /// After each command the script prints a separator and the exit code.
    var script: String {
        let prelude = """
            exec 2>&1 </dev/null
            source "$REPOSITORY/Tests/IntegrationTests/Fixtures/eventually.sh"
            set +eu

            """
        return prelude + steps.map { "\($0.command)\nprintf '\\036%d\\036' $?\n" }.joined()
    }

    /// The lines of each command in the output of the script, as far as the commands have ended.
    static func outputs(in text: String) -> [[String]] {
        let parts = text.components(separatedBy: "\u{1E}")
        return stride(from: 0, to: parts.count - 1, by: 2).map { index in
            var lines = parts[index].components(separatedBy: "\n")
            // Only a slow machine gets these lines.
            lines.removeAll { $0.hasPrefix("progress: ") }
            while lines.last == "" { lines.removeLast() }
            return parts[index + 1] == "0" ? lines : lines + ["[exit \(parts[index + 1])]"]
        }
    }

    /// The file with these outputs. An output that matches keeps its text, and so its `…`.
    func rewritten(with outputs: [[String]]) -> String {
        zip(steps, outputs).flatMap { step, output in
            step.source + (Self.matches(output[...], step.output[...]) ? step.output : output)
        }.joined(separator: "\n") + "\n"
    }

    static func matches(_ lines: ArraySlice<String>, _ expected: ArraySlice<String>) -> Bool {
        guard let pattern = expected.first else { return lines.isEmpty }
        if pattern == "…" {
            // It must not hide a failure.
            let skippable = lines.prefix { !$0.hasPrefix("[exit ") }.count
            return (0...skippable).contains { matches(lines.dropFirst($0), expected.dropFirst()) }
        }
        guard let line = lines.first, matches(line: line, pattern) else { return false }
        return matches(lines.dropFirst(), expected.dropFirst())
    }

    private static func matches(line: String, _ pattern: String) -> Bool {
        func squeezed(_ text: String) -> String {
            text.split(separator: " ").joined(separator: " ")
        }
        let parts = squeezed(pattern).components(separatedBy: "…")
        let expression = parts.map(NSRegularExpression.escapedPattern).joined(separator: ".*")
        let text = squeezed(line)
        return text == squeezed(pattern)
            || text.range(of: "^\(expression)$", options: .regularExpression) != nil
    }
}

/// Replaces what differs from run to run: ports, ids, folders, times, durations and sizes.
struct Normalizer {
    /// The port of the first node. It becomes 17001, and its HTTP port 18001.
    var basePort: Int
    var portCount: Int
    /// In the order of the nodes. The first one becomes `node0001`.
    var nodeIDs: [String]
    var folder: String

    func normalize(_ output: String) -> String {
        var text = output.replacingOccurrences(of: folder, with: "~")
        for (index, id) in nodeIDs.enumerated() {
            for form in [id, String(id.prefix(8))] {
                text = text.replacingOccurrences(of: form, with: "node000\(index + 1)")
            }
        }
        let rules = [
            (#"\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b"#, "<uuid>"),
            (#"\b\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?Z?"#, "<time>"),
            (#"\b([0-9a-f]{64}|[0-9a-f]{40}|[0-9a-f]{8})\b"#, "<hex-id>"),
            (#"\b(\d+(\.\d+)? ?ms|\d+(\.\d+)?s|\d+m\d\ds)\b"#, "<t>"),
            (#"\b\d+(\.\d)? (B|[KMG]iB)\b"#, "<size>"),
        ]
        for (pattern, name) in rules {
            text = text.replacingOccurrences(of: pattern, with: name, options: .regularExpression)
        }
        // Only a number after a colon is a port. Others may be slots.
        return text.replacing(#/:(\d{5})\b/#) { match in
            let port = Int(match.1) ?? 0
            let offset = [0, 1_000, 10_000].first { (0..<portCount).contains(port - $0 - basePort) }
            return offset == nil ? String(match.0) : ":\(port - basePort + 17_001)"
        }
    }
}
