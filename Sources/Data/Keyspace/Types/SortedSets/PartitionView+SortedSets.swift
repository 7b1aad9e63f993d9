// The commands on single members of a sorted set, and those that pop.

import RESPCodec

/// The options of `ZADD`, and those of them that `GEOADD` has.
struct AddOptions {
    var onlyNew = false
    var onlyExisting = false
    var onlyGreater = false
    var onlyLess = false
    var countsChanges = false
    var increments = false
    /// The position of the first argument behind the options.
    private(set) var end = 2

    /// Reads options for as long as there are some.
    init(_ frame: CommandFrame, hasScoreOptions: Bool) {
        while end < frame.count {
            let word = frame[end]
            if equalsIgnoringCase(word, "nx") {
                onlyNew = true
            } else if equalsIgnoringCase(word, "xx") {
                onlyExisting = true
            } else if equalsIgnoringCase(word, "ch") {
                countsChanges = true
            } else if hasScoreOptions, equalsIgnoringCase(word, "gt") {
                onlyGreater = true
            } else if hasScoreOptions, equalsIgnoringCase(word, "lt") {
                onlyLess = true
            } else if hasScoreOptions, equalsIgnoringCase(word, "incr") {
                increments = true
            } else {
                return
            }
            end += 1
        }
    }

    /// The error for options that exclude each other.
    fileprivate func conflict(memberCount: Int) -> StaticString? {
        if onlyNew, onlyExisting {
            return "ERR XX and NX options at the same time are not compatible"
        }
        if onlyNew && (onlyGreater || onlyLess) || onlyGreater && onlyLess {
            return "ERR GT, LT, and/or NX options at the same time are not compatible"
        }
        guard increments, memberCount > 1 else { return nil }
        return "ERR INCR option supports a single increment-element pair"
    }

    /// The score that a member gets, which may be NaN. Nil if an option prevents the change.
    @inline(__always)
    fileprivate func score(for given: Double, present: Double?) -> Double? {
        guard let present else { return onlyExisting ? nil : given }
        let score = increments ? given + present : given
        return onlyNew || onlyGreater && score <= present || onlyLess && score >= present
            ? nil : score
    }
}

/// The end of a sorted set that a command pops from.
enum SortedSetEnd { case lowest, highest }

extension PartitionView {
    mutating func zadd(_ call: KeyspaceCall, increments: Bool, into reply: inout ReplyWriter) {
        let frame = call.arguments
        var options = AddOptions(frame, hasScoreOptions: true)
        if increments { options.increments = true }
        let (count, rest) = (frame.count - options.end).quotientAndRemainder(dividingBy: 2)
        guard count > 0, rest == 0 else { return reply.error("ERR syntax error") }
        if let conflict = options.conflict(memberCount: count) { return reply.error(conflict) }
        addMembers(call, options, step: 2, into: &reply) { position throws(ArgumentError) in
            try doubleArgument(frame[position])
        }
    }

    /// Adds the members behind the options, unless one of their scores is invalid.
    ///
    /// - Parameters:
    ///   - step: Arguments for each member. The last of them is its name.
    ///   - score: Reads the score that begins at a position, or writes an error.
    @inline(__always)
    mutating func addMembers(
        _ call: KeyspaceCall, _ options: AddOptions, step: Int, into reply: inout ReplyWriter,
        score: (Int) throws(ArgumentError) -> Double
    ) {
        let count = (call.arguments.count - options.end) / step
        withUnsafeTemporaryAllocation(of: ScoredMember.self, capacity: count) { members in
            for index in 0..<count {
                let position = options.end + index * step
                let name = call.arguments[position + step - 1]
                do throws(ArgumentError) {
                    members.initializeElement(
                        at: index, to: ScoredMember(name, score: try score(position)))
                } catch {
                    return reply.reject(error)
                }
            }
            add(UnsafeBufferPointer(rebasing: members[..<count]), call, options, into: &reply)
        }
    }

    private mutating func add(
        _ members: UnsafeBufferPointer<ScoredMember>, _ call: KeyspaceCall, _ options: AddOptions,
        into reply: inout ReplyWriter
    ) {
        guard let lookup = find(call, 1, as: .sortedSet, into: &reply) else { return }
        guard lookup.entry != nil || !options.onlyExisting else {
            return options.increments ? reply.null() : reply.integer(0)
        }
        var entry =
            lookup.entry ?? createSortedSet(call, room: min(members[0].recordByteCount, 128))
        var added = 0
        var changed = 0
        var result: Double?
        for member in members {
            updateMember(member.name, ofSortedSet: &entry) { present in
                result = options.score(for: member.score, present: present)
                guard let result, !result.isNaN, result != present else { return nil }
                changed += 1
                if present == nil { added += 1 }
                return result
            }
        }
        if changed > 0 {
            didChange(entry)
            notify(.sortedSet, options.increments ? "zincr" : "zadd", entry.key)
            propagate(call)
        }
        guard options.increments else {
            return reply.integer(options.countsChanges ? changed : added)
        }
        guard result?.isNaN != true else {
            return reply.error("ERR resulting score is not a number (NaN)")
        }
        reply.score(result)
    }

    mutating func zrem(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let lookup = find(call, 1, as: .sortedSet, into: &reply) else { return }
        guard var entry = lookup.entry else { return reply.integer(0) }
        var removed = 0
        for position in 2..<call.arguments.count
        where removeMember(call.arguments[position], ofSortedSet: &entry) {
            removed += 1
        }
        if removed > 0 {
            notify(.sortedSet, "zrem", entry.key)
            didShrink(entry, isEmpty: SortedSet(entry).count == 0)
            propagate(call)
        }
        reply.integer(removed)
    }

    // MARK: Reading

    /// Nil after the error for another type.
    @inline(__always)
    mutating func sortedSet(_ call: KeyspaceCall, at position: Int, into reply: inout ReplyWriter)
        -> SortedSet?
    {
        findSource(call, position, as: .sortedSet, into: &reply).map { SortedSet($0.entry) }
    }

    mutating func zcard(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let set = sortedSet(call, at: 1, into: &reply) else { return }
        reply.integer(set.count)
    }

    mutating func zscore(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let set = sortedSet(call, at: 1, into: &reply) else { return }
        reply.score(set.score(of: call.arguments[2]))
    }

    mutating func zmscore(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let set = sortedSet(call, at: 1, into: &reply) else { return }
        reply.array(call.arguments.count - 2)
        for position in 2..<call.arguments.count {
            reply.score(set.score(of: call.arguments[position]))
        }
    }

    /// `ZRANK key member [WITHSCORE]`, and `ZREVRANK`.
    mutating func zrank(_ call: KeyspaceCall, reversed: Bool, into reply: inout ReplyWriter) {
        let frame = call.arguments
        let withScore = call.arguments.count > 3
        guard frame.count <= 4 else {
            return CommandTable.standard.wrongArgumentCount(call.command, into: &reply)
        }
        if withScore, !equalsIgnoringCase(frame[3], "withscore") { return reply.reject(.syntax) }
        guard let set = sortedSet(call, at: 1, into: &reply) else { return }
        guard let (score, rank) = set.position(of: frame[2]) else {
            return withScore ? reply.nullArray() : reply.null()
        }
        if withScore { reply.array(2) }
        reply.integer(reversed ? set.count - 1 - rank : rank)
        if withScore { reply.double(score) }
    }

    mutating func zrandmember(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let request = reply.parse(try RandomRequest(call.arguments, option: "withscores")),
            let set = sortedSet(call, at: 1, into: &reply)
        else { return }
        func write(from source: some ElementSource, into reply: inout ReplyWriter) {
            request.write(
                from: source, using: &generator, into: &reply,
                value: { $1.double(PackedScore.read($0)) })
        }
        guard set.count > 0 else { return request.writeNothing(into: &reply) }
        if let scores = set.scores { return write(from: scores, into: &reply) }
        guard call.arguments.count > 2 else {
            let rank = Int.random(in: 0..<set.count, using: &generator)
            return set.visit(rank..<rank + 1) { reply.member($0, .names) }
        }
        write(from: set.packedElements, into: &reply)
    }

    mutating func zscan(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        scanElements(call, of: .sortedSet, into: &reply) { entry, cursor, scan, reply in
            func write(_ name: UnsafeRawBufferPointer, _ score: Double) {
                guard scan.admits(name) else { return }
                reply.bulk(name)
                withDoubleText(score) { reply.bulk($0) }
            }
            if let scores = SortedSet(entry).scores {
                return scores.scan(from: cursor) { write($0, PackedScore.read($1)) }
            }
            forEachMember(ofSortedSet: entry, write)
            return 0
        }
    }

    // MARK: Popping

    mutating func zpop(_ call: KeyspaceCall, _ end: SortedSetEnd, into reply: inout ReplyWriter) {
        let frame = call.arguments
        guard frame.count <= 3 else { return reply.error("ERR syntax error") }
        guard let wanted = frame.count == 3 ? parseDecimal(frame[2]) : 1, wanted >= 0 else {
            return reply.error("ERR value is out of range, must be positive")
        }
        guard let lookup = find(call, 1, as: .sortedSet, into: &reply) else { return }
        guard let entry = lookup.entry, wanted > 0 else { return reply.array(0) }
        let count = min(Int(wanted), SortedSet(entry).count)
        let form: MemberForm = frame.count == 3 ? .withScores(reply.version) : .flat
        reply.array(of: count, form)
        pop(count, from: end, of: entry, as: form, into: &reply)
    }

    mutating func bzpop(_ call: KeyspaceCall, _ end: SortedSetEnd, into reply: inout ReplyWriter) {
        let keys = 1..<call.arguments.count - 1
        guard let deadline = reply.parse(try timeoutArgument(call, keys.upperBound))
        else { return }
        for position in readyKeys(among: keys) {
            guard let lookup = find(call, position, as: .sortedSet, into: &reply) else { return }
            guard let entry = lookup.entry else { continue }
            reply.array(3)
            reply.bulk(entry.key)
            return pop(1, from: end, of: entry, as: .flat, into: &reply)
        }
        block(call, on: keys, for: .sortedSet, until: deadline, into: &reply)
    }

    mutating func zmpop(_ call: KeyspaceCall, blocks: Bool, into reply: inout ReplyWriter) {
        guard
            let request = reply.parse(
                try MultiPopRequest(call.arguments, at: blocks ? 2 : 1, ends: ("min", "max"))),
            let deadline = blocks ? reply.parse(try timeoutArgument(call, 1)) : 0
        else { return }
        for position in readyKeys(among: request.keys) {
            guard let lookup = find(call, position, as: .sortedSet, into: &reply) else { return }
            guard let entry = lookup.entry else { continue }
            let count = min(request.count, SortedSet(entry).count)
            reply.array(2)
            reply.bulk(entry.key)
            reply.array(count)
            let end: SortedSetEnd = request.isFirstEnd ? .lowest : .highest
            return pop(count, from: end, of: entry, as: .pairs, into: &reply)
        }
        guard blocks else { return reply.nullArray() }
        block(call, on: request.keys, for: .sortedSet, until: deadline, into: &reply)
    }

    /// Writes and removes at least one member, and no more than there are.
    private mutating func pop(
        _ count: Int, from end: SortedSetEnd, of entry: Entry, as form: MemberForm,
        into reply: inout ReplyWriter
    ) {
        let set = SortedSet(entry)
        let ranks = end == .lowest ? 0..<count : set.count - count..<set.count
        set.visit(ranks, reversed: end == .highest) { reply.member($0, form) }
        guard reply.admitsRemoval() else { return }
        propagate(end == .lowest ? "ZPOPMIN" : "ZPOPMAX", entry.key) { $0.add(Int64(count)) }
        removeRanks(ranks, ofSortedSet: entry, by: end == .lowest ? "zpopmin" : "zpopmax")
    }
}

/// How members stand in a reply.
enum MemberForm {
    case names
    /// Each name is followed by its score.
    case flat
    /// Each member is an array of name and score.
    case pairs

    static func withScores(_ version: RESPVersion) -> Self { version == .two ? .flat : .pairs }
}

extension ReplyWriter {
    mutating func array(of memberCount: Int, _ form: MemberForm) {
        array(form == .flat ? 2 * memberCount : memberCount)
    }

    /// Returns whether the reply takes more members.
    mutating func member(_ member: ScoredMember, _ form: MemberForm) -> Bool {
        if form == .pairs { array(2) }
        bulk(member.name)
        guard form != .names else { return !hasOverflowed }
        // The score belongs to its name, so one member of any size fits.
        let limit = exchange(&byteLimit, with: .max)
        double(member.score)
        byteLimit = limit
        return !hasOverflowed
    }

    fileprivate mutating func score(_ score: Double?) {
        if let score { double(score) } else { null() }
    }
}
