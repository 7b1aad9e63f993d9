import EmberCluster

/// The speed of a copy over the last second.
struct CopyRate: Sendable {
    /// The measured speed; nil for the first second, and while nothing is copied.
    private(set) var bytesPerSecond: UInt64?
    private var byteCount = 0
    private var since: Instant

    init(at now: Instant) { since = now }

    /// Records the progress of the copy.
    ///
    /// - Parameter count: The total number of bytes copied so far.
    mutating func note(_ count: Int, at now: Instant) {
        let time = since.duration(to: now)
        guard time >= .seconds(1) else { return }
        let rate = Double(count - byteCount) * 1e9 / Double(time.wholeNanoseconds)
        bytesPerSecond = rate < 1 ? nil : UInt64(rate)
        byteCount = count
        since = now
    }
}
