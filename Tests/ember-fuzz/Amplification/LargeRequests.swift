import CommandGrammar
import EmberCluster

/// Draws requests from the grammar of all commands, and makes their parts large.
///
/// A name that is made long stays so for the whole case, so that requests still meet their keys,
/// groups and members. A key gets a large value when it is named for the first time.
struct LargeRequests {
    static let tag = "{t}"
    /// The fields that ``fillKeys(of:in:)`` lets expire do so within this time.
    static let lifetimeMilliseconds = 4_000

    private static let numbers = [
        "1000", "100000", "-100000", "1048576", "-1048576", "30000000", "-30000000", "500000000",
        "4000000000", "-2305843009213693952", "9223372036854775807",
    ]

    private var random: SplitMix64
    private var generator: CommandGenerator
    /// What each name of the grammar has become.
    private var names: [[UInt8]: [UInt8]] = [:]
    /// The kind of value that the name of each key asks for.
    private var kinds: [[UInt8]: String] = [:]
    private var filled: Set<[UInt8]> = []
    /// One name in so many is made long.
    private let longInterval: Int

    init(_ random: inout SplitMix64) {
        self.random = SplitMix64(seed: random.next())
        generator = CommandGenerator(
            seed: random.next(), families: [random.pick(CommandFamily.all)])
        generator.mutationInterval = nil
        generator.now = MeasuredNode.startMilliseconds
        generator.chooseRows()
        longInterval = random.pick([2, 4, 16])
    }

    mutating func next() -> Request {
        generator.repetitionFactor = random.pick([1, 1, 1, 30, 3_000])
        var request = generator.next()
        // A request stays below some MiB, so a long word cannot be repeated often.
        var room = 4 << 20
        for position in request.indices.dropFirst() {
            let word = enlarge(request[position], amongFew: request.count < 64)
            room -= word.count
            if room >= 0 { request[position] = word }
        }
        return request
    }

    private mutating func enlarge(_ word: [UInt8], amongFew: Bool) -> [UInt8] {
        let text = String(decoding: word.prefix(32), as: UTF8.self)
        if Int(text) != nil {
            return amongFew && random.chance(25) ? Array(random.pick(Self.numbers).utf8) : word
        }
        if text.contains("*"), text.count > 1, !text.contains("-"), random.chance(50) {
            return Array(repeatElement(word, count: random.pick([10, 100_000])).joined())
        }
        // The grammar's keys begin with the tag, and its other names are a letter and a number.
        let isKey = text.hasPrefix(Self.tag)
        let isName =
            text.first.map("cfghimv".contains) == true && text.dropFirst().allSatisfy(\.isNumber)
        return isKey || isName ? name(text, isKey: isKey) : word
    }

    private mutating func name(_ text: String, isKey: Bool = false) -> [UInt8] {
        let word = Array(text.utf8)
        if let known = names[word] { return known }
        let isLong = random.below(longInterval) == 0 && (isKey || text.count <= 2)
        let count = isLong ? random.pick([100, 1_000, 30_000, 1_000_000]) : 0
        let name = word + repeatElement(UInt8(ascii: "n"), count: count)
        names[word] = name
        if isKey { kinds[name] = Self.kind(ofKey: word) }
        return name
    }

    // MARK: Values

    /// The kind of value that a key of the grammar asks for.
    static func kind(ofKey key: [UInt8]) -> String {
        String(decoding: key.dropFirst(tag.count), as: UTF8.self).filter(\.isLetter)
    }

    /// Builds each value under a short key and renames it, which is cheap for a client too.
    mutating func fillKeys(of request: Request, in node: MeasuredNode) {
        let key = Array("\(Self.tag)new".utf8)
        for word in request where word.starts(with: Self.tag.utf8) {
            guard let kind = kinds[word], filled.insert(word).inserted, random.chance(80) else {
                continue
            }
            for command in commands(filling: key, as: kind) { node.send([command]) }
            node.send([Request(words: "RENAME") + [key, word]])
            node.send([Request(words: "DEL") + [key]])
        }
    }

    /// A value has many short elements, or a few long ones.
    private mutating func commands(filling key: [UInt8], as kind: String) -> [Request] {
        let (count, padding) = random.pick([(8_000, 0), (300, 2_000), (2, 1_000_000)])
        let members = (0..<count).map { name("m\($0)") + repeatElement(UInt8(48), count: padding) }
        return Self.commands(
            filling: key, as: kind, with: members, padding: padding, group: name("g"),
            consumer: name("c0"))
    }

    /// - Parameter delay: Milliseconds before the first field of a hash expires.
    static func commands(
        filling key: [UInt8], as kind: String, with members: Request, padding: Int = 0,
        group: [UInt8] = Array("g".utf8), consumer: [UInt8] = Array("c0".utf8), delay: Int = 1
    ) -> [Request] {
        let count = members.count
        func command(_ name: String, _ arguments: Request) -> Request {
            Request(words: name) + [key] + arguments
        }
        switch kind {
        case "string": return [command("SETRANGE", Request(words: "\(count * (padding + 1))", "x"))]
        case "hll": return [command("PFADD", members)]
        case "list": return [command("RPUSH", members)]
        case "set": return [command("SADD", members)]
        case "zset":
            return [command("ZADD", members.flatMap { Request(words: "1.2345e-300") + [$0] })]
        case "geo":
            return [command("GEOADD", members.flatMap { Request(words: "13.4", "38.1") + [$0] })]
        case "hash":
            return members.enumerated().map { number, member in
                let lifetime = "\(delay + number % Self.lifetimeMilliseconds)"
                return command(
                    "HSETEX", Request(words: "PX", lifetime, "FIELDS", "1") + [member, []])
            }
        default:
            let field = [UInt8](repeating: UInt8(ascii: "f"), count: min(padding, 1_900))
            let entries = members.map {
                command("XADD", Request(words: "1-*") + [field, padding == 2_000 ? [] : $0])
            }
            return entries + groups(of: key, group, consumer, reading: count / 2)
        }
    }

    private static func groups(
        of key: [UInt8], _ group: [UInt8], _ consumer: [UInt8], reading count: Int
    ) -> [Request] {
        let create: Request = Request(words: "XGROUP", "CREATE") + [key, group, Array("0".utf8)]
        var read = Request(words: "XREADGROUP", "COUNT", "\(count)", "GROUP")
        read += [group, consumer, Array("STREAMS".utf8), key, Array(">".utf8)]
        return [create, read]
    }
}
