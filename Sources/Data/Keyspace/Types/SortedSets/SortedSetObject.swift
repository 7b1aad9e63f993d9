import RDBFormat

/// A sorted set of any size. Both parts hold every member, and both are copied on write.
struct LargeSortedSet {
    /// Maps each name to its ``PackedScore``.
    private(set) var scores: ElementTable
    private(set) var order = ScoreTree()

    init(_ context: ValueContext, expectedCount: Int) {
        scores = ElementTable(seed: context.seed, expectedCount: expectedCount)
    }

    /// - Parameters:
    ///   - members: In ascending order, with different names.
    ///   - scores: Their table, if the caller has made it already.
    init(_ context: ValueContext, ordered members: [ScoredMember], scores: ElementTable? = nil) {
        order = ScoreTree(ordered: members)
        if let scores {
            self.scores = scores
            return
        }
        var table = ElementTable(seed: context.seed, expectedCount: members.count)
        for member in members {
            PackedScore(member.score).withBytes { _ = table.set(member.name, to: $0) }
        }
        self.scores = table
    }

    /// - Parameter newScore: Gets the present score, or nil for a new member. With the result nil,
    ///   nothing changes.
    mutating func update(_ name: UnsafeRawBufferPointer, newScore: (Double?) -> Double?) {
        let found = scores.lookup(name)
        let old = found.value.map(PackedScore.read)
        guard let score = newScore(old) else { return }
        PackedScore(score).withBytes { _ = scores.set(name, to: $0, at: found) }
        if let old { order.remove(ScoredMember(name, score: old)) }
        order.insert(ScoredMember(name, score: score))
    }

    mutating func remove(_ name: UnsafeRawBufferPointer) -> Bool {
        let found = scores.lookup(name)
        guard let score = found.value.map(PackedScore.read) else { return false }
        scores.remove(at: found)
        order.remove(ScoredMember(name, score: score))
        return true
    }

    mutating func remove(_ ranks: Range<Int>) {
        order.remove(ranks) { scores.remove($0.name) }
    }

    mutating func relocate(_ piece: Int, by relocation: inout Relocation) -> Bool {
        let hasMoreScores = scores.relocate(piece, by: &relocation)
        return order.relocate(piece, by: &relocation) || hasMoreScores
    }
}

final class SortedSetObject: ValueObject {
    var members: LargeSortedSet

    init(_ members: LargeSortedSet) { self.members = members }

    override var type: ValueType { .sortedSet }
    override var count: Int { members.order.count }
    override var byteCount: Int { members.scores.byteCount + members.order.byteCount }
    /// Clients know a large sorted set by the name of Redis' structure.
    override var encoding: StaticString { "skiplist" }

    override func copy() -> ValueObject { SortedSetObject(members) }

    override func relocate(_ piece: Int, by relocation: inout Relocation) -> Bool {
        members.relocate(piece, by: &relocation)
    }

    override func snapshot(for output: ValueOutput) -> any ValueSnapshot {
        output.begin(.sortedSet, count: count)
        return members.order
    }
}

extension ScoreTree: ValueSnapshot {
    mutating func write(to output: ValueOutput) -> Bool {
        remove(0..<firstLeafCount) { _ = output.add(member: $0) }
        return count > 0
    }
}

extension ValueOutput {
    /// Returns true, so that a visit goes on.
    fileprivate func add(member: ScoredMember) -> Bool {
        add(Element(member.name, score: member.score))
        return true
    }
}

/// Takes members in any order.
struct SortedSetBuilder: ValueBuilder {
    private let limits: EncodingLimits
    private var members: LargeSortedSet
    private var longestName = 0
    private var recordBytes = 0

    init(_ context: ValueContext) { self.init(context, expectedCount: 0) }

    init(_ context: ValueContext, expectedCount: Int) {
        limits = context.limits
        members = LargeSortedSet(context, expectedCount: expectedCount)
    }

    var count: Int { members.order.count }

    /// Also refuses a score that is not a number.
    @discardableResult
    mutating func add(_ element: Element) -> Bool {
        let oldCount = count
        members.update(element.name) { $0 == nil && !element.score.isNaN ? element.score : nil }
        guard count > oldCount else { return false }
        longestName = max(longestName, element.name.count)
        recordBytes += ScoredMember(element.name, score: element.score).recordByteCount
        return true
    }

    mutating func finish() -> StoredValue? {
        guard count > 0 else { return nil }
        guard SortedSet.fits(count: count, nameBytes: longestName, recordBytes: recordBytes, limits)
        else { return .object(SortedSetObject(members)) }
        var ordered: [ScoredMember] = []
        ordered.reserveCapacity(count)
        _ = members.order.visit(0..<count, reversed: false) { member in
            ordered.append(member)
            return true
        }
        return withExtendedLifetime(members) { .packedSortedSet(ordered, recordBytes: recordBytes) }
    }
}

extension StoredValue {
    /// A sorted set; nil without members. See ``LargeSortedSet/init(_:ordered:scores:)``.
    static func sortedSet(
        _ context: ValueContext, ordered members: [ScoredMember], scores: ElementTable? = nil
    ) -> StoredValue? {
        guard let longestName = members.lazy.map(\.name.count).max() else { return nil }
        let recordBytes = members.reduce(0) { $0 + $1.recordByteCount }
        guard
            SortedSet.fits(
                count: members.count, nameBytes: longestName, recordBytes: recordBytes,
                context.limits)
        else {
            return .object(
                SortedSetObject(LargeSortedSet(context, ordered: members, scores: scores)))
        }
        return .packedSortedSet(members, recordBytes: recordBytes)
    }

    fileprivate static func packedSortedSet(_ members: [ScoredMember], recordBytes: Int)
        -> StoredValue
    {
        var packed = [UInt8](repeating: 0, count: SortedSet.headerBytes + recordBytes)
        packed.withUnsafeMutableBytes { bytes in
            bytes.storeBytes(of: UInt16(members.count), as: UInt16.self)
            ScoreRecords.write(members, to: bytes.baseAddress! + SortedSet.headerBytes)
        }
        return .packed(.sortedSet, packed)
    }
}

extension ValueCodec {
    static let sortedSet = ValueCodec(
        write: { packed, output in
            let set = SortedSet(packed: packed)
            output.begin(.sortedSet, count: set.count)
            set.visit(0..<set.count, while: output.add(member:))
        },
        encoding: { _ in "listpack" }, decode: SortedSetBuilder.decode)
}
