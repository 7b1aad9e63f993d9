import EmberCluster

/// The words of one request.
package typealias Request = [[UInt8]]

/// Draws random requests from the rows of some families. One seed gives one sequence.
package struct CommandGenerator {
    /// The hash tag of the keys, with its braces.
    package var tag = "{t}"
    /// In Unix milliseconds.
    package var now: Int64 = 1_700_000_000_000
    /// One request in so many is damaged, and then most likely invalid. Nil damages none.
    package var mutationInterval: Int? = 12
    /// The repetitions in a row are up to so many times longer, until a request has 10,000 words.
    package var repetitionFactor = 1
    /// If set, each repetition has exactly this length, and repeats one draw.
    package var repetitionCount: Int?

    private var random: SplitMix64
    private let families: [CommandFamily]
    /// The rows that are drawn now, each once for each unit of its weight.
    private var rows: [Pattern]
    /// The first one is the string `12`.
    private var payloads: [[UInt8]] = [[0, 192, 12, 10, 0, 60, 42, 248, 81, 92, 4, 188, 213]]

    private var words: Request = []
    private var word: [UInt8]?
    private var lastCount = 1

    package init(seed: UInt64, families: [CommandFamily] = CommandFamily.all) {
        random = SplitMix64(seed: seed)
        self.families = families
        rows = (families + [.keys]).flatMap(\.rows).map(\.pattern)
    }

    package mutating func next() -> Request {
        var request = draw(rows[below(rows.count)])
        if let mutationInterval, below(mutationInterval) == 0 { mutate(&request) }
        return request
    }

    /// Draws from a random part of the rows from now on. Values grow large only while the commands
    /// that shrink them are left out (Groce et al.: "Swarm Testing", ISSTA 2012).
    package mutating func chooseRows() {
        var chosen: [(pattern: Pattern, weight: Int)] = []
        let favorite = below(families.count)
        for (index, family) in families.enumerated() where index == favorite || below(4) == 0 {
            chosen += family.rows.filter { _ in below(4) > 0 }
        }
        chosen += CommandFamily.keys.rows.filter { _ in below(4) == 0 }
        guard !chosen.isEmpty else { return }
        rows = chosen.flatMap { repeatElement($0.pattern, count: $0.weight) }
    }

    /// So many undamaged requests of each row.
    package mutating func samples(perRow count: Int) -> [Request] {
        families.flatMap(\.rows).flatMap { row in (0..<count).map { _ in draw(row.pattern) } }
    }

    /// Offers a reply of `DUMP` to later draws of `<payload>`.
    package mutating func remember(payload: [UInt8]) {
        if payloads.count < 16 { payloads.append(payload) } else { payloads[below(16)] = payload }
    }

    /// A random number from 0 to `bound - 1`, for the caller's own decisions too.
    package mutating func below(_ bound: Int) -> Int { Int(random.next() % UInt64(bound)) }

    // MARK: Drawing

    private mutating func draw(_ row: Pattern) -> Request {
        words = []
        emit(row)
        endWord()
        return words
    }

    private mutating func emit(_ pattern: Pattern) {
        switch pattern {
        case .text(let text): append(text)
        case .space: endWord()
        case .sequence(let parts): for part in parts { emit(part) }
        case .choice(let options): emit(options[below(options.count)])
        case .repetition(let body, let limit, let kind):
            if let repetitionCount { return emit(body, times: repetitionCount, kind) }
            let most = max(limit, min(limit * repetitionFactor, 10_000 - words.count))
            let count = kind == .asBefore ? lastCount : 1 + below(most)
            if kind == .announced { append(Array("\(count)".utf8)) }
            for _ in 0..<count {
                endWord()
                emit(body)
            }
            lastCount = count
        case .integer(let range): append(Array("\(integer(in: range))".utf8))
        case .repeatedText(let text, let range):
            var whole = text
            let count = text.count * Int(integer(in: range))
            while whole.count < count { whole += whole }
            append(Array(whole[..<count]))
        case .time(let unit, let range): append(Array("\(now / unit + integer(in: range))".utf8))
        case .tag: append(Array(tag.utf8))
        case .payload: append(payloads[below(payloads.count)])
        }
    }

    private mutating func emit(_ body: Pattern, times count: Int, _ kind: Pattern.Count) {
        if kind == .announced { append(Array("\(count)".utf8)) }
        endWord()
        let start = words.count
        emit(body)
        endWord()
        words += repeatElement(Array(words[start...]), count: count - 1).joined()
    }

    private mutating func integer(in range: ClosedRange<Int64>) -> Int64 {
        Int64.random(in: range, using: &random)
    }

    private mutating func append(_ text: [UInt8]) { word = (word ?? []) + text }

    private mutating func endWord() {
        if let word { words.append(word) }
        word = nil
    }

    // MARK: Damage

    private static let oddWords = [
        "", "x", "0", "1", "-1", "2", "1.5", "01", "+1", " 1", "1 ", "nan", "inf", "-", "+", "(",
        "[", "*", "$", "9223372036854775807", "-9223372036854775808", "9223372036854775808",
        "18446744073709551616",
    ].map { Array($0.utf8) }

    /// Leaves the name of the command as it is.
    private mutating func mutate(_ request: inout Request) {
        let odd = Self.oddWords[below(Self.oddWords.count)]
        guard request.count > 1 else { return request.append(odd) }
        let position = 1 + below(request.count - 1)
        let other = 1 + below(request.count - 1)
        switch below(8) {
        case 0: request.remove(at: position)
        case 1: request.removeSubrange(position...)
        case 2: request.append(odd)
        case 3: request += request[position...].prefix(2)
        case 4: request.swapAt(position, other)
        case 5: request[position] = request[position].map { (65...90).contains($0) ? $0 + 32 : $0 }
        default: request[position] = odd
        }
    }
}

extension [[UInt8]] {
    package init(words: String...) { self = words.map { [UInt8]($0.utf8) } }

    /// The name of the command, in lower case.
    package var name: String { word(0) }

    /// A word in lower case; empty if the request is shorter.
    package func word(_ index: Int) -> String {
        index < count ? String(decoding: self[index], as: UTF8.self).lowercased() : ""
    }

    /// Whether the command may wait for a key.
    package var mayBlock: Bool {
        let name = name
        return ["bl", "br", "bz", "xread"].contains { name.hasPrefix($0) }
    }

    /// The request as `redis-cli` takes it.
    package var commandLine: String { map(quoted).joined(separator: " ") }
}

/// Quotes and escapes the bytes unless they are a plain word. Cuts long ones short.
func quoted(_ bytes: [UInt8]) -> String {
    let text = bytes.prefix(120).map { byte in
        (32..<127).contains(byte) && byte != 34 && byte != 92
            ? String(Unicode.Scalar(byte)) : "\\x\(byte < 16 ? "0" : "")\(String(byte, radix: 16))"
    }.joined()
    if bytes.count > 120 { return "\"\(text)…\"(\(bytes.count) bytes)" }
    return text.isEmpty || text.contains { " \\'".contains($0) } ? "\"\(text)\"" : text
}
