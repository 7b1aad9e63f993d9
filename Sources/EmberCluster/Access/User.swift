/// Somebody who may use the cluster, through the Redis port or the HTTP API, and on every node (see
/// "Access" in ClusterService/DESIGN.md).
public struct User: Identifiable, Hashable, Sendable {
    /// The user's unique name. ``problem(ofName:)`` has the rules for it.
    public let name: String
    /// What the user may do with the cluster itself; nil for nothing.
    public var role: AccessRole?
    /// Whether the user can log in. Neither the passwords nor the tokens of a disabled user are
    /// accepted.
    public var isEnabled = false
    /// Whether any password is accepted, as with Redis' `nopass`.
    public var needsNoPassword = false
    /// The hashes of the user's valid passwords; at most ``passwordLimit``.
    public var passwordHashes: [SecretHash] = []
    /// The normalised Redis ACL rules for keys, channels, commands and selectors. The log does not
    /// interpret them.
    public var rules: [String] = []
    /// Index of the entry that last changed the user; 0 for one that is not in the log.
    public var revision: Revision = 0

    /// The name.
    public var id: String { name }

    /// A user who is disabled and may do nothing, like a new user of Redis.
    public init(name: String) { self.name = name }

    /// Compares all fields, and the rules byte by byte.
    public static func == (left: User, right: User) -> Bool {
        left.name.hasSameBytes(as: right.name) && left.role == right.role
            && left.isEnabled == right.isEnabled && left.needsNoPassword == right.needsNoPassword
            && left.passwordHashes == right.passwordHashes && left.hasSameRules(as: right)
            && left.revision == right.revision
    }

    /// Compares the ACL rules byte by byte. Patterns match bytes, so two rules differ even if
    /// Unicode treats them as equivalent.
    package func hasSameRules(as other: User) -> Bool {
        rules.elementsEqual(other.rules) { $0.hasSameBytes(as: $1) }
    }

    /// The user of clients that send no credentials.
    public static let defaultName = "default"
    /// The user of a node's bootstrap token. It is never in the log.
    public static let bootstrapName = "bootstrap"
    /// The name of the built-in user as which an import writes keys to the cluster's nodes. This
    /// user is never stored in the log.
    public static let importName = "ember-import"
    /// The rules that allow everything.
    public static let allRules = ["~*", "&*", "+@all"]

    /// The maximum number of users in a cluster. It is chosen so that all users of a backup fit
    /// into one restore request, even if each has the longest rules.
    public static let countLimit = 1_000
    /// The maximum number of passwords of one user. A rotation needs two.
    public static let passwordLimit = 16
    /// The maximum size in bytes of all rules of one user, counting a space after each rule.
    public static let ruleByteLimit = 4_096
    /// The maximum length in bytes of the name of a user or a token.
    public static let nameByteLimit = 128

    /// An admin with all rules and no password.
    package static func unrestricted(_ name: String, isEnabled: Bool) -> User {
        var user = User(name: name)
        user.role = .admin
        user.isEnabled = isEnabled
        user.rules = allRules
        return user
    }

    /// Whether anybody can log in as this user.
    package var isOpen: Bool { isEnabled && needsNoPassword }

    /// Removes the admin role from a `default` user that has changed, needs no password and has
    /// restricted rules. Call it for a change that names no role. ACL rules do not apply to HTTP,
    /// so anybody could otherwise bypass the restriction there.
    package mutating func dropImpliedRole(changedFrom former: User) {
        guard name == Self.defaultName, isOpen else { return }
        if role == .admin, rules != Self.allRules, self != former { role = nil }
    }

    /// The built-in user of imports and exports. They use no client's credentials, so they continue
    /// when users change. It may send any write, because an import forwards the writes of its
    /// source.
    package static var importer: User {
        var user = User(name: importName)
        user.isEnabled = true
        user.rules = [
            "~*", "+@write", "-migrate", "+exists", "+dbsize", "+info", "+wait",
            "+cluster|getkeysinslot", "+client|setname", "+client|kill", "+pexpiretime", "+multi",
            "+exec", "+select", "+scan", "+dump", "+asking", "+changedkeys",
        ]
        return user
    }

    /// Why no user can have this name, as a clause; nil if one can.
    public static func problem(ofName name: String) -> String? {
        guard isWellFormed(name: name) else {
            return "a name must be 1 to \(nameByteLimit) printable ASCII characters, without spaces"
        }
        // "node" is reserved because the audit uses that name for the node itself.
        return [bootstrapName, importName, "node"].contains(name)
            ? "the name '\(name)' is reserved" : nil
    }

    /// Whether the name has a valid length and only printable ASCII without spaces. Names are
    /// limited to ASCII because other text may sort differently in another version of Unicode.
    package static func isWellFormed(name: String) -> Bool {
        (1...nameByteLimit).contains(name.utf8.count)
            && name.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F }
    }

    /// The validation error if the user cannot be stored; nil if the user is valid.
    package var refusal: ClusterError? {
        if let problem = Self.problem(ofName: name) {
            return .invalidArgument(pointer: "name", message: problem)
        }
        if passwordHashes.count > Self.passwordLimit {
            let message =
                "a user can have at most \(Self.passwordLimit) passwords; remove some first"
            return .invalidArgument(pointer: "/passwords", message: message)
        }
        if rules.reduce(0, { $0 + $1.utf8.count + 1 }) > Self.ruleByteLimit {
            let message = "the ACL rules of a user must not exceed \(Self.ruleByteLimit) bytes"
            return .invalidArgument(pointer: "/rules", message: message)
        }
        return nil
    }
}

/// A bearer token of a user. Only the hash of its secret is kept.
public struct Token: Identifiable, Hashable, Sendable {
    /// The token's name. It is unique in the cluster, and has the same form as a user's name.
    public let name: String
    /// The name of its user. The token is deleted with that user.
    public let user: String
    /// The token's role. The token grants the lower of this role and its user's role.
    public let role: AccessRole
    /// The hash of the whole token text that a client sends.
    public let hash: SecretHash
    /// When the token was created, in milliseconds since 1970.
    public let createdAt: Int64
    /// The name of the user who asked for it.
    public let createdBy: String
    /// When the token expires, in milliseconds since 1970 on the clock of the node that checks it;
    /// nil if it never expires.
    public let expiresAt: Int64?
    /// Index of the entry that added it.
    public var revision: Revision = 0

    /// The name.
    public var id: String { name }

    /// The maximum number of tokens in a cluster, including expired ones.
    public static let countLimit = 4_096

    /// Creates a token for ``AccessChange/createToken(_:)``.
    public init(
        name: String, user: String, role: AccessRole, hash: SecretHash, createdAt: Int64,
        createdBy: String, expiresAt: Int64?
    ) {
        self.name = name
        self.user = user
        self.role = role
        self.hash = hash
        self.createdAt = createdAt
        self.createdBy = createdBy
        self.expiresAt = expiresAt
    }

    /// Whether the token has expired at `time`, in milliseconds since 1970.
    public func isExpired(at time: Int64) -> Bool { expiresAt.map { $0 <= time } ?? false }
}
