// The notation of rows and pools. Spaces separate the words of a request. Parts without a space
// between them form one word, as in `<0..9>-<0..3>`.
//
//   word 'a b' ''      literal text; quotes protect spaces, brackets and the empty word
//   <name>             a pattern from the family's pools, or else from the shared ones
//   (a | b)            one of them; `(5: a | b)` takes `a` five times as often
//   [a | b]            one of them, or in half of all cases nothing
//   {a b}  {a b}40     1 to 4 times; 1 to 40 times
//   #{a}               the same, after a word that says how many times
//   ={a}               as many times as the repetition before it
//   <-5..5>            an integer
//   <ab*0..70>         the text, so many times
//   <ms+0..9> <s+0..9> the Unix time in milliseconds or seconds, plus an integer
//   <tag>              the hash tag that the keys of a request share
//   <payload>          a reply of `DUMP`

indirect enum Pattern: Sendable {
    enum Count { case free, announced, asBefore }

    case text([UInt8])
    case space
    case sequence([Pattern])
    /// A pattern stands in the list once for each unit of its weight.
    case choice([Pattern])
    case repetition(Pattern, limit: Int, Count)
    case integer(ClosedRange<Int64>)
    case repeatedText([UInt8], ClosedRange<Int64>)
    case time(unitMilliseconds: Int64, ClosedRange<Int64>)
    case tag
    case payload

    /// Traps with the text if it is malformed, or names a pool that does not exist.
    init(_ text: String, pools: [String: String]) {
        var parser = PatternParser(text: text, rest: text[...], pools: pools)
        self = parser.choice(until: nil)
    }
}

private struct PatternParser {
    let text: String
    var rest: Substring
    let pools: [String: String]

    mutating func choice(until end: Character?) -> Pattern {
        var options: [Pattern] = []
        repeat {
            let weight = weight()
            options += repeatElement(sequence(), count: weight)
        } while skip("|")
        precondition(rest.popFirst() == end, "unbalanced brackets in: \(text)")
        return options.count == 1 ? options[0] : .choice(options)
    }

    private mutating func weight() -> Int {
        rest = rest.drop(while: \.isWhitespace)
        let digits = rest.prefix(while: \.isNumber)
        guard let weight = Int(digits), skip(digits + ": ") else { return 1 }
        return weight
    }

    private mutating func sequence() -> Pattern {
        var parts: [Pattern] = []
        while let next = rest.first, !"|)]}".contains(next) { parts.append(part()) }
        while case .space? = parts.last { parts.removeLast() }
        return parts.count == 1 ? parts[0] : .sequence(parts)
    }

    private mutating func part() -> Pattern {
        if skip(" ") || skip("\n") { return .space }
        if skip("(") { return choice(until: ")") }
        if skip("[") { return .choice([.sequence([]), choice(until: "]")]) }
        if skip("{") { return repetition(.free) }
        if skip("#{") { return repetition(.announced) }
        if skip("={") { return repetition(.asBefore) }
        if skip("'") { return .text(Array(take(until: "'").utf8)) }
        if skip("<") { return reference(take(until: ">")) }
        let word = rest.prefix { !" \n|()[]{}<'".contains($0) }
        rest = rest[word.endIndex...]
        return .text(Array(word.utf8))
    }

    private mutating func repetition(_ count: Pattern.Count) -> Pattern {
        let body = choice(until: "}")
        let digits = rest.prefix(while: \.isNumber)
        rest = rest[digits.endIndex...]
        return .repetition(body, limit: Int(digits) ?? 4, count)
    }

    private func reference(_ name: Substring) -> Pattern {
        if let pool = pools[String(name)] { return Pattern(pool, pools: pools) }
        if name == "tag" { return .tag }
        if name == "payload" { return .payload }
        if name.hasPrefix("ms+") { return .time(unitMilliseconds: 1, range(name.dropFirst(3))) }
        if name.hasPrefix("s+") { return .time(unitMilliseconds: 1_000, range(name.dropFirst(2))) }
        guard let star = name.lastIndex(of: "*") else { return .integer(range(name)) }
        return .repeatedText(Array(name[..<star].utf8), range(name[star...].dropFirst()))
    }

    private func range(_ name: Substring) -> ClosedRange<Int64> {
        let bounds = name.split(separator: ".").compactMap { Int64($0) }
        precondition(bounds.count == 2, "<\(name)> is no pool and no range, in: \(text)")
        return bounds[0]...bounds[1]
    }

    private mutating func skip(_ prefix: Substring) -> Bool {
        guard rest.starts(with: prefix) else { return false }
        rest = rest.dropFirst(prefix.count)
        return true
    }

    private mutating func take(until end: Character) -> Substring {
        let taken = rest.prefix { $0 != end }
        rest = rest[taken.endIndex...]
        precondition(rest.popFirst() == end, "\(end) is missing in: \(text)")
        return taken
    }
}
