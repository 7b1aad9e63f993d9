extension CommandFamily {
    package static let lists = CommandFamily(
        "lists", key: "list",
        pools: [
            // Few items, so that searches find several. The longest ones get a chunk of their own.
            "item": "12: i<0..3> | 4: <value> | <x*126..129>",
            "end": "8: left | 8: RIGHT | up",
            "rank": "12: <-3..3> | 9223372036854775807 | -9223372036854775807 | x",
            "keys": "12: #{<key>} | 0 <key> | -1 <key> | 9 <key> | x <key>",
        ],
        rows: [
            "3: lpush <key> {<item>}",
            "3: rpush <key> {<item>}",
            "2: lpush <key> {<item>}40",
            "2: rpush <key> {<item>}40",
            "lpushx <key> {<item>}",
            "rpushx <key> {<item>}",
            "lpop <key> [<count>]",
            "rpop <key> [<count>]",
            "llen <key>",
            "lindex <key> <index>",
            "2: lrange <key> <index> <index>",
            "2: lset <key> <index> <item>",
            "ltrim <key> <index> <index>",
            "2: linsert <key> (8: before | 8: AFTER | at) <item> <item>",
            "2: lrem <key> <index> <item>",
            "2: lpos <key> <item> [RANK <rank>] [COUNT <count>] [MAXLEN <count>]",
            "2: lmove <key> <key> <end> <end>",
            "rpoplpush <key> <key>",
            "lmpop <keys> <end> [COUNT <count>]",
            "blpop {<key>} <timeout>",
            "brpop {<key>} <timeout>",
            "blmove <key> <key> <end> <end> <timeout>",
            "brpoplpush <key> <key> <timeout>",
            "blmpop <timeout> <keys> <end> [COUNT <count>]",
        ])
}
