import ClusterEngine
import EmberCluster
import Glibc
import RESPAdapter
import TestKit
import Testing

@testable import ember_node

@Suite struct ConfigurationFileTests {
    private let folder: TemporaryDirectory
    private var path: String { folder("ember.conf") }

    init() throws { folder = try TemporaryDirectory() }

    /// What the node prints before it exits with status 64.
    private func messages(_ arguments: [String], environment: [String] = []) -> [String] {
        let sources = SettingSources(arguments: arguments, environment: environment)
        return sources.messages(for: SettingsReader(sources).problems)
    }

    private func messages(file text: String) throws -> [String] {
        try folder.write(Array(text.utf8), to: "ember.conf")
        return messages(["--config", path])
    }

    private static let clean = [
        ("data-dir", "/var/lib/ember"), ("port", "7001"), ("zone", "eu-1a"), ("max-memory", "1gb"),
    ]

    private static func typedLines(using random: inout SplitMix64) -> [String] {
        func any(_ choices: String...) -> String { choices[random.below(choices.count)] }
        return clean.flatMap { name, value -> [String] in
            let quote = any("", "\"", "'")
            let parts = [
                any("", " ", "\t"), name, any("=", " = ", " ", "\t", "\t=\t"), quote, value, quote,
                any("", "  ", "\t", " # größer", "#port = 1"),
            ]
            return [any("", " ", "# port = 2", "  # a\u{A0}note\u{2028}port = 3"), parts.joined()]
        }
    }

    @Test(arguments: 1...4 as ClosedRange<UInt64>)
    func `every way to type and save a file gives its settings or the cause`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        for _ in 0..<25 {
            let lines = Self.typedLines(using: &random)
            try folder.write(SavedText.utf8(lines, using: &random), to: "ember.conf")
            let file = try ConfigurationFile(reading: path)
            #expect(file.problems == [], "\(lines)")
            #expect(file.values.mapValues(\.text) == Dictionary(uniqueKeysWithValues: Self.clean))
            #expect(file.values["port"]?.origin == "\(path) line 4")

            try folder.write(SavedText.notUTF8(lines, using: &random), to: "ember.conf")
            let printed = messages(["--config", path])
            #expect(printed.count == 1 && printed[0].hasSuffix("save it as UTF-8"), "\(printed)")
        }
    }

    @Test(arguments: [("\u{A0}", "00A0"), ("\u{200B}", "200B"), ("\u{FEFF}", "FEFF")])
    func `an invisible character is named, wherever it is`(stray: String, code: String) throws {
        let line = "data-dir = /d"
        for index in Array(line.indices) + [line.endIndex] {
            let text = "# first\n\(line[..<index])\(stray)\(line[index...])"
            #expect(
                try ConfigurationFile(text, at: "f").problems == [
                    "f line 2: contains the invisible character U+\(code); type the line again"
                ])
        }
        let quoted = try ConfigurationFile("data-dir = '/a\(stray)b'", at: "f")
        #expect(quoted.values["data-dir"]?.text == "/a\(stray)b")
    }

    @Test func `typographic quotes do not become part of a path`() throws {
        #expect(
            try ConfigurationFile("data-dir = “/d”", at: "f").problems == [
                "f line 1: the value has typographic quotes; use \" or '"
            ])
    }

    @Test func `a directory is no empty file`() {
        let expected = ["cannot read \(folder.path): Is a directory"]
        #expect(messages(["--config", folder.path, "--data-dir", "d"]) == expected)
        #expect(messages([], environment: ["EMBER_CONFIG=\(folder.path)"]) == expected)
    }

    @Test(arguments: ["~", "~/ember", "~ember/data", "$HOME/ember"])
    func `a path that needs a shell is refused`(typed: String) throws {
        let printed = [
            try messages(file: "data-dir = \(typed)"),
            messages([], environment: ["EMBER_DATA_DIR=\(typed)"]),
            messages(["--data-dir=d", "--tls-cert-file=\(typed)"]), messages(["--config=\(typed)"]),
        ]
        for messages in printed {
            #expect(messages.count == 1, "\(messages)")
            #expect(messages.first?.hasSuffix("a shell expands; write the full path") == true)
        }
        #expect(messages(["--data-dir", "./\(typed)"]) == [])
    }

    @Test func `variables from a file that was saved on Windows work`() {
        let environment = [
            "\u{FEFF}EMBER_DATA_DIR=/d\r", "EMBER_MAX_MEMORY=1gb \r", "EMBER_ZONE=\"a\"\r",
        ]
        let reader = SettingsReader(SettingSources(arguments: [], environment: environment))
        #expect(reader.problems == [])
        #expect(reader.settings.dataDirectory == "/d")
        #expect(reader.settings.resp.memoryLimit == 1 << 30)
        #expect(reader.settings.engine.zone == "a")
    }

    @Test func `data in a directory whose name ends in CR is not left behind`() throws {
        try #require(mkdir(folder("d\r"), 0o700) == 0)
        #expect(
            messages([], environment: ["EMBER_DATA_DIR=\(folder("d\r"))"]) == [
                """
                EMBER_DATA_DIR: the directory '\(folder("d"))\\x0d' exists, with whitespace around \
                its name; rename it to '\(folder("d"))'
                """
            ])
    }

    @Test func `messages are escaped, and their number is bounded`() throws {
        let printed = messages(["--data-dir", "d", "--port", "1\r"])
        #expect(printed.first?.hasPrefix("--port: '1\\x0d' ") == true)
        let many = try messages(file: String(repeating: "nonsense = 1\n", count: 1_000))
        #expect(many.count == ErrorLimits.listLength + 1)
        #expect(many.last == "there are more errors; correct these first")
    }

    // MARK: Files of Redis

    @Test func `a file of Redis gets one message with our counterparts, and no value`() throws {
        let text = """
            bind 127.0.0.1 -::1
            port 6379
            timeout 0
            slowlog-max-len 128
            dir /var/lib/redis
            save 3600 1
            rdbcompression yes
            requirepass hunter2
            MaxMemory 1gb
            appendonly yes
            a-setting-of-the-future 1
            """
        let expected = """
            \(path) is a configuration file of Redis or Valkey, which a node cannot use; write a \
            new file with these counterparts of its settings:
              dir: use 'data-dir'
              save, appendonly: use 'persistence'
              requirepass: use the cluster's users and their ACL rules (see acl.md)
              maxmemory: use 'max-memory'
              timeout: use 'emberctl config set'
              port, bind, slowlog-max-len: the same name
            Leave out the other settings. See "Translate your configuration" in from-redis.md of \
            the manual, and ember-node --help.
            """
        #expect(try messages(file: text) == [expected])
    }

    @Test func `a file as the first argument gets the option that names it`() {
        #expect(
            messages(["redis.conf", "--data-dir", "d"]) == [
                "'redis.conf' is not an option; name a configuration file with --config"
            ])
    }

    @Test func `a file of Sentinel is recognized`() throws {
        let printed = try messages(file: "port 26379\nSENTINEL monitor mymaster 10.0.0.1 6379 2\n")
        try #require(printed.count == 1)
        #expect(printed[0].contains("is a configuration file of Sentinel"))
        #expect(printed[0].contains("port: use 'sentinel-port'"))
    }

    @Test func `a name of Redis among ours gets its counterpart`() throws {
        #expect(
            try messages(file: "data-dir /d\nappendonly yes\n") == [
                "\(path) line 2: 'appendonly' is a setting of Redis; use 'persistence'"
            ])
        #expect(try messages(file: "data-dir = /d\nsave = 1\nmaxclients = 9\n").count == 2)
        #expect(
            messages(["--data-dir", "d", "--dir", "e"]) == [
                "unknown option --dir; did you mean --data-dir?"
            ])
    }

    @Test func `the counterparts exist, and the manual lists them`() throws {
        let ours = Set(Setting.all.map(\.name))
        var rows = ["| Redis | ember-cluster |", "|---|---|"]
        for (names, counterpart) in RedisCounterpart.table {
            #expect(ours.isDisjoint(with: names))
            let left = names.map { "`\($0)`" }.joined(separator: ", ")
            if case .setting(let name) = counterpart {
                #expect(ours.contains(name))
                rows.append("| \(left) | `\(name)` |")
            } else if case .feature(let text, let page) = counterpart {
                rows.append("| \(left) | [\(text)](\(page)) |")
            }
        }
        let page = "deploy/docs/from-redis.md"
        var lines = try Repository.text(of: page)
            .split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
        let start = try #require(lines.firstIndex(of: rows[0]))
        let end = try #require(lines[start...].firstIndex(of: ""))
        lines.replaceSubrange(start..<end, with: rows)
        try Repository.requireCurrent(page, is: lines.joined(separator: "\n"))
    }
}
