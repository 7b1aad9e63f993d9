// The rules of `ACL SETUSER` that concern the user itself: state, passwords and role.

package import EmberCluster

extension User {
    /// Applies the arguments of `ACL SETUSER`, all or none.
    ///
    /// Tools send the same request to every node, and all nodes change the same user. So a request
    /// that has just succeeded succeeds again, and changes nothing more.
    ///
    /// - Parameters:
    ///   - formerPasswords: These may be removed again. To remove any other password that the user
    ///     does not have is an error, because it is probably mistyped.
    ///   - sha256: Hashes a password.
    package mutating func apply(
        _ words: [[UInt8]], formerPasswords: [SecretHash], sha256: ([UInt8]) -> SecretHash
    ) throws(RuleError) {
        var user = self
        var ruleSet = RuleSet(stored: rules)
        let words = try RuleSet.joiningSelectors(words)
        let lastIndex = { (names: [String]) in
            words.lastIndex { names.contains($0.lowercased.text) } ?? -1
        }
        let allKeys = lastIndex(["~*", "allkeys"])
        let allChannels = lastIndex(["&*", "allchannels"])
        for (index, word) in words.enumerated() {
            if word.lowercased.text == "reset" {
                // Tools for Redis know no roles, so `reset` must not take one away.
                user.isEnabled = false
                user.needsNoPassword = false
                user.passwordHashes = []
                ruleSet = RuleSet()
                continue
            }
            do throws(RuleError.Reason) {
                if try user.applyOwn(word, formerPasswords, sha256) { continue }
            } catch {
                throw RuleError(word, error)
            }
            do throws(RuleError) { try ruleSet.apply(word) } catch {
                // `~a ~*` meets its own `~*` when it is repeated.
                let isRepeated =
                    error.reason == .patternAfterAllKeys && index < allKeys
                    || error.reason == .patternAfterAllChannels && index < allChannels
                guard isRepeated else { throw error }
            }
        }
        user.rules = ruleSet.rules
        if !words.contains(where: { $0.lowercased.text.hasPrefix("role=") }) {
            user.dropImpliedRole(changedFrom: self)
        }
        self = user
    }

    /// - Returns: False for a rule of another kind.
    private mutating func applyOwn(
        _ rule: Bytes, _ formerPasswords: [SecretHash], _ sha256: (Bytes) -> SecretHash
    ) throws(RuleError.Reason) -> Bool {
        let argument = Array(rule.dropFirst())
        switch (rule.first.map(Unicode.Scalar.init), rule.lowercased.text) {
        case (">", _): add(sha256(argument))
        case ("#", _): add(try Self.hash(argument))
        case ("<", _): try remove(sha256(argument), formerPasswords)
        case ("!", _): try remove(try Self.hash(argument), formerPasswords)
        case (_, "on"): isEnabled = true
        case (_, "off"): isEnabled = false
        case (_, "nopass"):
            needsNoPassword = true
            passwordHashes = []
        case (_, "resetpass"):
            needsNoPassword = false
            passwordHashes = []
        // `RESTORE` checks every payload.
        case (_, "sanitize-payload"), (_, "skip-sanitize-payload"): break
        case (_, let word) where word.hasPrefix("role="):
            let roles: [AccessRole?] = AccessRole.allCases + [nil]
            guard let named = roles.first(where: { Self.rule(for: $0) == word }) else {
                throw .unknownRole
            }
            role = named
        default: return false
        }
        return true
    }

    private mutating func add(_ hash: SecretHash) {
        needsNoPassword = false
        if !passwordHashes.contains(hash) { passwordHashes.append(hash) }
    }

    private mutating func remove(
        _ hash: SecretHash, _ formerPasswords: [SecretHash]
    ) throws(RuleError.Reason) {
        guard (passwordHashes + formerPasswords).contains(hash) else { throw .noSuchPassword }
        passwordHashes.removeAll { $0 == hash }
    }

    private static func hash(_ digits: Bytes) throws(RuleError.Reason) -> SecretHash {
        guard digits == digits.lowercased, let hash = SecretHash(hex: digits.text) else {
            throw .badHash
        }
        return hash
    }

    private static func rule(for role: AccessRole?) -> String { "role=\(role?.name ?? "none")" }

    /// As `ACL GETUSER` shows them. The role is among them only if it is not the initial one, so
    /// users that come from Redis read as they do there. A `default` with restricted rules always
    /// shows its role, because it looks harmless.
    package var flags: [String] {
        let initialRole: AccessRole? = name == Self.defaultName ? .admin : nil
        let isRestrictedDefault = name == Self.defaultName && rules != Self.allRules
        let showsRole = role != initialRole || isRestrictedDefault
        return [isEnabled ? "on" : "off"] + (needsNoPassword ? ["nopass"] : [])
            + (showsRole ? [Self.rule(for: role)] : [])
    }

    /// The line of `ACL LIST`.
    package var listing: String {
        let hashes = passwordHashes.map { "#" + $0.hex }
        return (["user", name] + flags + hashes + RuleSet(stored: rules).rules)
            .joined(separator: " ")
    }
}
