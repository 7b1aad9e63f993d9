/// A change to users or tokens, as an entry of the Raft log. It leaves ``ClusterState/revision``
/// unchanged.
public enum AccessChange: Hashable, Sendable {
    /// Adds or replaces users, all or none. The ``User/revision`` of each is the one that the
    /// proposer saw, and the entry is refused if the user has changed since.
    case setUsers([User])
    /// Removes those of the users that exist, with their tokens.
    case deleteUsers([String])
    /// Adds a token. A repeated request changes nothing, even if it has generated another secret.
    case createToken(Token)
    /// Removes the token, if it still has this revision.
    case deleteToken(String, revision: Revision)
    /// Takes over the users and tokens of a backup. They replace those of the same name.
    case restore([User], [Token])
}

extension ClusterError {
    /// The refusal to delete the `default` user. The message is the same as in Redis.
    package static let defaultUserStays = ClusterError.invalidArgument(
        pointer: "name", message: "The 'default' user cannot be removed")
}

/// The users and tokens that the log has decided. Each token belongs to one of the users.
public struct AccessState: Hashable, Sendable {
    /// The users, by name. `default` is missing until an entry of the log sets it.
    public package(set) var users = OrderedTable<User>()
    /// The tokens, by name, including expired ones.
    public package(set) var tokens = OrderedTable<Token>()
    /// Index of the last entry that changed ``users`` or ``tokens``; 0 before the first.
    public package(set) var revision: Revision = 0

    /// Creates a state without users and tokens.
    package init() {}

    /// Whether there is a token, a user other than `default`, or a password for `default`. Joining
    /// another cluster would discard these credentials.
    package var hasCredentials: Bool {
        !tokens.isEmpty
            || users.contains { $0.name != User.defaultName || !$0.passwordHashes.isEmpty }
    }

    /// The users and tokens that the change would leave.
    package func applying(_ change: AccessChange) throws(ClusterError) -> AccessState {
        var next = self
        if case .refused(let error) = next.apply(change, revision + 1) { throw error }
        return next
    }

    /// Makes all of the change, or none of it.
    mutating func apply(_ change: AccessChange, _ index: Revision) -> ApplyOutcome {
        var next = self
        do throws(ClusterError) {
            switch change {
            case .setUsers(let users): for user in users { try next.put(user, index) }
            case .deleteUsers(let names): try next.deleteUsers(Set(names))
            case .createToken(let token): try next.add(token, index)
            case .deleteToken(let name, let revision): try next.deleteToken(name, revision)
            case .restore(let users, let tokens): try next.restore(users, tokens, index)
            }
        } catch {
            return .refused(error)
        }
        guard next.users != users || next.tokens != tokens else { return .unchanged }
        self = next
        revision = index
        return .changed
    }

    private mutating func put(_ user: User, _ index: Revision) throws(ClusterError) {
        if let refusal = user.refusal { throw refusal }
        let known = users[user.name]
        var new = user
        new.revision = known?.revision ?? 0
        // Tools send the same change to every node at once, so a repeat must succeed even though
        // its revision is outdated.
        if new == known { return }
        guard user.revision == new.revision else {
            throw .preconditionFailed(expected: user.revision, actual: new.revision)
        }
        guard known != nil || users.count < User.countLimit else {
            throw Self.full(User.countLimit, "users")
        }
        new.revision = index
        users[new.name] = new
    }

    private mutating func deleteUsers(_ names: Set<String>) throws(ClusterError) {
        guard !names.contains(User.defaultName) else { throw .defaultUserStays }
        users.removeAll { names.contains($0.name) }
        if Mutant.tokensOutliveUser.isPlanted { return }
        tokens.removeAll { names.contains($0.user) }
    }

    private mutating func add(_ token: Token, _ index: Revision) throws(ClusterError) {
        guard users[token.user] != nil else { throw .unknownUser(token.user) }
        if let known = tokens[token.name] {
            guard known.user == token.user, known.role == token.role,
                known.expiresAt == token.expiresAt
            else { throw .tokenExists(token.name) }
            return
        }
        guard tokens.count < Token.countLimit else { throw Self.full(Token.countLimit, "tokens") }
        var new = token
        new.revision = index
        tokens[new.name] = new
    }

    private mutating func deleteToken(_ name: String, _ revision: Revision) throws(ClusterError) {
        guard let known = tokens[name] else { return }
        guard known.revision == revision else {
            throw .preconditionFailed(expected: revision, actual: known.revision)
        }
        tokens[name] = nil
    }

    private mutating func restore(
        _ kept: [User], _ keptTokens: [Token], _ index: Revision
    ) throws(ClusterError) {
        for var user in kept {
            user.revision = users[user.name]?.revision ?? 0
            try put(user, index)
        }
        for token in keptTokens {
            if tokens[token.name]?.hash != token.hash { tokens[token.name] = nil }
            try add(token, index)
        }
    }

    private static func full(_ limit: Int, _ things: String) -> ClusterError {
        let message = "the cluster has reached its limit of \(limit) \(things); delete some first"
        return .blocked([Blocker(code: .limitReached, subject: "cluster:-", message: message)])
    }
}
