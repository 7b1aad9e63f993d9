import AccessControl
import ClusterService
import EmberCluster

/// The permissions of a login, valid until the users or tokens change. Connections with the same
/// login share them.
final class Grant: Sendable {
    /// The identity that a client presents.
    enum Claim: Hashable {
        case anonymous
        /// The name in a verified certificate, from a client that has not sent `AUTH`.
        case certificate(String)
        /// It was accepted earlier, and may have been revoked since.
        case login(Login)
    }

    /// The login that the connection keeps.
    let login: Login
    let permissions: Permissions
    let rights: ClientRights

    /// Nil if the table refuses the claim.
    ///
    /// - Parameters:
    ///   - generation: ``AccessGate/generation``, read before `table`.
    ///   - compile: Returns the permissions of a user.
    init?(
        _ claim: Claim, in table: AccessTable, generation: UInt64, compile: (User) -> Permissions
    ) {
        let valid =
            switch claim {
            case .anonymous: table.anonymous
            case .certificate(let name): table.login(certificateName: name) ?? table.anonymous
            case .login(let login):
                table.renewed(login).flatMap { table.hasRoleOfUser($0) ? $0 : nil }
            }
        guard let valid, let user = table.user(named: valid.principal.name) else { return nil }
        login = table.session(of: valid)
        permissions = compile(user)
        rights = ClientRights(permissions, generation: generation)
    }
}
