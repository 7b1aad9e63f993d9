// Unions, intersections and differences of sets.

import RDBFormat
import RESPCodec

enum SetOperation {
    case union, intersection, difference

    static let refusal = ArgumentError(
        "ERR the input sets have too many members for one command; combine fewer keys at a time")

    /// Throws if the operation would read too much. `COPY` makes a large input at almost no cost,
    /// so the memory of a node is no bound. The two largest inputs are free, so that any result can
    /// be computed in steps.
    ///
    /// - Parameter inputs: In the order of the request, with nil for a missing key.
    func checkWork(on inputs: [(entry: Entry?, count: Int)]) throws(ArgumentError) {
        var work = inputs.map { $0.entry?.work(elementCount: $0.count) ?? 0 }
        switch self {
        case .union: break
        case .intersection:
            // Each member of the smallest input is searched for in all others.
            let smallest = inputs.indices.min { inputs[$0].count < inputs[$1].count } ?? 0
            work = work.map { _ in work[smallest] }
        case .difference: work = work.map { min($0, work[0]) }
        }
        if work.sorted().dropLast(2).reduce(0, +) > UnitBudget.workLimit { throw Self.refusal }
    }
}

/// Counts the work of an intersection while it runs. A request with `LIMIT` may stop early, so the
/// sizes of its inputs say too little.
struct IntersectionWork {
    private var room = UnitBudget.workLimit

    var isExcessive: Bool { room < 0 }

    /// Counts the searches for one member of the smallest input. Two inputs are free.
    mutating func admits(_ name: UnsafeRawBufferPointer, inputCount: Int) -> Bool {
        room -= (name.count + UnitBudget.workPerElement) * max(0, inputCount - 2)
        return !isExcessive
    }
}

extension PartitionView {
    /// `SUNION`, `SINTER` and `SDIFF`.
    mutating func combineSets(
        _ call: KeyspaceCall, _ operation: SetOperation, into reply: inout ReplyWriter
    ) {
        guard let sets = findSets(call, 1..<call.arguments.count, for: operation, into: &reply)
        else { return }
        if let integers = operation.combineIntegers(sets) {
            reply.set(integers.count)
            for value in integers { withDecimalText(value) { reply.bulk($0) } }
            return
        }
        guard operation != .intersection else { return writeIntersection(of: sets, into: &reply) }
        guard operation != .difference else { return writeDifference(of: sets, into: &reply) }
        write(combine(sets, operation), into: &reply)
    }

    private func write(_ result: SetBuilder, into reply: inout ReplyWriter) {
        reply.set(result.count)
        result.forEach { reply.bulk($0) }
    }

    /// A small result has the order of a packed set. A large one has no order and needs no table.
    private func writeDifference(of sets: [Entry?], into reply: inout ReplyWriter) {
        var names = DistinctNames()
        subtract(sets, seed: context.seed) { names.append($0) }
        guard !context.limits.mayPackSet(count: names.count) else {
            return write(names.set(context), into: &reply)
        }
        reply.set(names.count)
        names.forEach { reply.bulk($0) }
    }

    private func writeIntersection(of sets: [Entry?], into reply: inout ReplyWriter) {
        let mark = reply.count
        let count = intersect(sets) { reply.bulk($0) }
        let end = reply.count
        reply.set(count)
        reply.bringForward(from: end, to: mark)
    }

    /// `SUNIONSTORE`, `SINTERSTORE` and `SDIFFSTORE`.
    mutating func storeSets(
        _ call: KeyspaceCall, _ operation: SetOperation, into reply: inout ReplyWriter
    ) {
        guard let sets = findSets(call, 2..<call.arguments.count, for: operation, into: &reply)
        else { return }
        var result =
            operation.combineIntegers(sets).map { SetBuilder(context, integers: $0) }
            ?? combine(sets, operation)
        let count = result.count
        let name: StaticString =
            switch operation {
            case .union: "sunionstore"
            case .intersection: "sinterstore"
            case .difference: "sdiffstore"
            }
        let entry = storeResult(
            result.finish(), count: count, call, at: 1, event: (.set, name), into: &reply)
        if entry != nil { propagate(call) }
    }

    /// `SINTERCARD numkeys key [key …] [LIMIT limit]`
    mutating func sintercard(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let frame = call.arguments
        guard let keyCount = parseDecimal(frame[1]), keyCount > 0 else {
            return reply.error("ERR numkeys should be greater than 0")
        }
        guard keyCount <= frame.count - 2 else {
            return reply.error("ERR Number of keys can't be greater than number of args")
        }
        let keys = 2..<2 + Int(keyCount)
        var limit = Int.max
        for position in stride(from: keys.upperBound, to: frame.count, by: 2) {
            guard equalsIgnoringCase(frame[position], "limit"), position + 1 < frame.count else {
                return reply.error("ERR syntax error")
            }
            guard let asked = parseDecimal(frame[position + 1]), asked >= 0 else {
                return reply.error("ERR LIMIT can't be negative")
            }
            limit = asked == 0 ? .max : Int(asked)
        }
        let checked: SetOperation? = limit == .max ? .intersection : nil
        guard let sets = findSets(call, keys, for: checked, into: &reply) else { return }
        if limit == .max, sets.count <= 2, let common = checked?.combineIntegers(sets) {
            return reply.integer(common.count)
        }
        var work = IntersectionWork()
        let count = intersect(
            sets, limit: limit, while: { work.admits($0, inputCount: $1) }, { _ in })
        work.isExcessive ? reply.reject(SetOperation.refusal) : reply.integer(count)
    }

    /// The sets at these positions, with nil for missing keys. Nil after an error.
    ///
    /// - Parameter operation: Nil if the caller limits its work itself.
    private mutating func findSets(
        _ call: KeyspaceCall, _ positions: Range<Int>, for operation: SetOperation?,
        into reply: inout ReplyWriter
    ) -> [Entry?]? {
        var sets: [Entry?] = []
        for position in positions {
            guard let lookup = findSource(call, position, as: .set, into: &reply) else {
                return nil
            }
            sets.append(lookup.entry)
        }
        guard let operation, sets.count > 2, call.hasWorkLimit else { return sets }
        var seen = Set<UnsafeMutableRawPointer?>()
        let inputs = sets.filter { seen.insert($0?.base).inserted }.map {
            (entry: $0, count: $0.map(setCount) ?? 0)
        }
        return reply.parse(try operation.checkWork(on: inputs)) == nil ? nil : sets
    }

    private func combine(_ sets: [Entry?], _ operation: SetOperation) -> SetBuilder {
        var names = DistinctNames()
        switch operation {
        case .union:
            let sets = distinct(sets)
            var result = SetBuilder(context, expectedCount: sets.lazy.map(setCount).max() ?? 0)
            for set in sets { forEachMember(ofSet: set) { result.add(Element($0)) } }
            return result
        case .intersection: intersect(sets) { names.append($0) }
        case .difference: subtract(sets, seed: context.seed) { names.append($0) }
        }
        return names.set(context)
    }
}

/// Collects a result first, so that its table is made in its final size.
private struct DistinctNames {
    private var bytes: [UInt8] = []
    private(set) var count = 0

    mutating func append(_ name: UnsafeRawBufferPointer) {
        Pack.append(name, to: &bytes)
        count += 1
    }

    func forEach(_ body: (UnsafeRawBufferPointer) -> Void) {
        bytes.withUnsafeBytes { for name in PackedStrings($0) { body(name) } }
    }

    func set(_ context: ValueContext) -> SetBuilder {
        var result = SetBuilder(context, expectedCount: count)
        forEach { result.add(Element($0)) }
        return result
    }
}

/// Each existing set once, so that a key that is named many times costs no more.
func distinct(_ sets: some Collection<Entry?>) -> [Entry] {
    guard sets.count > 8 else {
        return sets.reduce(into: []) { if let set = $1, !$0.contains(set) { $0.append(set) } }
    }
    var seen = Set<UnsafeMutableRawPointer>()
    return sets.compactMap { $0 }.filter { seen.insert($0.base).inserted }
}

/// Visits the members that all sets have, and stops after `limit` of them.
///
/// - Parameter admits: Is asked before the searches for each member. False ends the visit.
/// - Returns: The number of visited members.
@discardableResult
private func intersect(
    _ sets: [Entry?], limit: Int = .max,
    while admits: (UnsafeRawBufferPointer, _ setCount: Int) -> Bool = { _, _ in true },
    _ body: (UnsafeRawBufferPointer) -> Void
) -> Int {
    guard !sets.contains(nil) else { return 0 }
    let sorted = distinct(sets).map { (set: $0, count: setCount($0)) }.sorted {
        $0.count < $1.count
    }
    var count = 0
    sorted.withUnsafeBufferPointer { sorted in
        visitMembers(ofSet: sorted[0].set) { name in
            guard count < limit, admits(name, sorted.count) else { return false }
            for index in 1..<sorted.count where !setContains(sorted[index].set, name) {
                return true
            }
            body(name)
            count += 1
            return true
        }
    }
    return count
}

/// Visits the members of the first set that no other set has.
private func subtract(_ sets: [Entry?], seed: HashSeed, _ body: (UnsafeRawBufferPointer) -> Void) {
    var others = distinct(sets.dropFirst())
    guard let first = sets[0], !others.contains(first) else { return }
    // Sets that are much smaller than the first one are merged, so that one search serves them all.
    // Bytes decide, because each search hashes a whole name.
    let firstSmall = others.partition { $0.byteCount < first.byteCount / 4 }
    var merged = ElementTable(seed: seed)
    if others.count - firstSmall > 1 {
        for set in others[firstSmall...] { forEachMember(ofSet: set) { merged.insert($0) } }
        others.removeSubrange(firstSmall...)
    }
    others.withUnsafeBufferPointer { [merged] others in
        forEachMember(ofSet: first) { name in
            guard merged.count == 0 || merged.value(of: name) == nil else { return }
            if !others.contains(where: { setContains($0, name) }) { body(name) }
        }
    }
}
