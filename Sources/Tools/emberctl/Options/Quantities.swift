import ArgumentParser
import EmberCluster

/// A duration on the command line: `500ms`, `30s`, `5m`, `2h` or `7d`.
struct TimeSpan: ExpressibleByArgument, Hashable, Sendable {
    var duration: Duration

    init(_ duration: Duration) {
        self.duration = duration
    }

    init?(argument: String) {
        let units = ["ms": 1, "s": 1_000, "m": 60_000, "h": 3_600_000, "d": 86_400_000]
        guard let milliseconds = scaled(argument, by: units) else { return nil }
        duration = .milliseconds(milliseconds)
    }

    var defaultValueDescription: String { Format.duration(duration) }
}

/// A number of bytes on the command line: `4096`, `500k`, `20mb` or `1GiB`. At most 2^50.
struct ByteCount: ExpressibleByArgument, Hashable, Sendable {
    var bytes: Int

    init?(argument: String) {
        guard let bytes = Int(sizeOption: argument), bytes <= 1 << 50 else { return nil }
        self.bytes = bytes
    }
}

/// Keys per second on the command line.
struct KeyRate: ExpressibleByArgument, Hashable, Sendable {
    var count: UInt64

    init?(argument: String) {
        guard let count = scaled(argument, by: ["": 1]) else { return nil }
        self.count = UInt64(count)
    }
}

/// A whole number times its unit. Nil beyond 2^50, so that sums of such values cannot overflow.
private func scaled(_ text: String, by units: [String: Int]) -> Int? {
    let digits = text.prefix { $0.isASCII && $0.isNumber }
    guard let number = Int(digits), let unit = units[text.dropFirst(digits.count).lowercased()],
        number <= (1 << 50) / unit
    else { return nil }
    return number * unit
}
