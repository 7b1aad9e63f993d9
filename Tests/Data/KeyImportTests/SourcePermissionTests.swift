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
        refusing refused: [String], with error: String = wordings[0], databaseCount: Int? = nil
    ) async throws -> (abilities: SourceAbilities, refusals: [ImportError]) {
        let address = ImportAddress(host: "s", port: 1)
        let node = try SourceReport(of: address, info: "redis_version:7.0.1\nrole:master")
        let usual = [
            "PSYNC": "ERR PSYNC FAILOVER can't be sent to a master.",
            "CLIENT PAUSE": "ERR timeout is not an integer or out of range",
        ]
        return try await SourcePermission.check(node, databaseCount: databaseCount) {
            (requests) throws(ImportError) in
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
    }

    @Test(arguments: wordings + ["ERR This instance does not allow that"])
    func `the best feed that the source allows is chosen`(error: String) async throws {
        let cases: [([String], ChangeFeedKind, allowsPause: Bool)] = [
            ([], .replication, true), (["CLIENT PAUSE", "HELLO"], .replication, false),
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
            try await names("PEXPIRETIME", "SCAN", "SELECT", "PING") == ["PEXPIRETIME", "SCAN"])
        #expect(try await names("PSYNC", "SELECT", "PING", databaseCount: 2) == ["SELECT", "PING"])
    }

    @Test func `a busy source is not taken for one that refuses`() async {
        await #expect(throws: ImportError.busy("LOADING wait")) {
            try await check(refusing: ["PSYNC"], with: "LOADING wait")
        }
    }
}
