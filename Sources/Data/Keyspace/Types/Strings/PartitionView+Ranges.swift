import RESPCodec

extension PartitionView {
    /// `GETRANGE key start end`
    mutating func getrange(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let start = integerArgument(call.arguments[2], into: &reply),
            let end = integerArgument(call.arguments[3], into: &reply),
            let lookup = find(call, 1, as: .string, into: &reply)
        else { return }
        guard let entry = lookup.entry, start >= 0 || end >= 0 || start <= end else {
            return reply.bulk("")
        }
        let range = stringRange(from: start, through: end, count: entry.valueCount)
        reply.bulk(UnsafeRawBufferPointer(rebasing: entry.value[range]), of: entry)
    }

    /// `SETRANGE key offset value`
    mutating func setrange(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let offset = integerArgument(call.arguments[2], into: &reply) else { return }
        guard offset >= 0 else { return reply.error("ERR offset is out of range") }
        guard let lookup = find(call, 1, as: .string, into: &reply) else { return }
        let value = call.arguments[3]
        guard !value.isEmpty else { return reply.integer(lookup.entry?.valueCount ?? 0) }
        let start = Int(min(offset, Int64(Self.valueByteLimit)))
        guard var entry = pad(lookup, to: start + value.count, call, into: &reply) else { return }
        patch(&entry, at: start, with: value)
        didChange(entry)
        notify(.string, "setrange", entry.key)
        propagate(call)
        reply.integer(entry.valueCount)
    }

    /// Extends the string at position 1 with zeros to `count` bytes, and creates it if need be.
    /// Writes an error and returns nil if there is no room. The caller reports the change.
    mutating func pad(
        _ lookup: Lookup, to count: Int, _ call: KeyspaceCall, into reply: inout ReplyWriter
    ) -> Entry? {
        let oldCount = lookup.entry?.valueCount ?? 0
        guard count > oldCount else { return lookup.entry }
        guard fitsString(count, into: &reply), admitGrowth(count - oldCount, call, into: &reply)
        else { return nil }
        var entry = lookup.entry ?? create(.string, call.arguments[1], in: call.slot, room: count)
        splice(&entry, oldCount..<oldCount, count: count - oldCount)
            .initializeMemory(as: UInt8.self, repeating: 0, count: count - oldCount)
        return entry
    }

    /// Overwrites bytes within the string. The caller reports the change.
    mutating func patch(_ entry: inout Entry, at offset: Int, with bytes: UnsafeRawBufferPointer) {
        splice(&entry, offset..<offset + bytes.count, count: bytes.count)
            .copyMemory(from: bytes.baseAddress!, byteCount: bytes.count)
    }
}

/// The bytes or bits between two inclusive positions. Negative ones count from the end. Unlike in
/// a list, an end before the first position means the first position.
func stringRange(from start: Int64, through end: Int64, count: Int) -> Range<Int> {
    let first = start < 0 ? max(Int(start) + count, 0) : Int(start)
    let last = min(end < 0 ? max(Int(end) + count, 0) : Int(end), count - 1)
    return first <= last ? first..<last + 1 : 0..<0
}
