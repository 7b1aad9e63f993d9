// These rules decide which nodes may request a join (a *meeting*) with a *closed* node, which is
// one that requires authentication (see "Access" in ClusterService/DESIGN.md).
//
// The cluster secret proves that a peer is a node, but not who has asked that node for the meeting,
// because an open node obeys any client. A closed peer proves nothing either, because an outsider
// can close an open node by creating users on it. But no client can give a node a token file, or
// the users of another cluster without knowing their passwords. So these two count as proof.

import EmberCluster
import WireCodec

/// Whether a client without credentials may change the cluster at this node.
package enum AccessPosture: Equatable, Sendable {
    case open
    /// Credentials are required because of this cluster's log, or the log of a former cluster.
    case closed
    /// Credentials are required, and the node has a bootstrap token file.
    case closedByFile

    /// Whether this node, described by `own`, accepts a join request from the node described by
    /// `asker`.
    func accepts(_ asker: Introduction, as own: Introduction) -> Bool {
        if self == .open || asker.isClosedByFile { return true }
        guard asker.credentials != 0 else { return false }
        if asker.credentials == own.credentials { return true }
        // Let a node that was removed from its cluster be invited into another. It has no slots to
        // lose, and nobody can log in to it to request the join from its side.
        return self == .closed && own.slots.isEmpty
            && JoinRule.verdict(left: asker, right: own) == .rightJoins
    }
}

extension ClusterError {
    static let closedToMeeting = ClusterError.unsupported(
        """
        the other node requires authentication, and accepts only nodes that have a bootstrap token \
        or the same users; start every node with --bootstrap-token-file, or send the join request \
        to the other node
        """)

    static let joinNeedsProtectedBus = ClusterError.unsupported(
        """
        one of the nodes has users, which requires an encrypted cluster bus; start the other node \
        with --cluster-secret-file and --cluster-secret-phase required
        """)
}
