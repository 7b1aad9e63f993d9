import ClusterEngine
import ClusterService
import EmberCluster

extension Exchanges {
    static let archive: [Exchange] = {
        let first = "/v1/backups/\(StubArchive.backups[0])"
        let second = StubArchive.backups[1]
        let backup = "/v1/backups/\(second)"
        let none = "/v1/backups/\(job)"
        let schedules = "/v1/backup_schedules"
        let points = "/v1/restore_points"
        let nightly = schedules + "/nightly"
        let cron = #"{"cron":"@hourly","keep_count":24}"#
        let keys = #"{"backup_id":"\#(second)","pattern":"a:*","on_conflict":"keep"}"#
        let changes: [(String, Int, Request)] = [
            ("startBackup", 202, .post("/v1/backups", "{}")),
            ("verifyBackup", 202, .post(backup + "/verify", "")),
            ("verifyArchive", 202, .post("/v1/archive/verify", #"{"at":"latest"}"#)),
            ("startRestore", 202, .post("/v1/restores", keys)),
            ("deleteBackup", 200, .delete(backup)),
            ("setBackupSchedule", 201, .put(schedules + "/hourly", cron)),
            ("createRestorePoint", 201, .post(points, #"{"name":"now"}"#)),
            ("deleteRestorePoint", 200, .delete("\(points)/\(StubArchive.point)")),
        ]
        let others: [(String, Int, Request)] = [
            ("getArchive", 200, .get("/v1/archive")),
            ("getArchive", 404, .get("/v1/archive?cluster_id=\(unknown)")),
            ("resetArchive", 200, .post("/v1/archive/reset", "")),
            ("listBackups", 200, .get("/v1/backups")),
            ("listBackups", 404, .get("/v1/backups?cluster_id=\(unknown)")),
            ("getBackup", 200, .get(backup)), ("getBackup", 404, .get(none)),
            ("deleteBackup", 404, .delete(none)), ("deleteBackup", 422, .delete(first)),
            ("verifyBackup", 404, .post(none + "/verify", "")),
            ("listBackupSchedules", 200, .get(schedules)),
            ("getBackupSchedule", 200, .get(nightly)),
            ("getBackupSchedule", 304, .get(nightly, ["If-None-Match": "*"])),
            ("getBackupSchedule", 404, .get(schedules + "/other")),
            ("setBackupSchedule", 200, .put(nightly, cron)),
            ("deleteBackupSchedule", 200, .delete(nightly)),
            ("deleteBackupSchedule", 404, .delete(schedules + "/other")),
            ("listRestorePoints", 200, .get(points)),
            ("listRestorePoints", 404, .get(points + "?cluster_id=\(unknown)")),
            ("getRestorePoint", 200, .get("\(points)/\(StubArchive.point)")),
            ("getRestorePoint", 404, .get(points + "/other")),
            ("deleteRestorePoint", 404, .delete(points + "/other")),
            ("startRestore", 200, .post("/v1/restores?dry_run", #"{"at":"latest"}"#)),
            ("listRestores", 404, .get("/v1/restores?shard_id=eeee")),
            ("getCluster", 200, .get("/v1/cluster")),
        ]
        let refused = changes.map { operation, _, request in
            Exchange(operation, 409, request) {
                fillArchive($0)
                $0.follow { $0.refusal = .conflictingJob(job) }
            }
        }
        let unfinished = [(200, ""), (202, "?wait=10ms")].map { status, query in
            Exchange("getBackup", status, .get("/v1/backups/\(job)\(query)")) {
                fillArchive($0)
                start(.archive(ArchiveRequest(.backup(BackupRequest()))), $0)
            }
        }
        return (changes + others).map { Exchange($0, $1, $2, setUp: fillArchive) } + refused
            + readsOfJob("Restore", "/v1/restores", runRestore) + unfinished + dismissals
    }()

    @Sendable static func fillArchive(_ cluster: StubCluster) {
        cluster.archive.fill(cluster)
        let schedule = BackupSchedule("nightly", cron: "30 2 * * *", createdAt: StubCluster.created)
        cluster.apply(.archive(.setSchedule(schedule)))
    }

    @Sendable static func runRestore(_ cluster: StubCluster) {
        fillArchive(cluster)
        var request = RestoreRequest(
            ArchiveReading(
                StubArchive.backups[0], of: StubCluster.initialState.id, at: StubArchive.windowStart
            )
        )
        request.pattern = Array("secret".utf8)
        start(.archive(ArchiveRequest(.restore(request))), cluster)
    }
}
