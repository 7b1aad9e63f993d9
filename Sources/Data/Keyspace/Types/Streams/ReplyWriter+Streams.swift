import RESPCodec

extension ReplyWriter {
    mutating func bulk(id: StreamID) { id.withText { bulk($0) } }

    /// The id, and an array of names and values.
    mutating func streamEntry(_ entry: StreamEntry) {
        guard !hasOverflowed else { return }
        array(2)
        bulk(id: entry.id)
        array(2 * entry.fieldCount)
        entry.forEachString { bulk($0) }
    }

    /// An entry that a group hands out. One of any size fits, because it would be lost otherwise.
    mutating func deliveredEntry(_ entry: StreamEntry) {
        let limit = exchange(&byteLimit, with: .max)
        streamEntry(entry)
        byteLimit = limit
    }

    /// An array of up to `limit` entries.
    mutating func streamEntries(
        _ entries: StreamEntries, from start: StreamID, through end: StreamID = .max, limit: Int
    ) {
        countedArray { reply in
            entries.forEach(from: start, through: end, limit: limit) {
                reply.streamEntry($0)
                return !reply.hasOverflowed
            }
        }
    }

    /// An array whose length is known only after its elements. `write` returns it.
    @inline(__always)
    mutating func countedArray(_ write: (inout ReplyWriter) -> Int) {
        let mark = count
        let length = write(&self)
        let start = count
        array(length)
        bringForward(from: start, to: mark)
    }

    // MARK: Errors

    mutating func refuseLongStreamName() {
        let limit = ConsumerGroup.nameByteLimit
        error(text: "ERR a group or consumer name cannot be longer than \(limit) bytes")
    }

    /// The error of a command that needs a key and a group.
    mutating func noSuchKeyOrGroup(
        _ key: UnsafeRawBufferPointer, _ group: UnsafeRawBufferPointer, suffix: String = ""
    ) {
        let names = inQuotes(key, " or consumer group ") + inQuotes(group, suffix)
        reject(ArgumentError("NOGROUP No such key ", quoting: names))
    }

    /// The error of a subcommand whose key is argument 2, and whose group is argument 3.
    mutating func noSuchGroup(of frame: CommandFrame) {
        let names = inQuotes(frame[3], " for key name ") + inQuotes(frame[2])
        reject(ArgumentError("NOGROUP No such consumer group ", quoting: names))
    }
}

extension ArgumentError {
    static func subcommandSyntax(_ frame: CommandFrame, of container: String) -> Self {
        Self(
            "ERR unknown subcommand or wrong number of arguments for ",
            quoting: inQuotes(frame[1], ". Try \(container) HELP."))
    }

    static func unknownClaimOption(_ option: UnsafeRawBufferPointer) -> Self {
        Self("ERR Unrecognized XCLAIM option ", quoting: inQuotes(option))
    }
}

/// Redis quotes a name up to its first zero byte.
private func inQuotes(_ name: UnsafeRawBufferPointer, _ following: String = "") -> [UInt8] {
    var text = [UInt8(ascii: "'")]
    text += name.prefix { $0 != 0 }
    text += "'\(following)".utf8
    return text
}
