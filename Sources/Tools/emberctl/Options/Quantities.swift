import ArgumentParser
import EmberCluster

/// A duration on the command line. Its option has the value name `duration`.
struct TimeSpan: ExpressibleByArgument, Hashable, Sendable {
    var duration: Duration

    init(_ duration: Duration) {
        self.duration = duration
    }

    init?(argument: String) {
        guard let duration = try? DurationText.duration(argument) else { return nil }
        self.duration = duration
    }

    var defaultValueDescription: String { Format.duration(duration) }

    /// Why the argument parser has refused a duration; nil if its message is about something else.
    /// That parser gives ``init(argument:)`` no way to state a reason.
    static func fault(in message: Substring) -> ValueError? {
        guard let match = message.wholeMatch(of: /The value '(.*)' is invalid for '.*<duration>'/)
        else { return nil }
        do { _ = try DurationText.duration(match.1) } catch { return error }
        return nil
    }
}

/// The highest rate, so that sums of rates cannot overflow.
private let rateLimit = 1 << 50

/// Bytes per second on the command line.
struct ByteRate: Hashable, Sendable {
    var bytes: Int

    @Sendable static func parse(_ text: String) throws -> Self {
        let bytes = try SizeText.bytesPerSecond(text)
        guard bytes <= rateLimit else { throw ValueError("the rate must be at most 1PiB") }
        return Self(bytes: bytes)
    }
}

/// Keys per second on the command line.
struct KeyRate: ExpressibleByArgument, Hashable, Sendable {
    var count: UInt64

    init?(argument: String) {
        guard let count = UInt64(argument), count <= rateLimit else { return nil }
        self.count = count
    }
}
