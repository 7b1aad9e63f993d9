// The commands on hashes. Those with expiry times are described as in Redis 8.

extension Command {
    static let hashes = [
        Command("hset", -4, [.write, .denyOOM, .fast], keys: .updates, .hash) {
            $0.hset($1, answersOK: false, into: &$2)
        },
        Command("hmset", -4, [.write, .denyOOM, .fast], keys: .updates, .hash) {
            $0.hset($1, answersOK: true, into: &$2)
        },
        Command("hsetnx", 4, [.write, .denyOOM, .fast], keys: .inserts, .hash) {
            $0.hsetnx($1, into: &$2)
        },
        Command("hincrby", 4, [.write, .denyOOM, .fast], keys: .readsAndUpdates, .hash) {
            $0.hincrby($1, into: &$2)
        },
        Command(
            "hincrbyfloat", 4, [.write, .denyOOM, .fast], keys: .readsAndUpdates, .hash,
            mayTakeLong: true
        ) { $0.hincrbyfloat($1, into: &$2) },
        Command("hdel", -3, [.write, .fast], keys: .deletes, .hash) { $0.hdel($1, into: &$2) },
        Command("hget", 3, [.readOnly, .fast], keys: .reads, .hash) {
            $0.hget($1, asArray: false, into: &$2)
        },
        Command("hmget", -3, [.readOnly, .fast], keys: .reads, .hash) {
            $0.hget($1, asArray: true, into: &$2)
        },
        Command("hexists", 3, [.readOnly, .fast], keys: .inspects, .hash) {
            $0.hexists($1, into: &$2)
        },
        Command("hstrlen", 3, [.readOnly, .fast], keys: .inspects, .hash) {
            $0.hstrlen($1, into: &$2)
        },
        Command("hlen", 2, [.readOnly, .fast], keys: .inspects, .hash) { $0.hlen($1, into: &$2) },
        Command("hgetall", 2, [.readOnly], keys: .reads, .hash, tips: [.nondeterministicOrder]) {
            $0.hgetall($1, names: true, values: true, into: &$2)
        },
        Command("hkeys", 2, [.readOnly], keys: .reads, .hash, tips: [.nondeterministicOrder]) {
            $0.hgetall($1, names: true, values: false, into: &$2)
        },
        Command("hvals", 2, [.readOnly], keys: .reads, .hash, tips: [.nondeterministicOrder]) {
            $0.hgetall($1, names: false, values: true, into: &$2)
        },
        Command("hscan", -3, [.readOnly], keys: .reads, .hash, tips: [.nondeterministicOutput]) {
            $0.hscan($1, into: &$2)
        },
        Command(
            "hrandfield", -2, [.readOnly], keys: .reads, .hash, tips: [.nondeterministicOutput]
        ) { $0.hrandfield($1, into: &$2) },
    ]

    static let expiringFields = [
        Command("hexpire", -6, [.write, .fast], keys: .updates, .hash) {
            $0.hexpire($1, unit: .seconds, isAbsolute: false, into: &$2)
        },
        Command("hpexpire", -6, [.write, .fast], keys: .updates, .hash) {
            $0.hexpire($1, unit: .milliseconds, isAbsolute: false, into: &$2)
        },
        Command("hexpireat", -6, [.write, .fast], keys: .updates, .hash) {
            $0.hexpire($1, unit: .seconds, isAbsolute: true, into: &$2)
        },
        Command("hpexpireat", -6, [.write, .fast], keys: .updates, .hash) {
            $0.hexpire($1, unit: .milliseconds, isAbsolute: true, into: &$2)
        },
        Command(
            "httl", -5, [.readOnly, .fast], keys: .reads, .hash, tips: [.nondeterministicOutput]
        ) { $0.httl($1, unit: .seconds, isAbsolute: false, into: &$2) },
        Command(
            "hpttl", -5, [.readOnly, .fast], keys: .reads, .hash, tips: [.nondeterministicOutput]
        ) { $0.httl($1, unit: .milliseconds, isAbsolute: false, into: &$2) },
        Command("hexpiretime", -5, [.readOnly, .fast], keys: .reads, .hash) {
            $0.httl($1, unit: .seconds, isAbsolute: true, into: &$2)
        },
        Command("hpexpiretime", -5, [.readOnly, .fast], keys: .reads, .hash) {
            $0.httl($1, unit: .milliseconds, isAbsolute: true, into: &$2)
        },
        Command("hpersist", -5, [.write, .fast], keys: .updates, .hash) {
            $0.hpersist($1, into: &$2)
        },
        Command(
            "hgetex", -5, [.write, .fast],
            keys: [
                .at(
                    1, [.readWrite, .access, .update],
                    notes: "RW and UPDATE because it changes the TTL")
            ], .hash
        ) { $0.hgetex($1, into: &$2) },
        Command("hsetex", -6, [.write, .denyOOM, .fast], keys: .updates, .hash) {
            $0.hsetex($1, into: &$2)
        },
        Command("hgetdel", -5, [.write, .fast], keys: .pops, .hash) { $0.hgetdel($1, into: &$2) },
    ]
}
