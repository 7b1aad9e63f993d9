/// A point on a monotonic clock that the caller owns, in nanoseconds from an arbitrary origin.
///
/// The engines never read a clock: every input carries the instant at which it happened. The node
/// runtime passes `CLOCK_BOOTTIME` (which counts suspend), the simulator its virtual clock.
public struct Instant: InstantProtocol, Hashable, Sendable {
    /// Nanoseconds since the origin of the caller's clock. It means nothing on another machine.
    public let nanoseconds: Int64

    /// Wraps a reading of the caller's clock.
    @inlinable
    public init(nanoseconds: Int64) {
        self.nanoseconds = nanoseconds
    }

    /// The origin of the clock.
    public static let zero = Instant(nanoseconds: 0)

    /// Later than every instant a clock returns.
    public static let distantFuture = Instant(nanoseconds: .max)

    /// The instant that is `duration` later, truncated to whole nanoseconds. An overflow wraps, so
    /// do not advance ``distantFuture``.
    @inlinable
    public func advanced(by duration: Duration) -> Instant {
        Instant(nanoseconds: nanoseconds &+ duration.wholeNanoseconds)
    }

    /// The time from this instant to `other`; negative if `other` is earlier.
    @inlinable
    public func duration(to other: Instant) -> Duration {
        .nanoseconds(other.nanoseconds - nanoseconds)
    }

    @inlinable
    public static func < (left: Instant, right: Instant) -> Bool {
        left.nanoseconds < right.nanoseconds
    }
}

extension Duration {
    /// The duration in nanoseconds, cut off below one nanosecond. It saturates beyond 292 years
    /// either way, which the difference to a wrong clock can exceed.
    @inlinable public var wholeNanoseconds: Int64 { count(perSecond: 1_000_000_000) }

    /// The duration in milliseconds, cut off below one millisecond. It saturates at the limits of
    /// `Int64`.
    @inlinable public var wholeMilliseconds: Int64 { count(perSecond: 1_000) }

    @inlinable @inline(__always)
    func count(perSecond units: Int64) -> Int64 {
        let (seconds, attoseconds) = components
        let whole = seconds.multipliedReportingOverflow(by: units)
        let sum = whole.partialValue.addingReportingOverflow(
            attoseconds / (1_000_000_000_000_000_000 / units))
        guard whole.overflow || sum.overflow else { return sum.partialValue }
        return seconds < 0 ? .min : .max
    }
}
