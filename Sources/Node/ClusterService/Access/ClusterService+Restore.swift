import ClusterEngine
package import EmberCluster

extension ClusterService {
    /// Restores the users and tokens of a backup into a cluster that is already formed. The caller
    /// stays an admin. Afterwards the cluster is closed to clients without credentials if it was
    /// before, or if the backup's cluster was.
    ///
    /// - Parameters:
    ///   - wasClosed: The cluster of the backup refused clients without credentials. Its state
    ///     does not show that if only the token files of its nodes had closed it.
    ///   - trusted: The credentials that count as not revoked; see ``RestoredAccess``.
    ///   - keptToken: The name of a token that is not replaced; by default that of the caller.
    /// - Throws: ``ClusterError/blocked(_:)`` without a cluster secret, and if the caller would be
    ///   locked out.
    package func restoreUsers(
        of backup: ClusterState, wasClosed: Bool, trusting trusted: AccessState,
        keeping keptToken: String? = nil
    ) async throws(ClusterError) -> PlannedChange<AccessOutcome> {
        try authorize(.admin)
        if receipt != nil { return await unchangedAccess() }
        let view = try await planningView()
        let restored = restoredAccess(
            of: backup, wasClosed: wasClosed, trusting: trusted, in: view.state)
        var warnings = restored.warnings
        let hasUsers = !restored.users.isEmpty || !restored.tokens.isEmpty
        let users = hasUsers ? withDefault(restored.users, in: view.state) : []
        if view.state.hasDatabases, !backup.hasDatabases, !backup.access.users.isEmpty {
            warnings.append(.opensAllDatabases)
        }
        let kept = keptToken ?? tokenOfCaller(replacedBy: backup, in: view.state)
        let tokens = restored.tokens.filter { $0.name != kept }
        if let kept, tokens.count < restored.tokens.count { warnings.append(.keepsToken(kept)) }
        let disabled = restored.disabledUsers.map(\.name)
        let command = ClusterCommand.changeAccess(.restore(users, tokens))
        do throws(ClusterError) {
            if !users.isEmpty || !tokens.isEmpty { try requireClusterSecret() }
            try requireAdminRole(among: users)
        } catch {
            return .refused(error, in: view.state)
        }
        return PlannedChange { view throws(ClusterError) in
            var plan = try ChangePlan(entry: command, in: view)
            plan.warnings = warnings + view.state.access.warnings(replacingBy: users, tokens)
            let others = users.filter { !disabled.contains($0.name) }
            plan.warnings += view.state.access.warnings(creating: others, tokens)
            await addRevocations(by: .restore(users, tokens), in: view, to: &plan)
            return plan
        } commit: { () throws(ClusterError) in
            try await commit(command)
            var result = await outcome(count: users.count)
            result.disabledUsers = disabled
            return result
        }
    }

    func restoredAccess(
        of backup: ClusterState, wasClosed: Bool, trusting trusted: AccessState,
        in state: ClusterState
    ) -> RestoredAccess {
        RestoredAccess(
            backup.access, wasClosed: wasClosed, trusting: trusted, into: state.access,
            isOpen: user(named: User.defaultName, in: state)?.isOpen == true)
    }

    /// The name of the caller's token, if the backup has another token of that name.
    func tokenOfCaller(replacedBy backup: ClusterState, in state: ClusterState) -> String? {
        guard case .token(let hash)? = caller.login?.credential,
            let own = state.access.tokens.first(where: { $0.hash == hash }),
            let saved = backup.access.tokens[own.name], saved.hash != hash
        else { return nil }
        return own.name
    }

    private func requireAdminRole(among users: [User]) throws(ClusterError) {
        guard let login = caller.login,
            let user = users.first(where: { $0.name == login.principal.name })
        else { return }
        let isAccepted = login.credential == .none ? user.isOpen : user.isEnabled
        guard !isAccepted || user.role != .admin else { return }
        let message = """
            restoring the user '\(user.name)' from the backup would lock you out; authenticate \
            with the token from --bootstrap-token-file, or as a different admin user
            """
        throw .blocked(by: .locksOut, of: "user:\(user.name)", message: message)
    }
}

extension AccessState {
    /// Names the users and tokens that a restore adds, with their roles. The lists are never cut
    /// short, because any entry may be an admin that the operator does not expect.
    fileprivate func warnings(
        creating saved: [User], _ savedTokens: [Token]
    ) -> [ChangePlan.Warning] {
        let newUsers = saved.filter { user in
            // Every cluster has the user `default`. It counts only if a password logs in to it.
            let isImplicit = user.name == User.defaultName && (user.isOpen || !user.isEnabled)
            return users[user.name] == nil && !isImplicit
        }
        let userNames = newUsers.map(\.nameWithRole)
        let newTokens = savedTokens.filter { tokens[$0.name] == nil }
        let tokenNames = newTokens.map { "\($0.name) (\($0.role))" }
        return [("users", userNames), ("tokens", tokenNames)].compactMap { kind, names in
            guard !names.isEmpty else { return nil }
            return .risk("the restore creates these \(kind): \(names.joined(separator: ", "))")
        }
    }

    /// Names the users and tokens that a restore changes.
    fileprivate func warnings(replacingBy saved: [User], _ savedTokens: [Token]) -> [ChangePlan
        .Warning]
    {
        let userNames = saved.filter { user in
            guard var known = users[user.name] else { return false }
            known.revision = user.revision
            return known != user
        }.map(\.name)
        let tokenNames = savedTokens.filter { (tokens[$0.name] ?? $0).hash != $0.hash }.map(\.name)
        return [("users", userNames), ("tokens", tokenNames)].compactMap { kind, names in
            names.isEmpty ? nil : .replaces(kind, names: names)
        }
    }
}
