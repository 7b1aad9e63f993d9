package import EmberCluster

/// What one user may do with commands, keys and channels: the rules of Redis 7 without passwords.
///
/// The log keeps it as ``rules``, and a node compiles it to ``Permissions``.
package struct RuleSet: Hashable, Sendable {
    /// Bytes of the rules of one request. Each rule is compared with those before it.
    static let byteLimit = 32 << 10
    /// A request may be checked against each selector.
    private static let selectorLimit = 64

    package private(set) var root = Selector()
    /// Those in parentheses.
    package private(set) var selectors: [Selector] = []

    /// Allows nothing.
    package init() {}

    /// Reads rules of a client, such as `["~app:*", "+@read", "(+set ~tmp:*)"]`. A selector may be
    /// spread over several elements.
    package init(parsing rules: [String]) throws(RuleError) {
        for rule in try Self.joiningSelectors(rules.map { Array($0.utf8) }) { try apply(rule) }
    }

    /// Reads the ``rules`` of the log. A later version may have written them, so unknown commands
    /// are accepted. If a rule cannot be read at all, nothing is allowed.
    package init(stored rules: [String]) {
        do {
            for rule in rules { try apply(Array(rule.utf8), checksNames: false) }
        } catch {
            self = RuleSet()
        }
    }

    /// The normal form, in the words and the order of `ACL LIST`. A selector is one element.
    package var rules: [String] {
        root.rules + selectors.map { "(" + $0.rules.joined(separator: " ") + ")" }
    }

    /// Refuses Valkey's rules for databases where the user could reach more than they allow: in the
    /// keyspace `databases`, and in a cluster that may still be formed as one.
    package static func checkDatabases(of words: [[UInt8]], in state: ClusterState)
        throws(RuleError)
    {
        guard state.settings.keyspace == .databases || state.slots.assignedCount == 0 else {
            return
        }
        for rule in try joiningSelectors(words) {
            let isSelector = rule.first == UInt8(ascii: "(")
            let inner = rule.dropFirst().dropLast().split(separator: UInt8(ascii: " "))
            for part in isSelector ? inner.map(Array.init) : [rule] {
                let word = part.lowercased.text
                if word.hasPrefix("db=") || word == "resetdbs" {
                    throw RuleError(part, .databaseRule)
                }
            }
        }
    }

    /// Applies one rule, or one whole selector.
    mutating func apply(_ rule: Bytes, checksNames: Bool = true) throws(RuleError) {
        do throws(RuleError.Reason) {
            if rule.first == UInt8(ascii: "("), rule.last == UInt8(ascii: ")") {
                try addSelector(rule.dropFirst().dropLast(), checksNames: checksNames)
            } else if rule.lowercased.text == "clearselectors" {
                selectors = []
            } else if !rule.isEmpty {
                try root.apply(rule, checksNames: checksNames)
            }
        } catch {
            throw RuleError(rule, error)
        }
    }

    private mutating func addSelector(
        _ text: ArraySlice<UInt8>, checksNames: Bool
    ) throws(RuleError.Reason) {
        var selector = Selector()
        for rule in text.split(separator: UInt8(ascii: " ")) {
            try selector.apply(Array(rule), checksNames: checksNames)
        }
        // A tool sends the same request to every node, and they all change the same user.
        guard !selectors.contains(selector) else { return }
        guard selectors.count < Self.selectorLimit else { throw .tooLarge }
        selectors.append(selector)
    }

    /// Makes one element of each selector.
    static func joiningSelectors(_ words: [Bytes]) throws(RuleError) -> [Bytes] {
        var rules: [Bytes] = []
        var opening: Bytes?
        var byteCount = 0
        for word in words {
            byteCount += word.count + 1
            guard byteCount <= byteLimit else { throw RuleError(word, .tooLarge) }
            if opening != nil {
                rules[rules.count - 1] += [UInt8(ascii: " ")] + word
            } else {
                rules.append(word)
                if word.first == UInt8(ascii: "(") { opening = word }
            }
            if word.last == UInt8(ascii: ")") { opening = nil }
        }
        if let opening { throw RuleError(opening, .unmatchedParenthesis) }
        return rules
    }
}
