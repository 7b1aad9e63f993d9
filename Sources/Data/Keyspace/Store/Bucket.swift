// A bucket is one cache line:
//
//      0      bits 0-6: which of the seven cells are taken; bit 7: chained
//      1-7    one tag (high byte of the hash) for each cell
//      8-63   seven entry pointers; when chained, the seventh is the next bucket instead
//
// So a lookup touches one line, and an entry only when its tag matches. In a chain every bucket
// but the last is full and none is empty.

struct Bucket: Equatable {
    static let byteCount = 64
    private static let chainedBit: UInt64 = 0x80

    let base: UnsafeMutableRawPointer

    static func allocate() -> Bucket {
        let bucket = Bucket(base: allocateBlock(byteCount: byteCount))
        bucket.clearAll()
        return bucket
    }

    /// Pointers in places that are not taken are never read, so the first word is enough.
    func clearAll() { word = 0 }

    var isEmpty: Bool { word & 0xFF == 0 }
    var isChained: Bool { word & Self.chainedBit != 0 }

    private var word: UInt64 {
        @inline(__always) get { base.load(as: UInt64.self) }
        nonmutating set { base.storeBytes(of: newValue, as: UInt64.self) }
    }

    var next: Bucket? {
        guard isChained else { return nil }
        return Bucket(base: base.load(fromByteOffset: 56, as: UnsafeMutableRawPointer.self))
    }

    private func link(to next: UnsafeMutableRawPointer) {
        base.storeBytes(of: next, toByteOffset: 56, as: UnsafeMutableRawPointer.self)
    }

    func entry(at cell: Int) -> Entry {
        Entry(base: base.load(fromByteOffset: 8 &+ 8 &* cell, as: UnsafeMutableRawPointer.self))
    }

    /// Replaces the entry at a taken cell by one with the same hash.
    func replace(at cell: Int, by entry: Entry) {
        base.storeBytes(
            of: entry.base, toByteOffset: 8 &+ 8 &* cell, as: UnsafeMutableRawPointer.self)
    }

    private func set(_ entry: Entry, at cell: Int) {
        replace(at: cell, by: entry)
        let tagShift = UInt64(8 &* (cell &+ 1))
        word =
            word & ~(0xFF &<< tagShift) | UInt64(tag(of: entry.hash)) &<< tagShift
            | 1 &<< UInt64(cell)
    }

    private func clear(_ cell: Int) { word &= ~(1 &<< UInt64(cell)) }

    /// Sets the highest bit of each tag in the word that matches. It may also set that of the next
    /// tag, which the comparison of the key then refuses.
    @inline(__always)
    private static func candidates(in word: UInt64, for hash: UInt32) -> UInt64 {
        let different = word ^ (UInt64(tag(of: hash)) &* 0x0101_0101_0101_0101)
        return (different &- 0x0101_0101_0101_0100) & ~different & 0x8080_8080_8080_8000
    }

    /// The first entry of this bucket whose tag matches. The entry itself is not read.
    @inline(__always)
    func likelyEntry(for hash: UInt32) -> Entry? {
        let cell = Self.candidates(in: word, for: hash).trailingZeroBitCount &>> 3 &- 1
        return (word & 0x7F) &>> UInt64(cell) & 1 != 0 ? entry(at: cell) : nil
    }

    // MARK: Chains that begin here

    @inline(__always)
    func find(_ key: UnsafeRawBufferPointer, hash: UInt32) -> (bucket: Bucket, cell: Int)? {
        var bucket = self
        while true {
            let word = bucket.word
            var candidates = Self.candidates(in: word, for: hash)
            while candidates != 0 {
                let cell = candidates.trailingZeroBitCount &>> 3 &- 1
                if word &>> UInt64(cell) & 1 != 0,
                    bucket.entry(at: cell).hasKey(key, hash: hash)
                {
                    return (bucket, cell)
                }
                candidates &= candidates &- 1
            }
            guard word & Self.chainedBit != 0, let next = bucket.next else { return nil }
            bucket = next
        }
    }

    /// Puts an entry that is not in the chain yet; the number of buckets that were added (0 or 1).
    @discardableResult
    func insert(_ entry: Entry) -> Int {
        var bucket = self
        while let next = bucket.next { bucket = next }
        let free = ~bucket.word & 0x7F
        if free != 0 {
            bucket.set(entry, at: free.trailingZeroBitCount)
            return 0
        }
        let added = Bucket.allocate()
        added.set(bucket.entry(at: 6), at: 0)
        added.set(entry, at: 1)
        bucket.clear(6)
        bucket.word |= Self.chainedBit
        bucket.link(to: added.base)
        return 1
    }

    /// Takes an entry that is in the chain out of it; the number of buckets freed (0 or 1).
    @discardableResult
    func remove(_ entry: Entry) -> Int {
        var hole: (bucket: Bucket, cell: Int)?
        var parent: Bucket?
        var last = self
        while true {
            if hole == nil, let cell = last.cell(of: entry) { hole = (last, cell) }
            guard let next = last.next else { break }
            parent = last
            last = next
        }
        guard let hole else { preconditionFailure("the entry is not in this chain") }
        let cell = last.highestCell
        if hole != (last, cell) { hole.bucket.set(last.entry(at: cell), at: hole.cell) }
        last.clear(cell)
        guard last.isEmpty, let parent else { return 0 }
        parent.word &= ~Self.chainedBit
        deallocateBlock(last.base)
        return 1
    }

    private func cell(of entry: Entry) -> Int? {
        var taken = word & 0x7F
        while taken != 0 {
            let cell = taken.trailingZeroBitCount
            if self.entry(at: cell) == entry { return cell }
            taken &= taken &- 1
        }
        return nil
    }

    private var highestCell: Int { 63 &- (word & 0x7F).leadingZeroBitCount }

    @inline(__always)
    func forEach(_ body: (Entry) -> Void) {
        var bucket = self
        while true {
            bucket.forEachOwn(body)
            guard let next = bucket.next else { return }
            bucket = next
        }
    }

    /// The entries of this bucket, without those of its chain.
    @inline(__always)
    func forEachOwn(_ body: (Entry) -> Void) {
        var taken = word & 0x7F
        while taken != 0 {
            body(entry(at: taken.trailingZeroBitCount))
            taken &= taken &- 1
        }
    }

    /// Moves the buckets that are chained to this one.
    func relocateChain(by relocation: inout Relocation) {
        var bucket = self
        while let next = bucket.next {
            let moved = relocation.relocated(next.base, byteCount: Self.byteCount)
            bucket.link(to: moved)
            bucket = Bucket(base: moved)
        }
    }

    /// Frees the buckets chained to this one; their number. This one is then empty.
    func freeChain() -> Int {
        var freed = 0
        var rest = next
        clearAll()
        while let bucket = rest {
            rest = bucket.next
            deallocateBlock(bucket.base)
            freed += 1
        }
        return freed
    }
}

private func tag(of hash: UInt32) -> UInt8 { UInt8(truncatingIfNeeded: hash &>> 24) }
