package import EmberCluster

// The byte layouts of users and tokens, and of the Raft entries that change them:
//
// SecretHash  4 u64
// User        name, optional role u8, is enabled, needs no password, list of hashes, list of
//             rules, varint revision
// Token       name, user, role u8, hash, created at, created by, optional expires at, varint
//             revision
//
// The records of entries. Lists of users and tokens are lists of records.
//   51 set users     list of users
//   52 delete users  list of names
//   53 create token  token
//   54 delete token  name, varint revision
//   55 restore       list of users, list of tokens

extension SecretHash: WireCodable {
    package func encode(into writer: inout WireWriter) {
        for position in words.indices { writer.uint64(words[position]) }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        var words = Words()
        for position in words.indices { words[position] = try reader.uint64("hash") }
        self.init(words: words)
    }
}

extension User: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.text(name)
        writer.bool(role != nil)
        if let role { writer.uint8(role.rawValue) }
        writer.bool(isEnabled)
        writer.bool(needsNoPassword)
        writer.list(passwordHashes)
        writer.list(rules) { $0.text($1) }
        writer.varint(revision)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(name: try reader.accessName())
        if try reader.bool("role") { role = try reader.choice("role") as AccessRole }
        isEnabled = try reader.bool("is enabled")
        needsNoPassword = try reader.bool("needs no password")
        passwordHashes = try reader.list("passwords", limit: Self.passwordLimit)
        for _ in 0..<(try reader.count("rules", limit: Self.ruleByteLimit)) {
            rules.append(try reader.text("rule", limit: Self.ruleByteLimit))
        }
        revision = try reader.counter("revision")
    }
}

extension Token: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.text(name)
        writer.text(user)
        writer.uint8(role.rawValue)
        writer.value(hash)
        writer.signedVarint(createdAt)
        writer.text(createdBy)
        writer.optionalTime(expiresAt)
        writer.varint(revision)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            name: try reader.accessName(), user: try reader.accessName(),
            role: try reader.choice("role"), hash: try reader.value(),
            createdAt: try reader.signedVarint("created at"), createdBy: try reader.accessName(),
            expiresAt: try reader.optionalTime("expires at"))
        revision = try reader.counter("revision")
    }
}

extension AccessChange {
    /// Writes the kind of the entry, and its record.
    func encode(into writer: inout WireWriter) {
        switch self {
        case .setUsers(let users): writer.record(kind: 51) { $0.records(users) }
        case .deleteUsers(let names): writer.record(kind: 52) { $0.list(names) { $0.text($1) } }
        case .createToken(let token): writer.record(kind: 53) { $0.value(token) }
        case .deleteToken(let name, let revision):
            writer.record(kind: 54) { writer in
                writer.text(name)
                writer.varint(revision)
            }
        case .restore(let users, let tokens):
            writer.record(kind: 55) { writer in
                writer.records(users)
                writer.records(tokens)
            }
        }
    }

    init(kind: UInt8, from reader: inout WireReader) throws(WireError) {
        switch kind {
        case 51: self = .setUsers(try reader.records("users", limit: User.countLimit))
        case 52:
            var names: [String] = []
            for _ in 0..<(try reader.count("users", limit: User.countLimit)) {
                names.append(try reader.accessName())
            }
            self = .deleteUsers(names)
        case 53: self = .createToken(try reader.value())
        case 54:
            self = .deleteToken(try reader.accessName(), revision: try reader.counter("revision"))
        case 55:
            self = .restore(
                try reader.records("users", limit: User.countLimit),
                try reader.records("tokens", limit: Token.countLimit))
        default: throw reader.error("command kind", .unknownKind(UInt64(kind)))
        }
    }
}

extension WireReader {
    /// Reads the name of a user or a token.
    fileprivate mutating func accessName() throws(WireError) -> String {
        let start = offset
        let name = try text("name", limit: User.nameByteLimit)
        guard User.isWellFormed(name: name) else {
            throw error("name", .malformed("not printable ASCII"), at: start)
        }
        return name
    }
}

extension AccessState: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.varint(revision)
        writer.records(users)
        writer.records(tokens)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init()
        revision = try reader.counter("access revision")
        guard revision > 0 else {
            throw reader.error("access revision", .malformed("0 is never written"))
        }
        users = OrderedTable(try reader.table("users", limit: User.countLimit))
        tokens = OrderedTable(try reader.table("tokens", limit: Token.countLimit))
    }

    /// A hash of the users and tokens, for comparing those of two clusters; 0 if there are none.
    package var credentialDigest: UInt64 {
        guard hasCredentials else { return 0 }
        var writer = WireWriter()
        for var user in users {
            user.revision = 0
            writer.value(user)
        }
        for token in tokens { writer.value(token.hash) }
        return ClusterState.hash(writer.bytes) | 1
    }
}
