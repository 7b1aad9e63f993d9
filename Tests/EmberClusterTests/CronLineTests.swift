import EmberCluster
import Testing

@Suite struct CronLineTests {
    /// Wednesday, 28 February 2024, 12:34:56 UTC.
    private let start: Int64 = 1_709_123_696_000

    /// The times are Unix seconds.
    @Test(
        arguments: [
            ("* * * * *", 1_709_123_700),  // Wed 2024-02-28 12:35
            ("*/20 * * * *", 1_709_124_000),  // Wed 2024-02-28 12:40
            ("5/10 * * * *", 1_709_123_700),  // Wed 2024-02-28 12:35
            ("30 2 * * *", 1_709_173_800),  // Thu 2024-02-29 02:30
            ("0 1,9-17/4 * * *", 1_709_125_200),  // Wed 2024-02-28 13:00
            ("@weekly", 1_709_424_000),  // Sun 2024-03-03 00:00
            ("0 0 * * 7", 1_709_424_000),  // Sun 2024-03-03 00:00
            ("@monthly", 1_709_251_200),  // Fri 2024-03-01 00:00
            ("0 0 31 * *", 1_711_843_200),  // Sun 2024-03-31 00:00
            ("0 0 13 * 5", 1_709_251_200),  // Fri 2024-03-01 00:00
            ("0 0 */2 * 6", 1_709_942_400),  // Sat 2024-03-09 00:00
            ("59 23 31 12 *", 1_735_689_540),  // Tue 2024-12-31 23:59
            ("0 0 28 2 *", 1_740_700_800),  // Fri 2025-02-28 00:00
        ] as [(String, Int64)])
    func `a line is next due at a known time`(line: String, time: Int64) throws {
        #expect(try CronLine(line).next(after: start) == time * 1_000)
    }

    @Test func `a time that is due is not its own successor`() throws {
        let line = try CronLine("@hourly")
        #expect(line.next(after: 3_599_999) == 3_600_000)
        #expect(line.next(after: 3_600_000) == 7_200_000)
        #expect(line.next(after: .min) != nil && line.next(after: .max) != nil)
    }

    @Test func `the year 2100 has no 29 February, and no year has a 30th`() throws {
        // From 1 March 2096 to 29 February 2104.
        #expect(try CronLine("0 0 29 2 *").next(after: 3_981_398_400_000) == 4_233_686_400_000)
        #expect(try CronLine("0 0 30 2 *").next(after: start) == nil)
    }

    @Test(arguments: [
        ("", "five fields"), ("* * * *", "five fields"), ("@reboot", "five fields"),
        ("60 * * * *", "minute"), ("*/0 * * * *", "minute"), ("1,,2 * * * *", "minute"),
        ("/ * * * *", "minute"), ("* 5-1 * * *", "hour"), ("* -1 * * *", "hour"),
        ("* * 0 * *", "day of the month"), ("* * * 13 *", "the month"),
        ("* * * * 8", "day of the week"), ("* * * * mon", "day of the week"),
        ("* * * * 99999999999999999999", "day of the week"),
    ])
    func `a bad line is refused with the name of its field`(line: String, field: String) {
        let error = #expect(throws: ClusterError.self) { try CronLine(line) }
        guard case .invalidArgument("/cron", let message)? = error else {
            return #expect(Bool(false), "\(line)")
        }
        #expect(message.contains(field))
    }
}
