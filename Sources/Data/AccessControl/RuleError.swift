import EmberCluster

/// Why a list of rules is refused. Its text never shows a password or a hash.
package struct RuleError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The texts are those of Redis 7.0, where it has the case.
    package enum Reason: String, Error, Sendable {
        case syntax = "Syntax error"
        case unknownName = "Unknown command or category name in ACL"
        case firstArgumentOfSubcommand = "Allowing first-arg of a subcommand is not supported"
        case patternAfterAllKeys = """
            Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not \
            have any effect. Try 'resetkeys' to start with an empty list of patterns
            """
        case patternAfterAllChannels = """
            Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does \
            not have any effect. Try 'resetchannels' to start with an empty list of channels
            """
        case badHash = """
            The password hash must be exactly 64 characters and contain only lowercase hexadecimal \
            characters
            """
        case noSuchPassword = "The password you are trying to remove from the user does not exist"
        case unmatchedParenthesis = "Unmatched parenthesis in acl selector"
        case notText = "A rule must be UTF-8; match other bytes with '?' or '*'"
        case noDatabase =
            "Cluster mode has only database 0; to revoke access to keys, use 'resetkeys'"
        case databaseRule = """
            ACL rules for databases are supported only in a sharded cluster that has been \
            bootstrapped; restrict the user with key patterns instead
            """
        case unknownRole = "Unknown role; valid roles are viewer, operator, admin and none"
        case tooLarge =
            "The user's ACL rules exceed the size limit; use fewer rules with wider patterns"
    }

    /// The refused rule, shortened.
    package let rule: String
    package let reason: Reason

    init(_ rule: Bytes, _ reason: Reason) {
        // All behind the mark of a password may be a part of it, also in a selector.
        let start = rule.indices.first { index in
            "><#!".utf8.contains(rule[index])
                && (index == 0 || "( ".utf8.contains(rule[index - 1]))
        }
        let shown = start.map { Array(rule[...$0]) + "...".utf8 } ?? rule
        self.rule = String(decoding: shown.prefix(128), as: UTF8.self)
        self.reason = reason
    }

    /// The error of `ACL SETUSER`, without its `ERR`.
    package var description: String {
        reason == .unmatchedParenthesis
            ? "\(reason.rawValue) starting at '\(rule)'."
            : "Error in ACL SETUSER modifier '\(rule)': \(reason.rawValue)"
    }
}

/// Rules are compared byte by byte. Two strings can be equal although their bytes differ.
typealias Bytes = [UInt8]

extension [UInt8] {
    var text: String { String(decoding: self, as: UTF8.self) }

    /// Only ASCII letters change, as in Redis.
    var lowercased: Bytes { map(\.lowercased) }

    /// Whether it could not stand as one word in an ACL file.
    var hasSpace: Bool { contains { $0 == 0 || $0 == 0x20 || (0x09...0x0D).contains($0) } }
}
