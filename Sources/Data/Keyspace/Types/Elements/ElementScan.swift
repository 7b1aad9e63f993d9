// `HSCAN`, `SSCAN` and `ZSCAN` share this code. CursorFormat.swift has their cursor.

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
        let format = elementCursorFormat(in: call.slot)
        // Any node returns all of a packed value in one page.
        guard let start = format.resume(entry.isObject ? given : 0, into: &reply) else { return }
        var cursor = UInt64(start.tableCursor)
        var scan = ElementScan(options: options)
        var budget = ScanBudget(keys: options.count)
        let mark = reply.count
        repeat {
            scan.seen = 0
            cursor = step(entry, cursor, &scan, &reply)
            budget.spend(keys: scan.seen)
        } while cursor != 0 && !(budget.isSpent && format.holds(cursor))
        scan.options.finishReply(
            since: mark, cursor: format.cursor(tableCursor: UInt32(cursor)),
            count: scan.admitted * (scan.includesValues ? 2 : 1), into: &reply)
    }
}
