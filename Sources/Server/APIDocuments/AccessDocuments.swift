package import EmberCluster
import HostSystem

extension UserDocument {
    package init(_ user: User) {
        self.init(
            name: user.name, role: user.role.nameOrNone, is_enabled: user.isEnabled,
            needs_password: !user.needsNoPassword, password_count: user.passwordHashes.count,
            rules: user.rules, revision: user.revision)
    }
}

extension AccessRole? {
    /// The name of the role in JSON, where `none` stands for nil.
    package var nameOrNone: String { self?.name ?? "none" }
}

extension TokenDocument {
    /// - Parameter now: Milliseconds since 1970, which say whether it has expired.
    package init(_ token: Token, at now: Int64) {
        self.init(
            name: token.name, user: token.user, role: token.role.name, created_by: token.createdBy,
            created_at: RFC3339.string(milliseconds: token.createdAt),
            expires_at: token.expiresAt.map { RFC3339.string(milliseconds: $0) },
            is_expired: token.isExpired(at: now), revision: token.revision)
    }
}
