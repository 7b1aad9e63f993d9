import EmberCluster
package import Keyspace
package import RESPCodec

/// Why a request is refused.
package enum Denial: Hashable, Sendable {
    case command
    /// With the position of the argument.
    case key(Int)
    case channel(Int)

    /// Among several selectors, Redis reports the one that got furthest.
    fileprivate var progress: (Int, Int) {
        switch self {
        case .command: (0, 0)
        case .key(let position): (1, position)
        case .channel(let position): (2, position)
        }
    }
}

/// A ``RuleSet`` that is compiled for one command table. A verdict allocates nothing.
///
/// All arrays are flat, so that the threads which share this object count no references.
package final class Permissions: Sendable {
    private enum Grant {
        case denied
        case allowed
        /// Only with certain first arguments.
        case firstArguments
    }

    private struct Row {
        /// In `keySpecs`.
        let keys: Range<Int>
        let channels: ChannelSpec
    }

    private struct Pattern {
        enum Kind { case literal, prefix, glob }

        /// In `bytes`.
        let range: Range<Int>
        let kind: Kind
        let rights: KeyRights
    }

    /// One selector. The ranges are in `patterns`; nil allows all.
    private struct Scope {
        let keys: Range<Int>?
        let channels: Range<Int>?
        let readsAllKeys: Bool
    }

    private struct FirstArgument {
        /// In `grants`.
        let grant: Int
        let word: Bytes
    }

    /// Whether every request is allowed, so that none needs a verdict.
    package let isUnrestricted: Bool
    /// Whether some selector has read access to every key.
    package let readsAllKeys: Bool
    /// By the index of the command.
    private let rows: [Row]
    private let keySpecs: [KeySpec]
    private let scopes: [Scope]
    /// For each selector, one for each row.
    private let grants: [Grant]
    private let firstArguments: [FirstArgument]
    private let patterns: [Pattern]
    private let bytes: Bytes

    // MARK: Compiling

    package init(_ rules: RuleSet, for table: CommandTable) {
        var keySpecs: [KeySpec] = []
        rows = table.all.map { spec in
            let start = keySpecs.count
            if spec.namesKeys { keySpecs += spec.keys }
            return Row(keys: start..<keySpecs.count, channels: spec.channels)
        }
        let selectors = [rules.root] + rules.selectors
        var patterns: [Pattern] = []
        var bytes = Bytes()
        func add(_ list: [Selector.KeyPattern]) -> Range<Int> {
            for key in list {
                let start = bytes.count
                bytes += key.pattern
                patterns.append(
                    Pattern(
                        range: start..<bytes.count, kind: Self.kind(of: key.pattern),
                        rights: key.rights))
            }
            return patterns.count - list.count..<patterns.count
        }
        scopes = selectors.map { selector in
            let channels = selector.channels.map { Selector.KeyPattern(pattern: $0, rights: []) }
            return Scope(
                keys: selector.allowsAllKeys ? nil : add(selector.keys),
                channels: selector.allowsAllChannels ? nil : add(channels),
                readsAllKeys: selector.readsAllKeys)
        }
        (grants, firstArguments) = Self.grants(of: selectors, in: table)
        self.keySpecs = keySpecs
        self.patterns = patterns
        self.bytes = bytes
        readsAllKeys = selectors.contains(where: \.readsAllKeys)
        isUnrestricted = selectors.contains {
            $0.allowsAllKeys && $0.allowsAllChannels && $0.allowsAllCommands
                && $0.commands.allSatisfy(\.allows)
        }
    }

    private static func kind(of pattern: Bytes) -> Pattern.Kind {
        guard let special = pattern.firstIndex(where: "*?[\\".utf8.contains) else {
            return .literal
        }
        return pattern[special...] == [UInt8(ascii: "*")] ? .prefix : .glob
    }

    private static func grants(
        of selectors: [Selector], in table: CommandTable
    ) -> ([Grant], [FirstArgument]) {
        var grants: [Grant] = []
        var firstArguments: [FirstArgument] = []
        for selector in selectors {
            let start = grants.count
            grants += table.all.map { _ in selector.allowsAllCommands ? .allowed : .denied }
            for rule in selector.commands {
                let (indices, word) = commands(named: rule.subject, in: table)
                for grant in indices.map({ start + $0 }) {
                    if let word {
                        guard rule.allows, grants[grant] != .allowed else { continue }
                        grants[grant] = .firstArguments
                        firstArguments.append(FirstArgument(grant: grant, word: word))
                    } else {
                        grants[grant] = rule.allows ? .allowed : .denied
                        firstArguments.removeAll { $0.grant == grant }
                    }
                }
            }
            for spec in table.all where spec.flags.contains(.noAuth) {
                grants[start + spec.id.index] = .allowed
            }
        }
        return (grants, firstArguments)
    }

    /// The indices of the commands that a rule covers, and the first argument that it names.
    private static func commands(
        named subject: Bytes, in table: CommandTable
    ) -> (indices: [Int], firstArgument: Bytes?) {
        func indices(_ isCovered: (CommandSpec) -> Bool) -> [Int] {
            table.all.filter(isCovered).map(\.id.index)
        }
        if subject.first == UInt8(ascii: "@") {
            let name = Array(subject[1...]).text
            if let category = CommandCategories(name: name) {
                return (indices { $0.categories.contains(category) }, nil)
            }
            return (indices { CommandNames.category(name, contains: $0) }, nil)
        }
        let name = Array(subject.prefix { $0 != UInt8(ascii: "|") })
        let family = name.withUnsafeBytes { name in
            indices { equalsIgnoringCase(name, $0.container ?? $0.name) }
        }
        guard name.count < subject.count else { return (family, nil) }
        let rest = Array(subject[(name.count + 1)...])
        guard family.count > 1 else { return (family, rest) }
        return (family.filter { table.all[$0].fullName == subject.text }, nil)
    }

    // MARK: Verdicts

    /// Nil if the request is allowed. The table has checked the number of its arguments.
    package func denial(of id: CommandID, _ frame: CommandFrame) -> Denial? {
        let index = id.index
        var furthest = Denial.command
        for number in scopes.indices {
            let grant = number &* rows.count &+ index
            guard grants[grant] == .allowed || allowsFirstArgument(of: frame, grant) else {
                continue
            }
            guard let denial = denial(of: frame, rows[index], in: scopes[number]) else {
                return nil
            }
            if denial.progress > furthest.progress { furthest = denial }
        }
        return furthest
    }

    private func allowsFirstArgument(of frame: CommandFrame, _ grant: Int) -> Bool {
        guard grants[grant] == .firstArguments, frame.count > 1 else { return false }
        return firstArguments.contains {
            $0.grant == grant && $0.word.elementsEqual(frame[1]) { $0 == $1.lowercased }
        }
    }

    private func denial(of frame: CommandFrame, _ row: Row, in scope: Scope) -> Denial? {
        var matcher = GlobMatcher()
        if let allowed = scope.keys {
            for index in row.keys {
                let refused = refusedKey(of: frame, keySpecs[index], allowed, &matcher)
                if let refused { return .key(refused) }
                if !scope.readsAllKeys, let pattern = keySpecs[index].patternFinder?(frame) {
                    return .key(pattern)
                }
            }
        }
        guard row.channels != .none, let allowed = scope.channels else { return nil }
        let positions = 1..<(row.channels == .first ? min(2, frame.count) : frame.count)
        return positions.first {
            !allows(frame[$0], isPattern: row.channels == .patterns, allowed, &matcher)
        }.map(Denial.channel)
    }

    /// Whether the request with these arguments is allowed.
    package func allows(_ id: CommandID, _ arguments: [[UInt8]]) -> Bool {
        isUnrestricted || withCommandFrame(arguments) { denial(of: id, $0) == nil }
    }

    /// The keys that some pattern covers, whatever the command. Nil if that takes too long to tell.
    package func covered(among keys: [[UInt8]]) -> [[UInt8]]? {
        guard !readsAllKeys else { return keys }
        var matcher = GlobMatcher()
        let patterns = scopes.compactMap(\.keys)
        let covered = keys.filter { key in
            key.withUnsafeBytes { name in patterns.contains { matches(name, [], $0, &matcher) } }
        }
        return matcher.isExhausted ? nil : covered
    }

    /// A pattern of a client must be equal to one of the rules.
    private func allows(
        _ channel: UnsafeRawBufferPointer, isPattern: Bool, _ allowed: Range<Int>,
        _ matcher: inout GlobMatcher
    ) -> Bool {
        guard isPattern else { return matches(channel, [], allowed, &matcher) }
        return allowed.contains { bytes[patterns[$0].range].elementsEqual(channel) }
    }

    /// The position of the first key that no pattern allows.
    @inline(__always)
    private func refusedKey(
        of frame: CommandFrame, _ spec: KeySpec, _ allowed: Range<Int>, _ matcher: inout GlobMatcher
    ) -> Int? {
        if let finder = spec.finder {
            let (positions, access) = finder(frame)
            let needed = KeyRights(neededFor: access)
            return positions.first { !matches(frame[$0], needed, allowed, &matcher) }
        }
        // The key specs do not find all keys of this request.
        guard !spec.access.contains(.incomplete) else { return 0 }
        let needed = KeyRights(neededFor: spec.access)
        // A request that names its keys wrongly gets the error of its command.
        return spec.positions(in: frame)?.first { !matches(frame[$0], needed, allowed, &matcher) }
    }

    /// A matcher that gives up allows nothing more.
    private func matches(
        _ name: UnsafeRawBufferPointer, _ needed: KeyRights, _ allowed: Range<Int>,
        _ matcher: inout GlobMatcher
    ) -> Bool {
        bytes.withUnsafeBytes { bytes in
            for index in allowed where patterns[index].rights.isSuperset(of: needed) {
                let pattern = UnsafeRawBufferPointer(rebasing: bytes[patterns[index].range])
                // As in Redis, not even `*` matches an empty name.
                let isMatch =
                    switch patterns[index].kind {
                    case .literal: name.count == pattern.count && name.starts(with: pattern)
                    case .prefix: !name.isEmpty && name.starts(with: pattern.dropLast())
                    case .glob: !name.isEmpty && matcher.matches(pattern, name)
                    }
                if isMatch { return true }
            }
            return false
        }
    }
}
