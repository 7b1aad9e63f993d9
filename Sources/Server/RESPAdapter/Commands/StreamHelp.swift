// The keyspace executes all other subcommands of `XGROUP` and `XINFO`.

let streamGroupHelp = [
    "CREATE <key> <group> <id|$> [MKSTREAM] [ENTRIESREAD <count>]",
    "    Create a group that starts reading after <id>. MKSTREAM creates a missing stream.",
    "CREATECONSUMER <key> <group> <consumer>",
    "    Add a consumer to the group.",
    "DELCONSUMER <key> <group> <consumer>",
    "    Remove a consumer with its pending entries.",
    "DESTROY <key> <group>",
    "    Remove a group with its consumers and pending entries.",
    "SETID <key> <group> <id|$> [ENTRIESREAD <count>]",
    "    Make the group continue reading after <id>.",
]

let streamInfoHelp = [
    "CONSUMERS <key> <group>",
    "    List the consumers of a group.",
    "GROUPS <key>",
    "    List the groups of a stream.",
    "STREAM <key> [FULL [COUNT <count>]]",
    "    Describe a stream. FULL adds entries, groups and pending entries.",
]
