import ClusterService
import EmberCluster
import Keyspace
import RESPCodec

/// `COMMANDLOG` of Valkey 9.1, and `SLOWLOG`, which is the same for slow commands alone.
enum CommandLogCommands {
    static let parameters: [ConfigParameter] = [
        threshold(["slowlog-log-slower-than", "commandlog-execution-slower-than"], of: .slow),
        threshold(["commandlog-request-larger-than"], of: .largeRequest),
        threshold(["commandlog-reply-larger-than"], of: .largeReply),
        limit(["slowlog-max-len", "commandlog-slow-execution-max-len"], of: .slow),
        limit(["commandlog-large-request-max-len"], of: .largeRequest),
        limit(["commandlog-large-reply-max-len"], of: .largeReply),
    ]

    private static func threshold(
        _ names: [StaticString], of kind: CommandLog.Kind
    ) -> ConfigParameter {
        .number(names, -1...Int.max, isMemory: kind != .slow, timeUnit: .microseconds) {
            $0.commandLog.threshold(of: kind)
        } set: {
            $0.commandLog.setThreshold(of: kind, to: $1)
        }
    }

    private static func limit(_ names: [StaticString], of kind: CommandLog.Kind) -> ConfigParameter
    {
        .number(names, 0...RESPServerSettings.slowLogLimitMax) {
            $0.commandLog.limit(of: kind)
        } set: {
            $0.commandLog.setLimit(of: kind, to: $1)
        }
    }

    // MARK: Handlers

    /// `SLOWLOG GET [count]`
    static func getSlow(_ request: Request, into reply: inout ReplyWriter)
        throws(CommandError)
    {
        guard request.count <= 3 else { throw request.arityError }
        write(request.count == 2 ? 10 : try count(in: request), of: .slow, request, into: &reply)
    }

    /// `SLOWLOG RESET`
    static func resetSlow(_ request: Request, into reply: inout ReplyWriter) {
        request.server.commandLog.removeAll(of: .slow)
        reply.ok()
    }

    /// `COMMANDLOG GET count type`
    static func get(_ request: Request, into reply: inout ReplyWriter) throws(CommandError) {
        write(try count(in: request), of: try kind(in: request), request, into: &reply)
    }

    /// `COMMANDLOG LEN type`
    static func length(_ request: Request, into reply: inout ReplyWriter)
        throws(CommandError)
    {
        reply.integer(request.server.commandLog.count(of: try kind(in: request)))
    }

    /// `COMMANDLOG RESET type`
    static func reset(_ request: Request, into reply: inout ReplyWriter)
        throws(CommandError)
    {
        request.server.commandLog.removeAll(of: try kind(in: request))
        reply.ok()
    }

    private static func count(in request: Request) throws(CommandError) -> Int {
        guard let count = parseDecimal(request.frame[2]), count >= -1 else {
            throw .line("ERR count should be greater than or equal to -1")
        }
        return count < 0 ? .max : Int(count)
    }

    private static func kind(in request: Request) throws(CommandError) -> CommandLog.Kind {
        let last = request.count - 1
        if request.has("slow", at: last) { return .slow }
        if request.has("large-request", at: last) { return .largeRequest }
        if request.has("large-reply", at: last) { return .largeReply }
        throw .line("ERR type should be one of the following: slow, large-request, large-reply")
    }

    private static func write(
        _ count: Int, of kind: CommandLog.Kind, _ request: Request, into reply: inout ReplyWriter
    ) {
        let entries = request.server.commandLog.latest(count, of: kind)
        reply.array(entries.count)
        for (id, entry) in entries {
            let command = entry.command
            reply.array(6)
            reply.integer(id)
            reply.integer(command.endedAt / 1_000)
            reply.integer(kind.measure(of: command))
            request.write(commandOfOthers: command.words, into: &reply)
            reply.bulk(text: command.clientAddress)
            reply.bulk(text: command.clientName)
        }
    }
}

let commandLogHelp = [
    "GET <count> <type>",
    "    Lists the newest entries (all: -1) of the type SLOW, LARGE-REQUEST or LARGE-REPLY. Each",
    "    contains an ID, the Unix time, the duration in microseconds or the size in bytes, the",
    "    arguments, and the address and the name of the client.",
    "LEN <type>", "    Counts the entries of the type.",
    "RESET <type>", "    Removes all entries of the type.",
]

let slowLogHelp = [
    "GET [count]",
    "    Lists the newest entries (default: 10, all: -1). Each contains an ID, the Unix time, the",
    "    duration in microseconds, the arguments, and the address and the name of the client.",
    "LEN", "    Counts the entries in the slow log.",
    "RESET", "    Removes all entries.",
]
