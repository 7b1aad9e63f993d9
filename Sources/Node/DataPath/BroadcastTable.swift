import EmberCluster
import Keyspace

/// The prefixes of the clients that track with `BCAST`, and the keys that have changed under them.
struct BroadcastTable: Sendable {
    /// Maximum number of prefixes of all clients together. Inserting into their sorted array is
    /// O(n).
    private static let subscriptionLimit = 1 << 16

    private struct Prefix {
        let bytes: [UInt8]
        var clients: [UInt64]
    }

    private struct Change {
        let key: [UInt8]
        /// The id of the client that made all changes to the key; 0 if there was no single such
        /// client.
        var author: UInt64

        var cost: Int { InvalidationList.cost(ofKey: key.count) }
    }

    /// The subscribed prefixes, sorted bytewise.
    private var prefixes: [Prefix] = []
    private var subscriptionCount = 0
    /// The changed keys, by index in ``prefixes``. They are sent before that array changes.
    private var changes: [Int: [Change]] = [:]
    /// The approximate size of the invalidations for the recorded changes, in bytes.
    private var cost = 0

    /// Whether the changes exceed the cost limit. Further changes are then not recorded, and all
    /// clients drop their whole cache.
    private var hasOverflowed: Bool { cost > InvalidationList.costLimit }

    var count: Int { prefixes.count }

    func hasRoom(for count: Int) -> Bool { subscriptionCount + count <= Self.subscriptionLimit }

    /// Subscribes a client to prefixes. Each existing prefix moves at most once in the array,
    /// however many are added.
    ///
    /// - Parameter added: The new prefixes, without duplicates.
    mutating func add(_ client: UInt64, to added: [[UInt8]]) {
        var new: [(position: Int, prefix: Prefix)] = []
        for bytes in added.sorted(by: { $0.sortsBefore($1) }) {
            let end = countPrefixes(through: bytes)
            if end > 0, prefixes[end - 1].bytes == bytes {
                prefixes[end - 1].clients.append(client)
            } else {
                new.append((end, Prefix(bytes: bytes, clients: [client])))
            }
        }
        // The new entries begin as a gap at the end, which moves forward and shrinks.
        var gapStart = prefixes.count
        prefixes += new.map(\.prefix)
        for (index, (position, prefix)) in new.enumerated().reversed() {
            for old in (position..<gapStart).reversed() { prefixes.swapAt(old, old + index + 1) }
            prefixes[position + index] = prefix
            gapStart = position
        }
        subscriptionCount += added.count
    }

    /// Unsubscribes a client from prefixes, all of which it must have.
    mutating func remove(_ client: UInt64, from removed: [[UInt8]]) {
        var hasUnused = false
        for bytes in removed {
            let position = countPrefixes(through: bytes) - 1
            prefixes[position].clients.removeAll { $0 == client }
            if prefixes[position].clients.isEmpty { hasUnused = true }
        }
        if hasUnused { prefixes.removeAll(where: \.clients.isEmpty) }
        subscriptionCount -= removed.count
    }

    /// Records a changed key under every prefix that it matches. Each byte of the key narrows the
    /// range of sorted prefixes, and a prefix that ends at that byte is the first of the range.
    mutating func noteChange(of key: UnsafeRawBufferPointer, by author: UInt64) {
        var candidates = prefixes[...]
        var change: Change?
        for length in 0...key.count {
            guard let first = candidates.first, !hasOverflowed else { return }
            if first.bytes.count == length {
                cost += InvalidationList.cost(ofKey: key.count)
                guard !hasOverflowed else { return }
                change = change ?? Change(key: Array(key), author: author)
                changes[candidates.startIndex, default: []].append(change!)
                candidates.removeFirst()
            }
            guard length < key.count else { return }
            let start = candidates.partitioningIndex { $0.bytes[length] >= key[length] }
            let end = candidates.partitioningIndex { $0.bytes[length] > key[length] }
            candidates = candidates[start..<end]
        }
    }

    /// One invalidation for each prefix with changes and each of its clients, as in Redis.
    mutating func moveChanges(to output: inout InvalidationList, skipsOwnChanges: (UInt64) -> Bool)
    {
        guard cost > 0 else { return }
        defer {
            changes = [:]
            cost = 0
        }
        guard !hasOverflowed else {
            for client in prefixes.lazy.flatMap(\.clients) { output.flush(client) }
            return
        }
        for (position, changed) in changes.sorted(by: { $0.key < $1.key }) {
            let merged = Self.merge(changed)
            let all = merged.map(\.key)
            var costByAuthor: [UInt64: Int] = [:]
            for change in merged { costByAuthor[change.author, default: 0] += change.cost }
            let total = costByAuthor.values.reduce(0, +)
            for client in prefixes[position].clients {
                let skipped = skipsOwnChanges(client) ? costByAuthor[client, default: 0] : 0
                guard skipped < total else { continue }
                output.add(for: client, cost: total - skipped) {
                    skipped == 0 ? all : merged.filter { $0.author != client }.map(\.key)
                }
            }
        }
    }

    /// Sorts changes by key, and merges those of the same key.
    private static func merge(_ changes: [Change]) -> [Change] {
        var merged: [Change] = []
        for change in changes.sorted(by: { $0.key.sortsBefore($1.key) }) {
            if merged.last?.key != change.key {
                merged.append(change)
            } else if merged.last?.author != change.author {
                merged[merged.count - 1].author = 0
            }
        }
        return merged
    }

    /// The number of prefixes that do not come after these bytes.
    private func countPrefixes(through bytes: [UInt8]) -> Int {
        prefixes.partitioningIndex { bytes.sortsBefore($0.bytes) }
    }
}
