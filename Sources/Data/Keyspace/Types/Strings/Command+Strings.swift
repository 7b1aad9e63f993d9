import RESPCodec

extension Command {
    static let strings = [
        Command("get", 2, [.readOnly, .fast], keys: .reads, .string) { $0.get($1, into: &$2) },
        Command(
            "set", -3, [.write, .denyOOM],
            keys: [
                .at(
                    1, [.readWrite, .access, .update, .variableFlags],
                    notes: "RW and ACCESS due to the optional `GET` argument"
                ).found { frame in
                    // The reply to `IFEQ` tells whether the key has a certain value.
                    let reads = (3..<frame.count).contains {
                        equalsIgnoringCase(frame[$0], "get")
                            || equalsIgnoringCase(frame[$0], "ifeq")
                    }
                    return (1..<2, reads ? [.access, .update] : .update)
                }
            ], .string, mayTakeLong: false
        ) { $0.set($1, into: &$2) },
        Command(
            "mget", -2, [.readOnly, .fast], keys: [.at(1, through: -1, [.readOnly, .access])],
            .string, tips: [.requestMultiShard]
        ) { $0.mget($1, into: &$2) },
        Command(
            "mset", -3, [.write, .denyOOM],
            keys: [.at(1, through: -1, step: 2, [.overwrite, .update])], .string,
            tips: [.requestMultiShard, .responseAllSucceeded], mayTakeLong: false
        ) { $0.mset($1, into: &$2) },
        Command("getset", 3, [.write, .denyOOM, .fast], keys: .readsAndUpdates, .string) {
            $0.getset($1, into: &$2)
        },
        Command("getdel", 2, [.write, .fast], keys: .pops, .string) { $0.getdel($1, into: &$2) },
        Command(
            "setnx", 3, [.write, .denyOOM, .fast], keys: [.at(1, [.overwrite, .insert])], .string
        ) { $0.setnx($1, into: &$2) },
        Command("setex", 4, [.write, .denyOOM], keys: .overwrites, .string, mayTakeLong: false) {
            $0.setex($1, unit: .seconds, into: &$2)
        },
        Command("psetex", 4, [.write, .denyOOM], keys: .overwrites, .string, mayTakeLong: false) {
            $0.setex($1, unit: .milliseconds, into: &$2)
        },
        Command(
            "append", 3, [.write, .denyOOM, .fast], keys: .inserts, .string, mayTakeLong: true
        ) { $0.append($1, into: &$2) },
        Command("strlen", 2, [.readOnly, .fast], keys: .inspects, .string) {
            $0.strlen($1, into: &$2)
        },
        Command("incr", 2, [.write, .denyOOM, .fast], keys: .readsAndUpdates, .string) {
            $0.increment($1, by: 1, into: &$2)
        },
        Command("decr", 2, [.write, .denyOOM, .fast], keys: .readsAndUpdates, .string) {
            $0.increment($1, by: -1, into: &$2)
        },
        Command("incrby", 3, [.write, .denyOOM, .fast], keys: .readsAndUpdates, .string) {
            $0.incrby($1, into: &$2)
        },
        Command("decrby", 3, [.write, .denyOOM, .fast], keys: .readsAndUpdates, .string) {
            $0.decrby($1, into: &$2)
        },
        Command(
            "getex", -2, [.write, .fast],
            keys: [
                .at(
                    1, [.readWrite, .access, .update],
                    notes: "RW and UPDATE because it changes the TTL")
            ], .string
        ) { $0.getex($1, into: &$2) },
        Command("getrange", 4, [.readOnly], keys: .reads, .string) { $0.getrange($1, into: &$2) },
        Command("substr", 4, [.readOnly], keys: .reads, .string) { $0.getrange($1, into: &$2) },
        Command("setrange", 4, [.write, .denyOOM], keys: .updates, .string) {
            $0.setrange($1, into: &$2)
        },
        Command(
            "incrbyfloat", 3, [.write, .denyOOM, .fast], keys: .readsAndUpdates, .string,
            mayTakeLong: true
        ) { $0.incrbyfloat($1, into: &$2) },
        Command(
            "msetnx", -3, [.write, .denyOOM],
            keys: [.at(1, through: -1, step: 2, [.overwrite, .insert])], .string,
            tips: [.requestMultiShard, .responseLeast]
        ) { $0.msetnx($1, into: &$2) },
        Command(
            "msetex", -4, [.write, .denyOOM],
            keys: [
                KeySpec(.index(1), .counted(count: 0, first: 1, step: 2), [.overwrite, .update])
            ],
            .string, tips: [.requestMultiShard, .responseAllSucceeded]
        ) { $0.msetex($1, into: &$2) },
        Command("lcs", -3, [.readOnly], keys: [.at(1, through: 2, [.readOnly, .access])], .string) {
            $0.lcs($1, into: &$2)
        },
        Command(
            "delex", -2, [.write, .fast],
            keys: [
                .at(1, [.readWrite, .delete, .variableFlags]).found { frame in
                    let compares = frame.count > 2 && DeleteCondition(frame[2]) != nil
                    return (1..<2, [compares ? .readWrite : .remove, .delete])
                }
            ], .string, mayTakeLong: true
        ) { $0.delex($1, into: &$2) },
        Command("delifeq", 3, [.write, .fast], keys: [.at(1, [.remove, .delete])], .string) {
            $0.delifeq($1, into: &$2)
        },
        Command("digest", 2, [.readOnly, .fast], keys: .reads, .string, mayTakeLong: true) {
            $0.digest($1, into: &$2)
        },
    ]

    static let bitmaps = [
        Command("getbit", 3, [.readOnly, .fast], keys: .reads, .bitmap) {
            $0.getbit($1, into: &$2)
        },
        Command("setbit", 4, [.write, .denyOOM], keys: .readsAndUpdates, .bitmap) {
            $0.setbit($1, into: &$2)
        },
        Command("bitcount", -2, [.readOnly], keys: .reads, .bitmap) { $0.bitcount($1, into: &$2) },
        Command("bitpos", -3, [.readOnly], keys: .reads, .bitmap) { $0.bitpos($1, into: &$2) },
        Command(
            "bitop", -4, [.write, .denyOOM],
            keys: [.at(2, [.overwrite, .update]), .at(3, through: -1, [.readOnly, .access])],
            .bitmap
        ) { $0.bitop($1, into: &$2) },
        Command(
            "bitfield", -2, [.write, .denyOOM],
            keys: [
                .at(
                    1, [.readWrite, .access, .update, .variableFlags],
                    notes: "This command allows both access and modification of the key"
                ).found { (1..<2, FieldOperation.onlyReads($0) ? .access : [.access, .update]) }
            ], .bitmap
        ) { $0.bitfield($1, into: &$2) },
        Command("bitfield_ro", -2, [.readOnly, .fast], keys: .reads, .bitmap) {
            $0.bitfield($1, into: &$2)
        },
    ]
}
