// A reply can send a large string from the block of its entry. Such a block ends with the number of
// its holders: the partition, and each reply that has not left. The last holder frees the block, on
// any thread and without the partition's lock, so a loan outlives a flush or a lost slot.
//
// Only the holder of the partition's lock adds a holder. So a writer that finds none may overwrite
// the value.

import CMalloc
import RESPCodec

extension Entry {
    private typealias HolderCount = UInt32

    /// A larger block counts its holders, and a larger string is lent. Below this size a copy costs
    /// less than a reply in several parts.
    @inline(__always) static var unsharedByteLimit: Int { 32 << 10 }
    @inline(__always) static var holderCountBytes: Int { MemoryLayout<HolderCount>.size }

    @inline(__always) var countsHolders: Bool { blockByteCount > Self.unsharedByteLimit }

    /// Whether a reply still needs the value. Bytes may be appended, but none may be overwritten.
    @inline(__always) var isLent: Bool {
        countsHolders && ember_holders_count(holderCount) > 1
    }

    private var holderCount: UnsafeMutablePointer<HolderCount> {
        (base + wideBlockByteCount - Self.holderCountBytes)
            .assumingMemoryBound(to: HolderCount.self)
    }

    /// The block is new, and counts its holders.
    func setFirstHolder() { holderCount.initialize(to: 1) }

    /// Frees the block if this was its last holder.
    @inline(never)
    func removeHolder() {
        if ember_holders_add(holderCount, -1) == 0 { deallocateBlock(base) }
    }

    fileprivate func lend(_ part: UnsafeRawBufferPointer) -> LentBytes {
        _ = ember_holders_add(holderCount, 1)
        let start = part.baseAddress! - UnsafeRawPointer(base)
        return LentBytes(block: base, range: start..<start + part.count) {
            Entry(base: $0).removeHolder()
        }
    }
}

extension ReplyWriter {
    /// A bulk string with the entry's string, or with a part of it.
    @inline(__always)
    mutating func bulk(_ part: UnsafeRawBufferPointer, of entry: Entry) {
        if part.count > Entry.unsharedByteLimit { largeBulk(part, of: entry) } else { bulk(part) }
    }

    /// A loan keeps the whole block, but only the part counts against the client's limits. So a
    /// small part of a block is copied.
    @inline(never)
    private mutating func largeBulk(_ part: UnsafeRawBufferPointer, of entry: Entry) {
        guard acceptsLoans, part.count >= entry.blockByteCount / 2 else { return bulk(part) }
        bulk(lent: entry.lend(part))
    }
}
