/// Names with their expiry times, found by name or in the order of the times. A copy shares its
/// memory until one of them changes.
struct ExpiryIndex {
    /// The latest time at which a field may expire, in Unix milliseconds; that of Redis. A `Double`
    /// holds each time up to it exactly.
    static let timeLimit: Int64 = 1 << 46 - 1

    private var times: ElementTable
    private var order = ScoreTree()

    init(seed: HashSeed) { times = ElementTable(seed: seed) }

    var count: Int { times.count }
    var byteCount: Int { times.byteCount + order.byteCount }

    /// The name that expires first. It is valid until the next change.
    var first: (name: UnsafeRawBufferPointer, when: Int64)? { count == 0 ? nil : self[0] }

    /// The index must not be empty.
    @inline(__always) var earliestTime: Int64 { Int64(order.lowestScore) }

    /// The name at this position in the order of the times.
    subscript(rank: Int) -> (name: UnsafeRawBufferPointer, when: Int64) {
        var found: ScoredMember?
        _ = order.visit(rank..<rank + 1, reversed: false) { member in
            found = member
            return true
        }
        return (found!.name, Int64(found!.score))
    }

    /// See ``ElementTable/Finder``.
    struct Finder {
        fileprivate let times: ElementTable.Finder

        func when(_ name: UnsafeRawBufferPointer) -> Int64? {
            times.value(of: name)?.loadUnaligned(as: Int64.self)
        }
    }

    @inline(__always) var finder: Finder { Finder(times: times.finder) }

    func when(_ name: UnsafeRawBufferPointer) -> Int64? {
        withExtendedLifetime(times) { finder.when(name) }
    }

    /// The number of names that expire before this time.
    func count(before time: Int64) -> Int {
        order.rank(of: SortedSetBound(score: Double(time), name: nil, isBehindEqual: false))
    }

    /// See ``ValueObject/relocate(_:by:)``.
    mutating func relocate(_ piece: Int, by relocation: inout Relocation) -> Bool {
        let hasMoreTimes = times.relocate(piece, by: &relocation)
        return order.relocate(piece, by: &relocation) || hasMoreTimes
    }

    /// Nil removes the name. The name must not point into this index.
    mutating func set(_ name: UnsafeRawBufferPointer, to when: Int64?) {
        let found = times.lookup(name)
        let old = found.value?.loadUnaligned(as: Int64.self)
        guard old != when else { return }
        if let old { order.remove(ScoredMember(name, score: Double(old))) }
        if let when {
            order.insert(ScoredMember(name, score: Double(when)))
            withUnsafeBytes(of: when) { _ = times.set(name, to: $0, at: found) }
        } else {
            times.remove(at: found)
        }
    }
}
