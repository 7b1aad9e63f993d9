// The question about slow commands, and its answer.

import EmberCluster
import Keyspace
package import WireCodec

extension SlowCommandQuery: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.bool(kind != nil)
        if let kind { writer.uint8(kind.rawValue) }
        writer.bool(order == .slowest)
        writer.amount(count, limit: Self.countLimit)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        var kind: CommandLog.Kind?
        if try reader.bool("has kind") { kind = try reader.choice("kind") as CommandLog.Kind }
        self.init(
            kind: kind, order: try reader.bool("is by duration") ? .slowest : .newest,
            count: try reader.number("count", limit: Self.countLimit))
    }
}

extension SlowCommand: WireCodable {
    /// The maximum size of a name in bytes. Clients choose some names, and could otherwise make the
    /// answer too large.
    private static let nameByteLimit = 256
    /// The maximum size of an argument in bytes, with room for the note at the end of a truncated
    /// one.
    private static let wordByteLimit = LoggedCommand.wordByteLimit + 32

    package func encode(into writer: inout WireWriter) {
        writer.list(kinds) { $0.uint8($1.rawValue) }
        writer.bool(isRunning)
        writer.shortText(command.name)
        writer.bool(command.script != nil)
        if let script = command.script { writer.shortText(script, limit: Self.nameByteLimit) }
        writer.bool(command.key != nil)
        if let key = command.key { writer.counted(key) }
        writer.optional(command.slot)
        writer.list(command.words) { $0.counted($1) }
        writer.amount(command.requestByteCount)
        writer.amount(command.replyByteCount)
        writer.amount(Int(command.duration.wholeNanoseconds))
        writer.amount(Int(command.endedAt))
        writer.varint(command.clientID)
        for text in [command.clientAddress, command.clientName, command.user] {
            writer.shortText(text, limit: Self.nameByteLimit)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        var kinds: [CommandLog.Kind] = []
        for _ in 0..<(try reader.count("kinds", limit: CommandLog.Kind.allCases.count)) {
            kinds.append(try reader.choice("kind"))
        }
        let isRunning = try reader.bool("is running")
        var command = LoggedCommand()
        command.name = try reader.shortText("command")
        command.script = try reader.optionalText("script", limit: Self.nameByteLimit)
        if try reader.bool("has key") {
            command.key = try reader.counted("key", limit: LoggedCommand.keyByteLimit + 1)
        }
        command.slot = try reader.optional("slot")
        for _ in 0..<(try reader.count("words", limit: LoggedCommand.wordLimit)) {
            command.words.append(try reader.counted("word", limit: Self.wordByteLimit))
        }
        command.requestByteCount = try reader.amount("request size")
        command.replyByteCount = try reader.amount("reply size")
        command.duration = .nanoseconds(try reader.amount("duration"))
        command.endedAt = Int64(try reader.amount("end"))
        command.clientID = try reader.counter("client")
        command.clientAddress = try reader.text("address", limit: Self.nameByteLimit)
        command.clientName = try reader.text("client name", limit: Self.nameByteLimit)
        command.user = try reader.text("user", limit: Self.nameByteLimit)
        self.init(command, kinds: kinds, isRunning: isRunning)
    }
}
