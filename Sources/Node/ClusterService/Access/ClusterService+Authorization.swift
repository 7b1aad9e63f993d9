// Authorization of clients, for both the HTTP API and the Redis port.

package import EmberCluster

extension ClusterService {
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
