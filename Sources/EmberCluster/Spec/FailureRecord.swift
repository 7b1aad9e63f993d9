/// The recent failures of one node (see "Impaired members" in ClusterEngine/DESIGN.md). A node
/// *fails* while it is down or impaired.
///
/// Without this record, a node that freezes every few seconds would look well between its freezes.
/// It would get its shard back each time, and would never be down for long enough to be replaced. A
/// clean stop has a record too, because its downtime counts if the node keeps stopping. It may be a
/// planned restart, so it does not keep the node from becoming a primary again.
///
/// All times are wall-clock milliseconds, as the leaders have read them.
package struct FailureRecord: Identifiable, Hashable, Sendable {
    /// A fault of a running node, such as a slow disk, with the work that the node was doing when
    /// it began.
    package struct Symptom: Hashable, Sendable {
        package let cause: Impairment.Cause
        package let shard: ShardID
        package let isOfPrimary: Bool

        package init(_ cause: Impairment.Cause, in shard: ShardID, isOfPrimary: Bool) {
            self.cause = cause
            self.shard = shard
            self.isOfPrimary = isOfPrimary
        }
    }

    package let id: NodeID
    /// Index of the entry with which the last failure began.
    package var revision: Revision = 0
    package var beganAt: Int64 = 0
    /// When the last failure ended, in Unix milliseconds; nil while the node is still failing.
    package var endedAt: Int64?
    /// The total length of the earlier failures in this series. A series ends when the node stays
    /// healthy for ``ClusterSpec/repairWait``.
    package var earlierLength = Duration.zero
    /// How long after the end of the failure the autopilot avoids making the node a primary.
    package var probation = Duration.zero
    /// The impairment behind the failure; nil if the node was only down.
    package var symptom: Symptom?
    /// The node's zone. It is kept here because the node's own record is deleted when the autopilot
    /// removes the node.
    package var zone = ""
    /// The members that were up just before the failure, including this node.
    package var memberCount = 0

    package static let probationRange = Duration.seconds(300)...Duration.seconds(3_600)
    /// The cap on the summed failure time. The sum is compared with ``ClusterSpec/repairWait``,
    /// which is never longer than this.
    package static let lengthLimit = Duration.milliseconds(ClusterSpec.repairWaitRange.upperBound)
    /// A failed node is not made a primary for a while. That probation halves each time the node
    /// has been healthy for this long.
    private static let halvingInterval = Duration.seconds(3_600)
    /// Reports within this time count as one failure, because a failover, gossip and the node
    /// itself each notice the same fault.
    private static let repeatGapMin = Duration.seconds(5)

    package init(of node: NodeID) { id = node }

    package var isFailing: Bool { endedAt == nil }

    /// Whether the node was impaired or has failed repeatedly, and was not just down once.
    package var hasShownDefect: Bool { symptom != nil || earlierLength > .zero }

    package func isOnProbation(at now: Int64) -> Bool { healthyTime(at: now) < probation }

    /// The number of recent failures, from 1 to 5. It is derived from the probation, which doubles
    /// with each failure.
    package var failureCount: Int {
        let shortest = Self.probationRange.lowerBound
        return 1 + (0..<4).count { shortest * (1 << $0) < probation }
    }

    /// The total time that the node has been failing since it was last healthy for `repairWait`
    /// without interruption.
    package func failedTime(at now: Int64, repairWait: Duration) -> Duration {
        guard healthyTime(at: now) < repairWait else { return .zero }
        return min(
            earlierLength + Duration(between: beganAt, and: endedAt ?? now), Self.lengthLimit)
    }

    /// The time since the last failure ended; zero while the node is failing.
    package func healthyTime(at now: Int64) -> Duration {
        endedAt.map { Duration(between: $0, and: now) } ?? .zero
    }

    private func decayedProbation(at now: Int64) -> Duration {
        let halvings = Int(healthyTime(at: now) / Self.halvingInterval)
        return .milliseconds(probation.wholeMilliseconds >> halvings)
    }

    /// Whether a fault that is noticed now belongs to the last failure.
    fileprivate func goesOn(at now: Int64) -> Bool {
        isFailing || Duration(between: beganAt, and: now) < Self.repeatGapMin
    }

    fileprivate func hasExpired(at now: Int64, repairWait: Duration) -> Bool {
        healthyTime(at: now) >= max(probation, repairWait)
            && decayedProbation(at: now) < Self.probationRange.lowerBound
    }

    fileprivate func remainingProbation(at now: Int64) -> Duration {
        max(.zero, probation - healthyTime(at: now))
    }

    /// How long the node would be avoided as a primary if it failed again now.
    fileprivate func nextProbation(at now: Int64) -> Duration {
        let range = Self.probationRange
        return min(max(decayedProbation(at: now) * 2, range.lowerBound), range.upperBound)
    }
}

extension ClusterState {
    /// The failure records of the members, and of the nodes that the autopilot has removed.
    package var failures: OrderedTable<FailureRecord> {
        get { automation.memory.failures }
        set { automation.memory.failures = newValue }
    }

    /// The nodes that the autopilot has removed, and that the cluster still lacks: it has fewer
    /// members than before, or none in their zone. An operator accepts the loss by removing those
    /// nodes explicitly.
    package var missingNodes: [FailureRecord] {
        let count = nodes.count(where: isCounted)
        return failures.filter { record in
            guard let tombstone = tombstones[record.id], tombstone.mayReturn,
                !tombstone.preferences.isLeaving
            else { return false }
            return count < record.memberCount || isLost(zone: record.zone)
        }
    }

    /// Whether this is the name of a zone that has no member.
    package func isLost(zone: String) -> Bool {
        !zone.isEmpty && !nodes.contains { $0.zone == zone }
    }

    /// The impairment of a node; nil if it has none, or if the fault is so widespread that other
    /// nodes would do no better.
    package func ownImpairment(of node: NodeID) -> Impairment? {
        if Mutant.widespreadFaultChased.isPlanted { return impairments[node] }
        return impairments[node].flatMap { $0.isWidespread ? nil : $0 }
    }

    /// Updates the failure records: the listed members are failing or have stopped cleanly, and all
    /// others are healthy.
    mutating func noteFailures(
        of failing: [NodeID], stopped: [NodeID], at time: Int64, _ index: Revision
    ) {
        guard let spec = automation.spec else { return }
        let unwell = Set(failing + stopped)
        for record in failures where nodes[record.id] != nil {
            if record.hasExpired(at: time, repairWait: spec.repairWait) {
                failures[record.id] = nil
            } else if record.isFailing, !unwell.contains(record.id) {
                failures[record.id]?.endedAt = time
            }
        }
        // Count the members once, because a lost zone brings hundreds of failures in one entry.
        var upCount = nodes.count(where: countsAsUp)
        for (position, id) in (failing + stopped).enumerated() {
            guard let node = nodes[id] else { continue }
            let wasUp = countsAsUp(node)
            noteFailure(
                of: id, isCleanStop: position >= failing.count, upCount: upCount, at: time, index)
            if wasUp, !countsAsUp(node) { upCount -= 1 }
        }
    }

    /// Records the start of a failure of the member, unless it is failing already.
    ///
    /// - Parameter upCount: The ``FailureRecord/memberCount``, if the caller knows it.
    mutating func noteFailure(
        of id: NodeID, isCleanStop: Bool = false, upCount: Int? = nil, at time: Int64,
        _ index: Revision
    ) {
        let last = failures[id]
        guard let spec = automation.spec, let node = nodes[id] else { return }
        let symptom = impairments[id].map {
            FailureRecord.Symptom($0.cause, in: node.shard, isOfPrimary: role(of: id) == .primary)
        }
        let probationMin = isCleanStop ? .zero : FailureRecord.probationRange.lowerBound
        if var record = last, record.goesOn(at: time) {
            record.endedAt = nil
            record.probation = max(record.probation, probationMin)
            record.symptom = record.symptom ?? symptom
            failures[id] = record
            return
        }
        var record = FailureRecord(of: id)
        record.revision = index
        record.beganAt = time
        record.earlierLength = last?.failedTime(at: time, repairWait: spec.repairWait) ?? .zero
        let probation =
            isCleanStop ? last?.remainingProbation(at: time) : last?.nextProbation(at: time)
        record.probation = probation ?? probationMin
        record.symptom = record.earlierLength > .zero ? last?.symptom ?? symptom : symptom
        record.zone = node.zone
        record.memberCount = upCount ?? nodes.count(where: countsAsUp)
        failures[id] = record
    }

    /// Forgets the removed nodes that other nodes have replaced. Otherwise they would be reported
    /// as missing again when the cluster shrinks.
    mutating func forgetReplacedNodes() {
        let missing = missingNodes.map(\.id)
        failures.removeAll { [nodes] in nodes[$0.id] == nil && !missing.contains($0.id) }
    }

    /// Whether the member counts for the cluster's size. A join that may still be withdrawn does
    /// not, nor does a node whose address another one has taken.
    private func isCounted(_ node: ClusterNode) -> Bool {
        arrivals[node.id] == nil && node.address != .none
    }

    private func countsAsUp(_ node: ClusterNode) -> Bool {
        isCounted(node) && (failures[node.id]?.isFailing != true || impairments[node.id] != nil)
    }
}

extension Duration {
    /// The distance of two wall-clock times in milliseconds. They come from different clocks, so
    /// either may be the later one.
    package init(between first: Int64, and second: Int64) {
        self = .milliseconds((first &- second).magnitude)
    }
}
