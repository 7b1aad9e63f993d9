// Which write a reply depends on (see "A reply waits only for what it depends on" in
// DataPath/DESIGN.md).

@_spi(Mutants) import EmberCluster
import RESPCodec

/// For the keys of one partition, the offset in the stream behind their last writes.
///
/// Keys whose hashes collide share an entry, so the answer may be too high, but never too low. An
/// entry is set when the unit of the write has its offset, which is before the partition's lock is
/// released. ``EffectOutput`` does that, through the entry's address.
struct WriteOffsets: ~Copyable {
    typealias Entry = UnsafeMutablePointer<UInt64>

    /// 32 KiB for each partition. Lower: more reads wait for writes of other keys. Higher: more
    /// lookups miss the processor's cache.
    private static let entryCount = 4_096

    private let entries = Entry.allocate(capacity: entryCount + 1)
    /// 0 until the partition has had a sink, so that a store without one never touches the table.
    private var mask: UInt32 = 0
    /// The highest offset that the lookups of the present command have met.
    private(set) var seen: UInt64 = 0

    init() {
        entries.initialize(to: 0)
        barrier.initialize(to: .max)
    }

    deinit { entries.deallocate() }

    /// Every key may have changed up to this offset. It is `UInt64.max` while the partition has no
    /// sink, because its writes have no offsets then.
    var barrier: Entry { entries + Self.entryCount }

    @inline(__always)
    func entry(of hash: UInt32) -> Entry { entries + Int(hash & mask) }

    func lastWrite(of hash: UInt32) -> UInt64 { max(barrier.pointee, entry(of: hash).pointee) }

    /// Forgets all writes, whose offsets may be those of another stream.
    ///
    /// - Parameter offset: The end of the stream that has brought the present keys.
    mutating func restart(at offset: UInt64) {
        mask = UInt32(Self.entryCount - 1)
        entries.initialize(repeating: 0, count: Self.entryCount)
        barrier.pointee = offset
        if Mutant.barrierNotRaised.isPlanted { barrier.pointee = 0 }
    }

    @inline(__always)
    mutating func beginCommand() { seen = barrier.pointee }

    @inline(__always)
    mutating func noteLookup(of hash: UInt32) { seen = max(seen, entry(of: hash).pointee) }
}

extension StorePartition {
    /// The present unit changes the key.
    @inline(__always)
    func noteWrite(of hash: UInt32, isRemoval: Bool = false) {
        if Mutant.removalNotAwaited.isPlanted, isRemoval { return }
        effects?.setAtEndOfUnit(writeOffsets.entry(of: hash))
    }

    /// The present unit changes keys without naming them.
    func noteWriteOfAll() { effects?.setAtEndOfUnit(writeOffsets.barrier) }
}

extension EmbeddedKeyspace {
    /// The offset behind the last write of any of these keys; `UInt64.max` if it is unknown.
    package func lastWrite(of keys: [WatchedKey]) -> UInt64 {
        keys.reduce(0) { offset, key in
            max(offset, withPartition(of: key.slot) { $0.writeOffsets.lastWrite(of: key.hash) })
        }
    }

    /// The same for the keys that a client waits for. The write that has served the waiter has
    /// changed one of them.
    package func lastWrite(of waiter: Waiter) -> UInt64 {
        guard let request = waiter.request else { return 0 }
        return withPartition(of: request.slot) { partition in
            var offset: UInt64 = 0
            request.withFrame { frame in
                for position in request.keys {
                    let hash = partition.hash(of: frame[position])
                    offset = max(offset, partition.writeOffsets.lastWrite(of: hash))
                }
            }
            return offset
        }
    }
}
