extension Command {
    static let sortedSets = sortedSetMembers + sortedSetPops + sortedSetRanges + sortedSetAlgebra

    private static let sortedSetMembers = [
        Command("zadd", -4, [.write, .denyOOM, .fast], keys: .updates, .sortedSet) {
            $0.zadd($1, increments: false, into: &$2)
        },
        Command("zincrby", 4, [.write, .denyOOM, .fast], keys: .readsAndUpdates, .sortedSet) {
            $0.zadd($1, increments: true, into: &$2)
        },
        Command("zrem", -3, [.write, .fast], keys: .deletes, .sortedSet) { $0.zrem($1, into: &$2) },
        Command("zcard", 2, [.readOnly, .fast], keys: .inspects, .sortedSet) {
            $0.zcard($1, into: &$2)
        },
        Command("zscore", 3, [.readOnly, .fast], keys: .reads, .sortedSet) {
            $0.zscore($1, into: &$2)
        },
        Command("zmscore", -3, [.readOnly, .fast], keys: .reads, .sortedSet) {
            $0.zmscore($1, into: &$2)
        },
        Command("zrank", -3, [.readOnly, .fast], keys: .reads, .sortedSet) {
            $0.zrank($1, reversed: false, into: &$2)
        },
        Command("zrevrank", -3, [.readOnly, .fast], keys: .reads, .sortedSet) {
            $0.zrank($1, reversed: true, into: &$2)
        },
        Command(
            "zrandmember", -2, [.readOnly], keys: .reads, .sortedSet,
            tips: [.nondeterministicOutput]
        ) { $0.zrandmember($1, into: &$2) },
        Command(
            "zscan", -3, [.readOnly], keys: .reads, .sortedSet, tips: [.nondeterministicOutput]
        ) { $0.zscan($1, into: &$2) },
    ]

    private static let sortedSetPops = [
        Command("zpopmin", -2, [.write, .fast], keys: .pops, .sortedSet) {
            $0.zpop($1, .lowest, into: &$2)
        },
        Command("zpopmax", -2, [.write, .fast], keys: .pops, .sortedSet) {
            $0.zpop($1, .highest, into: &$2)
        },
        Command(
            "bzpopmin", -3, [.write, .noScript, .blocking, .fast],
            keys: [.at(1, through: -2, [.readWrite, .access, .delete])], .sortedSet
        ) { $0.bzpop($1, .lowest, into: &$2) },
        Command(
            "bzpopmax", -3, [.write, .noScript, .blocking, .fast],
            keys: [.at(1, through: -2, [.readWrite, .access, .delete])], .sortedSet
        ) { $0.bzpop($1, .highest, into: &$2) },
        Command(
            "zmpop", -4, [.write], keys: [.counted(at: 1, [.readWrite, .access, .delete])],
            .sortedSet
        ) { $0.zmpop($1, blocks: false, into: &$2) },
        Command(
            "bzmpop", -5, [.write, .blocking],
            keys: [.counted(at: 2, [.readWrite, .access, .delete])], .sortedSet
        ) { $0.zmpop($1, blocks: true, into: &$2) },
    ]

    private static let sortedSetRanges = [
        Command("zcount", 4, [.readOnly, .fast], keys: .reads, .sortedSet) {
            $0.zcount($1, by: .score, into: &$2)
        },
        Command("zlexcount", 4, [.readOnly, .fast], keys: .reads, .sortedSet) {
            $0.zcount($1, by: .name, into: &$2)
        },
        Command("zrange", -4, [.readOnly], keys: .reads, .sortedSet) {
            $0.zrange($1, by: nil, into: &$2)
        },
        Command("zrevrange", -4, [.readOnly], keys: .reads, .sortedSet) {
            $0.zrange($1, by: .rank, reversed: true, into: &$2)
        },
        Command("zrangebyscore", -4, [.readOnly], keys: .reads, .sortedSet) {
            $0.zrange($1, by: .score, into: &$2)
        },
        Command("zrevrangebyscore", -4, [.readOnly], keys: .reads, .sortedSet) {
            $0.zrange($1, by: .score, reversed: true, into: &$2)
        },
        Command("zrangebylex", -4, [.readOnly], keys: .reads, .sortedSet) {
            $0.zrange($1, by: .name, into: &$2)
        },
        Command("zrevrangebylex", -4, [.readOnly], keys: .reads, .sortedSet) {
            $0.zrange($1, by: .name, reversed: true, into: &$2)
        },
        Command(
            "zrangestore", -5, [.write, .denyOOM],
            keys: [.at(1, [.overwrite, .update]), .at(2, [.readOnly, .access])], .sortedSet
        ) { $0.zrangestore($1, into: &$2) },
        Command("zremrangebyrank", 4, [.write], keys: .deletes, .sortedSet) {
            $0.zremrange($1, by: .rank, into: &$2)
        },
        Command("zremrangebyscore", 4, [.write], keys: .deletes, .sortedSet) {
            $0.zremrange($1, by: .score, into: &$2)
        },
        Command("zremrangebylex", 4, [.write], keys: .deletes, .sortedSet) {
            $0.zremrange($1, by: .name, into: &$2)
        },
    ]

    private static let sortedSetAlgebra = [
        Command(
            "zunion", -3, [.readOnly], keys: [.counted(at: 1, [.readOnly, .access])], .sortedSet
        ) { $0.zcombine($1, .union, into: &$2) },
        Command(
            "zinter", -3, [.readOnly], keys: [.counted(at: 1, [.readOnly, .access])], .sortedSet
        ) { $0.zcombine($1, .intersection, into: &$2) },
        Command(
            "zdiff", -3, [.readOnly], keys: [.counted(at: 1, [.readOnly, .access])], .sortedSet
        ) { $0.zcombine($1, .difference, into: &$2) },
        Command(
            "zunionstore", -4, [.write, .denyOOM],
            keys: [.at(1, [.overwrite, .update]), .counted(at: 2, [.readOnly, .access])], .sortedSet
        ) { $0.zcombineAndStore($1, .union, into: &$2) },
        Command(
            "zinterstore", -4, [.write, .denyOOM],
            keys: [.at(1, [.overwrite, .update]), .counted(at: 2, [.readOnly, .access])], .sortedSet
        ) { $0.zcombineAndStore($1, .intersection, into: &$2) },
        Command(
            "zdiffstore", -4, [.write, .denyOOM],
            keys: [.at(1, [.overwrite, .update]), .counted(at: 2, [.readOnly, .access])], .sortedSet
        ) { $0.zcombineAndStore($1, .difference, into: &$2) },
        Command(
            "zintercard", -3, [.readOnly], keys: [.counted(at: 1, [.readOnly, .access])], .sortedSet
        ) { $0.zintercard($1, into: &$2) },
    ]
}
