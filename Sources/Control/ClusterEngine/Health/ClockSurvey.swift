import EmberCluster

/// The leader compares the wall clocks of all members now and then (see "Impaired members" in
/// ClusterEngine/DESIGN.md).
struct ClockSurvey: Sendable {
    /// For each node, a range of milliseconds by which its clock is ahead of the leader's.
    typealias Offsets = [NodeID: ClosedRange<Int64>]

    static let timeout = Duration.seconds(1)
    private static let intervalMin = Duration.seconds(5)
    /// A large cluster is asked less often, so that the leader sends 20 requests a second at most.
    private static let intervalPerNode = Duration.milliseconds(50)

    private var next = Instant.zero
    private var offsets: Offsets?

    /// Whether a survey is due. If it is, this schedules the next one.
    mutating func isDue(nodeCount: Int, at now: Instant) -> Bool {
        guard next <= now else { return false }
        next = now.advanced(by: max(Self.intervalMin, Self.intervalPerNode * nodeCount))
        return true
    }

    mutating func ended(with offsets: Offsets) { self.offsets = offsets }

    /// The skews that the log should have. The median decides which clock is wrong.
    ///
    /// A slow answer gives a wide range, and must not decide anything. So a skew is recorded only
    /// if the whole range is beyond the tolerance, and removed only if the whole range is well
    /// within it.
    mutating func judge(_ state: ClusterState) -> OrderedTable<ClockSkew> {
        var skews = state.clockSkews
        guard let offsets = offsets.take(), offsets.count * 2 > state.nodes.count else {
            return skews
        }
        let sorted = offsets.values.sorted {
            ($0.lowerBound, $0.upperBound) < ($1.lowerBound, $1.upperBound)
        }
        let median = sorted[sorted.count / 2]
        for node in state.nodes {
            guard let offset = offsets[node.id] else { continue }
            let least = offset.lowerBound - median.upperBound
            let most = offset.upperBound - median.lowerBound
            if max(-least, most) < ClockSkew.tolerance * 3 / 4 { skews[node.id] = nil }
            guard max(least, -most) > ClockSkew.tolerance else { continue }
            let skew = least > 0 ? least : most
            // A clock that drifts makes a new entry only when its skew has doubled or halved.
            let ratio = Double(skews[node.id]?.milliseconds ?? 0) / Double(skew)
            if (0.5...2).contains(ratio) { continue }
            skews[node.id] = ClockSkew(of: node.id, milliseconds: skew)
        }
        return skews
    }
}
