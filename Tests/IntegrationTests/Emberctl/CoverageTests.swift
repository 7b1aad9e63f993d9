import Testing

/// No task needs curl: emberctl calls each operation of the API, or there is a reason why not.
///
/// The transcripts run in several processes, so the proof has two steps. Each transcript names the
/// operations that it covers, and fails unless emberctl really sends those requests. This suite
/// checks that the transcripts together name all operations.
@Suite struct CoverageTests {
    static let withoutCommand: Set<String> = [
        // These are for probes, load balancers, Prometheus and browsers.
        "getPrimaryRole", "getReplicaRole", "getLeaderRole",
        "getScrapeTargets", "getOpenAPI", "getIndex", "getConsoleFile", "getDocs", "getDocsFile",
        // emberctl reads operations of all kinds from `/v1/operations`.
        "listQuorumRecoveries", "getQuorumRecovery", "listShardRecoveries", "getShardRecovery",
        "listDrains", "listExports", "listFailovers", "listImports", "listKeyOperations",
        "listMigrations", "listRebalances", "listRestores", "getDrain", "getExport", "getFailover",
        "getImport", "getKeyOperation", "getMigration", "getRebalance", "getRestore",
        // emberctl takes these items from their lists.
        "getToken", "getBackup", "getBackupSchedule", "getPause", "getRestorePoint",
        "getPassword",
        // emberctl has the same facts from the topology, or from the operation.
        "listShards", "getSlot", "listOperationSlots",
        // emberctl asks for these by the id of a node.
        "getVersion", "getMetrics",
    ]

    @Test func `a transcript covers each operation of the API`() throws {
        let covered = try Transcript.names().flatMap { try Transcript(named: $0).coveredOperations }
        let known = try APIOperations().ids
        let unmatched = Self.withoutCommand.union(covered).symmetricDifference(known).sorted()
        #expect(unmatched == [])
    }

    @Test func `a request counts for the one operation with its method and path`() throws {
        let called = try APIOperations().called(by: [
            "GET /v1/nodes/stats?page_size=5 HTTP/1.1", "DELETE /v1/nodes/ab12 HTTP/1.1",
            "GET /v1/nothing HTTP/1.1",
        ])
        #expect(called == ["listNodeStatistics", "removeNode"])
    }
}
