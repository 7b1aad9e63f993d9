extension CommandFamily {
    /// Makes values of several chunks, and slots whose tables grow and shrink. It is no part of
    /// ``all``, because its requests take long.
    package static let largeValues = CommandFamily(
        "largeValues", key: "any", pools: ["name": "3: m<0..300> | <0..999>"],
        rows: [
            "hset <key:hash> {<name> <value>}200",
            "sadd <key:set> {<name>}300",
            "rpush <key:list> {<value>}200",
            "zadd <key:zset> {<-50..50> <name>}300",
            "xadd <key:stream> * {<field> <value>}30",
            "pfadd <key:hll> {<0..99999>}100",
            "append <key:string> <long>",
            "mset {<tag>filler<0..40> 1}30",
            "del {<tag>filler<0..40>}100",
            // So that these rows are a small part of all.
            "20: exists <key>",
        ])
}
