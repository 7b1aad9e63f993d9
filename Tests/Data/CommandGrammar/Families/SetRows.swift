extension CommandFamily {
    package static let sets = CommandFamily(
        "sets", key: "set",
        pools: [
            // Integers of each width that a packed set has, and their limits.
            "number": "8: <-9..9> | 2: <32766..32769> | <-32770..-32767> | <integer>",
            "any": "2: <member> | <number>",
            "cursor": "12: 0 | <0..40> | 18446744073709551615 | x",
        ],
        rows: [
            "4: sadd <key> {<any>}",
            "4: sadd <key> {<number>}",
            "sadd <key> {m<0..300>}200",
            "sadd <key> {<0..900>}700",
            "3: srem <key> {<any>}",
            "srem <key> {(m<0..300> | <0..900>)}300",
            "2: smove <key> <key> <any>",
            "2: spop <key> [<count>]",
            "scard <key>",
            "sismember <key> <any>",
            "smismember <key> {<any>}",
            "smembers <key>",
            "sscan <key> <cursor> [MATCH <glob>] [COUNT <count>] [9: COUNT 999 | NOVALUES]",
            "srandmember <key> [<signedCount>]",
            "sunion {<key>}",
            "sinter {<key>}",
            "sdiff {<key>}",
            "sunionstore <key> {<key>}",
            "sinterstore <key> {<key>}",
            "sdiffstore <key> {<key>}",
            "sintercard #{<key>} [LIMIT <count>]",
        ])
}
