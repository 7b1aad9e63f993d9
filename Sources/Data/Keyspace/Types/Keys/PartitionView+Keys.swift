import RESPCodec

extension PartitionView {
    mutating func del(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        var removed = 0
        forEachKey(of: call) { view, call, position in
            guard let entry = view.find(call, position).entry else { return }
            view.delete(entry)
            removed += 1
        }
        reply.integer(removed)
    }

    /// `EXISTS`, and `TOUCH`.
    mutating func exists(
        _ call: KeyspaceCall, touches: Bool = false, into reply: inout ReplyWriter
    ) {
        var present = 0
        forEachKey(of: call) { view, call, position in
            let lookup = view.peek(call, position)
            if touches, let entry = lookup.entry { view.touch(entry) }
            if lookup.entry != nil { present += 1 }
        }
        reply.integer(present)
    }

    mutating func type(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        reply.simple(peek(call, 1).entry?.type.name ?? "none")
    }

    /// `MEMORY USAGE key [SAMPLES count]`: the block of the key, its object, and its position among
    /// the expiry times. As in Redis, it is neither a hit nor a miss.
    mutating func memoryUsage(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let frame = call.arguments
        for position in stride(from: 3, to: frame.count, by: 2) {
            guard equalsIgnoringCase(frame[position], "samples"), position + 1 < frame.count else {
                return reply.error("ERR syntax error")
            }
            guard let samples = integerArgument(frame[position + 1], into: &reply) else { return }
            guard samples >= 0 else { return reply.error("ERR syntax error") }
        }
        guard let entry = locate(call, 2, isRead: true).entry else { return reply.null() }
        reply.integer(entry.byteCount + (entry.expires ? ExpiryQueue.itemByteCount : 0))
    }

    /// A subcommand of `OBJECT`. It answers null for a missing key, and is no access.
    mutating func inspect(
        _ call: KeyspaceCall, into reply: inout ReplyWriter,
        _ write: (Entry, AccessClock, inout ReplyWriter) -> Void
    ) {
        // As in Redis, a miss of this command is no event.
        let lookup = locate(call, 2, isRead: true)
        countRead(at: lookup, of: nil)
        guard let entry = lookup.entry else { return reply.null() }
        write(entry, clock, &reply)
    }

    // MARK: Expiry

    mutating func ttl(
        _ call: KeyspaceCall, unit: TimeUnit, isAbsolute: Bool = false,
        into reply: inout ReplyWriter
    ) {
        let lookup = call.tracker.isExport ? locate(call, 1, isRead: true) : peek(call, 1)
        guard let entry = lookup.entry else { return reply.integer(-2) }
        guard let when = expiry(of: entry) else { return reply.integer(-1) }
        let (left, overflow) = when.subtractingReportingOverflow(isAbsolute ? 0 : call.time)
        let milliseconds = overflow ? Int64.max : max(left, 0)
        switch unit {
        case .milliseconds: reply.integer(milliseconds)
        case .seconds:
            // Rounded to the nearest second.
            reply.integer(milliseconds / 1_000 + (milliseconds % 1_000 >= 500 ? 1 : 0))
        }
    }

    mutating func persist(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let entry = find(call, 1).entry, entry.expires else { return reply.integer(0) }
        removeExpiry(of: entry)
        noteChange(of: entry)
        notify(.generic, "persist", entry.key)
        propagate(call)
        reply.integer(1)
    }

    mutating func expire(
        _ call: KeyspaceCall, unit: TimeUnit, isAbsolute: Bool, into reply: inout ReplyWriter
    ) {
        guard let conditions = reply.parse(try ExpireConditions(call.arguments)),
            let value = integerArgument(call.arguments[2], into: &reply)
        else { return }
        guard let when = unixMilliseconds(value, unit: unit, since: isAbsolute ? 0 : call.time)
        else { return invalidExpireTime(call.command, into: &reply) }
        guard let entry = find(call, 1).entry,
            conditions.allow(when, current: expiry(of: entry))
        else { return reply.integer(0) }
        expire(entry, at: when, now: call.time)
        reply.integer(1)
    }

    /// Sets the expiry, or removes the key if that time has come, and propagates that.
    mutating func expire(_ entry: Entry, at when: Int64, now: Int64) {
        guard when > now else { return delete(entry) }
        setExpiry(of: entry, to: when)
        noteChange(of: entry)
        notify(.generic, "expire", entry.key)
        propagateExpiry(of: entry, at: when)
    }
}

/// The options of the EXPIRE family: on what the present expiry must be.
private struct ExpireConditions {
    private var mustBeAbsent = false
    private var mustBePresent = false
    private var mustBeGreater = false
    private var mustBeLess = false

    /// Throws when an option is unknown or two exclude each other.
    init(_ frame: CommandFrame) throws(ArgumentError) {
        for position in 3..<max(frame.count, 3) {
            let option = frame[position]
            if equalsIgnoringCase(option, "nx") {
                mustBeAbsent = true
            } else if equalsIgnoringCase(option, "xx") {
                mustBePresent = true
            } else if equalsIgnoringCase(option, "gt") {
                mustBeGreater = true
            } else if equalsIgnoringCase(option, "lt") {
                mustBeLess = true
            } else {
                throw ArgumentError("ERR Unsupported option ", quoting: Array(option))
            }
        }
        if mustBeAbsent, mustBePresent || mustBeGreater || mustBeLess {
            throw ArgumentError(
                "ERR NX and XX, GT or LT options at the same time are not compatible")
        }
        if mustBeGreater, mustBeLess {
            throw ArgumentError("ERR GT and LT options at the same time are not compatible")
        }
    }

    /// A key that does not expire counts as one that expires at the end of time.
    func allow(_ when: Int64, current: Int64?) -> Bool {
        if mustBeAbsent, current != nil { return false }
        if mustBePresent, current == nil { return false }
        if mustBeGreater, when <= current ?? .max { return false }
        if mustBeLess, let current, when >= current { return false }
        return true
    }
}
