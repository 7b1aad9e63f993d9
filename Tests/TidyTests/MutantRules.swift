/// Planted bugs are for Tests/Mutants alone: what everybody else builds does not have them.
enum MutantRules {
    static let condition = "EMBER_MUTANTS"

    static let definitions = [
        "Sources/EmberCluster/Support/Mutant.swift",
        "Sources/Platform/HostSystem/RuntimeMutant.swift",
    ]

    /// Where the condition may be named: its definitions, and the commands that build with it.
    private static let folders =
        definitions + [
            "Sources/Simulation/ember-sim/", "Tests/Mutants/",
            "Tests/TidyTests/MutantRule",
        ]

    static func condition(_ file: SourceFile) -> [Finding] {
        guard !folders.contains(where: file.path.hasPrefix) else { return [] }
        return Search.all(Array(condition.utf8), in: file.bytes).map {
            file.finding(
                at: $0, "\(condition) would plant bugs in what is built here",
                "leave it to Tests/Mutants/run; ask `Mutant.….isPlanted`, which is false elsewhere")
        }
    }

    /// A bug is a statement of its own, so that the real condition reads alone.
    static func ownLine(_ file: SourceFile) -> [Finding] {
        guard file.sourceTarget != nil, file.isSwift else { return [] }
        return file.code(has: ".isPlanted").compactMap { offset in
            let line = file.text(ofLine: file.line(at: offset))
            guard line.prefixMatch(of: #/\s*if (Runtime)?Mutant\.\w+\.isPlanted(,| \{)/#) == nil
            else {
                return nil
            }
            return file.finding(
                at: offset, "a planted bug hides the real condition",
                "begin a statement with `if Mutant.….isPlanted`")
        }
    }

    /// A bug that is listed, but stands nowhere in the code, could never be caught.
    static func unplanted(of definition: String, in files: [SourceFile]) -> [Finding] {
        guard let list = files.first(where: { $0.path == definition }) else {
            return [Finding(path: definition, line: 0, reason: "missing", remedy: "fix this rule")]
        }
        let sources = files.filter { $0.path.hasPrefix("Sources/") && $0.path != definition }
        return String(decoding: list.code, as: UTF8.self).matches(of: #/case (\w+) = /#).compactMap
        {
            let use = Array(".\($0.1).isPlanted".utf8)
            guard !sources.contains(where: { !Search.all(use, in: $0.code).isEmpty }) else {
                return nil
            }
            return Finding(
                path: definition, line: 0, reason: "\($0.1) is planted nowhere",
                remedy: "plant it again, or delete the case")
        }
    }
}
