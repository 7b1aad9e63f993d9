// The arguments of a command in `COMMAND DOCS` (Redis documentation, "Command arguments"), and
// their notation:
//
//     name                 a string; a sign before it gives another type:
//     @key #count %score   a key, an integer, a double
//     ~pattern ^time       a glob pattern, a Unix time
//     @2key                a key of this key specification; otherwise keys take them in turn
//     WORD '*'             a token; an argument that follows it belongs to it
//     [a b]  (a b)         an optional block, a block
//     (a | b)  [a | b]     one of them
//     a...  (a b)...       once or more
//
// The words of `abbreviations` stand for what several commands share.

import Keyspace
import RESPCodec

/// One argument, or a group of them.
struct CommandArgument: Sendable {
    enum Kind: String {
        case string, key, integer, double, pattern, block
        case unixTime = "unix-time"
        case token = "pure-token"
        case oneOf = "oneof"
    }

    let name: String
    let kind: Kind
    fileprivate(set) var token: String?
    fileprivate(set) var isOptional = false
    fileprivate(set) var isMultiple = false
    /// Whether each repetition has the token.
    fileprivate var repeatsToken = false
    fileprivate var keySpecIndex: Int?
    fileprivate(set) var children: [CommandArgument] = []

    fileprivate static let abbreviations: [Substring: Substring] = [
        "AREA": """
        (FROMMEMBER member | FROMLONLAT %longitude %latitude) \
        (BYRADIUS %radius | BYBOX %width %height) UNIT
        """,
        "CALLED": "#numkeys [@key...] [arg...]",
        "COMBINED": "#numkeys @key... [WEIGHTS %weight...] [AGGREGATE (SUM | MIN | MAX)]",
        "EXPIRY": "EX #seconds | PX #milliseconds | EXAT ^unix-seconds | PXAT ^unix-milliseconds",
        "FIELDLIST": "FIELDS #numfields field...",
        "FOUND": "[WITHCOORD] [WITHDIST] [WITHHASH] [COUNT #count [ANY]] [ASC | DESC]",
        "RESTORED": "@key #ttl payload [REPLACE] [ABSTTL] [IDLETIME #seconds] [FREQ #frequency]",
        "SORTED": "[BY ~pattern] [LIMIT #offset #count] [GET ~pattern]... [ASC | DESC] [ALPHA]",
        "TRIMMING": "(MAXLEN | MINID) ['=' | '~'] threshold [LIMIT #count]",
        "UNIT": "(M | KM | FT | MI)",
    ]

    /// Traps if the text is malformed.
    static func parse(_ syntax: Substring) -> [CommandArgument] {
        var parser = SyntaxParser(words: SyntaxParser.words(of: syntax)[...])
        let arguments = parser.sequence()
        precondition(parser.words.isEmpty, "malformed: \(syntax)")
        return arguments
    }

    /// Writes the pair `arguments` of a map, unless there are none.
    ///
    /// - Parameter keyIndex: The number of keys so far.
    static func describe(
        _ arguments: [CommandArgument], of spec: CommandSpec, keyIndex: inout Int,
        into reply: inout ReplyWriter
    ) {
        guard !arguments.isEmpty else { return }
        reply.bulk("arguments")
        reply.array(arguments.count)
        for argument in arguments { argument.describe(of: spec, keyIndex: &keyIndex, into: &reply) }
    }

    private func describe(of spec: CommandSpec, keyIndex: inout Int, into reply: inout ReplyWriter)
    {
        let named = [
            ("optional", isOptional), ("multiple", isMultiple), ("multiple_token", repeatsToken),
        ]
        let flags = named.filter(\.1).map(\.0)
        // An argument has either a text to show or children.
        reply.map(3 + [kind == .key, token != nil, !flags.isEmpty].count { $0 })
        reply.field("name", name)
        reply.field("type", kind.rawValue)
        if children.isEmpty { reply.field("display_text", name) }
        if kind == .key {
            reply.bulk("key_spec_index")
            reply.integer(keySpecIndex ?? min(keyIndex, spec.keys.count - 1))
            keyIndex += 1
        }
        if let token { reply.field("token", token) }
        if !flags.isEmpty {
            reply.bulk("flags")
            reply.set(flags.count)
            for flag in flags { reply.simple(text: flag) }
        }
        Self.describe(children, of: spec, keyIndex: &keyIndex, into: &reply)
    }
}

private struct SyntaxParser {
    private static let kinds: [Character: CommandArgument.Kind] = [
        "@": .key, "#": .integer, "%": .double, "~": .pattern, "^": .unixTime,
    ]

    var words: ArraySlice<Substring>

    /// Brackets and `...` are words of their own.
    static func words(of syntax: Substring) -> [Substring] {
        var spaced = ""
        for character in syntax {
            let isSeparate = "[]()".contains(character)
            if isSeparate || character == "." && spaced.last != "." { spaced.append(" ") }
            spaced.append(character)
            if isSeparate { spaced.append(" ") }
        }
        return spaced.split(separator: " ").flatMap { word in
            CommandArgument.abbreviations[word].map(words(of:)) ?? [word]
        }
    }

    /// Reads up to a bar or a closing bracket.
    mutating func sequence() -> [CommandArgument] {
        var arguments: [CommandArgument] = []
        while let word = words.first, !["|", "]", ")"].contains(word) {
            words.removeFirst()
            var argument = word == "[" || word == "(" ? group(after: word) : Self.single(word)
            if words.first == "..." {
                words.removeFirst()
                argument.isMultiple = true
                argument.repeatsToken = argument.token != nil
            }
            if let last = arguments.last, last.kind == .token, !last.isOptional,
                argument.token == nil, !argument.isOptional
            {
                argument.token = arguments.removeLast().token
            }
            arguments.append(argument)
        }
        return arguments
    }

    private mutating func group(after bracket: Substring) -> CommandArgument {
        var choices = [Self.joined(sequence(), as: .block)]
        while words.removeFirst() == "|" { choices.append(Self.joined(sequence(), as: .block)) }
        var group = Self.joined(choices, as: .oneOf)
        if bracket == "[" { group.isOptional = true }
        return group
    }

    private static func joined(_ parts: [CommandArgument], as kind: CommandArgument.Kind)
        -> CommandArgument
    {
        guard parts.count > 1 else { return parts[0] }
        return CommandArgument(
            name: "\(parts[0].name)-\(kind.rawValue)", kind: kind, children: parts)
    }

    private static func single(_ word: Substring) -> CommandArgument {
        let first = word[word.startIndex]
        if first == "'" || first.isUppercase {
            let token = String(first == "'" ? word.dropFirst().dropLast() : word)
            return CommandArgument(name: token.lowercased(), kind: .token, token: token)
        }
        guard let kind = kinds[first] else {
            return CommandArgument(name: String(word), kind: .string)
        }
        let index = word.dropFirst().first?.wholeNumberValue
        return CommandArgument(
            name: String(word.dropFirst(index == nil ? 1 : 2)), kind: kind, keySpecIndex: index)
    }
}
