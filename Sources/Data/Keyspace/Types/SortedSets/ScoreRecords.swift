// Small sorted sets and the leaves of large ones are records without gaps, ordered by score and
// then by name. A record is:
//
//     header  UInt8    bits 0-1: bytes of the score / 2 - 1; bits 2-7: bytes of the name, or 63
//     length  UInt32   bytes of the name; only present if the header says 63
//     score            a whole number in 2, 4 or 6 bytes, or a Double
//     name

/// A score in as few bytes as hold it. The score -0 becomes 0.
struct PackedScore {
    private let bits: UInt64
    let byteCount: Int

    @inline(__always)
    init(_ score: Double) {
        guard score.magnitude < 0x1p47, score == Double(Int64(score)) else {
            bits = score.bitPattern
            byteCount = 8
            return
        }
        bits = UInt64(truncatingIfNeeded: Int64(score))
        byteCount = score.magnitude < 0x1p15 ? 2 : score.magnitude < 0x1p31 ? 4 : 6
    }

    @inline(__always)
    func withBytes<Result>(_ body: (UnsafeRawBufferPointer) -> Result) -> Result {
        withUnsafeBytes(of: bits) {
            body(UnsafeRawBufferPointer(start: $0.baseAddress, count: byteCount))
        }
    }

    @inline(__always)
    static func read(_ bytes: UnsafeRawBufferPointer) -> Double {
        switch bytes.count {
        case 2: Double(bytes.loadUnaligned(as: Int16.self))
        case 4: Double(bytes.loadUnaligned(as: Int32.self))
        case 6:
            Double(
                Int64(bytes.loadUnaligned(fromByteOffset: 4, as: Int16.self)) << 32
                    | Int64(bytes.loadUnaligned(as: UInt32.self)))
        default: bytes.loadUnaligned(as: Double.self)
        }
    }
}

/// A member of a sorted set. It borrows the bytes of its name.
struct ScoredMember {
    fileprivate static let longName = 63

    let name: UnsafeRawBufferPointer
    var score: Double

    init(_ name: UnsafeRawBufferPointer, score: Double) {
        self.name = name
        self.score = score
    }

    var recordByteCount: Int {
        (name.count < Self.longName ? 1 : 5) + PackedScore(score).byteCount + name.count
    }

    /// Writes ``recordByteCount`` bytes.
    func writeRecord(to start: UnsafeMutableRawPointer) {
        let score = PackedScore(score)
        let header = min(name.count, Self.longName) << 2 | (score.byteCount / 2 - 1)
        start.storeBytes(of: UInt8(header), as: UInt8.self)
        var target = start + 1
        if name.count >= Self.longName {
            target.storeBytes(of: UInt32(name.count), as: UInt32.self)
            target += 4
        }
        score.withBytes { target.copyMemory(from: $0.baseAddress!, byteCount: $0.count) }
        guard let source = name.baseAddress else { return }
        (target + score.byteCount).copyMemory(from: source, byteCount: name.count)
    }
}

extension [ScoredMember] {
    /// Sorts by score and then by name.
    mutating func sortAsSet() {
        sort { SortedSetBound.before($1).isBehind(score: $0.score, name: $0.name) }
    }
}

/// A position between the members of a sorted set.
struct SortedSetBound {
    /// With nil, scores are not compared.
    var score: Double?
    /// With nil, names are not compared.
    var name: UnsafeRawBufferPointer?
    /// Whether the position is behind the members that compare equal, or in front of them.
    var isBehindEqual: Bool

    static func before(_ member: ScoredMember) -> Self {
        Self(score: member.score, name: member.name, isBehindEqual: false)
    }

    static func behind(_ member: ScoredMember) -> Self {
        Self(score: member.score, name: member.name, isBehindEqual: true)
    }

    /// Reads the name of the member only if its score does not decide.
    @inline(__always)
    func isBehind(score other: Double, name otherName: @autoclosure () -> UnsafeRawBufferPointer)
        -> Bool
    {
        if let score, score != other { return other < score }
        guard let name else { return isBehindEqual }
        let order = compareBytes(otherName(), name)
        return order < 0 || order == 0 && isBehindEqual
    }
}

/// Reads borrowed records.
struct ScoreRecords {
    let bytes: UnsafeRawBufferPointer

    init(_ bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

    var first: ScoredMember {
        var offset = 0
        return read(at: &offset)
    }

    /// Each name with the bytes of its ``PackedScore``.
    var elements: ListedElements {
        var listed = ListedElements()
        var offset = 0
        while offset < bytes.count {
            let scoreCount = Self.scoreByteCount(inHeader: Int(bytes[offset]))
            let name = read(at: &offset).name
            let score = bytes.baseAddress! + (offset - name.count - scoreCount)
            listed.pairs.append((name, UnsafeRawBufferPointer(start: score, count: scoreCount)))
        }
        return listed
    }

    /// Writes the records of members that are in order.
    static func write(_ members: some Sequence<ScoredMember>, to start: UnsafeMutableRawPointer) {
        var target = start
        for member in members {
            member.writeRecord(to: target)
            target += member.recordByteCount
        }
    }

    @inline(__always)
    private static func scoreByteCount(inHeader header: Int) -> Int { (header & 3) &* 2 &+ 2 }

    /// Reads a record and moves the offset to the next one.
    @inline(__always)
    private func read(at offset: inout Int) -> ScoredMember {
        let base = bytes.baseAddress.unsafelyUnwrapped
        let header = Int(bytes[offset])
        var nameCount = header &>> 2
        offset &+= 1
        if nameCount == ScoredMember.longName {
            nameCount = Int(base.loadUnaligned(fromByteOffset: offset, as: UInt32.self))
            offset &+= 4
        }
        let score = UnsafeRawBufferPointer(
            start: base + offset, count: Self.scoreByteCount(inHeader: header))
        let name = UnsafeRawBufferPointer(start: base + offset + score.count, count: nameCount)
        offset &+= score.count &+ nameCount
        return ScoredMember(name, score: PackedScore.read(score))
    }

    /// Finds a member by its name alone.
    func find(_ name: UnsafeRawBufferPointer) -> (score: Double, offsets: Range<Int>, rank: Int)? {
        var offset = 0
        var rank = 0
        while offset < bytes.count {
            let start = offset
            let member = read(at: &offset)
            // Names often share a prefix, so the last byte is the quickest test.
            if member.name.count == name.count, member.name.last == name.last,
                member.name.hasSameBytes(as: name)
            {
                return (member.score, start..<offset, rank)
            }
            rank &+= 1
        }
        return nil
    }

    /// The number of records in front of the bound, and the number of their bytes.
    func position(of bound: SortedSetBound) -> (rank: Int, offset: Int) {
        var rank = 0
        var offset = 0
        var next = 0
        while offset < bytes.count {
            let member = read(at: &next)
            guard bound.isBehind(score: member.score, name: member.name) else { break }
            rank &+= 1
            offset = next
        }
        return (rank, offset)
    }

    /// - Parameter body: Sees each member in the range.
    @inline(__always)
    func offsets(of ranks: Range<Int>, _ body: (ScoredMember) -> Void = { _ in }) -> Range<Int> {
        let start = offset(ofRank: ranks.lowerBound)
        var end = start
        for _ in ranks { body(read(at: &end)) }
        return start..<end
    }

    private func offset(ofRank rank: Int) -> Int {
        var offset = 0
        for _ in 0..<rank { _ = read(at: &offset) }
        return offset
    }

    /// Stops and returns false as soon as `body` does.
    func visit(_ ranks: Range<Int>, reversed: Bool, _ body: (ScoredMember) -> Bool) -> Bool {
        var offset = offset(ofRank: ranks.lowerBound)
        guard reversed else { return ranks.allSatisfy { _ in body(read(at: &offset)) } }
        // Records can only be read forwards.
        return withUnsafeTemporaryAllocation(of: UInt32.self, capacity: ranks.count) { starts in
            for index in 0..<ranks.count {
                starts[index] = UInt32(truncatingIfNeeded: offset)
                _ = read(at: &offset)
            }
            return (0..<ranks.count).reversed().allSatisfy { index in
                offset = Int(starts[index])
                return body(read(at: &offset))
            }
        }
    }
}
