extension CommandFamily {
    package static let bits = CommandFamily(
        "bits", key: "string",
        pools: [
            "offset": "12: <0..80> | 3: <0..3000> | -1 | 4294967296 | 9223372036854775807",
            "position": "4: <index> | <-300..300>",
            "type": "(i | u)(8: <1..16> | 4: <17..63> | 2: 63 | 2: 64 | 0 | 65)",
            "place": "3: <offset> | '#'<0..9>",
            "operand": "4: <integer> | <-300..300> | <extreme>",
            "operation": """
            2: GET <type> <place> | 2: SET <type> <place> <operand>
            | 3: INCRBY <type> <place> <operand> | 2: OVERFLOW (WRAP | SAT | FAIL)
            """,
        ],
        rows: [
            "3: setbit <key> <offset> (9: <0..1> | 2)",
            "set <key> (<value> | <\u{7F}*1..40>)",
            "getbit <key> <offset>",
            "2: bitcount <key> [<position> <position> [BYTE | 2: BIT]]",
            "2: bitpos <key> <0..1> [<position> | 3: <position> <position> [BYTE | 2: BIT]]",
            "bitop (AND | OR | XOR) <key> {<key>}",
            "bitop NOT <key> <key>",
            "4: bitfield <key> {<operation>}",
            "bitfield_ro <key> {(9: GET <type> <place> | <operation>)}",
        ])
}
