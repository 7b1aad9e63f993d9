/// Somebody who may use the cluster, on both ports and on every node (see "Access" in
/// ClusterService/DESIGN.md).
public struct User: Identifiable, Hashable, Sendable {
    /// See ``problem(ofName:)``.
    public let name: String
    /// What the user may do with the cluster itself; nil for nothing.
    public var role: AccessRole?
    /// Neither the passwords nor the tokens of a disabled user are accepted.
    public var isEnabled = false
    /// Any password is accepted: Redis' `nopass`.
    public var needsNoPassword = false
    /// Each of them is accepted; at most ``passwordLimit``.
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

    /// Patterns match bytes, so rules differ also where Unicode calls them equivalent.
    package func hasSameRules(as other: User) -> Bool {
        rules.elementsEqual(other.rules) { $0.hasSameBytes(as: $1) }
    }

    /// The user of clients that send no credentials.
    public static let defaultName = "default"
    /// The user of a node's bootstrap token. It is never in the log.
    public static let bootstrapName = "bootstrap"
    /// The user as which an import writes to members. It is never in the log.
    public static let importName = "ember-import"
    /// The rules that allow everything.
    public static let allRules = ["~*", "&*", "+@all"]

    /// Users in a cluster. With the largest rules they still fit into one restore request.
    public static let countLimit = 1_000
    /// Passwords of one user. A rotation needs two.
    public static let passwordLimit = 16
    /// Bytes of all rules of one user, with a space after each.
    public static let ruleByteLimit = 4_096
    /// Bytes in the name of a user or a token.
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

    /// For a change that names no role. Rules do not hold on HTTP, so a `default` that is open
    /// with restricted rules stops being an admin.
    package mutating func dropImpliedRole(changedFrom former: User) {
        guard name == Self.defaultName, isOpen else { return }
        if role == .admin, rules != Self.allRules, self != former { role = nil }
    }

    /// Imports and exports need no credentials of a client, so they go on when users change. An
    /// import may send any write, since it forwards those of its source.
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
        // The audit calls the node itself "node".
        return [bootstrapName, importName, "node"].contains(name)
            ? "the name '\(name)' is reserved" : nil
    }

    /// Only ASCII sorts in the same way in every version of Unicode.
    package static func isWellFormed(name: String) -> Bool {
        (1...nameByteLimit).contains(name.utf8.count)
            && name.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F }
    }

    /// Why the log does not take this user; nil if it does.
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
    /// Unique in the cluster; it has the form of a user's name.
    public let name: String
    /// The name of its user. The token is deleted with that user.
    public let user: String
    /// It grants the lower one of this role and its user's.
    public let role: AccessRole
    /// Of the whole text that a client sends.
    public let hash: SecretHash
    /// Milliseconds since 1970.
    public let createdAt: Int64
    /// The name of the user who asked for it.
    public let createdBy: String
    /// Milliseconds since 1970, by the clock of the node that checks it; nil for never.
    public let expiresAt: Int64?
    /// Index of the entry that added it.
    public var revision: Revision = 0

    /// The name.
    public var id: String { name }

    /// Tokens in a cluster, expired ones included.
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

    /// - Parameter time: Milliseconds since 1970.
    public func isExpired(at time: Int64) -> Bool { expiresAt.map { $0 <= time } ?? false }
}
