import RESPCodec

extension Command {
    /// Commands on keys of any type.
    static let keys = [
        Command(
            "del", -2, [.write], keys: [.at(1, through: -1, [.remove, .delete])], .keyspace,
            tips: [.requestMultiShard, .responseSum], mayTakeLong: false
        ) { $0.del($1, into: &$2) },
        Command(
            "unlink", -2, [.write, .fast], keys: [.at(1, through: -1, [.remove, .delete])],
            .keyspace, tips: [.requestMultiShard, .responseSum]
        ) { $0.del($1, into: &$2) },
        Command(
            "exists", -2, [.readOnly, .fast], keys: [.at(1, through: -1, [.readOnly])], .keyspace,
            tips: [.requestMultiShard, .responseSum]
        ) { $0.exists($1, into: &$2) },
        Command("type", 2, [.readOnly, .fast], keys: .inspects, .keyspace) {
            $0.type($1, into: &$2)
        },
        Command("expire", -3, [.write, .fast], keys: .updates, .keyspace) {
            $0.expire($1, unit: .seconds, isAbsolute: false, into: &$2)
        },
        Command("pexpire", -3, [.write, .fast], keys: .updates, .keyspace) {
            $0.expire($1, unit: .milliseconds, isAbsolute: false, into: &$2)
        },
        Command("expireat", -3, [.write, .fast], keys: .updates, .keyspace) {
            $0.expire($1, unit: .seconds, isAbsolute: true, into: &$2)
        },
        Command("pexpireat", -3, [.write, .fast], keys: .updates, .keyspace) {
            $0.expire($1, unit: .milliseconds, isAbsolute: true, into: &$2)
        },
        Command(
            "ttl", 2, [.readOnly, .fast], keys: .reads, .keyspace, tips: [.nondeterministicOutput]
        ) { $0.ttl($1, unit: .seconds, into: &$2) },
        Command(
            "pttl", 2, [.readOnly, .fast], keys: .reads, .keyspace, tips: [.nondeterministicOutput]
        ) { $0.ttl($1, unit: .milliseconds, into: &$2) },
        Command("persist", 2, [.write, .fast], keys: .updates, .keyspace) {
            $0.persist($1, into: &$2)
        },
        Command(
            "dump", 2, [.readOnly], keys: .reads, .keyspace, tips: [.nondeterministicOutput],
            mayTakeLong: false
        ) { $0.dump($1, into: &$2) },
        Command(
            "usage", -3, [.readOnly], keys: [.at(2, [.readOnly])], [], mayTakeLong: false,
            in: "memory"
        ) { $0.memoryUsage($1, into: &$2) },
        Command("restore", -4, [.write, .denyOOM], keys: .overwrites, [.keyspace, .dangerous]) {
            $0.restore($1, into: &$2)
        },
        // The target of an open slot takes it without `ASKING`.
        Command(
            "restore-asking", -4, [.write, .denyOOM, .asking], keys: .overwrites,
            [.keyspace, .dangerous]
        ) { $0.restore($1, into: &$2) },
        Command(
            "rename", 3, [.write],
            keys: [.at(1, [.readWrite, .access, .delete]), .at(2, [.overwrite, .update])], .keyspace
        ) { $0.rename($1, replaces: true, into: &$2) },
        Command(
            "renamenx", 3, [.write, .fast],
            keys: [.at(1, [.readWrite, .access, .delete]), .at(2, [.overwrite, .insert])],
            .keyspace, mayTakeLong: true
        ) { $0.rename($1, replaces: false, into: &$2) },
        Command(
            "copy", -3, [.write, .denyOOM],
            keys: [.at(1, [.readOnly, .access]), .at(2, [.overwrite, .update])], .keyspace
        ) { $0.copyKey($1, into: &$2) },
        Command("move", 3, [.write, .fast], keys: .readsAndUpdates, .keyspace) { _, call, reply in
            reply.error(
                call.database == nil
                    ? "ERR MOVE is not allowed in cluster mode"
                    : """
                    ERR MOVE is not supported: use DUMP, SELECT and RESTORE to copy a key to \
                    another database
                    """)
        },
        Command(
            "touch", -2, [.readOnly, .fast], keys: [.at(1, through: -1, [.readOnly])], .keyspace,
            tips: [.requestMultiShard, .responseSum]
        ) { $0.exists($1, touches: true, into: &$2) },
        Command("expiretime", 2, [.readOnly, .fast], keys: .reads, .keyspace) {
            $0.ttl($1, unit: .seconds, isAbsolute: true, into: &$2)
        },
        Command("pexpiretime", 2, [.readOnly, .fast], keys: .reads, .keyspace) {
            $0.ttl($1, unit: .milliseconds, isAbsolute: true, into: &$2)
        },
        object("encoding") { entry, _, reply in
            reply.bulk(
                entry.isObject
                    ? entry.object(as: ValueObject.self).encoding
                    : entry.type.codec.encoding(entry.value))
        },
        object("idletime") { entry, clock, reply in
            guard clock.countsFrequency else { return reply.integer(clock.idleSeconds(of: entry)) }
            reply.error(
                """
                ERR An LFU maxmemory policy is selected, idle time not tracked. Please note that \
                when switching between policies at runtime LRU and LFU data will take some time to \
                adjust.
                """)
        },
        object("refcount") { _, _, reply in reply.integer(1) },
        object("freq") { entry, clock, reply in
            if clock.countsFrequency { return reply.integer(clock.frequency(of: entry)) }
            reply.error(
                """
                ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please \
                note that when switching between policies at runtime LRU and LFU data will take \
                some time to adjust.
                """)
        },
    ]

    private static func object(
        _ name: StaticString,
        _ write: @escaping @Sendable (Entry, AccessClock, inout ReplyWriter) -> Void
    ) -> Command {
        Command(
            name, 3, [.readOnly], keys: [.at(2, [.readOnly])], .keyspace,
            tips: [.nondeterministicOutput], in: "object"
        ) { $0.inspect($1, into: &$2, write) }
    }
}
