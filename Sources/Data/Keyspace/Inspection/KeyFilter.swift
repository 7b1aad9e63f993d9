package import EmberCluster

/// The keys that a scan returns.
package struct KeyFilter: Hashable, Sendable {
    /// As in `SCAN MATCH`; nil for all names.
    package let pattern: [UInt8]?
    /// Nil for all types.
    package let type: ValueType?
    /// Nil in the keyspace `slots`.
    package let database: Database?

    package init(pattern: [UInt8]? = nil, type: ValueType? = nil, in database: Database? = nil) {
        self.pattern = pattern
        self.type = type
        self.database = database
    }

    /// The only slot that can have a matching key. A database fixes it. Otherwise the pattern does
    /// if it has no wildcard, or a whole hash tag before its first one.
    package var slot: HashSlot? {
        if let database { return database.slot }
        guard let pattern else { return nil }
        let literal = pattern.prefix { !"*?[\\".utf8.contains($0) }
        if literal.count == pattern.count { return keySlot(pattern) }
        guard let open = literal.firstIndex(of: UInt8(ascii: "{")),
            let close = literal[open...].firstIndex(of: UInt8(ascii: "}")), close > open + 1
        else { return nil }
        return keySlot(Array(literal))
    }

    func admits(_ entry: Entry, by matcher: inout GlobMatcher) -> Bool {
        guard type == nil || type == entry.type else { return false }
        return pattern?.withUnsafeBytes { matcher.matches($0, entry.key) } ?? true
    }
}

extension ValueType {
    /// The stored type of this name, in either case.
    package init?(named name: some Sequence<UInt8>) {
        let found = Array(name).withUnsafeBytes { name in
            Self.allCases.first { equalsIgnoringCase(name, $0.name) }
        }
        guard let found else { return nil }
        self = found
    }
}
