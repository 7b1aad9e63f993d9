/// Redis' `maxmemory-policy`: which keys a full store gives up.
package enum EvictionPolicy: String, CaseIterable, Sendable {
    case volatileLRU = "volatile-lru"
    case volatileLFU = "volatile-lfu"
    case volatileRandom = "volatile-random"
    case volatileTTL = "volatile-ttl"
    case allKeysLRU = "allkeys-lru"
    case allKeysLFU = "allkeys-lfu"
    case allKeysRandom = "allkeys-random"
    case noEviction = "noeviction"

    package var evicts: Bool { self != .noEviction }

    /// Whether only keys with an expiry time are evicted.
    package var isVolatile: Bool {
        switch self {
        case .volatileLRU, .volatileLFU, .volatileRandom, .volatileTTL: true
        case .allKeysLRU, .allKeysLFU, .allKeysRandom, .noEviction: false
        }
    }

    var isLFU: Bool { self == .volatileLFU || self == .allKeysLFU }
    var isRandom: Bool { self == .volatileRandom || self == .allKeysRandom }
}

/// How a store chooses the keys to evict. The defaults are those of Redis.
package struct EvictionSettings: Hashable, Sendable {
    /// Redis takes any `maxmemory-samples`. More than this would only make a step long.
    package static let samplesMax = 64

    package var policy = EvictionPolicy.noEviction
    /// `maxmemory-samples`: keys that are examined for each eviction. Higher: a better choice, and
    /// slower writes.
    package var samples = 5
    /// `lfu-log-factor`. Higher: the counter of a key needs more accesses to grow.
    package var logFactor = 10
    /// `lfu-decay-time`: the counter of an idle key falls by one in so many minutes; 0: never.
    package var decayMinutes = 1

    package init(policy: EvictionPolicy = .noEviction) { self.policy = policy }
}

extension EmbeddedKeyspace {
    package var eviction: EvictionSettings { partitions.withPartition(0) { $0.clock.eviction } }

    package func setEviction(_ settings: EvictionSettings) {
        forEachPartition { $0.clock.eviction = settings }
        resetMemoryShares()
    }
}
