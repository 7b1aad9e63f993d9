package import RESPCodec

/// The options of `XREAD` and `XREADGROUP`.
struct StreamReadOptions {
    /// Redis 7.0 gives a client that has waited at most so many entries, unless it names a count.
    private static let waiterLimit = 1_000

    /// Entries for each stream.
    fileprivate var limit = Int.max
    /// Nil without `BLOCK`.
    fileprivate var deadline: Int64?
    /// The position of the group's name. The consumer's name follows it.
    fileprivate var group: Int?
    fileprivate var needsAcknowledgement = true
    /// The positions of the keys. As many ids follow them.
    fileprivate var keys = 0..<0

    /// The positions of the keys. The first `STREAMS` of a request may be the name of a group or
    /// of a consumer, so the key specification alone is not enough.
    static func keyPositions(in frame: CommandFrame) -> Range<Int> {
        var position = 1
        while position < frame.count, !equalsIgnoringCase(frame[position], "streams") {
            let word = frame[position]
            if equalsIgnoringCase(word, "count") || equalsIgnoringCase(word, "block") {
                position += 2
            } else if equalsIgnoringCase(word, "group") {
                position += 3
            } else if equalsIgnoringCase(word, "noack") {
                position += 1
            } else {
                return 0..<0
            }
        }
        let count = frame.count - position - 1
        return count > 0 && count % 2 == 0 ? position + 1..<position + 1 + count / 2 : 0..<0
    }

    fileprivate init(_ call: KeyspaceCall, isOfGroup: Bool) throws(ArgumentError) {
        let frame = call.arguments
        var position = 1
        var count: Int64 = 0
        while keys.isEmpty {
            let following = frame.count - position - 1
            func isOption(_ name: StaticString, values: Int) -> Bool {
                following >= values && equalsIgnoringCase(frame[position], name)
            }
            if isOption("block", values: 1) {
                deadline = try timeoutArgument(call, position + 1, unit: .milliseconds)
                position += 2
            } else if isOption("count", values: 1) {
                count = try integerArgument(frame[position + 1])
                position += 2
            } else if isOption("streams", values: 1) {
                guard following % 2 == 0 else { throw Self.unbalanced(isOfGroup: isOfGroup) }
                if isOfGroup, group == nil {
                    throw ArgumentError("ERR Missing GROUP option for XREADGROUP")
                }
                keys = position + 1..<position + 1 + following / 2
            } else if isOption("group", values: 2) {
                guard isOfGroup else { throw Self.needsGroup("GROUP") }
                group = position + 1
                position += 3
            } else if isOption("noack", values: 0) {
                guard isOfGroup else { throw Self.needsGroup("NOACK") }
                needsAcknowledgement = false
                position += 1
            } else {
                throw .syntax
            }
        }
        limit = count > 0 ? Int(count) : call.isRetry ? Self.waiterLimit : .max
    }

    private static func unbalanced(isOfGroup: Bool) -> ArgumentError {
        let (name, ids) = isOfGroup ? ("xreadgroup", " or '>'") : ("xread", ", '+', or '$'")
        return ArgumentError(
            """
            ERR Unbalanced '\(name)' list of streams: for each stream key an ID\(ids) must be \
            specified.
            """)
    }

    private static func needsGroup(_ option: String) -> ArgumentError {
        .init("ERR The \(option) option is only supported by XREADGROUP. You called XREAD instead.")
    }
}

extension PartitionView {
    // MARK: XREAD

    mutating func xread(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let options = reply.parse(try StreamReadOptions(call, isOfGroup: false))
        else { return }
        let frame = call.arguments
        let keys = options.keys
        var sources: [(position: Int, entry: Entry?, after: StreamID)] = []
        for position in readyKeys(among: keys) {
            guard let source = readSource(call, position, id: position + keys.count, into: &reply)
            else { return }
            sources.append((position, source.entry, source.after))
        }
        guard admitRepeats(of: sources.lazy.compactMap(\.entry), into: &reply) else { return }
        var streams = StreamsReply(reply)
        for (position, entry, after) in sources {
            guard let entries = entry?.stream.value.entries, let start = after.successor,
                entries.hasEntry(from: start)
            else { continue }
            streams.add(frame[position], to: &reply)
            reply.streamEntries(entries, from: start, limit: options.limit)
        }
        guard !streams.finish(&reply) else { return }
        guard let deadline = options.deadline else { return reply.nullArray() }
        // `$` stands for the last id at the time of the request.
        var request: [[UInt8]]?
        for (position, _, after) in sources
        where equalsIgnoringCase(frame[position + keys.count], "$") {
            if request == nil { request = (0..<frame.count).map { Array(frame[$0]) } }
            after.withText { request?[position + keys.count] = Array($0) }
        }
        block(call, on: keys, for: .stream, until: deadline, retrying: request, into: &reply)
    }

    /// A stream is read each time that it is named. Writes an error if that would take too long.
    private func admitRepeats(
        of streams: some Collection<Entry>, into reply: inout ReplyWriter
    ) -> Bool {
        guard streams.count > 2 else { return true }
        var repeats = RepeatedKeys()
        for entry in streams { repeats.add(entry, elementCount: entry.stream.count) }
        if repeats.isExcessive {
            reply.error("ERR large streams are listed more than once; list each stream only once")
        }
        return !repeats.isExcessive
    }

    /// Looks up one key of `XREAD`, and reads its id. Writes an error and returns nil if one of
    /// them is wrong.
    private mutating func readSource(
        _ call: KeyspaceCall, _ position: Int, id idPosition: Int, into reply: inout ReplyWriter
    ) -> (entry: Entry?, after: StreamID)? {
        // A waiter goes on waiting while its key has another type.
        guard
            let lookup = call.isRetry
                ? find(call, position) : find(call, position, as: .stream, into: &reply)
        else { return nil }
        let entry = lookup.entry?.type == .stream ? lookup.entry : nil
        let text = call.arguments[idPosition]
        if equalsIgnoringCase(text, "$") { return (entry, entry?.stream.value.lastID ?? .zero) }
        if equalsIgnoringCase(text, "+") {
            return (entry, entry?.stream.value.entries.lastID?.predecessor ?? .zero)
        }
        guard !equalsIgnoringCase(text, ">") else {
            reply.error(
                """
                ERR The > ID can be specified only when calling XREADGROUP using the GROUP \
                <group> <consumer> option.
                """)
            return nil
        }
        return reply.parse(try StreamID(argument: text)).map { (entry, $0) }
    }

    // MARK: XREADGROUP

    mutating func xreadgroup(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let options = reply.parse(try StreamReadOptions(call, isOfGroup: true)),
            let group = options.group
        else { return }
        let frame = call.arguments
        let keys = options.keys
        var sources: [(handle: GroupHandle, after: StreamID)] = []
        for position in readyKeys(among: keys) {
            guard let handle = groupToRead(call, position, named: frame[group], into: &reply),
                let after = reply.parse(try historyID(frame[position + keys.count]))
            else { return }
            sources.append((handle, after))
        }
        let name = frame[group + 1]
        // Each stream gets at least one entry. The rest of the budget goes to the first ones.
        let least = sources.reduce(0) { sum, source in
            let cost = DeliveryCost(source.handle, consumer: name)
            // A read of the history has a second effect, since it keeps the active time.
            return sum + cost.byteCount(of: 1) + (source.after == .max ? 0 : cost.fixed)
        }
        guard admitNames(frame[group], name, call, into: &reply),
            admitRepeats(of: sources.lazy.map(\.handle.entry), into: &reply),
            admitDelivery(call, into: &reply), admitEffects(least, call, into: &reply),
            reply.admitsRemoval(adding: 0)
        else { return }
        var room = effectRoom(of: call) - least
        var streams = StreamsReply(reply)
        for (handle, after) in sources {
            guard after != .max || handle.hasUndeliveredEntries else {
                if !call.isRetry { noteAttempt(of: name, at: call.time, in: handle) }
                continue
            }
            // A reply that overflows would lose its entries. The next read gets the rest.
            guard streams.isEmpty || reply.count < reply.byteLimit / 2 else { break }
            streams.add(handle.entry.key, to: &reply)
            let cost = DeliveryCost(handle, consumer: name)
            var delivery = Delivery(options, affording: 1 + room / cost.perEntry, at: call.time)
            deliver(&delivery, behind: after, to: name, in: handle, into: &reply)
            room -= max(0, delivery.pending.count - 1) * cost.perEntry
        }
        guard !streams.finish(&reply) else { return }
        guard let deadline = options.deadline else { return reply.nullArray() }
        block(call, on: keys, for: .stream, until: deadline, into: &reply)
    }

    private mutating func deliver(
        _ delivery: inout Delivery, behind after: StreamID, to name: UnsafeRawBufferPointer,
        in handle: GroupHandle, into reply: inout ReplyWriter
    ) {
        let progress = handle.entry.stream.value.progress
        deliver(in: handle) { group, entries in
            let consumer = group.touchConsumer(name, at: delivery.time)
            reply.countedArray { reply in
                if let start = after.successor {
                    delivery.repeatPending(entries, from: start, &group, consumer, into: &reply)
                } else {
                    delivery.deliverNew(entries, progress, &group, consumer, into: &reply)
                }
            }
        }
        didChangeGroups(of: handle.entry)
        propagateDelivery(delivery.pending, to: name, in: handle)
    }

    private mutating func groupToRead(
        _ call: KeyspaceCall, _ position: Int, named name: UnsafeRawBufferPointer,
        into reply: inout ReplyWriter
    ) -> GroupHandle? {
        guard let lookup = findSource(call, position, as: .stream, into: &reply) else { return nil }
        if let group = GroupHandle(lookup.entry, name) { return group }
        reply.noSuchKeyOrGroup(
            call.arguments[position], name, suffix: " in XREADGROUP with GROUP option")
        return nil
    }

    /// The id behind which a consumer reads its pending entries again. As in Redis, the largest id
    /// stands for `>`, which asks for new entries.
    private func historyID(_ text: UnsafeRawBufferPointer) throws(ArgumentError) -> StreamID {
        if equalsIgnoringCase(text, ">") { return .max }
        guard equalsIgnoringCase(text, "$") || equalsIgnoringCase(text, "+") else {
            return try StreamID(argument: text)
        }
        let sign = Unicode.Scalar(text[0])
        throw ArgumentError(
            """
            ERR The \(sign) ID is meaningless in the context of XREADGROUP: you want to read the \
            history of this consumer by specifying a proper ID, or use the > ID to get new \
            messages. The \(sign) ID would just return an empty result set.
            """)
    }
}

extension GroupHandle {
    fileprivate var hasUndeliveredEntries: Bool {
        group.lastDeliveredID.successor.map(entry.stream.value.entries.hasEntry) ?? false
    }
}

/// Reads one stream for `XREADGROUP`. Each function returns how many entries it has written.
private struct Delivery {
    let options: StreamReadOptions
    let time: Int64
    /// The budget has room for the effects of so many pending entries.
    let pendingLimit: Int
    /// The pending entries that were added or changed.
    var pending: [PendingEntry] = []

    init(_ options: StreamReadOptions, affording pendingLimit: Int, at time: Int64) {
        self.options = options
        self.time = time
        self.pendingLimit = pendingLimit
    }

    private func takesMore(_ reply: borrowing ReplyWriter) -> Bool {
        guard pending.count < pendingLimit else { return false }
        return reply.count < reply.byteLimit / 2
    }

    /// The group must have undelivered entries.
    mutating func deliverNew(
        _ entries: StreamEntries, _ progress: StreamProgress, _ group: inout ConsumerGroup,
        _ consumer: ConsumerGroup.ConsumerIndex, into reply: inout ReplyWriter
    ) -> Int {
        entries.forEach(from: group.lastDeliveredID.successor!, limit: options.limit) { entry in
            progress.advance(&group, to: entry.id)
            if options.needsAcknowledgement {
                let delivered = PendingEntry(id: entry.id, deliveryTime: time)
                group.assign(delivered, to: consumer)
                group.setActiveTime(of: consumer, to: time)
                pending.append(delivered)
            }
            reply.deliveredEntry(entry)
            return takesMore(reply)
        }
    }

    mutating func repeatPending(
        _ entries: StreamEntries, from start: StreamID, _ group: inout ConsumerGroup,
        _ consumer: ConsumerGroup.ConsumerIndex, into reply: inout ReplyWriter
    ) -> Int {
        // The entries keep their owner, so this list does not change.
        let ids = group.consumers[consumer].pending
        let first = ids.partitioningIndex { $0 >= start }
        var count = 0
        for id in ids[first...] {
            guard count < options.limit, count == 0 || takesMore(reply) else { break }
            if entries.withEntry(id, { reply.deliveredEntry($0) }) {
                let repeated = PendingEntry(
                    id: id, deliveryTime: time,
                    deliveryCount: group.pendingEntry(id)!.deliveryCount &+ 1)
                group.assign(repeated, to: consumer)
                pending.append(repeated)
            } else {
                reply.array(2)
                reply.bulk(id: id)
                reply.nullArray()
            }
            count += 1
        }
        return count
    }
}

/// The reply of both commands: a map from keys to entries, or in RESP2 an array of pairs.
private struct StreamsReply {
    private let mark: Int
    private var count = 0

    init(_ reply: borrowing ReplyWriter) { mark = reply.count }

    var isEmpty: Bool { count == 0 }

    /// The entries of the stream must follow.
    mutating func add(_ key: UnsafeRawBufferPointer, to reply: inout ReplyWriter) {
        if reply.version == .two { reply.array(2) }
        reply.bulk(key)
        count += 1
    }

    /// - Returns: False if no stream was added. Nothing is written then.
    func finish(_ reply: inout ReplyWriter) -> Bool {
        guard count > 0 else { return false }
        let start = reply.count
        if reply.version == .two { reply.array(count) } else { reply.map(count) }
        reply.bringForward(from: start, to: mark)
        return true
    }
}

extension CommandFrame {
    /// Whether a request of `XREAD` or `XREADGROUP` has the option `BLOCK`.
    package var hasBlockOption: Bool {
        var position = 1
        while position < count, !equalsIgnoringCase(self[position], "streams") {
            if equalsIgnoringCase(self[position], "block") { return true }
            position += equalsIgnoringCase(self[position], "group") ? 3 : 1
        }
        return false
    }
}
