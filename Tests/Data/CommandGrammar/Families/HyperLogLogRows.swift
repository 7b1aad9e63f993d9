extension CommandFamily {
    package static let hyperLogLogs = CommandFamily(
        "hyperLogLogs", key: "hll",
        rows: [
            "4: pfadd <key> [7: {<member>}]",
            "3: pfadd <key> {e<0..99999>}400",
            "3: pfcount (3: <key> | {<key>})",
            "2: pfmerge {<key>}",
            "pfdebug (4: ENCODING | 4: DECODE | TODENSE | (9: OTHER | GETREG)) <key>",
            "get <key>",
        ])
}
