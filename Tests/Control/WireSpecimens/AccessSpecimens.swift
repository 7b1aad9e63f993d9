import EmberCluster

// Users and tokens, in entries and in snapshots.

extension Draw {
    mutating func role() -> AccessRole { AccessRole.allCases.randomElement(using: &generator)! }

    mutating func accessChanges() -> [ClusterCommand] {
        let changes: [AccessChange] = [
            .setUsers(list(0...2) { $0.user() }), .deleteUsers(list(0...2) { $0.accessName() }),
            .createToken(token()), .deleteToken(accessName(), revision: counter()),
            .restore([user()], [token()]),
        ]
        return changes.map { .changeAccess($0) }
    }

    mutating func addAccess(to state: inout ClusterState) {
        state.access.revision = max(1, counter())
        state.access.users = OrderedTable(list(0...2) { $0.user() })
        state.access.tokens = OrderedTable(list(0...1) { $0.token() })
    }

    private mutating func accessName() -> String {
        ["default", "a", "app:1@eu", "~"].randomElement(using: &generator)!
    }

    mutating func secretHash() -> SecretHash {
        var words = SecretHash.Words()
        for index in words.indices { words[index] = .random(in: .min ... .max, using: &generator) }
        return SecretHash(words: words)
    }

    mutating func user() -> User {
        var user = User(name: accessName())
        user.role = optional { $0.role() }
        user.isEnabled = bool()
        user.needsNoPassword = bool()
        user.passwordHashes = list(0...2) { $0.secretHash() }
        user.rules = bool() ? [] : User.allRules
        user.revision = counter()
        return user
    }

    private mutating func token() -> Token {
        var token = Token(
            name: accessName(), user: accessName(), role: role(), hash: secretHash(),
            createdAt: time(), createdBy: accessName(), expiresAt: optional { $0.time() })
        token.revision = counter()
        return token
    }
}
