import RESPCodec

/// The options of `SET`, `MSETEX` and `GETEX`.
private struct SetOptions {
    enum Form { case set, msetex, getex }

    enum Condition: Equatable {
        case always
        case ifAbsent
        case ifPresent
        /// `IFEQ`, with the position of the value that the key must have.
        case ifEqual(Int)
    }

    struct Expiry {
        var text: UnsafeRawBufferPointer
        var unit: TimeUnit
        var isAbsolute: Bool
    }

    var condition = Condition.always
    var expiry: Expiry?
    var keepsExpiry = false
    var returnsOld = false
    /// `PERSIST` of `GETEX`.
    var dropsExpiry = false

    /// Nil is a syntax error: an unknown option, or two that exclude each other.
    init?(_ frame: CommandFrame, from first: Int, of form: Form) {
        var position = first
        while position < frame.count {
            let option = frame[position]
            position += 1
            if form == .getex ? takePersist(option) : takeFlag(option, of: form) { continue }
            guard position < frame.count else { return nil }
            if form == .set, condition == .always, equalsIgnoringCase(option, "ifeq") {
                condition = .ifEqual(position)
            } else if !takeExpiry(option, frame[position]) {
                return nil
            }
            position += 1
        }
    }

    /// Whether the key may be written. With `IFEQ` it must be missing or hold a string.
    func allows(_ entry: Entry?, _ frame: CommandFrame) -> Bool {
        switch condition {
        case .always: true
        case .ifAbsent: entry == nil
        case .ifPresent: entry != nil
        case .ifEqual(let position): entry.map { compareBytes($0.value, frame[position]) } == 0
        }
    }

    /// Whether the key must be missing or hold a string.
    var readsOld: Bool {
        if case .ifEqual = condition { true } else { returnsOld }
    }

    private mutating func takePersist(_ option: UnsafeRawBufferPointer) -> Bool {
        guard equalsIgnoringCase(option, "persist"), expiry == nil else { return false }
        dropsExpiry = true
        return true
    }

    private mutating func takeFlag(_ option: UnsafeRawBufferPointer, of form: Form) -> Bool {
        if equalsIgnoringCase(option, "nx"), condition == .always || condition == .ifAbsent {
            condition = .ifAbsent
        } else if equalsIgnoringCase(option, "xx"), condition == .always || condition == .ifPresent
        {
            condition = .ifPresent
        } else if equalsIgnoringCase(option, "get"), form == .set {
            returnsOld = true
        } else if equalsIgnoringCase(option, "keepttl"), expiry == nil {
            keepsExpiry = true
        } else {
            return false
        }
        return true
    }

    private mutating func takeExpiry(
        _ option: UnsafeRawBufferPointer, _ time: UnsafeRawBufferPointer
    ) -> Bool {
        guard let (unit, isAbsolute) = expiryOption(option), !keepsExpiry, !dropsExpiry,
            expiry == nil || expiry?.unit == unit && expiry?.isAbsolute == isAbsolute
        else { return false }
        expiry = Expiry(text: time, unit: unit, isAbsolute: isAbsolute)
        return true
    }

    private func expiryOption(
        _ option: UnsafeRawBufferPointer
    ) -> (unit: TimeUnit, isAbsolute: Bool)? {
        if equalsIgnoringCase(option, "ex") { return (.seconds, false) }
        if equalsIgnoringCase(option, "px") { return (.milliseconds, false) }
        if equalsIgnoringCase(option, "exat") { return (.seconds, true) }
        return equalsIgnoringCase(option, "pxat") ? (.milliseconds, true) : nil
    }
}

extension PartitionView {
    @inline(__always)
    mutating func set(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard call.arguments.count == 3 else { return setWithOptions(call, into: &reply) }
        overwrite(call, at: find(call, 1), with: call.arguments[2])
        notify(.string, "set", call.arguments[1])
        propagate(call)
        reply.ok()
    }

    @inline(never)
    private mutating func setWithOptions(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let options = SetOptions(call.arguments, from: 3, of: .set) else {
            return reply.reject(.syntax)
        }
        guard let expiry = expiryTime(of: options, call, into: &reply),
            let lookup = options.readsOld ? find(call, 1, as: .string, into: &reply) : find(call, 1)
        else { return }
        if options.returnsOld, !writeOldValue(call, at: lookup, into: &reply) { return }
        guard options.allows(lookup.entry, call.arguments) else {
            if !options.returnsOld { reply.null() }
            return
        }
        setPair(call, 1, at: lookup, options, expiry: expiry)
        if !options.returnsOld { reply.ok() }
    }

    /// `MSETEX numkeys key value [key value ...] [NX | XX] [EX seconds | … | KEEPTTL]`. Its effects
    /// are a `SET` for each key.
    mutating func msetex(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let frame = call.arguments
        guard let count = parseDecimal(frame[1]), 1...Int64(Int32.max) ~= count else {
            return reply.error("ERR invalid numkeys value")
        }
        let end = 2 + 2 * Int(count)
        guard end <= frame.count else { return reply.error("ERR wrong number of key-value pairs") }
        guard let options = SetOptions(frame, from: end, of: .msetex) else {
            return reply.reject(.syntax)
        }
        guard let expiry = expiryTime(of: options, call, into: &reply) else { return }
        let keys = stride(from: 2, to: end, by: 2)
        guard keys.allSatisfy({ options.allows(find(call, $0).entry, frame) }) else {
            return reply.integer(0)
        }
        // Each effect has the name of its command, and perhaps a time.
        let byteCount = frame.byteCount + 48 * Int(count)
        guard admitEffects(byteCount, call, into: &reply) else { return }
        for position in keys {
            let lookup = locate(call, position, isRead: false)
            setPair(call, position, at: lookup, options, expiry: expiry)
        }
        reply.integer(1)
    }

    /// Sets the key at a position to the value behind it.
    ///
    /// - Parameter expiry: In Unix milliseconds; 0 for none.
    @inline(__always)
    private mutating func setPair(
        _ call: KeyspaceCall, _ position: Int, at lookup: Lookup, _ options: SetOptions,
        expiry: Int64
    ) {
        let key = call.arguments[position]
        let value = call.arguments[position + 1]
        let entry = setValue(value, of: key, in: call.slot, at: lookup)
        notify(.string, "set", entry.key)
        if expiry != 0 {
            setExpiry(of: entry, to: expiry)
            notify(.generic, "expire", entry.key)
        } else if !options.keepsExpiry {
            removeExpiry(of: entry)
        }
        propagateString(of: entry)
    }

    /// The Unix milliseconds that the options ask for; 0 for none, and nil after an error.
    @inline(__always)
    private func expiryTime(
        of options: SetOptions, _ call: KeyspaceCall, into reply: inout ReplyWriter
    ) -> Int64? {
        guard let asked = options.expiry else { return 0 }
        return expiryTime(
            asked.text, unit: asked.unit, isAbsolute: asked.isAbsolute, call, into: &reply)
    }

    mutating func setex(
        _ call: KeyspaceCall, unit: TimeUnit, into reply: inout ReplyWriter
    ) {
        guard
            let when = expiryTime(
                call.arguments[2], unit: unit, isAbsolute: false, call, into: &reply)
        else { return }
        let entry = setValue(
            call.arguments[3], of: call.arguments[1], in: call.slot, at: find(call, 1))
        setExpiry(of: entry, to: when)
        notify(.string, "set", entry.key)
        notify(.generic, "expire", entry.key)
        propagateString(of: entry)
        reply.ok()
    }

    /// `GETEX key [EX seconds | PX milliseconds | EXAT time | PXAT time | PERSIST]`
    mutating func getex(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let options = SetOptions(call.arguments, from: 2, of: .getex) else {
            return reply.error("ERR syntax error")
        }
        guard let lookup = find(call, 1, as: .string, into: &reply) else { return }
        countRead(at: lookup, of: call.arguments[1])
        guard let entry = lookup.entry else { return reply.null() }
        if options.expiry != nil {
            guard let when = expiryTime(of: options, call, into: &reply) else { return }
            reply.bulk(entry.value)
            return expire(entry, at: when, now: call.time)
        }
        reply.bulk(entry.value)
        guard options.dropsExpiry, entry.expires else { return }
        removeExpiry(of: entry)
        noteChange(of: entry)
        notify(.generic, "persist", entry.key)
        propagate("PERSIST", entry.key)
    }

    /// The Unix milliseconds that an expiry argument of the SET family means, which must be
    /// positive. Writes the error and returns nil when it is not, or out of range.
    private func expiryTime(
        _ text: UnsafeRawBufferPointer, unit: TimeUnit, isAbsolute: Bool, _ call: KeyspaceCall,
        into reply: inout ReplyWriter
    ) -> Int64? {
        guard let value = integerArgument(text, into: &reply) else { return nil }
        guard value > 0,
            let when = unixMilliseconds(value, unit: unit, since: isAbsolute ? 0 : call.time)
        else {
            invalidExpireTime(call.command, into: &reply)
            return nil
        }
        return when
    }
}

/// Nil when the time does not fit.
func unixMilliseconds(_ value: Int64, unit: TimeUnit, since start: Int64) -> Int64? {
    let (scaled, isTooLong) = value.multipliedReportingOverflow(by: unit == .seconds ? 1_000 : 1)
    let (when, isTooLate) = scaled.addingReportingOverflow(start)
    return isTooLong || isTooLate ? nil : when
}

func invalidExpireTime(_ command: CommandID, into reply: inout ReplyWriter) {
    let name = CommandTable.standard[command].fullName
    reply.error(text: "ERR invalid expire time in '\(name)' command")
}
