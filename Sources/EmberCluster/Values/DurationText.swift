/// The one parser of durations.
///
/// It reads the forms of Go and Prometheus (`1h30m`, `1.5h`), systemd (`1h 30min`, `2 days`),
/// ISO 8601 (`PT15M`), and Python and PostgreSQL (`1 day, 2:30:00`). A day has 24 hours. The
/// console has a copy in `duration.js`, and both are tested against `durations.txt`.
package enum DurationText {
    /// What a setting counts. The raw value is in nanoseconds.
    package enum Unit: Int64, Sendable {
        case microseconds = 1_000
        case milliseconds = 1_000_000
        case seconds = 1_000_000_000
    }

    private static let millisecond: Int64 = 1_000_000
    private static let second = 1_000 * millisecond
    private static let minute = 60 * second
    private static let hour = 60 * minute
    private static let day = 24 * hour
    /// In nanoseconds, as are the units. It is close to the most that `Int64` holds.
    private static let limit = 100_000 * day

    private static let units: [(names: [String], length: Int64)] = [
        (["w", "wk", "wks", "week", "weeks"], 7 * day),
        (["d", "day", "days"], day),
        (["h", "hr", "hrs", "hour", "hours"], hour),
        (["m", "min", "mins", "minute", "minutes"], minute),
        (["s", "sec", "secs", "second", "seconds"], second),
        (["ms", "msec", "millisecond", "milliseconds"], millisecond),
        (["us", "\u{B5}s", "\u{3BC}s", "usec", "microsecond", "microseconds"], 1_000),
        (["ns", "nsec", "nanosecond", "nanoseconds"], 1),
    ]
    private static let calendarUnits = [
        "mo", "mon", "mons", "month", "months", "y", "yr", "yrs", "year", "years",
    ]

    private static let malformed = ValueError(
        "write a number with one of the units ms, s, m, h, d or w, or several, largest first")
    private static let tooLong = ValueError("the duration is too long")
    private static let noFixedLength = ValueError(
        "months and years have no fixed length; write the number of days, with the unit d")

    /// Reads a duration, rounded down to whole milliseconds. Only 0 needs no unit.
    package static func duration(_ text: some StringProtocol) throws(ValueError) -> Duration {
        let sum = try sum(of: text)
        // Zero often turns a feature off.
        guard sum.isZero || sum.nanoseconds >= millisecond else {
            throw ValueError("the duration is less than a millisecond")
        }
        return .milliseconds(sum.nanoseconds / millisecond)
    }

    /// Reads a setting that counts a unit, as `lease_ms` does. So it also takes a bare integer.
    package static func count(
        _ text: some StringProtocol, of unit: Unit
    ) throws(ValueError) -> Int64 {
        var scanner = try ValueScanner(text)
        if let number = try scanner.number(), number.isInteger, scanner.isAtEnd {
            guard let count = number.times(1, limit: limit / unit.rawValue) else { throw tooLong }
            return count
        }
        let sum = try sum(of: text)
        guard sum.isZero || sum.nanoseconds > 0, sum.nanoseconds.isMultiple(of: unit.rawValue)
        else { throw ValueError("the duration must be a whole number of \(unit)") }
        return sum.nanoseconds / unit.rawValue
    }

    /// The whole milliseconds of a duration that is not negative, as in `1m30s` or `0s`.
    package static func string(_ duration: Duration) -> String {
        var rest = duration.wholeNanoseconds
        var text = ""
        for (names, length) in units where (millisecond...day).contains(length) && rest >= length {
            text += "\(rest / length)\(names[0])"
            rest %= length
        }
        return text.isEmpty ? "0s" : text
    }

    /// The parts of a duration so far.
    private struct Sum {
        var nanoseconds: Int64 = 0
        var isZero = true
        var lastUnit = Int64.max

        /// Units must fall, because `1m 1m` or `5s 1h` is more likely a mistake than a sum.
        mutating func add(_ number: DecimalNumber, _ unit: Int64) throws(ValueError) {
            guard unit < lastUnit else { throw malformed }
            guard let part = number.times(unit, limit: limit - nanoseconds) else { throw tooLong }
            nanoseconds += part
            isZero = isZero && number.isZero
            lastUnit = unit
        }
    }

    private static func sum(of text: some StringProtocol) throws(ValueError) -> Sum {
        var scanner = try ValueScanner(text)
        var sum = Sum()
        if scanner.take(oneOf: "Pp") {
            try readISO(&scanner, into: &sum)
        } else {
            repeat { try readPart(&scanner, into: &sum) } while !scanner.isAtEnd
        }
        return sum
    }

    private static func readPart(
        _ scanner: inout ValueScanner, into sum: inout Sum
    ) throws(ValueError) {
        guard let number = try scanner.number() else { throw malformed }
        if scanner.take(oneOf: ":") { return try readClock(&scanner, hours: number, into: &sum) }
        scanner.skipSpaces()
        let name = scanner.letters()
        if name.isEmpty, scanner.isAtEnd {
            if number.isZero { return }
            throw ValueError("a number has no unit; add ms, s, m, h, d or w")
        }
        guard name != "M" else {
            throw ValueError("M could mean minutes or months; write m for minutes, or d for days")
        }
        guard !calendarUnits.contains(name.lowercased()) else { throw noFixedLength }
        guard let unit = units.first(where: { $0.names.contains(name.lowercased()) }) else {
            throw malformed
        }
        try sum.add(number, unit.length)
        if scanner.take(oneOf: ","), scanner.isAtEnd { throw malformed }
        scanner.skipSpaces()
    }

    /// Reads the rest of `2:30:00`.
    private static func readClock(
        _ scanner: inout ValueScanner, hours: DecimalNumber, into sum: inout Sum
    ) throws(ValueError) {
        let minutes = scanner.digits()
        guard !scanner.isAtEnd else {
            throw ValueError("one colon could follow hours or minutes; use the units h, m and s")
        }
        guard hours.isInteger, scanner.take(oneOf: ":"), let seconds = try scanner.number(),
            [minutes, seconds.whole].allSatisfy({ $0.count == 2 && $0 < "60" }), scanner.isAtEnd
        else { throw malformed }
        try sum.add(hours, hour)
        try sum.add(DecimalNumber(whole: minutes), minute)
        try sum.add(seconds, second)
    }

    /// Reads what follows the `P` of ISO 8601, in which `M` means minutes only after the `T`.
    private static func readISO(
        _ scanner: inout ValueScanner, into sum: inout Sum
    ) throws(ValueError) {
        var isTime = false
        repeat {
            if !isTime { isTime = scanner.take(oneOf: "Tt") }
            guard let number = try scanner.number() else { throw malformed }
            if !isTime, scanner.take(oneOf: "YyMm") {
                guard number.isZero else { throw noFixedLength }
                continue
            }
            let letters =
                isTime
                ? [("Hh", hour), ("Mm", minute), ("Ss", second)] : [("Ww", 7 * day), ("Dd", day)]
            guard let unit = letters.first(where: { scanner.take(oneOf: $0.0) }) else {
                throw malformed
            }
            try sum.add(number, unit.1)
        } while !scanner.isAtEnd
    }
}
