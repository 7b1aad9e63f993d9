// `HSCAN`, `SSCAN` and `ZSCAN` share this code. Their cursor has two parts:
//
//      bits 0-31   position in the table of the elements
//      bits 32-52  fingerprint of the hash seed, so that Lua and JavaScript keep all bits
//
// Each process orders the elements by a seed of its own. So after a move or a failover the new
// primary begins the value again. A replica does not, or a client that reads from several nodes in
// turn would never reach the end.

import RESPCodec

/// Decides which elements one request returns, and counts them.
struct ElementScan {
    fileprivate var options: ScanOptions
    fileprivate var seen = 0
    fileprivate var admitted = 0

    /// False for sets, and for `HSCAN … NOVALUES`.
    var includesValues: Bool { options.includesValues }

    /// Whether the element belongs into the reply. If so, the caller writes its name, and its value
    /// if ``includesValues`` is true.
    mutating func admits(_ name: UnsafeRawBufferPointer) -> Bool {
        seen += 1
        guard options.matches(name) else { return false }
        admitted += 1
        return true
    }
}

extension PartitionView {
    /// Executes `HSCAN`, `SSCAN` or `ZSCAN`.
    ///
    /// - Parameter step: Visits the bucket at a cursor and returns the next cursor. For a packed
    ///   value it visits all elements and returns 0.
    mutating func scanElements(
        _ call: KeyspaceCall, of type: ValueType, into reply: inout ReplyWriter,
        step: (Entry, _ cursor: UInt64, inout ElementScan, inout ReplyWriter) -> UInt64
    ) {
        // As in Redis, a missing key is answered before the options are read.
        guard let given = ScanOptions.cursor(call.arguments[2], into: &reply),
            let lookup = find(call, 1, as: type, into: &reply)
        else { return }
        guard let entry = lookup.entry else { return reply.raw("*2\r\n$1\r\n0\r\n*0\r\n") }
        guard let options = reply.parse(try ScanOptions(call.arguments, over: type)) else { return }
        let own = seedFingerprint >> 43
        let keepsPosition = given >> 32 == own || isReplica && given != 0
        var cursor = keepsPosition ? given & 0xFFFF_FFFF : 0
        var scan = ElementScan(options: options)
        var budget = ScanBudget(keys: options.count)
        let mark = reply.count
        repeat {
            scan.seen = 0
            cursor = step(entry, cursor, &scan, &reply)
            budget.spend(keys: scan.seen)
        } while cursor != 0 && !budget.isSpent
        if cursor != 0 { cursor |= (keepsPosition ? given >> 32 : own) << 32 }
        scan.options.finishReply(
            since: mark, cursor: cursor, count: scan.admitted * (scan.includesValues ? 2 : 1),
            into: &reply)
    }
}
