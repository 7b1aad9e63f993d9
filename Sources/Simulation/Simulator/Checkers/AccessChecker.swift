import ClusterEngine
import ClusterService
import DurableLog
import EmberCluster
import RaftConsensus

/// The rules of users, tokens and the audit (see "Access" in ClusterService/DESIGN.md).
///
/// - When a revocation has returned, no node accepts the secret, except for those that the reply
///   names. That lasts through restarts, and holds for nodes that join later.
/// - In the end every member accepts the secrets that nobody has revoked, and no revoked one.
/// - Each change of users has one record, and so has each request that was acknowledged. No request
///   has two.
final class AccessChecker: Checker {
    /// A password, or a token.
    struct Secret: Hashable {
        let user: String
        let hash: SecretHash
        /// The name of the token; nil for a password.
        let token: String?

        fileprivate func isAccepted(by table: AccessTable) -> Bool {
            let login = Login(
                principal: Principal(name: user, role: nil),
                credential: token == nil ? .password(hash) : .token(hash))
            return table.renewed(login) != nil
        }
    }

    static let users = ["a", "b", lastingUser]
    /// It is never deleted. A deletion that has failed for its client may still hit the others.
    static let lastingUser = "c"

    /// The secrets that are granted, and that no client has begun to revoke.
    private(set) var valid: [Secret] = []
    private var revocations: [(secret: Secret, pending: [NodeID])] = []
    /// The requests that must have a record.
    private var acknowledged: [String] = []
    /// The entries that have changed users or tokens.
    private var changes: Set<Revision> = []
    /// For each node, the table that was checked last.
    private var checked: [Int: AccessTable] = [:]

    // MARK: Clients

    func granted(_ secret: Secret, by request: String) {
        valid.append(secret)
        recorded(request)
    }

    func recorded(_ request: String) { acknowledged.append(request) }

    /// Removes the secrets from ``valid``, and returns them.
    func beginRevoking(where isRevoked: (Secret) -> Bool) -> [Secret] {
        defer { valid.removeAll(where: isRevoked) }
        return valid.filter(isRevoked)
    }

    func revoked(_ secrets: [Secret], except pending: [NodeID], in world: World) {
        revocations += secrets.map { ($0, pending) }
        checked = [:]
        for node in world.nodes { stepped(node, in: world) }
    }

    // MARK: Nodes

    func decided(_ action: EngineAction, by node: SimNode, in world: World) {
        guard let (command, index) = action.change, case .changeAccess = command.action else {
            return
        }
        changes.insert(index.rawValue)
    }

    func started(_ node: SimNode, from recovered: RecoveredLog<ClusterCommand>, in world: World) {
        stepped(node, in: world)
    }

    func stepped(_ node: SimNode, in world: World) {
        guard !revocations.isEmpty, let process = node.process else { return }
        let table = process.published.access.table
        guard checked.updateValue(table, forKey: node.index) !== table else { return }
        for (secret, pending) in revocations
        where secret.isAccepted(by: table) && !pending.contains(process.identity.node) {
            return world.fail(
                .revokedSecretAccepted, "n\(node.index) accepts a revoked secret of \(secret.user)")
        }
    }

    func finished(in world: World) {
        guard world.plan.clients.users > 0, let state = world.reference?.state else { return }
        let lasting = valid.filter { $0.user == Self.lastingUser }
        for node in world.members {
            guard let process = node.process, state.nodes[process.identity.node] != nil
            else { continue }
            let table = process.published.access.table
            if !lasting.allSatisfy({ $0.isAccepted(by: table) })
                || revocations.contains(where: { $0.secret.isAccepted(by: table) })
            {
                world.fail(
                    .usersNotConverged, "n\(node.index) never got the latest users and tokens")
            }
        }
        checkAudit(state.audit.changes.elements, in: world)
    }

    private func checkAudit(_ records: [AuditRecord], in world: World) {
        for request in acknowledged + records.map(\.action) {
            let count = records.count { $0.action == request }
            if count != 1 {
                return world.fail(.auditRecordWrong, "\(request) has \(count) records")
            }
        }
        if let index = changes.subtracting(records.map(\.revision)).min() {
            world.fail(.auditRecordWrong, "entry \(index) has changed users without a record")
        }
    }
}
