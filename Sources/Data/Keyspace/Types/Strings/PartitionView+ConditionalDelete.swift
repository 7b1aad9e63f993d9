// `DELEX` and `DIGEST` of Redis, and `DELIFEQ` of Valkey. The effect of a removal is a plain `DEL`.

import CXXHash
import EmberCluster
import RESPCodec

/// `IFEQ`, `IFNE`, `IFDEQ` or `IFDNE` of `DELEX`.
struct DeleteCondition {
    private let comparesDigest: Bool
    private let mustMatch: Bool

    /// Nil for any other word.
    init?(_ word: UnsafeRawBufferPointer) {
        comparesDigest = equalsIgnoringCase(word, "ifdeq") || equalsIgnoringCase(word, "ifdne")
        mustMatch = equalsIgnoringCase(word, "ifeq") || equalsIgnoringCase(word, "ifdeq")
        guard comparesDigest || mustMatch || equalsIgnoringCase(word, "ifne") else { return nil }
    }

    fileprivate func holds(
        for string: Entry, _ operand: UnsafeRawBufferPointer
    ) throws(ArgumentError) -> Bool {
        guard comparesDigest else { return (compareBytes(string.value, operand) == 0) == mustMatch }
        // Redis checks only the length.
        guard operand.count == 16 else {
            throw ArgumentError("ERR must be exactly 16 hexadecimal characters")
        }
        let digest = String(decoding: operand, as: UTF8.self).lowercased()
        return (digest == string.valueDigest) == mustMatch
    }
}

extension Entry {
    /// The XXH3 hash of a string, in 16 hexadecimal digits.
    fileprivate var valueDigest: String { XXH3_64bits(valueBase, valueCount).hexadecimal }
}

extension PartitionView {
    /// `DELEX key [IFEQ value | IFNE value | IFDEQ digest | IFDNE digest]`. As in Redis, the key is
    /// looked at before the condition.
    mutating func delex(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let frame = call.arguments
        guard frame.count > 2 else { return del(call, into: &reply) }
        guard frame.count == 4 else {
            return reply.error("ERR wrong number of arguments for 'delex' command")
        }
        let lookup = find(call, 1)
        countRead(at: lookup, of: frame[1])
        guard let entry = lookup.entry else { return reply.integer(0) }
        guard entry.type == .string else {
            return reply.error("ERR Key should be of string type if conditions are specified")
        }
        guard let condition = DeleteCondition(frame[2]) else {
            return reply.error("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE")
        }
        guard let holds = reply.parse(try condition.holds(for: entry, frame[3])) else { return }
        if holds { delete(entry) }
        reply.integer(holds ? 1 : 0)
    }

    mutating func delifeq(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let lookup = find(call, 1, as: .string, into: &reply) else { return }
        guard let entry = lookup.entry, compareBytes(entry.value, call.arguments[2]) == 0 else {
            return reply.integer(0)
        }
        delete(entry)
        reply.integer(1)
    }

    mutating func digest(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let lookup = find(call, 1, as: .string, into: &reply) else { return }
        guard var digest = lookup.entry?.valueDigest else { return reply.null() }
        digest.withUTF8 { reply.bulk(UnsafeRawBufferPointer($0)) }
    }
}
