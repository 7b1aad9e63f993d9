import AccessControl
import EmberCluster
import Keyspace
import RESPCodec
import SecretHashing
import Testing

@Suite struct RuleSetTests {
    private func verdict(_ rules: RuleSet, _ words: String...) -> String {
        VerdictTests.verdict(Permissions(rules, for: VerdictTests.table), words)
    }

    @Test func `the normal form keeps categories, and drops what is overridden`() throws {
        let rules = try RuleSet(parsing: [
            "+GET", "+config|get", "+@Hash", "-config", "%r~a", "%W~a", "(+get", "~b)", "-get",
        ])
        #expect(
            rules.rules == [
                "~a", "resetchannels", "-@all", "+@hash", "-config", "-get",
                "(~b resetchannels -@all +get)",
            ])
        #expect(RuleSet(stored: User.allRules).rules == User.allRules)
    }

    @Test func `rules of a later version never allow too much`() {
        let later = RuleSet(stored: ["~*", "+@all", "-json.set", "-@json", "-get"])
        #expect(verdict(later, "set", "k", "v") == "+OK")
        #expect(verdict(later, "get", "k") == "run the 'get' command")
        #expect(RuleSet(stored: ["~*", "+@all", "^k"]) == RuleSet())
    }

    @Test func `patterns are bytes, also where two texts are equal`() throws {
        let rules = try RuleSet(parsing: ["+get", "~\u{E9}", "~e\u{301}"])
        #expect(rules.root.keyRules.count == 2)
        #expect(verdict(try RuleSet(parsing: ["+get", "~\u{E9}"]), "get", "e\u{301}") != "+OK")
        var user = User(name: "u")
        #expect(throws: RuleError.self) {
            try user.apply([[0x7E, 0xFF]], formerPasswords: []) { SecretHash(hashing: $0) }
        }
    }

    @Test func `a command whose keys nobody can find needs all keys`() throws {
        let unknown = KeySpec.at(1, [.access, .incomplete])
        let table = CommandTable(serverCommands: [CommandSpec("sort", -2, [], keys: [unknown], [])])
        let denials = try ["~k", "~*"].map { keys in
            let permissions = Permissions(try RuleSet(parsing: ["+@all", keys]), for: table)
            return withCommandFrame([[1], [0x6B]]) {
                permissions.denial(of: table.all.last!.id, $0)
            }
        }
        #expect(denials == [.key(0), nil])
    }

    @Test func `rules of Valkey 9_1 and Redis 8_8 are read, and allow nothing more`() throws {
        let names = [
            "+cluster|syncslots", "+commandlog|len", "+arcount", "+@array", "+client|capa",
            "+hotkeys|get", "+VADD", "+script|show", "+xackdel",
        ]
        let rules = try RuleSet(parsing: ["~*", "alldbs", "db=0,1", "(~a alldbs +get)"] + names)
        #expect(RuleSet(stored: rules.rules) == rules)
        #expect(verdict(rules, "get", "a") == "+OK")
        #expect(verdict(rules, "cluster", "countkeysinslot", "1") != "+OK")
        for rule in ["db=1", "db=10", "resetdbs"] {
            let error = #expect(throws: RuleError.self) { try RuleSet(parsing: [rule]) }
            #expect(error?.reason == .noDatabase)
        }
    }

    @Test(arguments: [
        ("~app:* +@read +@write", true, true), ("~* +@all", false, true),
        ("~a +@read +@write -@dangerous +@handshake", false, false),
        ("~a +@all -flushall -cluster", true, true), ("(~a +flushall|async) +command", true, true),
        ("~a +get +cluster +command", false, false), ("+ping", false, false),
    ])
    func `a review finds rules that cannot connect, and rules that can erase everything`(
        text: String, lacksDiscovery: Bool, erasesAllKeys: Bool
    ) throws {
        let rules = try RuleSet(parsing: text.split(separator: " ").map(String.init))
        #expect(rules.lacksDiscovery == lacksDiscovery && rules.erasesAllKeys == erasesAllKeys)
    }

    @Test func `rules have limits`() {
        for rules in [(0..<65).map { "(~\($0))" }, (0..<10_000).map { "~\($0)" }] {
            let error = #expect(throws: RuleError.self) { try RuleSet(parsing: rules) }
            #expect(error?.reason == .tooLarge)
        }
    }
}
