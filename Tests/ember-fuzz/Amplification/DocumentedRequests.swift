import CommandGrammar
import EmberCluster

/// Draws large requests for the commands that belong to no data type. Their syntax comes from a
/// reply of `COMMAND DOCS`, so a new command needs no change here.
struct DocumentedRequests {
    private static let groups = [
        "cluster", "connection", "generic", "pubsub", "scripting", "server", "transactions",
    ]
    /// The lengths of repetitions and of words. Most stay just below the limit of such a request.
    private static let shapes = [
        (count: 1, bytes: 1), (1, 900_000), (30, 30_000), (900, 1_000), (60_000, 1), (300_000, 1),
    ]
    private static let numbers = ["0", "1", "-1", "16383", "1000000", "9223372036854775807"]
    /// A word repeats one of these. Some make a pattern backtrack, and some are Lua.
    private static let syllables = ["a", "*", "*?", "[a", "a=1 ", "a.", "get", "~"]

    private var commands: [(name: Request, arguments: [Reply])] = []
    private var random: SplitMix64
    private var shape = (count: 1, bytes: 1)

    init(_ docs: Reply, seed: UInt64) {
        random = SplitMix64(seed: seed)
        add(docs)
    }

    private mutating func add(_ docs: Reply) {
        for (name, command) in docs.pairs where Self.groups.contains(command["group"]?.text ?? "") {
            if let subcommands = command["subcommands"] { add(subcommands) }
            let words = name.split(separator: "|").map { Array($0.utf8) }
            let arguments = command["arguments"]?.elements ?? []
            // A command with arguments has more forms to try.
            let row = (name: words, arguments: arguments)
            commands += repeatElement(row, count: arguments.isEmpty ? 1 : 4)
        }
    }

    mutating func next() -> Request {
        shape = random.pick(Self.shapes)
        let command = random.pick(commands)
        return command.name + command.arguments.flatMap { draw($0, mayRepeat: true) }
    }

    private mutating func draw(_ argument: Reply, mayRepeat: Bool) -> Request {
        let flags = argument["flags"]?.elements.map(\.text) ?? []
        if flags.contains("optional"), random.chance(40) { return [] }
        let token = argument["token"]?.strings ?? []
        let repeats = mayRepeat && flags.contains("multiple")
        let words = value(of: argument, mayRepeat: mayRepeat && !repeats)
        guard repeats, let last = words.last else { return token + words }
        let repeatsToken = flags.contains("multiple_token")
        let head = (repeatsToken ? token : []) + words.dropLast()
        let areDistinct = random.chance(50)
        var request = repeatsToken ? [] : token
        for number in 0..<shape.count {
            request += head
            request.append(areDistinct ? last + "\(shape.count + number)".utf8 : last)
        }
        return request
    }

    private mutating func value(of argument: Reply, mayRepeat: Bool) -> Request {
        let children = argument["arguments"]?.elements ?? []
        switch argument["type"]?.text {
        case "pure-token": return []
        case "oneof": return draw(random.pick(children), mayRepeat: mayRepeat)
        case "block": return children.flatMap { draw($0, mayRepeat: mayRepeat) }
        case "integer", "double", "unix-time": return Request(words: random.pick(Self.numbers))
        case "key": return Request(words: "\(LargeRequests.tag)1")
        default:
            let syllable = random.pick(Self.syllables)
            let count = max(1, shape.bytes / syllable.count)
            return Request(words: String(repeating: syllable, count: count))
        }
    }
}

extension Reply {
    /// The fields of a map.
    fileprivate var pairs: [(name: String, value: Reply)] {
        stride(from: 1, to: elements.count, by: 2).map { (elements[$0 - 1].text, elements[$0]) }
    }

    fileprivate subscript(name: String) -> Reply? { pairs.first { $0.name == name }?.value }
}
