import RESPCodec

/// The subcommands of `SLOWLOG`.
enum SlowLogCommands {

    /// `SLOWLOG GET [count]`
    static func get(_ request: Request, into reply: inout ReplyWriter) throws(CommandError) {
        guard request.count <= 3 else { throw request.arityError }
        guard let count = request.count == 2 ? 10 : parseDecimal(request.frame[2]), count >= -1
        else { throw .line("ERR count should be greater than or equal to -1") }
        let entries = request.server.slowLog.latest(count < 0 ? .max : Int(count))
        reply.array(entries.count)
        for entry in entries {
            reply.array(6)
            reply.integer(entry.id)
            reply.integer(entry.unixSeconds)
            reply.integer(entry.microseconds)
            request.write(commandOfOthers: entry.arguments, into: &reply)
            reply.bulk(text: entry.address)
            reply.bulk(text: entry.clientName)
        }
    }

    static func reset(_ request: Request, into reply: inout ReplyWriter) {
        request.server.slowLog.removeAll()
        reply.ok()
    }
}

let slowLogHelp = [
    "GET [count]",
    "    Lists the newest entries (default: 10, all: -1). Each contains an ID, the Unix time, the",
    "    duration in microseconds, the arguments, and the address and the name of the client.",
    "LEN", "    Counts the entries in the slow log.",
    "RESET", "    Removes all entries.",
]
