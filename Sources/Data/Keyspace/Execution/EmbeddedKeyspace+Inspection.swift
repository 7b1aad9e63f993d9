// Operators inspect stored values here. No key, counter or access time changes.

package import EmberCluster

extension EmbeddedKeyspace {
    /// The type and the size of a value; nil if the key is absent or has expired.
    ///
    /// - Returns: `length` counts the bytes of a string, and the elements of any other value.
    package func describe(
        _ key: [UInt8], in database: Database? = nil, now: Int64
    ) -> (type: ValueType, length: Int, byteCount: Int)? {
        let slot = keySlot(key, in: database)
        return withPartition(of: slot) { partition in
            let entry = key.withUnsafeBytes { partition.storedEntry(of: $0, in: slot) }
            guard let entry, !partition.isExpired(entry, now: now) else { return nil }
            return (entry.type, entry.length(now: now), entry.byteCount)
        }
    }
}

extension Entry {
    /// The bytes of a string, and the elements of any other value.
    func length(now: Int64) -> Int {
        switch type {
        case .hash: HashView(self, now: now).count
        case .list: itemCount
        case .set where !isObject: PackedSet(value).count
        case .sortedSet where !isObject: SortedSet(packed: value).count
        default: isObject ? object().count : valueCount
        }
    }
}
