package import EmberCluster
import RDBFormat

/// A key without its value.
package struct KeyName: Hashable, Sendable {
    package let bytes: [UInt8]
    /// The same on both sides. Nil if only database 0 is copied, as in the keyspace `slots`.
    package let database: Database?

    init(_ bytes: [UInt8], in database: Database? = nil) {
        self.bytes = bytes
        self.database = database
    }

    /// A copy looks each name up several times, and an array hashes its bytes one by one.
    package func hash(into hasher: inout Hasher) {
        bytes.withUnsafeBytes { hasher.combine(bytes: $0) }
        hasher.combine(database)
    }

    /// Where it lives in the target.
    var slot: HashSlot { keySlot(bytes, in: database) }
    /// Where it lives in a source that is a Redis Cluster.
    var sourceSlot: HashSlot { keySlot(bytes) }
    /// The key when it is not there any more.
    var removed: ImportedKey { ImportedKey(bytes, in: database, payload: nil) }
}

extension KeyName: Comparable {
    /// Any fixed order, so that a seeded run does not depend on the order of a set.
    package static func < (left: KeyName, right: KeyName) -> Bool {
        left.database == right.database
            ? left.bytes.lexicographicallyPrecedes(right.bytes) : left.slot < right.slot
    }
}

extension ImportedKey {
    var fullName: KeyName { KeyName(name, in: database) }
}
