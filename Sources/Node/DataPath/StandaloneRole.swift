// In the keyspace `databases` a node answers as a standalone Redis under Sentinel (see "Databases"
// in Keyspace/DESIGN.md). Its clients know no redirect. They look for the primary again when their
// connection closes.

import ClusterEngine
package import EmberCluster

/// The role that a node's clients see in the keyspace `databases`.
///
/// An optional role is nil in the keyspace `slots`.
package enum StandaloneRole: Hashable, Sendable {
    /// The primary, with its lease.
    case primary
    /// The primary during a handover, or while it expects a lease. Commands wait.
    case pausedPrimary
    /// The primary according to this node's Raft log, but without a lease. It may have been
    /// replaced.
    case fencedPrimary
    /// A replica, which serves reads.
    case replica
    /// A node that serves no keys. A node that has not applied its log yet has this role too.
    case spare

    init?(_ routing: RoutingSnapshot, holdsLease: Bool, mustWait: Bool) {
        guard routing.keyspace == .databases else { return nil }
        let slot = Database.zero.slot
        if routing.isOwnedHere(slot) || routing.isPaused(slot) {
            self = holdsLease ? .primary : mustWait ? .pausedPrimary : .fencedPrimary
        } else {
            self = routing.isReplica ? .replica : .spare
        }
    }

    /// Whether the node tells clients that it is the primary. Two nodes never serve as such.
    package var isPrimary: Bool { self == .primary || self == .pausedPrimary }

    /// Whether to close all client connections when this role changes to `next`. A cancelled
    /// handover closes none.
    package func closesClients(before next: StandaloneRole?) -> Bool {
        switch next {
        case nil: true
        case .primary, .pausedPrimary: false
        case .fencedPrimary: isPrimary
        case .replica: self != .replica && self != .spare
        case .spare: self != .spare
        }
    }
}

/// Decides which connections a change of the ``StandaloneRole`` has left at the wrong node.
///
/// A node closes its clients when its role ends, but other nodes may name it as the primary for a
/// moment longer, so clients reconnect to it. Many clients never check the role, and would get
/// `READONLY` until their application restarts.
package struct RoleHistory: Sendable {
    /// How long clients may still mistake a former primary for the primary. Long leases extend
    /// this.
    private static let confusionTimeMin = Duration.seconds(10)

    package private(set) var current: StandaloneRole?
    private var changedAt: Instant?
    /// Whether this node was ever the primary. A node that wakes from a freeze may still name it as
    /// the primary, however long ago it was replaced.
    private var wasPrimary = false

    package init() {}

    /// Records a new role, and returns the former one.
    package mutating func change(to role: StandaloneRole?, at now: Instant) -> StandaloneRole? {
        if current != nil { changedAt = now }
        if role?.isPrimary == true { wasPrimary = true }
        return exchange(&current, with: role)
    }

    /// Whether a connection is closed after a refusal. A connection to a node that has always been
    /// a replica stays open, as in Redis, because some clients try a write to find out the role.
    ///
    /// - Parameter lease: The duration of a lease. A node that is cut off names the old primary for
    ///   about twice that time.
    package func closesRefusedClient(connectedAt: Instant, lease: Duration) -> Bool {
        switch current {
        case .primary, .pausedPrimary: return false
        case .fencedPrimary, .spare: return true
        case .replica where wasPrimary: return true
        // The role is nil once a node is removed from its cluster, because it then has no
        // databases.
        case .replica, nil:
            guard let changedAt else { return false }
            return connectedAt < changedAt.advanced(by: max(Self.confusionTimeMin, lease * 3))
        }
    }
}
