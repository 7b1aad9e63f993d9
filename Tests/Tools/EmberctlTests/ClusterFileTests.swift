import APIDocuments
import EmberCluster
import Testing

@testable import emberctl

struct ClusterFileTests {
    private func file(_ text: String) throws -> ClusterFile {
        try ClusterFile(text, at: "c.yaml") { $0 == "SHOP" ? "hunter2" : nil }
    }

    /// The message and the hint.
    private func refusal(of text: String) throws -> String {
        let error = try #require(throws: CommandError.self) { try file(text) }
        #expect(error.status == .usage)
        return "\(error.message); \(try #require(error.hint))"
    }

    @Test func `values get the types of their keys, and secrets their contents`() throws {
        let root = try file(
            """
            spec: {shards: null, preferred_zones: [1, "no"]}
            settings:
              automatic_failover: false
              parameters: {timeout: 5, maxmemory: ~}
            users:
              a: {rules: &shared ["+get"], passwords: [{env: SHOP}]}
              b: {rules: *shared}
              c:
            """
        ).root
        #expect(root[["spec", "shards"]] == .null)
        #expect(root[["spec", "preferred_zones"]] == .list([.text("1"), .text("no")]))
        #expect(root[["settings", "automatic_failover"]] == .flag(false))
        #expect(root[["settings", "parameters", "timeout"]] == .text("5"))
        #expect(root[["settings", "parameters", "maxmemory"]] == .null)
        #expect(root[["users", "a", "passwords"]] == .list([.text("hunter2")]))
        #expect(root[["users", "b", "rules"]] == .list([.text("+get")]))
        #expect(root[["users", "c"]] == .object([:]))
    }

    private static let faults: [(text: String, line: Int, part: String)] = [
        ("", 1, "the file is empty"), ("---\n", 2, "the file must be a mapping"),
        ("- a", 1, "the file must be a mapping"),
        ("spec:\n  shard: 1", 2, "spec contains the unknown key 'shard'; did you mean 'shards'?"),
        ("nodes: 1", 1, "valid names: spec, settings, users, functions, backup_schedules"),
        ("spec:\n  hold_ms: 1M", 2, "spec.hold_ms must be a duration"),
        ("spec:\n  hold_ms: 010", 2, "spec.hold_ms must be a duration"),
        ("spec:\n  shards: '3'", 2, "whole number"), ("spec:\n  shards: 010", 2, "whole number"),
        ("spec:\n  shards: 99999999999999999999", 2, "whole number"),
        ("spec:\n  modes:\n    load: off", 3, #"write "off", in quotes"#),
        ("spec:\n  preferred_zones:\n  - se\n  - NO", 4, #"write "NO", in quotes"#),
        ("settings:\n  automatic_failover: maybe", 2, "must be true or false"),
        ("settings:\n  durability:", 2, "must be a string"),
        ("users:\n  a: {}\n  b: {}\n  a: {}", 4, "duplicate key 'a', first defined on line 2"),
        ("spec: {}\n---\nusers: {}", 2, "multiple YAML documents"),
        ("users:\n  a:\n    rules: +get", 3, "must be a list"),
        ("users:\n  a:\n    rules: [&*]", 3, "in quotes"),
        ("users:\n\ta: {}", 2, "indent with spaces"),
        ("users:\n  a: \u{1}", 2, "remove that character"),
        ("users:\n  a: !env A", 2, "remove the tag"),
        ("users:\n  [a]: {}", 2, "a key must be a string"),
        ("users: &all\n  a: *all", 2, "undefined anchor"),
        ("users:\n  a: &a {}\n  b:\n    <<: *a", 4, "a separate alias for each key"),
        ("users:\n  \"\": {}", 2, "users has an empty name"),
        ("users:\n  a:\n    passwords:\n    - env: NONE", 4, "the variable NONE is not set"),
        ("users:\n  a:\n    passwords:\n    - file: none", 4, "cannot read ./none"),
        ("users:\n  default:\n    rules: []", 2, "needs a role"),
        ("functions:\n  a: {file: a, code: b}", 2, "either 'file' or 'code'"),
        ("\nspec: " + String(repeating: "[", count: 100_000), 2, "deeper than 16 levels"),
    ]

    @Test(arguments: faults.indices)
    func `a fault is shown with its line, and with what to do`(index: Int) throws {
        let (text, line, part) = Self.faults[index]
        let refusal = try refusal(of: text)
        #expect(refusal.hasPrefix("c.yaml:\(line): ") && refusal.contains(part), "\(refusal)")
    }

    @Test func `aliases cannot multiply a file`() throws {
        let levels = (1...30).map { "k\($0): &k\($0) [*k\($0 - 1), *k\($0 - 1), *k\($0 - 1)]\n" }
        let refusal = try refusal(of: "k0: &k0 [a]\n" + levels.joined())
        #expect(refusal.contains("the aliases expand to more than 4 MiB"))
    }

    @Test(arguments: ["hunter2", "[hunter2]", "[{hunter2}]", "[!hunter2 a]", "[*hunter2]"])
    func `a password in the file is refused, and not shown`(value: String) throws {
        #expect(try !refusal(of: "users: {a: {passwords: \(value)}}").contains("hunter2"))
    }

    @Test(arguments: [
        "", "a", "off", "No", "null", "~", "12", "1e3", "<<", "&*", "a: b # c", #"\"'"#, " a\nb",
        "#!lua\n", "#!lua\n\n\tb  \n  ", "#!lua\n\n\n", "#!lua\r\nb\r\n", "a\n---\n...\n", "\n",
        "a\n\u{1B}[0m\u{85}\u{2028}\u{FEFF}\u{FFFF}", "e\u{301}\n\u{301}😀\n",
    ])
    func `an exported text is read back byte for byte`(text: String) throws {
        var contents = ClusterContents()
        contents.root[["users", "a", "rules"]] = .list([.text(text), .text(text)])
        contents.root[["functions", "a", "code"]] = .text(text)
        contents.root[["functions", "no", "code"]] = .text(text)
        #expect(try file(contents.yaml).root == contents.root, "\(contents.yaml)")
    }

    @Test func `a user with the name of the merge key is exported and read back`() throws {
        var contents = ClusterContents()
        contents.root[["users", "<<", "rules"]] = .list([.text("+get")])
        #expect(try file(contents.yaml).names(in: "users") == ["<<"])
    }

    @Test func `the file has every field of the spec and of the settings`() throws {
        var contents = ClusterContents()
        var settings = ClusterSettings()
        settings.leaseLength = .seconds(1)
        var spec = ClusterSpec(shardCount: 3, replicasPerShard: 1)
        spec.loadMode = .off
        contents.root[["spec"]] = try FileValue(encoding: SpecDocument(spec))
        contents.root[["settings"]] = try FileValue(
            encoding: ClusterConfigDocument(settings, at: .highest))
        #expect(try file(contents.yaml).root == contents.root)
    }
}
