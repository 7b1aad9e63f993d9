/// When the leader starts backups, and how long it keeps them.
package struct BackupSchedule: Identifiable, Hashable, Sendable {
    /// The schedule's name. It must satisfy ``ArchiveState/isName(_:)``.
    package let id: String
    /// The times at which backups start, as the text of a ``CronLine``.
    package var cron: String
    /// The number of newest backups that are kept, however old they are. At least 1.
    package var keepCount = 7
    /// How long a backup is kept if it is not among the newest ``keepCount``.
    package var keepTime = Duration.zero
    /// When the schedule was created or last started a backup, in Unix milliseconds. The next
    /// backup is due at the first cron time after that.
    package var coveredUntil: Int64

    package static let countLimit = 16
    /// The highest ``keepCount``. It is limited because each manifest lists all backups.
    package static let keepCountLimit = 1_000
    /// The longest ``keepTime``: ten years.
    package static let keepTimeLimit = Duration.seconds(3_650 * 86_400)

    package init(_ name: String, cron: String, createdAt: Int64) {
        id = name
        self.cron = cron
        coveredUntil = createdAt
    }

    /// When its next backup is due, in Unix milliseconds. Missed times count as one.
    package var dueAt: Int64? { (try? CronLine(cron))?.next(after: coveredUntil) }

    /// The validation error if the schedule cannot be stored; nil if it is valid.
    package var refusal: ClusterError? {
        guard ArchiveState.isName(id) else {
            return .invalidArgument(
                pointer: "name",
                message: "the schedule name must be 1 to 64 letters, digits, '.', '-' or '_'")
        }
        guard (1...Self.keepCountLimit).contains(keepCount) else {
            return .invalidArgument(
                pointer: "/keep_count", message: "must be 1 to \(Self.keepCountLimit)")
        }
        guard (.zero...Self.keepTimeLimit).contains(keepTime) else {
            return .invalidArgument(
                pointer: "/keep_ms", message: "the retention time must be at most ten years")
        }
        do { _ = try CronLine(cron) } catch { return error }
        return dueAt == nil
            ? .invalidArgument(
                pointer: "/cron",
                message:
                    "the cron expression does not match any date, so the schedule would never run")
            : nil
    }
}

/// Times in UTC, as `crontab(5)` writes them: minute, hour, day of the month, month and day of the
/// week. A field is a list of `*`, numbers and ranges, each with an optional `/step`.
package struct CronLine: Hashable, Sendable {
    package static let byteLimit = 256

    private static let aliases = [
        "@hourly": "0 * * * *", "@daily": "0 0 * * *", "@weekly": "0 0 * * 0",
        "@monthly": "0 0 1 * *",
    ]
    private static let fields: [(name: String, range: ClosedRange<Int>)] = [
        ("minute", 0...59), ("hour", 0...23), ("day of the month", 1...31), ("month", 1...12),
        ("day of the week", 0...7),
    ]
    /// Requests may have names, which ``normalized(_:)`` replaces.
    private static let nameHints = [
        "month": ", and names such as 'JAN'", "day of the week": ", and names such as 'MON-FRI'",
    ]

    /// One mask for each of the five fields, with a bit set for each number that matches.
    private var masks: [UInt64] = []
    /// Whether a day matches if either its day of the month or its day of the week does. As in
    /// cron, this holds when both fields are restricted.
    private let takesEitherDay: Bool

    /// Parses the five fields of a cron line.
    ///
    /// - Throws: ``ClusterError/invalidArgument(pointer:message:)``, which names the field.
    package init(_ text: String) throws(ClusterError) {
        let words = (Self.aliases[text] ?? text).split(separator: " ")
        guard words.count == Self.fields.count, text.utf8.count <= Self.byteLimit else {
            throw .invalidArgument(
                pointer: "/cron",
                message:
                    "must be a cron expression with five fields, such as '30 2 * * *', or '@daily'")
        }
        takesEitherDay = !words[2].hasPrefix("*") && !words[4].hasPrefix("*")
        for (word, (name, range)) in zip(words, Self.fields) {
            guard let mask = Self.mask(of: word, in: range) else {
                throw .invalidArgument(
                    pointer: "/cron",
                    message: """
                        the \(name) field accepts '*' and numbers from \(range.lowerBound) to \
                        \(range.upperBound), such as '1,3-5' or '*/2'\(Self.nameHints[name] ?? "")
                        """)
            }
            masks.append(mask)
        }
        // Sunday is 0 and 7.
        masks[4] |= masks[4] >> 7
    }

    private static func mask(of field: Substring, in range: ClosedRange<Int>) -> UInt64? {
        var mask: UInt64 = 0
        for item in field.split(separator: ",", omittingEmptySubsequences: false) {
            let parts = item.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
            let ends = parts[0].split(
                separator: "-", maxSplits: 1, omittingEmptySubsequences: false)
            let isAll = parts[0] == "*"
            // `5/10` goes on to the end of the range.
            let goesOn = isAll || ends.count == 1 && parts.count == 2
            guard let low = isAll ? range.lowerBound : Int(ends[0]),
                let high = goesOn ? range.upperBound : Int(ends[ends.count - 1]),
                let step = parts.count == 2 ? Int(parts[1]) : 1,
                range.contains(low), range.contains(high), low <= high, (1...60).contains(step)
            else { return nil }
            for number in stride(from: low, through: high, by: step) { mask |= 1 << number }
        }
        return mask
    }

    /// The first matching time after `time`, both in Unix milliseconds; nil if no date ever
    /// matches.
    package func next(after time: Int64) -> Int64? {
        let first = Int(min(max(time, 0), 1 << 50) / 60_000) + 1
        // Searching eight years is enough, because even 29 February comes within that time.
        for day in first / 1_440..<first / 1_440 + 8 * 366 where includes(day: day) {
            let minute = (max(first - day * 1_440, 0)..<1_440).first {
                has($0 % 60, in: 0) && has($0 / 60, in: 1)
            }
            if let minute { return Int64(day * 1_440 + minute) * 60_000 }
        }
        return nil
    }

    private func has(_ number: Int, in field: Int) -> Bool { masks[field] >> number & 1 == 1 }

    /// Whether the day matches. Days count from 1 January 1970, which was a Thursday.
    private func includes(day: Int) -> Bool {
        let date = Self.date(ofDay: day)
        let isDay = has(date.day, in: 2)
        let isWeekday = has((day + 4) % 7, in: 4)
        return has(date.month, in: 3) && (takesEitherDay ? isDay || isWeekday : isDay && isWeekday)
    }

    private static func date(ofDay day: Int) -> (month: Int, day: Int) {
        // The Gregorian calendar repeats after 400 years.
        var year = 1_970
        var rest = day % 146_097
        var leapDays: Int { year % 4 == 0 && (year % 100 != 0 || year % 400 == 0) ? 1 : 0 }
        while rest >= 365 + leapDays {
            rest -= 365 + leapDays
            year += 1
        }
        var month = 1
        for length in [31, 28 + leapDays, 31, 30, 31, 30, 31, 31, 30, 31, 30] {
            guard rest >= length else { break }
            rest -= length
            month += 1
        }
        return (month, rest + 1)
    }
}
