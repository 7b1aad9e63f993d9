// Generated from openapi/openapi.json by openapi/generate-documents. Do not edit.

/// The client, as the node sees it.
public struct IdentityDocument: Codable, Hashable, Sendable {
    /// The name of its user.
    public var user: String
    /// What a user may do with the cluster itself. `none` is for applications, which only work with
    /// keys. `viewer` reads. `operator` also changes nodes, shards, slots and settings. `admin`
    /// also manages users and tokens, reads the audit, makes and restores backups, imports, and
    /// lists or deletes keys.
    public var role: String
    /// `none` where the user `default` needs no password.
    public var credential: String
    /// Null unless the credential is `token`.
    @Nullable public var token_name: String?
    /// Null unless it is a token that expires.
    @Nullable public var expires_at: String?

    package init(
        user: String,
        role: String,
        credential: String,
        token_name: String? = nil,
        expires_at: String? = nil
    ) {
        self.user = user
        self.role = role
        self.credential = credential
        self.token_name = token_name
        self.expires_at = expires_at
    }
}

/// A user, a token or a function library has been deleted.
public struct RevocationDocument: Codable, Hashable, Sendable {
    /// The members that have not confirmed the change within two seconds. They go by what they knew
    /// before, until they hear of it.
    public var pending_node_ids: [String]

    package init(pending_node_ids: [String]) {
        self.pending_node_ids = pending_node_ids
    }
}

/// A bearer token. Only the hash of its secret is kept, and no reply shows that.
public struct TokenDocument: Codable, Hashable, Sendable {
    /// Unique in the cluster.
    public var name: String
    /// The name of its user.
    public var user: String
    /// A token grants the lower one of its own role and that of its user.
    public var role: String
    /// The name of the user who asked for it.
    public var created_by: String
    /// RFC 3339.
    public var created_at: String
    /// Null for never.
    @Nullable public var expires_at: String?
    /// An expired token is listed until it is deleted.
    public var is_expired: Bool
    /// Index of the entry that made it.
    public var revision: UInt64

    package init(
        name: String,
        user: String,
        role: String,
        created_by: String,
        created_at: String,
        expires_at: String? = nil,
        is_expired: Bool,
        revision: UInt64
    ) {
        self.name = name
        self.user = user
        self.role = role
        self.created_by = created_by
        self.created_at = created_at
        self.expires_at = expires_at
        self.is_expired = is_expired
        self.revision = revision
    }
}

/// Tokens, by name.
public struct TokenListDocument: Codable, Hashable, Sendable {
    /// By name.
    public var tokens: [TokenDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(tokens: [TokenDocument], next_page_token: String? = nil) {
        self.tokens = tokens
        self.next_page_token = next_page_token
    }
}

/// A new token. Without `role` it has the role of its user.
public struct TokenRequestDocument: Codable, Hashable, Sendable {
    /// Unique in the cluster.
    public var name: String
    /// An existing user other than `default`.
    public var user: String
    /// A token grants the lower one of its own role and that of its user.
    public var role: String?
    /// In the future. Without it the token never expires.
    public var expires_at: String?

    /// Creates the document. The server validates the values.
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
    /// For `Authorization: Bearer`. It is shown once: null if an earlier request has made the
    /// token.
    @Nullable public var secret: String?
    /// The members that have not confirmed the change within two seconds. They go by what they knew
    /// before, until they hear of it.
    public var pending_node_ids: [String]

    package init(token: TokenDocument, secret: String? = nil, pending_node_ids: [String]) {
        self.token = token
        self.secret = secret
        self.pending_node_ids = pending_node_ids
    }
}

/// A user of both ports. No reply shows a password or its hash.
public struct UserDocument: Codable, Hashable, Sendable {
    /// Unique in the cluster.
    public var name: String
    /// What a user may do with the cluster itself. `none` is for applications, which only work with
    /// keys. `viewer` reads. `operator` also changes nodes, shards, slots and settings. `admin`
    /// also manages users and tokens, reads the audit, makes and restores backups, imports, and
    /// lists or deletes keys.
    public var role: String
    /// Neither passwords nor tokens of a disabled user are accepted.
    public var is_enabled: Bool
    /// If false, the Redis port accepts any password: Redis' `nopass`. For `default`, both ports
    /// then serve clients without credentials.
    public var needs_password: Bool
    /// How many passwords the Redis port accepts.
    public var password_count: Int
    /// The Redis ACL rules for keys, channels and commands, in their normal form.
    public var rules: [String]
    /// 0 for `default` while the log says nothing about it.
    public var revision: UInt64

    package init(
        name: String,
        role: String,
        is_enabled: Bool,
        needs_password: Bool,
        password_count: Int,
        rules: [String],
        revision: UInt64
    ) {
        self.name = name
        self.role = role
        self.is_enabled = is_enabled
        self.needs_password = needs_password
        self.password_count = password_count
        self.rules = rules
        self.revision = revision
    }
}

/// Users, by name.
public struct UserListDocument: Codable, Hashable, Sendable {
    /// By name.
    public var users: [UserDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(users: [UserDocument], next_page_token: String? = nil) {
        self.users = users
        self.next_page_token = next_page_token
    }
}

/// The fields of a user. `PATCH` keeps those that are missing. `PUT` gives them their defaults:
/// enabled, the role `none`, no password, and no rules. The reply of `GET` is a valid body, and
/// changes nothing.
public struct UserRequestDocument: Codable, Hashable, Sendable {
    /// What a user may do with the cluster itself. `none` is for applications, which only work with
    /// keys. `viewer` reads. `operator` also changes nodes, shards, slots and settings. `admin`
    /// also manages users and tokens, reads the audit, makes and restores backups, imports, and
    /// lists or deletes keys.
    public var role: String?
    /// True by default.
    public var is_enabled: Bool?
    /// False removes all passwords, and accepts any.
    public var needs_password: Bool?
    /// Together with `password_hashes` they replace all passwords of the user; at most 16.
    public var passwords: [String]?
    /// SHA-256 of passwords, so that these need not be sent.
    public var password_hashes: [String]?
    /// Redis ACL rules for keys, channels, commands and selectors. They replace all rules of the
    /// user; at most 4,096 bytes.
    public var rules: [String]?
    /// As `GET` returns it. It must be the name in the path.
    public var name: String?
    /// As `GET` returns it. If the request has no passwords or hashes, the user keeps its
    /// passwords, which must be so many.
    public var password_count: Int?
    /// As `GET` returns it. It is ignored; use `If-Match`.
    public var revision: UInt64?

    /// Creates the document. The server validates the values.
    public init(
        role: String? = nil,
        is_enabled: Bool? = nil,
        needs_password: Bool? = nil,
        passwords: [String]? = nil,
        password_hashes: [String]? = nil,
        rules: [String]? = nil,
        name: String? = nil,
        password_count: Int? = nil,
        revision: UInt64? = nil
    ) {
        self.role = role
        self.is_enabled = is_enabled
        self.needs_password = needs_password
        self.passwords = passwords
        self.password_hashes = password_hashes
        self.rules = rules
        self.name = name
        self.password_count = password_count
        self.revision = revision
    }
}

/// The users and tokens of a backup.
public struct UserRestoreRequestDocument: Codable, Hashable, Sendable {
    /// As `GET /v1/raft/snapshot` has returned it.
    public var snapshot: SnapshotDocument
    /// The cluster of the snapshot refused clients without credentials, so this one must too. A
    /// snapshot does not show that if only `--bootstrap-token-file` had closed its cluster. Left
    /// out, it is `false`.
    public var was_closed: Bool?

    /// Creates the document. The server validates the values.
    public init(snapshot: SnapshotDocument, was_closed: Bool? = nil) {
        self.snapshot = snapshot
        self.was_closed = was_closed
    }
}

/// A user that has been made or changed.
public struct UserResultDocument: Codable, Hashable, Sendable {
    /// As it is now.
    public var user: UserDocument
    /// The members that have not confirmed the change within two seconds. They go by what they knew
    /// before, until they hear of it.
    public var pending_node_ids: [String]

    package init(user: UserDocument, pending_node_ids: [String]) {
        self.user = user
        self.pending_node_ids = pending_node_ids
    }
}
