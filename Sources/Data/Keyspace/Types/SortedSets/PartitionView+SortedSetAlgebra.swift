// Unions, intersections and differences of sorted sets and sets.
//
// A sum of doubles depends on its order, and replicas run the command again. So the scores of a
// member are combined in the order that Redis uses: from the smallest input to the largest, and
// for inputs of one size in the order of the request.

import RDBFormat
import RESPCodec

/// An input: a sorted set, a set whose members have the score 1, or a missing key.
private struct Operand {
    let entry: Entry?
    let count: Int
    var weight = 1.0

    var byteCount: Int { entry?.byteCount ?? 0 }

    init(_ entry: Entry?) {
        self.entry = entry
        count = if let entry, entry.type == .set { setCount(entry) } else { SortedSet(entry).count }
    }

    func score(of name: UnsafeRawBufferPointer) -> Double? {
        guard let entry, entry.type == .set else { return SortedSet(entry).score(of: name) }
        return setContains(entry, name) ? 1 : nil
    }

    /// Calls `body` with weighted members for as long as it returns true.
    func visit(while body: (ScoredMember) -> Bool) {
        func weighted(_ name: UnsafeRawBufferPointer, _ score: Double) -> Bool {
            body(ScoredMember(name, score: (score * weight).isNaN ? 0 : score * weight))
        }
        guard let entry, entry.type == .set else {
            return SortedSet(entry).visit(0..<count) { weighted($0.name, $0.score) }
        }
        visitMembers(ofSet: entry) { weighted($0, 1) }
    }
}

private enum Aggregate {
    case sum, min, max

    init?(_ word: UnsafeRawBufferPointer) {
        let words: [(StaticString, Self)] = [("sum", .sum), ("min", .min), ("max", .max)]
        guard let found = words.first(where: { equalsIgnoringCase(word, $0.0) }) else { return nil }
        self = found.1
    }

    /// Only `next` may be NaN, and the result never is.
    func combine(_ score: Double, _ next: Double) -> Double {
        switch self {
        case .sum: (score + next).isNaN ? 0 : score + next
        case .min: next < score ? next : score
        case .max: next > score ? next : score
        }
    }
}

/// The inputs and options of one request.
private struct Combination {
    enum Output { case members, stored, count }

    let operation: SetOperation
    var operands: [Operand]
    var aggregate = Aggregate.sum
    var includesScores = false
    /// Of `ZINTERCARD`; 0 means no limit.
    var limit: Int64 = 0

    mutating func readOptions(
        _ frame: CommandFrame, from start: Int, for output: Output
    ) throws(ArgumentError) {
        let combinesScores = operation != .difference && output != .count
        var position = start
        while position < frame.count {
            let word = frame[position]
            let left = frame.count - position - 1
            position += 1
            if combinesScores, left >= operands.count, equalsIgnoringCase(word, "weights") {
                for index in operands.indices {
                    guard let weight = parseDouble(frame[position + index]) else {
                        throw ArgumentError("ERR weight value is not a float")
                    }
                    operands[index].weight = weight
                }
                position += operands.count
            } else if combinesScores, left > 0, equalsIgnoringCase(word, "aggregate"),
                let named = Aggregate(frame[position])
            {
                aggregate = named
                position += 1
            } else if output == .members, equalsIgnoringCase(word, "withscores") {
                includesScores = true
            } else if output == .count, left > 0, equalsIgnoringCase(word, "limit") {
                limit = parseDecimal(frame[position]) ?? -1
                guard limit >= 0 else { throw ArgumentError("ERR LIMIT can't be negative") }
                position += 1
            } else {
                throw .syntax
            }
        }
    }

    func checkWork() throws(ArgumentError) {
        var repeats = RepeatedKeys()
        for operand in operands {
            if let entry = operand.entry { repeats.add(entry, elementCount: operand.count) }
        }
        // Each mention of a key has its own weight, so a short request could take minutes.
        guard !repeats.isExcessive else {
            throw ArgumentError(
                """
                ERR large input keys are listed more than once; list each key once and use WEIGHTS
                """)
        }
        try operation.checkWork(on: operands.map { ($0.entry, $0.count) })
    }

    /// Calls `body` with each common member for as long as it returns true.
    private func visitIntersection(while body: (ScoredMember) -> Bool) {
        operands.withUnsafeBufferPointer { [aggregate] operands in
            operands[0].visit { member in
                var member = member
                for index in 1..<operands.count {
                    guard let score = operands[index].score(of: member.name) else { return true }
                    member.score = aggregate.combine(member.score, score * operands[index].weight)
                }
                return body(member)
            }
        }
    }

    /// The same for each member of the first input that no other input has.
    private func visitDifference(seed: HashSeed, while body: (ScoredMember) -> Bool) {
        // Inputs that are much smaller than the first one are merged, so that one search serves
        // them all. Bytes decide, because each search hashes a whole name.
        var searched: [Operand] = []
        var merged = ElementTable(seed: seed)
        for operand in operands.dropFirst() where operand.count > 0 {
            guard operand.byteCount < operands[0].byteCount / 4 else {
                searched.append(operand)
                continue
            }
            operand.visit { member in
                merged.insert(member.name)
                return true
            }
        }
        searched.withUnsafeBufferPointer { [merged] searched in
            operands[0].visit { member in
                guard merged.count == 0 || merged.value(of: member.name) == nil else { return true }
                return searched.contains { $0.score(of: member.name) != nil } || body(member)
            }
        }
    }

    /// Maps the names of the union to scores that `PackedScore.read` reads.
    private func union(seed: HashSeed, for output: Output) -> ElementTable {
        var scores = ElementTable(seed: seed, expectedCount: operands[operands.count - 1].count)
        for operand in operands {
            operand.visit { [aggregate] member in
                let found = scores.lookup(member.name)
                let old = found.value.map(PackedScore.read)
                let score = old.map { aggregate.combine($0, member.score) } ?? member.score
                // A stored set takes the table over. A reply keeps the sign of a zero.
                if output == .stored {
                    PackedScore(score).withBytes { _ = scores.set(member.name, to: $0, at: found) }
                } else {
                    withUnsafeBytes(of: score) { _ = scores.set(member.name, to: $0, at: found) }
                }
                return true
            }
        }
        return scores
    }

    /// Calls `body` with the result in order, and with its table if one was needed. The names are
    /// valid during the call.
    func withResult<Result>(
        seed: HashSeed, for output: Output, _ body: ([ScoredMember], ElementTable?) -> Result
    ) -> Result {
        var members: [ScoredMember] = []
        guard operation != .union else {
            let scores = union(seed: seed, for: output)
            members.reserveCapacity(scores.count)
            scores.forEach { members.append(ScoredMember($0, score: PackedScore.read($1))) }
            members.sortAsSet()
            return withExtendedLifetime(scores) { body(members, scores) }
        }
        // The names are copied, because a set of integers has none to lend.
        var names: [UInt8] = []
        var scores: [Double] = []
        func add(_ member: ScoredMember) -> Bool {
            Pack.append(member.name, to: &names)
            scores.append(member.score)
            return true
        }
        if operation == .intersection {
            visitIntersection(while: add)
        } else {
            visitDifference(seed: seed, while: add)
        }
        return names.withUnsafeBytes { names in
            var pack = Pack(names)
            members = scores.map { ScoredMember(pack.next(), score: $0) }
            members.sortAsSet()
            return body(members, nil)
        }
    }
}

extension PartitionView {
    mutating func zcombine(
        _ call: KeyspaceCall, _ operation: SetOperation, into reply: inout ReplyWriter
    ) {
        guard let request = reply.parse(try combination(call, operation, for: .members)) else {
            return
        }
        let form: MemberForm = request.includesScores ? .withScores(reply.version) : .names
        request.withResult(seed: context.seed, for: .members) { members, _ in
            reply.array(of: members.count, form)
            _ = members.allSatisfy { reply.member($0, form) }
        }
    }

    mutating func zcombineAndStore(
        _ call: KeyspaceCall, _ operation: SetOperation, into reply: inout ReplyWriter
    ) {
        guard let request = reply.parse(try combination(call, operation, for: .stored)) else {
            return
        }
        let (result, count) = request.withResult(seed: context.seed, for: .stored) {
            (StoredValue.sortedSet(context, ordered: $0, scores: $1), $0.count)
        }
        let name: StaticString =
            switch operation {
            case .union: "zunionstore"
            case .intersection: "zinterstore"
            case .difference: "zdiffstore"
            }
        let entry = storeResult(
            result, count: count, call, at: 1, event: (.sortedSet, name),
            into: &reply)
        if entry != nil { propagate(call) }
    }

    mutating func zintercard(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let request = reply.parse(try combination(call, .intersection, for: .count)) else {
            return
        }
        var count: Int64 = 0
        var work = IntersectionWork()
        request.operands.withUnsafeBufferPointer { [limit = request.limit] operands in
            operands[0].visit { member in
                guard work.admits(member.name, inputCount: operands.count) else { return false }
                if operands[1...].allSatisfy({ $0.score(of: member.name) != nil }) { count += 1 }
                return limit == 0 || count < limit
            }
        }
        work.isExcessive ? reply.reject(SetOperation.refusal) : reply.integer(count)
    }

    /// Looks up the inputs and reads the options.
    private mutating func combination(
        _ call: KeyspaceCall, _ operation: SetOperation, for output: Combination.Output
    ) throws(ArgumentError) -> Combination {
        let frame = call.arguments
        let first = output == .stored ? 3 : 2
        let keyCount = try integerArgument(frame[first - 1])
        guard keyCount > 0 else {
            throw ArgumentError("ERR at least 1 input key is needed for '\(call.command)' command")
        }
        guard keyCount <= frame.count - first else { throw .syntax }
        var request = Combination(operation: operation, operands: [])
        for position in first..<first + Int(keyCount) {
            let entry = findSource(call, position).entry
            guard entry == nil || entry?.type == .sortedSet || entry?.type == .set else {
                throw .wrongType
            }
            request.operands.append(Operand(entry))
        }
        try request.readOptions(frame, from: first + Int(keyCount), for: output)
        if keyCount > 2, call.hasWorkLimit, request.limit == 0 { try request.checkWork() }
        // The sort of the standard library is stable.
        if operation != .difference { request.operands.sort { $0.count < $1.count } }
        return request
    }
}
