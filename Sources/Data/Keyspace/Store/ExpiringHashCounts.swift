/// How many hashes of each table have a field with an expiry time: `subexpiry` of `INFO keyspace`.
///
/// It counts names in ``PartitionContents/expiringHashes``. A dropped table leaves its names there,
/// so each name has the generation of its table, and only those of the present generation count.
struct ExpiringHashCounts {
    private var tables: [Int: (generation: UInt32, count: Int)] = [:]
    /// The generation of all tables that have no such hash.
    private var latestGeneration: UInt32 = 0
    private(set) var total = 0

    subscript(tableIndex: Int) -> Int { tables[tableIndex]?.count ?? 0 }

    func generation(of tableIndex: Int) -> UInt32 {
        tables[tableIndex]?.generation ?? latestGeneration
    }

    mutating func add(_ change: Int, at tableIndex: Int) {
        let count = self[tableIndex] + change
        tables[tableIndex] = count == 0 ? nil : (generation(of: tableIndex), count)
        total += change
    }

    mutating func drop(_ tableIndex: Int) {
        guard total > 0, let dropped = tables.removeValue(forKey: tableIndex) else { return }
        total -= dropped.count
        latestGeneration &+= 1
    }
}
