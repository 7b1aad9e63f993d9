import APIDocuments
import HostSystem

/// Values as people read them.
enum Format {
    /// The first digits of the id of a node or a shard. Every command takes them for the whole.
    static func id(_ id: String) -> String { String(id.prefix(8)) }

    /// The last digits of the id of an operation. Its first ones are the time, which many share.
    static func operationID(_ id: String) -> String { String(id.suffix(8)) }

    /// `9,999`, `12.3k`, `123M`: at most five columns.
    static func short(_ number: Int) -> String {
        guard number >= 10_000 else { return count(number) }
        var tenths = number / 100
        var units = ["k", "M", "G", "T", "P", "E"][...]
        while tenths >= 10_000 {
            tenths /= 1_000
            units = units.dropFirst()
        }
        return "\(tenths / 10)\(tenths < 1_000 ? ".\(tenths % 10)" : "")\(units[units.startIndex])"
    }

    /// The text with `…` in place of its middle, if it is too long. Names differ at their ends.
    static func cut(_ text: String, to width: Int) -> String {
        guard text.count > width else { return text }
        let end = min(width / 2, 5)
        return "\(text.prefix(width - 1 - end))…\(text.suffix(end))"
    }

    /// `1,234,567`.
    static func count(_ number: some BinaryInteger) -> String {
        var text = ""
        for (index, digit) in String(number.magnitude).reversed().enumerated() {
            text = "\(digit)\(index > 0 && index % 3 == 0 ? "," : "")\(text)"
        }
        return number < 0 ? "-" + text : text
    }

    /// `1 key`, `2 keys`.
    static func count(_ number: some BinaryInteger, _ noun: String) -> String {
        "\(count(number)) \(noun)\(number == 1 ? "" : "s")"
    }

    /// `1,234`, or `<1` for a small rate that is not 0.
    static func rate(_ perSecond: Double) -> String {
        perSecond > 0 && perSecond < 0.5
            ? "<1" : count(Int(exactly: perSecond.rounded()) ?? .max)
    }

    /// `512 B`, `1.5 MiB`.
    static func bytes(_ count: some BinaryInteger) -> String {
        guard count >= 1_024 else { return "\(count) B" }
        var value = Double(count) / 1_024
        var units = ["KiB", "MiB", "GiB", "TiB", "PiB", "EiB"][...]
        while value >= 1_023.95, units.count > 1 {
            value /= 1_024
            units = units.dropFirst()
        }
        let tenths = Int((value * 10).rounded())
        return "\(tenths / 10).\(tenths % 10) \(units[units.startIndex])"
    }

    /// `250ms`, `42s`, `3m05s`, `2h10m`, `4d03h`.
    static func duration(_ duration: Duration) -> String {
        let milliseconds = max(duration.milliseconds, 0)
        let seconds = milliseconds / 1_000
        func pair(_ large: Int, _ unit: String, _ small: Int, _ smallUnit: String) -> String {
            "\(large)\(unit)" + (small == 0 ? "" : padded("\(small)", to: 2, with: "0") + smallUnit)
        }
        return switch seconds {
        case 0: "\(milliseconds)ms"
        case ..<60: "\(seconds)s"
        case ..<3_600: pair(seconds / 60, "m", seconds % 60, "s")
        case ..<86_400: pair(seconds / 3_600, "h", seconds / 60 % 60, "m")
        default: pair(seconds / 86_400, "d", seconds / 3_600 % 24, "h")
        }
    }

    /// `40us`, `1.5ms`, `250ms`, `2.5s`.
    static func microseconds(_ count: Int) -> String {
        func tenths(_ number: Int) -> String { "\(number / 10).\(number % 10)" }
        return switch count {
        case ..<1_000: "\(count)us"
        case ..<10_000: "\(tenths(count / 100))ms"
        case ..<1_000_000: "\(count / 1_000)ms"
        default: "\(tenths(count / 100_000))s"
        }
    }

    /// The time from one RFC 3339 date to another, or until now.
    static func duration(from start: String, to end: String? = nil) -> String {
        guard let first = RFC3339.milliseconds(start) else { return "-" }
        let last = end.flatMap(RFC3339.milliseconds) ?? NodeClock.wallMilliseconds()
        return duration(.milliseconds(last - first))
    }

    /// `0-99,200`. Beyond `limit` ranges it says how many more there are.
    static func slots(_ ranges: [SlotRangeDocument], limit: Int = 3) -> String {
        let shown = ranges.prefix(limit).map {
            $0.start == $0.end ? "\($0.start)" : "\($0.start)-\($0.end)"
        }
        let more = ranges.count > limit ? ",+\(ranges.count - limit)" : ""
        return ranges.isEmpty ? "-" : shown.joined(separator: ",") + more
    }

    /// The slots of a shard. In the keyspace `databases` a shard has all databases, or none.
    static func share(_ ranges: [SlotRangeDocument], hasDatabases: Bool) -> String {
        hasDatabases && !ranges.isEmpty ? "all" : slots(ranges)
    }

    /// A name of the API as words: `handing over` for `handing_over`.
    static func words(_ name: String) -> String { String(name.map { $0 == "_" ? " " : $0 }) }

    /// Fills the text up at its start.
    static func padded(_ text: String, to width: Int, with filler: Character = " ") -> String {
        String(repeating: filler, count: max(width - text.count, 0)) + text
    }
}

extension [String] {
    /// Each text once, where it comes first.
    var withoutRepeats: [String] {
        var seen: Set<String> = []
        return filter { seen.insert($0).inserted }
    }
}
