// The single passwords of a user, so that a rotation needs no old password (see "A password has a
// keyed id" in ClusterService/DESIGN.md). Each change is a change of the whole user, which
// `changeUser` repeats if somebody else has changed that user meanwhile.

package import ClusterEngine
package import EmberCluster
import SecretHashing

/// The passwords that a request removes.
package enum PasswordRemoval: Sendable {
    case only(id: String)
    case allExcept(id: String)
}

extension SecretHash {
    /// The 16 hexadecimal digits that name this password of the user. Without `key`, nobody can
    /// test a guess against them, or see that two users have the same password.
    package func passwordID(of user: String, key: String) -> String {
        String(SecretHash(hashing: "password id\0\(key)\0\(user)\0\(hex)".utf8).hex.prefix(16))
    }
}

extension ClusterService {
    /// The id of a password. It is the same on all nodes that send with the same cluster secret.
    package func id(ofPassword hash: SecretHash, of user: String) -> String {
        hash.passwordID(of: user, key: published.access.passwordIDKeys[0])
    }

    /// The user's password with this id, under any cluster secret that this node accepts.
    package func password(withID id: String, of user: User) -> SecretHash? {
        let keys = published.access.passwordIDKeys
        return user.passwordHashes.first { hash in
            keys.contains { hash.passwordID(of: user.name, key: $0) == id }
        }
    }

    /// Counts the Redis connections that have logged in with each of the user's passwords.
    ///
    /// - Returns: The sums in the order of ``User/passwordHashes``, and the nodes that have not
    ///   answered, ascending.
    package func passwordLogins(
        of user: User, in view: ClusterView
    ) async -> (counts: [Int], unreported: [NodeID]) {
        let nodes = user.passwordHashes.isEmpty ? [] : view.state.nodes.map(\.id)
        let question = NodeQuestion.passwordLogins(user: user.name, user.passwordHashes)
        let answers = await survey(question, of: nodes, in: view)
        var sums = user.passwordHashes.map { _ in 0 }
        var unreported: [NodeID] = []
        for node in nodes.sorted() {
            if case .passwordLogins(let counts) = answers[node], counts.count == sums.count {
                sums = zip(sums, counts).map { $0 + $1 }
            } else {
                unreported.append(node)
            }
        }
        return (sums, unreported)
    }

    /// Adds a password, and keeps the others. As in Redis, the user then needs a password. The
    /// count of the result is 0 if the user had this password already.
    ///
    /// - Throws: ``ClusterError/unknownUser(_:)``.
    package func addPassword(
        _ hash: SecretHash, to name: String
    ) async throws(ClusterError) -> PlannedChange<AccessOutcome> {
        var isNew = false
        return try await changeUser(named: name) { user throws(ClusterError) in
            guard user.revision > 0 || name == User.defaultName else { throw .unknownUser(name) }
            isNew = !user.passwordHashes.contains(hash)
            if isNew { user.passwordHashes.append(hash) }
            user.needsNoPassword = false
        }.then { AccessOutcome(count: isNew ? 1 : 0, pending: $0.pending) }
    }

    /// Removes passwords, but never the last one. The result is nil if no password has the id.
    ///
    /// - Throws: ``ClusterError/unknownUser(_:)``.
    package func removePasswords(
        _ removal: PasswordRemoval, of name: String
    ) async throws(ClusterError) -> PlannedChange<AccessOutcome?> {
        try authorize(.admin)
        let state = try await stableState()
        guard let known = user(named: name, in: state) else { throw .unknownUser(name) }
        guard let hash = password(withID: removal.id, of: known) else { return .unchanged(nil) }
        let message = """
            the user '\(name)' would have no password left; add another password first, or \
            disable the user to lock it out
            """
        let lockout = ClusterError.blocked(by: .locksOut, of: "user:\(name)", message: message)
        if removal.remainder(of: known.passwordHashes, naming: hash).isEmpty {
            return .refused(lockout, in: state)
        }
        return try await changeUser(named: name) { user throws(ClusterError) in
            // Another request may have deleted the user, or removed its other passwords.
            guard user.revision > 0 else { throw .unknownUser(name) }
            user.passwordHashes = removal.remainder(of: user.passwordHashes, naming: hash)
            if user.passwordHashes.isEmpty { throw lockout }
        }.then { $0 }
    }
}

extension PasswordRemoval {
    fileprivate var id: String {
        switch self {
        case .only(let id), .allExcept(let id): id
        }
    }

    /// The passwords that stay. `named` is the one with the id.
    fileprivate func remainder(of hashes: [SecretHash], naming named: SecretHash) -> [SecretHash] {
        switch self {
        case .only: hashes.filter { $0 != named }
        case .allExcept: hashes.filter { $0 == named }
        }
    }
}
