// The rules for commands, keys and channels (Redis documentation, "ACL").

import EmberCluster
import Keyspace

/// Commands, and the keys and channels that they may use. A user has a root selector, and perhaps
/// more in parentheses. A request must fit one of them as a whole.
package struct Selector: Hashable, Sendable {
    struct KeyPattern: Hashable {
        let pattern: Bytes
        var rights: KeyRights
    }

    /// Names stay symbolic, so a rule also covers the commands of later versions.
    struct CommandRule: Hashable {
        let allows: Bool
        /// In lower case: `get`, `@read`, `config|get`, or with a first argument, `select|0`.
        let subject: Bytes
    }

    private(set) var allowsAllKeys = false
    private(set) var keys: [KeyPattern] = []
    private(set) var allowsAllChannels = false
    private(set) var channels: [Bytes] = []
    /// The verdict on a command that no rule covers.
    private(set) var allowsAllCommands = false
    /// The last one that covers a command decides.
    private(set) var commands: [CommandRule] = []

    var readsAllKeys: Bool {
        allowsAllKeys || keys.contains { $0.pattern.text == "*" && $0.rights.contains(.read) }
    }

    // MARK: Reading rules

    /// - Parameter checksNames: Whether a command or category that nobody knows is an error.
    mutating func apply(_ rule: Bytes, checksNames: Bool) throws(RuleError.Reason) {
        guard String(validating: rule, as: UTF8.self) != nil else { throw .notText }
        switch rule.lowercased.text {
        case "allkeys", "~*":
            allowsAllKeys = true
            keys = []
        case "resetkeys":
            allowsAllKeys = false
            keys = []
        case "allchannels", "&*":
            allowsAllChannels = true
            channels = []
        case "resetchannels":
            allowsAllChannels = false
            channels = []
        case "allcommands", "+@all":
            allowsAllCommands = true
            commands = []
        case "nocommands", "-@all":
            allowsAllCommands = false
            commands = []
        // Valkey names the databases of a user. The keyspace `slots` has database 0 only; for the
        // other one see ``RuleSet/checkDatabases(of:in:)``.
        case "alldbs": break
        case "resetdbs": throw .noDatabase
        case let word where word.hasPrefix("db="):
            guard word.dropFirst(3).split(separator: ",").contains("0") else { throw .noDatabase }
        default:
            switch rule.first.map(Unicode.Scalar.init) {
            case "~", "%": try addKeys(rule)
            case "&": try addChannels(Array(rule.dropFirst()))
            case "+", "-": try addCommands(rule.lowercased, checksNames: checksNames)
            default: throw .syntax
            }
        }
    }

    /// `~pattern`, or `%R~pattern` with `R`, `W` or both.
    private mutating func addKeys(_ rule: Bytes) throws(RuleError.Reason) {
        guard !allowsAllKeys else { throw .patternAfterAllKeys }
        let prefix = rule.prefix { $0 != UInt8(ascii: "~") }
        var rights: KeyRights = prefix.isEmpty ? .both : []
        for letter in prefix.dropFirst() {
            switch Unicode.Scalar(letter.lowercased) {
            case "r": rights.insert(.read)
            case "w": rights.insert(.write)
            default: throw .syntax
            }
        }
        let pattern = Array(rule.dropFirst(prefix.count + 1))
        guard !rights.isEmpty, !pattern.hasSpace else { throw .syntax }
        if let known = keys.firstIndex(where: { $0.pattern == pattern }) {
            keys[known].rights.formUnion(rights)
        } else {
            keys.append(KeyPattern(pattern: pattern, rights: rights))
        }
    }

    private mutating func addChannels(_ pattern: Bytes) throws(RuleError.Reason) {
        guard !allowsAllChannels else { throw .patternAfterAllChannels }
        guard !pattern.hasSpace else { throw .syntax }
        if !channels.contains(pattern) { channels.append(pattern) }
    }

    private mutating func addCommands(_ rule: Bytes, checksNames: Bool) throws(RuleError.Reason) {
        let new = CommandRule(allows: rule[0] == UInt8(ascii: "+"), subject: Array(rule[1...]))
        if checksNames { try CommandNames.check(new) }
        // Rules that the new one overrides completely are dropped, so repetition adds nothing.
        let parts = new.subject + [UInt8(ascii: "|")]
        commands.removeAll { $0.subject == new.subject || $0.subject.starts(with: parts) }
        commands.append(new)
    }

    // MARK: Writing rules

    /// As `ACL GETUSER` shows them.
    package var keyRules: [String] {
        guard !allowsAllKeys else { return ["~*"] }
        return keys.map { key in
            // `~*` would be read as `allkeys`, which no other pattern may follow.
            let both = key.pattern == [UInt8(ascii: "*")] ? "%RW~" : "~"
            return (key.rights == .both ? both : key.rights == .read ? "%R~" : "%W~")
                + key.pattern.text
        }
    }

    package var channelRules: [String] {
        allowsAllChannels ? ["&*"] : channels.map { "&" + $0.text }
    }

    package var commandRules: [String] {
        [allowsAllCommands ? "+@all" : "-@all"]
            + commands.map { ($0.allows ? "+" : "-") + $0.subject.text }
    }

    /// As `ACL LIST` shows them.
    var rules: [String] {
        keyRules + (allowsAllChannels ? [] : ["resetchannels"]) + channelRules + commandRules
    }
}

/// What a pattern allows, or a command needs. A command that needs neither, such as `EXISTS`, is
/// content with any pattern that matches.
struct KeyRights: OptionSet, Hashable {
    let rawValue: UInt8

    static var read: Self { Self(rawValue: 1) }
    static var write: Self { Self(rawValue: 2) }
    static var both: Self { Self(rawValue: 3) }
}

extension KeyRights {
    init(neededFor access: KeyAccess) {
        self = access.contains(.access) ? .read : []
        if !access.isDisjoint(with: [.insert, .update, .delete]) { insert(.write) }
    }
}
