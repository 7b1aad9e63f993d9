package import EmberCluster

/// A token that a client asks for.
package struct TokenRequest: Sendable {
    let name: String
    let user: String
    let role: AccessRole?
    let expiresAt: Int64?
    package let hash: SecretHash

    /// - Parameters:
    ///   - role: Nil for the role of the user.
    ///   - expiresAt: Milliseconds since 1970; nil for never.
    package init(
        name: String, user: String, role: AccessRole?, expiresAt: Int64?, hash: SecretHash
    ) {
        self.name = name
        self.user = user
        self.role = role
        self.expiresAt = expiresAt
        self.hash = hash
    }

    /// Whether the name is valid. It must be usable in a URL without escaping.
    fileprivate var hasValidName: Bool {
        let isPlain = { (character: Character) in
            character.isASCII && (character.isLetter || character.isNumber)
        }
        return name.utf8.count <= 64 && name.first.map(isPlain) == true
            && name.allSatisfy { isPlain($0) || "-_.".contains($0) }
    }
}

extension ClusterService {
    /// Creates the token. If the same request has created it before, the token keeps its first
    /// hash.
    ///
    /// - Throws: ``ClusterError/unknownUser(_:)``, ``ClusterError/tokenExists(_:)``, and
    ///   ``ClusterError/blocked(_:)`` for a role above the user's.
    package func createToken(_ request: TokenRequest) async throws(ClusterError) -> PlannedChange<
        AccessOutcome
    > {
        try authorize(.admin)
        if receipt != nil { return await unchangedAccess() }
        guard request.hasValidName else {
            throw .invalidArgument(
                pointer: "/name",
                message: "must be 1 to 64 letters, digits, '-', '_' or '.', and begin with a "
                    + "letter or a digit")
        }
        let now = wallMilliseconds()
        guard request.expiresAt ?? .max > now else {
            throw .invalidArgument(
                pointer: "/expires_at", message: "the token's expiry time must be in the future")
        }
        guard request.user != User.defaultName else {
            throw .invalidArgument(
                pointer: "/user",
                message: """
                    cannot create a token for 'default', the user of unauthenticated clients; \
                    create another user first with 'emberctl user create' (PUT /v1/users/{name})
                    """)
        }
        guard let user = try await stableState().access.users[request.user] else {
            throw .unknownUser(request.user)
        }
        // A user without a role may still have a token, which serves as a password for the Redis
        // port.
        let highest = user.role ?? .viewer
        guard request.role ?? highest <= highest else {
            let message =
                "a token cannot have a higher role than its user; raise the user's role first"
            throw .blocked(by: .roleTooHigh, of: "user:\(user.name)", message: message)
        }
        try requireClusterSecret()
        let token = Token(
            name: request.name, user: user.name, role: request.role ?? highest, hash: request.hash,
            createdAt: now, createdBy: caller.principal.name, expiresAt: request.expiresAt)
        return entry(.changeAccess(.createToken(token))).then {
            await outcome(count: $0 == .changed ? 1 : 0)
        }
    }

    /// Deletes a token. The result is nil if there is no such token.
    package func deleteToken(
        named name: String
    ) async throws(ClusterError) -> PlannedChange<AccessOutcome?> {
        try authorize(.admin)
        guard let token = try await stableState().access.tokens[name] else {
            return .unchanged(nil)
        }
        let change = AccessChange.deleteToken(name, revision: token.revision)
        return revocation(change).then { _ in await outcome(count: 1) }
    }
}
