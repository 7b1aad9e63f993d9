package import EmberCluster
import Glibc

/// The one parser of points in time.
///
/// It reads RFC 3339 and what `date`, git, PostgreSQL, Go, Python, JavaScript, systemd and HTTP
/// print. These forms have the same fields in different orders, so each field is recognized by its
/// shape. A time needs its zone, because the client's zone and the node's may differ.
package struct TimeText {
    private static let form = "YYYY-MM-DDThh:mm:ssZ"
    private static let malformed = ValueError(
        "write a date, a time and a zone, in the form \(form), or a Unix time")
    private static let unclearZone = ValueError(
        "the time zone is unknown or ambiguous; write UTC, or an offset in the form +hh:mm")

    /// Minutes east of UTC. Names with several meanings are left out: AST, BST, CDT, CST, IST, PST.
    private static let zones = [
        "Z": 0, "UT": 0, "UTC": 0, "GMT": 0, "WET": 0, "WEST": 60, "CET": 60, "CEST": 120,
        "EET": 120, "EEST": 180, "MSK": 180, "WAT": 60, "CAT": 120, "SAST": 120, "EAT": 180,
        "PKT": 300, "WIB": 420, "HKT": 480, "AWST": 480, "JST": 540, "KST": 540, "ACST": 570,
        "ACDT": 630, "AEST": 600, "AEDT": 660, "NZST": 720, "NZDT": 780, "HST": -600, "AKST": -540,
        "AKDT": -480, "PDT": -420, "MST": -420, "MDT": -360, "EST": -300, "EDT": -240,
    ]

    private enum Field {
        case year, month, day, weekday, hour, minute, second, millisecond
        /// 0 for AM, 12 for PM.
        case halfDay
        /// Minutes east of UTC.
        case offset
    }

    private var scanner: ValueScanner
    private var fields: [Field: Int] = [:]
    /// Whether a `T` joins the date and the time.
    private var isISO = false

    /// Milliseconds since 1970. Smaller digits are cut off, and a leap second is refused.
    package static func milliseconds(_ text: some StringProtocol) throws(ValueError) -> Int64 {
        var parser = Self(scanner: try ValueScanner(text))
        if let time = try unixTime(parser.scanner) { return time }
        while !parser.scanner.isAtEnd {
            try parser.readField()
            _ = parser.scanner.take(oneOf: ",")
            parser.scanner.skipSpaces()
        }
        return try parser.time()
    }

    /// Seconds after `@`. Otherwise the number of digits tells the unit, from 2001 to 2286.
    private static func unixTime(_ start: ValueScanner) throws(ValueError) -> Int64? {
        var scanner = start
        let isMarked = scanner.take(oneOf: "@")
        let whole = scanner.digits()
        let fraction =
            scanner.hasDigit(after: ".") && scanner.take(oneOf: ".") ? scanner.digits() : ""
        guard !whole.isEmpty, scanner.isAtEnd else { return nil }
        if isMarked {
            guard whole.count <= 11 else { throw malformed }
            return Int64(whole + (fraction + "000").prefix(3))
        }
        guard [10, 13, 16, 19].contains(whole.count), whole.first != "0", !isDateAndHour(whole)
        else {
            throw ValueError(
                "the number is ambiguous; write @ before Unix seconds, or use the form \(form)")
        }
        return Int64((whole + fraction + "000").prefix(13))
    }

    /// Whether the digits could be YYYYMMDDhh in this century.
    private static func isDateAndHour(_ digits: String) -> Bool {
        guard let number = Int(digits), number / 100_000_000 == 20 else { return false }
        return (1...12).contains(number / 10_000 % 100) && (1...31).contains(number / 100 % 100)
            && number % 100 < 24
    }

    private mutating func readField() throws(ValueError) {
        if scanner.hasDigit(after: "+-") { return try readOffset() }
        // JavaScript adds the name of the zone in parentheses, and Java in brackets.
        if fields[.offset] != nil, scanner.take(oneOf: "([") {
            _ = scanner.take { $0 != ")" && $0 != "]" }
            guard scanner.take(oneOf: ")]") else { throw Self.malformed }
            return
        }
        let digits = scanner.digits()
        if digits.isEmpty { return try readWord() }
        if scanner.take(oneOf: ":") { return try readClock(hour: digits) }
        if scanner.hasDigit(after: "-/.") { return try readDate(year: digits) }
        if digits.count == 8, scanner.take(oneOf: "Tt") { return try readBasic(date: digits) }
        try set(digits.count == 4 ? .year : .day, digits, widths: [1, 2, 4])
    }

    private mutating func readDate(year: String) throws(ValueError) {
        guard year.count == 4 else {
            throw ValueError(
                "the order of day and month is ambiguous; write the date as YYYY-MM-DD")
        }
        try set(.year, year, widths: [4])
        for field in [Field.month, .day] {
            guard scanner.take(oneOf: "-/") else { throw Self.malformed }
            try set(field, scanner.digits())
        }
        if scanner.hasDigit(after: "Tt") { isISO = scanner.take(oneOf: "Tt") }
    }

    /// Reads the rest of `20270109T140000`.
    private mutating func readBasic(date: String) throws(ValueError) {
        var digits = (date + scanner.digits())[...]
        guard digits.count == 14 else { throw Self.malformed }
        for field in [Field.year, .month, .day, .hour, .minute, .second] {
            let width = field == .year ? 4 : 2
            try set(field, String(digits.prefix(width)), widths: [width])
            digits.removeFirst(width)
        }
        try readFraction()
    }

    private mutating func readClock(hour: String) throws(ValueError) {
        try set(.hour, hour, widths: [1, 2])
        try set(.minute, scanner.digits())
        // `date -Iminutes` prints `T09:00-10:00`, but people mean a range by `09:00-10:00`.
        guard isISO || !scanner.hasDigit(after: "-") else {
            throw ValueError("this could be a range; write one time, with a space before its zone")
        }
        guard scanner.take(oneOf: ":") else { return }
        try set(.second, scanner.digits())
        try readFraction()
    }

    /// `date -Ins` prints a comma.
    private mutating func readFraction() throws(ValueError) {
        guard scanner.hasDigit(after: ".,"), scanner.take(oneOf: ".,") else { return }
        try set(.millisecond, String((scanner.digits() + "00").prefix(3)), widths: [3])
    }

    /// Reads `+01`, `+0100` or `+01:00`.
    private mutating func readOffset() throws(ValueError) {
        let sign = scanner.next == "-" ? -1 : 1
        _ = scanner.take(oneOf: "+-")
        var digits = scanner.digits()
        if digits.count == 2 { digits += scanner.take(oneOf: ":") ? scanner.digits() : "00" }
        guard fields[.hour] != nil, digits.count == 4, let number = Int(digits), number < 2_400,
            number % 100 < 60
        else { throw Self.malformed }
        try setOffset(sign * (number / 100 * 60 + number % 100))
    }

    /// Go prints the zone twice, as in `+0100 CET`.
    private mutating func setOffset(_ minutes: Int) throws(ValueError) {
        guard fields[.offset] ?? minutes == minutes else { throw Self.unclearZone }
        fields[.offset] = minutes
    }

    private mutating func readWord() throws(ValueError) {
        let word = scanner.letters()
        let name = word.uppercased()
        if let month = CalendarNames.month(word) { return try set(.month, to: month) }
        if let weekday = CalendarNames.weekday(word) { return try set(.weekday, to: weekday) }
        if name == "AM" || name == "PM" { return try set(.halfDay, to: name == "AM" ? 0 : 12) }
        // Go adds its monotonic clock, as in `m=+0.001`.
        if word == "m", scanner.take(oneOf: "="), scanner.take(oneOf: "+-") {
            _ = scanner.take { $0 == "." || ("0"..."9").contains($0) }
            return
        }
        guard !word.isEmpty, fields[.hour] != nil else { throw Self.malformed }
        if name == "GMT" || name == "UTC", scanner.hasDigit(after: "+-") {
            // JavaScript's `GMT+0100` is east of Greenwich, but POSIX's `GMT+1` is west of it.
            var ahead = scanner
            guard ahead.take(while: { !$0.properties.isWhitespace }).count >= 5 else {
                throw Self.unclearZone
            }
            return try readOffset()
        }
        if let minutes = Self.zones[name] { return try setOffset(minutes) }
        // After an offset, the name of the zone adds nothing.
        guard fields[.offset] != nil, word == name, (3...5).contains(word.count) else {
            throw Self.unclearZone
        }
    }

    private mutating func set(
        _ field: Field, _ digits: String, widths: [Int] = [2]
    ) throws(ValueError) {
        guard widths.contains(digits.count), let number = Int(digits) else { throw Self.malformed }
        try set(field, to: number)
    }

    private mutating func set(_ field: Field, to number: Int) throws(ValueError) {
        guard fields.updateValue(number, forKey: field) == nil else { throw Self.malformed }
    }

    private func time() throws(ValueError) -> Int64 {
        guard let year = fields[.year], let month = fields[.month], let day = fields[.day],
            var hour = fields[.hour], let minute = fields[.minute]
        else { throw Self.malformed }
        guard let offset = fields[.offset] else {
            throw ValueError("the time has no zone; add Z for UTC, or an offset in the form +hh:mm")
        }
        if let halfDay = fields[.halfDay] {
            guard (1...12).contains(hour) else { throw Self.malformed }
            hour = hour % 12 + halfDay
        }
        let paths: [WritableKeyPath<tm, Int32>] = [
            \.tm_year, \.tm_mon, \.tm_mday, \.tm_hour, \.tm_min, \.tm_sec,
        ]
        let numbers = [year - 1_900, month - 1, day, hour, minute, fields[.second] ?? 0]
        var time = tm()
        for (path, number) in zip(paths, numbers) { time[keyPath: path] = Int32(number) }
        let seconds = timegm(&time)
        // `timegm` turns 30 February into a day of March, and leaves a valid time as it is.
        guard paths.map({ Int(time[keyPath: $0]) }) == numbers else {
            throw ValueError("that date or time of day does not exist")
        }
        if let weekday = fields[.weekday], weekday != time.tm_wday {
            throw ValueError("the weekday does not match the date; correct one of them")
        }
        return Int64((seconds - offset * 60) * 1_000 + (fields[.millisecond] ?? 0))
    }
}
