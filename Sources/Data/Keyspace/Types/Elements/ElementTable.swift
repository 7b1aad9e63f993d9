// The hash table of large hashes, sets and sorted sets. It uses linear hashing (Litwin, 1980): the
// table grows by splitting one bucket and shrinks by merging two, so no step rehashes everything.
//
// With n buckets, a hash selects the bucket by as many low bits as n - 1 has. If that bucket does
// not exist yet, one bit less selects the bucket that it will be split from.

/// Maps names to values; both are any bytes. An element costs about 7 bytes beside them.
///
/// A copy takes O(pages), and the copies share a page until one of them writes to it. So a copy
/// may be read and released on another thread. Names and values that the table hands out are valid
/// until its next change.
struct ElementTable {
    /// The table splits a bucket when the mean number of elements in a bucket exceeds this. Lower:
    /// more memory for each element. Higher: more bytes to move for each write.
    private static let loadMax = 8
    /// The table merges buckets when the mean falls below this.
    private static let loadMin = 4
    /// Buckets are not merged beyond this number of elements. A client that removes elements in the
    /// order of a scan leaves only those whose hashes select the same few buckets.
    private static let mergedCountLimit = 64
    /// Merges for one removal, so that the table catches up after such a bucket has gone.
    private static let mergeLimit = 16
    /// The first write after a copy duplicates this many buckets: some 20 KiB.
    private static let bucketsPerPage = 64
    /// ``drain(overhead:_:)`` hands out about this many bytes a call.
    private static let drainByteLimit = 32 << 10

    /// The result of a search. It is valid until the table changes.
    struct Lookup {
        fileprivate let hash: UInt64
        fileprivate let bucket: Int
        fileprivate let position: ElementBucket.Position?

        /// Nil if the table does not have the name.
        @inline(__always) var value: UnsafeRawBufferPointer? { position?.record.pair.value }
    }

    let seed: HashSeed
    private var pages = [Page(capacity: 1)]
    private var bucketCount = 1
    private(set) var count = 0
    /// Memory of the buckets and their blobs.
    private var elementBytes = 0

    /// Tables should have different seeds. Otherwise a scan of one table yields elements that all
    /// fall into the same bucket of another, which is slow.
    init(seed: HashSeed) { self.seed = seed }

    /// Begins with the buckets that so many elements need, which spares their splits. The caller
    /// adds at least that many.
    init(seed: HashSeed, expectedCount: Int) {
        self.init(seed: seed)
        while expectedCount > bucketCount * Self.loadMax { split() }
    }

    /// Memory of the table in bytes; allocator overhead is estimated.
    var byteCount: Int { elementBytes &+ 8 &* bucketCount &+ 80 &* pages.count &+ 48 }

    // MARK: One element

    /// Searches a table. It holds no reference, so reading it from an object counts none. It is
    /// valid until the table changes or is released.
    struct Finder {
        fileprivate let seed: HashSeed
        fileprivate let pages: UnsafePointer<Page>
        fileprivate let bucketCount: Int

        @inline(__always)
        fileprivate func lookup(_ name: UnsafeRawBufferPointer) -> Lookup {
            let hash = SipHash.hash(name, seed: seed)
            let index = bucketIndex(of: hash, bucketCount: bucketCount)
            let bucket = pages[index / bucketsPerPage].buckets[index % bucketsPerPage]
            return Lookup(
                hash: hash, bucket: index, position: bucket?.find(name, tag: tag(of: hash)))
        }

        func value(of name: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
            lookup(name).value
        }
    }

    @inline(__always)
    var finder: Finder {
        let pages = pages.withUnsafeBufferPointer { $0.baseAddress.unsafelyUnwrapped }
        return Finder(seed: seed, pages: pages, bucketCount: bucketCount)
    }

    @inline(__always)
    func lookup(_ name: UnsafeRawBufferPointer) -> Lookup {
        withExtendedLifetime(pages) { finder.lookup(name) }
    }

    func value(of name: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? { lookup(name).value }

    /// Neither the name nor the value may point into this table.
    ///
    /// - Returns: Whether the name is new.
    @discardableResult
    mutating func set(_ name: UnsafeRawBufferPointer, to value: UnsafeRawBufferPointer) -> Bool {
        set(name, to: value, at: lookup(name))
    }

    /// Like ``set(_:to:)``, for a caller that has searched for the name already.
    @discardableResult
    mutating func set(
        _ name: UnsafeRawBufferPointer, to value: UnsafeRawBufferPointer, at found: Lookup
    ) -> Bool {
        let element = (name: name, value: value)
        let size = ElementRecord.size(of: element)
        let slot = writableBucket(found.bucket)
        if let index = found.position?.index {
            // The page may have been copied since the search.
            let old = slot.pointee!.position(at: index)
            if old.record.size == size, old.record.blob == nil, ElementRecord.isInline(element) {
                old.record.write(element, hash: found.hash)
                return false
            }
            remove(old, from: slot)
        }
        elementBytes &-= slot.pointee?.byteCount ?? 0
        let (bucket, record) = ElementBucket.appending(
            tag: Self.tag(of: found.hash), size: size, to: slot.pointee)
        record.write(element, hash: found.hash)
        slot.pointee = bucket
        elementBytes &+= bucket.byteCount &+ record.blobByteCount
        count &+= 1
        if count > bucketCount &* Self.loadMax { split() }
        return found.position == nil
    }

    /// The name may point into this table.
    ///
    /// - Returns: Whether the table had the name.
    @discardableResult
    mutating func remove(_ name: UnsafeRawBufferPointer) -> Bool { remove(at: lookup(name)) }

    @discardableResult
    mutating func remove(at found: Lookup) -> Bool {
        guard let index = found.position?.index else { return false }
        let slot = writableBucket(found.bucket)
        remove(slot.pointee!.position(at: index), from: slot)
        for _ in 0..<Self.mergeLimit {
            guard count < (bucketCount &- 1) &* Self.loadMin, merge() else { break }
        }
        return true
    }

    // MARK: Many elements

    @inline(__always)
    func forEach(_ body: (_ name: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> Void)
    {
        for index in 0..<bucketCount {
            if index &+ 2 < bucketCount { bucket(index &+ 2)?.prefetch() }
            visit(index, body)
        }
    }

    /// Visits one bucket. A scan from 0 to 0 visits every element that is there all the time, also
    /// if the table changes between the calls. It may visit one twice if the table shrinks.
    ///
    /// - Returns: The next cursor. It counts with reversed bits, as that of Redis' `dictScan` does.
    func scan(
        from cursor: UInt64,
        _ body: (_ name: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> Void
    ) -> UInt64 {
        let index = Self.bucketIndex(of: cursor, bucketCount: bucketCount)
        let next = self.cursor(after: cursor, bucket: index)
        bucket(Self.bucketIndex(of: next, bucketCount: bucketCount))?.prefetch()
        visit(index, body)
        return next
    }

    private func cursor(after cursor: UInt64, bucket index: Int) -> UInt64 {
        let mask = Self.mask(bucketCount: bucketCount)
        let isSplit = index | (mask &+ 1) >> 1 < bucketCount
        let zeros = ~cursor & UInt64(isSplit ? mask : mask >> 1)
        guard zeros != 0 else { return 0 }
        // The carry runs from the top bit of the bucket's own mask down to the highest zero.
        let bit: UInt64 = 1 << UInt64(63 - zeros.leadingZeroBitCount)
        return cursor & (bit - 1) | bit
    }

    /// Some element, each with nearly the same probability. The table must not be empty.
    func random(using generator: inout some RandomNumberGenerator) -> ElementPair {
        precondition(count > 0, "a random element of an empty table")
        // A bucket is accepted in proportion to its size. Few buckets are larger than this.
        let bound = 2 &* count / bucketCount &+ Self.loadMax
        var index = 0
        for _ in 0..<64 {
            index = Int.random(in: 0..<bucketCount, using: &generator)
            guard let bucket = bucket(index) else { continue }
            bucket.prefetch()
            let drawn = Int.random(in: 0..<max(bound, bucket.count), using: &generator)
            if drawn < bucket.count { return bucket.position(at: drawn).record.pair }
        }
        // Nearly all buckets are empty; see `mergedCountLimit`.
        while bucket(index) == nil { index = index &+ 1 < bucketCount ? index &+ 1 : 0 }
        let found = bucket(index)!
        return found.position(at: .random(in: 0..<found.count, using: &generator)).record.pair
    }

    /// Hands out some elements and releases their pages. After the first call, the table is good
    /// for nothing but further calls.
    ///
    /// - Parameter overhead: The bytes that `body` may write beside each element.
    /// - Returns: Whether elements are left.
    mutating func drain(
        overhead: Int = 0,
        _ body: (_ name: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> Void
    ) -> Bool {
        var bytes = 0
        var visited = 0
        while visited < count, bytes < Self.drainByteLimit {
            bucketCount -= 1
            if bucketCount >= 2 { bucket(bucketCount - 2)?.prefetch() }
            visit(bucketCount) { name, value in
                body(name, value)
                bytes += name.count + value.count + overhead + 1
                visited += 1
            }
            if bucketCount % Self.bucketsPerPage == 0 { pages.removeLast() }
        }
        count -= visited
        return count > 0
    }

    /// See ``ValueObject/relocate(_:by:)``. A piece is a bucket.
    mutating func relocate(_ piece: Int, by relocation: inout Relocation) -> Bool {
        guard piece < bucketCount else { return false }
        if piece == 0 { relocation.relocate(&pages) }
        let (page, offset) = piece.quotientAndRemainder(dividingBy: Self.bucketsPerPage)
        if isKnownUniquelyReferenced(&pages[page].owner) {
            if offset == 0 { pages[page].relocate(by: &relocation) }
            pages[page].buckets[offset]?.relocate(by: &relocation)
        }
        return piece + 1 < bucketCount
    }

    /// For tests: each element is found in its bucket, and the sums are right.
    func checkInvariants() {
        var found = 0
        var bytes = 0
        for index in 0..<bucketCount {
            bytes += bucket(index)?.byteCount ?? 0
            bucket(index)?.forEach { position in
                let start = lookup(position.record.pair.name).position?.record.start
                precondition(start == position.record.start, "a stray element in bucket \(index)")
                found += 1
                bytes += position.record.blobByteCount
            }
        }
        precondition(found == count, "\(found) elements, counted \(count)")
        precondition(bytes == elementBytes, "\(bytes) bytes, counted \(elementBytes)")
    }

    // MARK: Buckets

    private typealias Slot = UnsafeMutablePointer<ElementBucket?>

    private static func tag(of hash: UInt64) -> UInt8 { UInt8(truncatingIfNeeded: hash >> 56) }

    /// The bits of a hash that select a bucket.
    private static func mask(bucketCount: Int) -> Int {
        1 &<< (Int.bitWidth &- (bucketCount &- 1).leadingZeroBitCount) &- 1
    }

    @inline(__always)
    private static func bucketIndex(of hash: UInt64, bucketCount: Int) -> Int {
        let mask = mask(bucketCount: bucketCount)
        let index = Int(truncatingIfNeeded: hash) & mask
        return index < bucketCount ? index : index & (mask >> 1)
    }

    @inline(__always)
    private func bucket(_ index: Int) -> ElementBucket? {
        pages[index / Self.bucketsPerPage].buckets[index % Self.bucketsPerPage]
    }

    @inline(__always)
    private func visit(
        _ index: Int, _ body: (UnsafeRawBufferPointer, UnsafeRawBufferPointer) -> Void
    ) {
        bucket(index)?.forEach { position in
            let (name, value) = position.record.pair
            body(name, value)
        }
    }

    /// Copies the bucket's page if it is shared.
    @inline(__always)
    private mutating func writableBucket(_ index: Int) -> Slot {
        let page = index / Self.bucketsPerPage
        if !isKnownUniquelyReferenced(&pages[page].owner) {
            pages[page] = pages[page].copy(capacity: pages[page].owner.buckets.count)
        }
        return pages[page].buckets + index % Self.bucketsPerPage
    }

    private mutating func remove(_ position: ElementBucket.Position, from slot: Slot) {
        let old = slot.pointee!
        elementBytes &-= old.byteCount &+ position.record.blobByteCount
        slot.pointee = old.removing(position)
        elementBytes &+= slot.pointee?.byteCount ?? 0
        count &-= 1
    }

    /// The bit in which a bucket's index differs from that of the bucket it is split from.
    private static func topBit(of index: Int) -> Int {
        1 &<< (Int.bitWidth &- 1 &- index.leadingZeroBitCount)
    }

    private mutating func split() {
        let new = bucketCount
        if new % Self.bucketsPerPage == 0 {
            pages.append(Page(capacity: Self.bucketsPerPage))
        } else if new == pages[0].owner.buckets.count {
            // The first page starts small, for tables with a few long elements.
            pages[0] = pages[0].copy(capacity: 2 * new)
        }
        bucketCount += 1
        let bit = Self.topBit(of: new)
        let source = writableBucket(new ^ bit)
        let target = writableBucket(new)
        guard let old = source.pointee else { return }
        elementBytes -= old.byteCount
        let (kept, moved) = old.splitting { [seed] record in
            let stored = record.blob?.takeUnretainedValue().header.hash
            return (stored ?? SipHash.hash(record.pair.name, seed: seed)) & UInt64(bit) != 0
        }
        source.pointee = kept
        target.pointee = moved
        elementBytes += (kept?.byteCount ?? 0) + (moved?.byteCount ?? 0)
    }

    /// Merges the last bucket into the one that it was split from, unless they are too large.
    private mutating func merge() -> Bool {
        let last = bucketCount - 1
        let origin = last ^ Self.topBit(of: last)
        if let moved = bucket(last) {
            let kept = bucket(origin)
            guard moved.count + (kept?.count ?? 0) <= Self.mergedCountLimit else { return false }
            elementBytes -= moved.byteCount + (kept?.byteCount ?? 0)
            let source = writableBucket(last)
            let target = writableBucket(origin)
            target.pointee = ElementBucket.merging(target.pointee, source.pointee)
            source.pointee = nil
            elementBytes += target.pointee!.byteCount
        }
        bucketCount = last
        if last % Self.bucketsPerPage == 0 { pages.removeLast() }
        return true
    }
}

/// Some buckets with consecutive indices: the unit of copy-on-write.
private struct Page {
    /// Frees the buckets when the last table has released the page.
    final class Owner {
        let buckets: UnsafeMutableBufferPointer<ElementBucket?>

        init(capacity: Int) {
            buckets = .allocate(capacity: capacity)
            buckets.initialize(repeating: nil)
        }

        deinit {
            for bucket in buckets { bucket?.free() }
            buckets.deallocate()
        }
    }

    var owner: Owner
    /// The owner's buckets. A read through this pointer counts no references.
    let buckets: UnsafeMutablePointer<ElementBucket?>

    init(capacity: Int) {
        owner = Owner(capacity: capacity)
        buckets = owner.buckets.baseAddress!
    }

    @inline(never)
    func copy(capacity: Int) -> Page {
        let copy = Page(capacity: capacity)
        withExtendedLifetime(owner) {
            for index in owner.buckets.indices { copy.buckets[index] = buckets[index]?.copy() }
        }
        return copy
    }

    /// Moves the owner and its array, but not the buckets. No other table may share the page.
    mutating func relocate(by relocation: inout Relocation) {
        let old = owner.buckets
        guard
            relocation.selects(object: owner)
                || relocation.selects(buckets, byteCount: UnsafeRawBufferPointer(old).count)
        else { return }
        let moved = Page(capacity: old.count)
        for index in old.indices { moved.buckets[index] = old[index].take() }
        self = moved
    }
}
