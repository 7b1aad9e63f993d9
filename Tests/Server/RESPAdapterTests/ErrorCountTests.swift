import Testing

@testable import RESPAdapter

@Suite struct ErrorCountTests {
    @Test func `scripts get few codes, and take no room from those of the server`() {
        var errors = ErrorCounts()
        for number in 0..<1_000 {
            errors.count(String(decoding: "\(number)".utf8.map { $0 + 17 }, as: UTF8.self))
        }
        errors.count("MOVED")
        #expect(errors.byCode.count == 130 && errors.byCode["MOVED"] == 1)
        #expect(errors.byServerCode == ["MOVED": 1, "OTHER": 1_000])
        #expect(errors.totalWithoutRedirects == 1_000)
    }

    @Test func `INFO shows no key and no long word as a code`() async throws {
        try await SecuredCluster.run { _, client in
            for word in ["secret:k", "ID17", String(repeating: "X", count: 5_000), "LOCKED"] {
                let script = "return redis.error_reply(KEYS[1]..' is locked')"
                try await client.expect("EVAL", script, "1", word, begins: "-")
            }
            let info = try await client.ask("INFO", "errorstats")
            #expect(
                info.split(separator: "\r\n").filter { $0.hasPrefix("errorstat_") } == [
                    "errorstat_LOCKED:count=1", "errorstat_OTHER:count=3",
                ])
        }
    }
}
