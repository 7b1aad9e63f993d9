import EmberCluster
import SecretHashing
import Synchronization

/// The verdict on a client's credentials.
package enum Authentication: Hashable, Sendable {
    case accepted(Login)
    /// The credentials are wrong. This does not reveal whether the user exists.
    case refused
    /// The attempt was not checked, because the client's host has failed to log in too often.
    case throttled(retryAfter: Duration)
}

/// Checks the credentials of clients, for both the HTTP API and the Redis port. Unlike the whole
/// service, it is cheap to copy.
package struct Authenticator: Sendable {
    private let gate: AccessGate
    private let control: any ControlPlane

    package init(_ service: ClusterService) {
        gate = service.published.access
        control = service.control
    }

    /// Checks a bearer token. A valid one is never throttled, because nobody can guess one.
    ///
    /// - Parameter host: The client's address, without its port.
    package func authenticate(
        token: some Collection<UInt8>, from host: @autoclosure () -> String
    ) -> Authentication {
        let hash = SecretHash(hashing: token)
        if let login = login(token: hash, in: gate.table) { return .accepted(login) }
        return attempt(by: FailureLimiter.Source(host: host(), user: "")) { nil }
    }

    /// Checks a password. A token is accepted as a password if it has its user's full role, and so
    /// is the bootstrap token for the user `bootstrap`. While the host is throttled, the right
    /// password is refused too.
    ///
    /// - Parameter host: The client's address, without its port.
    package func authenticate(
        user: String, password: some Collection<UInt8>, from host: String
    ) -> Authentication {
        let hash = SecretHash(hashing: password)
        let table = gate.table
        if let login = login(token: hash, in: table), login.principal.name.hasSameBytes(as: user),
            table.hasRoleOfUser(login)
        {
            return .accepted(login)
        }
        let limit = User.nameByteLimit
        let name =
            user.utf8.count > limit
            ? String(decoding: user.utf8.prefix(limit), as: UTF8.self) : user
        return attempt(by: FailureLimiter.Source(host: host, user: name)) {
            table.login(user: user, password: hash)
        }
    }

    /// Returns the login for a token. The expiry is checked here too, because the access table
    /// drops an expired token only when the next cluster state is published.
    private func login(token hash: SecretHash, in table: AccessTable) -> Login? {
        if let expiry = table.token(withHash: hash)?.expiresAt, expiry <= control.wallMilliseconds()
        {
            return nil
        }
        return table.login(token: hash)
    }

    /// Runs a rate-limited check of credentials. One lock covers the check and the count of
    /// failures, so that parallel connections get no extra guesses.
    private func attempt(by source: FailureLimiter.Source, _ check: () -> Login?) -> Authentication
    {
        let now = control.now()
        return gate.failures.withLock { failures in
            if let delay = failures.delay(of: source, at: now) {
                return .throttled(retryAfter: delay)
            }
            if let login = check() { return .accepted(login) }
            failures.failed(source, at: now)
            return .refused
        }
    }
}
