/// Names one history of a cluster's log (see "Recovering a lost quorum is a request" in
/// ClusterEngine/DESIGN.md).
///
/// A cluster begins in ``original``. Each recovery of a lost quorum begins another timeline,
/// because the lost nodes may have decided things that the survivors never learn. Nodes of
/// different timelines must not take part in one Raft group.
package struct Timeline: Hashable, Sendable {
    /// The timeline's number, which is higher than that of each ancestor.
    package let number: UInt64
    /// A random id; 0 only in ``original``.
    package let id: UInt64
    /// The ids of the timelines that this one replaces. The first is the one whose log it
    /// continues. The others are older timelines, and unfinished recovery attempts that a surviving
    /// node had agreed to.
    package let ancestors: [UInt64]

    package static let original = Timeline(number: 0, id: 0, ancestors: [])
    /// The maximum number of ``ancestors``, limited because each greeting on the bus carries them.
    /// A node that has missed more recoveries than this counts as unrelated.
    package static let ancestorLimit = 32

    package init(number: UInt64, id: UInt64, ancestors: [UInt64]) {
        self.number = number
        self.id = id
        self.ancestors = ancestors
    }

    /// Creates the timeline for a new attempt to recover a lost quorum.
    ///
    /// - Parameter attempts: Earlier recovery attempts that surviving nodes had agreed to. A node
    ///   that completed one of them and then died may return, and must then follow this timeline.
    package init(after parent: Timeline, replacing attempts: [Timeline], id: UInt64) {
        let known = [parent] + attempts
        var seen: Set<UInt64> = []
        let all = (known.map(\.id) + known.flatMap(\.ancestors)).filter { seen.insert($0).inserted }
        self.init(
            number: known.map(\.number).reduce(0, max) + 1, id: max(id, 1),
            ancestors: Array(all.prefix(Self.ancestorLimit)))
    }

    package func descends(from other: Timeline) -> Bool {
        number > other.number && (other.id == Self.original.id || ancestors.contains(other.id))
    }

    /// Whether this timeline continues the log of the other one.
    package func isChild(of other: Timeline) -> Bool {
        number > other.number && ancestors.first == other.id
    }
}

extension ClusterState {
    /// Identifies the branch of the Raft log that this state belongs to. No log entry changes it;
    /// only the recovery of a lost quorum does.
    package var timeline: Timeline {
        get { automation.timeline }
        set { automation.timeline = newValue }
    }

    /// Adjusts the state for the recovery of a lost quorum, in which committed log entries may have
    /// been lost with the missing voters.
    ///
    /// - Parameters:
    ///   - index: The log index of the snapshot from which the survivors restart.
    ///   - lost: The nodes that may have applied such entries, and may return without a restart.
    package mutating func assumeLostEntries(before index: Revision, on lost: [NodeID] = []) {
        revision = index
        // Lost entries may have taken a replica out of an in-sync set.
        resetSwitches(at: index)
        abandonArchiveWriters(index)
        // Lost entries may also have raised the lease, which a primary that is cut off would still
        // hold.
        let longest = max(settings.leaseLengthMax, settings.longestLease ?? .zero)
        if longest > settings.effectiveLease ?? longest {
            settings.formerLease = FormerLease(length: longest, revision: index)
        }
        // Lost entries may also have demoted a lost primary to a replica. So such a node serves
        // again only if a failover chooses it by the data of all members, as after a restart.
        for shard in shards where lost.contains(shard.primary) {
            processes[shard.primary] = NodeProcess(
                id: shard.primary, boot: .replaced,
                place: processes[shard.primary]?.place ?? .unknown)
        }
        if !lost.isEmpty { suspendFloors(losing: lost) }
    }
}
