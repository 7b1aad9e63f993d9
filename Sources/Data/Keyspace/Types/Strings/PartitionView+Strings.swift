import RESPCodec

extension PartitionView {
    /// The longest value there may be; Redis' default `proto-max-bulk-len`.
    static let valueByteLimit = 512 << 20

    /// Whether a string may have so many bytes. Otherwise writes the error.
    func fitsString(_ byteCount: Int, into reply: inout ReplyWriter) -> Bool {
        if byteCount <= Self.valueByteLimit { return true }
        reply.error("ERR string exceeds maximum allowed size (proto-max-bulk-len)")
        return false
    }

    @inline(__always)
    mutating func get(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let lookup = find(call, 1, as: .string, into: &reply) else { return }
        writeValue(at: lookup, into: &reply)
    }

    mutating func mget(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        reply.array(call.arguments.count - 1)
        forEachKey(of: call) { view, call, position in
            // Redis: a value of another type counts as missing.
            if let entry = view.find(call, position).entry, entry.type == .string {
                reply.bulk(entry.value, of: entry)
            } else {
                reply.null()
            }
        }
    }

    mutating func mset(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard call.arguments.count % 2 == 1 else {
            return reply.error("ERR wrong number of arguments for 'mset' command")
        }
        setAll(call)
        reply.ok()
    }

    mutating func msetnx(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard call.arguments.count % 2 == 1 else {
            return reply.error("ERR wrong number of arguments for 'msetnx' command")
        }
        for position in stride(from: 1, to: call.arguments.count, by: 2)
        where find(call, position).entry != nil {
            return reply.integer(0)
        }
        setAll(call)
        reply.integer(1)
    }

    private mutating func setAll(_ call: KeyspaceCall) {
        forEachKey(of: call, step: 2) { view, call, position in
            let entry = view.setValue(
                call.arguments[position + 1], of: call.arguments[position], in: call.slot,
                at: view.find(call, position))
            view.removeExpiry(of: entry)
            view.notify(.string, "set", entry.key)
        }
        propagate(call)
    }

    mutating func getset(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let lookup = find(call, 1, as: .string, into: &reply) else { return }
        guard writeOldValue(call, at: lookup, into: &reply) else { return }
        propagateString(of: overwrite(call, at: lookup, with: call.arguments[2]))
        notify(.string, "set", call.arguments[1])
    }

    mutating func getdel(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let lookup = find(call, 1, as: .string, into: &reply) else { return }
        if writeOldValue(call, at: lookup, into: &reply), let entry = lookup.entry { delete(entry) }
    }

    mutating func setnx(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let lookup = find(call, 1)
        guard lookup.entry == nil else { return reply.integer(0) }
        propagateString(of: overwrite(call, at: lookup, with: call.arguments[2]))
        notify(.string, "set", call.arguments[1])
        reply.integer(1)
    }

    mutating func append(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let lookup = find(call, 1, as: .string, into: &reply) else { return }
        let value = call.arguments[2]
        guard fitsString((lookup.entry?.valueCount ?? 0) + value.count, into: &reply) else {
            return
        }
        let entry = appendValue(value, call, at: lookup)
        notify(.string, "append", entry.key)
        propagate(call)
        reply.integer(entry.valueCount)
    }

    /// Appends to the key's string, making the key if need be.
    private mutating func appendValue(
        _ value: UnsafeRawBufferPointer, _ call: KeyspaceCall, at lookup: Lookup
    ) -> Entry {
        guard var entry = lookup.entry else {
            return setValue(value, of: call.arguments[1], in: call.slot, at: lookup)
        }
        noteChange(of: entry)
        let end = entry.valueCount
        let target = splice(&entry, end..<end, count: value.count)
        if let source = value.baseAddress {
            target.copyMemory(from: source, byteCount: value.count)
        }
        return entry
    }

    mutating func strlen(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let lookup = find(call, 1, as: .string, into: &reply) else { return }
        reply.integer(lookup.entry?.valueCount ?? 0)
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

    /// A write that answers with the old value counts as a read too, as in Redis.
    ///
    /// - Returns: False if the reply cannot take the value, which must stay then.
    mutating func writeOldValue(
        _ call: KeyspaceCall, at lookup: Lookup, into reply: inout ReplyWriter
    ) -> Bool {
        countRead(at: lookup, of: call.arguments[1])
        if let entry = lookup.entry, !reply.admitsRemoval(adding: entry.valueCount) { return false }
        writeValue(at: lookup, into: &reply)
        return true
    }

    @inline(__always)
    private func writeValue(at lookup: Lookup, into reply: inout ReplyWriter) {
        if let entry = lookup.entry {
            reply.bulk(entry.value, of: entry)
        } else {
            reply.null()
        }
    }

    // MARK: Counters

    mutating func incrby(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let amount = integerArgument(call.arguments[2], into: &reply) else { return }
        increment(call, by: amount, into: &reply)
    }

    mutating func decrby(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let amount = integerArgument(call.arguments[2], into: &reply) else { return }
        guard amount != .min else { return reply.error("ERR decrement would overflow") }
        increment(call, by: -amount, into: &reply)
    }

    mutating func increment(
        _ call: KeyspaceCall, by amount: Int64, into reply: inout ReplyWriter
    ) {
        guard let lookup = find(call, 1, as: .string, into: &reply) else { return }
        var value: Int64 = 0
        if let entry = lookup.entry {
            guard let current = integerArgument(entry.value, into: &reply) else { return }
            value = current
        }
        let (sum, overflow) = value.addingReportingOverflow(amount)
        guard !overflow else {
            return reply.error("ERR increment or decrement would overflow")
        }
        withDecimalText(sum) { text in
            propagateString(of: setValue(text, of: call.arguments[1], in: call.slot, at: lookup))
        }
        notify(.string, "incrby", call.arguments[1])
        reply.integer(sum)
    }

    mutating func incrbyfloat(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let lookup = find(call, 1, as: .string, into: &reply) else { return }
        switch addFloats(lookup.entry?.value, call.arguments[2]) {
        case .invalidCurrent, .invalidIncrement: reply.error("ERR value is not a valid float")
        case .notFinite: reply.error("ERR increment would produce NaN or Infinity")
        case .text(let sum):
            let entry = sum.withUnsafeBytes {
                setValue($0, of: call.arguments[1], in: call.slot, at: lookup)
            }
            propagateString(of: entry)
            notify(.string, "incrbyfloat", entry.key)
            reply.bulk(entry.value)
        }
    }
}
