package import EmberCluster
import SecretHashing

/// A client whose credentials were accepted. ``AccessTable/renewed(_:)`` says whether they still
/// hold.
package struct Login: Hashable, Sendable {
    package enum Credential: Hashable, Sendable {
        /// The user needs no password.
        case none
        case password(SecretHash)
        /// A token that is stored in the Raft log, or the bootstrap token.
        case token(SecretHash)
        case certificate
        /// A connection of the user `default` that was authenticated earlier, in the given cluster.
        /// It stays valid when the password changes; see ``AccessTable/session(of:)``.
        case session(ClusterID?)
    }

    package let principal: Principal
    package let credential: Credential

    package init(principal: Principal, credential: Credential) {
        self.principal = principal
        self.credential = credential
    }
}

/// Who may log in at this node at one moment. It is immutable; ``AccessGate`` has the latest one.
package final class AccessTable: Sendable {
    /// False while this node cannot know whether its cluster has users. Only the bootstrap token is
    /// accepted then.
    package let isKnown: Bool
    /// The login of a client without credentials; nil if such a client is refused.
    package let anonymous: Login?
    private let byName: OrderedTable<User>
    /// The tokens by their hashes. The time of a lookup depends only on the hash, so it reveals
    /// nothing about valid tokens.
    private let tokens: [SecretHash: Token]
    private let bootstrapTokens: [SecretHash]
    private let importPasswords: [SecretHash]
    private let cluster: ClusterID?

    /// - Parameters:
    ///   - tokens: Those that have not expired.
    ///   - isOpen: Whether the user `default` is on and an admin, unless `users` has it.
    init(
        users: OrderedTable<User>, tokens: [Token], bootstrapTokens: [SecretHash], isOpen: Bool,
        isKnown: Bool, importPasswords: [SecretHash] = [], cluster: ClusterID? = nil
    ) {
        var users = users
        var fallback = User.unrestricted(User.defaultName, isEnabled: isOpen && isKnown)
        fallback.needsNoPassword = true
        // Give a disabled `default` no role. Otherwise enabling that user later would make every
        // anonymous client an admin.
        if !isOpen { fallback.role = nil }
        let user = users[User.defaultName] ?? fallback
        users[user.name] = user
        byName = users
        anonymous = Self.login(user, by: .none)
        self.tokens = Dictionary(tokens.map { ($0.hash, $0) }) { first, _ in first }
        self.bootstrapTokens = bootstrapTokens
        self.isKnown = isKnown
        self.importPasswords = importPasswords
        self.cluster = cluster
    }

    /// All users, sorted by name. `default` is always among them.
    package var users: [User] { byName.elements }

    /// The user with this name. The built-in users of the bootstrap token and of imports are
    /// included, so that every login has ACL rules.
    package func user(named name: String) -> User? {
        if name == User.importName { return importPasswords.isEmpty ? nil : User.importer }
        guard name == User.bootstrapName else { return byName[name] }
        return bootstrapTokens.isEmpty ? nil : .unrestricted(name, isEnabled: true)
    }

    /// The token with this hash; nil for the bootstrap token and for an expired token.
    package func token(withHash hash: SecretHash) -> Token? { tokens[hash] }

    /// Whether this is the password with which imports log in. Only members of this cluster can
    /// know it.
    package func isOfImport(password: [UInt8]) -> Bool {
        importPasswords.contains(SecretHash(hashing: password))
    }

    /// - Parameter name: The name in a client certificate that has been verified.
    package func login(certificateName name: String) -> Login? {
        byName[name].flatMap { Self.login($0, by: .certificate) }
    }

    /// The login with the role that it has now; nil if it has been revoked.
    package func renewed(_ login: Login) -> Login? {
        if case .token(let hash) = login.credential { return self.login(token: hash) }
        var credential = login.credential
        // After this node has joined another cluster, old sessions count as anonymous, because
        // their clients have never proved that they know its password.
        if case .session(let origin) = credential, origin != cluster { credential = .none }
        return byName[login.principal.name].flatMap { Self.login($0, by: credential) }
    }

    /// Whether the login has the full role of its user. That is false for a token with a lower
    /// role. RESP refuses such a token, because the connection would get all keys and commands of
    /// the user.
    package func hasRoleOfUser(_ login: Login) -> Bool {
        login.principal.role == user(named: login.principal.name)?.role
    }

    /// The login that a RESP connection keeps. As in Redis, connections of `default` survive a
    /// change of `requirepass`. Otherwise a tool that sets the password on every node would lose
    /// all its connections after the first node.
    package func session(of login: Login) -> Login {
        switch login.credential {
        case .none, .password:
            login.principal.name == User.defaultName
                ? Login(principal: login.principal, credential: .session(cluster)) : login
        case .token, .certificate, .session: login
        }
    }

    func login(token hash: SecretHash) -> Login? {
        if let token = tokens[hash], let user = byName[token.user], user.isEnabled {
            let role = user.role.map { min($0, token.role) }
            return Login(
                principal: Principal(name: user.name, role: role), credential: .token(hash))
        }
        if importPasswords.contains(hash) {
            return Login(
                principal: Principal(name: User.importName, role: nil), credential: .token(hash))
        }
        guard bootstrapTokens.contains(hash) else { return nil }
        return Login(
            principal: Principal(name: User.bootstrapName, role: .admin), credential: .token(hash))
    }

    func login(user name: String, password hash: SecretHash) -> Login? {
        byName[name].flatMap { Self.login($0, by: $0.needsNoPassword ? .none : .password(hash)) }
    }

    private static func login(_ user: User, by credential: Login.Credential) -> Login? {
        let isAccepted =
            switch credential {
            case .none: user.needsNoPassword
            case .password(let hash): user.needsNoPassword || user.passwordHashes.contains(hash)
            case .certificate, .session: true
            case .token: false
            }
        guard user.isEnabled, isAccepted else { return nil }
        return Login(principal: Principal(name: user.name, role: user.role), credential: credential)
    }
}
