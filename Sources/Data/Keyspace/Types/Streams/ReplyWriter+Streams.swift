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
        error(text: "ERR the name of a group or a consumer may have at most \(limit) bytes")
    }

    /// The error of a command that needs a key and a group.
    mutating func noSuchKeyOrGroup(
        _ key: UnsafeRawBufferPointer, _ group: UnsafeRawBufferPointer, suffix: String = ""
    ) {
        error(
            "NOGROUP No such key ", parts: quoted(key, " or consumer group "), quoted(group, suffix)
        )
    }

    /// The error of a subcommand whose key is argument 2, and whose group is argument 3.
    mutating func noSuchGroup(of frame: CommandFrame) {
        error(
            "NOGROUP No such consumer group ", parts: quoted(frame[3], " for key name "),
            quoted(frame[2]))
    }

    mutating func wrongSubcommandSyntax(_ frame: CommandFrame, of container: String) {
        error(
            "ERR unknown subcommand or wrong number of arguments for ",
            parts: quoted(frame[1], ". Try \(container) HELP."))
    }

    mutating func unknownClaimOption(_ option: UnsafeRawBufferPointer) {
        error("ERR Unrecognized XCLAIM option ", parts: quoted(option))
    }

    private mutating func error(_ start: StaticString, parts: [UInt8]...) {
        Array(parts.joined()).withUnsafeBytes { error(start, $0) }
    }
}

/// Redis quotes a name up to its first zero byte.
private func quoted(_ name: UnsafeRawBufferPointer, _ following: String = "") -> [UInt8] {
    var text = [UInt8(ascii: "'")]
    text += name.prefix { $0 != 0 }
    text += "'\(following)".utf8
    return text
}
