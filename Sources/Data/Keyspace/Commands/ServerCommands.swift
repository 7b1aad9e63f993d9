// The answers of Redis 7.0.15 to COMMAND, in the order of ``ServerCommand``. Two commands came
// later (CLIENT SETINFO, CLUSTER MYSHARDID); their descriptions are those of Redis 7.2. Positional:
// id, name, arity (negative: at least), flags, ACL categories, tips, container.

let serverCommands: [CommandSpec] = [
    CommandSpec(
        .ping, "ping", -1, [.fast], [.fast, .connection],
        tips: [.requestAllShards, .responseAllSucceeded]),
    CommandSpec(.echo, "echo", 2, [.loading, .stale, .fast], [.fast, .connection]),
    CommandSpec(
        .hello, "hello", -1, [.noScript, .loading, .stale, .fast, .noAuth, .allowBusy],
        [.fast, .connection]),
    CommandSpec(
        .quit, "quit", -1, [.noScript, .loading, .stale, .fast, .noAuth, .allowBusy],
        [.fast, .connection]),
    CommandSpec(
        .reset, "reset", 1, [.noScript, .loading, .stale, .fast, .noAuth, .allowBusy],
        [.fast, .connection]),
    CommandSpec(.select, "select", 2, [.loading, .stale, .fast], [.fast, .connection]),
    CommandSpec(.client, "client", -2, [], [.slow]),
    CommandSpec(.config, "config", -2, [], [.slow]),
    CommandSpec(
        .info, "info", -1, [.loading, .stale], [.slow, .dangerous],
        tips: [.nondeterministicOutput, .requestAllShards, .responseSpecial]),
    CommandSpec(
        .command, "command", -1, [.loading, .stale], [.slow, .connection],
        tips: [.nondeterministicOrder]),
    CommandSpec(
        .time, "time", 1, [.loading, .stale, .fast], [.fast], tips: [.nondeterministicOutput]),
    CommandSpec(
        .role, "role", 1, [.noScript, .loading, .stale, .fast], [.admin, .fast, .dangerous]),
    CommandSpec(.readonly, "readonly", 1, [.loading, .stale, .fast], [.fast, .connection]),
    CommandSpec(.readwrite, "readwrite", 1, [.loading, .stale, .fast], [.fast, .connection]),
    CommandSpec(.cluster, "cluster", -2, [], [.slow]),
    CommandSpec(
        .multi, "multi", 1, [.noScript, .loading, .stale, .fast, .allowBusy],
        [.fast, .transaction]),
    CommandSpec(
        .exec, "exec", 1, [.noScript, .loading, .stale, .skipSlowlog], [.slow, .transaction]),
    CommandSpec(
        .discard, "discard", 1, [.noScript, .loading, .stale, .fast, .allowBusy],
        [.fast, .transaction]),
    CommandSpec(
        .watch, "watch", -2, [.noScript, .loading, .stale, .fast, .allowBusy],
        keys: [.at(1, through: -1, [.readOnly])], [.fast, .transaction]),
    CommandSpec(
        .unwatch, "unwatch", 1, [.noScript, .loading, .stale, .fast, .allowBusy],
        [.fast, .transaction]),
    CommandSpec(
        .wait, "wait", 3, [.noScript], [.slow, .connection],
        tips: [.requestAllShards, .responseLeast]),
    CommandSpec(
        .save, "save", 1, [.admin, .noScript, .noAsyncLoading, .noMulti],
        [.admin, .slow, .dangerous]),
    CommandSpec(
        .bgsave, "bgsave", -1, [.admin, .noScript, .noAsyncLoading], [.admin, .slow, .dangerous]),
    CommandSpec(
        .lastsave, "lastsave", 1, [.loading, .stale, .fast], [.admin, .fast, .dangerous],
        tips: [.nondeterministicOutput]),
    CommandSpec(
        .sync, "sync", 1, [.admin, .noScript, .noAsyncLoading, .noMulti],
        [.admin, .slow, .dangerous]),
    CommandSpec(
        .psync, "psync", -3, [.admin, .noScript, .noAsyncLoading, .noMulti],
        [.admin, .slow, .dangerous]),
    CommandSpec(
        .replconf, "replconf", -1, [.admin, .noScript, .loading, .stale, .allowBusy],
        [.admin, .slow, .dangerous]),
    CommandSpec(.asking, "asking", 1, [.fast], [.fast, .connection]),
    CommandSpec(
        .migrate, "migrate", -6, [.write],
        keys: [
            .at(3, [.readWrite, .access, .delete]),
            KeySpec(
                .keyword("KEYS", from: -2), .range(last: -1, step: 1, limit: 0),
                [.readWrite, .access, .delete, .incomplete]),
        ], [.keyspace, .write, .slow, .dangerous], tips: [.nondeterministicOutput]),
    CommandSpec(
        .clientGetName, "getname", 2, [.noScript, .loading, .stale], [.slow, .connection],
        in: .client),
    CommandSpec(
        .clientHelp, "help", 2, [.loading, .stale], [.slow, .connection], in: .client),
    CommandSpec(
        .clientID, "id", 2, [.noScript, .loading, .stale], [.slow, .connection], in: .client),
    CommandSpec(
        .clientInfo, "info", 2, [.noScript, .loading, .stale], [.slow, .connection],
        tips: [.nondeterministicOutput], in: .client),
    CommandSpec(
        .clientList, "list", -2, [.admin, .noScript, .loading, .stale],
        [.admin, .slow, .dangerous, .connection], tips: [.nondeterministicOutput], in: .client),
    CommandSpec(
        .clientNoEvict, "no-evict", 3, [.admin, .noScript, .loading, .stale],
        [.admin, .slow, .dangerous, .connection], in: .client),
    CommandSpec(
        .clientSetInfo, "setinfo", 4, [.noScript, .loading, .stale], [.slow, .connection],
        in: .client),
    CommandSpec(
        .clientSetName, "setname", 3, [.noScript, .loading, .stale], [.slow, .connection],
        in: .client),
    CommandSpec(
        .configGet, "get", -3, [.admin, .noScript, .loading, .stale],
        [.admin, .slow, .dangerous], in: .config),
    CommandSpec(.configHelp, "help", 2, [.loading, .stale], [.slow], in: .config),
    CommandSpec(
        .commandCount, "count", 2, [.loading, .stale], [.slow, .connection], in: .command),
    CommandSpec(
        .commandDocs, "docs", -2, [.loading, .stale], [.slow, .connection],
        tips: [.nondeterministicOrder], in: .command),
    CommandSpec(
        .commandGetKeys, "getkeys", -4, [.loading, .stale], [.slow, .connection],
        in: .command),
    CommandSpec(
        .commandHelp, "help", 2, [.loading, .stale], [.slow, .connection], in: .command),
    CommandSpec(
        .commandInfo, "info", -2, [.loading, .stale], [.slow, .connection],
        tips: [.nondeterministicOrder], in: .command),
    CommandSpec(
        .commandList, "list", -2, [.loading, .stale], [.slow, .connection],
        tips: [.nondeterministicOrder], in: .command),
    CommandSpec(
        .clusterAddSlots, "addslots", -3, [.admin, .stale, .noAsyncLoading],
        [.admin, .slow, .dangerous], in: .cluster),
    CommandSpec(
        .clusterAddSlotsRange, "addslotsrange", -4, [.admin, .stale, .noAsyncLoading],
        [.admin, .slow, .dangerous], in: .cluster),
    CommandSpec(
        .clusterBumpEpoch, "bumpepoch", 2, [.admin, .stale, .noAsyncLoading],
        [.admin, .slow, .dangerous], tips: [.nondeterministicOutput], in: .cluster),
    CommandSpec(
        .clusterCancelSlotMigrations, "cancelslotmigrations", 2, [.admin, .stale, .noAsyncLoading],
        [.admin, .slow, .dangerous], in: .cluster),
    CommandSpec(
        .clusterCountFailureReports, "count-failure-reports", 3, [.admin, .stale],
        [.admin, .slow, .dangerous], tips: [.nondeterministicOutput], in: .cluster),
    CommandSpec(
        .clusterDelSlots, "delslots", -3, [.admin, .stale, .noAsyncLoading],
        [.admin, .slow, .dangerous], in: .cluster),
    CommandSpec(
        .clusterDelSlotsRange, "delslotsrange", -4, [.admin, .stale, .noAsyncLoading],
        [.admin, .slow, .dangerous], in: .cluster),
    CommandSpec(
        .clusterFailover, "failover", -2, [.admin, .stale, .noAsyncLoading],
        [.admin, .slow, .dangerous], in: .cluster),
    CommandSpec(
        .clusterFlushSlots, "flushslots", 2, [.admin, .stale, .noAsyncLoading],
        [.admin, .slow, .dangerous], in: .cluster),
    CommandSpec(
        .clusterForget, "forget", 3, [.admin, .stale, .noAsyncLoading],
        [.admin, .slow, .dangerous], in: .cluster),
    CommandSpec(
        .clusterGetSlotMigrations, "getslotmigrations", 2, [.admin, .stale],
        [.admin, .slow, .dangerous], tips: [.nondeterministicOutput], in: .cluster),
    CommandSpec(.clusterHelp, "help", 2, [.loading, .stale], [.slow], in: .cluster),
    CommandSpec(
        .clusterInfo, "info", 2, [.stale], [.slow], tips: [.nondeterministicOutput],
        in: .cluster),
    CommandSpec(.clusterKeySlot, "keyslot", 3, [.stale], [.slow], in: .cluster),
    CommandSpec(
        .clusterLinks, "links", 2, [.stale], [.slow], tips: [.nondeterministicOutput],
        in: .cluster),
    CommandSpec(
        .clusterMeet, "meet", -4, [.admin, .stale, .noAsyncLoading],
        [.admin, .slow, .dangerous], in: .cluster),
    CommandSpec(
        .clusterMigrateSlots, "migrateslots", -7, [.admin, .stale, .noAsyncLoading],
        [.admin, .slow, .dangerous], in: .cluster),
    CommandSpec(
        .clusterMigration, "migration", -3, [.admin, .stale, .noAsyncLoading],
        [.admin, .slow, .dangerous], in: .cluster),
    CommandSpec(.clusterMyID, "myid", 2, [.stale], [.slow], in: .cluster),
    CommandSpec(
        .clusterMyShardID, "myshardid", 2, [.stale], [.slow],
        tips: [.nondeterministicOutput], in: .cluster),
    CommandSpec(
        .clusterNodes, "nodes", 2, [.stale], [.slow], tips: [.nondeterministicOutput],
        in: .cluster),
    CommandSpec(
        .clusterReplicas, "replicas", 3, [.admin, .stale], [.admin, .slow, .dangerous],
        tips: [.nondeterministicOutput], in: .cluster),
    CommandSpec(
        .clusterReplicate, "replicate", 3, [.admin, .stale, .noAsyncLoading],
        [.admin, .slow, .dangerous], in: .cluster),
    CommandSpec(
        .clusterReset, "reset", -2, [.admin, .noScript, .stale],
        [.admin, .slow, .dangerous], in: .cluster),
    CommandSpec(
        .clusterSaveConfig, "saveconfig", 2, [.admin, .stale, .noAsyncLoading],
        [.admin, .slow, .dangerous], in: .cluster),
    CommandSpec(
        .clusterSetConfigEpoch, "set-config-epoch", 3, [.admin, .stale, .noAsyncLoading],
        [.admin, .slow, .dangerous], in: .cluster),
    CommandSpec(
        .clusterSetSlot, "setslot", -4, [.admin, .stale, .noAsyncLoading],
        [.admin, .slow, .dangerous], in: .cluster),
    CommandSpec(
        .clusterShards, "shards", 2, [.stale], [.slow], tips: [.nondeterministicOutput],
        in: .cluster),
    CommandSpec(
        .clusterSlaves, "slaves", 3, [.admin, .stale], [.admin, .slow, .dangerous],
        tips: [.nondeterministicOutput], in: .cluster),
    CommandSpec(
        .clusterSlotStats, "slot-stats", -4, [.stale], [.slow],
        tips: [.nondeterministicOutput], in: .cluster),
    CommandSpec(
        .clusterSlots, "slots", 2, [.stale], [.slow], tips: [.nondeterministicOutput],
        in: .cluster),
]
