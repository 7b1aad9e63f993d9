import Foundation
import TestKit

/// A Markdown page of the documentation: the commands that it shows, and its links.
///
/// What a fenced block means:
///
///     sh, python       It is run.
///     text             The output of the block before it. `…` stands for what is left out.
///     ini NAME         It is saved as the file NAME. The same holds for `yaml`.
///     ini, yaml, swift It is only shown.
///
/// Three comments, each on one line, steer the test:
///
///     <!-- not run: REASON -->   The block on the next line cannot be run.
///     <!-- test: COMMAND -->     The test repeats the command here until it succeeds.
///     <!-- run by: SCRIPT -->    The page needs more than CI has. This script runs its commands.
struct ManualPage {
    struct Step: Equatable {
        /// Where it begins in the page, from 1.
        var line: Int
        var script: String
        /// The lines that the page shows as its output.
        var shown: [String] = []
    }

    private(set) var steps: [Step] = []
    /// The reasons of the blocks that are not run.
    private(set) var skipped: [String] = []
    /// What looks like a command, and is neither run nor marked.
    private(set) var faults: [String] = []
    /// The script that runs the page in place of the test, from the root of the repository.
    private(set) var runner: String?
    /// The lines outside of blocks.
    private var prose: [String] = []

    init(_ text: String) {
        let lines = text.components(separatedBy: "\n")
        var index = 0
        while index < lines.count {
            let line = lines[index]
            let previous = index > 0 ? lines[index - 1] : ""
            index += 1
            if line.hasPrefix("```") {
                let end = lines[index...].firstIndex(of: "```") ?? lines.count
                if let reason = Self.comment("not run", in: previous) {
                    skipped.append(reason)
                } else {
                    addBlock(line.dropFirst(3), Array(lines[index..<end]), at: index)
                }
                index = end + 1
            } else if let command = Self.comment("test", in: line) {
                let quoted = command.replacingOccurrences(of: "'", with: #"'\''"#)
                steps.append(Step(line: index, script: "eventually '\(quoted)'"))
            } else if let script = Self.comment("run by", in: line) {
                runner = script
            } else if line.contains("```") || (line.hasPrefix("    ") && previous.isEmpty) {
                faults.append("line \(index): an indented block is not run; use a fence")
            } else {
                prose.append(line)
            }
        }
    }

    private mutating func addBlock(_ info: Substring, _ body: [String], at line: Int) {
        let words = info.split(separator: " ").map(String.init)
        let text = body.joined(separator: "\n")
        switch words.first {
        case "sh":
            steps.append(Step(line: line, script: text))
        case "python":
            steps.append(Step(line: line, script: "python3 - <<'END'\n\(text)\nEND"))
        case "text" where steps.last?.shown == []:
            steps[steps.count - 1].shown = body
        case "ini", "yaml", "swift":
            guard words.count == 2 else { return }
            steps.append(Step(line: line, script: "cat >\(words[1]) <<'END'\n\(text)\nEND"))
        default:
            faults.append("line \(line): a '\(info)' block is not run; use sh, or give a reason")
        }
    }

    private static func comment(_ name: String, in line: String) -> String? {
        let start = "<!-- \(name): "
        let end = " -->"
        guard line.hasPrefix(start), line.hasSuffix(end) else { return nil }
        let text = line.dropFirst(start.count).dropLast(end.count)
        return text.isEmpty ? nil : String(text)
    }

    // MARK: Links

    /// The targets of the links that stay in the repository.
    var links: [String] {
        let text = prose.joined(separator: "\n")
        let inline = text.matches(of: #/\]\(([^)\s]+)\)/#).map { String($0.1) }
        let defined = prose.compactMap { $0.wholeMatch(of: #/\[[^\]]+\]: (\S+)/#) }
        return (inline + defined.map { String($0.1) }).filter { !$0.contains("://") }
    }

    /// The anchors of the headings, as GitHub makes them.
    var anchors: [String] {
        prose.filter { $0.hasPrefix("#") }.map { heading in
            heading.drop { $0 == "#" }.dropFirst().lowercased()
                .filter { $0.isLetter || $0.isNumber || " -_".contains($0) }
                .replacingOccurrences(of: " ", with: "-")
        }
    }

    // MARK: Running

    /// The ports from 7001 that the pages may use, with their Sentinel ports from 7501 and their
    /// HTTP ports from 8001.
    static let portCount = 20

    /// The steps as one script. Each announces itself by a line `@line N`. The ports of the pages
    /// move to `base` and on, and their hosts 10.0.0.x to loopback.
    func script(base: Int) -> String {
        steps.map { step in
            let moved = step.script.replacing(#/(70|75|80)([0-2][0-9])(?![0-9])|[0-9]+/#) { match in
                guard let hundreds = match.1.flatMap({ Int($0) }),
                    let number = match.2.flatMap({ Int($0) }),
                    (1...Self.portCount).contains(number)
                else { return String(match.0) }
                return String(base + (hundreds - 70) * 100 + number - 1)
            }
            return "printf '\\n@line \(step.line)\\n'\n"
                + moved.replacingOccurrences(of: "10.0.0.", with: "127.0.0.") + "\n"
        }.joined()
    }

    /// Where the output of the script contradicts the page. Ids, numbers and spacing may differ,
    /// and there may be more lines. A request may be refused only if the page shows that status.
    func differences(from output: String) -> [String] {
        zip(steps, output.components(separatedBy: "\n@line ").dropFirst()).compactMap {
            step, printed in
            let lines = printed.components(separatedBy: "\n")
            let shapes = Set(lines.map(Self.shape))
            let missing = step.shown.filter { !["…", ""].contains(Self.shape(of: $0)) }
                .filter { !shapes.contains(Self.shape(of: $0)) }
            let refused = lines.filter { line in
                line.hasPrefix("@refused ") && !step.shown.joined().contains(line.suffix(3))
            }
            guard !missing.isEmpty || !refused.isEmpty else { return nil }
            return "line \(step.line): missing \(missing), unexpected \(refused), in:\n\(printed)"
        }
    }

    private static func shape(of line: String) -> String {
        line.replacing(#/[0-9a-f]{8}[0-9a-f\-]*…?|[0-9]+/#, with: "#")
            .split(separator: " ").joined(separator: " ")
    }
}
