// A long command is not a hang (see "Leases" in ClusterEngine/DESIGN.md). A failover would not help
// its client, who could send the same command to the successor. So while a probe has no answer, the
// watchdog checks what each thread of the data path is doing.

@_spi(Mutants) import EmberCluster

/// The state of one thread of the data path at one moment.
package struct ThreadSample: Sendable {
    /// The CPU time that the thread has used since it started.
    package var processorTime = Duration.zero
    /// A progress counter. It grows with each batch of commands, each slow command, and each lock
    /// that the thread has waited for.
    package var stepCount: UInt64 = 0
    /// Whether the thread waits for the lock of a partition of the key store. It polls meanwhile,
    /// so it uses CPU time without making progress.
    package var isWaiting = false
    /// Whether it has not returned to its event loop since the previous sample.
    package var isOccupied = false

    package init() {}
}

/// Finds out from samples for how long the threads have made no progress.
///
/// A thread makes progress if it finishes steps or uses the processor. While an occupied thread
/// uses the processor, time does not count for the others, because they may need its locks.
struct ThreadProgress: Sendable {
    /// How long a thread that uses the CPU may stay in one step, such as one command, as a multiple
    /// of the thread timeout. Without a limit, an endless loop would count as progress.
    private static let stepTimeoutFactor = 24
    /// A thread counts as computing if its share of a CPU is above one divided by this number.
    private static let processorShareDivisor = 50
    private static let sampleInterval = Duration.milliseconds(100)

    private struct Record {
        let sample: ThreadSample
        var timeInStep = Duration.zero
        var timeWithoutProgress = Duration.zero
    }

    private var records: [Record] = []
    private var sampledAt = Instant.zero

    func isSampleDue(at now: Instant) -> Bool { sampledAt.duration(to: now) >= Self.sampleInterval }

    /// - Parameter samples: One for each thread, always in the same order.
    /// - Returns: The longest time that a thread has been without progress. Nil if the samples do
    ///   not explain why a probe has no answer.
    mutating func add(_ samples: [ThreadSample], timeout: Duration, at now: Instant) -> Duration? {
        let gap = min(sampledAt.duration(to: now), DataPathMonitor.pauseMin)
        sampledAt = now
        guard samples.count == records.count else {
            records = samples.map { Record(sample: $0) }
            return nil
        }
        func isComputing(_ last: Record, _ sample: ThreadSample) -> Bool {
            if Mutant.longCommandTakenForHang.isPlanted { return false }
            let used = sample.processorTime - last.sample.processorTime
            return sample.isOccupied && !sample.isWaiting && used * Self.processorShareDivisor > gap
        }
        let lost = zip(records, samples).contains(where: isComputing) ? .zero : gap
        records = zip(records, samples).map { last, sample in
            var record = Record(sample: sample)
            guard sample.isOccupied, sample.stepCount == last.sample.stepCount else {
                return record
            }
            // A thread may wait for many long commands in a row. Each of them has its own limit.
            record.timeInStep = last.timeInStep + (sample.isWaiting ? lost : gap)
            if !isComputing(last, sample) {
                record.timeWithoutProgress = last.timeWithoutProgress + lost
            }
            return record
        }
        let stepTimeLimit = timeout * Self.stepTimeoutFactor
        guard records.allSatisfy({ $0.timeInStep < stepTimeLimit }) else { return nil }
        return records.filter(\.sample.isOccupied).map(\.timeWithoutProgress).max()
    }
}
