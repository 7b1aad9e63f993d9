@_spi(Mutants) import EmberCluster
import Keyspace

/// What a primary has yet to send to one replica: the replication stream from ``sent`` on, and the
/// messages that are inserted into it.
struct LinkOutput: Sendable {
    /// A control message, or a part of a full copy, to be sent at a given offset of the stream.
    private struct Insert {
        let offset: UInt64
        let kind: LinkMessage.Kind
        var bytes: [UInt8] = []
        var position = 0
    }

    /// The offset up to which the stream has been passed to the connection.
    var sent: UInt64 = 0
    /// Whether the next write ends with a request for an acknowledgement.
    var isAsking = false
    /// Whether the next write ends with a heartbeat, which carries the end of the stream.
    var isHeartbeatDue = false
    /// Whether the next write ends with a heartbeat that announces a rest.
    var isRestDue = false
    private var inserts: [Insert] = []

    var hasInserts: Bool { !inserts.isEmpty }

    /// Sends a message between the effects before and after this offset.
    mutating func insert(_ message: LinkMessage, at offset: UInt64) {
        var bytes: [UInt8] = []
        bytes.add(message)
        bytes.removeFirst(LinkMessage.headByteCount)
        insert(message.kind, bytes, at: offset)
    }

    mutating func insert(_ kind: LinkMessage.Kind, _ body: [UInt8], at offset: UInt64) {
        inserts.append(Insert(offset: offset, kind: kind, bytes: body))
    }

    /// Appends one message.
    ///
    /// - Parameter end: Effects after this offset are not sent, unless they precede an insert.
    /// - Returns: False if nothing is left.
    mutating func writeNext(
        into output: inout [UInt8], from log: some BacklogAccess, upTo end: UInt64,
        duringCopy: Bool
    ) throws(LinkEnd) -> Bool {
        let next = inserts.first?.offset
        if Mutant.copyMissesEffects.isPlanted { sent = max(sent, next ?? 0) }
        guard sent < next ?? end else {
            if next != nil { writeInsert(into: &output) }
            return next != nil
        }
        guard let slice = log.withBacklog({ [sent] in $0.read(from: sent) }) else {
            throw .outrun(behind: log.offset - sent, duringCopy: duringCopy)
        }
        guard slice.count > 0 else { return false }
        let count = min(slice.count, LinkMessage.bodyByteLimit, Int(clamping: (next ?? end) - sent))
        slice.withUnsafeBytes {
            output.add(.effects, UnsafeRawBufferPointer(rebasing: $0[..<count]))
        }
        sent += UInt64(count)
        return true
    }

    /// Appends a heartbeat with the stream's end offset to `output`, if one is due.
    ///
    /// - Parameter wantsAnswer: A client waits until the replica has what was just written.
    mutating func finish(_ output: inout [UInt8], end: UInt64, wantsAnswer: Bool) {
        guard isAsking || wantsAnswer || isHeartbeatDue || isRestDue else { return }
        let isAwaited = isAsking || wantsAnswer
        output.add(
            .alive(
                end: end, wantsAnswer: isAwaited || isRestDue, isResting: isRestDue && !isAwaited))
        isRestDue = false
        isAsking = false
        isHeartbeatDue = false
    }

    /// Appends the oldest inserted message to `output`, or only a part of it if it is long.
    private mutating func writeInsert(into output: inout [UInt8]) {
        let position = inserts[0].position
        let count = min(inserts[0].bytes.count - position, LinkMessage.bodyByteLimit)
        inserts[0].bytes.withUnsafeBytes {
            output.add(
                inserts[0].kind, UnsafeRawBufferPointer(rebasing: $0[position..<position + count]))
        }
        inserts[0].position += count
        if inserts[0].position == inserts[0].bytes.count { inserts.removeFirst() }
    }
}
