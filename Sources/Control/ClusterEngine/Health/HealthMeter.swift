// Each node measures its own disk, processor and replication (see "Impaired members" in
// ClusterEngine/DESIGN.md). The control thread takes a sample in each of its turns, so the threads
// of clients pay nothing for it.

package import EmberCluster

/// The disk activity of the writer that persists the keys, whether or not clients wait for it.
package struct KeyDiskActivity: Hashable, Sendable {
    /// When the fsync began that is under way; nil if none is.
    package var flushingSince: Instant?
    /// All bytes that this process has written.
    package var writtenByteCount: UInt64

    package init(flushingSince: Instant? = nil, writtenByteCount: UInt64 = 0) {
        self.flushingSince = flushingSince
        self.writtenByteCount = writtenByteCount
    }
}

/// Turns samples into one ``HealthReport`` for each interval.
///
/// An interval ends at the first check after its time. So a process that is frozen once has one bad
/// interval, however long the freeze lasts.
struct HealthMeter: Sendable {
    /// The state of the node at one moment.
    struct Sample: Sendable {
        var isDiskFull = false
        /// Start of the write or fsync that clients wait for.
        var blockedSince: Instant?
        /// Start of the oldest unfinished write or fsync of any file.
        var pendingSince: Instant?
        var keyDisk = KeyDiskActivity()
        var isReplicationStalled = false
    }

    /// Tracks what share of each interval was lost to one cause, such as a slow disk.
    private struct Share: Sendable {
        var lost = Duration.zero
        private var recent = RecentValues()

        /// - Returns: The median, in percent.
        mutating func endInterval(of length: Duration) -> Int {
            recent.add(min(100, Int(lost / length * 100)))
            lost = .zero
            return recent.median
        }
    }

    /// Completes the report of the interval that has just ended.
    mutating func note(cutPeers: [NodeID]) { report.cutPeers = cutPeers }

    /// Adds the node's recent stalls to the report of the interval that has just ended.
    mutating func note(_ delays: DelayWatch, _ limits: HealthLimits, at now: Instant) {
        let isStarved = limits.isSymptom(report.starvedShare, of: .cpuStarved)
        report.neededLease = Int(delays.neededLease(isStarved: isStarved)?.wholeMilliseconds ?? 0)
        report.isStalling = report.neededLease > 0 && delays.isStalling(at: now)
    }

    /// The counters of the process at one moment.
    private struct Totals: Sendable {
        let at: Instant
        let writtenByteCount: UInt64
        let processorTime: Duration
    }

    /// The longest stall that a CPU quota can explain. A container that has used up its quota is
    /// stopped for the rest of a 100 ms period.
    private static let quotaStallMax = Duration.milliseconds(150)
    /// From this share of one CPU on, short stalls count as load and not as starvation, because a
    /// successor would suffer them too.
    private static let busyProcessorShare = 0.4
    /// The write rate of a healthy disk, in bytes a second. The time that the writes would take at
    /// this rate is normal load, and does not count as slowness.
    private static let expectedDiskRate = 25e6

    var links = LossMeter()
    /// When the engine must next wake to take a sample. The periodic tasks need not run for it.
    var nextSample = Instant.distantFuture
    /// The CPU time that all threads have used since the process started.
    var processorTime = Duration.zero
    /// Whether this replica has keys that its primary has lost. It is a fact and not a measurement,
    /// so the next report has it without smoothing.
    var hasPrimaryLostKeys = false
    /// The problems that this node's clients have. The code that serves clients has smoothed them
    /// already.
    var clientSymptoms: ClientProblem.Symptoms = []
    /// The report of the last complete interval.
    private(set) var report = HealthReport()
    private var full = Share()
    private var slowWrites = Share()
    private var starved = Share()
    /// The part of the interval's starvation that a CPU quota could explain.
    private var shortStalls = Duration.zero
    private var stalled = Share()
    private var fsyncAges = RecentValues()
    private var longestFsync = Duration.zero
    private var intervalCount = 0
    private var intervalStart: Totals?
    private var last: Totals?
    private var nextTurn: Instant?
    /// Time up to here has been counted as a stall or as a slow write.
    private var countedUntil = Instant.zero

    // MARK: Inputs

    /// Notes when the engine is due to wake next. Waking much later counts as CPU starvation.
    mutating func expectTurn(by deadline: Instant) { nextTurn = deadline }

    /// Takes one sample. The engine calls this after each batch of inputs.
    mutating func take(_ sample: Sample, _ limits: HealthLimits, at now: Instant) {
        let gap = max(.zero, last?.at.duration(to: now) ?? .zero)
        last = Totals(
            at: now, writtenByteCount: sample.keyDisk.writtenByteCount, processorTime: processorTime
        )
        if intervalStart == nil { intervalStart = last }
        if let due = nextTurn.take(), due < now, due.duration(to: now) >= limits.stallMin {
            let stall = due.duration(to: now)
            starved.lost += stall
            if stall <= Self.quotaStallMax { shortStalls += stall }
            // A write that the stall has interrupted says nothing about the disk.
            countedUntil = now
        }
        if sample.isDiskFull { full.lost += gap }
        if sample.isReplicationStalled { stalled.lost += gap }
        if let start = sample.pendingSince {
            longestFsync = max(longestFsync, start.duration(to: now))
        }
        guard let start = sample.blockedSince else { return }
        let isFsync = start == sample.keyDisk.flushingSince
        // A write that hangs is a single event, so only its beginning counts.
        let end = min(now, start.advanced(by: limits.interval))
        guard end > countedUntil,
            start.duration(to: now) >= (isFsync ? limits.slowFsyncMin : limits.slowWriteMin)
        else { return }
        slowWrites.lost += max(start, countedUntil).duration(to: end)
        countedUntil = end
    }

    /// Renews ``report`` if an interval is over.
    ///
    /// - Parameter primarySince: Names the primary that this node follows; 0 if it follows none.
    /// - Returns: Whether there is a new report.
    mutating func endInterval(following primarySince: Revision, _ limits: HealthLimits) -> Bool {
        guard let start = intervalStart, let last else { return false }
        let length = start.at.duration(to: last.at)
        guard length >= limits.interval else { return false }
        intervalStart = last
        intervalCount += 1
        let written = Double(last.writtenByteCount) - Double(start.writtenByteCount)
        let expected = Duration.seconds(max(0, written) / Self.expectedDiskRate)
        slowWrites.lost = max(.zero, slowWrites.lost - expected)
        let used = last.processorTime - start.processorTime
        if used / length >= Self.busyProcessorShare { starved.lost -= shortStalls }
        shortStalls = .zero
        if primarySince == 0 || primarySince != report.primarySince { stalled = Share() }
        fsyncAges.add(Int(exchange(&longestFsync, with: .zero).wholeMilliseconds))
        report.diskFullShare = full.endInterval(of: length)
        report.fsyncAge = fsyncAges.median
        report.slowWriteShare = slowWrites.endInterval(of: length)
        report.starvedShare = starved.endInterval(of: length)
        report.stalledShare = stalled.endInterval(of: length)
        report.hasPrimaryLostKeys = hasPrimaryLostKeys && primarySince != 0
        report.primarySince = primarySince
        report.clientSymptoms = clientSymptoms
        report.links = links.endInterval()
        return true
    }

    // MARK: Queries

    /// Whether the medians cover a whole window. Until then, a report without symptoms is no
    /// evidence of health.
    var hasFullWindow: Bool { intervalCount >= RecentValues.count }

    /// Whether to sample more often, because a stall or a slow write was seen in the last interval.
    /// An idle node would otherwise sleep through most of the next one.
    func wantsMoreSamples(_ limits: HealthLimits, at now: Instant) -> Bool {
        countedUntil != .zero && now < countedUntil.advanced(by: limits.interval)
    }
}
