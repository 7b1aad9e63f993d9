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
        ("door doors", "port, client or API"),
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
