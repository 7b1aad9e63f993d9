// The commands that the keyspace executes: what `COMMAND` says about each, and what it does. This
// is the only place that names them. The descriptions are those of Redis 7.0.15. Positional: name,
// arity (negative: at least), flags, keys, ACL categories, tips.

import RESPCodec

extension Command {
    /// All families. A command of a new type of value stands in a family of its own.
    static let families = [
        strings,
        keys,
        keyspace,
        // The writes of the following families need feature level 5.
        moreStrings,
        moreKeys,
        bitmaps,
        hyperLogLogs,
        sorting,
        lists,
        hashes,
        expiringFields,
        sets,
        sortedSets,
        geo,
        streams,
    ]

    /// The number of commands that all binaries know.
    static let firstLevelCount = strings.count + keys.count + keyspace.count

    private static let strings = [
        Command(
            "get", 2, [.readOnly, .fast], keys: [.at(1, [.readOnly, .access])],
            [.read, .string, .fast]
        ) { $0.get($1, into: &$2) },
        Command(
            "set", -3, [.write, .denyOOM],
            keys: [
                .at(
                    1, [.readWrite, .access, .update, .variableFlags],
                    notes: "RW and ACCESS due to the optional `GET` argument"
                ).found { frame in
                    let reads = (3..<frame.count).contains { equalsIgnoringCase(frame[$0], "get") }
                    return (1..<2, reads ? [.access, .update] : .update)
                }
            ], [.write, .string, .slow]
        ) { $0.set($1, into: &$2) },
        Command(
            "mget", -2, [.readOnly, .fast], keys: [.at(1, through: -1, [.readOnly, .access])],
            [.read, .string, .fast], tips: [.requestMultiShard]
        ) { $0.mget($1, into: &$2) },
        Command(
            "mset", -3, [.write, .denyOOM],
            keys: [.at(1, through: -1, step: 2, [.overwrite, .update])], [.write, .string, .slow],
            tips: [.requestMultiShard, .responseAllSucceeded]
        ) { $0.mset($1, into: &$2) },
        Command(
            "getset", 3, [.write, .denyOOM, .fast], keys: [.at(1, [.readWrite, .access, .update])],
            [.write, .string, .fast]
        ) { $0.getset($1, into: &$2) },
        Command(
            "getdel", 2, [.write, .fast], keys: [.at(1, [.readWrite, .access, .delete])],
            [.write, .string, .fast]
        ) { $0.getdel($1, into: &$2) },
        Command(
            "setnx", 3, [.write, .denyOOM, .fast], keys: [.at(1, [.overwrite, .insert])],
            [.write, .string, .fast]
        ) { $0.setnx($1, into: &$2) },
        Command(
            "setex", 4, [.write, .denyOOM], keys: [.at(1, [.overwrite, .update])],
            [.write, .string, .slow]
        ) { $0.setex($1, unit: .seconds, into: &$2) },
        Command(
            "psetex", 4, [.write, .denyOOM], keys: [.at(1, [.overwrite, .update])],
            [.write, .string, .slow]
        ) { $0.setex($1, unit: .milliseconds, into: &$2) },
        Command(
            "append", 3, [.write, .denyOOM, .fast], keys: [.at(1, [.readWrite, .insert])],
            [.write, .string, .fast], mayTakeLong: true
        ) { $0.append($1, into: &$2) },
        Command(
            "strlen", 2, [.readOnly, .fast], keys: [.at(1, [.readOnly])], [.read, .string, .fast]
        ) { $0.strlen($1, into: &$2) },
        Command(
            "incr", 2, [.write, .denyOOM, .fast], keys: [.at(1, [.readWrite, .access, .update])],
            [.write, .string, .fast]
        ) { $0.increment($1, by: 1, into: &$2) },
        Command(
            "decr", 2, [.write, .denyOOM, .fast], keys: [.at(1, [.readWrite, .access, .update])],
            [.write, .string, .fast]
        ) { $0.increment($1, by: -1, into: &$2) },
        Command(
            "incrby", 3, [.write, .denyOOM, .fast], keys: [.at(1, [.readWrite, .access, .update])],
            [.write, .string, .fast]
        ) { $0.incrby($1, into: &$2) },
        Command(
            "decrby", 3, [.write, .denyOOM, .fast], keys: [.at(1, [.readWrite, .access, .update])],
            [.write, .string, .fast]
        ) { $0.decrby($1, into: &$2) },
    ]

    /// Commands on keys of any type.
    private static let keys = [
        Command(
            "del", -2, [.write], keys: [.at(1, through: -1, [.remove, .delete])],
            [.keyspace, .write, .slow], tips: [.requestMultiShard, .responseSum]
        ) { $0.del($1, into: &$2) },
        Command(
            "unlink", -2, [.write, .fast], keys: [.at(1, through: -1, [.remove, .delete])],
            [.keyspace, .write, .fast], tips: [.requestMultiShard, .responseSum]
        ) { $0.del($1, into: &$2) },
        Command(
            "exists", -2, [.readOnly, .fast], keys: [.at(1, through: -1, [.readOnly])],
            [.keyspace, .read, .fast], tips: [.requestMultiShard, .responseSum]
        ) { $0.exists($1, into: &$2) },
        Command(
            "type", 2, [.readOnly, .fast], keys: [.at(1, [.readOnly])], [.keyspace, .read, .fast]
        ) { $0.type($1, into: &$2) },
        Command(
            "expire", -3, [.write, .fast], keys: [.at(1, [.readWrite, .update])],
            [.keyspace, .write, .fast]
        ) { $0.expire($1, unit: .seconds, isAbsolute: false, into: &$2) },
        Command(
            "pexpire", -3, [.write, .fast], keys: [.at(1, [.readWrite, .update])],
            [.keyspace, .write, .fast]
        ) { $0.expire($1, unit: .milliseconds, isAbsolute: false, into: &$2) },
        Command(
            "expireat", -3, [.write, .fast], keys: [.at(1, [.readWrite, .update])],
            [.keyspace, .write, .fast]
        ) { $0.expire($1, unit: .seconds, isAbsolute: true, into: &$2) },
        Command(
            "pexpireat", -3, [.write, .fast], keys: [.at(1, [.readWrite, .update])],
            [.keyspace, .write, .fast]
        ) { $0.expire($1, unit: .milliseconds, isAbsolute: true, into: &$2) },
        Command(
            "ttl", 2, [.readOnly, .fast], keys: [.at(1, [.readOnly, .access])],
            [.keyspace, .read, .fast], tips: [.nondeterministicOutput]
        ) { $0.ttl($1, unit: .seconds, into: &$2) },
        Command(
            "pttl", 2, [.readOnly, .fast], keys: [.at(1, [.readOnly, .access])],
            [.keyspace, .read, .fast], tips: [.nondeterministicOutput]
        ) { $0.ttl($1, unit: .milliseconds, into: &$2) },
        Command(
            "persist", 2, [.write, .fast], keys: [.at(1, [.readWrite, .update])],
            [.keyspace, .write, .fast]
        ) { $0.persist($1, into: &$2) },
        Command(
            "dump", 2, [.readOnly], keys: [.at(1, [.readOnly, .access])],
            [.keyspace, .read, .slow], tips: [.nondeterministicOutput]
        ) { $0.dump($1, into: &$2) },
        Command(
            "usage", -3, [.readOnly], keys: [.at(2, [.readOnly])], [.read, .slow], in: "memory"
        ) { $0.memoryUsage($1, into: &$2) },
        Command(
            "restore", -4, [.write, .denyOOM], keys: [.at(1, [.overwrite, .update])],
            [.keyspace, .write, .slow, .dangerous], mayTakeLong: true
        ) { $0.restore($1, into: &$2) },
        // The target of an open slot takes it without `ASKING`.
        Command(
            "restore-asking", -4, [.write, .denyOOM, .asking],
            keys: [.at(1, [.overwrite, .update])],
            [.keyspace, .write, .slow, .dangerous], mayTakeLong: true
        ) { $0.restore($1, into: &$2) },
    ]

    /// Commands that visit all keys, or those of a slot that they name by number.
    private static let keyspace = [
        Command(
            "dbsize", 1, [.readOnly, .fast], [.keyspace, .read, .fast],
            tips: [.requestAllShards, .responseSum], touchesKeys: false,
            onKeyspace: { $2.integer($0.totalKeyCount()) }),
        Command(
            "scan", -2, [.readOnly], [.keyspace, .read, .slow],
            tips: [.nondeterministicOutput, .requestSpecial], onKeyspace: { $0.scan($1, into: &$2) }
        ),
        Command(
            "keys", 2, [.readOnly], [.keyspace, .read, .slow, .dangerous],
            tips: [.requestAllShards, .nondeterministicOrder],
            onKeyspace: { $0.keys($1, into: &$2) }),
        Command(
            "randomkey", 1, [.readOnly], [.keyspace, .read, .slow],
            tips: [.requestAllShards, .nondeterministicOutput],
            onKeyspace: { $0.randomKey($1, into: &$2) }),
        Command(
            "flushall", -1, [.write], [.keyspace, .write, .slow, .dangerous],
            tips: [.requestAllShards, .responseAllSucceeded],
            onKeyspace: { $0.flush($1, into: &$2) }),
        Command(
            "flushdb", -1, [.write], [.keyspace, .write, .slow, .dangerous],
            tips: [.requestAllShards, .responseAllSucceeded],
            onKeyspace: { $0.flush($1, into: &$2) }),
        Command(
            "countkeysinslot", 3, [.stale], [.slow], touchesKeys: false, in: "cluster",
            onKeyspace: { $0.countKeysInSlot($1, into: &$2) }),
        Command(
            "getkeysinslot", 4, [.stale], [.slow], tips: [.nondeterministicOutput],
            touchesKeys: false, in: "cluster", onKeyspace: { $0.getKeysInSlot($1, into: &$2) }),
    ]
}
