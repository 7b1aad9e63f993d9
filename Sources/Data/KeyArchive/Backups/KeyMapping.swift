// Which keys a restore takes, and where they go (see "Databases" in Keyspace/DESIGN.md).
//
//     backup      cluster     database
//     slots       slots       none
//     databases   databases   only this one is restored, under its number; none for all
//     databases   slots       this one is spread over the slots; it must be named
//     slots       databases   all keys go into this one; by default 0

package import EmberCluster
package import RDBFormat

/// Maps the keys of a backup from its keyspace to that of the cluster which restores it.
package struct KeyMapping: Hashable, Sendable {
    package let source: KeyspaceKind
    package let target: KeyspaceKind
    /// The one database that is restored, or that gets all keys; nil if all keys stay in their
    /// slots.
    package let database: Database?

    /// The mapping between two sharded clusters.
    package static let slots = KeyMapping(from: .slots, to: .slots, database: nil)

    /// - Parameter database: The database that the operator has named. It is ignored between two
    ///   sharded clusters; see ``lacks(_:)``.
    package init(from source: KeyspaceKind, to target: KeyspaceKind, database: Database?) {
        self.source = source
        self.target = target
        self.database = source != target ? database ?? .zero : source == .slots ? nil : database
    }

    /// Whether the operator has named a database that neither side can have.
    package func lacks(_ named: Database?) -> Bool {
        self == .slots && named ?? .zero != .zero
    }

    /// The slots of the cluster that can get keys.
    package var targetSlots: SlotSet {
        target == .databases ? database.map { SlotSet($0.slot) } ?? .all : .all
    }

    /// The slots of the backup that can have keys for these slots of the cluster.
    package func sourceSlots(for slots: SlotSet) -> SlotSet {
        let wanted = slots.intersection(targetSlots)
        guard source != target, !wanted.isEmpty, let database else { return wanted }
        return source == .slots ? .all : SlotSet(database.slot)
    }

    /// The key as the cluster gets it; nil if it is left out.
    package func map(_ key: ImportedKey) -> ImportedKey? {
        guard let database else { return key }
        guard key.database ?? database == database else { return nil }
        var mapped = key
        mapped.database = target == .databases ? database : nil
        return mapped
    }

    /// The error message if the cluster has too few databases for the restore; nil otherwise.
    ///
    /// - Parameter used: The slots of the backup that have keys.
    package func refusal(of used: SlotSet, byDatabaseCount count: Int) -> String? {
        guard target == .databases, let highest = (database?.slot ?? used.ranges.last?.end)?.index,
            highest >= count
        else { return nil }
        return "the restore needs database \(highest), but the cluster has \(count) databases; "
            + "raise the setting databases to \(highest + 1)"
            + (database == nil ? ", or restore one database at a time" : "")
    }

    /// Warnings if the chosen database is empty, or if a sharded cluster skips other databases that
    /// have keys.
    ///
    /// - Parameter used: The slots of the backup that have keys.
    package func warnings(about used: SlotSet) -> [String] {
        guard source == .databases, let database else { return [] }
        var warnings = used.contains(database.slot) ? [] : ["database \(database) has no keys"]
        let others = used.subtracting(SlotSet(database.slot))
        if target == .slots, !others.isEmpty {
            let numbers = others.ranges.map(\.description).joined(separator: ", ")
            warnings.append(
                """
                a sharded cluster can restore only database \(database); these databases are \
                skipped: \(numbers)
                """)
        }
        return warnings
    }
}

/// Converts an RDB file of a backup, piece by piece, into the file that the target cluster loads.
/// The same input always gives the same bytes.
package struct MappedFile {
    private let mapping: KeyMapping
    private var parser: RDBStream
    private var input = InputBytes()
    private var file = RDBFile(now: 0)
    /// The database that the new file has selected last.
    private var selected: Database?
    private let pattern: [UInt8]?
    private let keys: ExactKeys?
    private var matcher = GlobMatcher()

    /// - Parameters:
    ///   - pattern: A glob, as in `SCAN MATCH`; nil for all keys.
    ///   - keys: The only keys to take; nil for all.
    package init(by mapping: KeyMapping, matching pattern: [UInt8]? = nil, keys: ExactKeys? = nil) {
        self.keys = keys
        self.mapping = mapping
        self.pattern = pattern
        parser = RDBStream(of: mapping.source)
    }

    /// Whether the pattern has taken too long to match. The new file lacks keys then.
    package var isExhausted: Bool { matcher.isExhausted }

    /// The key as the new file has it; nil if it is left out.
    package mutating func map(_ key: ImportedKey) -> ImportedKey? {
        let matches = pattern?.withUnsafeBytes { pattern in
            key.name.withUnsafeBytes { matcher.matches(pattern, $0) }
        }
        return matches == false || keys?.contains(key.name) == false ? nil : mapping.map(key)
    }

    /// Takes the next bytes of a verified file, and returns the next bytes of the new one, if any.
    package mutating func convert(_ bytes: [UInt8]) throws(RDBError) -> [UInt8] {
        guard mapping.database != nil || pattern != nil || keys != nil else { return bytes }
        input.append(bytes)
        while let item = try parser.next(from: &input) {
            if item == .end { return file.finish() }
            guard case .key(let found) = item, let key = map(found) else { continue }
            if let database = key.database, database != selected {
                file.append(RDBFile.selection(of: database))
                selected = database
            }
            file.append(key)
        }
        return file.take()
    }
}
