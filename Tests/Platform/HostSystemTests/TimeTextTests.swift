import EmberCluster
import HostSystem
import Testing

@Suite struct TimeTextTests {
    /// Saturday, 9 January 2027, 14:00 UTC.
    private let time: Int64 = 1_799_503_200_000

    @Test(arguments: [
        "2027-01-09T14:00:00Z", "2027-01-09t14:00:00z", " 2027-01-09 14:00Z\r\n",
        "20270109T140000Z", "2027/01/09 14:00:00 UTC",
        // date, in three locales and with its options
        "Sat Jan  9 14:00:00 UTC 2027", "Sat Jan  9 09:00:00 AM EST 2027",
        "Sat 09 Jan 2027 03:00:00 PM CET", "Sat  9 Jan 17:00:00 +03 2027",
        "Sun Jan 10 12:00:00 AM AEST 2027", "Sat, 09 Jan 2027 19:30:00 +0530",
        "2027-01-09T15:00:00+01:00", "2027-01-09T14:00:00,000000000+00:00",
        "2027-01-09T04:00-10:00", "2027-01-09 04:00:00-10:00", "2027-01-09 04:00 -10:00",
        // git, PostgreSQL and Python
        "Sat Jan 9 06:00:00 2027 -0800", "2027-01-09 15:00:00 +0100", "2027-01-09 14:00:00+00",
        "2027-01-09 14:00:00.000123+00:00",
        // Go
        "2027-01-09 14:00:00 +0000 UTC m=+0.000012", "2027-01-09 22:00:00 +0800 CST",
        "2027-01-09 17:00:00 +0300 +03",
        // systemd, HTTP, JavaScript and Java
        "Sat 2027-01-09 14:00:00 UTC", "Sat, 09 Jan 2027 14:00:00 GMT",
        "Sat Jan 09 2027 15:00:00 GMT+0100 (Central European Standard Time)",
        "2027-01-09T15:00+01:00[Europe/Paris]",
        // Unix times
        "1799503200", "@1799503200", "1799503200.0001", "1799503200000", "1799503200000000",
        "1799503200000000000",
    ])
    func `a time is read as common tools print it`(text: String) throws {
        #expect(try TimeText.milliseconds(text) == time)
    }

    @Test(arguments: [
        ("01/02/2027", "day and month"), ("1.2.2027 14:00 UTC", "day and month"),
        ("2027-01-09 14:00:00", "no zone"), ("Sat Jan  9 14:00:00 CST 2027", "ambiguous"),
        ("2027-01-09 14:00 IST", "ambiguous"), ("2027-01-09 14:00 GMT+1", "ambiguous"),
        ("2027-01-09 14:00 +0100 UTC", "ambiguous"), ("2027-01-09 14:00Z ago", "unknown"),
        ("Mon Jan  9 14:00:00 UTC 2027", "weekday"), ("2027-02-30 14:00Z", "does not exist"),
        ("2027-01-09 14:00-15:00", "a range"), ("9 Jan 2027 09:00-10:00", "a range"),
        ("20270109", "write @"), ("2027010914", "write @"), ("20270109140000", "write @"),
        ("2027-01-09", "a date, a time"), ("2027-01-09 14:00 PM UTC", "a date, a time"),
        ("9 Jan 27 14:00 UTC", "a date, a time"), ("@99999999999999999999", "a date, a time"),
    ])
    func `an unclear time is refused with its cause`(text: String, cause: String) {
        let error = #expect(throws: ValueError.self) { try TimeText.milliseconds(text) }
        #expect(error?.description.contains(cause) == true)
    }

    @Test(arguments: 1...3 as ClosedRange<UInt64>)
    func `our own times read back, and damaged ones do not trap`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        for _ in 0..<1_000 {
            let time = Int64.random(in: 0..<250_000_000_000_000, using: &random)
            var text = Array(RFC3339.string(milliseconds: time))
            #expect(try TimeText.milliseconds(String(text)) == time)
            for _ in 0..<2 {
                let position = Int.random(in: 0..<text.count, using: &random)
                text[position] = "0199-+:.,/@( TZm=\0é".randomElement(using: &random)!
            }
            guard let other = try? TimeText.milliseconds(String(text)) else { continue }
            #expect(try TimeText.milliseconds(RFC3339.string(milliseconds: other)) == other)
        }
    }
}
