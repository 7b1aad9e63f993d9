import EmberCluster
import Testing

@testable import KeyImport

@Suite struct SourcePermissionTests {
    private static let wordings = [
        "NOPERM this user has no permissions to run the command",
        // As ElastiCache answers.
        "ERR unknown command 'psync', with args beginning with: '?' '-1' 'FAILOVER' ",
        "ERR unknown subcommand or wrong number of arguments",
    ]

    /// Checks a server that refuses the commands which begin with one of these words.
    private func check(
        refusing refused: [String], with error: String = wordings[0], databaseCount: Int? = nil,
        merges: Bool = false, feed: ChangeFeedKind? = nil, info: String = ""
    ) async throws -> (abilities: SourceAbilities, refusals: [ImportError]) {
        let address = ImportAddress(host: "s", port: 1)
        let node = try SourceReport(of: address, info: "redis_version:7.0.1\nrole:master\n" + info)
        let usual = [
            "PSYNC": "ERR PSYNC FAILOVER can't be sent to a master.",
            "CLIENT PAUSE": "ERR timeout is not an integer or out of range",
        ]
        func ask(_ requests: [[UInt8]]) throws(ImportError) -> [Reply] {
            var reader = ReplyReader()
            reader.append(Array(requests.joined()))
            var replies: [Reply] = []
            while let words = try reader.next()?.strings {
                let text = words.map { String(decoding: $0, as: UTF8.self) }.joined(separator: " ")
                let answer =
                    refused.contains(where: text.hasPrefix)
                    ? error : usual.first { text.hasPrefix($0.key) }?.value
                replies.append(answer.map(Reply.error) ?? .status("OK"))
            }
            return replies
        }
        let chosen = try await SourcePermission.chooseFeed(for: [node], merges: merges) {
            (_, requests) throws(ImportError) in try ask(requests)
        }
        return try await SourcePermission.check(
            node, feed: feed ?? chosen, databaseCount: databaseCount, ask: ask)
    }

    @Test(arguments: wordings + ["ERR This instance does not allow that"])
    func `the best feed that the source allows is chosen`(error: String) async throws {
        let cases: [([String], ChangeFeedKind, allowsPause: Bool)] = [
            ([], .tracking, true), (["CLIENT PAUSE", "HELLO"], .replication, false),
            (["PSYNC"], .tracking, true), (["REPLCONF", "CLIENT PAUSE"], .tracking, false),
            (["PSYNC", "HELLO"], .none, true), (["PSYNC", "CLIENT"], .none, false),
        ]
        for (refused, feed, allowsPause) in cases {
            let (abilities, refusals) = try await check(refusing: refused, with: error)
            #expect(
                abilities == SourceAbilities(feed: feed, allowsPause: allowsPause), "\(refused)")
            #expect(refusals.isEmpty)
        }
    }

    @Test(arguments: wordings)
    func `a command that the import needs is named`(error: String) async throws {
        func names(_ refused: String..., databaseCount: Int? = nil) async throws -> [Substring] {
            try await check(refusing: refused, with: error, databaseCount: databaseCount).refusals
                .map { "\($0)".split(separator: ": ")[1].split(separator: " is required")[0] }
        }
        #expect(try await names("DUMP \u{1}") == ["DUMP on all keys"])
        #expect(
            try await names("HELLO", "PEXPIRETIME", "SCAN", "SELECT", "PING") == [
                "PEXPIRETIME", "SCAN",
            ])
        #expect(try await names("PSYNC", "SELECT", "PING", databaseCount: 2) == ["SELECT", "PING"])
    }

    @Test func `a busy source is not taken for one that refuses`() async {
        await #expect(throws: ImportError.busy("LOADING wait")) {
            try await check(refusing: ["HELLO"], with: "LOADING wait")
        }
    }

    @Test func `a source that hides its functions is followed by replication if it can be`()
        async throws
    {
        #expect(try await check(refusing: ["FUNCTION"]).abilities.feed == .replication)
        #expect(try await check(refusing: ["FUNCTION", "PSYNC"]).abilities.feed == .tracking)
        let old = try await check(refusing: ["FUNCTION"], with: "ERR unknown command")
        #expect(old.abilities.feed == .tracking)
    }

    @Test func `an import that merges prefers replication`() async throws {
        #expect(try await check(refusing: [], merges: true).abilities.feed == .replication)
        #expect(try await check(refusing: ["PSYNC"], merges: true).abilities.feed == .tracking)
    }

    @Test func `a feed that was asked for is not replaced by another`() async throws {
        let cases: [(ChangeFeedKind, String)] = [(.replication, "PSYNC"), (.tracking, "HELLO")]
        for (feed, command) in cases {
            let (abilities, refusals) = try await check(refusing: [command], feed: feed)
            #expect(abilities.feed == feed)
            #expect("\(refusals)".contains("\(command) is required"))
        }
    }

    @Test func `only replication is refused on a source that counts its replicas`() async throws {
        let info = "min_slaves_good_slaves:0"
        #expect(try await check(refusing: [], info: info).refusals.isEmpty)
        let refusals = try await check(refusing: ["HELLO"], info: info).refusals
        #expect("\(refusals)".contains("min-replicas-to-write"))
    }

    @Test func `primaries that allow different feeds get one that all allow`() async throws {
        var nodes: [SourceReport] = []
        for port in 1...2 as ClosedRange<UInt16> {
            let address = ImportAddress(host: "s", port: port)
            nodes.append(try SourceReport(of: address, info: "redis_version:7.0.1\nrole:master"))
        }
        let feed = try await SourcePermission.chooseFeed(for: nodes, merges: false) {
            (node, requests) throws(ImportError) -> [Reply] in
            let isRefused = node.address.port == 2 && requests.contains(request("HELLO", "3"))
            return requests.map { _ in isRefused ? .error("NOPERM") : .status("OK") }
        }
        #expect(feed == .replication)
    }
}
