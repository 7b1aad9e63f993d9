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
/// A task may be shown as a pair of alternatives: an `sh` block that begins with `# With emberctl`,
/// and directly after it one that begins with `# With curl`. Each may be followed directly by its
/// own output. A page with pairs is run once for each tool, and all other steps are in both runs.
///
/// Comments, each on one line, steer the test:
///
///     <!-- test: COMMAND -->      The command runs once, and must succeed.
///     <!-- until: CONDITION -->   The test polls until it holds; see `Fixtures/eventually.sh`.
///     <!-- varies: A | B -->      The numbers in these fragments of the output block on the next
///                                 line differ from run to run. See ``ShownOutput``.
///     <!-- not run: REASON -->    The block on the next line cannot be run.
///     <!-- long tier: TEST -->    The block on the next line needs more than CI has, such as a
///                                 compiler. This test of the long tier runs it.
///     <!-- run by: SCRIPT -->     The page needs more than CI has. This script runs its commands.
///                                 Several scripts may share them, and are separated by spaces.
struct ManualPage {
    /// The tool that the reader uses to operate the cluster.
    enum Tool: String, CaseIterable {
        case emberctl
        case curl
    }

    struct Step {
        /// Where it begins in the page, from 1.
        var line: Int
        var heading: String
        var script: String
        var shown: ShownOutput?
        /// Nil unless the step is one of a pair of alternatives.
        var tool: Tool?
        /// Whether the reader sees nothing between the previous step, or its output, and this one.
        var isAdjacent: Bool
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
    /// Whether the last thing parsed is a step or its output.
    private var isAfterStep = false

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
                    isAfterStep = false
                } else if Self.comment("long tier", in: previous) != nil {
                    isAfterStep = false
                } else {
                    addBlock(Array(lines[(index - 1)..<end]), at: index, after: previous)
                }
                index = end + 1
            } else if let command = Self.comment("test", in: line) {
                // With `eval`, `set -e` also ends the script if the first part of `a && b` fails.
                addStep("eval " + Self.quoted(command), at: index)
            } else if let condition = Self.comment("until", in: line) {
                addStep("eventually " + Self.quoted(condition), at: index)
            } else if let script = Self.comment("run by", in: line) {
                runner = script
            } else if line.contains("```") || (line.hasPrefix("    ") && previous.isEmpty) {
                faults.append("line \(index): an indented block is not run; use a fence")
            } else {
                prose.append(line)
                if !line.isEmpty, !line.hasPrefix("<!--") { isAfterStep = false }
            }
        }
        checkPairs()
    }

    /// - Parameter block: The opening fence, and the lines of the body.
    private mutating func addBlock(_ block: [String], at line: Int, after previous: String) {
        let info = block[0].dropFirst(3)
        let words = info.split(separator: " ").map(String.init)
        let text = block.dropFirst().joined(separator: "\n")
        switch words.first {
        case "sh":
            let mark = block.dropFirst().first ?? ""
            let tool = Tool.allCases.first { mark == "# With \($0.rawValue)" }
            addStep(text, at: line, tool: tool)
        case "python":
            addStep("python3 - <<'END'\n\(text)\nEND", at: line)
        case "text" where !steps.isEmpty && steps.last?.shown == nil:
            if steps.last?.tool != nil, !isAfterStep {
                faults.append("line \(line): the output of an alternative must follow it directly")
            }
            let fragments = Self.comment("varies", in: previous)?.components(separatedBy: " | ")
            do {
                steps[steps.count - 1].shown = try ShownOutput(text, varying: fragments ?? [])
            } catch {
                faults.append("line \(line): \(error)")
            }
        case "ini", "yaml", "swift":
            isAfterStep = false
            guard words.count == 2 else { return }
            addStep("cat >\(words[1]) <<'END'\n\(text)\nEND", at: line)
        default:
            faults.append("line \(line): a '\(info)' block is not run; use sh, or give a reason")
        }
    }

    private mutating func addStep(_ script: String, at line: Int, tool: Tool? = nil) {
        let heading = prose.last { $0.hasPrefix("#") } ?? ""
        let title = String(heading.drop { $0 == "#" || $0 == " " })
        steps.append(
            Step(line: line, heading: title, script: script, tool: tool, isAdjacent: isAfterStep))
        isAfterStep = true
    }

    private mutating func checkPairs() {
        var pairedLines: Set<Int> = []
        for (first, second) in zip(steps, steps.dropFirst()) {
            guard first.tool == .emberctl, second.tool == .curl, second.isAdjacent else { continue }
            pairedLines.formUnion([first.line, second.line])
        }
        for step in steps where step.tool != nil && !pairedLines.contains(step.line) {
            faults.append(
                "line \(step.line): a pair is '# With emberctl' directly followed by '# With curl'")
        }
    }

    private static func quoted(_ command: String) -> String {
        "'" + command.replacingOccurrences(of: "'", with: #"'\''"#) + "'"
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

    /// One tool for each run that the page needs. Without pairs, either tool gives the same run.
    ///
    /// - Parameter chosen: The only tool to test, or nil for both.
    func runs(limitedTo chosen: Tool?) -> [Tool] {
        guard !steps.isEmpty else { return [] }
        if let chosen { return [chosen] }
        let hasPairs = steps.contains { $0.tool != nil }
        return hasPairs ? Tool.allCases : [Tool.emberctl]
    }

    /// The page without the alternatives for the other tool.
    func variant(for tool: Tool) -> ManualPage {
        var page = self
        page.steps = steps.filter { $0.tool == nil || $0.tool == tool }
        return page
    }

    /// Moves the ports of the pages to `base` and on, and their hosts 10.0.0.x to loopback.
    static func relocated(_ text: String, to base: Int) -> String {
        let moved = text.replacing(#/(70|75|80)([0-2][0-9])(?![0-9])|[0-9]+/#) { match in
            guard let hundreds = match.1.flatMap({ Int($0) }),
                let number = match.2.flatMap({ Int($0) }),
                (1...Self.portCount).contains(number)
            else { return String(match.0) }
            return String(base + (hundreds - 70) * 100 + number - 1)
        }
        return moved.replacingOccurrences(of: "10.0.0.", with: "127.0.0.")
    }

    /// The steps as one script. Each announces itself by a line `@line N`.
    func script(base: Int) -> String {
        steps.map { step in
            "printf '\\n@line \(step.line)\\n'\n\(Self.relocated(step.script, to: base))\n"
        }.joined()
    }

    /// One report for each step whose output contradicts the page. A request may be refused only
    /// if the page shows that status.
    func differences(from output: String, base: Int) -> [String] {
        let sections = Array(output.components(separatedBy: "\n@line ").dropFirst())
        var reports: [String] = []
        for (step, section) in zip(steps, sections) {
            // The first line is the rest of the announcement.
            let lines = Array(section.components(separatedBy: "\n").dropFirst())
            let missing = step.shown?.lines(missingFrom: lines, base: base) ?? []
            let shown = step.shown?.text ?? ""
            let refused = lines.filter {
                $0.hasPrefix("@refused ") && !shown.contains($0.suffix(3))
            }
            guard !missing.isEmpty || !refused.isEmpty else { continue }
            let printed = lines.joined(separator: "\n")
            reports.append(
                "line \(step.line): missing \(missing), unexpected \(refused), in:\n\(printed)")
        }
        if sections.count < steps.count {
            reports.append("line \(steps[sections.count].line): the script ended before this step")
        }
        return reports
    }

    /// The headings with commands that a script of `Tests/System/Packaging` leaves out. Such a
    /// script runs the commands under a heading with a line `follow [$PAGE] HEADING [MACHINE…]`.
    func headings(notFollowedBy script: String) -> [String] {
        let call = #/ *follow (?:"?\$\w+"? )?['"]?(.+?)['"]?(?: \d+)*(?: "(?:s/|\$).*)?/#
        let followed = script.components(separatedBy: "\n")
            .compactMap { $0.wholeMatch(of: call) }.map { String($0.1) }
        return steps.map(\.heading).filter { !followed.contains($0) }
    }
}
