public import RESPCodec

extension StorePartition {
    /// Executes a command whose keys are all in one of this partition's slots, and writes its reply
    /// (Redis 7.0's, to the byte).
    public mutating func execute(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let start = reply.count
        clock.set(to: call.time)
        if !isObserved {
            dispatch(call, into: &reply)
        } else if beginObserved(call, into: &reply) {
            dispatch(call, into: &reply)
            endObserved(call)
        }
        // `*3\r\n$3\r\n` stands before the first argument, and `\r\n` behind the last one.
        contents.tables[layout.tableIndex(of: call.slot)].countTraffic(
            received: call.arguments.byteCount &+ 10, sent: reply.count &- start)
    }

    @inline(__always)
    mutating func dispatch(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        handlers[call.command.index].execute(&self, call, &reply)
    }

    /// Looks up the key at a position of the request, and ends its idle time.
    @inline(__always)
    mutating func find(_ call: KeyspaceCall, _ position: Int) -> Lookup {
        let lookup = peek(call, position)
        if call.tracker.touchesKeys, let entry = lookup.entry { touch(entry) }
        return lookup
    }

    /// Looks up the key at a position of the request. For a read, that is a hit or a miss.
    @inline(__always)
    mutating func peek(_ call: KeyspaceCall, _ position: Int) -> Lookup {
        let isRead = !call.command.isKeyspaceWrite
        let lookup = find(call.arguments[position], in: call.slot, now: call.time, isRead: isRead)
        if isRead { countRead(at: lookup, of: call.arguments[position]) }
        return lookup
    }

    /// Counts a hit or a miss. With a key, a miss is also an event.
    @inline(__always)
    mutating func countRead(at lookup: Lookup, of key: UnsafeRawBufferPointer?) {
        guard lookup.location == nil else { return counters.hits &+= 1 }
        counters.misses &+= 1
        if let key { notify(.keyMiss, "keymiss", key) }
    }

    /// Looks up a key that must be missing or hold a value of this type. Otherwise writes the error
    /// and returns nil.
    @inline(__always)
    mutating func find(
        _ call: KeyspaceCall, _ position: Int, as type: ValueType, into reply: inout ReplyWriter
    ) -> Lookup? {
        let lookup = find(call, position)
        guard let entry = lookup.entry, entry.type != type else { return lookup }
        reply.refuseWrongType()
        return nil
    }

    /// Sets the value of the key at position 1 and drops its expiry.
    @inline(__always) @discardableResult
    mutating func overwrite(
        _ call: KeyspaceCall, at lookup: Lookup, with value: UnsafeRawBufferPointer
    ) -> Entry {
        let entry = setValue(value, of: call.arguments[1], in: call.slot, at: lookup)
        removeExpiry(of: entry)
        return entry
    }
}

extension ReplyWriter {
    mutating func refuseWrongType() {
        error("WRONGTYPE Operation against a key holding the wrong kind of value")
    }
}

/// Reads an integer argument; writes Redis' error and returns nil when it is none.
func integerArgument(
    _ text: UnsafeRawBufferPointer, into reply: inout ReplyWriter
) -> Int64? {
    guard let value = parseDecimal(text) else {
        reply.error("ERR value is not an integer or out of range")
        return nil
    }
    return value
}

/// The unit of a time in a request.
enum TimeUnit {
    case seconds
    case milliseconds
}

/// Calls `body` with the digits of a number.
@inline(__always)
func withDecimalText(_ value: Int64, _ body: (UnsafeRawBufferPointer) -> Void) {
    withUnsafeTemporaryAllocation(byteCount: decimalByteLimit, alignment: 1) { digits in
        let count = writeDecimal(value, to: digits.baseAddress!)
        body(UnsafeRawBufferPointer(start: digits.baseAddress, count: count))
    }
}
