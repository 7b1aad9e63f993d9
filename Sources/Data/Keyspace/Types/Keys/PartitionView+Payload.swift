import RDBFormat
import RESPCodec

/// The options of `RESTORE`.
private struct RestoreOptions {
    var replaces = false
    var isAbsolute = false
    var idleSeconds: Int64 = 0
    var frequency: Int?

    init(_ frame: CommandFrame) throws(ArgumentError) {
        var position = 4
        var hasIdleTime = false
        while position < frame.count {
            let option = frame[position]
            let following = position + 1 < frame.count ? frame[position + 1] : nil
            if equalsIgnoringCase(option, "replace") {
                replaces = true
            } else if equalsIgnoringCase(option, "absttl") {
                isAbsolute = true
            } else if equalsIgnoringCase(option, "idletime"), frequency == nil, let following {
                let value = try integerArgument(following)
                guard value >= 0 else {
                    throw ArgumentError("ERR Invalid IDLETIME value, must be >= 0")
                }
                hasIdleTime = true
                idleSeconds = value
                position += 1
            } else if equalsIgnoringCase(option, "freq"), !hasIdleTime, let following {
                let value = try integerArgument(following)
                guard 0...255 ~= value else {
                    throw ArgumentError("ERR Invalid FREQ value, must be >= 0 and <= 255")
                }
                frequency = Int(value)
                position += 1
            } else {
                throw .syntax
            }
            position += 1
        }
    }
}

extension PartitionView {
    mutating func dump(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let lookup = call.tracker.isExport ? locate(call, 1, isRead: true) : find(call, 1)
        guard let entry = lookup.entry else { return reply.null() }
        ValuePayload.dump(entry).withUnsafeBytes { reply.bulk($0) }
    }

    mutating func restore(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let options = reply.parse(try RestoreOptions(call.arguments)) else { return }
        let lookup = find(call, 1)
        if lookup.entry != nil, !options.replaces {
            return reply.error("BUSYKEY Target key name already exists.")
        }
        guard let time = integerArgument(call.arguments[2], into: &reply) else { return }
        guard time >= 0,
            let when = unixMilliseconds(
                time, unit: .milliseconds, since: options.isAbsolute ? 0 : call.time)
        else { return reply.error("ERR Invalid TTL value, must be >= 0") }
        let value: StoredValue
        do {
            value = try ValuePayload.decode(call.arguments[3], context)
        } catch {
            return refuse(error, into: &reply)
        }
        // The new value has already expired, so the command only removes the old one.
        if time > 0, when <= call.time {
            if let entry = lookup.entry { delete(entry) }
            return reply.ok()
        }
        guard admitRestore(of: value, call, into: &reply) else { return }
        let entry = put(value, of: call.arguments[1], in: call.slot)
        if lookup.entry != nil { notify(.newKey, "new", entry.key) }
        notify(.generic, "restore", entry.key)
        if time > 0 { setExpiry(of: entry, to: when) }
        // As in Redis, the option that the policy has no use for is ignored.
        if !clock.countsFrequency {
            clock.setIdleSeconds(of: entry, to: options.idleSeconds)
        } else if let frequency = options.frequency {
            clock.setFrequency(of: entry, to: frequency)
        }
        propagateRestore(of: entry, from: call.arguments[3])
        reply.ok()
    }

    /// Elements can take much more memory than their encoding, and much more again in a copy.
    private mutating func admitRestore(
        of value: StoredValue, _ call: KeyspaceCall, into reply: inout ReplyWriter
    ) -> Bool {
        let overhead = value.copyOverhead(under: call.arguments[1])
        if !call.isEffect, case .object(let stream as StreamObject) = value {
            guard !stream.value.hasLongNames else {
                reply.refuseLongStreamName()
                return false
            }
            // No stream that `XADD` makes with the default settings comes near this.
            guard overhead <= 256 * value.byteCount,
                stream.value.entries.chunks.allSatisfy({ $0.count <= StreamChunk.entryLimit })
            else {
                reply.error(
                    """
                    ERR the stream in the payload cannot be restored, because too many of its \
                    entries share long field names
                    """)
                return false
            }
        }
        return admitGrowth(value.byteCount, copyOverhead: overhead, call, into: &reply)
    }

    private func refuse(_ error: ValuePayloadError, into reply: inout ReplyWriter) {
        switch error {
        case .versionOrChecksum: reply.error("ERR DUMP payload version or checksum are wrong")
        case .badFormat: reply.error("ERR Bad data format")
        case .moduleType(let name):
            reply.error(
                text:
                    """
                    ERR the payload contains a value of the module type \(name), which this server \
                    does not support
                    """)
        case .unreadableType(let type):
            reply.error(
                text:
                    """
                    ERR the payload contains a value of type \(type.name), which this server \
                    cannot read; \(type.advice)
                    """)
        case .unsupportedType(let type):
            reply.error(
                text:
                    """
                    ERR the payload contains a value of type \(type.rawValue), which this server \
                    does not support
                    """)
        }
    }
}
