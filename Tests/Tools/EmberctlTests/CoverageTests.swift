import ArgumentParser
import Foundation
import TestKit
import Testing

@testable import emberctl

/// No task needs curl: each operation of the API has a command, or a reason to have none.
struct CoverageTests {
    /// Command lines, and the operations that they make or whose answers they show.
    private static let commands: KeyValuePairs<String, String> = [
        "status": "getCluster getTopology listShards listNodeStatistics",
        "problems": "listProblems",
        "events": "watchEvents",
        "debug bundle": "getNodeMetrics getMetrics listGossipMembers",
        "cluster create a:1": "bootstrapCluster",
        "spec show": "getSpec",
        "spec set --shards 1": "putSpec",
        "spec remove": "removeSpec",
        "spec plan": "getSpecPlan",
        "spec apply": "applySpecPlan",
        "node list": "listNodes",
        "node show a": "getNode getNodeHealth getNodeVersion getVersion",
        "node logs a": "listNodeLogs",
        "node add a:1": "addNode",
        "node replicate a b": "setReplication",
        "node set a --promotion-rule must_not --zone b": "updateNode",
        "node drain a": "startDrain",
        "node remove a": "removeNode",
        "node cancel-join": "withdrawJoin",
        "shard show a": "getShard getShardReplication",
        "shard verify a": "verifyShard",
        "slots list": "listSlots getSlot listSlotAssignments",
        "slots top": "listSlotStatistics",
        "slots move 1 --to a": "startMigration getSlotWeights",
        "slots assign 1 --to a": "assignSlots",
        "slots unassign --from a": "unassignSlots",
        "rebalance": "startRebalance",
        "failover a": "startFailover getFailoverPreview",
        "raft status": "getRaft listRaftMembers getRaftMember",
        "raft transfer": "transferLeadership",
        "raft voting a never": "setVoting",
        "operation list --kind drain":
            "listOperations listDrains listFailovers listImports listKeyOperations listMigrations "
            + "listRebalances",
        "operation show a":
            "getOperation getDrain getFailover getImport getKeyOperation getMigration getRebalance "
            + "listOperationSlots",
        "operation update a --priority 1": "updateOperation",
        "operation update a --keys-per-second 1": "updateKeyOperation",
        "operation pause a": "pauseOperation",
        "operation resume a": "resumeOperation",
        "operation cutover a": "cutOverOperation",
        "operation cancel a": "cancelOperation",
        "operation acknowledge a": "acknowledgeFailover",
        "config": "getConfig",
        "config set a=1": "updateConfig",
        "apply -f a": "replaceConfig",
        "pause list": "listPauses getPause",
        "pause start": "pauseAutomation",
        "pause end": "resumeAutomation",
        "maintenance list": "listMaintenances",
        "maintenance start a": "startMaintenance",
        "maintenance show a": "getMaintenance",
        "maintenance renew a": "renewMaintenance",
        "maintenance end a": "endMaintenance",
        "upgrade status": "getFeatureLevel",
        "upgrade finalize": "setFeatureLevel",
        "keys list --database 1": "listKeys",
        "keys where a": "getKeySlot listSlotKeys",
        "keys databases --all": "listDatabases",
        "keys hot": "getHotKeys",
        "keys analyze a": "startKeyOperation getKeyOperationResult",
        "functions list": "listLibraries",
        "functions show a": "getLibrary",
        "functions load a": "setLibrary",
        "functions delete a": "deleteLibrary",
        "import a:1": "startImport",
        "backup a": "getShardRDB getSnapshot",
        "restore a": "restoreCluster restoreUsers restoreFunctions uploadImportData",
        "backup create": "startBackup",
        "backup list --from-cluster a": "listBackups",
        "backup show a": "getBackup",
        "backup verify a": "verifyBackup",
        "backup delete a": "removeBackup",
        "backup schedule list": "listBackupSchedules getBackupSchedule",
        "backup schedule set a @daily --keep 3 --keep-for 7d": "putBackupSchedule",
        "backup schedule delete a": "removeBackupSchedule",
        "archive status": "getArchive",
        "archive reset": "resetArchive",
        "restore-point list": "listRestorePoints",
        "restore-point create a": "addRestorePoint",
        "restore-point delete a": "removeRestorePoint",
        "restore --at latest --on-conflict keep --with users":
            "startRestore listRestores getRestore",
        "set-aside list a": "listSetAside",
        "set-aside remove a b": "removeSetAside",
        "user list": "listUsers",
        "user show a": "getUser",
        "user create a": "setUser",
        "user update a --disable": "updateUser",
        "user delete a": "deleteUser",
        "token list": "listTokens getToken",
        "token create a --user b": "createToken",
        "token delete a": "deleteToken",
        "whoami": "getIdentity",
        "audit": "listAuditRecords",
    ]

    /// These are for probes, load balancers, Prometheus and browsers.
    private static let forOtherPrograms = [
        "getLiveness", "getReadiness", "getPrimaryRole", "getReplicaRole", "getLeaderRole",
        "getScrapeTargets", "getOpenAPI", "getIndex", "getConsoleFile", "getDocs", "getDocsFile",
    ]

    @Test func `each operation of the API has a command`() throws {
        let known = try Repository.text(of: "openapi/openapi.json")
            .matches(of: /"operationId": "(\w+)"/).map { String($0.1) }
        let covered = Self.commands.flatMap { $0.value.components(separatedBy: " ") }
        #expect(Set(known).symmetricDifference(covered + Self.forOtherPrograms).sorted() == [])
    }

    @Test func `only the words after two dashes are the command of a maintenance`() throws {
        let run = try MaintenanceCommand.Run.parse(["--zone", "a", "--", "ssh", "-o", "x"])
        #expect(run.scope.nodes == nil)
        #expect(run.command == ["ssh", "-o", "x"])
        #expect(throws: (any Error).self) {
            try MaintenanceCommand.Run.parse(["a", "b", "--", "c"])
        }
    }

    @Test func `emberctl takes each of these commands`() {
        for (line, _) in Self.commands {
            #expect(throws: Never.self, "emberctl \(line)") {
                _ = try Emberctl.parseAsRoot(line.components(separatedBy: " "))
            }
        }
    }
}
