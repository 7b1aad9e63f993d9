// The commands that the keyspace executes: what `COMMAND` says about each, and what it does. Only
// the rows of a family name them. The descriptions are those of Redis 7.0.15. Positional: name,
// arity (negative: at least), flags, keys, the ACL categories that the flags do not imply, tips.

import RESPCodec

extension Command {
    /// All families. A command of a new type of value stands in a family of its own.
    static let families = [
        strings,
        keys,
        keyspace,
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

    /// Commands that visit all keys, or those of a slot that they name by number.
    private static let keyspace = [
        Command(
            "dbsize", 1, [.readOnly, .fast], .keyspace, tips: [.requestAllShards, .responseSum],
            touchesKeys: false, onKeyspace: { $2.integer($0.keyCount(of: $1.database)) }),
        Command(
            "scan", -2, [.readOnly], .keyspace, tips: [.nondeterministicOutput, .requestSpecial],
            onKeyspace: { $0.scan($1, into: &$2) }),
        Command(
            "keys", 2, [.readOnly], [.keyspace, .dangerous],
            tips: [.requestAllShards, .nondeterministicOrder],
            onKeyspace: { $0.keys($1, into: &$2) }),
        Command(
            "randomkey", 1, [.readOnly], .keyspace,
            tips: [.requestAllShards, .nondeterministicOutput],
            onKeyspace: { $0.randomKey($1, into: &$2) }),
        Command(
            "flushall", -1, [.write], [.keyspace, .dangerous],
            tips: [.requestAllShards, .responseAllSucceeded],
            onKeyspace: { $0.flush($1, into: &$2) }),
        Command(
            "flushdb", -1, [.write], [.keyspace, .dangerous],
            tips: [.requestAllShards, .responseAllSucceeded],
            onKeyspace: { $0.flush($1, into: &$2) }),
        Command(
            "countkeysinslot", 3, [.stale], [], touchesKeys: false, in: "cluster",
            onKeyspace: { $0.countKeysInSlot($1, into: &$2) }),
        Command(
            "getkeysinslot", 4, [.stale], [], tips: [.nondeterministicOutput], touchesKeys: false,
            in: "cluster", onKeyspace: { $0.getKeysInSlot($1, into: &$2) }),
    ]
}
