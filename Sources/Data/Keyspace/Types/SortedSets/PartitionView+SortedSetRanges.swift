// The commands on a range of a sorted set. Each turns its range into ranks first.

import RDBFormat
import RESPCodec

/// A range of a sorted set as a request names it.
enum SortedSetRange {
    enum Kind { case rank, score, name }

    /// Both ends are included, and negative ones count from the end.
    case indices(Int, Int)
    case bounds(SortedSetBound, SortedSetBound)

    fileprivate init(
        _ kind: Kind, _ lower: UnsafeRawBufferPointer, _ upper: UnsafeRawBufferPointer
    ) throws(ArgumentError) {
        switch kind {
        case .rank:
            let first = try integerArgument(lower)
            let last = try integerArgument(upper)
            self = .indices(Int(first), Int(last))
        case .score:
            guard let lower = SortedSetBound(score: lower, isUpper: false),
                let upper = SortedSetBound(score: upper, isUpper: true)
            else { throw ArgumentError("ERR min or max is not a float") }
            self = .bounds(lower, upper)
        case .name:
            guard let lower = SortedSetBound(name: lower, isUpper: false),
                let upper = SortedSetBound(name: upper, isUpper: true)
            else { throw ArgumentError("ERR min or max not valid string range item") }
            self = .bounds(lower, upper)
        }
    }

    /// A range of names is defined only if all scores are equal. Otherwise its ranks depend on the
    /// form of the set, so effects name the ranks and not the range.
    fileprivate func ranks(in set: SortedSet) -> Range<Int> {
        switch self {
        case .bounds(let lower, let upper): return set.ranks(from: lower, to: upper)
        case .indices(let first, let last):
            let start = first < 0 ? max(first + set.count, 0) : first
            let end = (last < 0 ? last + set.count : min(last, set.count - 1)) + 1
            return start < end ? start..<end : 0..<0
        }
    }
}

extension SortedSetBound {
    /// Reads `1.5`, or `(1.5` for an end that is not included.
    fileprivate init?(score text: UnsafeRawBufferPointer, isUpper: Bool) {
        let isOpen = text.first == UInt8(ascii: "(")
        guard let number = scanDouble(UnsafeRawBufferPointer(rebasing: text[(isOpen ? 1 : 0)...]))
        else { return nil }
        self.init(score: number, isBehindEqual: isUpper != isOpen)
    }

    /// Reads `[name`, `(name` for an end that is not included, `-` or `+`.
    fileprivate init?(name text: UnsafeRawBufferPointer, isUpper: Bool) {
        let rest = UnsafeRawBufferPointer(rebasing: text.dropFirst())
        switch text.first {
        case UInt8(ascii: "["): self.init(name: rest, isBehindEqual: isUpper)
        case UInt8(ascii: "("): self.init(name: rest, isBehindEqual: !isUpper)
        case UInt8(ascii: "-") where rest.isEmpty: self.init(isBehindEqual: false)
        case UInt8(ascii: "+") where rest.isEmpty: self.init(isBehindEqual: true)
        default: return nil
        }
    }
}

/// The arguments of `ZRANGE` and its older forms.
private struct RangeRequest {
    private var range = SortedSetRange.indices(0, -1)
    private(set) var isReversed: Bool
    private(set) var includesScores = false
    private var offset: Int64 = 0
    /// A negative number means all.
    private var limit: Int64 = -1

    /// - Parameters:
    ///   - source: The position of the key. A command that stores has it at 2.
    ///   - kind: With nil, options choose the kind and the direction.
    init(
        _ frame: CommandFrame, source: Int, by kind: SortedSetRange.Kind?, reversed: Bool
    ) throws(ArgumentError) {
        isReversed = reversed
        let kind = try readOptions(frame, source: source, by: kind)
        guard kind != .rank || limit == -1 else {
            throw ArgumentError(
                """
                ERR syntax error, LIMIT is only supported in combination with either BYSCORE or \
                BYLEX
                """)
        }
        guard kind != .name || !includesScores else {
            throw ArgumentError(
                "ERR syntax error, WITHSCORES not supported in combination with BYLEX")
        }
        let (lower, upper) = isReversed && kind != .rank ? (2, 1) : (1, 2)
        range = try SortedSetRange(kind, frame[source + lower], frame[source + upper])
    }

    private mutating func readOptions(
        _ frame: CommandFrame, source: Int, by fixed: SortedSetRange.Kind?
    ) throws(ArgumentError) -> SortedSetRange.Kind {
        var kind = fixed
        var position = source + 3
        while position < frame.count {
            let word = frame[position]
            if source == 1, equalsIgnoringCase(word, "withscores") {
                includesScores = true
            } else if position + 2 < frame.count, equalsIgnoringCase(word, "limit") {
                offset = try integerArgument(frame[position + 1])
                limit = try integerArgument(frame[position + 2])
                position += 2
            } else if fixed == nil, !isReversed, equalsIgnoringCase(word, "rev") {
                isReversed = true
            } else if kind == nil, equalsIgnoringCase(word, "byscore") {
                kind = .score
            } else if kind == nil, equalsIgnoringCase(word, "bylex") {
                kind = .name
            } else {
                throw .syntax
            }
            position += 1
        }
        return kind ?? .rank
    }

    /// The ranks of the members that the request selects, counted from the lowest score.
    func ranks(in set: SortedSet) -> Range<Int> {
        let ranks = range.ranks(in: set)
        if case .indices = range {
            return isReversed ? set.count - ranks.upperBound..<set.count - ranks.lowerBound : ranks
        }
        guard offset >= 0 else { return 0..<0 }
        let skipped = min(Int(offset), ranks.count)
        let count = limit < 0 ? Int.max : Int(limit)
        return isReversed
            ? ranks.dropLast(skipped).suffix(count) : ranks.dropFirst(skipped).prefix(count)
    }
}

extension PartitionView {
    /// - Parameter kind: Nil for `ZRANGE`, whose options choose the kind and the direction.
    mutating func zrange(
        _ call: KeyspaceCall, by kind: SortedSetRange.Kind?, reversed: Bool = false,
        into reply: inout ReplyWriter
    ) {
        guard
            let request = reply.parse(
                try RangeRequest(call.arguments, source: 1, by: kind, reversed: reversed)),
            let set = sortedSet(call, at: 1, into: &reply)
        else { return }
        let ranks = request.ranks(in: set)
        let form: MemberForm = request.includesScores ? .withScores(reply.version) : .names
        reply.array(of: ranks.count, form)
        set.visit(ranks, reversed: request.isReversed) { reply.member($0, form) }
    }

    mutating func zrangestore(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let frame = call.arguments
        guard
            let request = reply.parse(try RangeRequest(frame, source: 2, by: nil, reversed: false)),
            let set = sortedSet(call, at: 2, into: &reply)
        else { return }
        let ranks = request.ranks(in: set)
        let result = StoredValue.sortedSet(context, ordered: set.members(ranks))
        let entry = storeResult(
            result, count: ranks.count, call, at: 1, event: (.sortedSet, "zrangestore"),
            into: &reply)
        guard entry != nil else { return }
        propagate("ZRANGESTORE", frame[1]) {
            $0.add(frame[2])
            $0.add(Int64(ranks.lowerBound))
            $0.add(Int64(ranks.upperBound - 1))
        }
    }

    mutating func zcount(
        _ call: KeyspaceCall, by kind: SortedSetRange.Kind, into reply: inout ReplyWriter
    ) {
        guard
            let range = reply.parse(try SortedSetRange(kind, call.arguments[2], call.arguments[3])),
            let set = sortedSet(call, at: 1, into: &reply)
        else { return }
        reply.integer(range.ranks(in: set).count)
    }

    mutating func zremrange(
        _ call: KeyspaceCall, by kind: SortedSetRange.Kind, into reply: inout ReplyWriter
    ) {
        guard
            let range = reply.parse(try SortedSetRange(kind, call.arguments[2], call.arguments[3])),
            let lookup = find(call, 1, as: .sortedSet, into: &reply)
        else { return }
        let ranks = range.ranks(in: SortedSet(lookup.entry))
        reply.integer(ranks.count)
        guard let entry = lookup.entry, !ranks.isEmpty else { return }
        let event: StaticString =
            switch kind {
            case .rank: "zremrangebyrank"
            case .score: "zremrangebyscore"
            case .name: "zremrangebylex"
            }
        removeRanks(ranks, ofSortedSet: entry, by: event)
        propagate("ZREMRANGEBYRANK", call.arguments[1]) {
            $0.add(Int64(ranks.lowerBound))
            $0.add(Int64(ranks.upperBound - 1))
        }
    }
}
