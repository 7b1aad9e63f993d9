// A lookup reads three places in memory, one after the other: table, bucket and entry. In a large
// store each read misses the caches, and these waits are half of a replica's work. But a replica
// knows the next keys. It reads each of the three places for many keys in a row, and the processor
// waits for them together (group prefetching: Chen and others, ICDE 2004).

import RESPCodec

/// Brings the keys of the next effects into the processor's caches. It changes no key.
struct KeyPrefetch: ~Copyable {
    fileprivate struct Lookup {
        let key: UnsafeRawBufferPointer
        let table: Int
        var hash: UInt32 = 0
        var bucket: Bucket?
        var entry: Entry?
    }

    /// The memory of so many keys fits the second cache: 64 KiB.
    private static let unitLimit = 256
    /// Fewer bytes hold too few keys of each partition to gain anything.
    private static let byteCountMin = 2 << 10

    /// By partition. Empty between two calls.
    private var lookups: [[Lookup]] = []
    private var parser = RequestParser(limits: EffectReader.limits)

    /// Prefetches the first key of each of the next units.
    ///
    /// - Returns: The number of bytes after which the next call is due.
    mutating func fetch<Partitions>(
        _ stream: UnsafeRawBufferPointer, in keyspace: EmbeddedKeyspace<Partitions>
    ) -> Int {
        guard stream.count >= Self.byteCountMin else { return stream.count }
        let byteCount = gather(stream, keyspace.layout)
        for index in lookups.indices where !lookups[index].isEmpty {
            keyspace.partitions.withPartition(index) { $0.fetch(&lookups[index]) }
            lookups[index].removeAll(keepingCapacity: true)
        }
        return byteCount
    }

    private mutating func gather(_ stream: UnsafeRawBufferPointer, _ layout: PartitionLayout) -> Int
    {
        while lookups.count < layout.partitionCount { lookups.append([]) }
        var rest = stream[...]
        for _ in 0..<Self.unitLimit {
            guard let head = EffectHead(UnsafeRawBufferPointer(rebasing: rest)),
                head.unitByteCount <= rest.count
            else { break }
            let body = rest.prefix(head.unitByteCount).dropFirst(EffectHead.byteCount)
            rest = rest.dropFirst(head.unitByteCount)
            guard head.kind == .commands, let slot = head.slot,
                let key = firstKey(in: UnsafeRawBufferPointer(rebasing: body))
            else { continue }
            lookups[layout.partition(of: slot)].append(
                Lookup(key: key, table: layout.tableIndex(of: slot)))
        }
        return stream.count - rest.count
    }

    private mutating func firstKey(in body: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
        // The arguments of an inline command would be in the parser's memory, and not in the
        // stream.
        guard body.first == UInt8(ascii: "*") else { return nil }
        guard case .request(let frame, _) = parser.next(body) else {
            // It would go on in the middle of this command.
            parser = RequestParser(limits: EffectReader.limits)
            return nil
        }
        return frame.count > 1 ? frame[1] : nil
    }
}

extension StorePartition {
    /// Each loop is short, so that the processor runs ahead through many of its reads.
    fileprivate func fetch(_ lookups: inout [KeyPrefetch.Lookup]) {
        let tables = contents.tables
        for index in lookups.indices { lookups[index].hash = hash(of: lookups[index].key) }
        lookups.withUnsafeMutableBufferPointer { lookups in
            for index in lookups.indices {
                lookups[index].bucket = tables[lookups[index].table].home(of: lookups[index].hash)
            }
            for index in lookups.indices {
                lookups[index].entry = lookups[index].bucket?.likelyEntry(for: lookups[index].hash)
            }
            // Head and key may lie in two cache lines. The compiler would drop a read whose result
            // is not stored.
            for index in lookups.indices {
                lookups[index].hash = UInt32(lookups[index].entry?.key.last ?? 0)
            }
        }
    }
}
