// A lookup reads several places in memory, one after the other: table, bucket, entry and value. In
// a large store each read misses the caches, and these waits are half of the work. But a replica, a
// pipeline and a command on many keys know their next keys. They ask for each place for many keys
// in a row, and the processor waits for them together (group prefetching: Chen and others, ICDE
// 2004).

import CMalloc
import EmberCluster
import RESPCodec

/// Brings a group of keys into the processor's caches. It changes no key.
package struct KeyPrefetch: ~Copyable {
    /// One key on its way. Its addresses are valid only while the partition is held.
    struct Lookup {
        /// Nil if the key is left out.
        var partition: UnsafeMutablePointer<StorePartition>?
        fileprivate var bucket: Bucket?
        fileprivate var entry: Entry?
        let hash: UInt32
        let slot: HashSlot

        init(_ hash: UInt32, in slot: HashSlot) {
            self.hash = hash
            self.slot = slot
        }
    }

    /// Keys of one group. Lower: more waits for memory. Higher: the processor cannot wait for more
    /// at once, and other threads wait longer for the partitions.
    package static var groupLimit: Int { 32 }

    private let lookups = UnsafeMutablePointer<Lookup>.allocate(capacity: groupLimit)
    private var count = 0
    /// The partitions that are held, by index. All are nil between two calls.
    private var held: [UnsafeMutablePointer<StorePartition>?] = []

    package init() {}

    deinit { lookups.deallocate() }

    /// Adds a key to the group, which must not be full.
    ///
    /// - Returns: The hash of the key.
    @discardableResult
    mutating func add(_ key: UnsafeRawBufferPointer, in slot: HashSlot, seed: HashSeed) -> UInt32 {
        precondition(count < Self.groupLimit, "the group has \(count) keys")
        let hash = seed.hash(ofKey: key)
        (lookups + count).initialize(to: Lookup(hash, in: slot))
        count &+= 1
        return hash
    }

    /// Prefetches the group, and begins the next one.
    ///
    /// It holds several partitions at once, but never waits for one, so it cannot deadlock. Keys of
    /// a partition that another thread holds are left out.
    package mutating func fetch(from partitions: some PartitionAccess) {
        let group = UnsafeMutableBufferPointer(start: lookups, count: exchange(&count, with: 0))
        guard group.count > 1 else { return }
        let layout = partitions.layout
        while held.count < layout.partitionCount { held.append(nil) }
        held.withUnsafeMutableBufferPointer { held in
            for position in group.indices {
                let index = layout.partition(of: group[position].slot)
                if held[index] == nil { held[index] = partitions.beginPrefetch(index) }
                if held[index]?.pointee.outgrowsCaches == true {
                    group[position].partition = held[index]
                }
            }
            Self.fetch(group)
            for lookup in group {
                let index = layout.partition(of: lookup.slot)
                if held[index].take() != nil { partitions.endPrefetch(index) }
            }
        }
    }

    /// Each loop reads what the one before has asked for, and asks for the next place.
    static func fetch(_ group: UnsafeMutableBufferPointer<Lookup>) {
        for lookup in group {
            guard let partition = lookup.partition else { continue }
            ember_prefetch(partition.pointee.table(of: lookup.slot))
            ember_prefetch(partition.pointee.writeOffsets.entry(of: lookup.hash))
        }
        for index in group.indices {
            let lookup = group[index]
            let table = lookup.partition?.pointee.table(of: lookup.slot)
            guard let bucket = table?.pointee.home(of: lookup.hash) else { continue }
            group[index].bucket = bucket
            bucket.prefetch()
        }
        for index in group.indices { group[index].searchBucket() }
        for index in group.indices {
            guard let entry = group[index].entry else {
                group[index].searchBucket()
                continue
            }
            entry.prefetchValue()
            if entry.expires { group[index].partition?.pointee.contents.expiries.prefetch(entry) }
        }
    }
}

extension KeyPrefetch.Lookup {
    /// Asks for the entry, or else for the next bucket of the chain.
    @inline(__always)
    fileprivate mutating func searchBucket() {
        guard let searched = bucket else { return }
        entry = searched.likelyEntry(for: hash)
        if let entry {
            entry.prefetchKey()
        } else {
            bucket = searched.next
            bucket?.prefetch()
        }
    }
}

extension Bucket {
    @inline(__always)
    func prefetch() { ember_prefetch(base) }
}

extension Entry {
    /// Asks for the head and a short key, which may lie in two cache lines. It reads nothing.
    @inline(__always)
    func prefetchKey() {
        ember_prefetch(base)
        ember_prefetch(base + 47)
    }

    /// Asks for the object, or for the start of the value. The processor goes on by itself when a
    /// command reads a longer one. Most commands walk much of a packed collection.
    @inline(__always)
    fileprivate func prefetchValue() {
        guard !isObject else { return prefetchBytes(at: reference.toOpaque(), count: 128) }
        prefetchBytes(at: valueBase, count: min(valueCount, type == .string ? 256 : 768))
    }
}

extension StorePartition {
    /// A store with fewer keys in each partition mostly stays in the caches.
    var outgrowsCaches: Bool { contents.count >= 1_024 }

    @inline(__always)
    fileprivate func table(of slot: HashSlot) -> UnsafeMutablePointer<SlotTable> {
        contents.tables + layout.tableIndex(of: slot)
    }

    /// See ``PartitionView/prefetch(_:of:into:)``.
    mutating func prefetch(
        _ positions: StrideTo<Int>, of call: KeyspaceCall,
        into lookups: UnsafeMutableBufferPointer<KeyPrefetch.Lookup>
    ) {
        withUnsafeMutablePointer(to: &self) { partition in
            var count = 0
            for position in positions {
                var lookup = KeyPrefetch.Lookup(
                    partition.pointee.hash(of: call.arguments[position]), in: call.slot)
                lookup.partition = partition
                lookups.initializeElement(at: count, to: lookup)
                count &+= 1
            }
            KeyPrefetch.fetch(UnsafeMutableBufferPointer(rebasing: lookups[..<count]))
        }
    }
}
