import RESPCodec

/// Claims pending entries for `XCLAIM` and `XAUTOCLAIM`, and records the changes so far.
private struct Claim {
    let consumer: UnsafeRawBufferPointer
    let now: Int64
    let minIdleTime: Int64
    var deliveryTime: Int64
    /// `RETRYCOUNT`; negative if there is none.
    var deliveryCount: Int64 = -1
    /// `FORCE`: an entry that is not pending becomes pending.
    var isForced = false
    /// `JUSTID`: the reply has no fields, and the claim does not count as a delivery.
    var isOfIDs = false
    /// `LASTID`
    var lastDeliveredID = StreamID.zero

    private(set) var claimed: [PendingEntry] = []
    /// Pending entries that were dropped, because their entries are deleted.
    private(set) var dropped: [StreamID] = []
    private var owner: ConsumerGroup.ConsumerIndex?

    /// Reads the arguments that both commands have.
    init(_ call: KeyspaceCall, name: StaticString) throws(ArgumentError) {
        guard let time = parseDecimal(call.arguments[4]) else {
            throw ArgumentError("ERR Invalid min-idle-time argument for \(name)")
        }
        consumer = call.arguments[3]
        minIdleTime = max(0, time)
        now = call.time
        deliveryTime = call.time
    }

    /// Reads the arguments of `XCLAIM`.
    init(_ call: KeyspaceCall, optionsFrom first: Int) throws(ArgumentError) {
        try self.init(call, name: "XCLAIM")
        let frame = call.arguments
        var position = first
        while position < frame.count {
            let word = frame[position]
            let hasValue = position + 1 < frame.count
            position += 1
            func number(_ name: StaticString) throws(ArgumentError) -> Int64 {
                defer { position += 1 }
                if let number = parseDecimal(frame[position]) { return number }
                throw ArgumentError("ERR Invalid \(name) option argument for XCLAIM")
            }
            if equalsIgnoringCase(word, "force") {
                isForced = true
            } else if equalsIgnoringCase(word, "justid") {
                isOfIDs = true
            } else if hasValue, equalsIgnoringCase(word, "idle") {
                deliveryTime = try now &- number("IDLE")
            } else if hasValue, equalsIgnoringCase(word, "time") {
                deliveryTime = try number("TIME")
            } else if hasValue, equalsIgnoringCase(word, "retrycount") {
                deliveryCount = try number("RETRYCOUNT")
            } else if hasValue, equalsIgnoringCase(word, "lastid") {
                lastDeliveredID = try StreamID(argument: frame[position])
                position += 1
            } else {
                throw .unknownClaimOption(word)
            }
        }
        // The client's clock may differ, so a time that cannot be is no error.
        if deliveryTime < 0 || deliveryTime > now { deliveryTime = now }
    }

    /// Reads the options of `XAUTOCLAIM`.
    ///
    /// - Returns: Its count.
    mutating func readScanOptions(_ frame: CommandFrame) throws(ArgumentError) -> Int {
        var position = 6
        var count = 100
        while position < frame.count {
            if equalsIgnoringCase(frame[position], "count"), position + 1 < frame.count {
                position += 1
                guard let number = parseDecimal(frame[position]), 1...Int64.max / 16 ~= number
                else { throw ArgumentError("ERR COUNT must be > 0") }
                count = Int(number)
            } else if equalsIgnoringCase(frame[position], "justid") {
                isOfIDs = true
            } else {
                throw .syntax
            }
            position += 1
        }
        return count
    }

    /// Claims one entry if the conditions hold, and writes it.
    mutating func attempt(
        _ id: StreamID, _ entries: StreamEntries, _ group: inout ConsumerGroup,
        into reply: inout ReplyWriter
    ) {
        let exists = entries.withEntry(id) { entry in
            let former = group.pendingEntry(id)
            guard former?.isIdle(for: minIdleTime, at: now) ?? isForced else { return }
            let count = (former?.deliveryCount ?? 1) &+ (isOfIDs ? 0 : 1)
            let pending = PendingEntry(
                id: id, deliveryTime: deliveryTime,
                deliveryCount: deliveryCount < 0 ? count : deliveryCount)
            let index = owner ?? group.touchConsumer(consumer, at: now)
            owner = index
            group.setActiveTime(of: index, to: now)
            group.assign(pending, to: index)
            claimed.append(pending)
            if isOfIDs { reply.bulk(id: id) } else { reply.streamEntry(entry) }
        }
        if !exists, group.acknowledge(id) { dropped.append(id) }
    }

    /// Claims or drops up to `count` entries, and examines at most ten times as many.
    ///
    /// - Returns: The id at which the next scan starts; `0-0` at the end.
    mutating func scan(
        from start: StreamID, count: Int, _ entries: StreamEntries, _ group: inout ConsumerGroup,
        into reply: inout ReplyWriter
    ) -> StreamID {
        var index = group.pending.partitioningIndex { $0.id >= start }
        var attempts = 10 * count
        while index != group.pending.endIndex {
            let id = group.pending[index].id
            guard attempts > 0, claimed.count + dropped.count < count else { return id }
            guard claimed.isEmpty || reply.count < reply.byteLimit / 2 else { return id }
            attempts -= 1
            attempt(id, entries, &group, into: &reply)
            index = group.pending.partitioningIndex { $0.id > id }
        }
        return .zero
    }
}

extension PartitionView {
    mutating func xclaim(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let frame = call.arguments
        let ids = 5..<((5..<frame.count).first { StreamID(frame[$0]) == nil } ?? frame.count)
        guard let handle = existingGroup(call, into: &reply),
            var claim = reply.parse(try Claim(call, optionsFrom: ids.upperBound)),
            admitClaim(of: ids.count, in: handle, call, into: &reply)
        else { return }
        let movesGroup = claim.lastDeliveredID > handle.group.lastDeliveredID
        deliver(in: handle) { group, entries in
            if movesGroup { group.lastDeliveredID = claim.lastDeliveredID }
            reply.countedArray { reply in
                for position in ids {
                    claim.attempt(StreamID(frame[position])!, entries, &group, into: &reply)
                }
                return claim.claimed.count
            }
        }
        finish(claim, of: call, in: handle, movesGroup: movesGroup)
    }

    mutating func xautoclaim(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard var claim = reply.parse(try Claim(call, name: "XAUTOCLAIM")),
            let start = reply.parse(try StreamID.start(call.arguments[5])),
            let wanted = reply.parse(try claim.readScanOptions(call.arguments)),
            let handle = existingGroup(call, into: &reply),
            admitClaim(of: 1, in: handle, call, into: &reply)
        else { return }
        // The cursor leads to the entries that the budget has no room for.
        let cost = DeliveryCost(handle, consumer: claim.consumer)
        let count = min(wanted, cost.entryCount(within: effectRoom(of: call)))
        reply.array(3)
        let mark = reply.count
        let next = deliver(in: handle) { group, entries in
            claim.scan(from: start, count: count, entries, &group, into: &reply)
        }
        let end = reply.count
        reply.bulk(id: next)
        reply.array(claim.claimed.count)
        reply.bringForward(from: end, to: mark)
        reply.array(claim.dropped.count)
        for id in claim.dropped { reply.bulk(id: id) }
        finish(claim, of: call, in: handle, movesGroup: false)
    }

    private mutating func admitClaim(
        of entryCount: Int, in handle: GroupHandle, _ call: KeyspaceCall,
        into reply: inout ReplyWriter
    ) -> Bool {
        let cost = DeliveryCost(handle, consumer: call.arguments[3])
        return admitNames(call.arguments[2], call.arguments[3], call, into: &reply)
            && admitDelivery(call, into: &reply)
            && admitEffects(cost.byteCount(of: entryCount), call, into: &reply)
    }

    /// Counts and propagates what the claim has changed.
    private mutating func finish(
        _ claim: Claim, of call: KeyspaceCall, in handle: GroupHandle, movesGroup: Bool
    ) {
        if claim.claimed.isEmpty { noteAttempt(of: claim.consumer, at: call.time, in: handle) }
        guard movesGroup || !claim.claimed.isEmpty || !claim.dropped.isEmpty else { return }
        didChangeGroups(of: handle.entry)
        if !claim.claimed.isEmpty {
            propagateDelivery(claim.claimed, to: claim.consumer, in: handle)
        } else if movesGroup {
            propagate("XSETID", handle.entry.key) { $0.addState(of: handle.group) }
        }
        let batchSize = CommandWriter.pendingEntryLimit(for: handle.entry.key)
        for first in stride(from: 0, to: claim.dropped.count, by: batchSize) {
            propagate("XACK", handle.entry.key) { effect in
                effect.add(call.arguments[2])
                for id in claim.dropped[first...].prefix(batchSize) { effect.add(id: id) }
            }
        }
    }
}
