// What `INFO`, `MEMORY STATS` and the metrics say about the store.

package import EmberCluster

/// Totals since the start of the process. They never fall.
package struct KeyspaceCounters: Hashable, Sendable {
    /// Keys that reads have found, and have not found.
    package internal(set) var hits: UInt64 = 0
    package internal(set) var misses: UInt64 = 0
    /// Keys that were removed because their time had come. A replica removes none by itself.
    package internal(set) var expiredKeys: UInt64 = 0
    /// The same for fields of hashes. A hash whose fields have all expired counts as one key.
    package internal(set) var expiredFields: UInt64 = 0
    /// Keys that were removed to stay below the memory limit. A replica evicts none by itself.
    package internal(set) var evictedKeys: UInt64 = 0

    package init() {}
}

/// The memory of a store, in bytes.
package struct KeyspaceMemory: Hashable, Sendable {
    /// ``EmbeddedKeyspace/bytesUsed()``, which includes the others.
    package fileprivate(set) var used = 0
    /// The tables of the slots without their keys: what an empty store takes.
    package fileprivate(set) var tables = 0
    /// The queue of expiry times.
    package fileprivate(set) var expiries = 0
    /// The headers of the keys.
    package fileprivate(set) var headers = 0
    /// Former values and effects that wait for running copies.
    package fileprivate(set) var snapshots = 0

    package var overhead: Int { tables + expiries + headers + snapshots }
    package var dataset: Int { used - overhead }
}

/// Estimates about the keys that have an expiry time.
package struct ExpiryEstimate: Hashable, Sendable {
    /// The mean time to live of those that have not expired, in milliseconds; 0 without any.
    package let meanMilliseconds: Int64
    /// The share that has expired and is not removed yet, from 0 to 1.
    package let staleShare: Double
}

/// A line of `INFO keyspace`. The counts include expired keys that are not removed yet.
package struct DatabaseStatistics: Hashable, Sendable {
    package let database: Database
    package let keyCount: Int
    package let expiringKeyCount: Int
    /// Hashes that have a field with an expiry time.
    package let expiringHashCount: Int
    /// An estimate of the mean time to live, in milliseconds; 0 if no sample has one.
    package let meanMilliseconds: Int64
}

extension StorePartition {
    fileprivate func statistics(at tableIndex: Int, now: Int64) -> DatabaseStatistics {
        let slot = layout.slot(partition: index, tableIndex: tableIndex)
        var count = 0.0
        var milliseconds = 0.0
        contents.expiries.sample(16) { when, entry in
            guard entry.slot == slot.rawValue, when >= now else { return }
            count += 1
            milliseconds += Double(when) - Double(now)
        }
        let expiringCount = Int(contents.tables[tableIndex].expiringCount)
        return DatabaseStatistics(
            database: Database(slot), keyCount: keyCount(in: slot), expiringKeyCount: expiringCount,
            expiringHashCount: contents.expiringHashCounts[tableIndex],
            meanMilliseconds: expiringCount == 0
                ? 0 : Int64(min(milliseconds / max(count, 1), 9e18)))
    }
}

extension EmbeddedKeyspace {
    /// The served databases that have keys, in ascending order. For the keyspace `databases` only.
    ///
    /// - Parameter now: In Unix milliseconds.
    package func databaseStatistics(now: Int64) -> [DatabaseStatistics] {
        var all: [DatabaseStatistics] = []
        forEachPartition { partition in
            var next = partition.nextServed(from: 0)
            while let tableIndex = next {
                all.append(partition.statistics(at: tableIndex, now: now))
                next = partition.nextServed(from: tableIndex + 1)
            }
        }
        return all.sorted { $0.database < $1.database }
    }

    package func counters() -> KeyspaceCounters {
        var sum = KeyspaceCounters()
        forEachPartition {
            sum.hits += $0.counters.hits
            sum.misses += $0.counters.misses
            sum.expiredKeys += $0.counters.expiredKeys
            sum.expiredFields += $0.counters.expiredFields
            sum.evictedKeys += $0.counters.evictedKeys
        }
        return sum
    }

    /// Changes made to keys since the start.
    package func changeCount() -> UInt64 {
        var sum: UInt64 = 0
        forEachPartition { sum += $0.changes }
        return sum
    }

    /// The keys that blocked clients wait for.
    package func awaitedKeyCount() -> Int {
        var sum = 0
        forEachPartition { sum += $0.awaitedKeyCount }
        return sum
    }

    package func memory() -> KeyspaceMemory {
        var sum = KeyspaceMemory()
        forEachPartition {
            sum.used += $0.bytesUsed
            sum.tables += $0.contents.tablesByteCount
            sum.expiries += $0.contents.expiries.byteCount
            sum.headers += $0.keyCount * Entry.headerBytes
            sum.snapshots += $0.snapshots.reduce(0) { $0 + $1.byteCount }
        }
        return sum
    }

    /// Samples 16 keys of each partition.
    ///
    /// - Parameter now: In Unix milliseconds.
    package func estimateExpiry(now: Int64) -> ExpiryEstimate {
        let limit = 16
        var live = 0.0
        var stale = 0.0
        var milliseconds = 0.0
        forEachPartition { partition in
            let weight = max(1, Double(partition.contents.expiries.count) / Double(limit))
            partition.contents.expiries.sample(limit) { when, _ in
                guard when >= now else {
                    stale += weight
                    return
                }
                live += weight
                milliseconds += weight * (Double(when) - Double(now))
            }
        }
        return ExpiryEstimate(
            meanMilliseconds: Int64(min(milliseconds / max(live, 1), 9e18)),
            staleShare: stale / max(live + stale, 1))
    }
}
