extension CommandFamily {
    package static let strings = CommandFamily(
        "strings", key: "string",
        pools: [
            "expiry": """
            EX <seconds> | PX <milliseconds> | EXAT <unixSeconds> | PXAT <unixMilliseconds>
            """,
            // Of `12` and of the empty string, and two that are malformed.
            "digest": "3: 7ecd2e572c949f74 | 2D06800538D394C2 | zzzzzzzzzzzzzzzz | 7ecd",
            "letters": "<ab*0..3><c*0..40><ba*0..30><a*0..2><bca*0..9>",
        ],
        rows: [
            "3: set <key> <value> [NX | XX] [GET] [4: <expiry> | KEEPTTL]",
            "set <key> <0..2> IFEQ <0..2> [GET] [4: <expiry> | KEEPTTL]",
            "msetex #{<key> <0..2>} [NX | XX] [4: <expiry> | KEEPTTL]",
            "set <key> 12",
            "delex <key> [3: (IFEQ | IFNE) (12 | <value>) | 3: (IFDEQ | IFDNE) <digest>]",
            "delifeq <key> (12 | <value>)",
            "(get | getdel | strlen | digest) <key>",
            "(getset | setnx) <key> <value>",
            "2: append <key> <value>",
            "setex <key> <seconds> <value>",
            "psetex <key> <milliseconds> <value>",
            "mget {<key>}",
            "mset {<key> <value>}",
            "(incr | decr) <key>",
            "(incrby | decrby) <key> <integer>",
            "getex <key> [3: <expiry> | PERSIST]",
            "(getrange | substr) <key> <index> <index>",
            "setrange <key> (9: <0..40> | <0..3000> | -1 | 536870912 | <extreme>) <value>",
            "incrbyfloat <key> <float>",
            "msetnx {<key> <value>}",
            "set <key> <letters>",
            "lcs <key> <key> [LEN | 3: IDX] [MINMATCHLEN <-1..4>] [WITHMATCHLEN]",
        ])
}
