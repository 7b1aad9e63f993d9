import EmberCluster

/// What a restore takes of the users and tokens of a backup (see "A restore revives no credential"
/// in ClusterService/DESIGN.md).
///
/// A user or a token comes back as it was only if it is *trusted*, that is, known or declared not
/// to have been revoked since the backup. Otherwise:
///
/// - A user that the cluster has stays as it is, because it may have lost a password or a right.
/// - Any other user comes back disabled, so no password, token or certificate logs in to it.
/// - A token is left out.
struct RestoredAccess {
    private(set) var users: [User] = []
    private(set) var tokens: [Token] = []
    /// Those of ``users`` that were enabled in the backup, and are not any more.
    private(set) var disabledUsers: [User] = []
    private var unchangedUsers: [String] = []
    private var omittedTokens: [String] = []
    private var keepsDefaultUser = false

    /// - Parameters:
    ///   - wasClosed: Whether the backup's cluster refused clients without credentials.
    ///   - isOpen: Whether this cluster accepts such clients.
    init(
        _ saved: AccessState, wasClosed: Bool, trusting trusted: AccessState,
        into present: AccessState, isOpen: Bool
    ) {
        for user in saved.users where user.name != User.defaultName {
            add(user, isTrusted: trusted.users[user.name] == user, over: present.users[user.name])
        }
        let anybody = saved.users[User.defaultName]
        let isTrusted = trusted.users[User.defaultName] == anybody
        let known = present.users[User.defaultName]
        if let anybody, !anybody.isOpen {
            // An open `default` must not stay, because it would expose the restored keys.
            add(anybody, isTrusted: isTrusted, over: isOpen ? nil : known)
        } else if let anybody, isOpen, !wasClosed {
            // A `default` that no entry has set may do everything, so this grants nothing.
            add(anybody, isTrusted: isTrusted || known == nil, over: known)
        } else if isOpen, wasClosed {
            users.append(User(name: User.defaultName))
        } else {
            keepsDefaultUser = anybody != nil
        }
        for token in saved.tokens {
            // A token has the rights of its user, so the user must be trusted too.
            if trusted.tokens[token.name] == token,
                trusted.users[token.user] == saved.users[token.user]
            {
                tokens.append(token)
            } else if present.tokens[token.name]?.hash != token.hash {
                omittedTokens.append(token.name)
            }
        }
    }

    /// Whether a user or a token does not come back as it was.
    var withholdsCredentials: Bool {
        !disabledUsers.isEmpty || !unchangedUsers.isEmpty || !omittedTokens.isEmpty
    }

    /// Names all that does not come back as it was. The lists are never cut short.
    var warnings: [ChangePlan.Warning] {
        let option = "set revive_credentials (emberctl: --revive-credentials)"
        var warnings: [ChangePlan.Warning] = keepsDefaultUser ? [.keepsDefaultUser] : []
        if !disabledUsers.isEmpty {
            let message = """
                these users come back disabled, because their credentials may have been revoked \
                since: \(disabledUsers.map(\.nameWithRole).joined(separator: ", ")); enable each \
                one afterwards (emberctl user update NAME --enable), or \(option)
                """
            warnings.append(.risk(message))
        }
        if !unchangedUsers.isEmpty {
            let message = """
                these users keep their present passwords and rights, which differ from the \
                backup's: \(unchangedUsers.joined(separator: ", ")); to replace them, \(option)
                """
            warnings.append(.risk(message))
        }
        if !omittedTokens.isEmpty {
            let message = """
                these tokens are not restored, because they may have been revoked since: \
                \(omittedTokens.joined(separator: ", ")); create new tokens afterwards, or \(option)
                """
            warnings.append(.risk(message))
        }
        return warnings
    }

    private mutating func add(_ saved: User, isTrusted: Bool, over known: User?) {
        var user = saved
        if isTrusted {
            users.append(user)
        } else if let known {
            user.revision = known.revision
            guard user != known else { return }
            user.isEnabled = false
            // An earlier run of the same restore may have brought the user back.
            if user == known {
                disabledUsers.append(user)
            } else {
                unchangedUsers.append(user.name)
            }
        } else {
            user.isEnabled = false
            users.append(user)
            if saved.isEnabled { disabledUsers.append(user) }
        }
    }
}

extension User {
    /// The user as a plan names it, such as `alice (admin)`.
    var nameWithRole: String { role.map { "\(name) (\($0))" } ?? "\(name) (no role)" }
}
