import ArchiveKit
import ClusterEngine
@testable import ClusterService
import EmberCluster
import HostSystem
import SecretHashing
import Synchronization
import Testing

extension Reply {
    /// The codes of the blockers of a plan, a problem or an operation.
    fileprivate var blockers: [String] {
        ((try? json())?["blockers"]?.array ?? []).compactMap { $0["code"]?.string }
    }
}

extension RunningAPI {
    fileprivate var state: ClusterState { cluster.published.view.state }

    fileprivate func json(_ path: String) async throws -> JSONValue {
        try await send(.get(path)).json()
    }

    /// Expects that the dry run and the real request have this blocker, and that no job starts.
    fileprivate func expectRefusal(
        _ code: String, of body: String, to path: String = "/v1/restores", as token: String? = nil
    ) async throws {
        let fields = token.map { ["Authorization": "Bearer \($0)"] } ?? [:]
        for (query, status) in [("?dry_run", 200), ("", 422)] {
            let reply = try await send(.post(path + query, body, fields))
            #expect(reply.status == status && reply.blockers.first == code, "\(reply.text)")
        }
        #expect(state.archiveJobs.isEmpty)
    }

    /// Sends the request while the clock runs a hundred times as fast.
    fileprivate func sendInVain(_ request: Request) async throws -> Reply {
        let clock = Task {
            while !Task.isCancelled {
                cluster.timeAdded.withLock { $0 += .seconds(1) }
                try? await Task.sleep(for: .milliseconds(10))
            }
        }
        defer { clock.cancel() }
        return try await send(request)
    }
}

/// The use cases of the archive, over a leader that only writes manifests.
@Suite(.serialized) struct ArchiveTests {
    private let keep = #"{"at":"latest","on_conflict":"keep"}"#
    private let first = "/v1/backups/\(StubArchive.backups[0])"

    private func withArchive(
        after prepare: (StubCluster) -> Void = { _ in }, _ body: (RunningAPI) async throws -> Void
    ) async throws {
        try await RunningAPI.run { api in
            prepare(api.cluster)
            api.cluster.archive.fill(api.cluster)
            try await body(api)
        }
    }

    private func time(_ milliseconds: Int64) -> JSONValue {
        .string(RFC3339.string(milliseconds: milliseconds))
    }

    // MARK: Reads

    @Test func `the archive shows its window, and with a dead location what the log has`()
        async throws
    {
        try await withArchive { api in
            let archive = try await api.json("/v1/archive")
            #expect(archive["state"]?.string == "ok" && archive["backup_count"]?.integer == 2)
            #expect(archive["windows"]?[0]?["start_at"] == time(StubArchive.windowStart))
            #expect(archive["windows"]?[0]?["end_at"] == time(StubCluster.created))
            #expect(
                archive["flushes"]?.array?.map { $0["occurred_at"] } == [
                    time(StubArchive.flushTime)
                ])
            #expect(archive["cluster_ids"]?.strings == ["\(api.state.id)"])
            api.cluster.archive.memory.fail { _ in .refusal }
            let known = try await api.json("/v1/archive")
            #expect(known["state"]?.string == "unavailable")
            #expect(known["message"]?.string?.contains("store refuses") == true)
            #expect(known["windows"] == archive["windows"])
        }
    }

    @Test func `a cluster without a location says so, and has no findings of an archive`()
        async throws
    {
        try await RunningAPI.run(hasLocation: false) { api in
            #expect(try await api.json("/v1/archive")["state"]?.string == "off")
            #expect(try await api.json("/v1/cluster")["archive"] == nil)
            for exchange in Exchanges.archive where [201, 202].contains(exchange.status) {
                guard exchange.request.method != "GET" else { continue }
                let reply = try await api.send(exchange.request)
                #expect(
                    reply.status == 422 && reply.text.contains("--archive-url"), "\(reply.text)")
            }
            #expect(try await api.send(.get("/v1/backups")).status == 422)
            api.cluster.apply(
                .archive(.setSchedule(BackupSchedule("s", cron: "@daily", createdAt: 0))))
            let findings = try await api.send(.get("/v1/cluster/findings")).text
            #expect(!findings.contains("archive_") && !findings.contains("backup_"))
            let metrics = try await api.send(.get("/metrics")).text
            #expect(metrics.contains("ember_archive_state{state=\"off\"} 1"))
            #expect(!metrics.contains("ember_backup"))
        }
    }

    @Test func `a manifest that only moves the window is no change, event or audit record`()
        async throws
    {
        try await withArchive { api in
            func versions() async throws -> [String?] {
                var found: [String?] = []
                for list in ["cluster", "backups", "operations", "audit", "restore_points"] {
                    let version = try await api.send(.get("/v1/" + list)).fields["x-version"]
                    found.append(try #require(version).split(separator: "-").last.map(String.init))
                }
                return found
            }
            let before = try await versions()
            let events = api.cluster.published.events.end.number
            var summary = api.state.archive.summary
            summary.window = StubArchive.windowStart...StubCluster.created + 1_000
            let command = api.cluster.archive.repeatManifest(in: api.cluster, with: summary)
            #expect(command.isPeriodic && !ClusterCommand.archive(.reset).isPeriodic)
            let shown = try await api.json("/v1/cluster")["archive"]?["window_end_at"]
            #expect(shown == time(StubCluster.created + 1_000))
            #expect(try await versions() == before)
            #expect(api.cluster.published.events.end.number == events)
        }
    }

    @Test func `the metrics have the times of the window, the last backup and the next`()
        async throws
    {
        try await withArchive { api in
            _ = try await api.send(.put("/v1/backup_schedules/s", #"{"cron":"0 10 * * *"}"#))
            let lines = try await api.send(.get("/metrics")).text.split(separator: "\n")
            for line in [
                "ember_backups 2", "ember_archive_bytes 1600",
                "ember_archive_state{state=\"ok\"} 1",
                "ember_archive_window_start_timestamp_seconds 1790932345.12",
                "ember_archive_window_end_timestamp_seconds 1790932445.12",
                "ember_backup_last_success_timestamp_seconds 1790932355.121",
                "ember_backup_due_timestamp_seconds 1790935200.0",
            ] {
                #expect(lines.contains(line[...]), "\(line)")
            }
        }
    }

    // MARK: Backups

    @Test func `the dry run of a backup names each node that cannot read the probe`() async throws {
        try await withArchive { api in
            #expect(try await api.send(.post("/v1/backups?dry_run", "")).blockers == [])
            api.cluster.archive.follow { $0.failure = .notReady("no such directory") }
            let plan = try await api.send(.post("/v1/backups?dry_run", ""))
            #expect(plan.blockers == ["archive_unavailable", "archive_unavailable"])
            let message = "127.0.0.1:7002 cannot use the archive location: no such directory"
            #expect(plan.text.contains(message))
            #expect(!api.cluster.archive.memory.names.contains { $0.contains("probes") })
        }
    }

    @Test func `the dry run of a backup warns of a location that refuses deletes`() async throws {
        try await withArchive { api in
            let request = Request.post("/v1/backups?dry_run", "")
            #expect(try await !api.send(request).text.contains("cannot delete objects"))
            api.cluster.archive.memory.fail { $0.kind == .remove ? .refusal : nil }
            let plan = try await api.send(request)
            #expect(plan.blockers == [] && plan.text.contains("cannot delete objects"))
        }
    }

    @Test func `a backup that the window needs goes only with an override, and then at once`()
        async throws
    {
        try await withArchive { api in
            #expect(try await api.send(.delete(first)).blockers == ["loses_keys"])
            #expect(try await api.send(.delete(first + "?override=loses_keys")).status == 200)
            #expect(try await api.send(.get(first)).status == 404)
            let start = try await api.json("/v1/archive")["windows"]?[0]?["start_at"]
            #expect(start == time(StubArchive.flushTime + 1))
            #expect(api.state.audit.changes.last?.subject == "backup:\(StubArchive.backups[0])")
        }
    }

    @Test func `a removal that no manifest takes has an unknown outcome`() async throws {
        try await withArchive { api in
            api.cluster.archive.follow { $0.isStuck = true }
            let reply = try await api.sendInVain(.delete("/v1/backups/\(StubArchive.backups[1])"))
            #expect(try reply.json()["code"]?.string == "outcome_unknown")
        }
    }

    @Test func `a diverged archive takes no backup until it is reset`() async throws {
        try await withArchive { api in
            api.cluster.apply(.archive(.report(ArchiveTrouble(.diverged, "a copy writes"))))
            try await api.expectRefusal("archive_unavailable", of: "", to: "/v1/backups")
            #expect(try await api.send(.delete(first)).blockers == ["archive_unavailable"])
            let reset = try await api.send(.post("/v1/archive/reset", "")).json()
            #expect(reset["state"]?.string == "ok" && reset["backup_count"]?.integer == 2)
            #expect(try await api.send(.post("/v1/backups", "")).status == 202)
        }
    }

    @Test func `a backup says why it waits, and only an admin cancels it`() async throws {
        try await withArchive(after: { $0.addUsers() }) { api in
            let id = try #require(try await api.send(.post("/v1/backups", "")).json()["id"]?.string)
            let path = "/v1/operations/\(id)"
            #expect(try await api.send(.get(path)).blockers == [])
            api.cluster.publish { $0.losing(StubCluster.nodeIDs[1]) }
            api.cluster.archive.follow { $0.isStuck = true }
            api.cluster.apply(.unassignSlots(SlotSet([StubCluster.range(9, 9)]), from: nil))
            api.cluster.apply(.archive(.report(ArchiveTrouble(.unavailable, "it is full"))))
            let causes = ["primary_unreachable", "slot_unassigned", "archive_unavailable"]
            #expect(try await api.send(.get(path)).blockers == causes)
            for (token, status) in [("operator", 403), ("admin", 200)] {
                let cancel = Request.post(
                    path + "/cancel", "", ["Authorization": "Bearer \(token)"])
                #expect(try await api.send(cancel).status == status)
            }
        }
    }

    @Test func `a backup can be read from its request on, and says when it did not succeed`()
        async throws
    {
        try await withArchive { api in
            let made = try await api.send(.post("/v1/backups", ""))
            let location = try #require(made.fields["location"])
            let running = try await api.send(.get(location)).json()
            #expect(running["state"]?.string == "running" && running["ended_at"] == nil)
            #expect(running["operation"]?["id"] == (try made.json()["id"]))
            _ = try await api.send(
                .post("/v1/operations/\(running["id"]?.string ?? "")/cancel", ""))
            #expect(try await api.send(.get(location)).json()["state"]?.string == "cancelled")
            #expect(try await api.send(.get(location + "?wait=1s")).status == 424)
            let stored = try await api.send(.get("/v1/backups/\(StubArchive.backups[0])")).json()
            #expect(stored["state"]?.string == "succeeded" && stored["operation"] == nil)
        }
    }

    @Test func `a schedule with names is stored with numbers`() async throws {
        try await withArchive { api in
            let made = try await api.send(
                .put("/v1/backup_schedules/nightly", #"{"cron":"30 2 * JAN MON-FRI"}"#))
            #expect(try made.json()["cron"]?.string == "30 2 * 1 1-5")
        }
    }

    @Test func `a schedule is read back as it can be put, and a stale tag is refused`() async throws
    {
        try await withArchive { api in
            let path = "/v1/backup_schedules/nightly"
            let made = try await api.send(.put(path, #"{"cron":"30 2 * * *","keep_ms":5}"#))
            #expect(try made.json()["next_at"]?.string == "2026-10-03T02:30:00.000Z")
            let tag = ["If-Match": try #require(made.fields["etag"])]
            #expect(try await api.send(.put(path, made.text, tag)).text == made.text)
            #expect(try await api.send(.put(path, #"{"cron":"@daily"}"#, tag)).status == 200)
            #expect(try await api.send(.put(path, #"{"cron":"@hourly"}"#, tag)).status == 412)
            #expect(api.state.audit.changes.last?.subject == "schedule:nightly")
        }
    }

    // MARK: Restore points

    @Test func `a restore point can be restored when its reply comes, and has its name alone`()
        async throws
    {
        try await withArchive { api in
            let body = #"{"name":"now"}"#
            let made = try await api.send(.post("/v1/restore_points", body)).json()
            #expect(try await api.json("/v1/restore_points")["restore_points"]?[0] == made)
            #expect(api.state.audit.changes.last?.subject == "point:now")
            let plan = try await api.send(.post("/v1/restores?dry_run", #"{"point":"now"}"#)).json()
            #expect(plan["restore"]?["at"] == made["at"])
            try await api.expectRefusal("name_taken", of: body, to: "/v1/restore_points")
        }
    }

    @Test func `a restore point that the archive does not reach is taken back`() async throws {
        try await withArchive { api in
            api.cluster.archive.follow { $0.lags = true }
            let request = Request.post("/v1/restore_points", #"{"name":"now"}"#)
            let reply = try await api.sendInVain(request)
            #expect(reply.status == 422 && reply.text.contains("rolled back"), "\(reply.text)")
            api.cluster.archive.follow { $0.lags = false }
            #expect(try await api.send(request).status == 201)
        }
    }

    @Test func `a restore point waits for the first window, and then is refused`() async throws {
        try await withArchive { api in
            _ = try await api.send(.post("/v1/archive/reset", ""))
            let reply = try await api.sendInVain(.post("/v1/restore_points", #"{"name":"now"}"#))
            #expect(reply.text.contains("recovery is currently unavailable"), "\(reply.text)")
            Exchanges.start(.migration(MigrationPlan([])), api.cluster)
            try await api.expectRefusal(
                "archive_unavailable", of: #"{"name":"now"}"#, to: "/v1/restore_points")
        }
    }

    // MARK: Restores

    @Test(arguments: [
        ("{}", "exactly one"), (#"{"at":"latest","point":"p"}"#, "exactly one"),
        (#"{"at":"yesterday"}"#, "/at"), (#"{"at":"2001-01-01T00:00:00Z"}"#, "nearest restorable"),
        (#"{"point":"none"}"#, "/point"), (#"{"backup_id":"\#(Exchanges.job)"}"#, "/backup_id"),
        (#"{"at":"latest","cluster_id":"\#(Exchanges.unknown)"}"#, "/cluster_id"),
        (#"{"at":"latest","with":["users","keys"]}"#, "/with/1"),
        (#"{"at":"latest","on_conflict":"merge"}"#, "/on_conflict"),
        (#"{"at":"latest","slots":[]}"#, "/slots"),
        (#"{"at":"latest","with":["users"],"skip":["users"]}"#, "restored and skipped"),
        (#"{"at":"latest","pattern":""}"#, "/pattern"),
    ])
    func `a wrong restore is refused with its fault`(body: String, hint: String) async throws {
        try await withArchive { api in
            let reply = try await api.send(.post("/v1/restores", body))
            #expect(reply.status == 400 && reply.text.contains(hint), "\(reply.text)")
        }
    }

    @Test func `a restore counts in its dry run, and needs an empty cluster or on_conflict`()
        async throws
    {
        try await withArchive { api in
            try await api.expectRefusal("holds_keys", of: #"{"at":"latest"}"#)
            let counts = try await api.send(.post("/v1/restores?dry_run", keep)).json()["restore"]
            let names = ["key_count", "keys_created", "keys_kept", "keys_expired", "slots_counted"]
            #expect(names.map { counts?[$0]?.integer } == [20, 14, 4, 2, 16_384])
            api.cluster.follow { $0.reportedSlots = SlotSet([StubCluster.range(0, 9)]) }
            #expect(try await api.send(.post("/v1/restores", #"{"at":"latest"}"#)).status == 503)
            api.cluster.follow {
                $0.reportedSlots = .all
                $0.hasKeys = false
            }
            #expect(try await api.send(.post("/v1/restores", #"{"at":"latest"}"#)).status == 202)
        }
    }

    /// Seven new keys of 52 bytes take about 616, or at least 492, and the node uses 1,000.
    @Test func `keys that do not fit refuse a restore, unless that is overridden`() async throws {
        try await withArchive { api in
            api.cluster.archive.follow { $0.memory.limit.byteCount = 1_492 }
            let plan = try await api.send(.post("/v1/restores?dry_run", keep))
            #expect(plan.blockers == [] && plan.text.contains("some keys may not fit"))
            api.cluster.archive.follow { $0.memory.limit.byteCount = 1_491 }
            try await api.expectRefusal("no_memory", of: keep)
            #expect(
                try await api.send(.post("/v1/restores?override=no_memory", keep)).status == 202)
        }
    }

    @Test func `a damaged object is a blocker of the dry run, with its name`() async throws {
        try await withArchive { api in
            let blocker = Blocker(code: .damagedArchive, subject: "object:a/b", message: "is cut")
            api.cluster.archive.follow { $0.failure = .blocked([blocker]) }
            let plan = try await api.send(.post("/v1/restores?dry_run", keep))
            #expect(plan.blockers == ["damaged_archive"] && plan.text.contains("object:a/b"))
        }
    }

    @Test func `a restore keeps the durability, whatever the backup has`() async throws {
        try await withArchive(after: { $0.apply(.configure(SettingsChange(\.durability, .sync))) })
        {
            api in
            try await api.expectRefusal("no_candidate", of: keep)
            api.cluster.apply(.configure(SettingsChange(\.durability, .async)))
            let body = keep.dropLast() + #","with":["settings"]}"#
            let plan = try await api.send(.post("/v1/restores?dry_run", String(body)))
            #expect(plan.blockers == [] && !plan.text.contains("configure"), "\(plan.text)")
            #expect(try await api.send(.post("/v1/restores", String(body))).status == 202)
        }
    }

    @Test func `saved users need a secret, lock no caller out, and leave its token`() async throws {
        try await withArchive(after: { $0.addUsers() }) { api in
            let body =
                #"{"backup_id":"\#(StubArchive.backups[0])","on_conflict":"keep","with":["users"],"#
                + #""revive_credentials":true}"#
            api.cluster.apply(.raiseLevel(.eighth, seen: 1_000))
            api.cluster.published.access.configure(hasClusterSecret: false)
            try await api.expectRefusal("no_cluster_secret", of: body)
            api.cluster.published.access.configure(hasClusterSecret: true)
            func newToken(_ name: String, of user: String) async throws -> String? {
                _ = try await api.send(.patch("/v1/users/\(user)", #"{"role":"admin"}"#))
                _ = try await api.send(.delete("/v1/tokens/\(name)"))
                let request = #"{"name":"\#(name)","user":"\#(user)"}"#
                return try await api.send(.post("/v1/tokens", request)).json()["secret"]?.string
            }
            let promoted = try await newToken("promoted", of: "viewer")
            try await api.expectRefusal("locks_out", of: body, as: promoted)
            _ = try await api.send(.delete("/v1/tokens/promoted"))
            let secret = try #require(try await newToken("admin", of: "admin"))
            let fields = ["Authorization": "Bearer \(secret)"]
            #expect(try await api.send(.post("/v1/restores", body, fields)).status == 202)
            let job = try #require(api.state.archiveJobs.first)
            try await api.service.takeOver(for: try #require(job.request.restore), of: job.job)
            #expect(api.state.access.users["viewer"]?.role == .viewer)
            #expect(api.state.access.tokens["admin"]?.hash == SecretHash(hashing: secret.utf8))
        }
    }

    @Test(arguments: [true, false])
    func `a repeated restore of the latest time keeps its moment`(hasReceipt: Bool) async throws {
        try await withArchive { api in
            let request = Request.post("/v1/restores", keep, ["Idempotency-Key": "k"])
            let made = try await api.send(request).json()
            // A point moves the window's end.
            _ = try await api.send(.post("/v1/restore_points", #"{"name":"now"}"#))
            if !hasReceipt { api.cluster.forgetReceipts() }
            #expect((api.state.receipt(for: "k") != nil) == hasReceipt)
            let again = try await api.send(request)
            #expect(again.status == 202, "\(again.text)")
            #expect(try again.json()["id"] == made["id"])
            #expect(try again.json()["archive"]?["at"] == time(StubCluster.created))
        }
    }

    @Test func `only an admin sees the pattern of a restore`() async throws {
        try await RunningAPI.run { api in
            Exchanges.runRestore(api.cluster)
            api.cluster.addUsers()
            for token in ["admin", "operator"] {
                let fields = ["Authorization": "Bearer \(token)"]
                let text = try await api.send(.get("/v1/operations", fields)).text
                #expect(text.contains("secret") == (token == "admin"))
            }
        }
    }

    // MARK: Findings

    @Test func `a window that is missing for ten minutes is a finding, with its cause`() {
        let cluster = StubCluster()
        cluster.apply(.archive(.claim(writer: 1)))
        let view = cluster.published.view
        var rules = FindingRules(view, ClusterSummary(view), wallTime: StubCluster.created)
        rules.windowMissingSince = StubCluster.created - 600_000
        #expect(rules.findings(.archiveBehind) == [])
        rules.windowMissingSince = StubCluster.created - 601_000
        let evidence =
            "point-in-time recovery has been unavailable for 601 s, "
            + "because slot 16000 is unassigned"
        #expect(rules.findings(.archiveBehind).map(\.evidence) == [evidence])
    }

    @Test func `a failed backup is a finding until a later one has succeeded`() async throws {
        try await withArchive { api in
            for (status, count) in [
                (Job.Status.failed(.noLeader), 1), (.cancelled, 1), (.succeeded, 0),
            ] {
                _ = try await api.send(.post("/v1/backups", ""))
                let job = try #require(api.state.archiveJobs.first)
                StubArchive.saveParts(of: job.id, in: api.cluster)
                api.cluster.apply(.endJob(job.id, status, at: StubCluster.created))
                let found = try await api.json("/v1/cluster/findings?code=backup_failed")
                #expect(found["findings"]?.array?.count == count, "\(status)")
            }
        }
    }

    @Test func `a backup whose attempts keep failing is a finding`() async throws {
        try await withArchive { api in
            _ = try await api.send(.post("/v1/backups", ""))
            let job = try #require(api.state.archiveJobs.first).job
            let blocker = JobBlocker(address: "h:1", reason: .notReady("the bucket is full"))
            api.cluster.apply(.blockJob(job.id, [blocker]))
            #expect(api.state.archiveDefect(at: job.createdAt + 30_000) == nil)
            let defect = api.state.archiveDefect(at: job.createdAt + 30_001)
            #expect(defect?.hasSuffix("failed on node h:1: the bucket is full") == true)
            StubArchive.saveParts(of: job.id, in: api.cluster)
            #expect(api.state.archiveDefect(at: job.createdAt + 30_001) == nil)
        }
    }

    @Test func `an archive whose window has stopped is not ok`() {
        let cluster = StubCluster()
        cluster.apply(.archive(.claim(writer: 1)))
        var summary = ArchiveSummary()
        summary.manifest = 1_000
        summary.window = 0...StubCluster.created
        cluster.apply(.archive(.record(summary, through: 0, by: 1)))
        let state = cluster.published.view.state
        #expect(state.archiveDefect(at: StubCluster.created + 60_000) == nil)
        #expect(state.archiveDefect(at: StubCluster.created + 60_001) != nil)
    }
}
