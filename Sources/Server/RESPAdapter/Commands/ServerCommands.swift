// The table of the commands that the server executes itself, in the order of `COMMAND`. The
// descriptions are those of Redis 7.0.15; CLIENT SETINFO, CLUSTER MYSHARDID and WAITAOF have those
// of Redis 7.2. Positional: name, arity (negative: at least), flags, handler.

import ClusterService
import EmberCluster
import Keyspace
import RESPCodec

extension ServerCommand {
    private typealias Row = ServerCommand

    static let all: [ServerCommand] = {
        let groups: [(StaticString, [Row])] = [
            ("client", client), ("config", config), ("command", command), ("cluster", cluster),
            ("slowlog", slowLog), ("commandlog", commandLog),
            ("latency", latency), ("memory", memory), ("acl", acl),
            ("function", function), ("object", object),
            ("xgroup", streamGroup), ("xinfo", streamInfo),
            ("pubsub", PubSubCommands.subcommands), ("script", ScriptCommands.subcommands),
            ("function", ScriptCommands.functionSubcommands),
            ("module", AdminCommands.moduleSubcommands), ("sentinel", SentinelCommands.subcommands),
        ]
        return topLevel + PubSubCommands.rows + ScriptCommands.rows + AdminCommands.rows
            + [SentinelCommands.container]
            + groups.flatMap { name, rows in rows.map { $0.asSubcommand(of: name) } }
    }()

    private static let topLevel: [Row] = [
        Row(
            "ping", -1, .fast, acl: .connection, tips: [.requestAllShards, .responseAllSucceeded],
            carriesData: true, .now(ConnectionCommands.ping)),
        Row(
            "echo", 2, [.always, .fast], acl: .connection, carriesData: true,
            .now { $1.bulk($0.frame[1]) }),
        Row(
            "hello", -1, [.noScript, .always, .fast, .noAuth, .allowBusy], acl: .connection,
            .client(ConnectionCommands.hello)),
        Row(
            "quit", -1, [.noScript, .always, .fast, .noAuth, .allowBusy], acl: .connection,
            inTransaction: .immediate, .client(ConnectionCommands.quit)),
        Row(
            "reset", 1, [.noScript, .always, .fast, .noAuth, .allowBusy], acl: .connection,
            inTransaction: .immediate, .client(ConnectionCommands.reset)),
        Row(
            "select", 2, [.always, .fast], acl: .connection, inTransaction: .inUnit,
            .client(ConnectionCommands.select)),
        Row("client", -2, [], .container),
        Row("config", -2, [], .container),
        Row("slowlog", -2, [], .container),
        Row("commandlog", -2, [], .container),
        Row("latency", -2, [], .container),
        Row("memory", -2, [], .container),
        Row("object", -2, [], .container),
        Row("xgroup", -2, [], .container),
        Row("xinfo", -2, [], .container),
        Row(
            "info", -1, .always, acl: .dangerous,
            tips: [.nondeterministicOutput, .requestAllShards, .responseSpecial],
            .now(InfoCommand.info)),
        Row(
            "command", -1, .always, acl: .connection, tips: [.nondeterministicOrder],
            .now(IntrospectionCommands.info)),
        Row("time", 1, [.always, .fast], tips: .varies, .now(ConnectionCommands.time)),
        Row(
            "role", 1, [.noScript, .always, .fast], acl: [.admin, .dangerous],
            .now(ReplicationCommands.role)),
        Row("readonly", 1, [.always, .fast], acl: .connection, .setting { $0.readsCopies = true }),
        Row(
            "readwrite", 1, [.always, .fast], acl: .connection,
            .setting { $0.readsCopies = false }),
        Row("cluster", -2, [], .container),
        Row(
            "clusterscan", -2, .readOnly, keys: [.at(1, .notKey)], acl: .keyspace,
            tips: [.nondeterministicOutput, .requestSpecial, .responseSpecial],
            .client(ClusterScanCommand.scan)),
        Row(
            "multi", 1, [.noScript, .always, .fast, .allowBusy], acl: .transaction,
            inTransaction: .immediate, .client(TransactionCommands.multi)),
        Row(
            "exec", 1, [.noScript, .always, .skipSlowlog], acl: .transaction,
            inTransaction: .immediate, .client(TransactionCommands.exec)),
        Row(
            "discard", 1, [.noScript, .always, .fast, .allowBusy], acl: .transaction,
            inTransaction: .immediate, .client(TransactionCommands.discard)),
        Row(
            "watch", -2, [.noScript, .always, .fast, .allowBusy],
            keys: [.at(1, through: -1, [.readOnly])], acl: .transaction, inTransaction: .immediate,
            carriesData: true, .client(TransactionCommands.watch)),
        Row(
            "unwatch", 1, [.noScript, .always, .fast, .allowBusy], acl: .transaction,
            .client(TransactionCommands.unwatch)),
        Row(
            "wait", 3, .noScript, acl: .connection, tips: [.requestAllShards, .responseLeast],
            .client(ReplicationCommands.wait)),
        Row(
            "waitaof", 4, .noScript, acl: .connection, tips: [.requestAllShards, .responseLeast],
            .client(ReplicationCommands.waitForFlush)),
        Row("monitor", 1, [.admin, .noScript, .always], .client(ClientCommands.monitor)),
        Row(
            "save", 1, [.admin, .noScript, .noAsyncLoading, .noMulti],
            .later(FileCommands.save, role: nil)),
        Row(
            "bgsave", -1, [.admin, .noScript, .noAsyncLoading],
            .client(FileCommands.saveInBackground)),
        Row(
            "bgrewriteaof", 1, [.admin, .noScript, .noAsyncLoading],
            .client(FileCommands.rewriteLog)),
        Row(
            "lastsave", 1, [.always, .fast], acl: [.admin, .dangerous], tips: .varies,
            .now(FileCommands.lastSave)),
        Row("sync", 1, [.admin, .noScript, .noAsyncLoading, .noMulti], .client(FileCommands.sync)),
        Row(
            "psync", -3, [.admin, .noScript, .noAsyncLoading, .noMulti],
            .now(FileCommands.refuseReplica)),
        Row(
            "replconf", -1, [.admin, .noScript, .always, .allowBusy],
            .client(FileCommands.configureReplication)),
        Row(
            "changedkeys", 2, [.admin, .noScript, .noMulti], tips: .varies,
            .client(ChangedKeysCommand.changedKeys)),
        Row("asking", 1, .fast, acl: .connection, .client(ConnectionCommands.asking)),
        Row(
            "migrate", -6, .write, keys: MigrateRequest.keySpecs, acl: [.keyspace, .dangerous],
            tips: .varies, inTransaction: .refused, carriesData: true,
            .client(MigrateCommand.migrate)),
        Row(
            "auth", -2, [.noScript, .always, .fast, .noAuth, .allowBusy], acl: .connection,
            inTransaction: .refused, .client(ConnectionCommands.auth)),
        Row("acl", -2, [], .container),
        Row("function", -2, [], .container),
    ]

    private static let acl: [Row] = [
        Row("cat", -2, [.noScript, .always], .now(ACLCommands.categories)),
        Row(
            "deluser", -3, [.admin, .noScript, .always], inTransaction: .refused,
            .later(ACLCommands.deleteUsers, role: nil)),
        Row("dryrun", -4, [.admin, .noScript, .always], .now(ACLCommands.dryRun)),
        Row("genpass", -2, [.noScript, .always], .now(ACLCommands.generatePassword)),
        Row("getuser", 3, [.admin, .noScript, .always], .client(ACLCommands.getUser)),
        Row("help", 2, .always, .help("ACL", aclHelp)),
        Row("list", 2, [.admin, .noScript, .always], .client(ACLCommands.list)),
        Row("load", 2, [.admin, .noScript, .always], .now(ACLCommands.load)),
        Row("log", -2, [.admin, .noScript, .always], .now(ACLCommands.log)),
        // Nothing is ever committed without being on disk.
        Row("save", 2, [.admin, .noScript, .always], .now { $1.ok() }),
        Row(
            "setuser", -3, [.admin, .noScript, .always], inTransaction: .refused,
            .later(ACLCommands.setUser, role: nil)),
        Row("users", 2, [.admin, .noScript, .always], .now(ACLCommands.users)),
        Row("whoami", 2, [.noScript, .always], .now(ACLCommands.whoAmI)),
    ]

    private static let client: [Row] = [
        Row("getname", 2, [.noScript, .always], acl: .connection, .now(ClientCommands.getName)),
        Row("help", 2, .always, acl: .connection, .help("CLIENT", clientHelp)),
        Row(
            "id", 2, [.noScript, .always], acl: .connection,
            .now { $1.integer(Int64($0.sender.id)) }),
        Row(
            "info", 2, [.noScript, .always], acl: .connection, tips: .varies,
            .now(ClientCommands.info)),
        Row(
            "list", -2, [.admin, .noScript, .always], acl: .connection, tips: .varies,
            .now(ClientCommands.list)),
        Row(
            "no-evict", 3, [.admin, .noScript, .always], acl: .connection,
            .now(ClientCommands.protect)),
        Row("setinfo", 4, [.noScript, .always], acl: .connection, .now(ClientCommands.setInfo)),
        Row("setname", 3, [.noScript, .always], acl: .connection, .client(ClientCommands.setName)),
        Row(
            "getredir", 2, [.noScript, .always], acl: .connection,
            .now(TrackingCommands.getRedirect)),
        Row(
            "caching", 3, [.noScript, .always], acl: .connection,
            .client(TrackingCommands.caching)),
        Row(
            "kill", -3, [.admin, .noScript, .always], acl: .connection,
            .client(ClientControlCommands.kill)),
        Row(
            "pause", -3, [.admin, .noScript, .always], acl: .connection,
            .client(ClientControlCommands.pause)),
        Row(
            "no-touch", 3, [.noScript, .always], acl: .connection,
            .client(ClientCommands.setNoTouch)),
        Row(
            "reply", 3, [.noScript, .always], acl: .connection, inTransaction: .refused,
            .client(ClientCommands.setReplyMode)),
        Row(
            "tracking", -3, [.noScript, .always], acl: .connection,
            .client(TrackingCommands.tracking)),
        Row(
            "trackinginfo", 2, [.noScript, .always], acl: .connection,
            .client(TrackingCommands.info)),
        Row(
            "unblock", -3, [.admin, .noScript, .always], acl: .connection,
            .client(ClientControlCommands.unblock)),
        Row(
            "unpause", 2, [.admin, .noScript, .always], acl: .connection,
            .client(ClientControlCommands.unpause)),
    ]

    private static let config: [Row] = [
        Row("get", -3, [.admin, .noScript, .always], .now(ConfigCommands.get)),
        Row("help", 2, .always, .help("CONFIG", configHelp)),
        Row("resetstat", 2, [.admin, .noScript, .always], .now(ConfigCommands.resetStatistics)),
        Row(
            "rewrite", 2, [.admin, .noScript, .always],
            .now { $1.error("ERR The server is running without a config file") }),
        Row(
            "set", -4, [.admin, .noScript, .always], tips: .onAllNodes,
            .client(ConfigCommands.set)),
    ]

    /// The answer comes when the log has the change, so a transaction cannot have it.
    private static func changeOfFunctions(
        _ name: StaticString, _ arity: Int, _ flags: CommandFlags, _ handler: Handler
    ) -> Row {
        Row(
            name, arity, flags.union([.write, .noScript]), acl: .scripting,
            tips: [.requestAllShards, .responseAllSucceeded], inTransaction: .refused,
            carriesData: flags.contains(.denyOOM), handler)
    }

    private static let function: [Row] = [
        changeOfFunctions("delete", 3, [], .later(FunctionCommands.delete, role: .admin)),
        Row("dump", 2, .noScript, acl: .scripting, .now(FunctionCommands.dump)),
        changeOfFunctions("flush", -2, [], .later(FunctionCommands.flush, role: .admin)),
        Row(
            "list", -2, .noScript, acl: .scripting, tips: [.nondeterministicOrder],
            .now(FunctionCommands.list)),
        changeOfFunctions("load", -3, .denyOOM, .later(FunctionCommands.load, role: .admin)),
        changeOfFunctions("restore", -3, .denyOOM, .later(FunctionCommands.restore, role: .admin)),
        Row("help", 2, .always, acl: .scripting, .help("FUNCTION", functionHelp)),
    ]

    private static let command: [Row] = [
        Row(
            "count", 2, .always, acl: .connection,
            .now { $1.integer(IntrospectionCommands.topLevelCount) }),
        Row(
            "docs", -2, .always, acl: .connection, tips: [.nondeterministicOrder],
            .now(IntrospectionCommands.docs)),
        Row(
            "getkeys", -4, .always, acl: .connection, carriesData: true,
            .now(IntrospectionCommands.getKeys)),
        Row(
            "getkeysandflags", -4, .always, acl: .connection, carriesData: true,
            .now(IntrospectionCommands.getKeysAndFlags)),
        Row("help", 2, .always, acl: .connection, .help("COMMAND", commandHelp)),
        Row(
            "info", -2, .always, acl: .connection, tips: [.nondeterministicOrder],
            .now(IntrospectionCommands.info)),
        Row(
            "list", -2, .always, acl: .connection, tips: [.nondeterministicOrder],
            .now(IntrospectionCommands.list)),
    ]

    private static let slowLog: [Row] = [
        Row(
            "get", -2, [.admin, .always], tips: [.varies, .requestAllNodes],
            .now(CommandLogCommands.getSlow)),
        Row("help", 2, .always, .help("SLOWLOG", slowLogHelp)),
        Row(
            "len", 2, [.admin, .always], tips: [.varies, .requestAllNodes, .responseSum],
            .now { $1.integer($0.server.commandLog.count(of: .slow)) }),
        Row("reset", 2, [.admin, .always], tips: .onAllNodes, .now(CommandLogCommands.resetSlow)),
    ]

    private static let commandLog: [Row] = [
        Row(
            "get", 4, [.admin, .always], tips: [.varies, .requestAllNodes],
            .now(CommandLogCommands.get)),
        Row("help", 2, .always, .help("COMMANDLOG", commandLogHelp)),
        Row(
            "len", 3, [.admin, .always], tips: [.varies, .requestAllNodes, .responseSum],
            .now(CommandLogCommands.length)),
        Row("reset", 3, [.admin, .always], tips: .onAllNodes, .now(CommandLogCommands.reset)),
    ]

    private static let latency: [Row] = [
        Row(
            "doctor", 2, [.admin, .noScript, .always], tips: .fromAllNodes,
            .now(LatencyCommands.doctor)),
        Row(
            "graph", 3, [.admin, .noScript, .always], tips: .fromAllNodes,
            .now(LatencyCommands.graph)),
        Row("help", 2, .always, .help("LATENCY", latencyHelp)),
        Row(
            "histogram", -2, [.admin, .noScript, .always], tips: .fromAllNodes,
            .now(LatencyCommands.histogram)),
        Row(
            "history", 3, [.admin, .noScript, .always], tips: .fromAllNodes,
            .now(LatencyCommands.history)),
        Row(
            "latest", 2, [.admin, .noScript, .always], tips: .fromAllNodes,
            .now(LatencyCommands.latest)),
        Row(
            "reset", -2, [.admin, .noScript, .always], tips: .onAllNodes,
            .now(LatencyCommands.reset)),
    ]

    /// `MEMORY USAGE` is a command of the keyspace.
    private static let memory: [Row] = [
        Row("doctor", 2, [], tips: .fromAllShards, .now(MemoryCommands.doctor)),
        Row("help", 2, .always, .help("MEMORY", memoryHelp)),
        Row("malloc-stats", 2, [], tips: .fromAllShards, .now(MemoryCommands.allocator)),
        Row(
            "purge", 2, [], tips: [.requestAllShards, .responseAllSucceeded],
            .now(MemoryCommands.purge)),
        Row("stats", 2, [], tips: .fromAllShards, .now(MemoryCommands.stats)),
    ]

    private static let object: [Row] = [
        Row("help", 2, .always, acl: .keyspace, .help("OBJECT", objectHelp))
    ]

    private static let streamGroup = [
        Row("help", 2, .always, acl: .stream, .help("XGROUP", streamGroupHelp))
    ]

    private static let streamInfo = [
        Row("help", 2, .always, acl: .stream, .help("XINFO", streamInfoHelp))
    ]

    /// A change that goes through the log. Only a change of slots can stand in a transaction.
    private static func changeOfCluster(
        _ name: StaticString, _ arity: Int,
        _ begin: @escaping @Sendable (Request) throws(CommandError) -> PendingReply,
        tips: CommandTips = [], slotChange: SlotChangeParser? = nil
    ) -> Row {
        Row(
            name, arity, .clusterChange, tips: tips, inTransaction: .refused,
            slotChange: slotChange, .later(begin, role: .operator))
    }

    private static let cluster: [Row] = [
        changeOfCluster("addslots", -3, SlotCommands.add, slotChange: SlotCommands.addition),
        changeOfCluster("addslotsrange", -4, SlotCommands.add, slotChange: SlotCommands.addition),
        changeOfCluster(
            "bumpepoch", 2, SlotCommands.bumpEpoch, tips: .varies, slotChange: { _ in .bumpEpoch }),
        changeOfCluster("cancelslotmigrations", 2, MigrationCommands.cancelSlotMigrations),
        Row(
            "count-failure-reports", 3, [.admin, .stale], tips: .varies,
            .now(ClusterQueries.countFailureReports)),
        changeOfCluster("delslots", -3, SlotCommands.delete, slotChange: SlotCommands.removal),
        changeOfCluster("delslotsrange", -4, SlotCommands.delete, slotChange: SlotCommands.removal),
        changeOfCluster("failover", -2, ReplicationCommands.failOver),
        changeOfCluster("flushslots", 2, SlotCommands.flush),
        changeOfCluster("forget", 3, NodeCommands.forget),
        Row(
            "getslotmigrations", 2, [.admin, .stale], tips: .varies,
            .now(MigrationCommands.getSlotMigrations)),
        Row("help", 2, .always, .help("CLUSTER", clusterHelp)),
        Row("info", 2, .stale, tips: .varies, .now(ClusterQueries.info)),
        Row(
            "keyslot", 3, .stale, carriesData: true, .now { $1.integer(keySlot($0.frame[2]).index) }
        ),
        Row("links", 2, .stale, tips: .varies, .now(ClusterQueries.links)),
        changeOfCluster("meet", -4, NodeCommands.meet),
        changeOfCluster("migrateslots", -7, MigrationCommands.migrateSlots),
        Row(
            "migration", -3, .clusterChange, inTransaction: .refused,
            .client(MigrationCommands.migration)),
        Row("myid", 2, .stale, .now(ClusterQueries.myID)),
        Row("myshardid", 2, .stale, tips: .varies, .now(ClusterQueries.myShardID)),
        Row("nodes", 2, .stale, tips: .varies, ClusterQueries.topology(.nodes)),
        Row("replicas", 3, [.admin, .stale], tips: .varies, .now(ClusterQueries.replicas)),
        changeOfCluster("replicate", 3, ReplicationCommands.replicate),
        Row(
            "reset", -2, [.admin, .noScript, .stale], inTransaction: .refused,
            .later(NodeCommands.reset, role: .operator)),
        // Nothing is ever committed without being on disk.
        Row("saveconfig", 2, .clusterChange, .now { $1.ok() }),
        Row("set-config-epoch", 3, .clusterChange, .now(NodeCommands.setConfigEpoch)),
        changeOfCluster(
            "setslot", -4, SlotCommands.setSlot, slotChange: SlotCommands.stabilization),
        Row("shards", 2, .stale, tips: .varies, ClusterQueries.topology(.shards)),
        Row("slaves", 3, [.admin, .stale], tips: .varies, .now(ClusterQueries.replicas)),
        Row(
            "slot-stats", -4, .stale, tips: .varies, inTransaction: .refused,
            .now(SlotStatsCommand.slotStats)),
        Row("slots", 2, .stale, tips: .varies, ClusterQueries.topology(.slots)),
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

extension CommandTips {
    fileprivate static let varies = nondeterministicOutput
    fileprivate static let onAllNodes: Self = [.requestAllNodes, .responseAllSucceeded]
    fileprivate static let fromAllNodes: Self = [.varies, .requestAllNodes, .responseSpecial]
    fileprivate static let fromAllShards: Self = [.varies, .requestAllShards, .responseSpecial]
}
