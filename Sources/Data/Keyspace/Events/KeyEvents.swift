// Keyspace notifications and client-side caching both need to know what happens to keys. A
// partition records that under its lock, and hands the records to a sink when the command or the
// unit ends. So the sink has the reads and writes of one key in the order of their execution,
// whichever threads have executed them.

package import EmberCluster

/// The part that the sender of a command has in client-side caching and in eviction.
public struct Tracker: Hashable, Sendable {
    /// The id of a connection with `CLIENT TRACKING`; 0 for any other sender.
    public var client: UInt64
    /// Whether the client may cache the keys that the command reads.
    public var cachesReads: Bool
    /// False after `CLIENT NO-TOUCH ON`: only `TOUCH` counts as an access to a key.
    public var touchesKeys: Bool
    /// Whether the sender is an export of this cluster. Its `DUMP` and `PEXPIRETIME` count neither
    /// for eviction nor as hits or misses, and it makes no key hot.
    public var isExport: Bool

    /// The defaults describe a sender without tracking.
    @inlinable @inline(__always)
    public init(client: UInt64 = 0, cachesReads: Bool = false, touchesKeys: Bool = true) {
        self.client = client
        self.cachesReads = cachesReads
        self.touchesKeys = touchesKeys
        isExport = false
    }
}

/// One thing that has happened in a store.
package enum KeyEvent: Sendable {
    /// A keyspace notification with this name. The database is nil in the keyspace `slots`.
    case notification(StaticString, in: Database?)
    /// The client has read the key, and may cache it.
    case read(TrackedKey, by: UInt64)
    /// The key has changed. The client is 0 unless it uses tracking.
    case change(TrackedKey, by: UInt64)
    /// The keys of the slot may change elsewhere from now on. The event has no key.
    case slotLost(HashSlot)
    /// All keys are gone, or may change elsewhere from now on. The event has no key.
    case allLost
}

/// The slot and the hash of a key. Two keys rarely share both.
package struct TrackedKey: Hashable, Sendable {
    package let slot: HashSlot
    package let hash: UInt32

    package init(slot: HashSlot, hash: UInt32) {
        self.slot = slot
        self.hash = hash
    }
}

/// Events in order, each with its key.
package struct KeyEvents: Sendable {
    /// Further events are dropped. A request with a million keys stays below this limit, but a
    /// script can make any number of events.
    package static let byteLimit = 128 << 20
    /// A list that has been larger gives its memory back when it is emptied.
    private static let retainedByteLimit = 256 << 10

    private typealias Record = (event: KeyEvent, keyByteCount: Int)

    private var records: [Record] = []
    private var keys: [UInt8] = []
    /// The number of events that did not fit. They came after all others.
    package private(set) var droppedCount = 0

    package init() {}

    package var isEmpty: Bool { records.isEmpty && droppedCount == 0 }
    package var byteCount: Int { keys.count + records.count * MemoryLayout<Record>.stride }

    package mutating func append(
        _ event: KeyEvent, _ key: UnsafeRawBufferPointer = .init(start: nil, count: 0)
    ) {
        guard droppedCount == 0, byteCount + key.count <= Self.byteLimit else {
            droppedCount += 1
            return
        }
        records.append((event, key.count))
        keys += key
    }

    package mutating func append(contentsOf other: KeyEvents) {
        other.forEach { append($0, $1) }
        droppedCount += other.droppedCount
    }

    /// The end of the list, for ``truncate(to:)``.
    typealias Mark = (records: Int, keyBytes: Int, dropped: Int)

    var mark: Mark { (records.count, keys.count, droppedCount) }

    mutating func truncate(to mark: Mark) {
        records.removeLast(records.count - mark.records)
        keys.removeLast(keys.count - mark.keyBytes)
        droppedCount = mark.dropped
    }

    package mutating func removeAll() {
        let keepsCapacity = byteCount <= Self.retainedByteLimit
        records.removeAll(keepingCapacity: keepsCapacity)
        keys.removeAll(keepingCapacity: keepsCapacity)
        droppedCount = 0
    }

    /// Calls `body` with each event and its key, which is valid during that call.
    package func forEach(_ body: (KeyEvent, UnsafeRawBufferPointer) -> Void) {
        keys.withUnsafeBytes { keys in
            var start = 0
            for (event, count) in records {
                body(event, UnsafeRawBufferPointer(rebasing: keys[start..<start + count]))
                start += count
            }
        }
    }
}

/// Takes the events of a store.
package protocol KeyEventSink: AnyObject, Sendable {
    /// Takes the events of one command or unit. The caller holds the lock of a partition.
    func append(_ events: KeyEvents)
}
