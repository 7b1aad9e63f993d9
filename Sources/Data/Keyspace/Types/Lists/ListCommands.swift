// The commands on lists, as Redis 7.0.15 describes them.

extension Command {
    static let lists = listPushes + listItems + listPops + blockingListPops

    private static let popAccess: KeyAccess = [.readWrite, .access, .delete]
    private static let moved: [KeySpec] = [.at(1, popAccess), .at(2, [.readWrite, .insert])]

    private static let listPushes = [
        Command("lpush", -3, [.write, .denyOOM, .fast], keys: .inserts, .list) {
            $0.lpush($1, at: .head, into: &$2)
        },
        Command("rpush", -3, [.write, .denyOOM, .fast], keys: .inserts, .list) {
            $0.lpush($1, at: .tail, into: &$2)
        },
        Command("lpushx", -3, [.write, .denyOOM, .fast], keys: .inserts, .list) {
            $0.lpush($1, at: .head, creates: false, into: &$2)
        },
        Command("rpushx", -3, [.write, .denyOOM, .fast], keys: .inserts, .list) {
            $0.lpush($1, at: .tail, creates: false, into: &$2)
        },
    ]

    private static let listItems = [
        Command("llen", 2, [.readOnly, .fast], keys: .inspects, .list) { $0.llen($1, into: &$2) },
        Command("lindex", 3, [.readOnly], keys: .reads, .list) { $0.lindex($1, into: &$2) },
        Command("lrange", 4, [.readOnly], keys: .reads, .list) { $0.lrange($1, into: &$2) },
        Command("lpos", -3, [.readOnly], keys: .reads, .list) { $0.lpos($1, into: &$2) },
        Command("lset", 4, [.write, .denyOOM], keys: .updates, .list) { $0.lset($1, into: &$2) },
        Command("linsert", 5, [.write, .denyOOM], keys: .inserts, .list) {
            $0.linsert($1, into: &$2)
        },
        Command("lrem", 4, [.write], keys: .deletes, .list) { $0.lrem($1, into: &$2) },
        Command("ltrim", 4, [.write], keys: .deletes, .list) { $0.ltrim($1, into: &$2) },
    ]

    private static let listPops = [
        Command("lpop", -2, [.write, .fast], keys: .pops, .list) {
            $0.lpop($1, at: .head, into: &$2)
        },
        Command("rpop", -2, [.write, .fast], keys: .pops, .list) {
            $0.lpop($1, at: .tail, into: &$2)
        },
        Command("lmpop", -4, [.write], keys: [.counted(at: 1, popAccess)], .list) {
            $0.lmpop($1, blocks: false, into: &$2)
        },
        Command("lmove", 5, [.write, .denyOOM], keys: moved, .list, diskUse: .consumes) {
            $0.lmove($1, into: &$2)
        },
        Command("rpoplpush", 3, [.write, .denyOOM], keys: moved, .list, diskUse: .consumes) {
            $0.lmove($1, from: .tail, to: .head, blocks: false, into: &$2)
        },
    ]

    private static let blockingListPops = [
        Command(
            "blpop", -3, [.write, .noScript, .blocking], keys: [.at(1, through: -2, popAccess)],
            .list
        ) { $0.blpop($1, at: .head, into: &$2) },
        Command(
            "brpop", -3, [.write, .noScript, .blocking], keys: [.at(1, through: -2, popAccess)],
            .list
        ) { $0.blpop($1, at: .tail, into: &$2) },
        Command("blmpop", -5, [.write, .blocking], keys: [.counted(at: 2, popAccess)], .list) {
            $0.lmpop($1, blocks: true, into: &$2)
        },
        Command(
            "blmove", 6, [.write, .denyOOM, .noScript, .blocking], keys: moved, .list,
            diskUse: .consumes
        ) { $0.lmove($1, into: &$2) },
        Command(
            "brpoplpush", 4, [.write, .denyOOM, .noScript, .blocking], keys: moved, .list,
            diskUse: .consumes
        ) { $0.lmove($1, from: .tail, to: .head, blocks: true, into: &$2) },
    ]
}
