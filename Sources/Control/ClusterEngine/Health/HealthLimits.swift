import EmberCluster

/// The times and thresholds by which members are measured and judged (see "Impaired members" in
/// ClusterEngine/DESIGN.md).
///
/// A long lease says that the machines have long delays in normal operation. So all times grow with
/// `lease_ms`, from its default up to five times that.
struct HealthLimits: Sendable {
    /// A node takes one value of each kind in this time: 1 s at the default lease.
    let interval: Duration

    init(lease: Duration) {
        interval = min(max(lease * 2 / 3, .seconds(1)), .seconds(5))
    }

    /// The time that a report covers, and for which the leader believes it.
    var window: Duration { interval * RecentValues.count }
    /// A busy scheduler wakes a sleeping thread sooner than this.
    var stallMin: Duration { interval / 25 }
    /// A write to the page cache normally takes microseconds.
    var slowWriteMin: Duration { interval / 50 }
    /// An fsync of a spinning disk takes up to half of this.
    var slowFsyncMin: Duration { interval / 16 }
    /// The answer to a ping may be overtaken by later ones for so long.
    var pingTimeout: Duration { interval / 4 }
    /// The leader waits so long for the reports of other nodes that have the same problem.
    var confirmationTime: Duration { interval * 2 }
    /// A link is cut when it has needed a relay for so long. A broken stream is back sooner.
    var cutTime: Duration { interval * 3 }
    /// An impaired member must report no symptom for so long.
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

    /// Half of the threshold is a symptom. A node with one is not clearly better off than an
    /// impaired node, and has not recovered.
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
