package import EmberCluster

/// Remembers when the stream had which offset, to convert a lag in bytes into a lag in time.
package struct OffsetClock: Sendable {
    private struct Sample {
        let offset: UInt64
        var time: Instant
    }

    /// With one sample every 100 ms these are 20 s. A lag above that is shown as 20 s or more.
    private static let sampleLimit = 200

    private var samples: [Sample] = []

    package init() {}

    /// Records the stream's offset at this time. `now` must not decrease between calls.
    package mutating func note(_ offset: UInt64, at now: Instant) {
        // The first sample stays, because it bounds the lag of all earlier offsets.
        if samples.count > 1, samples.last?.offset == offset { samples.removeLast() }
        samples.append(Sample(offset: offset, time: now))
        samples.removeFirst(max(0, samples.count - Self.sampleLimit))
    }

    /// Moves all samples later by `time`, so that a stall of that length does not count as lag.
    package mutating func skip(_ time: Duration) {
        for index in samples.indices {
            samples[index].time = samples[index].time.advanced(by: time)
        }
    }

    /// Returns the lag of a replica at `offset`: how long ago the stream passed that offset, or
    /// zero.
    package func lag(of offset: UInt64, at now: Instant) -> Duration {
        guard let last = samples.last, last.offset > offset else { return .zero }
        // The stream was at `offset` when the last sample up to it was taken, or later.
        let passed = samples.last { $0.offset <= offset } ?? samples[0]
        return passed.time.duration(to: now)
    }
}
