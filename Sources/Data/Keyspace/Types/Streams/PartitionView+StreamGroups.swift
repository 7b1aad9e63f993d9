import RESPCodec

/// The options of `XGROUP CREATE` and `XGROUP SETID`.
private struct GroupOptions {
    var createsStream = false
    var entriesRead = ConsumerGroup.unknownCount

    init(_ frame: CommandFrame, isCreate: Bool) throws(ArgumentError) {
        var position = 5
        while position < frame.count {
            if isCreate, equalsIgnoringCase(frame[position], "mkstream") {
                createsStream = true
            } else if equalsIgnoringCase(frame[position], "entriesread"), position + 1 < frame.count
            {
                position += 1
                entriesRead = try integerArgument(frame[position])
                guard entriesRead >= ConsumerGroup.unknownCount else {
                    throw ArgumentError("ERR value for ENTRIESREAD must be positive or -1")
                }
            } else {
                throw .subcommandSyntax(frame, of: "XGROUP")
            }
            position += 1
        }
    }
}

extension PartitionView {
    // MARK: XGROUP

    mutating func xgroupCreate(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let frame = call.arguments
        guard let options = reply.parse(try GroupOptions(frame, isCreate: true)),
            admitNames(frame[3], nil, call, into: &reply),
            let lookup = find(call, 2, as: .stream, into: &reply)
        else { return }
        guard lookup.entry != nil || options.createsStream else { return refuseMissingKey(&reply) }
        guard frame.count <= 8 else { return reply.reject(.subcommandSyntax(frame, of: "XGROUP")) }
        guard
            let id = equalsIgnoringCase(frame[4], "$")
                ? lookup.entry?.stream.value.lastID ?? .zero
                : reply.parse(try StreamID(argument: frame[4]))
        else { return }
        let entry = lookup.entry ?? createStream(call, 2)
        let group = ConsumerGroup(
            name: Array(frame[3]), lastDeliveredID: id, entriesRead: options.entriesRead)
        guard entry.stream.value.add(group) else {
            return reply.error("BUSYGROUP Consumer Group name already exists")
        }
        didChangeGroups(of: entry)
        notify(.stream, "xgroup-create", call.arguments[2])
        propagate(call)
        limitEntriesRead(of: GroupHandle(entry, frame[3])!, call)
        reply.ok()
    }

    mutating func xgroupSetID(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let frame = call.arguments
        guard let options = reply.parse(try GroupOptions(frame, isCreate: false)),
            let handle = groupOfSubcommand(call, into: &reply)
        else { return }
        guard frame.count <= 7 else { return reply.reject(.subcommandSyntax(frame, of: "XGROUP")) }
        guard
            let id = equalsIgnoringCase(frame[4], "$")
                ? handle.entry.stream.value.lastID : reply.parse(try StreamID.bound(frame[4]))
        else { return }
        handle.change { group, _ in
            group.lastDeliveredID = id
            group.entriesRead = options.entriesRead
        }
        didChangeGroups(of: handle.entry)
        notify(.stream, "xgroup-setid", call.arguments[2])
        propagate(call)
        limitEntriesRead(of: handle, call)
        reply.ok()
    }

    /// Lowers `ENTRIESREAD` to the entries that the stream ever had, as Redis 8.8 does.
    ///
    /// The correction is an effect of its own. Release 0.8.0 takes the number as it is, and its
    /// replicas and logs must end with the same counter as their primary.
    private func limitEntriesRead(of handle: GroupHandle, _ call: KeyspaceCall) {
        let added = Int64(clamping: handle.entry.stream.value.entriesAdded)
        guard !call.isEffect, handle.group.entriesRead > added else { return }
        handle.change { group, _ in group.entriesRead = added }
        propagate("XSETID", handle.entry.key) { $0.addState(of: handle.group) }
    }

    mutating func xgroupDestroy(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let entry = streamOfSubcommand(call, into: &reply) else { return }
        guard let handle = GroupHandle(entry, call.arguments[3]) else { return reply.integer(0) }
        entry.stream.value.removeGroup(at: handle.index)
        didChangeGroups(of: entry)
        notify(.stream, "xgroup-destroy", call.arguments[2])
        propagate(call)
        reply.integer(1)
    }

    mutating func xgroupCreateConsumer(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let handle = groupOfSubcommand(call, into: &reply) else { return }
        let name = call.arguments[4]
        guard admitNames(call.arguments[3], name, call, into: &reply) else { return }
        guard handle.group.consumers.index(named: name) == nil else { return reply.integer(0) }
        handle.change { group, _ in _ = group.touchConsumer(name, at: call.time) }
        didChangeGroups(of: handle.entry)
        notify(.stream, "xgroup-createconsumer", call.arguments[2])
        propagateDelivery([], to: name, in: handle)
        reply.integer(1)
    }

    mutating func xgroupDeleteConsumer(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let handle = groupOfSubcommand(call, into: &reply) else { return }
        guard let consumer = handle.group.consumers.index(named: call.arguments[4]) else {
            return reply.integer(0)
        }
        reply.integer(handle.change { group, _ in group.removeConsumer(at: consumer) })
        didChangeGroups(of: handle.entry)
        notify(.stream, "xgroup-delconsumer", call.arguments[2])
        propagate(call)
    }

    private mutating func streamOfSubcommand(
        _ call: KeyspaceCall, into reply: inout ReplyWriter
    ) -> Entry? {
        guard let lookup = find(call, 2, as: .stream, into: &reply) else { return nil }
        if lookup.entry == nil { refuseMissingKey(&reply) }
        return lookup.entry
    }

    private mutating func groupOfSubcommand(
        _ call: KeyspaceCall, into reply: inout ReplyWriter
    ) -> GroupHandle? {
        guard let entry = streamOfSubcommand(call, into: &reply) else { return nil }
        let handle = GroupHandle(entry, call.arguments[3])
        if handle == nil { reply.noSuchGroup(of: call.arguments) }
        return handle
    }

    private func refuseMissingKey(_ reply: inout ReplyWriter) {
        reply.error(
            """
            ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want \
            to use the MKSTREAM option to create an empty stream automatically.
            """)
    }

    // MARK: Pending entries

    /// Looks up the key and the group that the arguments 1 and 2 name. Both must exist.
    mutating func existingGroup(_ call: KeyspaceCall, into reply: inout ReplyWriter) -> GroupHandle?
    {
        guard let key = findSource(call, 1, as: .stream, into: &reply) else { return nil }
        let handle = GroupHandle(key.entry, call.arguments[2])
        if handle == nil { reply.noSuchKeyOrGroup(call.arguments[1], call.arguments[2]) }
        return handle
    }

    mutating func xack(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let frame = call.arguments
        guard let key = findSource(call, 1, as: .stream, into: &reply) else { return }
        guard let handle = GroupHandle(key.entry, frame[2]) else { return reply.integer(0) }
        guard reply.parse(try StreamID.validate(frame, from: 3)) != nil else { return }
        let count = handle.change { group, _ in
            (3..<frame.count).count { group.acknowledge(StreamID(frame[$0])!) }
        }
        reply.integer(count)
        guard count > 0 else { return }
        didChangeGroups(of: handle.entry)
        propagate(call)
    }

    mutating func xpending(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let frame = call.arguments
        guard frame.count > 3 else {
            guard let handle = existingGroup(call, into: &reply) else { return }
            return handle.group.writePendingSummary(into: &reply)
        }
        guard let query = reply.parse(try PendingQuery(frame)),
            let group = existingGroup(call, into: &reply)?.group
        else { return }
        guard let name = query.consumer else {
            let first = group.pending.partitioningIndex { $0.id >= query.start }
            return query.write(group.pending[first...], now: call.time, into: &reply)
        }
        guard let consumer = group.consumers.index(named: name) else { return reply.array(0) }
        let owned = group.pendingEntries(of: group.consumers[consumer], from: query.start)
        query.write(owned, now: call.time, into: &reply)
    }
}

/// The long form of `XPENDING`.
private struct PendingQuery {
    let start: StreamID
    let consumer: UnsafeRawBufferPointer?
    private let end: StreamID
    private let limit: Int64
    private var minIdleTime: Int64 = 0

    init(_ frame: CommandFrame) throws(ArgumentError) {
        var first = 3
        if 6...9 ~= frame.count, equalsIgnoringCase(frame[3], "idle") {
            minIdleTime = try integerArgument(frame[4])
            first = 5
        }
        guard first + 3...9 ~= frame.count else { throw .syntax }
        limit = try integerArgument(frame[first + 2])
        start = try .start(frame[first])
        end = try .end(frame[first + 1])
        consumer = first + 3 < frame.count ? frame[first + 3] : nil
    }

    /// - Parameter pending: From ``start`` on.
    func write(_ pending: some Sequence<PendingEntry>, now: Int64, into reply: inout ReplyWriter) {
        reply.countedArray { reply in
            var count = 0
            for entry in pending {
                guard count < limit, entry.id <= end, !reply.hasOverflowed else { break }
                guard entry.isIdle(for: minIdleTime, at: now) else { continue }
                reply.array(4)
                reply.bulk(id: entry.id)
                entry.consumer.withUnsafeBytes { reply.bulk($0) }
                reply.integer(max(0, now &- entry.deliveryTime))
                reply.integer(entry.deliveryCount)
                count += 1
            }
            return count
        }
    }
}

extension ConsumerGroup {
    fileprivate func writePendingSummary(into reply: inout ReplyWriter) {
        reply.array(4)
        reply.integer(pending.count)
        guard let first = pending.first, let last = pending.last else {
            reply.null()
            reply.null()
            return reply.nullArray()
        }
        reply.bulk(id: first.id)
        reply.bulk(id: last.id)
        reply.array(consumers.count { !$0.pending.isEmpty })
        for consumer in consumers where !consumer.pending.isEmpty {
            reply.array(2)
            consumer.name.withUnsafeBytes { reply.bulk($0) }
            reply.bulk(decimal: UInt64(consumer.pending.count))
        }
    }
}
