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

    /// Milliseconds since 1970, for a time that a program has sent; nil if the text is no time.
    /// For what people write, call ``TimeText``, which says what is wrong.
    package static func milliseconds(_ text: String) -> Int64? { try? TimeText.milliseconds(text) }

    private static func padded(_ number: Int32, _ width: Int) -> String {
        let digits = String(number)
        return String(repeating: "0", count: max(0, width - digits.utf8.count)) + digits
    }
}
