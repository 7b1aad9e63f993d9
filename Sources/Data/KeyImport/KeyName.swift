package import EmberCluster
import RDBFormat

/// A key without its value.
package struct KeyName: Hashable, Sendable {
    package let bytes: [UInt8]
    /// The same at the source and here. Nil in the keyspace `slots`, which takes database 0.
    package let database: Database?

    init(_ bytes: [UInt8], in database: Database? = nil) {
        self.bytes = bytes
        self.database = database
    }

    /// Where it lives in this cluster.
    var slot: HashSlot { keySlot(bytes, in: database) }
    /// Where it lives in a source that is a Redis Cluster.
    var sourceSlot: HashSlot { keySlot(bytes) }
    /// The key when it is not there any more.
    var removed: ImportedKey { ImportedKey(bytes, in: database, payload: nil) }
}

extension ImportedKey {
    var fullName: KeyName { KeyName(name, in: database) }
}
