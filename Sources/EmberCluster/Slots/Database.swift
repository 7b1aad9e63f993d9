/// How a cluster decides the slot of a key (see "Databases" in Keyspace/DESIGN.md). It is chosen
/// when the cluster is formed.
///
/// The raw values are in the log, on the bus and in files.
public enum KeyspaceKind: UInt8, Hashable, Sendable, CaseIterable {
    /// The hash of the key decides, as in Redis Cluster.
    case slots = 0
    /// The client's `SELECT` decides, as in a standalone Redis. One shard has all keys.
    case databases = 1

    /// The numbered database that this slot stores; nil if the cluster uses hash slots.
    @inlinable
    public func database(of slot: HashSlot) -> Database? {
        self == .databases ? Database(slot) : nil
    }

    /// The database of a client that has selected none; nil in ``slots``.
    @inlinable public var firstDatabase: Database? { self == .databases ? .zero : nil }
}

/// A database of the keyspace ``KeyspaceKind/databases``. Database n is slot n.
///
/// In an optional `Database`, nil stands for the keyspace ``KeyspaceKind/slots``.
public struct Database: Hashable, Comparable, Sendable {
    /// The slot that holds all its keys.
    public let slot: HashSlot

    /// The database of a new connection.
    @inlinable public static var zero: Database { Database(HashSlot(unchecked: 0)) }

    /// Creates the database whose keys are stored in this slot.
    @inlinable
    public init(_ slot: HashSlot) { self.slot = slot }

    /// Creates a database from an unchecked number; nil when it is not in 0...16383. A cluster may
    /// have fewer databases than that.
    @inlinable
    public init?(_ number: Int) {
        guard let slot = HashSlot(number) else { return nil }
        self.slot = slot
    }

    /// Its number, as `SELECT` takes it.
    @inlinable public var index: Int { slot.index }

    @inlinable
    public static func < (left: Database, right: Database) -> Bool { left.slot < right.slot }
}

extension Database: CustomStringConvertible {
    /// The decimal number.
    public var description: String { slot.description }
}

/// Returns the slot of a key: the database's slot if a database is given, and otherwise the key's
/// hash slot.
@inlinable @inline(__always)
public func keySlot(_ key: UnsafeRawBufferPointer, in database: Database?) -> HashSlot {
    database?.slot ?? keySlot(key)
}

/// The slot of a key given as an array of bytes, in either keyspace.
public func keySlot(_ key: [UInt8], in database: Database?) -> HashSlot {
    key.withUnsafeBytes { keySlot($0, in: database) }
}

extension ClusterSettings {
    /// The slots that can have keys: all of them, or one for each database.
    package var slotsOfKeys: SlotSet {
        keyspace == .databases ? SlotSet.all.first(databaseCount) : .all
    }

    /// The database that a request of the API names. The default is 0.
    ///
    /// - Parameter pointer: Where the request has the number, for the error.
    /// - Returns: Nil in the keyspace `slots`.
    /// - Throws: ``ClusterError/invalidArgument(pointer:message:)`` if there is no such database.
    package func database(
        numbered number: Int?, at pointer: String = "database"
    ) throws(ClusterError) -> Database? {
        guard let number, number != 0 else { return keyspace.firstDatabase }
        guard keyspace == .databases else {
            throw .invalidArgument(
                pointer: pointer,
                message: "must be 0, because a sharded cluster (keyspace slots) has only database 0"
            )
        }
        guard number < databaseCount, let database = Database(number) else {
            throw .invalidArgument(
                pointer: pointer, message: "must be from 0 to \(databaseCount - 1)")
        }
        return database
    }
}
