// These rules decide which nodes may begin a meeting with a closed node (see "Access" in
// ClusterService/DESIGN.md).
//
// The cluster secret shows that a peer is a node. It does not show who has told that node to meet
// this one: an open node obeys anybody. That a peer is closed shows nothing either, because a
// outsider can close an open node with users of its own. But no client can give a node a token
// file, or the users of another cluster without knowing their passwords.

import EmberCluster
import WireCodec

/// Whether a client without credentials may change the cluster at this node.
package enum AccessPosture: Equatable, Sendable {
    case open
    /// Closed by the log, or by that of a former cluster.
    case closed
    /// Closed, and the node has a bootstrap token file.
    case closedByFile

    /// Whether a node that has introduced itself as `own` takes part in a meeting that `asker` has
    /// begun.
    func accepts(_ asker: Introduction, as own: Introduction) -> Bool {
        if self == .open || asker.isClosedByFile { return true }
        guard asker.credentials != 0 else { return false }
        if asker.credentials == own.credentials { return true }
        // A removed node has nothing to lose, and nobody can log in there to begin a meeting.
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
