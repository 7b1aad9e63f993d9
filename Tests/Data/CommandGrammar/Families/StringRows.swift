extension CommandFamily {
    package static let strings = CommandFamily(
        "strings", key: "string",
        pools: [
            "expiry": """
            EX <seconds> | PX <milliseconds> | EXAT <unixSeconds> | PXAT <unixMilliseconds>
            """
        ],
        rows: [
            "3: set <key> <value> [NX | XX] [GET] [4: <expiry> | KEEPTTL]",
            "(get | getdel | strlen) <key>",
            "(getset | setnx) <key> <value>",
            "2: append <key> <value>",
            "setex <key> <seconds> <value>",
            "psetex <key> <milliseconds> <value>",
            "mget {<key>}",
            "mset {<key> <value>}",
            "(incr | decr) <key>",
            "(incrby | decrby) <key> <integer>",
        ])
}
