extension CommandFamily {
    package static let hashes = CommandFamily(
        "hashes", key: "hash",
        pools: [
            "fields": "FIELDS #{<field>}",
            "condition": "NX | XX | GT | LT",
            "expiry": """
            EX <seconds> | PX <milliseconds> | EXAT <unixSeconds> | PXAT <unixMilliseconds>
            """,
            "cursor": "12: 0 | <0..40> | 18446744073709551615 | x",
        ],
        rows: [
            "8: hset <key> {<field> <value>}",
            "2: hset <key> {m<0..300> <-9..9>}80",
            "hmset <key> {<field> <value>} [<field>]",
            "hsetnx <key> <field> <value>",
            "2: hincrby <key> <field> <integer>",
            "2: hincrbyfloat <key> <field> <float>",
            "3: hdel <key> {<field>}",
            "hdel <key> {m<0..300>}200",
            "2: hget <key> <field>",
            "hmget <key> {<field>}",
            "hexists <key> <field>",
            "hstrlen <key> <field>",
            "hlen <key>",
            "hgetall <key>",
            "hkeys <key>",
            "hvals <key>",
            "hscan <key> <cursor> [MATCH <glob>] [COUNT <count>] [9: COUNT 999 | TYPE hash]",
            "hrandfield <key> [<signedCount> [WITHVALUES]]",

            "hexpire <key> <seconds> [<condition>] <fields>",
            "hpexpire <key> <milliseconds> [<condition>] <fields>",
            "hpexpire <key> <1..3000> FIELDS #{m<0..300>}100",
            "hexpireat <key> <unixSeconds> [<condition>] <fields>",
            "hpexpireat <key> <unixMilliseconds> [<condition>] <fields>",
            "httl <key> <fields>",
            "hpttl <key> <fields>",
            "hexpiretime <key> <fields>",
            "hpexpiretime <key> <fields>",
            "hpersist <key> <fields>",
            "hgetex <key> [3: <expiry> | PERSIST] <fields>",
            "3: hsetex <key> [FNX | FXX] [3: <expiry> | KEEPTTL] FIELDS #{<field> <value>}",
            "hgetdel <key> <fields>",
        ])
}
