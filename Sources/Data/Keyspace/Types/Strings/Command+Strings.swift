import RESPCodec

extension Command {
    /// The commands of strings that came with feature level 5.
    static let moreStrings = [
        Command(
            "getex", -2, [.write, .fast],
            keys: [
                .at(
                    1, [.readWrite, .access, .update],
                    notes: "RW and UPDATE because it changes the TTL")
            ], [.write, .string, .fast]
        ) { $0.getex($1, into: &$2) },
        Command(
            "getrange", 4, [.readOnly], keys: [.at(1, [.readOnly, .access])],
            [.read, .string, .slow]
        ) { $0.getrange($1, into: &$2) },
        Command(
            "substr", 4, [.readOnly], keys: [.at(1, [.readOnly, .access])], [.read, .string, .slow]
        ) { $0.getrange($1, into: &$2) },
        Command(
            "setrange", 4, [.write, .denyOOM], keys: [.at(1, [.readWrite, .update])],
            [.write, .string, .slow]
        ) { $0.setrange($1, into: &$2) },
        Command(
            "incrbyfloat", 3, [.write, .denyOOM, .fast],
            keys: [.at(1, [.readWrite, .access, .update])], [.write, .string, .fast]
        ) { $0.incrbyfloat($1, into: &$2) },
        Command(
            "msetnx", -3, [.write, .denyOOM],
            keys: [.at(1, through: -1, step: 2, [.overwrite, .insert])], [.write, .string, .slow],
            tips: [.requestMultiShard, .responseLeast]
        ) { $0.msetnx($1, into: &$2) },
        Command(
            "lcs", -3, [.readOnly], keys: [.at(1, through: 2, [.readOnly, .access])],
            [.read, .string, .slow]
        ) { $0.lcs($1, into: &$2) },
    ]

    static let bitmaps = [
        Command(
            "getbit", 3, [.readOnly, .fast], keys: [.at(1, [.readOnly, .access])],
            [.read, .bitmap, .fast]
        ) { $0.getbit($1, into: &$2) },
        Command(
            "setbit", 4, [.write, .denyOOM], keys: [.at(1, [.readWrite, .access, .update])],
            [.write, .bitmap, .slow]
        ) { $0.setbit($1, into: &$2) },
        Command(
            "bitcount", -2, [.readOnly], keys: [.at(1, [.readOnly, .access])],
            [.read, .bitmap, .slow]
        ) { $0.bitcount($1, into: &$2) },
        Command(
            "bitpos", -3, [.readOnly], keys: [.at(1, [.readOnly, .access])],
            [.read, .bitmap, .slow]
        ) { $0.bitpos($1, into: &$2) },
        Command(
            "bitop", -4, [.write, .denyOOM],
            keys: [.at(2, [.overwrite, .update]), .at(3, through: -1, [.readOnly, .access])],
            [.write, .bitmap, .slow]
        ) { $0.bitop($1, into: &$2) },
        Command(
            "bitfield", -2, [.write, .denyOOM],
            keys: [
                .at(
                    1, [.readWrite, .access, .update, .variableFlags],
                    notes: "This command allows both access and modification of the key"
                ).found { (1..<2, FieldOperation.onlyReads($0) ? .access : [.access, .update]) }
            ], [.write, .bitmap, .slow]
        ) { $0.bitfield($1, into: &$2) },
        Command(
            "bitfield_ro", -2, [.readOnly, .fast], keys: [.at(1, [.readOnly, .access])],
            [.read, .bitmap, .fast]
        ) { $0.bitfield($1, into: &$2) },
    ]
}
