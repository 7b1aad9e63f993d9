// `XSETID`, with two forms that Redis lacks. Redis' commands cannot set a consumer's seen time,
// make a deleted entry pending, or create a stream without entries and groups. Effects, copies and
// imports use these forms:
//
//     XSETID key last-id STATE entries-added max-deleted-id
//     XSETID key last-delivered-id GROUP name entries-read
//            [consumer seen-time [id delivery-time delivery-count]...]
//
// The first creates a missing stream, and the second a missing group or consumer.
//
// With pending entries, the seen time is also the consumer's active time. Another active time takes
// two commands. The first has -2 for `entries-read`, the active time for `seen-time`, and the
// pending entries. The second has no entries, and corrects both numbers.

import RESPCodec

extension CommandWriter {
    /// The number of pending entries in one effect on this key. It grows with the key, which each
    /// effect repeats.
    static func pendingEntryLimit(for key: UnsafeRawBufferPointer) -> Int {
        min(max(4_096, key.count / 32), argumentLimit / 3)
    }

    /// The arguments of the form `STATE`.
    mutating func addState(of stream: StreamValue) {
        add(id: stream.lastID)
        add("STATE")
        add(Int64(bitPattern: stream.entriesAdded))
        add(id: stream.maxDeletedID)
    }

    /// The arguments of the form `GROUP`. A consumer may follow.
    mutating func addState(of group: ConsumerGroup, entriesRead: Int64? = nil) {
        add(id: group.lastDeliveredID)
        add("GROUP")
        group.name.withUnsafeBytes { add($0) }
        add(entriesRead ?? group.entriesRead)
    }

    /// The form `GROUP` with a consumer.
    mutating func addState(
        of consumer: StreamConsumer, in group: ConsumerGroup, pending: some Sequence<PendingEntry>
    ) {
        addState(of: group)
        add(consumer, time: consumer.seenTime, pending: pending)
    }

    /// The form `GROUP` that sets an active time. ``addState(of:in:pending:)`` must follow.
    mutating func addActiveTime(
        of consumer: StreamConsumer, in group: ConsumerGroup, pending: some Sequence<PendingEntry>
    ) {
        addState(of: group, entriesRead: GroupState.activeTimeMark)
        add(consumer, time: consumer.activeTime, pending: pending)
    }

    private mutating func add(
        _ consumer: StreamConsumer, time: Int64, pending: some Sequence<PendingEntry>
    ) {
        consumer.name.withUnsafeBytes { add($0) }
        add(time)
        for entry in pending {
            add(id: entry.id)
            add(entry.deliveryTime)
            add(entry.deliveryCount)
        }
    }
}

/// A group that was looked up.
struct GroupHandle {
    let entry: Entry
    let index: StreamValue.GroupIndex

    init?(_ entry: Entry?, _ name: UnsafeRawBufferPointer) {
        guard let entry, let index = entry.stream.value.groups.index(named: name) else {
            return nil
        }
        self.entry = entry
        self.index = index
    }

    /// A copy. It must be gone before ``change(_:)``, or the change duplicates its pages.
    var group: ConsumerGroup { entry.stream.value.groups[index] }

    @inline(__always)
    func change<Result>(_ change: (inout ConsumerGroup, StreamEntries) -> Result) -> Result {
        entry.stream.value.changeGroup(at: index, change)
    }
}

/// The bytes that the effects of a delivery have at most.
struct DeliveryCost {
    /// For the names of key, group and consumer.
    let fixed: Int
    let perEntry: Int

    init(_ handle: GroupHandle, consumer: UnsafeRawBufferPointer) {
        fixed = handle.entry.keyCount + handle.group.name.count + consumer.count + 192
        perEntry = 104 + fixed / CommandWriter.pendingEntryLimit(for: handle.entry.key)
    }

    func byteCount(of entryCount: Int) -> Int { fixed + entryCount * perEntry }

    /// The number of entries whose effects fit so many bytes; at least 1.
    func entryCount(within byteCount: Int) -> Int { max(1, (byteCount - fixed) / perEntry) }
}

extension PartitionView {
    /// Whether a client may give a group or a consumer these names. Otherwise writes the error.
    func admitNames(
        _ first: UnsafeRawBufferPointer, _ second: UnsafeRawBufferPointer?,
        _ call: KeyspaceCall, into reply: inout ReplyWriter
    ) -> Bool {
        let byteCount = max(first.count, second?.count ?? 0)
        if call.isEffect || byteCount <= ConsumerGroup.nameByteLimit { return true }
        reply.refuseLongStreamName()
        return false
    }

    /// Propagates the position of a group, and that a consumer was seen and got these entries.
    func propagateDelivery(
        _ pending: [PendingEntry], to name: UnsafeRawBufferPointer, in handle: GroupHandle
    ) {
        guard propagatesEffects else { return }
        let key = handle.entry.key
        let group = handle.group
        let consumer = group.consumers[group.consumers.lowerBound(named: name)]
        let isImplied = consumer.activeTime == consumer.seenTime
        let batchSize = CommandWriter.pendingEntryLimit(for: key)
        for first in stride(from: 0, to: pending.count, by: batchSize) {
            let batch = pending[first...].prefix(batchSize)
            propagate("XSETID", key) { effect in
                if isImplied { return effect.addState(of: consumer, in: group, pending: batch) }
                effect.addActiveTime(of: consumer, in: group, pending: batch)
            }
        }
        guard pending.isEmpty || !isImplied else { return }
        propagate("XSETID", key) {
            $0.addState(of: consumer, in: group, pending: EmptyCollection())
        }
    }

    /// Records that a consumer has asked and got nothing. As in Redis, that is a write only if it
    /// creates the consumer. It brings nothing for other waiters.
    mutating func noteAttempt(
        of name: UnsafeRawBufferPointer, at time: Int64, in handle: GroupHandle
    ) {
        if let index = handle.group.consumers.index(named: name) {
            handle.change { group, _ in group.setAttemptTime(of: index, to: time) }
            // A page that a running copy shares has been duplicated, perhaps with another size.
            return countMemory(of: handle.entry)
        }
        deliver(in: handle) { group, _ in _ = group.touchConsumer(name, at: time) }
        didChangeGroups(of: handle.entry, signalsWaiters: false)
        propagateDelivery([], to: name, in: handle)
    }

    /// Changes a group in a way that may give it a new consumer, and reports that.
    @inline(__always)
    func deliver<Result>(
        in handle: GroupHandle, _ change: (inout ConsumerGroup, StreamEntries) -> Result
    ) -> Result {
        handle.change { group, entries in
            let before = group.consumers.count
            let result = change(&group, entries)
            if group.consumers.count > before {
                notify(.stream, "xgroup-createconsumer", handle.entry.key)
            }
            return result
        }
    }

    mutating func xsetid(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let frame = call.arguments
        guard let id = reply.parse(try StreamID(argument: frame[2])) else { return }
        let changed =
            if frame.count >= 6, equalsIgnoringCase(frame[3], "group") {
                setGroupState(call, lastDeliveredID: id, into: &reply)
            } else if frame.count == 6, equalsIgnoringCase(frame[3], "state") {
                setStreamState(call, lastID: id, into: &reply)
            } else {
                setLastID(call, to: id, into: &reply)
            }
        guard let changed else { return }
        didChangeGroups(of: changed)
        propagate(call)
        reply.ok()
    }

    // Each form returns the key that it has changed, or writes an error.

    private mutating func setLastID(
        _ call: KeyspaceCall, to id: StreamID, into reply: inout ReplyWriter
    ) -> Entry? {
        guard let options = reply.parse(try SetIDOptions(call.arguments, lastID: id)),
            let entry = existingStream(call, 1, into: &reply)
        else { return nil }
        let stream = entry.stream
        // A deleted id must not be used again.
        guard id >= stream.value.maxDeletedID else {
            reply.error(
                "ERR The ID specified in XSETID is smaller than current max_deleted_entry_id")
            return nil
        }
        guard admits(lastID: id, entriesAdded: options.entriesAdded, stream, into: &reply) else {
            return nil
        }
        stream.value.lastID = id
        if let added = options.entriesAdded { stream.value.entriesAdded = added }
        if options.maxDeletedID != .zero { stream.value.maxDeletedID = options.maxDeletedID }
        notify(.stream, "xsetid", entry.key)
        return entry
    }

    private mutating func setStreamState(
        _ call: KeyspaceCall, lastID: StreamID, into reply: inout ReplyWriter
    ) -> Entry? {
        guard let number = integerArgument(call.arguments[4], into: &reply),
            let maxDeletedID = reply.parse(try StreamID(argument: call.arguments[5])),
            let lookup = find(call, 1, as: .stream, into: &reply)
        else { return nil }
        // An empty stream admits everything.
        let entry = lookup.entry ?? createStream(call, 1)
        let stream = entry.stream
        let added = UInt64(bitPattern: number)
        guard admits(lastID: lastID, entriesAdded: added, stream, into: &reply) else { return nil }
        stream.value.lastID = lastID
        stream.value.entriesAdded = added
        stream.value.maxDeletedID = maxDeletedID
        notify(.stream, "xsetid", entry.key)
        return entry
    }

    private func admits(
        lastID: StreamID, entriesAdded: UInt64?, _ stream: StreamObject,
        into reply: inout ReplyWriter
    ) -> Bool {
        if lastID < stream.value.entries.lastID ?? .zero {
            reply.error("ERR The ID specified in XSETID is smaller than the target stream top item")
        } else if let entriesAdded, entriesAdded < UInt64(stream.count) {
            reply.error(
                "ERR The entries_added specified in XSETID is smaller than the target stream length"
            )
        } else {
            return true
        }
        return false
    }

    private mutating func setGroupState(
        _ call: KeyspaceCall, lastDeliveredID: StreamID, into reply: inout ReplyWriter
    ) -> Entry? {
        let frame = call.arguments
        guard let state = reply.parse(try GroupState(frame)),
            admitNames(frame[4], frame.count > 6 ? frame[6] : nil, call, into: &reply),
            let entry = existingStream(call, 1, into: &reply)
        else { return nil }
        if GroupHandle(entry, frame[4]) == nil {
            _ = entry.stream.value.add(
                ConsumerGroup(name: Array(frame[4]), lastDeliveredID: .zero, entriesRead: 0))
        }
        deliver(in: GroupHandle(entry, frame[4])!) { group, _ in
            group.lastDeliveredID = lastDeliveredID
            group.entriesRead = state.entriesRead
            guard let seenTime = state.seenTime else { return }
            let consumer = group.touchConsumer(frame[6], at: seenTime)
            if state.entriesRead == GroupState.activeTimeMark || !state.pending.isEmpty {
                group.setActiveTime(of: consumer, to: seenTime)
            }
            for pending in state.pending { group.assign(pending, to: consumer) }
        }
        return entry
    }

    /// Looks up a stream that must exist.
    mutating func existingStream(
        _ call: KeyspaceCall, _ position: Int, into reply: inout ReplyWriter
    ) -> Entry? {
        guard let lookup = find(call, position, as: .stream, into: &reply) else { return nil }
        if lookup.entry == nil { reply.error("ERR no such key") }
        return lookup.entry
    }
}

/// The options of Redis' form.
private struct SetIDOptions {
    var entriesAdded: UInt64?
    var maxDeletedID = StreamID.zero

    init(_ frame: CommandFrame, lastID: StreamID) throws(ArgumentError) {
        for position in stride(from: 3, to: frame.count, by: 2) {
            let word = frame[position]
            let hasValue = position + 1 < frame.count
            if hasValue, equalsIgnoringCase(word, "entriesadded") {
                let added = try integerArgument(frame[position + 1])
                guard added >= 0 else { throw ArgumentError("ERR entries_added must be positive") }
                entriesAdded = UInt64(added)
            } else if hasValue, equalsIgnoringCase(word, "maxdeletedid") {
                let id = try StreamID(argument: frame[position + 1])
                guard id <= lastID else {
                    throw ArgumentError(
                        """
                        ERR The ID specified in XSETID is smaller than the provided \
                        max_deleted_entry_id
                        """)
                }
                maxDeletedID = id
            } else {
                throw .syntax
            }
        }
    }
}

/// The numbers of the form `GROUP`.
private struct GroupState {
    /// In place of ``entriesRead``, it says that ``seenTime`` is the active time.
    static let activeTimeMark: Int64 = -2

    let entriesRead: Int64
    /// Nil without a consumer.
    var seenTime: Int64?
    var pending: [PendingEntry] = []

    init(_ frame: CommandFrame) throws(ArgumentError) {
        guard let read = parseDecimal(frame[5]) else { throw .syntax }
        entriesRead = read
        guard frame.count > 6 else { return }
        guard frame.count % 3 == 2, let seen = parseDecimal(frame[7]) else { throw .syntax }
        seenTime = seen
        for position in stride(from: 8, to: frame.count, by: 3) {
            guard let id = StreamID(frame[position]), let time = parseDecimal(frame[position + 1]),
                let count = parseDecimal(frame[position + 2])
            else { throw .syntax }
            pending.append(PendingEntry(id: id, deliveryTime: time, deliveryCount: count))
        }
    }
}
