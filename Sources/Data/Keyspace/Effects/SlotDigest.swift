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

    /// Stands for a slot that lost its keys while its digest was made.
    package static let unknown = SlotDigest(keyCount: 0, sum: .max)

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

/// The digest of one slot at one moment, while it is made in steps. It may be dropped at any time.
package struct PendingDigest: Sendable {
    package let slot: HashSlot
    /// The sink's offset at that moment.
    package let offset: UInt64
    /// Nil for a slot without keys.
    fileprivate let snapshot: SlotSnapshot?
}

extension EmbeddedKeyspace {
    /// Begins the digest of the slot's keys as they are now. O(1).
    package func beginDigest(of slot: HashSlot) -> PendingDigest {
        withPartition(of: slot) { partition in
            let snapshot =
                partition.keyCount(in: slot) == 0
                ? nil : partition.snapshot(of: slot, as: .digest, byteLimit: 128 << 10)
            return PendingDigest(
                slot: slot, offset: partition.effects?.sink.offset ?? 0, snapshot: snapshot)
        }
    }

    /// Hashes the next piece of the slot. Clients of its partition wait meanwhile.
    ///
    /// - Returns: The digest after the last piece, and nil before.
    package func advance(_ pending: PendingDigest) -> SlotDigest? {
        guard let snapshot = pending.snapshot else { return SlotDigest() }
        return withPartition(of: pending.slot) { partition in
            guard snapshot.state == .running else { return .unknown }
            _ = partition.read(snapshot)
            guard snapshot.isAtEnd else { return nil }
            partition.end(snapshot)
            return snapshot.digest
        }
    }

    /// The digest of the slot's keys, and the sink's offset at which they were so. O(bytes of the
    /// slot), and clients of its partition wait meanwhile. So a node calls it for small slots only.
    package func digest(of slot: HashSlot) -> (digest: SlotDigest, offset: UInt64) {
        withPartition(of: slot) { partition in
            var digest = SlotDigest()
            partition.contents.tables[layout.tableIndex(of: slot)].forEach {
                digest += SlotDigest(of: $0, expiry: partition.contents.expiries.when($0))
            }
            return (digest, partition.effects?.sink.offset ?? 0)
        }
    }
}
