// The routes of the API, one row each. This is the only place that names them, and the contract
// test compares it with `openapi/openapi.json`. Positional: method, path, operationId, role,
// handler, traits.

import APIDocuments
import EmberCluster
import HTTPServer

extension ControlHandlers {
    private typealias Row = RouteRow

    var routes: [RouteRow] {
        let groups = [
            clusterRoutes, specRoutes, nodeRoutes, slotRoutes, operationRoutes, operationKindRoutes,
            maintenanceRoutes, quorumRecoveryRoutes, archiveRoutes, dataRoutes, accessRoutes,
            probeAndPageRoutes,
        ]
        return groups.flatMap(\.self)
    }

    private var clusterRoutes: [Row] {
        [
            Row(
                .get, "/v1/cluster", "getCluster", .viewer, .prepared(getCluster),
                [.polls, .standalone, .showsClock], at: .inQuery),
            Row(
                .get, "/v1/cluster/findings", "listFindings", .viewer, .later(listFindings),
                [.polls, .standalone], at: .surveyor()),
            Row(
                .delete, "/v1/cluster/findings/{id}", "dismissFinding", .admin,
                .change(Self.dismissFinding, of: .topology)),
            Row(
                .delete, "/v1/cluster/join", "cancelJoin", .operator,
                .change(Self.cancelJoin, of: .topology), [.standalone, .storesNoKey]),
            Row(
                .get, "/v1/cluster/feature_level", "getFeatureLevel", .viewer,
                .later(getFeatureLevel)),
            Row(
                .put, "/v1/cluster/feature_level", "setFeatureLevel", .operator,
                .change(Self.setFeatureLevel, of: .topology, body: .small)),
            Row(.get, "/v1/cluster/config", "getConfig", .viewer, .read(getConfig)),
            Row(
                .put, "/v1/cluster/config", "setConfig", .operator,
                .change(Self.setConfig, of: .topology, body: .small)),
            Row(
                .patch, "/v1/cluster/config", "updateConfig", .operator,
                .change(Self.updateConfig, of: .topology, body: .small)),
            Row(.get, "/v1/cluster/pauses", "listPauses", .viewer, .read(listPauses), .polls),
            Row(.get, "/v1/cluster/pauses/{scope}", "getPause", .viewer, .read(getPause)),
            Row(
                .put, "/v1/cluster/pauses/{scope}", "setPause", .operator,
                .change(Self.setPause, of: .topology, body: .small)),
            Row(
                .delete, "/v1/cluster/pauses/{scope}", "deletePause", .operator,
                .change(Self.deletePause, of: .topology)),
            Row(
                .post, "/v1/cluster/bootstrap", "bootstrapCluster", .operator,
                .change(Self.bootstrapCluster, of: .topology, body: .json()),
                [.waits, .standalone]),
            Row(
                .get, "/v1/discovery/prometheus", "getScrapeTargets", .viewer,
                .now(getScrapeTargets)),
            Row(
                .get, "/v1/topology", "getTopology", .viewer, .prepared(getTopology),
                [.polls, .standalone]),
            Row(
                .get, "/v1/events", "watchEvents", .viewer, .now(watchEvents),
                [.standalone, .direct]),
        ]
    }

    private var specRoutes: [Row] {
        [
            Row(.get, "/v1/cluster/spec", "getSpec", .viewer, .read(getSpec)),
            Row(
                .put, "/v1/cluster/spec", "setSpec", .operator,
                .change(Self.setSpec, of: .spec, body: .spec)),
            Row(
                .patch, "/v1/cluster/spec", "updateSpec", .operator,
                .change(Self.updateSpec, of: .spec, body: .spec)),
            Row(
                .delete, "/v1/cluster/spec", "deleteSpec", .operator,
                .change(Self.deleteSpec, of: .spec)),
            Row(
                .get, "/v1/cluster/plan", "getSpecPlan", .viewer, .later(getSpecPlan),
                .waitsForShape, at: .leader),
            Row(
                .post, "/v1/cluster/plan", "applySpecPlan", .operator,
                .change(Self.applySpecPlan, of: .spec), .waits),
        ]
    }

    private var nodeRoutes: [Row] {
        [
            Row(
                .get, "/v1/nodes", "listNodes", .viewer, .prepared(listNodes),
                [.polls, .standalone]),
            Row(
                .post, "/v1/nodes", "addNode", .operator,
                .change(Self.addNode, of: .topology, body: .small), [.waits, .standalone]),
            Row(
                .get, "/v1/nodes/stats", "listNodeStatistics", .viewer, .later(listNodeStatistics),
                [.polls, .standalone], at: .surveyor()),
            Row(.get, "/v1/latency", "getLatency", .viewer, .later(getLatency), at: .surveyor()),
            Row(.get, "/v1/nodes/{id}", "getNode", .viewer, .read(getNode), .standalone),
            Row(
                .delete, "/v1/nodes/{id}", "removeNode", .operator,
                .change(Self.removeNode, of: .node)),
            Row(
                .patch, "/v1/nodes/{id}", "updateNode", .operator,
                .change(Self.updateNode, of: .node, body: .small)),
            Row(
                .get, "/v1/nodes/{id}/health", "getNodeHealth", .viewer, .now(getNodeHealth),
                .standalone, at: .inPath),
            Row(
                .get, "/v1/nodes/{id}/version", "getNodeVersion", .viewer, .now(getNodeVersion),
                .standalone, at: .inPath),
            Row(
                .get, "/v1/nodes/{id}/metrics", "getNodeMetrics", .viewer, .now(getNodeMetrics),
                [.standalone, .monitors], at: .inPath),
            Row(
                .get, "/v1/nodes/{id}/logs", "listNodeLogs", .admin, .now(listNodeLogs),
                [.polls, .standalone], at: .inPath),
            Row(
                .put, "/v1/nodes/{id}/replication", "setReplication", .operator,
                .change(Self.setReplication, of: .node, body: .small)),
            Row(
                .put, "/v1/nodes/{id}/voting", "setVoting", .operator,
                .change(Self.setVoting, of: .node, body: .small)),
            Row(.get, "/v1/raft", "getRaft", .viewer, .now(getRaft), .standalone, at: .inQuery),
            Row(
                .get, "/v1/raft/members", "listRaftMembers", .viewer, .now(listRaftMembers),
                [.polls, .standalone], at: .leader),
            Row(
                .post, "/v1/raft/transfer_leadership", "transferLeadership", .operator,
                .change(Self.transferLeadership, of: .topology, body: .small)),
            Row(.get, "/v1/raft/snapshot", "getSnapshot", .admin, .read(getSnapshot)),
            Row(
                .get, "/v1/gossip/members", "listGossipMembers", .viewer, .now(listGossipMembers),
                [.polls, .standalone], at: .inQuery),
        ]
    }

    private var slotRoutes: [Row] {
        [
            Row(
                .get, "/v1/shards", "listShards", .viewer, .prepared(listShards),
                [.polls, .standalone]),
            Row(.get, "/v1/shards/{id}", "getShard", .viewer, .read(getShard)),
            Row(.get, "/v1/shards/{id}/rdb", "getShardRDB", .admin, .later(getShardRDB), .direct),
            Row(
                .get, "/v1/shards/{id}/replication", "getShardReplication", .viewer,
                .now(getShardReplication), at: .primaryOfShard()),
            Row(
                .post, "/v1/shards/{id}/verify", "verifyShard", .operator,
                .change(Self.verifyShard, of: .shard), .waits,
                at: .primaryOfShard(timeout: .seconds(70))),
            Row(
                .get, "/v1/shards/{id}/failover_preview", "getFailoverPreview", .viewer,
                .read(getFailoverPreview)),
            Row(.get, "/v1/slots", "listSlots", .viewer, .prepared(listSlots), .polls),
            Row(
                .put, "/v1/slots/assignments", "assignSlots", .operator,
                .change(Self.assignSlots, of: .topology, body: .slotRanges), .standalone),
            Row(
                .delete, "/v1/slots/assignments", "unassignSlots", .operator,
                .change(Self.unassignSlots, of: .topology), .repliesWithResource),
            Row(
                .delete, "/v1/slots/closures", "reopenSlots", .admin,
                .change(Self.reopenSlots, of: .topology)),
            Row(.get, "/v1/slots/{slot}", "getSlot", .viewer, .waitingRead(getSlot), at: .inQuery),
            Row(
                .get, "/v1/slots/stats", "listSlotStatistics", .viewer, .later(listSlotStatistics),
                .polls, at: .inQueryOrAll),
            Row(
                .get, "/v1/slots/weights", "getSlotWeights", .viewer, .later(getSlotWeights),
                at: .surveyor(timeout: .seconds(10))),
            Row(
                .get, "/v1/slots/{slot}/keys", "listSlotKeys", .admin, .later(listSlotKeys), .polls,
                at: .primaryOfSlot),
            Row(.get, "/v1/keyslot", "getKeySlot", .viewer, .read(getKeySlot), .direct),
        ]
    }

    private var operationRoutes: [Row] {
        [
            Row(.get, "/v1/operations", "listOperations", .viewer, .read(listOperations), .polls),
            Row(
                .get, "/v1/operations/{id}", "getOperation", .viewer, .waitingRead(getOperation),
                [.waits, .standalone]),
            Row(
                .patch, "/v1/operations/{id}", "updateOperation", .operator,
                .change(Self.updateOperation, of: .job, body: .small)),
            Row(
                .get, "/v1/operations/{id}/slots", "listOperationSlots", .viewer,
                .read(listOperationSlots), .polls),
            Row(
                .post, "/v1/operations/{id}/pause", "pauseOperation", .operator,
                .change(Self.pauseOperation, of: .job)),
            Row(
                .post, "/v1/operations/{id}/resume", "resumeOperation", .operator,
                .change(Self.resumeOperation, of: .job)),
            Row(
                .post, "/v1/operations/{id}/cutover", "cutOverOperation", .operator,
                .change(Self.cutOverOperation, of: .job, body: .small), .waits),
            Row(
                .post, "/v1/operations/{id}/cancel", "cancelOperation", .operator,
                .change(Self.cancelOperation, of: .job), .standalone),
        ]
    }

    /// An operation is started, listed and read in the collection of its kind.
    private var operationKindRoutes: [Row] {
        [
            Row(
                .post, "/v1/imports", "startImport", .admin,
                .change(Self.startImport, of: .topology, body: .slotRanges), .waits),
            Row(.get, "/v1/imports", "listImports", .viewer, .operations(.keyImport), .polls),
            Row(.get, "/v1/imports/{id}", "getImport", .viewer, .operation(.keyImport), .waits),
            Row(
                .put, "/v1/imports/{id}/data", "uploadImportData", .admin,
                .change(Self.uploadImportData, of: .job, body: .uploadPiece), .storesNoKey),
            Row(
                .post, "/v1/exports", "startExport", .admin,
                .change(Self.startExport, of: .topology, body: .json()), .waits),
            Row(.get, "/v1/exports", "listExports", .viewer, .operations(.keyExport), .polls),
            Row(.get, "/v1/exports/{id}", "getExport", .viewer, .operation(.keyExport), .waits),
            Row(
                .post, "/v1/drains", "startDrain", .operator,
                .change(Self.startDrain, of: .inBody(nodeToDrain), body: .small), .waits),
            Row(.get, "/v1/drains", "listDrains", .viewer, .operations(.drain), .polls),
            Row(.get, "/v1/drains/{id}", "getDrain", .viewer, .operation(.drain), .waits),
            Row(
                .post, "/v1/failovers", "startFailover", .operator,
                .change(Self.startFailover, of: .inBody(shardToFailOver), body: .small), .waits),
            Row(.get, "/v1/failovers", "listFailovers", .viewer, .operations(.failover), .polls),
            Row(.get, "/v1/failovers/{id}", "getFailover", .viewer, .operation(.failover), .waits),
            Row(
                .post, "/v1/failovers/{id}/acknowledge", "acknowledgeFailover", .operator,
                .change(Self.acknowledgeFailover, of: .job)),
            Row(
                .post, "/v1/migrations", "startMigration", .operator,
                .change(Self.startMigration, of: .topology, body: .slotRanges), .waits),
            Row(.get, "/v1/migrations", "listMigrations", .viewer, .operations(.migration), .polls),
            Row(
                .get, "/v1/migrations/{id}", "getMigration", .viewer, .operation(.migration), .waits
            ),
            Row(
                .post, "/v1/key_operations", "startKeyOperation", .admin,
                .change(Self.startKeyOperation, of: .topology, body: .keyPattern), .waits),
            Row(
                .get, "/v1/key_operations", "listKeyOperations", .viewer,
                .operations(.keyOperation), .polls),
            Row(
                .get, "/v1/key_operations/{id}", "getKeyOperation", .viewer,
                .operation(.keyOperation), .waits),
            Row(
                .get, "/v1/key_operations/{id}/result", "getKeyOperationResult", .admin,
                .read(getKeyOperationResult)),
            Row(
                .post, "/v1/rebalances", "startRebalance", .operator,
                .change(Self.startRebalance, of: .topology, body: .slotRanges), .waits),
            Row(.get, "/v1/rebalances", "listRebalances", .viewer, .operations(.rebalance), .polls),
            Row(
                .get, "/v1/rebalances/{id}", "getRebalance", .viewer, .operation(.rebalance), .waits
            ),
        ]
    }

    private var quorumRecoveryRoutes: [Row] {
        [
            Row(
                .post, "/v1/quorum_recoveries", "startQuorumRecovery", .admin,
                .change(Self.startQuorumRecovery, of: .lastKnownTopology, body: .json()), .waits),
            Row(
                .get, "/v1/quorum_recoveries", "listQuorumRecoveries", .viewer,
                .operations(.quorumRecovery), .polls),
            Row(
                .get, "/v1/quorum_recoveries/{id}", "getQuorumRecovery", .viewer,
                .operation(.quorumRecovery), .waits),
        ]
    }

    private var maintenanceRoutes: [Row] {
        [
            Row(
                .post, "/v1/maintenance_windows", "startMaintenanceWindow", .operator,
                .change(Self.startMaintenanceWindow, of: .topology, body: .json()), .waits),
            Row(
                .get, "/v1/maintenance_windows", "listMaintenanceWindows", .viewer,
                .read(listMaintenanceWindows), .polls),
            Row(
                .get, "/v1/maintenance_windows/{id}", "getMaintenanceWindow", .viewer,
                .waitingRead(getMaintenanceWindow), .waits),
            Row(
                .delete, "/v1/maintenance_windows/{id}", "endMaintenanceWindow", .operator,
                .change(Self.endMaintenanceWindow, of: .job)),
            Row(
                .post, "/v1/maintenance_windows/{id}/renew", "renewMaintenanceWindow", .operator,
                .change(Self.renewMaintenanceWindow, of: .job)),
        ]
    }

    /// A request that reads the location may wait for it.
    private var archiveRoutes: [Row] {
        [
            Row(.get, "/v1/archive", "getArchive", .admin, .later(getArchive), .waits),
            Row(
                .post, "/v1/archive/reset", "resetArchive", .admin,
                .change(Self.resetArchive, of: .topology), .waits),
            Row(
                .post, "/v1/archive/verify", "verifyArchive", .admin,
                .change(Self.verifyArchive, of: .topology, body: .keyPattern), .waits),
            Row(
                .post, "/v1/backups", "startBackup", .admin,
                .change(Self.startBackup, of: .topology, body: .small), .waits),
            Row(.get, "/v1/backups", "listBackups", .admin, .later(listBackups), .polls),
            Row(.get, "/v1/backups/{id}", "getBackup", .admin, .later(getBackup), .waits),
            Row(
                .delete, "/v1/backups/{id}", "deleteBackup", .admin,
                .change(Self.deleteBackup, of: .topology), .waits),
            Row(
                .post, "/v1/backups/{id}/verify", "verifyBackup", .admin,
                .change(Self.verifyBackup, of: .topology), .waits),
            Row(
                .get, "/v1/backup_schedules", "listBackupSchedules", .admin,
                .read(listBackupSchedules), .polls),
            Row(
                .get, "/v1/backup_schedules/{name}", "getBackupSchedule", .admin,
                .read(getBackupSchedule)),
            Row(
                .put, "/v1/backup_schedules/{name}", "setBackupSchedule", .admin,
                .change(Self.setBackupSchedule, of: .topology, body: .small)),
            Row(
                .delete, "/v1/backup_schedules/{name}", "deleteBackupSchedule", .admin,
                .change(Self.deleteBackupSchedule, of: .topology)),
            Row(
                .post, "/v1/restore_points", "createRestorePoint", .admin,
                .change(Self.createRestorePoint, of: .topology, body: .small), .waits),
            Row(
                .get, "/v1/restore_points", "listRestorePoints", .admin, .later(listRestorePoints),
                .polls),
            Row(
                .get, "/v1/restore_points/{name}", "getRestorePoint", .admin,
                .later(getRestorePoint), .waits),
            Row(
                .delete, "/v1/restore_points/{name}", "deleteRestorePoint", .admin,
                .change(Self.deleteRestorePoint, of: .topology), .waits),
            Row(
                .post, "/v1/restores", "startRestore", .admin,
                .change(Self.startRestore, of: .topology, body: .slotRanges), .waits),
            Row(.get, "/v1/restores", "listRestores", .viewer, .operations(.restore), .polls),
            Row(.get, "/v1/restores/{id}", "getRestore", .viewer, .operation(.restore), .waits),
            Row(
                .post, "/v1/shard_recoveries", "startShardRecovery", .admin,
                .change(Self.startShardRecovery, of: .topology, body: .json()), .waits),
            Row(
                .get, "/v1/shard_recoveries", "listShardRecoveries", .viewer,
                .operations(.shardRecovery), .polls),
            Row(
                .get, "/v1/shard_recoveries/{id}", "getShardRecovery", .viewer,
                .operation(.shardRecovery), .waits),
        ]
    }

    private var dataRoutes: [Row] {
        [
            Row(
                .get, "/v1/databases", "listDatabases", .viewer, .later(listDatabases), .polls,
                at: .primaryOfDatabases),
            Row(.get, "/v1/keys", "listKeys", .admin, .later(listKeys), .polls),
            Row(.get, "/v1/keys/hot", "getHotKeys", .operator, .later(getHotKeys), .waits),
            Row(
                .get, "/v1/slow_commands", "getSlowCommands", .operator, .later(getSlowCommands),
                at: .surveyor()),
            Row(.get, "/v1/clients", "getClients", .operator, .later(getClients), at: .surveyor()),
            Row(
                .post, "/v1/clients/close", "closeClients", .operator,
                .change(Self.closeClients, of: .topology, body: .keyPattern)),
            Row(
                .get, "/v1/set_aside", "listSetAside", .viewer, .later(listSetAside),
                [.polls, .standalone], at: .inQuery),
            Row(
                .delete, "/v1/set_aside/{id}", "deleteSetAside", .admin,
                .change(Self.deleteSetAside, of: .topology), [.standalone, .storesNoKey],
                at: .inQuery),
            Row(
                .get, "/v1/function_libraries", "listLibraries", .viewer, .read(listLibraries),
                .polls),
            Row(.get, "/v1/function_libraries/{name}", "getLibrary", .admin, .read(getLibrary)),
            Row(
                .put, "/v1/function_libraries/{name}", "setLibrary", .admin,
                .change(Self.setLibrary, of: .library, body: .library)),
            Row(
                .delete, "/v1/function_libraries/{name}", "deleteLibrary", .admin,
                .change(Self.deleteLibrary, of: .library)),
            Row(
                .post, "/v1/cluster/restore_functions", "restoreFunctions", .admin,
                .change(Self.restoreFunctions, of: .topology, body: .snapshot)),
        ]
    }

    private var accessRoutes: [Row] {
        [
            Row(
                .post, "/v1/cluster/restore_users", "restoreUsers", .admin,
                .change(Self.restoreUsers, of: .topology, body: .snapshot)),
            Row(.get, "/v1/audit", "listAuditRecords", .admin, .read(listAuditRecords), .polls),
            Row(.get, "/v1/whoami", "getIdentity", .login, .now(getIdentity), .standalone),
            Row(.get, "/v1/users", "listUsers", .admin, .read(listUsers), .polls),
            Row(.get, "/v1/users/{name}", "getUser", .admin, .read(getUser)),
            Row(
                .put, "/v1/users/{name}", "setUser", .admin,
                .change(Self.setUser, of: .user, body: .user)),
            Row(
                .patch, "/v1/users/{name}", "updateUser", .admin,
                .change(Self.updateUser, of: .user, body: .user)),
            Row(
                .delete, "/v1/users/{name}", "deleteUser", .admin,
                .change(Self.deleteUser, of: .user)),
            Row(
                .get, "/v1/users/{name}/passwords", "listPasswords", .admin, .later(listPasswords),
                .polls),
            Row(
                .post, "/v1/users/{name}/passwords", "createPassword", .admin,
                .change(Self.createPassword, of: .user, body: .user)),
            Row(
                .delete, "/v1/users/{name}/passwords", "deleteOtherPasswords", .admin,
                .change(Self.deleteOtherPasswords, of: .user)),
            Row(.get, "/v1/users/{name}/passwords/{id}", "getPassword", .admin, .read(getPassword)),
            Row(
                .delete, "/v1/users/{name}/passwords/{id}", "deletePassword", .admin,
                .change(Self.deletePassword, of: .user)),
            Row(.get, "/v1/tokens", "listTokens", .admin, .read(listTokens), .polls),
            Row(
                .post, "/v1/tokens", "createToken", .admin,
                .change(Self.createToken, of: .topology, body: .small)),
            Row(.get, "/v1/tokens/{name}", "getToken", .admin, .read(getToken)),
            Row(
                .delete, "/v1/tokens/{name}", "deleteToken", .admin,
                .change(Self.deleteToken, of: .token)),
        ]
    }

    private var probeAndPageRoutes: [Row] {
        [
            Row(.get, "/livez", "getLiveness", .none, .now(getLiveness), .standalone),
            Row(.get, "/readyz", "getReadiness", .none, .now(getReadiness), .standalone),
            Row(
                .get, "/role/primary", "getPrimaryRole", .none, .choosing(getPrimaryRole),
                .standalone),
            Row(.get, "/role/replica", "getReplicaRole", .none, .now(getReplicaRole), .standalone),
            Row(.get, "/role/leader", "getLeaderRole", .none, .now(getLeaderRole), .standalone),
            Row(.get, "/version", "getVersion", .none, .now(getVersion), .standalone),
            Row(
                .get, "/metrics", "getMetrics", metricsAccess, .now(getMetrics),
                [.standalone, .monitors]),
            Row(.get, "/openapi.json", "getOpenAPI", .none, .now(getOpenAPI), .standalone),
            Row(.get, "/", "getIndex", .none, .now(getIndex), .standalone),
            Row(
                .get, "/console/{file}", "getConsoleFile", .none, .now(getConsoleFile),
                .standalone),
            Row(.get, "/docs", "getDocs", .none, .now(getDocs), .standalone),
            Row(.get, "/docs/{file}", "getDocsFile", .none, .now(getDocsFile), .standalone),
        ]
    }
}

extension HTTPEndpoint.Body {
    /// A few short fields.
    fileprivate static let small = json(limit: 4 << 10)
    /// Ten thousand nodes are a megabyte or two of state, and functions take up to five more.
    /// Base64 takes a third more.
    fileprivate static let snapshot = json(limit: 16 << 20)
    /// Enough for 16,384 ranges of one slot each, as JSON objects with much white space.
    fileprivate static let slotRanges = json(limit: 2 << 20)
    /// A pattern of 1 KiB may be six times as long in JSON.
    fileprivate static let keyPattern = json(limit: 8 << 10)
    /// The preferred zones have up to 1 KiB, which may be six times as long in JSON.
    fileprivate static let spec = json(limit: 8 << 10)
    /// Enough for the longest rules and all passwords of a user.
    fileprivate static let user = json(limit: 32 << 10)
    /// JSON escapes each line end, tab and quote of the code.
    fileprivate static let library = json(limit: 2 * FunctionLibrary.codeByteLimit + 1_024)
    fileprivate static let uploadPiece = bytes(limit: UploadDocument.pieceByteLimit)
}
