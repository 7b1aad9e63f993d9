import RESPCodec

/// The options of `SET` and `GETEX`.
private struct SetOptions {
    enum Condition {
        case always
        case ifAbsent
        case ifPresent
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
    init?(_ frame: CommandFrame, isOfSet: Bool = true) {
        var position = isOfSet ? 3 : 2
        while position < frame.count {
            let following = position + 1 < frame.count ? frame[position + 1] : nil
            if isOfSet ? takeFlag(frame[position]) : takePersist(frame[position]) {
                position += 1
            } else {
                guard let following, takeExpiry(frame[position], following) else { return nil }
                position += 2
            }
        }
    }

    private mutating func takePersist(_ option: UnsafeRawBufferPointer) -> Bool {
        guard equalsIgnoringCase(option, "persist"), expiry == nil else { return false }
        dropsExpiry = true
        return true
    }

    private mutating func takeFlag(_ option: UnsafeRawBufferPointer) -> Bool {
        if equalsIgnoringCase(option, "nx"), condition != .ifPresent {
            condition = .ifAbsent
        } else if equalsIgnoringCase(option, "xx"), condition != .ifAbsent {
            condition = .ifPresent
        } else if equalsIgnoringCase(option, "get") {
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
        guard let options = SetOptions(call.arguments) else {
            return reply.error("ERR syntax error")
        }
        var expiry: Int64?
        if let asked = options.expiry {
            guard
                let when = expiryTime(
                    asked.text, unit: asked.unit, isAbsolute: asked.isAbsolute, call, into: &reply)
            else { return }
            expiry = when
        }
        let lookup: Lookup
        if options.returnsOld {
            guard let found = find(call, 1, as: .string, into: &reply) else { return }
            lookup = found
            guard writeOldValue(call, at: lookup, into: &reply) else { return }
        } else {
            lookup = find(call, 1)
        }
        let isRefused =
            switch options.condition {
            case .always: false
            case .ifAbsent: lookup.entry != nil
            case .ifPresent: lookup.entry == nil
            }
        if isRefused {
            if !options.returnsOld { reply.null() }
            return
        }
        let entry = setValue(call.arguments[2], of: call.arguments[1], in: call.slot, at: lookup)
        notify(.string, "set", entry.key)
        if let expiry {
            setExpiry(of: entry, to: expiry)
            notify(.generic, "expire", entry.key)
        } else if !options.keepsExpiry {
            removeExpiry(of: entry)
        }
        propagateString(of: entry)
        if !options.returnsOld { reply.ok() }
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
        guard let options = SetOptions(call.arguments, isOfSet: false) else {
            return reply.error("ERR syntax error")
        }
        guard let lookup = find(call, 1, as: .string, into: &reply) else { return }
        countRead(at: lookup, of: call.arguments[1])
        guard let entry = lookup.entry else { return reply.null() }
        if let asked = options.expiry {
            guard
                let when = expiryTime(
                    asked.text, unit: asked.unit, isAbsolute: asked.isAbsolute, call, into: &reply)
            else { return }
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
