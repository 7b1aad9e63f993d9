package import EmberCluster
import HostSystem

/// A user of both ports. It never shows a password or its hash.
public struct UserDocument: Codable, Hashable, Sendable {
    /// Unique in the cluster.
    public var name: String
    /// `none`, `viewer`, `operator` or `admin`.
    public var role: String
    /// Neither passwords nor tokens of a disabled user are accepted.
    public var is_enabled: Bool
    /// If false, any password is accepted: Redis' `nopass`.
    public var needs_password: Bool
    /// How many passwords are accepted.
    public var password_count: Int
    /// The Redis ACL rules for keys, channels and commands, in their normal form.
    public var rules: [String]
    /// 0 for the user `default` while the log says nothing about it.
    public var revision: UInt64
}

/// One page of users.
public struct UserListDocument: Codable, Hashable, Sendable {
    /// By name.
    public var users: [UserDocument]
    /// Nil on the last page.
    @Nullable public var next_page_token: String?

    package init(users: [UserDocument], next_page_token: String?) {
        self.users = users
        self.next_page_token = next_page_token
    }
}

/// Request: the fields of a user. `PUT` gives missing ones their defaults, and `PATCH` keeps them.
public struct UserRequestDocument: Codable, Hashable, Sendable {
    /// `none` (the default), `viewer`, `operator` or `admin`.
    public var role: String?
    /// True by default.
    public var is_enabled: Bool?
    /// True by default.
    public var needs_password: Bool?
    /// Together with ``password_hashes`` they replace all passwords of the user.
    public var passwords: [String]?
    /// SHA-256, each as 64 hexadecimal digits.
    public var password_hashes: [String]?
    /// Redis ACL rules for keys, channels and commands. By default nothing is allowed.
    public var rules: [String]?
    /// As a `GET` returns it. It must be the name of the path.
    public var name: String?
    /// As a `GET` returns it. Unless the request has passwords, the user keeps those that it has.
    public var password_count: Int?
    /// As a `GET` returns it. It is ignored.
    public var revision: UInt64?

    /// A request that names no field.
    public init() {}
}

/// A user that has been made or changed.
public struct UserResultDocument: Codable, Hashable, Sendable {
    /// As it is now.
    public var user: UserDocument
    /// The members that have not confirmed the change.
    public var pending_node_ids: [String]

    package init(user: UserDocument, pending_node_ids: [String]) {
        self.user = user
        self.pending_node_ids = pending_node_ids
    }
}

/// A bearer token. It never shows the secret or its hash.
public struct TokenDocument: Codable, Hashable, Sendable {
    /// Unique in the cluster.
    public var name: String
    /// The name of its user.
    public var user: String
    /// `viewer`, `operator` or `admin`. The token grants no more than its user's role.
    public var role: String
    /// The name of the user who asked for it.
    public var created_by: String
    /// RFC 3339.
    public var created_at: String
    /// RFC 3339; nil for never.
    @Nullable public var expires_at: String?
    /// By the clock of the node that answers.
    public var is_expired: Bool
    /// Index of the entry that made it.
    public var revision: UInt64
}

/// One page of tokens.
public struct TokenListDocument: Codable, Hashable, Sendable {
    /// By name.
    public var tokens: [TokenDocument]
    /// Nil on the last page.
    @Nullable public var next_page_token: String?

    package init(tokens: [TokenDocument], next_page_token: String?) {
        self.tokens = tokens
        self.next_page_token = next_page_token
    }
}

/// Request: make a token.
public struct TokenRequestDocument: Codable, Hashable, Sendable {
    /// 1 to 64 letters, digits, `-`, `_` or `.`; it begins with a letter or a digit.
    public var name: String
    /// The name of an existing user.
    public var user: String
    /// Nil for the user's role.
    public var role: String?
    /// RFC 3339, in the future; nil for never.
    public var expires_at: String?

    /// The body of `POST /v1/tokens`.
    public init(name: String, user: String, role: String? = nil, expires_at: String? = nil) {
        self.name = name
        self.user = user
        self.role = role
        self.expires_at = expires_at
    }
}

/// A token that has been made.
public struct TokenResultDocument: Codable, Hashable, Sendable {
    /// Its record.
    public var token: TokenDocument
    /// For `Authorization: Bearer`. Nil if an earlier request has made the token.
    @Nullable public var secret: String?
    /// The members that have not confirmed the token.
    public var pending_node_ids: [String]

    package init(token: TokenDocument, secret: String?, pending_node_ids: [String]) {
        self.token = token
        self.secret = secret
        self.pending_node_ids = pending_node_ids
    }
}

/// A user or a token has been deleted.
public struct RevocationDocument: Codable, Hashable, Sendable {
    /// The members that have not confirmed it, and may still accept the credentials.
    public var pending_node_ids: [String]

    package init(pending_node_ids: [String]) { self.pending_node_ids = pending_node_ids }
}

/// The client, as the node sees it.
public struct IdentityDocument: Codable, Hashable, Sendable {
    /// The name of its user.
    public var user: String
    /// What these credentials grant: `none`, `viewer`, `operator` or `admin`.
    public var role: String
    /// `none`, `token`, `bootstrap_token` or `certificate`.
    public var credential: String
    /// Nil unless the credential is `token`.
    @Nullable public var token_name: String?
    /// RFC 3339; nil unless it is a token that expires.
    @Nullable public var expires_at: String?

    package init(
        user: String, role: String, credential: String, token_name: String?, expires_at: String?
    ) {
        self.user = user
        self.role = role
        self.credential = credential
        self.token_name = token_name
        self.expires_at = expires_at
    }
}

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
