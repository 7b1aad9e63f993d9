import EmberCluster

/// The latencies that probes have found. Each sample stands for one ``interval`` of one thread.
package struct LatencySamples: Sendable {
    /// What a request can wait for.
    enum Wait: Int, CaseIterable {
        /// The I/O thread does other work, waits for a partition, or gets no CPU.
        case thread
        case disk, replica, lease, pause
        /// The TLS handshakes of other new clients.
        case handshake
        /// The limit on wrong passwords.
        case login
    }

    /// A prime number of milliseconds, so that probes do not keep step with a paced client or a CPU
    /// quota. Lower: more wake-ups. Higher: the 99th percentile of ten seconds rests on fewer than
    /// five samples.
    static let interval = Duration.milliseconds(19)
    /// A longer delay is counted as this long, which bounds the work after a suspended machine.
    private static let delayLimit = Duration.seconds(600)
    /// A shorter wait is no sign of a problem.
    private static let notableWait = Duration.milliseconds(5)

    package private(set) var histogram = LatencyHistogram()
    /// The same samples for a pipeline, which must also wait for its next turn. Single requests
    /// overtake that queue, so one histogram cannot describe both.
    private(set) var pipelined = LatencyHistogram()
    /// For each kind of wait, its total nanoseconds and the samples in which it was notable.
    private var nanoseconds = [UInt64](repeating: 0, count: Wait.allCases.count)
    private var notableCounts = [UInt64](repeating: 0, count: Wait.allCases.count)

    /// The sum of all samples.
    package var sum: Duration { .nanoseconds(nanoseconds.reduce(0, &+)) }

    func sum(of wait: Wait) -> Duration { .nanoseconds(nanoseconds[wait.rawValue]) }

    /// The part of the time in which requests had this wait, as a mean over the sampled threads.
    func share(of wait: Wait, during time: Duration) -> Double {
        Double(notableCounts[wait.rawValue]) / count(during: time)
    }

    /// The number of samples, with those that a node has skipped because it had no requests.
    func count(during time: Duration) -> Double {
        max(Double(histogram.total), time / Self.interval, 1)
    }

    /// Adds the sample of a probe, and those of the probes that were due while it was delayed.
    /// Without them a long stall would count as little as a short one ("coordinated omission").
    ///
    /// - Parameters:
    ///   - delay: How long the probe has waited for its thread.
    ///   - queue: The longest wait of a real request or reply at that moment.
    ///   - turnWait: The longest wait of a pipeline for its next turn at that moment.
    mutating func add(
        delay: Duration, queue: (wait: Wait, time: Duration)? = nil, turnWait: Duration = .zero
    ) {
        var delay = min(max(delay, .zero), Self.delayLimit)
        let extra = max(.zero, turnWait - delay)
        repeat {
            note(delay, for: .thread, isNotable: delay + extra >= Self.notableWait)
            if let queue {
                note(queue.time, for: queue.wait, isNotable: queue.time >= Self.notableWait)
            }
            let latency = delay + (queue?.time ?? .zero)
            histogram.counts[LatencyHistogram.bucket(of: latency.wholeNanoseconds)] += 1
            pipelined.counts[LatencyHistogram.bucket(of: (latency + extra).wholeNanoseconds)] += 1
            delay -= Self.interval
        } while delay >= .zero
    }

    private mutating func note(_ time: Duration, for wait: Wait, isNotable: Bool) {
        nanoseconds[wait.rawValue] &+= UInt64(clamping: time.wholeNanoseconds)
        if isNotable { notableCounts[wait.rawValue] += 1 }
    }

    mutating func add(_ other: LatencySamples) {
        histogram.add(other.histogram)
        pipelined.add(other.pipelined)
        nanoseconds = zip(nanoseconds, other.nanoseconds).map(&+)
        notableCounts = zip(notableCounts, other.notableCounts).map(+)
    }

    /// The samples that were added since the earlier value.
    func since(_ earlier: LatencySamples) -> LatencySamples {
        var rest = self
        rest.histogram.counts = zip(histogram.counts, earlier.histogram.counts).map(-)
        rest.pipelined.counts = zip(pipelined.counts, earlier.pipelined.counts).map(-)
        rest.nanoseconds = zip(nanoseconds, earlier.nanoseconds).map(&-)
        rest.notableCounts = zip(notableCounts, earlier.notableCounts).map(-)
        return rest
    }
}
