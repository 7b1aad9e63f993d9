// A small sorted set is packed into its entry: the number of members as a UInt16, then their
// `ScoreRecords`. A large one is a `SortedSetObject`. Commands read both through `SortedSet`, and
// change both through the functions of `PartitionView` below.

import RESPCodec

/// Reads the sorted set of an entry, until the entry changes.
struct SortedSet {
    static let headerBytes = 2
    /// A write moves the bytes of a packed set, so no setting lets it grow beyond this.
    private static let packedByteLimit = 64 << 10

    private let object: Unmanaged<SortedSetObject>?
    private let records: ScoreRecords
    let count: Int

    /// A missing key counts as an empty set.
    @inline(__always)
    init(_ entry: Entry?) {
        guard let entry, entry.isObject else {
            self.init(packed: entry?.value ?? UnsafeRawBufferPointer(start: nil, count: 0))
            return
        }
        self.init(entry.object(as: SortedSetObject.self))
    }

    @inline(__always)
    init(packed: UnsafeRawBufferPointer) {
        object = nil
        records = ScoreRecords(UnsafeRawBufferPointer(rebasing: packed.dropFirst(Self.headerBytes)))
        count = packed.isEmpty ? 0 : Int(packed.loadUnaligned(as: UInt16.self))
    }

    @inline(__always)
    private init(_ object: SortedSetObject) {
        self.object = .passUnretained(object)
        records = ScoreRecords(UnsafeRawBufferPointer(start: nil, count: 0))
        count = object.count
    }

    /// The table from names to packed scores; nil for a packed set.
    var scores: ElementTable? { object?.takeUnretainedValue().members.scores }

    /// The names and packed scores of a packed set.
    var packedElements: ListedElements { records.elements }

    func score(of name: UnsafeRawBufferPointer) -> Double? {
        guard let object else { return records.find(name)?.score }
        return object._withUnsafeGuaranteedRef { $0.members.scores.finder }.value(of: name)
            .map(PackedScore.read)
    }

    /// The score of a member, and the number of members in front of it.
    func position(of name: UnsafeRawBufferPointer) -> (score: Double, rank: Int)? {
        guard object != nil else { return records.find(name).map { ($0.score, $0.rank) } }
        return score(of: name).map { ($0, rank(of: .before(ScoredMember(name, score: $0)))) }
    }

    /// The names are valid until the set changes.
    func members(_ ranks: Range<Int>) -> [ScoredMember] {
        var members: [ScoredMember] = []
        members.reserveCapacity(ranks.count)
        visit(ranks) { member in
            members.append(member)
            return true
        }
        return members
    }

    /// The number of members in front of the bound.
    func rank(of bound: SortedSetBound) -> Int {
        guard let object else { return records.position(of: bound).rank }
        return object.takeUnretainedValue().members.order.rank(of: bound)
    }

    func ranks(from lower: SortedSetBound, to upper: SortedSetBound) -> Range<Int> {
        let start = rank(of: lower)
        return start..<max(start, rank(of: upper))
    }

    /// Visits members for as long as `body` returns true.
    func visit(_ ranks: Range<Int>, reversed: Bool = false, while body: (ScoredMember) -> Bool) {
        if let object {
            _ = object.takeUnretainedValue().members.order.visit(ranks, reversed: reversed, body)
        } else {
            _ = records.visit(ranks, reversed: reversed, body)
        }
    }

    /// Whether a set of this size stays packed.
    static func fits(count: Int, nameBytes: Int, recordBytes: Int, _ limits: EncodingLimits) -> Bool
    {
        count <= limits.sortedSetEntries && nameBytes <= limits.sortedSetValueBytes
            && recordBytes <= packedByteLimit
    }
}

/// Calls `body` with each member in order.
func forEachMember(
    ofSortedSet entry: Entry, _ body: (_ name: UnsafeRawBufferPointer, _ score: Double) -> Void
) {
    let set = SortedSet(entry)
    set.visit(0..<set.count) { member in
        body(member.name, member.score)
        return true
    }
}

extension PartitionView {
    /// Adds a member or changes its score.
    ///
    /// - Parameter newScore: Gets the present score, or nil for a new member. With the result nil,
    ///   nothing changes.
    @inline(__always)
    mutating func updateMember(
        _ name: UnsafeRawBufferPointer, ofSortedSet entry: inout Entry,
        newScore: (Double?) -> Double?
    ) {
        guard !entry.isObject else {
            return entry.object(as: SortedSetObject.self).members.update(name, newScore: newScore)
        }
        let old = records(of: entry).find(name)
        guard let score = newScore(old?.score) else { return }
        if let old { spliceRecords(&entry, old.offsets, byteCount: 0, countChange: -1) }
        insert(ScoredMember(name, score: score), intoPacked: &entry)
    }

    /// Returns whether the set had the member.
    mutating func removeMember(_ name: UnsafeRawBufferPointer, ofSortedSet entry: inout Entry)
        -> Bool
    {
        guard !entry.isObject else {
            return entry.object(as: SortedSetObject.self).members.remove(name)
        }
        guard let offsets = records(of: entry).find(name)?.offsets else { return false }
        spliceRecords(&entry, offsets, byteCount: 0, countChange: -1)
        return true
    }

    /// Removes at least one member, and the key with the last one. Also reports the change.
    mutating func removeRanks(_ ranks: Range<Int>, ofSortedSet entry: Entry, by event: StaticString)
    {
        notify(.sortedSet, event, entry.key)
        guard ranks.count < SortedSet(entry).count else { return didShrink(entry, isEmpty: true) }
        var entry = entry
        if entry.isObject {
            entry.object(as: SortedSetObject.self).members.remove(ranks)
        } else {
            let offsets = records(of: entry).offsets(of: ranks)
            spliceRecords(&entry, offsets, byteCount: 0, countChange: -ranks.count)
        }
        didChange(entry)
    }

    /// Gives a missing key a sorted set without members. The caller must add one.
    mutating func createSortedSet(_ call: KeyspaceCall, room: Int) -> Entry {
        var entry = create(
            .sortedSet, call.arguments[1], in: call.slot, room: SortedSet.headerBytes + room)
        splice(&entry, 0..<0, count: SortedSet.headerBytes).storeBytes(of: 0, as: UInt16.self)
        return entry
    }

    private func records(of entry: Entry) -> ScoreRecords {
        ScoreRecords(UnsafeRawBufferPointer(rebasing: entry.value[SortedSet.headerBytes...]))
    }

    private mutating func insert(_ member: ScoredMember, intoPacked entry: inout Entry) {
        let records = records(of: entry)
        let byteCount = member.recordByteCount
        guard
            SortedSet.fits(
                count: SortedSet(entry).count + 1, nameBytes: member.name.count,
                recordBytes: records.bytes.count + byteCount, context.limits)
        else {
            let set = SortedSet(entry)
            var members = LargeSortedSet(context, ordered: set.members(0..<set.count))
            members.update(member.name) { _ in member.score }
            return convert(&entry, to: SortedSetObject(members))
        }
        let offset = records.position(of: .before(member)).offset
        member.writeRecord(
            to: spliceRecords(&entry, offset..<offset, byteCount: byteCount, countChange: 1))
    }

    @discardableResult
    private mutating func spliceRecords(
        _ entry: inout Entry, _ offsets: Range<Int>, byteCount: Int, countChange: Int
    ) -> UnsafeMutableRawPointer {
        let count = UInt16(SortedSet(entry).count + countChange)
        let start = SortedSet.headerBytes + offsets.lowerBound
        let gap = splice(&entry, start..<start + offsets.count, count: byteCount)
        (gap - start).storeBytes(of: count, as: UInt16.self)
        return gap
    }
}
