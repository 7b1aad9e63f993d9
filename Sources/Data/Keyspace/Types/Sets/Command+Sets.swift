extension Command {
    static let sets = [
        Command("sadd", -3, [.write, .denyOOM, .fast], keys: .inserts, .set) {
            $0.sadd($1, into: &$2)
        },
        Command("srem", -3, [.write, .fast], keys: .deletes, .set) { $0.srem($1, into: &$2) },
        Command(
            "smove", 4, [.write, .fast],
            keys: [.at(1, [.readWrite, .access, .delete]), .at(2, [.readWrite, .insert])], .set,
            diskUse: .consumes
        ) { $0.smove($1, into: &$2) },
        Command("spop", -2, [.write, .fast], keys: .pops, .set, tips: [.nondeterministicOutput]) {
            $0.spop($1, into: &$2)
        },
        Command("scard", 2, [.readOnly, .fast], keys: .inspects, .set) { $0.scard($1, into: &$2) },
        Command("sismember", 3, [.readOnly, .fast], keys: .inspects, .set) {
            $0.sismember($1, asArray: false, into: &$2)
        },
        Command("smismember", -3, [.readOnly, .fast], keys: .reads, .set) {
            $0.sismember($1, asArray: true, into: &$2)
        },
        Command("smembers", 2, [.readOnly], keys: .reads, .set, tips: [.nondeterministicOrder]) {
            $0.smembers($1, into: &$2)
        },
        Command("sscan", -3, [.readOnly], keys: .reads, .set, tips: [.nondeterministicOutput]) {
            $0.sscan($1, into: &$2)
        },
        Command(
            "srandmember", -2, [.readOnly], keys: .reads, .set, tips: [.nondeterministicOutput]
        ) { $0.srandmember($1, into: &$2) },
        Command(
            "sunion", -2, [.readOnly], keys: [.at(1, through: -1, [.readOnly, .access])], .set,
            tips: [.nondeterministicOrder]
        ) { $0.combineSets($1, .union, into: &$2) },
        Command(
            "sunionstore", -3, [.write, .denyOOM],
            keys: [.at(1, [.overwrite, .update]), .at(2, through: -1, [.readOnly, .access])], .set
        ) { $0.storeSets($1, .union, into: &$2) },
        Command(
            "sinter", -2, [.readOnly], keys: [.at(1, through: -1, [.readOnly, .access])], .set,
            tips: [.nondeterministicOrder]
        ) { $0.combineSets($1, .intersection, into: &$2) },
        Command(
            "sinterstore", -3, [.write, .denyOOM],
            keys: [.at(1, [.readWrite, .update]), .at(2, through: -1, [.readOnly, .access])], .set
        ) { $0.storeSets($1, .intersection, into: &$2) },
        Command(
            "sdiff", -2, [.readOnly], keys: [.at(1, through: -1, [.readOnly, .access])], .set,
            tips: [.nondeterministicOrder]
        ) { $0.combineSets($1, .difference, into: &$2) },
        Command(
            "sdiffstore", -3, [.write, .denyOOM],
            keys: [.at(1, [.overwrite, .update]), .at(2, through: -1, [.readOnly, .access])], .set
        ) { $0.storeSets($1, .difference, into: &$2) },
        Command(
            "sintercard", -3, [.readOnly], keys: [.counted(at: 1, [.readOnly, .access])], .set
        ) { $0.sintercard($1, into: &$2) },
    ]
}
