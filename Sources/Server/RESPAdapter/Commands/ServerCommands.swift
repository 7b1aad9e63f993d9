// The table of the commands that the server executes itself, in the order of `COMMAND`. This is the
// only place that names them. The descriptions are those of Redis 7.0.15; CLIENT SETINFO,
// CLUSTER MYSHARDID and WAITAOF have those of Redis 7.2. Positional: name, arity (negative: at
// least), flags, ACL categories, handler.

import ClusterService
import EmberCluster
import Keyspace
import RESPCodec

extension ServerCommand {
    private typealias Row = ServerCommand

    static let all: [ServerCommand] = {
        let groups: [(StaticString, [Row])] = [
            ("client", client), ("config", config), ("command", command), ("cluster", cluster),
            ("slowlog", slowLog), ("latency", latency), ("memory", memory), ("acl", acl),
            ("function", function), ("object", object),
            ("xgroup", streamGroup), ("xinfo", streamInfo),
            ("pubsub", PubSubCommands.subcommands), ("script", ScriptCommands.subcommands),
            ("function", ScriptCommands.functionSubcommands),
            ("module", AdminCommands.moduleSubcommands),
        ]
        return topLevel + PubSubCommands.rows + ScriptCommands.rows + AdminCommands.rows
            + groups.flatMap { name, rows in rows.map { $0.asSubcommand(of: name) } }
    }()

    private static let topLevel: [Row] = [
        Row(
            "ping", -1, .fast, .fastConnection, tips: [.requestAllShards, .responseAllSucceeded],
            carriesData: true, .now(ConnectionCommands.ping)),
        Row(
            "echo", 2, [.always, .fast], .fastConnection, carriesData: true,
            .now { $1.bulk($0.frame[1]) }),
        Row(
            "hello", -1, [.noScript, .always, .fast, .noAuth, .allowBusy], .fastConnection,
            .client(ConnectionCommands.hello)),
        Row(
            "quit", -1, [.noScript, .always, .fast, .noAuth, .allowBusy], .fastConnection,
            inTransaction: .immediate, .client(ConnectionCommands.quit)),
        Row(
            "reset", 1, [.noScript, .always, .fast, .noAuth, .allowBusy], .fastConnection,
            inTransaction: .immediate, .client(ConnectionCommands.reset)),
        Row("select", 2, [.always, .fast], .fastConnection, .now(ConnectionCommands.select)),
        Row("client", -2, [], .slow, .container),
        Row("config", -2, [], .slow, .container),
        Row("slowlog", -2, [], .slow, .container),
        Row("latency", -2, [], .slow, .container),
        Row("memory", -2, [], .slow, .container),
        Row("object", -2, [], .slow, .container),
        Row("xgroup", -2, [], .slow, .container),
        Row("xinfo", -2, [], .slow, .container),
        Row(
            "info", -1, .always, [.slow, .dangerous],
            tips: [.nondeterministicOutput, .requestAllShards, .responseSpecial],
            .now(InfoCommand.info)),
        Row(
            "command", -1, .always, .slowConnection, tips: [.nondeterministicOrder],
            .now(IntrospectionCommands.info)),
        Row("time", 1, [.always, .fast], .fast, tips: .varies, .now(ConnectionCommands.time)),
        Row(
            "role", 1, [.noScript, .always, .fast], [.admin, .fast, .dangerous],
            .now(ReplicationCommands.role)),
        Row("readonly", 1, [.always, .fast], .fastConnection, .setting { $0.readsCopies = true }),
        Row(
            "readwrite", 1, [.always, .fast], .fastConnection, .setting { $0.readsCopies = false }),
        Row("cluster", -2, [], .slow, .container),
        Row(
            "clusterscan", -2, .readOnly, keys: [.at(1, .notKey)], [.keyspace, .read, .slow],
            tips: [.nondeterministicOutput, .requestSpecial, .responseSpecial],
            .client(ClusterScanCommand.scan)),
        Row(
            "multi", 1, [.noScript, .always, .fast, .allowBusy], [.fast, .transaction],
            inTransaction: .immediate, .client(TransactionCommands.multi)),
        Row(
            "exec", 1, [.noScript, .always, .skipSlowlog], [.slow, .transaction],
            inTransaction: .immediate, .client(TransactionCommands.exec)),
        Row(
            "discard", 1, [.noScript, .always, .fast, .allowBusy], [.fast, .transaction],
            inTransaction: .immediate, .client(TransactionCommands.discard)),
        Row(
            "watch", -2, [.noScript, .always, .fast, .allowBusy],
            keys: [.at(1, through: -1, [.readOnly])], [.fast, .transaction],
            inTransaction: .immediate, carriesData: true, .client(TransactionCommands.watch)),
        Row(
            "unwatch", 1, [.noScript, .always, .fast, .allowBusy], [.fast, .transaction],
            .client(TransactionCommands.unwatch)),
        Row(
            "wait", 3, .noScript, .slowConnection, tips: [.requestAllShards, .responseLeast],
            .client(ReplicationCommands.wait)),
        Row(
            "waitaof", 4, .noScript, .slowConnection, tips: [.requestAllShards, .responseLeast],
            .client(ReplicationCommands.waitForFlush)),
        Row(
            "monitor", 1, [.admin, .noScript, .always], .slowAdmin,
            .client(ClientCommands.monitor)),
        Row(
            "save", 1, [.admin, .noScript, .noAsyncLoading, .noMulti], .slowAdmin,
            .later(FileCommands.save, role: nil)),
        Row(
            "bgsave", -1, [.admin, .noScript, .noAsyncLoading], .slowAdmin,
            .client(FileCommands.saveInBackground)),
        Row(
            "bgrewriteaof", 1, [.admin, .noScript, .noAsyncLoading], .slowAdmin,
            .client(FileCommands.rewriteLog)),
        Row(
            "lastsave", 1, [.always, .fast], [.admin, .fast, .dangerous], tips: .varies,
            .now(FileCommands.lastSave)),
        Row(
            "sync", 1, [.admin, .noScript, .noAsyncLoading, .noMulti], .slowAdmin,
            .client(FileCommands.sync)),
        Row(
            "psync", -3, [.admin, .noScript, .noAsyncLoading, .noMulti], .slowAdmin,
            .now(FileCommands.refuseReplica)),
        Row(
            "replconf", -1, [.admin, .noScript, .always, .allowBusy], .slowAdmin,
            .client(FileCommands.configureReplication)),
        Row("asking", 1, .fast, .fastConnection, .client(ConnectionCommands.asking)),
        Row(
            "migrate", -6, .write, keys: MigrateOrder.keySpecs,
            [.keyspace, .write, .slow, .dangerous], tips: .varies, inTransaction: .refused,
            carriesData: true, .client(MigrateCommand.migrate)),
        Row(
            "auth", -2, [.noScript, .always, .fast, .noAuth, .allowBusy], .fastConnection,
            inTransaction: .refused, .client(ConnectionCommands.auth)),
        Row("acl", -2, [], .slow, .container),
        Row("function", -2, [], .slow, .container),
    ]

    private static let acl: [Row] = [
        Row("cat", -2, [.noScript, .always], .slow, .now(ACLCommands.categories)),
        Row(
            "deluser", -3, [.admin, .noScript, .always], .slowAdmin, inTransaction: .refused,
            .later(ACLCommands.deleteUsers, role: nil)),
        Row("dryrun", -4, [.admin, .noScript, .always], .slowAdmin, .now(ACLCommands.dryRun)),
        Row("genpass", -2, [.noScript, .always], .slow, .now(ACLCommands.generatePassword)),
        Row("getuser", 3, [.admin, .noScript, .always], .slowAdmin, .client(ACLCommands.getUser)),
        Row("help", 2, .always, .slow, .now(ACLCommands.help)),
        Row("list", 2, [.admin, .noScript, .always], .slowAdmin, .client(ACLCommands.list)),
        Row("load", 2, [.admin, .noScript, .always], .slowAdmin, .now(ACLCommands.load)),
        Row("log", -2, [.admin, .noScript, .always], .slowAdmin, .now(ACLCommands.log)),
        // Nothing is ever committed without being on disk.
        Row("save", 2, [.admin, .noScript, .always], .slowAdmin, .now { $1.ok() }),
        Row(
            "setuser", -3, [.admin, .noScript, .always], .slowAdmin, inTransaction: .refused,
            .later(ACLCommands.setUser, role: nil)),
        Row("users", 2, [.admin, .noScript, .always], .slowAdmin, .now(ACLCommands.users)),
        Row("whoami", 2, [.noScript, .always], .slow, .now(ACLCommands.whoAmI)),
    ]

    private static let client: [Row] = [
        Row("getname", 2, [.noScript, .always], .slowConnection, .now(ClientCommands.getName)),
        Row("help", 2, .always, .slowConnection, .now(ClientCommands.help)),
        Row(
            "id", 2, [.noScript, .always], .slowConnection, .now { $1.integer(Int64($0.sender.id)) }
        ),
        Row(
            "info", 2, [.noScript, .always], .slowConnection, tips: .varies,
            .now(ClientCommands.info)),
        Row(
            "list", -2, [.admin, .noScript, .always], [.slowAdmin, .connection], tips: .varies,
            .now(ClientCommands.list)),
        Row(
            "no-evict", 3, [.admin, .noScript, .always], [.slowAdmin, .connection],
            .now(ClientCommands.protect)),
        Row("setinfo", 4, [.noScript, .always], .slowConnection, .now(ClientCommands.setInfo)),
        Row("setname", 3, [.noScript, .always], .slowConnection, .now(ClientCommands.setName)),
        Row(
            "getredir", 2, [.noScript, .always], .slowConnection, .now(TrackingCommands.getRedirect)
        ),
        Row(
            "caching", 3, [.noScript, .always], .slowConnection, .client(TrackingCommands.caching)),
        Row(
            "kill", -3, [.admin, .noScript, .always], [.slowAdmin, .connection],
            .client(ClientControlCommands.kill)),
        Row(
            "pause", -3, [.admin, .noScript, .always], [.slowAdmin, .connection],
            .client(ClientControlCommands.pause)),
        Row(
            "no-touch", 3, [.noScript, .always], .slowConnection, isListed: false,
            .client(ClientCommands.setNoTouch)),
        Row(
            "reply", 3, [.noScript, .always], .slowConnection, inTransaction: .refused,
            .client(ClientCommands.setReplyMode)),
        Row(
            "tracking", -3, [.noScript, .always], .slowConnection,
            .client(TrackingCommands.tracking)),
        Row(
            "trackinginfo", 2, [.noScript, .always], .slowConnection, .client(TrackingCommands.info)
        ),
        Row(
            "unblock", -3, [.admin, .noScript, .always], [.slowAdmin, .connection],
            .client(ClientControlCommands.unblock)),
        Row(
            "unpause", 2, [.admin, .noScript, .always], [.slowAdmin, .connection],
            .client(ClientControlCommands.unpause)),
    ]

    private static let config: [Row] = [
        Row("get", -3, [.admin, .noScript, .always], .slowAdmin, .now(ConfigCommands.get)),
        Row("help", 2, .always, .slow, .now(ConfigCommands.help)),
        Row(
            "resetstat", 2, [.admin, .noScript, .always], .slowAdmin,
            .now(ConfigCommands.resetStatistics)),
        Row(
            "rewrite", 2, [.admin, .noScript, .always], .slowAdmin,
            .now { $1.error("ERR The server is running without a config file") }),
        Row(
            "set", -4, [.admin, .noScript, .always], .slowAdmin, tips: .onAllNodes,
            .client(ConfigCommands.set)),
    ]

    /// The answer comes when the log has the change, so a transaction cannot have it.
    private static func changeOfFunctions(
        _ name: StaticString, _ arity: Int, _ flags: CommandFlags, _ handler: Handler
    ) -> Row {
        Row(
            name, arity, flags.union([.write, .noScript]), [.write, .slow, .scripting],
            tips: [.requestAllShards, .responseAllSucceeded], inTransaction: .refused,
            carriesData: flags.contains(.denyOOM), handler)
    }

    private static let function: [Row] = [
        changeOfFunctions("delete", 3, [], .later(FunctionCommands.delete, role: .admin)),
        Row("dump", 2, .noScript, [.slow, .scripting], .now(FunctionCommands.dump)),
        changeOfFunctions("flush", -2, [], .later(FunctionCommands.flush, role: .admin)),
        Row(
            "list", -2, .noScript, [.slow, .scripting], tips: [.nondeterministicOrder],
            .now(FunctionCommands.list)),
        changeOfFunctions("load", -3, .denyOOM, .later(FunctionCommands.load, role: .admin)),
        changeOfFunctions("restore", -3, .denyOOM, .later(FunctionCommands.restore, role: .admin)),
        Row("help", 2, .always, [.slow, .scripting], .now(FunctionCommands.help)),
    ]

    private static let command: [Row] = [
        Row("count", 2, .always, .slowConnection, .now { $1.integer(table.topLevel.count) }),
        // The descriptions are in the documentation of Redis.
        Row(
            "docs", -2, .always, .slowConnection, tips: [.nondeterministicOrder], .now { $1.map(0) }
        ),
        Row(
            "getkeys", -4, .always, .slowConnection, carriesData: true,
            .now(IntrospectionCommands.getKeys)),
        Row(
            "getkeysandflags", -4, .always, .slowConnection, carriesData: true,
            .now(IntrospectionCommands.getKeysAndFlags)),
        Row("help", 2, .always, .slowConnection, .now(IntrospectionCommands.help)),
        Row(
            "info", -2, .always, .slowConnection, tips: [.nondeterministicOrder],
            .now(IntrospectionCommands.info)),
        Row(
            "list", -2, .always, .slowConnection, tips: [.nondeterministicOrder],
            .now(IntrospectionCommands.list)),
    ]

    private static let slowLog: [Row] = [
        Row(
            "get", -2, [.admin, .always], .slowAdmin, tips: [.varies, .requestAllNodes],
            .now(SlowLogCommands.get)),
        Row("help", 2, .always, .slow, .now(SlowLogCommands.help)),
        Row(
            "len", 2, [.admin, .always], .slowAdmin,
            tips: [.varies, .requestAllNodes, .responseSum],
            .now { $1.integer($0.server.slowLog.count) }),
        Row(
            "reset", 2, [.admin, .always], .slowAdmin, tips: .onAllNodes,
            .now(SlowLogCommands.reset)),
    ]

    private static let latency: [Row] = [
        Row(
            "doctor", 2, [.admin, .noScript, .always], .slowAdmin, tips: .fromAllNodes,
            .now(LatencyCommands.doctor)),
        Row(
            "graph", 3, [.admin, .noScript, .always], .slowAdmin, tips: .fromAllNodes,
            .now(LatencyCommands.graph)),
        Row("help", 2, .always, .slow, .now(LatencyCommands.help)),
        Row(
            "histogram", -2, [.admin, .noScript, .always], .slowAdmin, tips: .fromAllNodes,
            .now(LatencyCommands.histogram)),
        Row(
            "history", 3, [.admin, .noScript, .always], .slowAdmin, tips: .fromAllNodes,
            .now(LatencyCommands.history)),
        Row(
            "latest", 2, [.admin, .noScript, .always], .slowAdmin, tips: .fromAllNodes,
            .now(LatencyCommands.latest)),
        Row(
            "reset", -2, [.admin, .noScript, .always], .slowAdmin, tips: .onAllNodes,
            .now(LatencyCommands.reset)),
    ]

    /// `MEMORY USAGE` is a command of the keyspace.
    private static let memory: [Row] = [
        Row("doctor", 2, [], .slow, tips: .fromAllShards, .now(MemoryCommands.doctor)),
        Row("help", 2, .always, .slow, .now(MemoryCommands.help)),
        Row("malloc-stats", 2, [], .slow, tips: .fromAllShards, .now(MemoryCommands.allocator)),
        Row(
            "purge", 2, [], .slow, tips: [.requestAllShards, .responseAllSucceeded],
            .now(MemoryCommands.purge)),
        Row("stats", 2, [], .slow, tips: .fromAllShards, .now(MemoryCommands.stats)),
    ]

    private static let object: [Row] = [
        Row("help", 2, .always, [.keyspace, .slow], .now(MemoryCommands.objectHelp))
    ]

    private static let streamGroup = [
        Row("help", 2, .always, [.stream, .slow], .now(StreamHelp.xgroup))
    ]

    private static let streamInfo = [
        Row("help", 2, .always, [.stream, .slow], .now(StreamHelp.xinfo))
    ]

    private static let cluster: [Row] = [
        Row(
            "addslots", -3, .clusterChange, .slowAdmin, slotChange: SlotCommands.addition,
            .later(SlotCommands.add, role: .operator)),
        Row(
            "addslotsrange", -4, .clusterChange, .slowAdmin, slotChange: SlotCommands.addition,
            .later(SlotCommands.add, role: .operator)),
        Row(
            "bumpepoch", 2, .clusterChange, .slowAdmin, tips: .varies,
            slotChange: { _ in .bumpEpoch }, .later(SlotCommands.bumpEpoch, role: .operator)),
        Row(
            "cancelslotmigrations", 2, .clusterChange, .slowAdmin, inTransaction: .refused,
            .later(MigrationCommands.cancelSlotMigrations, role: .operator)),
        Row(
            "count-failure-reports", 3, [.admin, .stale], .slowAdmin, tips: .varies,
            .now(ClusterQueries.countFailureReports)),
        Row(
            "delslots", -3, .clusterChange, .slowAdmin, slotChange: SlotCommands.removal,
            .later(SlotCommands.delete, role: .operator)),
        Row(
            "delslotsrange", -4, .clusterChange, .slowAdmin, slotChange: SlotCommands.removal,
            .later(SlotCommands.delete, role: .operator)),
        Row(
            "failover", -2, .clusterChange, .slowAdmin, inTransaction: .refused,
            .later(ReplicationCommands.failOver, role: .operator)),
        Row(
            "flushslots", 2, .clusterChange, .slowAdmin, inTransaction: .refused,
            .later(SlotCommands.flush, role: .operator)),
        Row(
            "forget", 3, .clusterChange, .slowAdmin, inTransaction: .refused,
            .later(NodeCommands.forget, role: .operator)),
        Row(
            "getslotmigrations", 2, [.admin, .stale], .slowAdmin, tips: .varies,
            .now(MigrationCommands.getSlotMigrations)),
        Row("help", 2, .always, .slow, .now(ClusterQueries.help)),
        Row("info", 2, .stale, .slow, tips: .varies, .now(ClusterQueries.info)),
        Row(
            "keyslot", 3, .stale, .slow, carriesData: true,
            .now { $1.integer(keySlot($0.frame[2]).index) }),
        Row("links", 2, .stale, .slow, tips: .varies, .now(ClusterQueries.links)),
        Row(
            "meet", -4, .clusterChange, .slowAdmin, inTransaction: .refused,
            .later(NodeCommands.meet, role: .operator)),
        Row(
            "migrateslots", -7, .clusterChange, .slowAdmin, inTransaction: .refused,
            .later(MigrationCommands.migrateSlots, role: .operator)),
        Row(
            "migration", -3, .clusterChange, .slowAdmin, inTransaction: .refused,
            .client(MigrationCommands.migration)),
        Row("myid", 2, .stale, .slow, .now(ClusterQueries.myID)),
        Row("myshardid", 2, .stale, .slow, tips: .varies, .now(ClusterQueries.myShardID)),
        Row("nodes", 2, .stale, .slow, tips: .varies, ClusterQueries.topology(.nodes)),
        Row(
            "replicas", 3, [.admin, .stale], .slowAdmin, tips: .varies,
            .now(ClusterQueries.replicas)),
        Row(
            "replicate", 3, .clusterChange, .slowAdmin, inTransaction: .refused,
            .later(ReplicationCommands.replicate, role: .operator)),
        Row(
            "reset", -2, [.admin, .noScript, .stale], .slowAdmin, inTransaction: .refused,
            .later(NodeCommands.reset, role: .operator)),
        // Nothing is ever committed without being on disk.
        Row("saveconfig", 2, .clusterChange, .slowAdmin, .now { $1.ok() }),
        Row("set-config-epoch", 3, .clusterChange, .slowAdmin, .now(NodeCommands.setConfigEpoch)),
        Row(
            "setslot", -4, .clusterChange, .slowAdmin, slotChange: SlotCommands.stabilization,
            .later(SlotCommands.setSlot, role: .operator)),
        Row("shards", 2, .stale, .slow, tips: .varies, ClusterQueries.topology(.shards)),
        Row(
            "slaves", 3, [.admin, .stale], .slowAdmin, tips: .varies,
            .now(ClusterQueries.replicas)),
        Row(
            "slot-stats", -4, .stale, .slow, tips: .varies, inTransaction: .refused,
            .now(SlotStatsCommand.slotStats)),
        Row("slots", 2, .stale, .slow, tips: .varies, ClusterQueries.topology(.slots)),
    ]
}

extension ServerCommand.Handler {
    /// Changes an option of the connection, and answers `OK`.
    fileprivate static func setting(
        _ change: @escaping @Sendable (inout ClientOptions) -> Void
    ) -> Self {
        .client { _, client, reply in
            change(&client.options)
            reply.ok()
        }
    }
}

extension CommandFlags {
    /// Allowed while the node loads its keys, and on a stale replica.
    fileprivate static let always: Self = [.loading, .stale]
    fileprivate static let clusterChange: Self = [.admin, .stale, .noAsyncLoading]
}

extension CommandCategories {
    fileprivate static let fastConnection: Self = [.fast, .connection]
    fileprivate static let slowConnection: Self = [.slow, .connection]
    fileprivate static let slowAdmin: Self = [.admin, .slow, .dangerous]
}

extension CommandTips {
    fileprivate static let varies = nondeterministicOutput
    fileprivate static let onAllNodes: Self = [.requestAllNodes, .responseAllSucceeded]
    fileprivate static let fromAllNodes: Self = [.varies, .requestAllNodes, .responseSpecial]
    fileprivate static let fromAllShards: Self = [.varies, .requestAllShards, .responseSpecial]
}
