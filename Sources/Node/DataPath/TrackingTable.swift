// Client-side caching (Redis documentation, "Client-side caching reference"). The table learns from
// the store's events which clients may have cached a key, and computes their invalidations.
//
// A needless invalidation costs a client one read, but a missing one leaves it with stale data. So
// the table invalidates a key whenever it has no room for the key, or cannot see its changes.

import EmberCluster
package import Keyspace

/// Tells one client to drop keys from its cache.
package struct Invalidation: Hashable, Sendable {
    package let client: UInt64
    /// The keys to drop; nil for all keys.
    package let keys: [[UInt8]]?

    package init(_ client: UInt64, _ keys: [[UInt8]]?) {
        self.client = client
        self.keys = keys
    }
}

/// The keys that the clients of one node may have cached.
package struct TrackingTable: Sendable {
    /// Maximum memory of the keys and their readers. `tracking-table-max-keys` does not limit the
    /// length of keys.
    package static let byteLimit = 256 << 20
    /// Memory of an entry without its key and its readers.
    private static let entryByteCount = 160

    private struct Client {
        /// Whether the client has set `NOLOOP`, and so gets no invalidations for its own writes.
        var skipsOwnChanges = false
        var prefixes: [[UInt8]] = []
    }

    private struct Entry {
        let id: TrackedKey
        let key: [UInt8]
        /// The clients that have read the key, sorted. Disconnected ones stay listed until the key
        /// changes.
        var readers: [UInt64]

        var byteCount: Int { TrackingTable.entryByteCount + key.count + 8 * readers.count }
    }

    private var clients: [UInt64: Client] = [:]
    private var entries: [Entry] = []
    private var positions: [TrackedKey: Int] = [:]
    /// The number of entries of each slot that has some.
    private var slotCounts: [HashSlot: Int] = [:]
    private var byteCount = 0
    private var broadcasts = BroadcastTable()
    private var generator = SplitMix64(seed: 0)
    private var output = InvalidationList()
    /// The sum of the readers of all keys.
    package private(set) var readerCount = 0
    /// `tracking-table-max-keys`; 0 for no limit. It takes effect with the next events.
    package var keyLimit = 1_000_000

    package init() {}

    package var clientCount: Int { clients.count }
    package var keyCount: Int { entries.count }
    package var prefixCount: Int { broadcasts.count }

    // MARK: Clients

    /// Turns `CLIENT TRACKING` on for a client, or changes its options.
    ///
    /// - Parameter prefixes: New ones for `BCAST`. None may overlap with another of this client.
    /// - Returns: False, and nothing is changed, if the table has no room for the prefixes.
    package mutating func enable(
        _ client: UInt64, skipsOwnChanges: Bool = false, adding prefixes: [[UInt8]] = []
    ) -> Bool {
        guard broadcasts.hasRoom(for: prefixes.count) else { return false }
        clients[client, default: Client()].skipsOwnChanges = skipsOwnChanges
        clients[client]?.prefixes += prefixes
        broadcasts.add(client, to: prefixes)
        return true
    }

    package mutating func disable(_ client: UInt64) {
        guard let removed = clients.removeValue(forKey: client) else { return }
        broadcasts.remove(client, from: removed.prefixes)
        if clients.isEmpty { removeAllEntries() }
    }

    // MARK: Events

    /// Records these reads and writes, evicts entries beyond the limits, and returns the
    /// invalidations.
    package mutating func apply(_ events: KeyEvents) -> [Invalidation] {
        guard !clients.isEmpty else { return [] }
        var lostSlots: Set<HashSlot> = []
        var isAllLost = events.droppedCount > 0
        events.forEach { event, key in
            switch event {
            case .notification: break
            case .read(let id, let client): add(client, to: id, key)
            case .change(let id, let author):
                broadcasts.noteChange(of: key, by: author)
                guard let position = positions[id], entries[position].key.elementsEqual(key) else {
                    return
                }
                invalidate(at: position, changedBy: author)
            case .slotLost(let slot): lostSlots.insert(slot)
            case .allLost: isAllLost = true
            }
        }
        if isAllLost { invalidateAll() }
        if !lostSlots.isEmpty { invalidate(lostSlots) }
        broadcasts.moveChanges(to: &output) { [clients] in clients[$0]?.skipsOwnChanges == true }
        while byteCount > Self.byteLimit || keyLimit > 0 && entries.count > keyLimit {
            invalidate(at: Int.random(in: entries.indices, using: &generator))
        }
        return output.take()
    }

    private mutating func add(_ client: UInt64, to id: TrackedKey, _ key: UnsafeRawBufferPointer) {
        guard clients[client] != nil else { return }
        if let position = positions[id] {
            if entries[position].key.elementsEqual(key) { return add(client, at: position) }
            // Another key has the same hash.
            invalidate(at: position)
        }
        let entry = Entry(id: id, key: Array(key), readers: [client])
        positions[id] = entries.count
        entries.append(entry)
        slotCounts[id.slot, default: 0] += 1
        byteCount += entry.byteCount
        readerCount += 1
    }

    private mutating func add(_ client: UInt64, at position: Int) {
        let insertionIndex = entries[position].readers.partitioningIndex { $0 >= client }
        guard entries[position].readers.dropFirst(insertionIndex).first != client else { return }
        entries[position].readers.insert(client, at: insertionIndex)
        byteCount += 8
        readerCount += 1
    }

    // MARK: Invalidating

    /// Removes the entry. The last one takes its position.
    private mutating func invalidate(at position: Int, changedBy author: UInt64 = 0) {
        entries.swapAt(position, entries.count - 1)
        positions[entries[position].id] = position
        let entry = entries.removeLast()
        positions[entry.id] = nil
        let rest = slotCounts[entry.id.slot, default: 1] - 1
        slotCounts[entry.id.slot] = rest > 0 ? rest : nil
        byteCount -= entry.byteCount
        readerCount -= entry.readers.count
        let keys = [entry.key]
        let cost = InvalidationList.cost(ofKey: entry.key.count)
        for reader in entry.readers {
            guard let client = clients[reader], client.prefixes.isEmpty,
                reader != author || !client.skipsOwnChanges
            else { continue }
            output.add(for: reader, cost: cost) { keys }
        }
    }

    /// Invalidates all keys of these slots. Clients with `BCAST` drop their whole cache, because
    /// the table does not know their keys.
    private mutating func invalidate(_ slots: Set<HashSlot>) {
        if slots.contains(where: { slotCounts[$0] != nil }) {
            for position in entries.indices.reversed()
            where slots.contains(entries[position].id.slot) {
                invalidate(at: position)
            }
        }
        for (id, client) in clients where !client.prefixes.isEmpty { output.flush(id) }
    }

    private mutating func invalidateAll() {
        removeAllEntries()
        for id in clients.keys { output.flush(id) }
    }

    private mutating func removeAllEntries() {
        entries = []
        positions = [:]
        slotCounts = [:]
        byteCount = 0
        readerCount = 0
    }
}
