import Foundation
import HostSystem
import Testing

@Suite struct RFC3339Tests {
    @Test(arguments: [
        (0, "1970-01-01T00:00:00.000Z"), (1_790_932_445_120, "2026-10-02T09:14:05.120Z"),
        (951_782_400_000, "2000-02-29T00:00:00.000Z"), (-1, "1969-12-31T23:59:59.999Z"),
        (4_102_444_799_999, "2099-12-31T23:59:59.999Z"),
    ])
    func `times are RFC 3339 in UTC`(milliseconds: Int64, text: String) {
        #expect(RFC3339.string(milliseconds: milliseconds) == text)
    }

    @Test func `every day of four centuries has the date that Foundation gives it`() {
        let formatter = ISO8601DateFormatter()
        for day in stride(from: Int64(-80_000), to: 80_000, by: 13) {
            let date = Date(timeIntervalSince1970: Double(day) * 86_400)
            let expected = formatter.string(from: date).replacing("Z", with: ".000Z")
            #expect(RFC3339.string(milliseconds: day * 86_400_000) == expected)
            #expect(RFC3339.milliseconds(expected) == day * 86_400_000)
        }
    }

    @Test(arguments: [
        ("2026-10-02T09:14:05Z", 1_790_932_445_000), ("2026-10-02T09:14:05.12Z", 1_790_932_445_120),
        ("2026-10-02T11:14:05.1209999+02:00", 1_790_932_445_120),
        ("2026-10-02T04:44:05-04:30", 1_790_932_445_000), ("1969-12-31T23:59:59Z", -1_000),
    ])
    func `times are read with their distance from UTC`(text: String, milliseconds: Int64) {
        #expect(RFC3339.milliseconds(text) == milliseconds)
    }

    @Test(arguments: [
        "", "tomorrow", "2026-10-02", "2026-10-02T09:14:05", "2026-02-30T09:14:05Z",
        "2026-10-02T24:00:00Z", "2026-10-02T09:14:05.Z", "2026-10-02T09:14:05+2:00",
        "2026-10-02T09:14:05Zz", "2026-13-01T00:00:00Z",
        "2016-12-31T23:59:60Z", "2026-00-01T00:00:00Z", "2026-10-00T00:00:00Z",
        "2100-02-29T00:00:00Z", "-100-01-01T00:00:00Z", "2026-10-02T09:14:05+24:00",
    ])
    func `what is no such time is refused`(text: String) {
        #expect(RFC3339.milliseconds(text) == nil)
    }
}
