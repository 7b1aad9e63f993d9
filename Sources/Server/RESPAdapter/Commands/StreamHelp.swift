import RESPCodec

/// The keyspace executes all other subcommands of `XGROUP` and `XINFO`.
enum StreamHelp {
    static func xgroup(_: Request, into reply: inout ReplyWriter) {
        let lines = [
            "CREATE <key> <group> <id|$> [MKSTREAM] [ENTRIESREAD <count>]",
            "    Create a group that reads behind <id>. MKSTREAM creates a missing stream.",
            "CREATECONSUMER <key> <group> <consumer>",
            "    Add a consumer to the group.",
            "DELCONSUMER <key> <group> <consumer>",
            "    Remove a consumer with its pending entries.",
            "DESTROY <key> <group>",
            "    Remove a group with its consumers and pending entries.",
            "SETID <key> <group> <id|$> [ENTRIESREAD <count>]",
            "    Let the group read behind <id>.",
        ]
        writeHelp(of: "XGROUP", lines, into: &reply)
    }

    static func xinfo(_: Request, into reply: inout ReplyWriter) {
        let lines = [
            "CONSUMERS <key> <group>",
            "    List the consumers of a group.",
            "GROUPS <key>",
            "    List the groups of a stream.",
            "STREAM <key> [FULL [COUNT <count>]]",
            "    Describe a stream. FULL adds entries, groups and pending entries.",
        ]
        writeHelp(of: "XINFO", lines, into: &reply)
    }
}
