import EmberCluster
import Keyspace
import RESPCodec
import TestKit
import Testing

@testable import AccessControl

/// Random rules and requests get the same answers here and from `redis-server`.
@Suite struct VerdictTests {
    /// The keyspace, and rows of commands that the server may get later.
    static let table: CommandTable = {
        func channels(_ name: StaticString, _ arity: Int, _ which: ChannelSpec) -> CommandSpec {
            var spec = CommandSpec(name, arity, [], [.pubSub, which == .first ? .fast : .slow])
            spec.channels = which
            return spec
        }
        let counted = KeySpec(
            .index(2), .counted(count: 0, first: 1, step: 1), [.readWrite, .access, .update])
        let admin: CommandCategories = [.admin, .slow, .dangerous]
        return CommandTable(serverCommands: [
            CommandSpec("cluster", -2, [], .slow), CommandSpec("config", -2, [], .slow),
            CommandSpec("memory", -2, [], .slow), CommandSpec("get", -3, [], admin, in: "config"),
            CommandSpec("help", 2, [], .slow, in: "config"),
            CommandSpec("select", 2, [], [.fast, .connection]),
            CommandSpec("auth", -2, .noAuth, [.fast, .connection]),
            CommandSpec("eval", -3, [], keys: [counted], [.slow, .scripting]),
            CommandSpec("object", -2, [], .slow), CommandSpec("xgroup", -2, [], .slow),
            CommandSpec("xinfo", -2, [], .slow),
            channels("publish", 3, .first), channels("subscribe", -2, .all),
            channels("psubscribe", -2, .patterns),
        ])
    }()

    private static let names = ["a", "b", "ab", "a:1", "b:1", "abc", "", "*", "a*", "0", "A", "é"]
    private static let patterns = [
        "*", "a", "a*", "b*", "?", "a?", "*:1", "[ab]", "[^a]*", "[a-c]*c", "\\*", "**", "", "é*",
        "a[", "a\\",
    ]
    private static let subjects = [
        "get", "SET", "del", "mget", "config", "config|get", "config|help", "cluster", "select",
        "cluster|countkeysinslot", "select|0", "get|A", "mget|a", "eval", "hset", "auth", "lpush",
        "xinfo|stream", "publish", "subscribe", "psubscribe", "copy",
    ]
    private static let mistakes = [
        "+nosuch", "-@nosuch", "+config|nosuch", "+config|get|x", "+get|", "+|x", "+get|a|b", "%~a",
        "%X~a", "%", "%R", "+", "+@", "word", "~a\tb", "&a\tb", "+config|",
    ]

    private static func rule(_ random: inout SplitMix64) -> String {
        let sign = random.pick(["+", "+", "-"])
        return switch random.next() % 20 {
        case 0..<5: random.pick(["~", "%R~", "%W~", "%rw~"]) + random.pick(patterns)
        case 5..<7: "&" + random.pick(patterns)
        case 7..<12: sign + random.pick(subjects)
        case 12..<16: sign + "@" + random.pick(CommandCategories.allNames + ["read", "write"])
        case 16: random.pick(["+@all", "allcommands", "+@ALL", "-@all", "nocommands"])
        case 17: random.pick(["allkeys", "resetkeys", "allchannels", "resetchannels"])
        case 18: "+@all"
        default: random.pick(mistakes)
        }
    }

    /// Not the commands that Redis 7.0 lacks, nor those whose keys stand behind a keyword or a
    /// count that random words do not have. Redis 7.0 checks no key of a `PFMERGE` without sources,
    /// and its `ZRANK` takes no option.
    private static let specs = table.all.filter { spec in
        let isNewer = ["expire", "ttl", "persist", "etex", "getdel"].contains {
            spec.categories.contains(.hash) && spec.fullName.contains($0)
        }
        return !isNewer && !["pfmerge", "zrank", "zrevrank"].contains(spec.fullName)
            && !["delex", "delifeq", "digest"].contains(spec.fullName)
            && !table.isContainer(spec.id)
            && (!spec.hasMovableKeys || spec.fullName == "eval")
    }

    private static func request(_ random: inout SplitMix64) -> [String] {
        let favourites = ["set", "mset", "eval", "copy", "publish", "subscribe", "psubscribe"]
        let name = random.next() % 2 == 0 ? random.pick(favourites) : random.pick(specs).fullName
        let arity = specs.first { $0.fullName == name }!.arity
        var words = name.split(separator: "|").map(String.init)
        let count = abs(arity) + (arity < 0 ? Int(random.next() % 3) : 0)
        while words.count < count { words.append(random.pick(names + ["GET"])) }
        if name == "eval" { words[2] = "\(random.next() % UInt64(count - 2))" }
        return words
    }

    /// In the words of `ACL DRYRUN`.
    static func verdict(_ permissions: Permissions, _ words: [String]) -> String {
        withCommandFrame(words.map { Array($0.utf8) }) { frame in
            var reply = ReplyWriter()
            let id = table.resolve(frame, into: &reply)!
            let denial = permissions.denial(of: id, frame)
            #expect(denial == nil || !permissions.isUnrestricted)
            return switch denial {
            case nil: "+OK"
            case .command: "run the '\(table[id].fullName)' command"
            case .key(let position): "access the '\(words[position])' key"
            case .channel(let position): "access the '\(words[position])' channel"
            }
        }
    }

    @Test(arguments: [1, 2] as [UInt64])
    func `rules are refused and requests are judged as by redis-server`(seed: UInt64) throws {
        let redis = try RedisServer(isCluster: false)
        var random = SplitMix64(seed: seed)
        var kinds: [Substring: Int] = [:]
        for _ in 0..<200 {
            let words = (0...random.next() % 12).map { _ in
                guard random.next() % 6 == 0 else { return Self.rule(&random) }
                let inner = (0..<random.next() % 5).map { _ in Self.rule(&random) }
                return random.next() % 9 == 0
                    ? "clearselectors" : "(\(inner.joined(separator: " ")))"
            }
            var rules = RuleSet()
            let answers = words.map { word in
                do throws(RuleError) { try rules.apply(Array(word.utf8)) } catch {
                    return "-ERR \(error)"
                }
                return "+OK"
            }
            let changes = (["reset"] + words).map { ["ACL", "SETUSER", "u", $0] }
            #expect(try redis.lines(for: changes) == ["+OK"] + answers)
            #expect(try RuleSet(parsing: rules.rules) == rules, "\(words)")
            #expect(RuleSet(stored: rules.rules) == rules, "\(words)")

            let permissions = Permissions(rules, for: Self.table)
            let requests = (0..<25).map { _ in Self.request(&random) }
            let expected = try redis.lines(for: requests.map { ["ACL", "DRYRUN", "u"] + $0 })
            try #require(expected.count == requests.count)
            for (request, line) in zip(requests, expected) {
                let verdict = Self.verdict(permissions, request)
                #expect(line.hasSuffix(verdict), "\(request) under \(words)")
                kinds[verdict.split(separator: " ").last!, default: 0] += 1
            }
        }
        #expect(kinds.count == 4 && kinds.values.allSatisfy { $0 >= 100 }, "\(kinds)")
    }

    @Test(arguments: [
        ("~l* ~w*", "SORT l BY w*", Denial.key(3)), ("%W~* ~l", "SORT_RO l GET # GET w*", .key(5)),
        ("~l", "SORT l BY nosort GET #", nil), ("%R~*", "SORT l BY w* GET h*->f", nil),
        ("%W~k", "SET k v IFEQ old", .key(1)),
        ("~a", "MSETEX 2 a b c a", .key(4)), ("%R~k", "DELEX k IFEQ v", .key(1)),
        ("%W~k", "DELEX k IFEQ v", nil), ("%W~k", "DIGEST k", .key(1)),
    ])
    func `patterns need every key, and IFEQ reads its key`(
        keys: String, line: String, denial: Denial?
    ) throws {
        let rules = keys.split(separator: " ").map(String.init)
        let permissions = Permissions(try RuleSet(parsing: ["+@all"] + rules), for: .standard)
        withCommandFrame(line.split(separator: " ").map { Array($0.utf8) }) { frame in
            let id = CommandTable.standard.command(named: frame[0])!
            #expect(permissions.denial(of: id, frame) == denial)
        }
    }

    @Test func `a rule may name every command and category of redis-server`() throws {
        let redis = try RedisServer(isCluster: false)
        let categories = try redis.lines(for: [["ACL", "CAT"]]).dropFirst()
        #expect(Array(categories) == CommandCategories.allNames)
        let commands = try redis.lines(for: [["COMMAND", "LIST"]]).dropFirst()
        #expect(commands.count > 300)
        for name in commands { _ = try RuleSet(parsing: ["+\(name)", "-\(name)"]) }
    }
}

extension RedisServer {
    /// The lines of the replies, without the lengths of strings.
    fileprivate func lines(for requests: [[String]]) throws -> [String] {
        let bytes = try replies(to: requests.map { $0.map { Array($0.utf8) } })
        return String(decoding: bytes, as: UTF8.self).split(separator: "\r\n")
            .filter { !$0.hasPrefix("$") }.map(String.init)
    }
}

extension SplitMix64 {
    fileprivate mutating func pick<Element>(_ elements: [Element]) -> Element {
        elements[Int(next() % UInt64(elements.count))]
    }
}
