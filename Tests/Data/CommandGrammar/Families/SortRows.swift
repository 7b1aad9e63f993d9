extension CommandFamily {
    package static let sort = CommandFamily(
        "sort", key: "list",
        pools: [
            "source": "<key> | <key:set> | <key:zset>",
            // None is out of range: that sets `errno` in Redis, and its next `SORT` fails too.
            "number": "40: <-20..20> | 12: <-9..9>.<0..99> | inf | -inf | nan | 0x10 | 2: <odd>",
            "options": """
            [BY (9: nosort | w_*)] [LIMIT <index> <count>] [ASC | DESC] [ALPHA]
            """,
            "pattern": "4: <tag>w* | 3: <tag>h*'->'f | <tag>h* | <tag>w*'->' | w*",
        ],
        rows: [
            "2: rpush <key> {<number>}9",
            "2: sadd <key:set> {<number>}9",
            "2: zadd <key:zset> {<-5..5> <number>}9",
            "3: (sort | sort_ro) <source> <options>",
            "3: sort <source> <options> STORE <key:any>",
            "mset {<tag>w<-9..9> <-5..5>}9",
            "hset <tag>h<-9..9> f <number>",
            """
            4: sort <source> [BY <pattern>] [{GET (4: <pattern> | '#' | <tag>w1)}] [LIMIT 1 5] \
            [DESC] [STORE <key:any>]
            """,
            "sort <source> {(STORE <key> | GET '#' | DESC | LIMIT 1 2)}",
        ])
}
