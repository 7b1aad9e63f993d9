import EmberCluster

/// The times and thresholds by which members are measured and judged (see "Impaired members" in
/// ClusterEngine/DESIGN.md).
///
/// A long lease says that the machines have long delays in normal operation. So all times grow with
/// `lease_ms`, from its default up to five times that.
struct HealthLimits: Sendable {
    /// The length of one measurement interval: 1 s at the default lease.
    let interval: Duration

    init(lease: Duration) {
        interval = min(max(lease * 2 / 3, .seconds(1)), .seconds(5))
    }

    /// The time that a report covers, and for which the leader believes it.
    var window: Duration { interval * RecentValues.count }
    /// The shortest delay that counts as a stall. Even a busy scheduler wakes a thread sooner.
    var stallMin: Duration { interval / 25 }
    /// The shortest write that counts as slow. A write to the page cache normally takes
    /// microseconds.
    var slowWriteMin: Duration { interval / 50 }
    /// The shortest fsync that counts as slow. That of a spinning disk takes up to half as long.
    var slowFsyncMin: Duration { interval / 16 }
    /// How long a ping may stay unanswered before it can count as lost. That allows for reordering.
    var pingTimeout: Duration { interval / 4 }
    /// How long the leader waits before it records an impairment, to hear from other nodes with the
    /// same problem.
    var confirmationTime: Duration { interval * 2 }
    /// How long a link must have needed a relay to count as cut. A broken stream reconnects sooner.
    var cutTime: Duration { interval * 3 }
    /// How long an impaired member must report no symptom to count as recovered.
    static let recoveryTime = Duration.seconds(5)

    /// A member is impaired from this value of `Impairment.measured` on.
    func threshold(of cause: Impairment.Cause) -> Int {
        switch cause {
        case .diskFull, .cpuStarved, .outOfSync, .primaryLostKeys: 50
        case .fsyncOverdue: Int((interval * 2).wholeMilliseconds)
        case .diskSlow: 25
        case .packetLoss: 10
        }
    }

    /// Whether the value is a symptom: at least half of the threshold. A node with a symptom is not
    /// clearly better off than an impaired node, and does not count as recovered.
    func isSymptom(_ value: Int, of cause: Impairment.Cause) -> Bool {
        value >= threshold(of: cause) / 2
    }

    func hasSymptom(_ report: HealthReport) -> Bool {
        Impairment.Cause.allCases.contains { isSymptom(report[$0], of: $0) }
            || !report.cutPeers.isEmpty || report.neededLease > 0
            || !report.clientSymptoms.isEmpty
            || report.links.contains { isSymptom($0.loss, of: .packetLoss) }
    }
}

/// One value for each of the last intervals. A single event spoils at most two intervals, so it
/// does not move the median.
struct RecentValues: Sendable {
    static let count = 5

    private var values = [Int](repeating: 0, count: Self.count)

    var median: Int { values.sorted()[Self.count / 2] }

    mutating func add(_ value: Int) {
        values.removeFirst()
        values.append(value)
    }
}
