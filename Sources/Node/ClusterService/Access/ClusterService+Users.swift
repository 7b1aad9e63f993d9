// Changes of users and tokens. Each waits until all members have applied it, and reports those that
// have not done so in time.

import AccessControl
import ClusterEngine
package import EmberCluster

/// The result of a change of users, tokens or function libraries.
package struct AccessOutcome: Hashable, Sendable {
    /// The number of users, tokens or libraries that were created or deleted.
    package let count: Int
    /// The members that have not confirmed the change. They apply it when they hear of it.
    package let pending: [NodeID]
    /// The users that a restore has brought back disabled.
    package var disabledUsers: [String] = []
}

/// The fields of a user that a request names. The others are nil.
package struct UserFields: Sendable {
    /// The new role. `.some(nil)` removes the role.
    package var role: AccessRole??
    package var isEnabled: Bool?
    package var needsNoPassword: Bool?
    package var passwordHashes: [SecretHash]?
    /// If set, the user keeps its passwords, and their number must equal this. Replies show only
    /// the count, so this lets a client read a user and send the same document back.
    package var keptPasswordCount: Int?
    /// The ACL rules, in their normal form.
    package var rules: [String]?

    package init() {}

    /// Copies the fields that are set into `user`. As in Redis, a user has either passwords or
    /// `nopass`.
    fileprivate func apply(to user: inout User) {
        let former = user
        if let isEnabled { user.isEnabled = isEnabled }
        if let rules { user.rules = rules }
        if let passwordHashes {
            user.passwordHashes = passwordHashes
            user.needsNoPassword = false
        }
        if let needsNoPassword { user.needsNoPassword = needsNoPassword }
        if user.needsNoPassword { user.passwordHashes = [] }
        if let role { user.role = role } else { user.dropImpliedRole(changedFrom: former) }
    }
}

extension ClusterService {
    /// How often a change of a user is attempted. Each conflict means that a concurrent change of
    /// that user has succeeded.
    private static let attemptLimit = 32

    /// Reads the user, lets `change` modify it, and commits the result. A user that does not exist
    /// begins as ``User/init(name:)``. If nothing differs, nothing is committed.
    ///
    /// - Parameter change: Runs again if somebody else has changed the user meanwhile.
    /// - Throws: ``ClusterError/blocked(_:)`` without a cluster secret.
    package func changeUser(
        named name: String, _ change: @escaping (inout User) throws(ClusterError) -> Void
    ) async throws(ClusterError) -> PlannedChange<AccessOutcome> {
        try authorize(.admin)
        if receipt != nil { return await unchangedAccess() }
        return try await changeUser(named: name, attemptsLeft: Self.attemptLimit, change)
    }

    private func changeUser(
        named name: String, attemptsLeft: Int,
        _ change: @escaping (inout User) throws(ClusterError) -> Void
    ) async throws(ClusterError) -> PlannedChange<AccessOutcome> {
        guard attemptsLeft > 0 else { throw .overloaded }
        let state = try await stableState()
        let known = user(named: name, in: state)
        var user = known ?? User(name: name)
        try change(&user)
        if let refusal = user.refusal { throw refusal }
        if user == known { return await unchangedAccess() }
        try requireClusterSecret()
        let access = AccessChange.setUsers(withDefault([user], in: state))
        let command = ClusterCommand.changeAccess(access)
        return PlannedChange { view throws(ClusterError) in
            var plan = try ChangePlan(entry: command, in: view)
            if known?.hasSameRules(as: user) != true { plan.warnings += user.warnings }
            if user.isOpen, known?.isOpen != true || user.hasHigherRole(than: known) {
                plan.warnings.append(.userIsOpen(name, role: user.role))
            }
            await addRevocations(by: access, in: view, to: &plan)
            return plan
        } commit: { () throws(ClusterError) in
            do throws(ClusterError) { try await commit(command) } catch {
                // Retry only after a concurrent change of the user. If the client has sent a
                // precondition of its own, that may be the one that failed, so report the error.
                guard case .preconditionFailed = error, context?.condition == nil else {
                    throw error
                }
                return try await changeUser(named: name, attemptsLeft: attemptsLeft - 1, change)
                    .commit()
            }
            return await outcome(count: known == nil ? 1 : 0)
        }
    }

    /// - Parameter isReplacing: Whether to create or replace the whole user. It is then enabled by
    ///   default, and keeps nothing that `fields` omits.
    /// - Throws: ``ClusterError/unknownUser(_:)``;
    ///   ``ClusterError/invalidArgument(pointer:message:)`` for a wrong count of passwords.
    package func setUser(
        named name: String, to fields: UserFields, isReplacing: Bool
    ) async throws(ClusterError) -> PlannedChange<AccessOutcome> {
        try await changeUser(named: name) { user throws(ClusterError) in
            let hashes = user.passwordHashes
            let rules = user.rules
            if isReplacing {
                let revision = user.revision
                user = User(name: name)
                user.isEnabled = true
                user.revision = revision
            } else if user.revision == 0, name != User.defaultName {
                throw .unknownUser(name)
            }
            if let count = fields.keptPasswordCount {
                guard count == hashes.count else {
                    let message = """
                        the password count must equal the user's current number of passwords \
                        (\(hashes.count)); to change the passwords, set the field passwords
                        """
                    throw .invalidArgument(pointer: "/password_count", message: message)
                }
                user.passwordHashes = hashes
            }
            fields.apply(to: &user)
            // An empty list of rules is equivalent to its normal form, so a switch between the two
            // is not a change.
            let none = [[], RuleSet(stored: []).rules]
            if user.revision > 0, none.contains(rules), none.contains(user.rules) {
                user.rules = rules
            }
        }
    }

    /// Like ``deleteUsers(_:)``, but throws ``ClusterError/unknownUser(_:)``.
    package func deleteUser(named name: String) async throws(ClusterError) -> PlannedChange<
        AccessOutcome
    > {
        try await deleteUsers([name]).then { outcome throws(ClusterError) in
            guard outcome.count > 0 else { throw .unknownUser(name) }
            return outcome
        }
    }

    /// Deletes those of the users that exist, with their tokens.
    ///
    /// - Throws: ``ClusterError/invalidArgument(pointer:message:)`` for the user `default`.
    package func deleteUsers(_ names: [String]) async throws(ClusterError) -> PlannedChange<
        AccessOutcome
    > {
        try authorize(.admin)
        guard !names.contains(User.defaultName) else { throw .defaultUserStays }
        let state = try await stableState()
        let known = Set(names.filter { state.access.users[$0] != nil }).sorted()
        guard !known.isEmpty else { return await unchangedAccess() }
        return revocation(.deleteUsers(known)).then { _ in
            await outcome(count: known.count)
        }
    }

    /// All users, with `default`, in no order.
    package func users(in state: ClusterState) -> [User] {
        state.access.users.filter { $0.name != User.defaultName }
            + [user(named: User.defaultName, in: state)].compactMap(\.self)
    }

    /// The user with this name in the log. If the log has no user `default` yet, this node's
    /// implicit one is returned.
    package func user(named name: String, in state: ClusterState) -> User? {
        guard state.access.users[name] == nil, name == User.defaultName else {
            return state.access.users[name]
        }
        return published.access.table.user(named: name)
    }

    // MARK: Steps

    /// Adds a disabled user `default` to `users`, if so far only this node's bootstrap token file
    /// disables it. It is then stored in the Raft log with the first user, so that the cluster
    /// still refuses anonymous clients after the file is removed.
    func withDefault(_ users: [User], in state: ClusterState) -> [User] {
        guard let fallback = user(named: User.defaultName, in: state), fallback.revision == 0,
            !fallback.isEnabled, !users.contains(where: { $0.name == fallback.name })
        else { return users }
        return users + [fallback]
    }

    /// Throws unless the bus is protected by a cluster secret. Without one, anybody could read all
    /// keys and write to the log as a peer, so users would protect nothing.
    func requireClusterSecret() throws(ClusterError) {
        guard !published.access.hasClusterSecret else { return }
        let message = """
            users require an encrypted cluster bus; restart all nodes at once with \
            --cluster-secret-file, or avoid downtime with three rolling restarts that set \
            --cluster-secret-phase to accepting, then sending, then required
            """
        throw .blocked(by: .noClusterSecret, of: "node:\(view.selfID)", message: message)
    }

    /// The outcome of a request that changes nothing. It still waits for the other members, and
    /// reports those that lag.
    func unchangedAccess() async -> PlannedChange<AccessOutcome> {
        .unchanged(await outcome(count: 0))
    }

    /// Waits until the other members have applied the latest change of users or tokens.
    func outcome(count: Int) async -> AccessOutcome {
        AccessOutcome(count: count, pending: await pendingNodes(of: view.state.access.revision))
    }

    /// Waits until the other members have applied the entry, and returns those that have not.
    func pendingNodes(of revision: Revision) async -> [NodeID] {
        let view = view
        guard revision > 0, !isDryRun, view.state.nodes.count > 1 else { return [] }
        guard case .lagging(let nodes)? = try? await control.call(.awaitApplied(revision)) else {
            return view.state.nodes.map(\.id).filter { $0 != view.selfID }
        }
        return nodes
    }
}

extension User {
    fileprivate func hasHigherRole(than other: User?) -> Bool {
        guard let role else { return false }
        return other?.role.map { role > $0 } ?? true
    }

    /// Warnings about the user's ACL rules. An admin gets none about flushes, because it may do
    /// everything anyway.
    fileprivate var warnings: [ChangePlan.Warning] {
        let rules = RuleSet(stored: rules)
        return (rules.lacksDiscovery ? [.userCannotFindNodes] : [])
            + (rules.erasesAllKeys && role != .admin ? [.userErasesAllKeys] : [])
    }
}
