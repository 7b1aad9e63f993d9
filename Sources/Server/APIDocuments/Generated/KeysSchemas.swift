// Generated from openapi/openapi.json by openapi/generate-documents. Do not edit.

/// Options for the action `analyze`.
public struct AnalysisOptionsDocument: Codable, Hashable, Sendable {
    /// How many of the largest keys to report in each list. Defaults to 10.
    public var top_count: Int?
    /// The separator between the parts of a key name. Defaults to `:`.
    public var delimiter: String?
    /// How many parts of a key name form its prefix. Defaults to 1.
    public var depth: Int?

    /// Creates the document. The server validates the values.
    public init(top_count: Int? = nil, delimiter: String? = nil, depth: Int? = nil) {
        self.top_count = top_count
        self.delimiter = delimiter
        self.depth = depth
    }
}

/// Keys, memory and traffic of one database on the primary.
public struct DatabaseDocument: Codable, Hashable, Sendable {
    /// The database number, as used with `SELECT`.
    public var database: Int
    /// The number of keys, including expired keys that have not been removed yet.
    public var key_count: Int
    /// The number of keys with an expiry time.
    public var expiring_key_count: Int
    /// The memory used by keys, values and hash tables.
    public var memory_bytes: Int
    /// The bytes received in commands for this database since the node started or since the last
    /// flush.
    public var received_bytes: UInt64
    /// The bytes sent in replies, over the same period as `received_bytes`.
    public var sent_bytes: UInt64
    /// Client traffic in both directions, averaged over about a minute.
    public var bytes_per_second: UInt64

    package init(
        database: Int,
        key_count: Int,
        expiring_key_count: Int,
        memory_bytes: Int,
        received_bytes: UInt64,
        sent_bytes: UInt64,
        bytes_per_second: UInt64
    ) {
        self.database = database
        self.key_count = key_count
        self.expiring_key_count = expiring_key_count
        self.memory_bytes = memory_bytes
        self.received_bytes = received_bytes
        self.sent_bytes = sent_bytes
        self.bytes_per_second = bytes_per_second
    }
}

/// The databases of a cluster with the keyspace `databases`.
public struct DatabaseListDocument: Codable, Hashable, Sendable {
    /// The primary that reported these figures.
    public var node_id: String
    /// The databases, sorted by number.
    public var databases: [DatabaseDocument]
    /// Pass this as `page_token` to get the next page. Null on the last page.
    @Nullable public var next_page_token: String?

    package init(node_id: String, databases: [DatabaseDocument], next_page_token: String? = nil) {
        self.node_id = node_id
        self.databases = databases
        self.next_page_token = next_page_token
    }
}

/// A key that appeared in sampled commands. The key does not necessarily exist.
public struct HotKeyDocument: Codable, Hashable, Sendable {
    /// The key's name, truncated to 1,024 bytes. Omitted unless the caller is an admin.
    public var name: KeyNameDocument?
    /// The slot number, from 0 to 16383.
    public var slot: Int
    /// The estimated read rate on the primary and its replicas combined.
    public var reads_per_second: Double
    /// The estimated write rate.
    public var writes_per_second: Double
    /// The estimated size of the requests and replies, per second. A command with several keys
    /// counts for each with an equal share.
    public var bytes_per_second: Double
    /// The nodes on which the key was among the hottest.
    public var node_ids: [String]

    package init(
        name: KeyNameDocument? = nil,
        slot: Int,
        reads_per_second: Double,
        writes_per_second: Double,
        bytes_per_second: Double,
        node_ids: [String]
    ) {
        self.name = name
        self.slot = slot
        self.reads_per_second = reads_per_second
        self.writes_per_second = writes_per_second
        self.bytes_per_second = bytes_per_second
        self.node_ids = node_ids
    }
}

/// The keys with the most requests or bytes during a sampling period.
public struct HotKeysDocument: Codable, Hashable, Sendable {
    /// The length of the sampling period.
    public var window_ms: Int
    /// The total rate of commands that access keys, across the nodes that responded.
    public var commands_per_second: Double
    /// The total size of those commands and their replies, per second.
    public var bytes_per_second: Double
    /// The keys, sorted by `order_by`, the hottest first.
    public var keys: [HotKeyDocument]
    /// Nodes that are not included because they are down, did not respond in time, are running a
    /// slow command, or are running too many measurements.
    public var unreported_node_ids: [String]
    /// The database that was sampled. Omitted in the keyspace `slots`.
    public var database: Int?

    package init(
        window_ms: Int,
        commands_per_second: Double,
        bytes_per_second: Double,
        keys: [HotKeyDocument],
        unreported_node_ids: [String],
        database: Int? = nil
    ) {
        self.window_ms = window_ms
        self.commands_per_second = commands_per_second
        self.bytes_per_second = bytes_per_second
        self.keys = keys
        self.unreported_node_ids = unreported_node_ids
        self.database = database
    }
}

/// A key, with the type and size of its value.
public struct KeyDocument: Codable, Hashable, Sendable {
    /// The key's name, truncated to 4,096 bytes.
    public var name: KeyNameDocument
    /// The slot number, from 0 to 16383.
    public var slot: Int
    /// The data type as returned by `TYPE`: `string`, `hash`, `list`, `set`, `zset` or `stream`.
    public var type: String
    /// The length in bytes for a string, or the number of elements for other types.
    public var length: Int
    /// The memory used by the key and its value.
    public var memory_bytes: Int
    /// The time until the key expires; null if it does not.
    @Nullable public var ttl_ms: Int64?

    package init(
        name: KeyNameDocument,
        slot: Int,
        type: String,
        length: Int,
        memory_bytes: Int,
        ttl_ms: Int64? = nil
    ) {
        self.name = name
        self.slot = slot
        self.type = type
        self.length = length
        self.memory_bytes = memory_bytes
        self.ttl_ms = ttl_ms
    }
}

/// The largest keys, and memory usage by data type and key prefix.
public struct KeyAnalysisDocument: Codable, Hashable, Sendable {
    /// The totals for all analyzed keys.
    public var total: KeyUsageDocument
    /// The usage of each data type that has keys, sorted by type name.
    public var types: [TypeAnalysisDocument]
    /// Up to 128 prefixes, sorted by memory usage. The empty prefix covers keys without a
    /// delimiter.
    public var prefixes: [PrefixUsageDocument]
    /// The totals for keys that are not counted under any item of `prefixes`.
    public var unlisted: KeyUsageDocument

    package init(
        total: KeyUsageDocument,
        types: [TypeAnalysisDocument],
        prefixes: [PrefixUsageDocument],
        unlisted: KeyUsageDocument
    ) {
        self.total = total
        self.types = types
        self.prefixes = prefixes
        self.unlisted = unlisted
    }
}

/// One page of a scan of the whole cluster.
public struct KeyListDocument: Codable, Hashable, Sendable {
    /// The keys, sorted by slot. A page can be short or empty even though more keys follow.
    public var keys: [KeyDocument]
    /// The slot where the next page starts, which you can use to show progress. Null on the last
    /// page.
    @Nullable public var next_slot: Int?
    /// Pass this as `page_token` to get the next page. Null on the last page.
    @Nullable public var next_page_token: String?

    package init(keys: [KeyDocument], next_slot: Int? = nil, next_page_token: String? = nil) {
        self.keys = keys
        self.next_slot = next_slot
        self.next_page_token = next_page_token
    }
}

/// The name of a key, or a prefix.
public struct KeyNameDocument: Codable, Hashable, Sendable {
    /// The key as text or in Base64 (RFC 4648, section 4); see `encoding`.
    public var key: String
    /// `base64` if the key is not UTF-8 or contains a NUL.
    public var encoding: String
    /// Whether `key` is only the beginning of a very long name.
    public var is_truncated: Bool

    package init(key: String, encoding: String, is_truncated: Bool) {
        self.key = key
        self.encoding = encoding
        self.is_truncated = is_truncated
    }
}

/// A request to apply an action to all keys that match a pattern.
public struct KeyOperationRequestDocument: Codable, Hashable, Sendable {
    /// The action to apply. `count` and `analyze` are read-only.
    public var action: String
    /// A glob pattern as in `SCAN MATCH`, up to 1,024 bytes. It is required for `delete` and
    /// `expire`, and defaults to `*` otherwise. When reading the operation, users other than admins
    /// see `(redacted)`.
    public var pattern: String?
    /// The encoding of `pattern`. Use `base64` for a binary pattern.
    public var pattern_encoding: String?
    /// Matches only keys of this type.
    public var type: String?
    /// The database to scan. Defaults to 0, which is the only database in the keyspace `slots`.
    public var database: Int?
    /// A safety confirmation. It must be true to delete or expire keys by a pattern that consists
    /// only of `*`, `?` and negated classes such as `[^a]`.
    public var all_keys: Bool?
    /// The time to live, required for `expire`. It counts from the moment when each key is
    /// processed.
    public var ttl_ms: Int64?
    /// When `expire` changes a key. `if_sooner` (the default) never extends a key's life. `if_none`
    /// changes only keys without an expiry time.
    public var condition: String?
    /// Options for the action `analyze`.
    public var analysis: AnalysisOptionsDocument?
    /// The most keys that each primary scans per second, or 0 for no limit. Defaults to 100,000.
    public var keys_per_second: UInt64?

    /// Creates the document. The server validates the values.
    public init(
        action: String,
        pattern: String? = nil,
        pattern_encoding: String? = nil,
        type: String? = nil,
        database: Int? = nil,
        all_keys: Bool? = nil,
        ttl_ms: Int64? = nil,
        condition: String? = nil,
        analysis: AnalysisOptionsDocument? = nil,
        keys_per_second: UInt64? = nil
    ) {
        self.action = action
        self.pattern = pattern
        self.pattern_encoding = pattern_encoding
        self.type = type
        self.database = database
        self.all_keys = all_keys
        self.ttl_ms = ttl_ms
        self.condition = condition
        self.analysis = analysis
        self.keys_per_second = keys_per_second
    }
}

/// The keys that a key operation or its dry run has found.
public struct KeyOperationResultDocument: Codable, Hashable, Sendable {
    /// Whether all slots were scanned. If not, more keys may match.
    public var is_complete: Bool
    /// The number of slots scanned completely. It can decrease after a failover.
    public var slots_done: Int
    /// The number of slots to scan, excluding unassigned slots.
    public var slots_total: Int
    /// The number of matching keys.
    public var keys_matched: UInt64
    /// The memory used by the matching keys.
    public var memory_bytes: UInt64
    /// A sample of the matching keys, with names truncated to 256 bytes.
    public var samples: [KeyNameDocument]
    /// The result of the action `analyze`. Null for other actions.
    @Nullable public var analysis: KeyAnalysisDocument?
    /// The scanned database, which counts as one slot. Omitted in the keyspace `slots`.
    public var database: Int?
    /// The percentage of the database that was scanned. Omitted in the keyspace `slots`.
    public var percent: Double?

    package init(
        is_complete: Bool,
        slots_done: Int,
        slots_total: Int,
        keys_matched: UInt64,
        memory_bytes: UInt64,
        samples: [KeyNameDocument],
        analysis: KeyAnalysisDocument? = nil,
        database: Int? = nil,
        percent: Double? = nil
    ) {
        self.is_complete = is_complete
        self.slots_done = slots_done
        self.slots_total = slots_total
        self.keys_matched = keys_matched
        self.memory_bytes = memory_bytes
        self.samples = samples
        self.analysis = analysis
        self.database = database
        self.percent = percent
    }
}

/// The count and memory usage of a group of keys.
public struct KeyUsageDocument: Codable, Hashable, Sendable {
    /// The number of keys.
    public var key_count: Int
    /// The memory used by the keys and their values.
    public var memory_bytes: Int
    /// The number of keys with an expiry time.
    public var expiring_key_count: Int
    /// The memory used by keys with an expiry time.
    public var expiring_memory_bytes: Int

    package init(
        key_count: Int,
        memory_bytes: Int,
        expiring_key_count: Int,
        expiring_memory_bytes: Int
    ) {
        self.key_count = key_count
        self.memory_bytes = memory_bytes
        self.expiring_key_count = expiring_key_count
        self.expiring_memory_bytes = expiring_memory_bytes
    }
}

/// One of the largest keys.
public struct LargeKeyDocument: Codable, Hashable, Sendable {
    /// The key's name, truncated to 128 bytes.
    public var name: KeyNameDocument
    /// The slot number, from 0 to 16383.
    public var slot: Int
    /// The length in bytes for a string, or the number of elements for other types.
    public var length: Int
    /// The memory used by the key and its value.
    public var memory_bytes: Int

    package init(name: KeyNameDocument, slot: Int, length: Int, memory_bytes: Int) {
        self.name = name
        self.slot = slot
        self.length = length
        self.memory_bytes = memory_bytes
    }
}

/// The usage of the keys that share a prefix.
public struct PrefixUsageDocument: Codable, Hashable, Sendable {
    /// The prefix, including its trailing delimiter.
    public var prefix: KeyNameDocument
    /// The totals for the keys counted under this prefix.
    public var usage: KeyUsageDocument
    /// Additional memory that may belong to this prefix but is counted under `unlisted`. It is 0 if
    /// `usage` is exact.
    public var uncertain_bytes: Int

    package init(prefix: KeyNameDocument, usage: KeyUsageDocument, uncertain_bytes: Int) {
        self.prefix = prefix
        self.usage = usage
        self.uncertain_bytes = uncertain_bytes
    }
}

/// The analysis of one data type.
public struct TypeAnalysisDocument: Codable, Hashable, Sendable {
    /// The data type as returned by `TYPE`: `string`, `hash`, `list`, `set`, `zset` or `stream`.
    public var type: String
    /// The totals for all keys of this type.
    public var usage: KeyUsageDocument
    /// The keys with the most memory, the largest first.
    public var largest: [LargeKeyDocument]
    /// The keys with the greatest length, the longest first.
    public var longest: [LargeKeyDocument]

    package init(
        type: String,
        usage: KeyUsageDocument,
        largest: [LargeKeyDocument],
        longest: [LargeKeyDocument]
    ) {
        self.type = type
        self.usage = usage
        self.largest = largest
        self.longest = longest
    }
}
