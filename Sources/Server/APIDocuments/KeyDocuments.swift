// The keys of the whole cluster: a scan, the hottest keys, and the result of an analysis.

/// The name of a key, or a prefix. Names are bytes, and JSON strings are not.
public struct KeyNameDocument: Codable, Hashable, Sendable {
    /// As it is, or in Base64 (RFC 4648, section 4), as `encoding` says.
    public var key: String
    /// A ``SlotKeyDocument/Encoding``.
    public var encoding: String
    /// Whether `key` is only the beginning of a very long name.
    public var is_truncated: Bool

    package init(key: String, encoding: String, is_truncated: Bool) {
        self.key = key
        self.encoding = encoding
        self.is_truncated = is_truncated
    }
}

/// One page of a scan.
public struct KeyListDocument: Codable, Hashable, Sendable {
    /// By slot. A page may be short or empty although more keys follow.
    public var keys: [KeyDocument]
    /// The slot at which the next page begins; null on the last one.
    @Nullable public var next_slot: Int?
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(keys: [KeyDocument], next_slot: Int?, next_page_token: String?) {
        self.keys = keys
        self.next_slot = next_slot
        self.next_page_token = next_page_token
    }
}

/// A key, and the type and size of its value.
public struct KeyDocument: Codable, Hashable, Sendable {
    /// It is cut after 4,096 bytes.
    public var name: KeyNameDocument
    /// From 0 to 16383.
    public var slot: Int
    /// As `TYPE` names it, such as `string` or `zset`.
    public var type: String
    /// The bytes of a string, and the elements of any other value.
    public var length: Int
    /// Memory of the key with its value.
    public var memory_bytes: Int
    /// The time until the key expires; null if it does not.
    @Nullable public var ttl_ms: Int64?

    package init(
        name: KeyNameDocument, slot: Int, type: String, length: Int, memory_bytes: Int,
        ttl_ms: Int64?
    ) {
        self.name = name
        self.slot = slot
        self.type = type
        self.length = length
        self.memory_bytes = memory_bytes
        self.ttl_ms = ttl_ms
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
    /// The only one whose commands count. Absent in the keyspace `slots`.
    public var database: Int?

    package init(
        window_ms: Int, commands_per_second: Double, keys: [HotKeyDocument],
        unreported_node_ids: [String]
    ) {
        self.window_ms = window_ms
        self.commands_per_second = commands_per_second
        self.keys = keys
        self.unreported_node_ids = unreported_node_ids
    }
}

/// A key that commands have named. It need not exist.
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
        name: KeyNameDocument, slot: Int, reads_per_second: Double, writes_per_second: Double
    ) {
        self.name = name
        self.slot = slot
        self.reads_per_second = reads_per_second
        self.writes_per_second = writes_per_second
    }
}

/// The largest keys, and memory by type and by prefix.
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
        total: KeyUsageDocument, types: [TypeAnalysisDocument], prefixes: [PrefixUsageDocument],
        unlisted: KeyUsageDocument
    ) {
        self.total = total
        self.types = types
        self.prefixes = prefixes
        self.unlisted = unlisted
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
        key_count: Int, memory_bytes: Int, expiring_key_count: Int, expiring_memory_bytes: Int
    ) {
        self.key_count = key_count
        self.memory_bytes = memory_bytes
        self.expiring_key_count = expiring_key_count
        self.expiring_memory_bytes = expiring_memory_bytes
    }
}

/// The keys of one type of value.
public struct TypeAnalysisDocument: Codable, Hashable, Sendable {
    /// As `TYPE` names it.
    public var type: String
    /// All keys of the type.
    public var usage: KeyUsageDocument
    /// The keys with the most memory, the largest first.
    public var largest: [LargeKeyDocument]
    /// The keys with the greatest length, the longest first.
    public var longest: [LargeKeyDocument]

    package init(
        type: String, usage: KeyUsageDocument, largest: [LargeKeyDocument],
        longest: [LargeKeyDocument]
    ) {
        self.type = type
        self.usage = usage
        self.largest = largest
        self.longest = longest
    }
}

/// One of the largest keys.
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

/// The keys whose names have one prefix.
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
