import ClusterEngine
import EmberCluster
import RaftConsensus

/// One Raft log. A cluster has several of them once its quorum was recovered (see
/// "Recovering a lost quorum is a request" in ClusterEngine/DESIGN.md).
struct LogName: Hashable {
    let cluster: ClusterID
    let timeline: Timeline
}

extension EngineSummary {
    var log: LogName { LogName(cluster: identity.cluster, timeline: timeline) }
}

/// A survivor has begun a new log.
package struct Force {
    let timeline: Timeline
    /// The survivor's former log, and the last entry of it that the new log keeps.
    let parent: Timeline
    let last: LogPosition
    /// The nodes that the request has named as lost, by their numbers.
    let lost: Set<Int>

    var lastKept: LogIndex { last.index }
}

/// A node as its last turn has left it.
struct Standing {
    let log: LogName
    /// The end of that log.
    var last: LogPosition
    let isFenced: Bool
    /// Whether a snapshot that replaces its log is on its way to the disk.
    let isWriting: Bool
}

/// The losses and recoveries of a run. Checkers ask it which log an entry belongs to, and which
/// nodes the manual excuses.
struct RecoveryRun {
    /// Whether the schedule has any ``QuorumEvent``.
    let isOn: Bool
    /// The victims of each loss that is not over, by the number of its fault.
    var losses: [Int: [Int]] = [:]
    var lossCount = 0
    /// In the order in which they happened.
    var forces: [Force] = []
    /// The faults that wait for a step of the next recovery.
    var ambushes: [(event: QuorumEvent, number: Int, absence: Int64)] = []
    /// Operators who are still asking.
    var operatorCount = 0
    /// The end of the last fault other than a lost quorum.
    var disturbedUntil = Int64.min
    /// By the number of the node.
    var standings: [Int: Standing] = [:]

    /// The nodes that an operator names as lost now.
    var lost: Set<Int> { Set(losses.values.joined()) }

    /// Whether a recovery has named the node as lost, and a node of this timeline has not heard of
    /// that recovery. `lost-quorum.md`: "If a node that you name as lost is still running, a shard
    /// can have two primaries".
    func isLeftBehind(_ node: SimNode, in timeline: Timeline) -> Bool {
        forces.contains { $0.lost.contains(node.index) && !timeline.includes($0.timeline) }
    }

    func isLeftBehind(_ node: SimNode) -> Bool {
        !forces.isEmpty
            && standings[node.index].map { isLeftBehind(node, in: $0.log.timeline) } == true
    }

    /// Whether the two follow different logs, because one of them is left behind.
    func separates(_ node: SimNode, in own: Timeline, from other: SimNode, in theirs: Timeline)
        -> Bool
    {
        own != theirs && (isLeftBehind(node, in: own) || isLeftBehind(other, in: theirs))
    }

    /// Whether the log of `timeline` has the entry that the log of `origin` has at this index.
    func keeps(_ index: LogIndex, of origin: Timeline, in timeline: Timeline) -> Bool {
        guard timeline != origin else { return true }
        guard let force = forces.first(where: { $0.timeline == timeline }) else { return false }
        return index <= force.lastKept && keeps(index, of: origin, in: force.parent)
    }
}

extension Timeline {
    /// Whether this is the other timeline, or has come from it.
    func includes(_ other: Timeline) -> Bool { self == other || descends(from: other) }
}
