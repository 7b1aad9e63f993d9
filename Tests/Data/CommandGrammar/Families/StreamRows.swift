extension CommandFamily {
    package static let streams = CommandFamily(
        "streams", key: "stream",
        pools: [
            // Ids from the clock would leave all later ids of a stream unknown to the other rows.
            "newID": "60: <0..9>-* | 20: <0..12>-<0..5> | 4: <1..12> | * | <oddID>",
            "id": "30: <0..9>-<0..3> | 6: <0..10> | <ms+-9000..0> | <oddID>",
            "oddID": """
            0-0 | 0-* | - | + | $ | '>' | '' | 1- | -1 | 1--1 | 1--0 | 1-2-3 | 01-+2 | ' 3' | x
            | 5-18446744073709551615 | *-1 | 18446744073709551615-18446744073709551614
            | 18446744073709551615-18446744073709551615 | 18446744073709551616
            """,
            "start": "4: - | 3: <id> | '('<id>",
            "end": "4: + | 3: <id> | '('<id>",
            "fields": "6: f <value> | 2: f <value> g <value> | {<field> <value>}",
            "trim": """
            3: maxlen ['~' | =] <0..12> | 2: minid ['~' | =] <id> | maxlen <integer>
            | 2: (maxlen '~' <0..9> | minid '~' <id>) limit <count> | maxlen 3 limit <count>
            """,
            "group": "12: g | 3: h | <odd>",
            "consumer": "8: c<0..2> | streams | <odd>",
            "idle": "6: 0 | 3: <1..9000> | <integer>",
            "read": "[count <count>] [block (8: 0 | 50 | -1 | x)]",
        ],
        rows: [
            "24: xadd <key> <newID> <fields>",
            "3: xadd <key> [nomkstream] [<trim>] <newID> <fields>",
            "2: xtrim <key> <trim>",
            "2: xdel <key> {<id>}",
            "xlen <key>",
            "2: xrange <key> <start> <end> [count <count>]",
            "2: xrevrange <key> <end> <start> [count <count>]",
            "2: xread <read> streams {<key>}2 ={(6: <id> | $ | +)}",
            "xsetid <key> <id> [entriesadded (4: <0..40> | <integer>)] [maxdeletedid <id>]",
            "5: xgroup create <key> <group> (4: 0 | $ | <id>) [mkstream] [entriesread <-2..9>]",
            "xgroup setid <key> <group> (0 | $ | <id>) [entriesread <-2..9>]",
            "xgroup destroy <key> (h | <group>)",
            "xgroup createconsumer <key> <group> <consumer>",
            "xgroup delconsumer <key> <group> <consumer>",
            "6: xreadgroup group <group> <consumer> <read> streams <key> (3: '>' | 0 | <id>)",
            "2: xreadgroup <read> [noack] group g <consumer> streams {<key>}2 ={('>' | <id>)}",
            "2: xack <key> <group> {<id>}",
            "xpending <key> <group>",
            "2: xpending <key> <group> [idle <idle>] <start> <end> <count> [<consumer>]",
            """
            3: xclaim <key> <group> <consumer> <idle> {<id>}6 \
            [idle <idle> | time <unixMilliseconds>] [retrycount <integer>] [force] [justid] \
            [lastid <id>]
            """,
            "3: xautoclaim <key> <group> <consumer> <idle> <start> [count <-1..6>] [justid]",
            "2: xinfo stream <key> [full [count <count>]]",
            "2: xinfo groups <key>",
            "xinfo consumers <key> <group>",
        ])
}
