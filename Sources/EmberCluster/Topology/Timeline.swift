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
    /// The timelines that this one replaces. The first is the one whose log it continues. The
    /// others are older ones, and attempts that some survivor had promised.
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

    /// A new attempt to recover.
    ///
    /// - Parameter attempts: Those that survivors have promised before. A node that has carried one
    ///   of them out and died may return, and must then follow this timeline.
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
    /// The timeline of this state. No log entry changes it; only the forced snapshot of a quorum
    /// recovery does.
    package var timeline: Timeline {
        get { automation.timeline }
        set { automation.timeline = newValue }
    }

    /// Prepares the state for a leader that no majority has elected, so that entries may be lost.
    ///
    /// - Parameters:
    ///   - index: The log index of the forced snapshot.
    ///   - lost: The nodes that may have applied such entries, and may return without a restart.
    package mutating func assumeLostEntries(before index: Revision, on lost: [NodeID] = []) {
        revision = index
        // Lost entries may have moved slots. So the archive begins anew, after a gap.
        archive.writers = []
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
    }
}
