import RESPCodec

/// The subcommands of `FUNCTION`. A node has none, but tools that reset a server flush them.
enum FunctionCommands {
    static func help(_: Request, into reply: inout ReplyWriter) {
        writeHelp(
            of: "FUNCTION", ["FLUSH [ASYNC|SYNC]", "    Does nothing: a node has no functions."],
            into: &reply)
    }

    /// `FUNCTION FLUSH [ASYNC | SYNC]`
    static func flush(_ request: Request, into reply: inout ReplyWriter) throws(CommandError) {
        guard request.count <= 3 else {
            throw .line(
                "ERR unknown subcommand or wrong number of arguments for "
                    + "'\(request.text(at: 1))'. Try FUNCTION HELP.")
        }
        guard request.count == 2 || request.has("async", at: 2) || request.has("sync", at: 2) else {
            throw .line("ERR FUNCTION FLUSH only supports SYNC|ASYNC option")
        }
        reply.ok()
    }
}
