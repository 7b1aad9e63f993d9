import EmberCluster

/// A token bucket that limits the rate of a copy.
struct CopyAllowance: Sendable {
    /// Unused allowance is kept for so many seconds. Its owner must refill it more often than that.
    private static let memory = 0.2

    /// How many bytes may be sent now. Negative after sending a value larger than the allowance.
    private var bytes = 0.0
    private var refilledAt: Instant

    init(at now: Instant) { refilledAt = now }

    /// Adds the allowance for the time since the last refill.
    ///
    /// - Parameter rate: Bytes per second; 0 for no limit.
    mutating func refill(_ rate: UInt64, at now: Instant) {
        let seconds = Double(refilledAt.duration(to: now).wholeNanoseconds) / 1e9
        refilledAt = now
        guard rate > 0 else {
            bytes = .infinity
            return
        }
        bytes = min(bytes + Double(rate) * seconds, Double(rate) * Self.memory)
    }

    var isUsedUp: Bool { bytes <= 0 }

    mutating func spend(_ count: Int) { bytes -= Double(count) }
}
