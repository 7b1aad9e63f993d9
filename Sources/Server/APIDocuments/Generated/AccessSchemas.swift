// Generated from openapi/openapi.json by openapi/generate-documents. Do not edit.

/// The authenticated identity of the client.
public struct IdentityDocument: Codable, Hashable, Sendable {
    /// The type of this document. Always `identity`.
    public private(set) var object: String? = "identity"
    /// The name of the user.
    public var user: String
    /// The user's permissions for managing the cluster. `none` is for applications that only work
    /// with keys. `viewer` can read the cluster's state. `operator` can also change nodes, shards,
    /// slots and settings. `admin` can also manage users and tokens, read the audit log, back up,
    /// restore, import, and list or delete keys.
    public var role: String
    /// How the client authenticated. `none` means that it is the passwordless user `default`.
    public var credential: String
    /// The token's name. Null unless `credential` is `token`.
    @Nullable public var token_name: String?
    /// When the token expires. Null unless the client used a token with an expiry time.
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

/// One password of a user. Replies never include the password or its hash.
public struct PasswordDocument: Codable, Hashable, Sendable {
    /// The type of this document. Always `password`.
    public private(set) var object: String? = "password"
    /// Names the password, and does not help to guess it. The ID changes when you rotate the
    /// cluster secret.
    public var id: String
    /// The name of its user.
    public var user: String
    /// Only in the list: the open Redis connections that logged in with this password, on all nodes
    /// that responded.
    public var connection_count: Int?
    /// Only in the reply to a change: the nodes that did not confirm it within two seconds. They
    /// keep using the previous state until the change reaches them.
    public var pending_node_ids: [String]?

    package init(
        id: String,
        user: String,
        connection_count: Int? = nil,
        pending_node_ids: [String]? = nil
    ) {
        self.id = id
        self.user = user
        self.connection_count = connection_count
        self.pending_node_ids = pending_node_ids
    }
}

/// A page of a user's passwords.
public struct PasswordListDocument: Codable, Hashable, Sendable {
    /// The items on this page, oldest first.
    public var passwords: [PasswordDocument]
    /// The nodes that did not respond, or run an older version. Their connections are not counted.
    public var unreported_node_ids: [String]
    /// Pass this as `page_token` to get the next page. Null on the last page.
    @Nullable public var next_page_token: String?

    package init(
        passwords: [PasswordDocument],
        unreported_node_ids: [String],
        next_page_token: String? = nil
    ) {
        self.passwords = passwords
        self.unreported_node_ids = unreported_node_ids
        self.next_page_token = next_page_token
    }
}

/// The password to add. Set exactly one of the fields.
public struct PasswordRequestDocument: Codable, Hashable, Sendable {
    /// The plaintext password.
    public var password: String?
    /// The SHA-256 hash of the password, so that you do not have to send the plaintext.
    public var password_hash: String?

    /// Creates the document. The server validates the values.
    public init(password: String? = nil, password_hash: String? = nil) {
        self.password = password
        self.password_hash = password_hash
    }
}

/// A bearer token. The cluster stores only a hash of the secret, and never returns the hash.
public struct TokenDocument: Codable, Hashable, Sendable {
    /// The type of this document. Always `token`.
    public private(set) var object: String? = "token"
    /// The name, which is unique in the cluster.
    public var name: String
    /// The name of the user.
    public var user: String
    /// The token's role. If the token's user has a lower role, the user's role applies.
    public var role: String
    /// The user who created the token.
    public var created_by: String
    /// When the token was created.
    public var created_at: String
    /// When the token expires, or null if it never does.
    @Nullable public var expires_at: String?
    /// Whether the token has expired. Expired tokens are listed until you delete them.
    public var is_expired: Bool
    /// The revision at which the token was created.
    public var revision: UInt64
    /// The value to send in `Authorization: Bearer`. It appears only once, in the reply that
    /// creates the token. A retry with the same `Idempotency-Key` does not show it again.
    public var secret: String?
    /// Only in the reply to a change: the nodes that did not confirm it within two seconds. They
    /// keep using the previous state until the change reaches them.
    public var pending_node_ids: [String]?

    package init(
        name: String,
        user: String,
        role: String,
        created_by: String,
        created_at: String,
        expires_at: String? = nil,
        is_expired: Bool,
        revision: UInt64,
        secret: String? = nil,
        pending_node_ids: [String]? = nil
    ) {
        self.name = name
        self.user = user
        self.role = role
        self.created_by = created_by
        self.created_at = created_at
        self.expires_at = expires_at
        self.is_expired = is_expired
        self.revision = revision
        self.secret = secret
        self.pending_node_ids = pending_node_ids
    }
}

/// A page of tokens.
public struct TokenListDocument: Codable, Hashable, Sendable {
    /// The items on this page, sorted by name.
    public var tokens: [TokenDocument]
    /// Pass this as `page_token` to get the next page. Null on the last page.
    @Nullable public var next_page_token: String?

    package init(tokens: [TokenDocument], next_page_token: String? = nil) {
        self.tokens = tokens
        self.next_page_token = next_page_token
    }
}

/// A request to create a token. `role` defaults to the user's role.
public struct TokenRequestDocument: Codable, Hashable, Sendable {
    /// The name, which is unique in the cluster.
    public var name: String
    /// An existing user other than `default`.
    public var user: String
    /// The token's role. If the token's user has a lower role, the user's role applies.
    public var role: String?
    /// When the token expires, which must be in the future. By default, it never expires.
    public var expires_at: String?

    /// Creates the document. The server validates the values.
    public init(name: String, user: String, role: String? = nil, expires_at: String? = nil) {
        self.name = name
        self.user = user
        self.role = role
        self.expires_at = expires_at
    }
}

/// A user account for both the Redis port and the HTTP API. Replies never include passwords or
/// their hashes.
public struct UserDocument: Codable, Hashable, Sendable {
    /// The type of this document. Always `user`.
    public private(set) var object: String? = "user"
    /// The name, which is unique in the cluster.
    public var name: String
    /// The user's permissions for managing the cluster. `none` is for applications that only work
    /// with keys. `viewer` can read the cluster's state. `operator` can also change nodes, shards,
    /// slots and settings. `admin` can also manage users and tokens, read the audit log, back up,
    /// restore, import, and list or delete keys.
    public var role: String
    /// Whether the user can log in. A disabled user's passwords and tokens are rejected.
    public var is_enabled: Bool
    /// If false, the Redis port accepts any password, like `nopass` in Redis. For the user
    /// `default`, false means that the Redis port and the HTTP API accept clients without
    /// credentials.
    public var needs_password: Bool
    /// The number of passwords that the user has for the Redis port.
    public var password_count: Int
    /// The normalized Redis ACL rules for keys, channels and commands.
    public var rules: [String]
    /// The revision of the last change to the user. It is 0 for a `default` user that was never
    /// changed.
    public var revision: UInt64
    /// Only in the reply to a change: the nodes that did not confirm it within two seconds. They
    /// keep using the previous state until the change reaches them.
    public var pending_node_ids: [String]?

    package init(
        name: String,
        role: String,
        is_enabled: Bool,
        needs_password: Bool,
        password_count: Int,
        rules: [String],
        revision: UInt64,
        pending_node_ids: [String]? = nil
    ) {
        self.name = name
        self.role = role
        self.is_enabled = is_enabled
        self.needs_password = needs_password
        self.password_count = password_count
        self.rules = rules
        self.revision = revision
        self.pending_node_ids = pending_node_ids
    }
}

/// A page of users.
public struct UserListDocument: Codable, Hashable, Sendable {
    /// The items on this page, sorted by name.
    public var users: [UserDocument]
    /// Pass this as `page_token` to get the next page. Null on the last page.
    @Nullable public var next_page_token: String?

    package init(users: [UserDocument], next_page_token: String? = nil) {
        self.users = users
        self.next_page_token = next_page_token
    }
}

/// The user's fields. `PATCH` keeps omitted fields. `PUT` resets them to the defaults: enabled, the
/// role `none`, no password and no rules. Sending back the reply of `GET` changes nothing.
public struct UserRequestDocument: Codable, Hashable, Sendable {
    /// The user's permissions for managing the cluster. `none` is for applications that only work
    /// with keys. `viewer` can read the cluster's state. `operator` can also change nodes, shards,
    /// slots and settings. `admin` can also manage users and tokens, read the audit log, back up,
    /// restore, import, and list or delete keys.
    public var role: String?
    /// Whether the user can log in. Defaults to true.
    public var is_enabled: Bool?
    /// Set this to false to remove all passwords and accept any password, like `nopass` in Redis.
    public var needs_password: Bool?
    /// Plaintext passwords. Together with `password_hashes`, they replace all the user's passwords.
    /// The limit is 16.
    public var passwords: [String]?
    /// SHA-256 hashes of passwords, so that you do not have to send the plaintext.
    public var password_hashes: [String]?
    /// Redis ACL rules for keys, channels, commands and selectors. They replace all rules of the
    /// user; at most 4,096 bytes.
    public var rules: [String]?
    /// If present, this must match the name in the path.
    public var name: String?
    /// Send the value from `GET`, without `passwords` or `password_hashes`, to keep the user's
    /// passwords. It must match their current number.
    public var password_count: Int?
    /// Ignored. It is accepted so that you can send back the reply of a `GET`. For a conditional
    /// update, use `If-Match`.
    public var revision: UInt64?
    /// Ignored. It is accepted so that you can send back the reply of a `GET`.
    public var object: String?
    /// Ignored. It is accepted so that you can send back the reply of a `PUT`.
    public var pending_node_ids: [String]?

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
        revision: UInt64? = nil,
        object: String? = nil,
        pending_node_ids: [String]? = nil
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
        self.object = object
        self.pending_node_ids = pending_node_ids
    }
}

/// A request to restore users and tokens from a snapshot.
public struct UserRestoreRequestDocument: Codable, Hashable, Sendable {
    /// The unmodified reply of `GET /v1/raft/snapshot`.
    public var snapshot: SnapshotDocument
    /// Set this if the snapshot's cluster required credentials, so that this cluster must require
    /// them too. The snapshot does not record that requirement if it came only from
    /// `--bootstrap-token-file`. Defaults to false.
    public var was_closed: Bool?
    /// Restores users and tokens exactly as they were, including any that were revoked since.
    /// Defaults to false.
    public var revive_credentials: Bool?

    /// Creates the document. The server validates the values.
    public init(
        snapshot: SnapshotDocument,
        was_closed: Bool? = nil,
        revive_credentials: Bool? = nil
    ) {
        self.snapshot = snapshot
        self.was_closed = was_closed
        self.revive_credentials = revive_credentials
    }
}
