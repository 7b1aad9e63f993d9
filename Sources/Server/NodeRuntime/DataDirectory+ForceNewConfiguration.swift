// `ember-node --force-new-configuration`: offline, on a directory that no process uses.

import ClusterEngine
import EmberCluster
import Glibc
import NodeDriver
import RaftConsensus

extension DataDirectory {
    /// Makes the stopped node of a directory the only voter of its cluster.
    ///
    /// - Returns: What was done, in lines for the operator.
    /// - Throws: ``DataDirectoryError`` when there is no node, it runs, or it is no member of a
    ///   group; `LogError` when the log is damaged. Then nothing was changed.
    package static func forceNewConfiguration(in path: String) throws -> [String] {
        // This check must not create the directory.
        guard access(path + "/identity", F_OK) == 0 else {
            throw DataDirectoryError("no node data found in \(path); check --data-dir")
        }
        switch try NodeStore.forceNewConfiguration(on: DataDirectory(path)) {
        case .noNode: throw DataDirectoryError("no node data found in \(path); check --data-dir")
        case .notAMember(let identity):
            throw DataDirectoryError(
                """
                node \(identity.node) is not a member of cluster \(identity.cluster); run this \
                command on a member
                """)
        case .onlyVoterAlready(let identity):
            return ["node \(identity.node) is already the only voter; nothing was changed"]
        case .forced(let identity, let forced, let nodes, let last):
            return report(forced, of: identity, among: nodes, last: last)
        }
    }

    private static func report(
        _ forced: ForcedConfiguration<ClusterCommand>, of identity: NodeIdentity,
        among nodes: OrderedTable<ClusterNode>, last: LogPosition
    ) -> [String] {
        let voters = forced.previous.voters.map { voter in
            guard let node = nodes.first(where: { $0.raftID == voter.rawValue }) else {
                return "  former voter: unknown node"
            }
            let address = node.address == .none ? "an unknown address" : node.address.respAuthority
            return "  former voter: \(node.id) at \(address)"
        }
        return [
            "node \(identity.node) is now the only voter of cluster \(identity.cluster)"
        ] + voters + [
            "  previous last Raft entry: \(last.index.rawValue), term \(last.term.rawValue)",
            """
              the Raft log continues after entry \(forced.position.index.rawValue), term \
            \(forced.position.term.rawValue), skipping any lost entries
            """,
            """
            Cluster changes that this node had not received are lost. Those that it had \
            received are now committed.
            """,
            """
            WARNING: Do not run this command on any other node. Never start the other former \
            voters with their old Raft logs: they could form a separate quorum. Delete log-* \
            from their data directories first; they will then rejoin with the keys that are on \
            their disks.
            """,
            """
            Next, start this node and add new nodes. Remove a lost node from the cluster only \
            if it will never come back, because a removed node cannot rejoin with its keys.
            """,
        ]
    }
}
