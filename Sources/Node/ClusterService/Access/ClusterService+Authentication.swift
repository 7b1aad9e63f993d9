// Authentication and authorization of clients, for both the HTTP API and the Redis port.

package import EmberCluster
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

extension ClusterService {
    /// Checks a bearer token. A valid one is never throttled, because nobody can guess one.
    ///
    /// - Parameter host: The client's address, without its port.
    package func authenticate(
        token: some Collection<UInt8>, from host: @autoclosure () -> String
    ) -> Authentication {
        if let login = login(token: SecretHash(hashing: token)) { return .accepted(login) }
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
        let table = published.access.table
        if let login = login(token: hash), login.principal.name.hasSameBytes(as: user),
            table.hasRoleOfUser(login)
        {
            return .accepted(login)
        }
        let name = String(decoding: user.utf8.prefix(User.nameByteLimit), as: UTF8.self)
        return attempt(by: FailureLimiter.Source(host: host, user: name)) {
            table.login(user: user, password: hash)
        }
    }

    /// Checks that the caller has at least this role. All role checks go through here. A login that
    /// was revoked while its request waited fails too.
    ///
    /// - Throws: ``ClusterError/unauthenticated``, ``ClusterError/forbidden(needs:)``.
    package func authorize(_ role: AccessRole) throws(ClusterError) {
        var granted = caller.principal.role
        if let login = caller.login {
            guard let renewed = published.access.table.renewed(login) else {
                recordRefusal(of: caller, because: "the credentials have been revoked")
                throw .unauthenticated
            }
            granted = renewed.principal.role
        }
        guard let granted, granted >= role else {
            recordRefusal(of: caller, because: "requires the role \(role.name)")
            throw .forbidden(needs: role)
        }
    }

    /// Whether a reply may show the caller the names of keys and the arguments of commands.
    ///
    /// It is false unless the service is ``acting(for:)`` a client, so that a handler which forgets
    /// to name its caller reveals nothing.
    package var mayReadKeys: Bool { !caller.isNode && caller.principal.mayReadKeys }

    /// Returns the login for a token. The expiry is checked here too, because the access table
    /// drops an expired token only when the next cluster state is published.
    private func login(token hash: SecretHash) -> Login? {
        let table = published.access.table
        if let expiry = table.token(withHash: hash)?.expiresAt, expiry <= wallMilliseconds() {
            return nil
        }
        return table.login(token: hash)
    }

    /// Runs a rate-limited check of credentials. One lock covers the check and the count of
    /// failures, so that parallel connections get no extra guesses.
    private func attempt(by source: FailureLimiter.Source, _ check: () -> Login?) -> Authentication
    {
        let now = now()
        return published.access.failures.withLock { failures in
            if let delay = failures.delay(of: source, at: now) {
                return .throttled(retryAfter: delay)
            }
            if let login = check() { return .accepted(login) }
            failures.failed(source, at: now)
            return .refused
        }
    }
}

extension ClusterCommand {
    /// The role that a client needs to commit this command.
    var requiredRole: AccessRole {
        switch action {
        case .changeAccess, .changeFunctions, .changeClosure, .changeArchive: return .admin
        case .createJob(let job): return job.kind.request.requiredRole
        case .updateJob(_, let update): return update.content.requiredRole
        case .configure(let change): return change.requiredRole
        default: return .operator
        }
    }
}
