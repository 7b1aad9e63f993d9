// Generated from openapi/openapi.json by openapi/generate-documents. Do not edit.

/// The choices of the action `analyze`.
public struct AnalysisOptionsDocument: Codable, Hashable, Sendable {
    /// The length of each list of largest keys; 10 without it.
    public var top_count: Int?
    /// The text between the parts of a key's name; `:` without it.
    public var delimiter: String?
    /// The number of parts that make a prefix; 1 without it.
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
    /// Its number, as `SELECT` takes it.
    public var database: Int
    /// With expired keys that are not removed yet.
    public var key_count: Int
    /// Those of them that have an expiry time.
    public var expiring_key_count: Int
    /// Of keys, values and tables.
    public var memory_bytes: Int
    /// Of requests for its keys, since the start of the node or the last flush.
    public var received_bytes: UInt64
    /// Of the replies to them.
    public var sent_bytes: UInt64
    /// In both directions, on average over about a minute.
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
    /// The node that has counted: the primary.
    public var node_id: String
    /// By number.
    public var databases: [DatabaseDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(node_id: String, databases: [DatabaseDocument], next_page_token: String? = nil) {
        self.node_id = node_id
        self.databases = databases
        self.next_page_token = next_page_token
    }
}

/// A key that commands have named. It need not exist. The name is cut after 1,024 bytes.
public struct HotKeyDocument: Codable, Hashable, Sendable {
    /// It is cut after 1,024 bytes.
    public var name: KeyNameDocument
    /// From 0 to 16383.
    public var slot: Int
    /// An estimate, on the primary and its replicas together.
    public var reads_per_second: Double
    /// An estimate.
    public var writes_per_second: Double

    package init(
        name: KeyNameDocument,
        slot: Int,
        reads_per_second: Double,
        writes_per_second: Double
    ) {
        self.name = name
        self.slot = slot
        self.reads_per_second = reads_per_second
        self.writes_per_second = writes_per_second
    }
}

/// The keys that clients have used most during a window.
public struct HotKeysDocument: Codable, Hashable, Sendable {
    /// How long the nodes have measured.
    public var window_ms: Int
    /// All commands on keys, on the nodes that have answered.
    public var commands_per_second: Double
    /// The hottest first.
    public var keys: [HotKeyDocument]
    /// Nodes that are down or silent, or that run too many measurements.
    public var unreported_node_ids: [String]
    /// The only database whose commands count. Absent in the keyspace `slots`.
    public var database: Int?

    package init(
        window_ms: Int,
        commands_per_second: Double,
        keys: [HotKeyDocument],
        unreported_node_ids: [String],
        database: Int? = nil
    ) {
        self.window_ms = window_ms
        self.commands_per_second = commands_per_second
        self.keys = keys
        self.unreported_node_ids = unreported_node_ids
        self.database = database
    }
}

/// A key, and the type and size of its value. The name is cut after 4,096 bytes.
public struct KeyDocument: Codable, Hashable, Sendable {
    /// It is cut after 4,096 bytes.
    public var name: KeyNameDocument
    /// From 0 to 16383.
    public var slot: Int
    /// As `TYPE` names it: `string`, `hash`, `list`, `set`, `zset` or `stream`.
    public var type: String
    /// The bytes of a string, and the elements of any other value.
    public var length: Int
    /// Memory of the key with its value.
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

/// The largest keys, and memory by type and by prefix. `unlisted` has the keys that no item of
/// `prefixes` counts.
public struct KeyAnalysisDocument: Codable, Hashable, Sendable {
    /// All keys that were analysed.
    public var total: KeyUsageDocument
    /// The types that have keys, in the order of their names.
    public var types: [TypeAnalysisDocument]
    /// Up to 128 prefixes, by their memory. The empty one stands for names without a delimiter.
    public var prefixes: [PrefixUsageDocument]
    /// The keys that no item of `prefixes` counts.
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
    /// By slot. A page may be short or empty although more keys follow.
    public var keys: [KeyDocument]
    /// The slot at which the next page begins, which shows the progress; null on the last page.
    @Nullable public var next_slot: Int?
    /// The `page_token` of the next page; null on the last one.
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

/// The new rate of a key operation.
public struct KeyOperationChangeDocument: Codable, Hashable, Sendable {
    /// Keys that each primary visits per second; 0 for no limit.
    public var keys_per_second: UInt64

    /// Creates the document. The server validates the values.
    public init(keys_per_second: UInt64) {
        self.keys_per_second = keys_per_second
    }
}

/// An action on the keys that match.
public struct KeyOperationRequestDocument: Codable, Hashable, Sendable {
    /// `count` and `analyze` change nothing.
    public var action: String
    /// A glob, as in `SCAN MATCH`, of at most 1,024 bytes. `delete` and `expire` need one; the
    /// others take `*`. In an operation only an admin sees it, and others get `(redacted)`.
    public var pattern: String?
    /// `base64` for a pattern that is no text.
    public var pattern_encoding: String?
    /// Only keys of this type.
    public var type: String?
    /// The only database that the operation visits; 0 without it. A cluster with the keyspace
    /// `slots` has only 0.
    public var database: Int?
    /// Must be true to delete or expire by a pattern that has nothing but `*`, `?` and negated
    /// classes such as `[^a]`.
    public var all_keys: Bool?
    /// `expire` needs it. It counts from the moment at which the key is visited.
    public var ttl_ms: Int64?
    /// For `expire`. Without one it is `if_sooner`, which makes no key live longer. `if_none`
    /// changes only keys without an expiry.
    public var condition: String?
    /// For `analyze`.
    public var analysis: AnalysisOptionsDocument?
    /// Keys that each primary visits per second; 0 for no limit. Without it, 100,000.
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
    /// Whether all slots were visited. Otherwise more keys may match.
    public var is_complete: Bool
    /// Slots whose keys have all been visited. It can fall after a failover.
    public var slots_done: Int
    /// Without the slots that have no owner.
    public var slots_total: Int
    /// Keys that have matched.
    public var keys_matched: UInt64
    /// Of the keys that have matched.
    public var memory_bytes: UInt64
    /// Some of them. Names are cut after 256 bytes.
    public var samples: [KeyNameDocument]
    /// Null unless the action is `analyze`.
    @Nullable public var analysis: KeyAnalysisDocument?
    /// The visited database, which counts as one slot. Absent in the keyspace `slots`.
    public var database: Int?
    /// The visited part of the database. Absent in the keyspace `slots`.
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

/// The number and the memory of some keys.
public struct KeyUsageDocument: Codable, Hashable, Sendable {
    /// The number of keys.
    public var key_count: Int
    /// Memory of the keys with their values.
    public var memory_bytes: Int
    /// The number of those that have an expiry time.
    public var expiring_key_count: Int
    /// The memory of those that have an expiry time.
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

/// One of the largest keys. The name is cut after 128 bytes.
public struct LargeKeyDocument: Codable, Hashable, Sendable {
    /// It is cut after 128 bytes.
    public var name: KeyNameDocument
    /// From 0 to 16383.
    public var slot: Int
    /// The bytes of a string, and the elements of any other value.
    public var length: Int
    /// Memory of the key with its value.
    public var memory_bytes: Int

    package init(name: KeyNameDocument, slot: Int, length: Int, memory_bytes: Int) {
        self.name = name
        self.slot = slot
        self.length = length
        self.memory_bytes = memory_bytes
    }
}

/// The keys whose names have one prefix. The prefix ends with its delimiter.
public struct PrefixUsageDocument: Codable, Hashable, Sendable {
    /// With its last delimiter.
    public var prefix: KeyNameDocument
    /// The keys that were counted for it.
    public var usage: KeyUsageDocument
    /// So much more memory may be its own, and is counted as `unlisted`. 0 if `usage` is exact.
    public var uncertain_bytes: Int

    package init(prefix: KeyNameDocument, usage: KeyUsageDocument, uncertain_bytes: Int) {
        self.prefix = prefix
        self.usage = usage
        self.uncertain_bytes = uncertain_bytes
    }
}

/// The keys of one type of value.
public struct TypeAnalysisDocument: Codable, Hashable, Sendable {
    /// As `TYPE` names it: `string`, `hash`, `list`, `set`, `zset` or `stream`.
    public var type: String
    /// All keys of the type.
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
