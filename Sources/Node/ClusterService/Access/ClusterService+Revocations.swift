// The preview of the connections that a change of users or tokens closes (see "Each node counts
// what it would close" in ClusterService/DESIGN.md).

import ClusterEngine
package import EmberCluster

/// The Redis connections that a change of users or tokens would close.
package struct RevokedConnections: Hashable, Sendable {
    /// The sum over the nodes that have answered.
    package var count = 0
    /// The nodes that have not answered, ascending.
    package var unreported: [NodeID] = []
}

extension ClusterService {
    /// Adds to the plan of a dry run how many connections the change would close.
    func addRevocations(
        by change: AccessChange, in view: ClusterView, to plan: inout ChangePlan
    ) async {
        guard isDryRun, plan.blockers.isEmpty else { return }
        var revoked = RevokedConnections()
        let nodes = view.state.access.isOnlyExtended(by: change) ? [] : view.state.nodes.map(\.id)
        let answers = await survey(.revokedClients(change), of: nodes, in: view)
        for node in nodes.sorted() {
            if case .revokedClients(let count) = answers[node] {
                revoked.count += count
            } else {
                revoked.unreported.append(node)
            }
        }
        plan.revoked = revoked
        if revoked != RevokedConnections() { plan.warnings.append(.closesConnections(revoked)) }
    }

    /// Prepares a change that is one entry, and whose plan counts the connections that it closes.
    func revocation(_ change: AccessChange) -> PlannedChange<ApplyOutcome> {
        let entry = entry(.changeAccess(change))
        return PlannedChange { view throws(ClusterError) in
            var plan = try await entry.plan?(view) ?? ChangePlan(revision: view.state.revision)
            await addRevocations(by: change, in: view, to: &plan)
            return plan
        } commit: { () throws(ClusterError) in
            try await entry.commit()
        }
    }

    /// The number of this node's connections that the change would close.
    func ownRevokedCount(by change: AccessChange) async throws(ClusterError) -> Int {
        guard let clients = published.clients else { return 0 }
        let table = try published.access.table(after: change)
        guard let count = await clients.countRevoked(by: table) else { throw .slowCommand }
        return count
    }
}

extension AccessState {
    /// Whether the change only adds users, passwords and tokens. It then closes nothing, so a node
    /// that is down does not make its preview uncertain.
    fileprivate func isOnlyExtended(by change: AccessChange) -> Bool {
        switch change {
        case .createToken: true
        case .deleteUsers, .deleteToken: false
        case .setUsers(let changed): changed.allSatisfy(isOnlyExtended(by:))
        case .restore(let changed, let added):
            changed.allSatisfy(isOnlyExtended(by:))
                && added.allSatisfy { (tokens[$0.name] ?? $0).hash == $0.hash }
        }
    }

    private func isOnlyExtended(by user: User) -> Bool {
        // Each node has a user `default` of its own until the log has one.
        guard var known = users[user.name] else { return user.name != User.defaultName }
        guard known.passwordHashes.allSatisfy(user.passwordHashes.contains) else { return false }
        known.passwordHashes = user.passwordHashes
        known.revision = user.revision
        return known == user
    }
}
