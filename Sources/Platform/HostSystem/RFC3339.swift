import Glibc

/// Times as RFC 3339 writes them, in UTC and milliseconds: `2026-10-02T09:14:05.120Z`. The calendar
/// is that of the C library.
package enum RFC3339 {
    /// - Parameter milliseconds: Since 1970; negative for an earlier time.
    package static func string(milliseconds: Int64) -> String {
        let fraction = (milliseconds % 1_000 + 1_000) % 1_000
        // Rounds down, also before 1970.
        var seconds = time_t(milliseconds / 1_000) - (milliseconds % 1_000 < 0 ? 1 : 0)
        var time = tm()
        gmtime_r(&seconds, &time)
        return "\(padded(time.tm_year + 1_900, 4))-\(padded(time.tm_mon + 1, 2))"
            + "-\(padded(time.tm_mday, 2))T\(padded(time.tm_hour, 2)):\(padded(time.tm_min, 2))"
            + ":\(padded(time.tm_sec, 2)).\(padded(Int32(fraction), 3))Z"
    }

    /// Milliseconds since 1970; nil unless the text is a time with its offset from UTC, such as
    /// `2026-10-02T09:14:05Z` or `2026-10-02T11:14:05.120+02:00`. A leap second is refused.
    package static func milliseconds(_ text: String) -> Int64? {
        let bytes = Array(text.utf8)
        guard bytes.count >= 20, let year = number(bytes[0..<4]), let month = number(bytes[5..<7]),
            let day = number(bytes[8..<10]), let hour = number(bytes[11..<13]),
            let minute = number(bytes[14..<16]), let second = number(bytes[17..<19])
        else { return nil }
        var time = tm()
        time.tm_year = year - 1_900
        time.tm_mon = month - 1
        time.tm_mday = day
        time.tm_hour = hour
        time.tm_min = minute
        time.tm_sec = second
        let whole = Int64(timegm(&time)) * 1_000
        // `timegm` turns 30 February into a day of March. A valid time is written as it was read.
        guard string(milliseconds: whole).utf8.starts(with: bytes[..<19]) else { return nil }
        var rest = bytes[19...]
        var fraction: Int32? = 0
        if rest.first == UInt8(ascii: ".") {
            let digits = rest.dropFirst().prefix(while: isDigit)
            // Digits beyond the third are cut off.
            fraction = digits.isEmpty ? nil : number((Array(digits) + [0x30, 0x30])[..<3])
            rest = rest[digits.endIndex...]
        }
        guard let fraction, let offset = offset(Array(rest)) else { return nil }
        return whole + Int64(fraction - offset * 60_000)
    }

    /// Minutes east of UTC.
    private static func offset(_ zone: [UInt8]) -> Int32? {
        if zone.elementsEqual("Z".utf8) { return 0 }
        guard zone.count == 6, "+-".utf8.contains(zone[0]), zone[3] == UInt8(ascii: ":"),
            let hours = number(zone[1...2]), hours < 24,
            let minutes = number(zone[4...5]), minutes < 60
        else { return nil }
        return (zone[0] == UInt8(ascii: "+") ? 1 : -1) * (hours * 60 + minutes)
    }

    private static func number(_ digits: ArraySlice<UInt8>) -> Int32? {
        digits.allSatisfy(isDigit) ? Int32(String(decoding: digits, as: UTF8.self)) : nil
    }

    private static func isDigit(_ byte: UInt8) -> Bool { (0x30...0x39).contains(byte) }

    private static func padded(_ number: Int32, _ width: Int) -> String {
        let digits = String(number)
        return String(repeating: "0", count: max(0, width - digits.utf8.count)) + digits
    }
}
