import EmberCluster

/// What the keys of our RDB files demand of another server that loads them. Without such keys,
/// every Valkey, and every Redis since 7.0, loads the files with its default settings.
package struct LoadRequirements: Sendable {
    /// The default of `databases` in Redis and Valkey.
    private static let usualDatabaseCount = 16

    private var hasExpiringFields: Bool
    private var highestDatabase: Int

    package init(hasExpiringFields: Bool = false, highestDatabase: Int = 0) {
        self.hasExpiringFields = hasExpiringFields
        self.highestDatabase = highestDatabase
    }

    package mutating func add(_ key: ImportedKey) {
        hasExpiringFields = hasExpiringFields || key.hasExpiringFields
        highestDatabase = max(highestDatabase, key.database?.index ?? 0)
    }

    /// One text for each reason why a server would refuse the files, with the way that works.
    package var warnings: [String] {
        var warnings: [String] = []
        if hasExpiringFields {
            warnings.append(
                """
                the RDB data contains hashes with expiring fields, so Valkey and Redis before 7.4 \
                cannot load it; to move to Valkey 9, use a live export with 'emberctl export-to'
                """)
        }
        if highestDatabase >= Self.usualDatabaseCount {
            warnings.append(
                """
                the RDB data contains keys in database \(highestDatabase), so Redis and Valkey \
                load it only with the setting 'databases \(highestDatabase + 1)' or higher
                """)
        }
        return warnings
    }
}
