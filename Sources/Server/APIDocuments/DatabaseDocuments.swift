package import EmberCluster

/// The databases of a cluster with the keyspace `databases`.
public struct DatabaseListDocument: Codable, Hashable, Sendable {
    /// The node that has counted: the primary.
    public var node_id: String
    /// By number, also the empty ones. A cluster with the keyspace `slots` has none.
    public var databases: [DatabaseDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(node_id: String, databases: [DatabaseDocument], next_page_token: String?) {
        self.node_id = node_id
        self.databases = databases
        self.next_page_token = next_page_token
    }
}

/// Keys, memory and traffic of one database on the primary.
public struct DatabaseDocument: Codable, Hashable, Sendable {
    /// Its number, as `SELECT` takes it.
    public var database: Int
    /// With expired keys that are not removed yet.
    public var key_count: Int
    /// Those of them that have an expiry time.
    public var expiring_key_count: Int
    /// Of keys, values and tables.
    public var memory_bytes: Int
    /// Of requests for its keys.
    public var received_bytes: UInt64
    /// Of the replies to these requests.
    public var sent_bytes: UInt64
    /// In both directions, on average over about a minute.
    public var bytes_per_second: UInt64
}

extension DatabaseDocument {
    package init(_ statistics: SlotStatistics) {
        let load = statistics.load
        self.init(
            database: statistics.slot.index, key_count: load.keyCount,
            expiring_key_count: load.expiringKeyCount, memory_bytes: load.memoryBytes,
            received_bytes: load.receivedBytes, sent_bytes: load.sentBytes,
            bytes_per_second: load.bytesPerSecond)
    }
}
