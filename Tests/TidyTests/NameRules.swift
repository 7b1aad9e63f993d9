/// Names are the standard terms of the field: an engineer of Redis or etcd can guess them.
enum NameRules {
    /// The forms of a private word, and the terms to choose from.
    private static let privateWords: [(forms: String, terms: String)] = [
        ("duty duties", "assignment or controller"),
        ("settle settles settled settling settlement", "quiesce, drain, flush, resolve or sift"),
        ("standstill standstills", "pause"),
        ("look looks looked looking", "poll, check or refresh"),
        ("tell tells told telling untold", "propagate, report or notify"),
        ("life lives", "boot"),
        ("board boards", "published state"),
        ("lane lanes", "I/O thread"),
        ("card cards", "client info"),
        ("lineage lineages", "history"),
        ("patience patient", "timeout or delay"),
        ("keeper keepers", "writer or thread"),
        ("glance glances", "summary"),
        ("figure figures", "metrics"),
        ("inquiry inquiries inquire", "query"),
        ("signs", "heartbeat"),
        ("calm calmed calming", "barrier or heal"),
        ("twin twins", "clone"),
        ("rival rivals", "second leader"),
        ("obituary obituaries", "death notice"),
        ("obstacle obstacles", "blocker"),
        ("harm harms", "risk"),
    ]

    /// Private words that are no common English either, so prose does without them too. Each
    /// stands for all words that begin with it.
    private static let privateStems: [(stem: String, terms: String)] = [
        ("vouch", "confirm or certify"),
        ("stranger", "anonymous client, non-member or outsider"),
        ("guest", "client or connection"),
        ("abroad", "in another cluster"),
        ("dissent", "veto"),
        ("equip", "configure"),
        ("mend", "fix or repair"),
        ("door", "port, client or API"),
    ]

    private static let terms = Dictionary(
        uniqueKeysWithValues: privateWords.flatMap { word in
            word.forms.split(separator: " ").map { (Array($0.utf8), word.terms) }
        })

    /// Checks the identifiers of a Swift file, and its name.
    static func privateWords(_ file: SourceFile) -> [Finding] {
        guard file.isSwift else { return [] }
        let inName = matches(in: Array(file.name.utf8)).map { (line: 0, word: $0.word) }
        let inCode = matches(in: file.code).map { (line: file.line(at: $0.offset), word: $0.word) }
        return (inName + inCode).map { line, word in
            file.finding(
                line: line, "`\(String(decoding: word, as: UTF8.self))` is a private word",
                "use \(terms[word, default: ""])")
        }
    }

    /// Checks all text of a Swift or Markdown file, and its name.
    static func privateWordsInProse(_ file: SourceFile) -> [Finding] {
        guard file.isSwift || file.path.hasSuffix(".md"),
            !file.path.hasPrefix("Tests/TidyTests/NameRule")
        else { return [] }
        return privateStems.flatMap { stem, terms in
            let lines =
                starts(of: stem, in: Array(file.name.utf8)).map { _ in 0 }
                + starts(of: stem, in: file.bytes).map(file.line(at:))
            return lines.map {
                file.finding(line: $0, "`\(stem)` is a private word", "use \(terms)")
            }
        }
    }

    /// A *place* is a `BootPlace`. A file that does not name that type may only pass one on: as a
    /// member, or behind an argument label.
    static func overloadedTerm(_ file: SourceFile) -> [Finding] {
        guard file.isSwift, file.code(has: "BootPlace").isEmpty else { return [] }
        let code = file.code
        return starts(of: "place", in: code).compactMap { start in
            let before = String(decoding: code[..<start].suffix(4), as: UTF8.self)
            let after = String(decoding: code[(start + 5)...].prefix(3), as: UTF8.self)
            let isOtherWord = after.prefixMatch(of: /[a-rt-z]/) != nil
            let isIdiom = before.lowercased().hasSuffix("in") || before == "six_"
            let isMember = before.hasSuffix(".") && after.first?.isLetter != true
            let isLabel = after.prefixMatch(of: /: [^A-Z\[(]/) != nil
            guard !isOtherWord, !isIdiom, !isMember, !isLabel else { return nil }
            return file.finding(
                at: start, "a place is a node's kernel and directory",
                "use index, position, offset or location")
        }
    }

    /// Where a word begins with `stem`: behind no letter, or with a capital within a name.
    private static func starts(of stem: String, in text: [UInt8]) -> [Int] {
        let small = Array(stem.utf8)
        let capital = [small[0] - 0x20] + small.dropFirst()
        let alone = Search.all(small, in: text).filter {
            $0 == 0 || !(0x61...0x7A).contains(text[$0 - 1] | 0x20)
        }
        return (alone + Search.all(capital, in: text)).sorted()
    }

    /// A word is a run of small letters, with the capital before it.
    private static func matches(in text: [UInt8]) -> [(offset: Int, word: [UInt8])] {
        var found: [(offset: Int, word: [UInt8])] = []
        var word: [UInt8] = []
        var offset = 0
        while offset <= text.count {
            let byte = offset < text.count ? text[offset] : 0
            let isSmall = byte >= 0x61 && byte <= 0x7A
            if !isSmall, !word.isEmpty {
                if terms[word] != nil { found.append((offset - word.count, word)) }
                word.removeAll(keepingCapacity: true)
            }
            if isSmall || (byte >= 0x41 && byte <= 0x5A) { word.append(byte | 0x20) }
            offset += 1
        }
        return found
    }
}
