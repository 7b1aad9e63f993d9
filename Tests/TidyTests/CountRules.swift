/// Counts that say whether each rule still stands in one place. They are ratchets: lower a limit
/// when its count falls.
enum CountRules {
    static let storedPropertyLimit = 30
    static let levelConditionLimit = 10
    static let settingFileLimit = 3

    /// A type has behaviour if it is a class or an actor, or has a mutating function.
    static func storedProperties(in files: [SourceFile]) -> [Finding] {
        let bodies = files.filter(\.isProduct).flatMap(TypeBody.all)
        let mutable = Set(bodies.filter(\.hasMutatingFunction).map(\.name))
        return bodies.filter { $0.isReference || mutable.contains($0.name) }.compactMap { body in
            let count = body.storedPropertyCount
            guard count > storedPropertyLimit else { return nil }
            return body.file.finding(
                at: body.range.lowerBound, "\(body.name) has \(count) stored properties",
                "cut out a machine that owns some; the limit is \(storedPropertyLimit)")
        }
    }

    /// A condition on a feature level is a comparison with a level's name.
    static func levelConditions(in files: [SourceFile]) -> [Finding] {
        let comparison = /[<>]=? (FeatureLevel)?\.[a-z]+th\b/
        let found = files.filter(\.isProduct).flatMap { file in
            ["seventh", "eighth", "ninth", "tenth"].flatMap(file.code(has:))
                .filter { file.text(ofLine: file.line(at: $0)).contains(comparison) }
                .map {
                    file.finding(at: $0, "a condition on a level", "use `ClusterCommand.level`")
                }
        }
        return found.count > levelConditionLimit ? found : []
    }

    /// Shared code reads the table of settings, and names none. A setting is named in its row and
    /// where it acts. The simulator does not count, because it sets values as an operator does.
    static func filesOfSetting(_ name: String, in files: [SourceFile]) -> [Finding] {
        let product = files.filter { $0.isProduct && !$0.path.hasPrefix("Sources/Simulation/") }
        let found = product.compactMap { file in
            file.code(has: name).first.map {
                file.finding(at: $0, name, "use `ClusterSetting.all`")
            }
        }
        return found.count > settingFileLimit ? found : []
    }

    /// What differs between routes stands in their rows.
    static func branchesOnOperations(_ file: SourceFile) -> [Finding] {
        guard file.isProduct, file.path.hasPrefix("Sources/Server/") else { return [] }
        let branch = /switch .*operationID|operationID\??( [=!]=|\.has)|contains\(.*operationID/
        return Set(file.code(has: "operationID").map(file.line(at:))).sorted()
            .filter { file.text(ofLine: $0).contains(branch) }
            .map { file.finding(line: $0, "a branch on an operation", "use a field of its route") }
    }
}

/// The braces of a type or an extension, in formatted code.
private struct TypeBody {
    let file: SourceFile
    let name: String
    let isReference: Bool
    let range: Range<Int>

    static func all(in file: SourceFile) -> [TypeBody] {
        ["struct", "class", "actor", "extension"].flatMap { keyword in
            file.code(has: keyword).compactMap { start -> TypeBody? in
                let name = file.code[(start + keyword.count)...].dropFirst()
                    .prefix { Search.isWord($0) || $0 == UInt8(ascii: ".") }
                    .split(separator: UInt8(ascii: ".")).last
                guard let name, Character(Unicode.Scalar(name[name.startIndex])).isUppercase,
                    let open = file.code[start...].firstIndex(of: UInt8(ascii: "{")),
                    let end = Search.end(ofBracketAt: open, in: file.code)
                else { return nil }
                return TypeBody(
                    file: file, name: String(decoding: name, as: UTF8.self),
                    isReference: keyword == "class" || keyword == "actor", range: open..<end)
            }
        }
    }

    var hasMutatingFunction: Bool { !members(with: "mutating").isEmpty }

    var storedPropertyCount: Int {
        (members(with: "let") + members(with: "var")).count { line in
            let text = String(decoding: file.code[file.range(ofLine: line)], as: UTF8.self)
            guard !text.contains("static ") else { return false }
            guard text.prefix(while: { $0 != "=" }).contains("{") else { return true }
            let next = text.hasSuffix("{") ? file.text(ofLine: line + 1) : text
            return next.contains("willSet") || next.contains("didSet")
        }
    }

    /// The lines with this word that are one level deeper than the closing brace.
    private func members(with word: String) -> [Int] {
        let depth = file.indentation(ofLine: file.line(at: range.upperBound - 1)) + 4
        return Set(file.code(has: word).filter(range.contains).map(file.line(at:)))
            .filter { file.indentation(ofLine: $0) == depth }
    }
}

extension SourceFile {
    fileprivate var isProduct: Bool { isSwift && path.hasPrefix("Sources/") }

    fileprivate func indentation(ofLine line: Int) -> Int {
        bytes[range(ofLine: line)].prefix(while: Search.isSpace).count
    }
}
