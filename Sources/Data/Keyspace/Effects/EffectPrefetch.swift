import RESPCodec

/// Finds the keys of the next effects for ``KeyPrefetch``.
struct EffectPrefetch: ~Copyable {
    /// Fewer bytes hold too few keys to gain anything.
    private static let byteCountMin = 256

    private var keys = KeyPrefetch()
    private var parser = RequestParser(limits: EffectReader.limits)

    /// Prefetches the first key of each of the next units.
    ///
    /// - Returns: The number of bytes after which the next call is due.
    mutating func fetch(_ stream: UnsafeRawBufferPointer, from partitions: some PartitionAccess)
        -> Int
    {
        guard stream.count >= Self.byteCountMin, let seed = partitions.prefetchSeed else {
            return stream.count
        }
        var rest = stream[...]
        for _ in 0..<KeyPrefetch.groupLimit {
            guard let head = EffectHead(UnsafeRawBufferPointer(rebasing: rest)),
                head.unitByteCount <= rest.count
            else { break }
            let body = rest.prefix(head.unitByteCount).dropFirst(EffectHead.byteCount)
            rest = rest.dropFirst(head.unitByteCount)
            guard head.kind == .commands, let slot = head.slot,
                let key = firstKey(in: UnsafeRawBufferPointer(rebasing: body))
            else { continue }
            keys.add(key, in: slot, seed: seed)
        }
        keys.fetch(from: partitions)
        return stream.count - rest.count
    }

    private mutating func firstKey(in body: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
        guard let frame = parser.nextArray(body)?.frame, frame.count > 1 else { return nil }
        return frame[1]
    }
}
