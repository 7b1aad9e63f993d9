extension CommandFamily {
    /// Commands on keys of any type. Every test of another family draws them too.
    package static let keys = CommandFamily(
        "keys", key: "any",
        pools: [
            "condition": "4: NX | 4: XX | 4: GT | 4: LT | XX GT | XX LT | NX GT | GT LT",
            "type": "string | hash | set | list | zset | stream | HASH | none",
        ],
        rows: [
            "(del | unlink) {<key>}2",
            "exists {<key>}",
            "type <key>",
            "set <key> <value>",
            "expire <key> <seconds> [<condition>]",
            "pexpire <key> <milliseconds> [<condition>]",
            "expireat <key> <unixSeconds> [<condition>]",
            "pexpireat <key> <unixMilliseconds> [<condition>]",
            "(ttl | pttl) <key>",
            "persist <key>",
            "(expiretime | pexpiretime) <key>",
            "(rename | renamenx) <key> <key>",
            "copy <key> <key> [DB (6: 0 | 1 | 16 | <extreme>)] [REPLACE]",
            "(touch {<key>} | move <key> <0..1>)",
            "object (encoding | idletime | refcount | freq) <key>",
            "2: dump <key>",
            "(3: restore | restore-asking) <key> (3: 0 | <milliseconds>) <payload> [REPLACE]",
            "restore <key> <unixMilliseconds> <payload> ABSTTL [REPLACE] [IDLETIME 5 | FREQ 5]",
            "memory usage <key> [SAMPLES <count>]",
            """
            (dbsize | randomkey | keys (* | *hash* | *1 | '*[st]?')
            | scan 0 [MATCH *<0..2>] [COUNT (100000 | 3 | 0)] [TYPE <type>]
            | cluster countkeysinslot <-1..16384> | cluster getkeysinslot <-1..16384> <-1..3>)
            """,
            "(8: exists <key> | (flushall | flushdb) [SYNC | ASYNC])",
        ])
}
