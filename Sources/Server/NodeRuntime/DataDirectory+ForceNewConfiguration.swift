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
            throw DataDirectoryError("there is no node in \(path)")
        }
        switch try NodeStore.forceNewConfiguration(on: DataDirectory(path)) {
        case .noNode: throw DataDirectoryError("there is no node in \(path)")
        case .notAMember(let identity):
            throw DataDirectoryError(
                "node \(identity.node) is no member of cluster \(identity.cluster); choose one "
                    + "that is")
        case .onlyVoterAlready(let identity):
            return ["node \(identity.node) is the only voter already; nothing was changed"]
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
                return "  formerly a voter: a node that this log does not name"
            }
            let address = node.address == .none ? "an unknown address" : node.address.respAuthority
            return "  formerly a voter: \(node.id) at \(address)"
        }
        return [
            "node \(identity.node) is now the only voter of cluster \(identity.cluster)"
        ] + voters + [
            "  last log entry before: \(last.index.rawValue), of term \(last.term.rawValue)",
            "  the log goes on after entry \(forced.position.index.rawValue), of term "
                + "\(forced.position.term.rawValue), behind all that may be lost",
            "Changes that this node had not received are lost, and those that it had received are "
                + "now decided.",
            "WARNING: force no other node, and never start the other former voters with their old "
                + "logs: they could still decide without this node. Remove log-* from their data "
                + "directories first; then they join anew and keep their keys.",
            "Start this node, and join new ones. Remove a lost node from the cluster only if it "
                + "will never come back: it would drop its keys.",
        ]
    }
}
