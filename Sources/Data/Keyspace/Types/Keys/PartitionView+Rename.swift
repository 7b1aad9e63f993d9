import EmberCluster
import RESPCodec

extension PartitionView {
    /// `RENAME key newkey`, and `RENAMENX`. An object moves as it is.
    mutating func rename(_ call: KeyspaceCall, replaces: Bool, into reply: inout ReplyWriter) {
        guard let source = find(call, 1).entry else { return reply.error("ERR no such key") }
        let lookup = find(call, 2)
        let isMoved = lookup.entry == nil || replaces && lookup.entry != source
        if isMoved {
            let growth = nameGrowth(to: call.arguments[2], freeing: source.keyCount)
            guard admitGrowth(growth, call, into: &reply) else { return }
            let object: ValueObject? = source.isObject ? source.object() : nil
            transfer(source, object: object, to: lookup, call).clock = source.clock
            discard(source)
            notify(.generic, "rename_from", call.arguments[1])
            notify(.generic, "rename_to", call.arguments[2])
            propagate(call)
        }
        replaces ? reply.ok() : reply.integer(isMoved ? 1 : 0)
    }

    /// `COPY source destination [DB index] [REPLACE]`
    mutating func copyKey(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let options = reply.parse(try CopyOptions(call.arguments, in: call.database)) else {
            return
        }
        guard !call.arguments[1].elementsEqual(call.arguments[2]) else {
            return reply.error("ERR source and destination objects are the same")
        }
        guard let source = findSource(call, 1).entry else { return reply.integer(0) }
        let lookup = find(call, 2)
        guard lookup.entry == nil || options.replaces else { return reply.integer(0) }
        // The copy shares its chunks at first, but counts in full.
        let object = source.isObject ? source.object(as: ValueObject.self).copy() : nil
        let overhead = object?.copyOverhead(under: call.arguments[2]) ?? 0
        guard admitGrowth(source.byteCount, copyOverhead: overhead, call, into: &reply) else {
            return
        }
        transfer(source, object: object, to: lookup, call)
        notify(.generic, "copy_to", call.arguments[2])
        propagate(call)
        reply.integer(1)
    }

    /// Gives the key at position 2 the value and the expiry of the source.
    @discardableResult
    private mutating func transfer(
        _ source: Entry, object: ValueObject?, to lookup: Lookup, _ call: KeyspaceCall
    ) -> Entry {
        let key = call.arguments[2]
        let entry: Entry
        if source.type == .string {
            entry = setValue(source.value, of: key, in: call.slot, at: lookup)
            removeExpiry(of: entry)
        } else {
            let value = object.map(StoredValue.object) ?? .packed(source.type, Array(source.value))
            entry = put(value, of: key, in: call.slot)
        }
        if let when = expiry(of: source) { setExpiry(of: entry, to: when) }
        // Redis removes a key that is in the way, and then adds a new one.
        if lookup.entry != nil { notify(.newKey, "new", key) }
        return entry
    }
}

private struct CopyOptions {
    private static let beyondInt32 =
        "ERR value is out of range, value must between -2147483648 and 2147483647"

    var replaces = false

    /// As in Redis 8, a cluster with slots has one database.
    init(_ frame: CommandFrame, in own: Database?) throws(ArgumentError) {
        let ownIndex = Int64(own?.index ?? 0)
        var position = 3
        var database = ownIndex
        while position < frame.count {
            if equalsIgnoringCase(frame[position], "replace") {
                replaces = true
            } else if equalsIgnoringCase(frame[position], "db"), position + 1 < frame.count {
                position += 1
                let index = try integerArgument(frame[position])
                guard index >= 0, index < (own == nil ? 1 : HashSlot.count) else {
                    throw ArgumentError(
                        Int32(exactly: index) == nil
                            ? Self.beyondInt32 : "ERR DB index is out of range")
                }
                database = index
            } else {
                throw .syntax
            }
            position += 1
        }
        guard database == ownIndex else {
            throw ArgumentError(
                "ERR COPY to another database is not supported: use DUMP, SELECT and RESTORE")
        }
    }
}
