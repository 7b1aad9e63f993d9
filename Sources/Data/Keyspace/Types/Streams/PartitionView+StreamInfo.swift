import RESPCodec

extension PartitionView {
    mutating func xinfoStream(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let frame = call.arguments
        guard let stream = existingStream(call, 2, into: &reply)?.stream.value else { return }
        guard frame.count > 3 else { return reply.summary(of: stream) }
        guard equalsIgnoringCase(frame[3], "full"),
            frame.count == 4 || frame.count == 6 && equalsIgnoringCase(frame[4], "count")
        else { return reply.reject(.subcommandSyntax(frame, of: "XINFO")) }
        guard let count = frame.count == 6 ? integerArgument(frame[5], into: &reply) : -1 else {
            return
        }
        reply.details(of: stream, limit: count < 0 ? 10 : count == 0 ? .max : Int(count))
    }

    mutating func xinfoGroups(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let stream = existingStream(call, 2, into: &reply)?.stream.value else { return }
        let progress = stream.progress
        reply.array(stream.groups.count)
        for group in stream.groups {
            reply.map(6)
            reply.name(of: group)
            reply.pair("consumers", group.consumers.count)
            reply.pair("pending", group.pending.count)
            reply.position(of: group, progress)
        }
    }

    mutating func xinfoConsumers(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let entry = existingStream(call, 2, into: &reply) else { return }
        guard let group = GroupHandle(entry, call.arguments[3])?.group else {
            return reply.noSuchGroup(of: call.arguments)
        }
        reply.array(group.consumers.count)
        for consumer in group.consumers {
            reply.map(4)
            reply.name(of: consumer)
            reply.pair("pending", consumer.pending.count)
            reply.pair("idle", max(0, call.time &- consumer.lastSeenTime))
            let isActive = consumer.activeTime != StreamConsumer.never
            reply.pair("inactive", isActive ? max(0, call.time &- consumer.activeTime) : -1)
        }
    }
}

extension ReplyWriter {
    fileprivate mutating func summary(of stream: StreamValue) {
        map(10)
        counters(of: stream)
        pair("groups", stream.groups.count)
        edge("first-entry", stream.entries.firstID, of: stream)
        edge("last-entry", stream.entries.lastID, of: stream)
    }

    private mutating func edge(_ name: StaticString, _ id: StreamID?, of stream: StreamValue) {
        bulk(name)
        guard let id else { return null() }
        stream.entries.withEntry(id) { streamEntry($0) }
    }

    /// - Parameter limit: For the entries, and for each list of pending entries.
    fileprivate mutating func details(of stream: StreamValue, limit: Int) {
        map(9)
        counters(of: stream)
        bulk("entries")
        streamEntries(stream.entries, from: .zero, limit: limit)
        bulk("groups")
        array(stream.groups.count)
        let progress = stream.progress
        for group in stream.groups {
            map(7)
            name(of: group)
            position(of: group, progress)
            pending(group.pending, count: group.pending.count, limit: limit, withOwners: true)
            bulk("consumers")
            array(group.consumers.count)
            for consumer in group.consumers {
                map(5)
                name(of: consumer)
                pair("seen-time", consumer.lastSeenTime)
                pair("active-time", consumer.activeTime)
                pending(
                    group.pendingEntries(of: consumer), count: consumer.pending.count, limit: limit,
                    withOwners: false)
            }
        }
    }

    /// Seven pairs. There is no radix tree: its keys are the chunks, and its nodes one more.
    private mutating func counters(of stream: StreamValue) {
        pair("length", stream.entries.count)
        pair("radix-tree-keys", stream.entries.chunks.count)
        pair("radix-tree-nodes", stream.entries.chunks.count + 1)
        pair("last-generated-id", id: stream.lastID)
        pair("max-deleted-entry-id", id: stream.maxDeletedID)
        pair("entries-added", Int64(bitPattern: stream.entriesAdded))
        pair("recorded-first-entry-id", id: stream.entries.firstID ?? .zero)
    }

    /// Three pairs.
    fileprivate mutating func position(of group: ConsumerGroup, _ progress: StreamProgress) {
        pair("last-delivered-id", id: group.lastDeliveredID)
        bulk("entries-read")
        if group.entriesRead == ConsumerGroup.unknownCount {
            null()
        } else {
            integer(group.entriesRead)
        }
        bulk("lag")
        if let lag = progress.lag(of: group) { integer(lag) } else { null() }
    }

    /// Two pairs.
    private mutating func pending(
        _ entries: some Sequence<PendingEntry>, count: Int, limit: Int, withOwners: Bool
    ) {
        pair("pel-count", count)
        bulk("pending")
        array(min(count, limit))
        for entry in entries.prefix(limit) {
            guard !hasOverflowed else { return }
            array(withOwners ? 4 : 3)
            bulk(id: entry.id)
            if withOwners { entry.consumer.withUnsafeBytes { bulk($0) } }
            integer(entry.deliveryTime)
            integer(entry.deliveryCount)
        }
    }

    fileprivate mutating func name(of named: some StreamNamed) {
        bulk("name")
        named.name.withUnsafeBytes { bulk($0) }
    }

    fileprivate mutating func pair(_ name: StaticString, _ number: some BinaryInteger) {
        bulk(name)
        integer(Int64(number))
    }

    private mutating func pair(_ name: StaticString, id: StreamID) {
        bulk(name)
        bulk(id: id)
    }
}
