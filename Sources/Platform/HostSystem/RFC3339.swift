/// Times as RFC 3339 writes them, in UTC and milliseconds: `2026-10-02T09:14:05.120Z`.
package enum RFC3339 {
    /// - Parameter milliseconds: since 1970, before it if negative.
    package static func string(milliseconds: Int64) -> String {
        let (days, time) = quotient(milliseconds, 86_400_000)
        let (year, month, day) = date(daysSince1970: days)
        let seconds = time / 1_000
        return "\(padded(year, 4))-\(padded(month, 2))-\(padded(day, 2))"
            + "T\(padded(seconds / 3_600, 2)):\(padded(seconds / 60 % 60, 2))"
            + ":\(padded(seconds % 60, 2)).\(padded(time % 1_000, 3))Z"
    }

    /// Milliseconds since 1970; nil if the text is no time with its distance from UTC, such as
    /// `2026-10-02T09:14:05Z` or `2026-10-02T11:14:05.120+02:00`. A leap second is refused.
    package static func milliseconds(_ text: String) -> Int64? {
        let bytes = Array(text.utf8)
        func number(_ start: Int, _ count: Int) -> Int64? {
            guard start + count <= bytes.count else { return nil }
            return bytes[start..<start + count].reduce(0) { value, byte in
                guard let value, (0x30...0x39).contains(byte) else { return nil }
                return value * 10 + Int64(byte - 0x30)
            }
        }
        let marks: [(Int, String)] = [(4, "-"), (7, "-"), (10, "T"), (13, ":"), (16, ":")]
        guard bytes.count >= 20, marks.allSatisfy({ bytes[$0] == $1.utf8.first }),
            let year = number(0, 4), let month = number(5, 2), let day = number(8, 2),
            let hour = number(11, 2), let minute = number(14, 2), let second = number(17, 2),
            hour < 24, minute < 60, second < 60
        else { return nil }
        let days = days(since1970: year, month, day)
        guard date(daysSince1970: days) == (year, month, day) else { return nil }
        var end = 19
        var fraction: Int64 = 0
        if bytes[end] == UInt8(ascii: ".") {
            let digits = bytes[(end + 1)...].prefix { (0x30...0x39).contains($0) }
            guard !digits.isEmpty else { return nil }
            // Digits beyond the third are cut off.
            let three = digits.prefix(3).map { Int64($0 - 0x30) } + [0, 0]
            fraction = three[0] * 100 + three[1] * 10 + three[2]
            end = digits.endIndex
        }
        guard let offset = offset(bytes[end...], number) else { return nil }
        let seconds = ((days * 24 + hour) * 60 + minute - offset) * 60 + second
        return seconds * 1_000 + fraction
    }

    /// Minutes east of UTC.
    private static func offset(
        _ zone: ArraySlice<UInt8>, _ number: (Int, Int) -> Int64?
    ) -> Int64? {
        if zone.elementsEqual("Z".utf8) { return 0 }
        guard zone.count == 6, let sign = zone.first, [0x2B, 0x2D].contains(sign),
            zone[zone.startIndex + 3] == UInt8(ascii: ":"),
            let hours = number(zone.startIndex + 1, 2), hours < 24,
            let minutes = number(zone.startIndex + 4, 2), minutes < 60
        else { return nil }
        return (sign == 0x2B ? 1 : -1) * (hours * 60 + minutes)
    }

    /// The inverse of ``date(daysSince1970:)``.
    private static func days(since1970 year: Int64, _ month: Int64, _ day: Int64) -> Int64 {
        let (era, yearOfEra) = quotient(month <= 2 ? year - 1 : year, 400)
        let dayOfYear = (153 * (month > 2 ? month - 3 : month + 9) + 2) / 5 + day - 1
        let dayOfEra = yearOfEra * 365 + yearOfEra / 4 - yearOfEra / 100 + dayOfYear
        return era * 146_097 + dayOfEra - 719_468
    }

    /// The proleptic Gregorian date. Counts years from March, so that the leap day is the last of
    /// its year, in eras of 400 years, which have 146,097 days each.
    private static func date(daysSince1970 days: Int64) -> (Int64, Int64, Int64) {
        // 719,468 days lie between 0000-03-01 and 1970-01-01.
        let (era, dayOfEra) = quotient(days + 719_468, 146_097)
        let yearOfEra =
            (dayOfEra - dayOfEra / 1_460 + dayOfEra / 36_524 - dayOfEra / 146_096) / 365
        let dayOfYear = dayOfEra - (365 * yearOfEra + yearOfEra / 4 - yearOfEra / 100)
        let monthFromMarch = (5 * dayOfYear + 2) / 153
        let day = dayOfYear - (153 * monthFromMarch + 2) / 5 + 1
        let month = monthFromMarch < 10 ? monthFromMarch + 3 : monthFromMarch - 9
        return (era * 400 + yearOfEra + (month <= 2 ? 1 : 0), month, day)
    }

    /// Rounds down, so that the remainder is never negative.
    private static func quotient(_ number: Int64, _ divisor: Int64) -> (Int64, Int64) {
        let (quotient, remainder) = number.quotientAndRemainder(dividingBy: divisor)
        return remainder < 0 ? (quotient - 1, remainder + divisor) : (quotient, remainder)
    }

    private static func padded(_ number: Int64, _ width: Int) -> String {
        let digits = String(number)
        return String(repeating: "0", count: max(0, width - digits.utf8.count)) + digits
    }
}
