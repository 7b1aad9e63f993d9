package import EmberCluster

/// The memory that keys take in an empty store, for the checks before a restore.
///
/// A fixed overhead for each key would be wrong by a quarter in both directions, because the
/// allocator rounds each block up. A restore would then refuse keys that the same node has held, or
/// fill the node and stop halfway. So this follows the layouts of `Keyspace`, which emberctl does
/// not link. A test compares the two.
package struct StoreFootprint {
    private static let bucketByteCount = 64
    private static let keysPerBucket = 5
    /// The largest collection that is assumed to be packed into its key's entry. A larger one may
    /// be a separate object, whose size already includes the allocator's rounding.
    private static let packedByteLimit = 1_024
    private static let referenceByteCount = 24

    private var keyCounts = [Int](repeating: 0, count: HashSlot.count)

    package init() {}

    /// The bytes of one key with its value.
    package static func byteCount(name: Int, value: Int, isString: Bool) -> Int {
        guard isString || value <= packedByteLimit else {
            return byteCount(name: name, value: referenceByteCount, isString: false) + value
        }
        // A large entry has a header of 28 bytes, and a small one of 16.
        let small = blockSize(for: 16 + name + value)
        return small < 512 && name < 256 ? small : blockSize(for: 28 + name + value)
    }

    /// Counts one more key in the hash table of its slot.
    ///
    /// - Returns: The bytes by which that table grows. It doubles when it is full.
    package mutating func addKey(to slot: HashSlot) -> Int {
        let count = keyCounts[slot.index]
        keyCounts[slot.index] += 1
        guard count > 0 else { return Self.bucketByteCount }
        let (buckets, rest) = count.quotientAndRemainder(dividingBy: Self.keysPerBucket)
        return rest == 0 && buckets.nonzeroBitCount == 1 ? buckets * Self.bucketByteCount : 0
    }

    /// The size to which the allocator rounds a request up: a multiple of 16 bytes, and from 128
    /// bytes to 64 KiB one of four sizes per power of two.
    private static func blockSize(for byteCount: Int) -> Int {
        let power = 1 << (Int.bitWidth - 1 - (byteCount - 1).leadingZeroBitCount)
        let step = (129...64 << 10).contains(byteCount) ? power / 4 : 16
        return (byteCount + step - 1) / step * step
    }
}
