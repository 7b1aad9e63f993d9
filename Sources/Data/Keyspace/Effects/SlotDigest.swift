package import EmberCluster

/// A sum over the keys of a slot. Two stores with the same keys, values and expiry times have the
/// same digest, whatever the order in which they got them.
package struct SlotDigest: Hashable, Sendable {
    package private(set) var keyCount: Int
    package private(set) var sum: UInt64

    package init(keyCount: Int = 0, sum: UInt64 = 0) {
        self.keyCount = keyCount
        self.sum = sum
    }

    /// The digest of one key.
    init(of entry: Entry, expiry: Int64?) {
        let seed = Self.seed(of: entry, expiry: expiry)
        guard entry.type != .string else {
            self.init(keyCount: 1, sum: SipHash.hash(entry.value, seed: seed))
            return
        }
        let output = ValueOutput(.digest, seed: seed)
        output.write(entry)
        self.init(keyCount: 1, sum: output.digest)
    }

    /// The key of the hash of a value. It depends on no process, so that all stores agree.
    static func seed(of entry: Entry, expiry: Int64?) -> HashSeed {
        let time = HashSeed(low: 0, high: UInt64(bitPattern: expiry ?? .max))
        let key = SipHash.hash(entry.key, seed: time)
        return HashSeed(low: 1 + UInt64(entry.type.rawValue), high: key)
    }

    package static func += (left: inout SlotDigest, right: SlotDigest) {
        left.keyCount += right.keyCount
        left.sum &+= right.sum
    }
}

extension EmbeddedKeyspace {
    /// The digest of the slot's keys, and the sink's offset at which they were so. O(bytes of the
    /// slot), and clients of its partition wait meanwhile.
    package func digest(of slot: HashSlot) -> (digest: SlotDigest, offset: UInt64) {
        withPartition(of: slot) { partition in
            var digest = SlotDigest()
            partition.contents.tables[layout.place(of: slot)].forEach {
                digest += SlotDigest(of: $0, expiry: partition.contents.expiries.when($0))
            }
            return (digest, partition.effects?.sink.offset ?? 0)
        }
    }
}
