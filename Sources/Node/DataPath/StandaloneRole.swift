// In the keyspace `databases` a node answers as a standalone Redis under Sentinel (DESIGN D29). Its
// clients know no redirect. They look for the primary again when their connection closes.

import ClusterEngine
import EmberCluster

/// The role that a node's clients see in the keyspace `databases`.
///
/// Where one is optional, nil stands for the keyspace `slots`.
package enum StandaloneRole: Hashable, Sendable {
    /// The primary, with its lease.
    case primary
    /// The primary during a handover, or just before it gets its lease. Commands wait.
    case pausedPrimary
    /// The primary by the log as this node has it, but without a lease. There may be a successor.
    case fencedPrimary
    /// A replica, a spare, or a node that has not applied its log yet.
    case secondary

    init?(_ routing: RoutingSnapshot, holdsLease: Bool, mustWait: Bool) {
        guard routing.keyspace == .databases else { return nil }
        let slot = Database.zero.slot
        if routing.isOwnedHere(slot) || routing.isPaused(slot) {
            self = holdsLease ? .primary : mustWait ? .pausedPrimary : .fencedPrimary
        } else {
            self = .secondary
        }
    }

    /// Whether the node tells clients that it is the primary. Two nodes never serve as such.
    package var isPrimary: Bool { self == .primary || self == .pausedPrimary }

    /// Whether all clients are closed when this role ends, and `next` begins. A handover that is
    /// given up closes nobody.
    package func closesClients(before next: StandaloneRole?) -> Bool {
        switch next {
        case nil: true
        case .primary, .pausedPrimary: false
        case .fencedPrimary: isPrimary
        case .secondary: self != .secondary
        }
    }
}
