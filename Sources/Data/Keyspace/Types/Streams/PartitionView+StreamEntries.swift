@_spi(Mutants) import EmberCluster
package import RESPCodec

/// The options of `XADD` and `XTRIM`.
private struct TrimOptions {
    var trim: StreamTrim?
    var createsStream = true
    /// The position behind the options.
    var end = 2
    /// The id of `XADD`, as far as the client has chosen it.
    var milliseconds: UInt64?
    var sequence: UInt64?
    private var limit: Int64?

    init(_ frame: CommandFrame, isAdd: Bool, nodeEntries: Int) throws(ArgumentError) {
        while end < frame.count {
            let word = frame[end]
            let hasValue = end + 1 < frame.count
            if hasValue, equalsIgnoringCase(word, "maxlen") || equalsIgnoringCase(word, "minid") {
                try readThreshold(frame)
            } else if hasValue, equalsIgnoringCase(word, "limit") {
                end += 1
                limit = try Self.size(frame[end], "LIMIT")
            } else if !isAdd {
                throw .syntax
            } else if equalsIgnoringCase(word, "nomkstream") {
                createsStream = false
            } else {
                try readID(word)
                break
            }
            end += 1
        }
        try applyLimit(isAdd: isAdd, nodeEntries: nodeEntries)
    }

    private mutating func readThreshold(_ frame: CommandFrame) throws(ArgumentError) {
        guard trim == nil else {
            throw ArgumentError(
                "ERR syntax error, MAXLEN and MINID options at the same time are not compatible")
        }
        let isLength = equalsIgnoringCase(frame[end], "maxlen")
        end += 1
        let isApproximate = end + 1 < frame.count && equalsIgnoringCase(frame[end], "~")
        if isApproximate || end + 1 < frame.count && equalsIgnoringCase(frame[end], "=") {
            end += 1
        }
        let threshold: StreamTrim.Threshold =
            try isLength
            ? .maxLength(Int(Self.size(frame[end], "MAXLEN")))
            : .minID(StreamID(argument: frame[end]))
        trim = StreamTrim(threshold: threshold, isApproximate: isApproximate)
    }

    private static func size(
        _ text: UnsafeRawBufferPointer, _ name: StaticString
    ) throws(ArgumentError) -> Int64 {
        let number = try integerArgument(text)
        if number >= 0 { return number }
        throw ArgumentError("ERR The \(name) argument must be >= 0.")
    }

    /// Reads `*`, `5-*` or a whole id.
    private mutating func readID(_ text: UnsafeRawBufferPointer) throws(ArgumentError) {
        if equalsIgnoringCase(text, "*") { return }
        let dash = text.firstIndex(of: UInt8(ascii: "-"))
        let isPartial = dash == text.count - 2 && text.last == UInt8(ascii: "*")
        let chosen = UnsafeRawBufferPointer(rebasing: text.dropLast(isPartial ? 2 : 0))
        let id = try StreamID(argument: chosen)
        milliseconds = id.milliseconds
        sequence = isPartial ? nil : id.sequence
    }

    private mutating func applyLimit(isAdd: Bool, nodeEntries: Int) throws(ArgumentError) {
        if trim == nil, (limit ?? 0) > 0 {
            throw ArgumentError(
                "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy")
        }
        if trim == nil, !isAdd {
            throw ArgumentError("ERR syntax error, XTRIM must be called with a trimming strategy")
        }
        guard trim?.isApproximate == true else {
            if limit == nil { return }
            throw ArgumentError(
                "ERR syntax error, LIMIT cannot be used without the special ~ option")
        }
        if let limit {
            trim?.limit = limit == 0 ? .max : Int(limit)
        } else {
            // Redis removes at most 100 nodes at a time.
            trim?.limit = nodeEntries > 0 ? 100 * min(nodeEntries, 10_000) : 10_000
        }
    }

    /// The id for the new entry; nil if it would not be larger than the last one.
    func id(after last: StreamID, now: Int64) -> StreamID? {
        guard let milliseconds else {
            return last.successor.map { max($0, StreamID(UInt64(clamping: now), 0)) }
        }
        let next = milliseconds == last.milliseconds ? last.sequence &+ 1 : 0
        let id = StreamID(milliseconds, sequence ?? next)
        return id > last ? id : nil
    }
}

extension CommandFrame {
    /// Whether this is an `XADD` with options. They begin with a letter, and an id does not.
    package var mayTrimWhileAdding: Bool {
        count > 2 && equalsIgnoringCase(self[0], "xadd") && self[2].first ?? 0 >= UInt8(ascii: "A")
    }
}

extension Entry {
    var stream: StreamObject { object(as: StreamObject.self) }
}

extension CommandWriter {
    mutating func add(id: StreamID) { id.withText { add($0) } }
}

extension PartitionView {
    /// Gives a missing key that was looked up an empty stream.
    mutating func createStream(_ call: KeyspaceCall, _ position: Int) -> Entry {
        put(.object(StreamObject()), of: call.arguments[position], in: call.slot)
    }

    mutating func xadd(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let frame = call.arguments
        let limits = context.limits
        guard
            let options = reply.parse(
                try TrimOptions(frame, isAdd: true, nodeEntries: limits.streamNodeEntries))
        else { return }
        let first = options.end + 1
        guard first < frame.count, (frame.count - first) % 2 == 0 else {
            return reply.error("ERR wrong number of arguments for 'xadd' command")
        }
        if options.milliseconds == 0, options.sequence == 0 {
            return reply.error("ERR The ID specified in XADD must be greater than 0-0")
        }
        guard let lookup = find(call, 1, as: .stream, into: &reply) else { return }
        guard lookup.entry != nil || options.createsStream else { return reply.null() }
        // A new stream accepts every id but 0-0, so no error leaves an empty one behind.
        let entry = lookup.entry ?? createStream(call, 1)
        let stream = entry.stream
        guard let id = options.id(after: stream.value.lastID, now: call.time) else {
            return refuseID(after: stream.value.lastID, into: &reply)
        }
        let (removed, length) = stream.value.add(
            id, frame, from: first, trim: options.trim, limits: limits)
        didChange(entry)
        notify(.stream, "xadd", entry.key)
        if removed > 0 { notify(.stream, "xtrim", entry.key) }
        propagate("XADD", frame[1]) { effect in
            if removed > 0 {
                effect.add("MAXLEN")
                effect.add(length)
            }
            if Mutant.streamIDRepeated.isPlanted { effect.add("*") } else { effect.add(id: id) }
            for position in first..<frame.count { effect.add(frame[position]) }
        }
        reply.bulk(id: id)
    }

    private func refuseID(after last: StreamID, into reply: inout ReplyWriter) {
        reply.error(
            last == .max
                ? "ERR The stream has exhausted the last possible ID, unable to add more items"
                : "ERR The ID specified in XADD is equal or smaller than the target stream top item"
        )
    }

    mutating func xtrim(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let options = reply.parse(
            try TrimOptions(
                call.arguments, isAdd: false, nodeEntries: context.limits.streamNodeEntries))
        guard let trim = options?.trim, let lookup = find(call, 1, as: .stream, into: &reply) else {
            return
        }
        guard let entry = lookup.entry else { return reply.integer(0) }
        let removed = entry.stream.value.entries.trim(trim)
        reply.integer(removed)
        guard removed > 0 else { return }
        didChange(entry)
        notify(.stream, "xtrim", entry.key)
        propagate("XTRIM", call.arguments[1]) { effect in
            effect.add("MAXLEN")
            effect.add(entry.stream.count)
        }
    }

    mutating func xdel(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let frame = call.arguments
        guard let lookup = find(call, 1, as: .stream, into: &reply) else { return }
        guard let entry = lookup.entry else { return reply.integer(0) }
        guard reply.parse(try StreamID.validate(frame, from: 2)) != nil else { return }
        let stream = entry.stream
        let removed = (2..<frame.count).count { stream.value.delete(StreamID(frame[$0])!) }
        reply.integer(removed)
        guard removed > 0 else { return }
        didChange(entry)
        notify(.stream, "xdel", entry.key)
        propagate(call)
    }

    mutating func xlen(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let lookup = find(call, 1, as: .stream, into: &reply) else { return }
        reply.integer(lookup.entry?.stream.count ?? 0)
    }

    mutating func xrange(_ call: KeyspaceCall, isReversed: Bool, into reply: inout ReplyWriter) {
        let frame = call.arguments
        guard let start = reply.parse(try StreamID.start(frame[isReversed ? 3 : 2])),
            let end = reply.parse(try StreamID.end(frame[isReversed ? 2 : 3]))
        else { return }
        var limit = Int.max
        for position in stride(from: 4, to: frame.count, by: 2) {
            guard equalsIgnoringCase(frame[position], "count"), position + 1 < frame.count else {
                return reply.error("ERR syntax error")
            }
            guard let count = integerArgument(frame[position + 1], into: &reply) else { return }
            limit = Int(count)
        }
        guard let lookup = find(call, 1, as: .stream, into: &reply) else { return }
        guard let entries = lookup.entry?.stream.value.entries else { return reply.array(0) }
        guard limit > 0 else { return reply.nullArray() }
        guard isReversed else {
            return reply.streamEntries(entries, from: start, through: end, limit: limit)
        }
        reply.countedArray { reply in
            entries.forEachReversed(from: start, through: end, limit: limit) {
                reply.streamEntry($0)
                return !reply.hasOverflowed
            }
        }
    }
}
