import APIDocuments
import EmberCluster
import Testing

@testable import emberctl

struct FileDiffTests {
    /// It has a spec, two parameters, a library, and the admins `ci`, `default` and `shop`.
    private static func cluster(caller: String, credential: String) throws -> ClusterContents {
        var cluster = ClusterContents()
        var spec = ClusterSpec(shardCount: 3, replicasPerShard: 1)
        spec.loadMode = .off
        var settings = ClusterSettings()
        settings.durability = .sync
        settings.leaseLength = .seconds(5)
        settings.parameters = ["maxmemory": "100", "timeout": "5"]
        cluster.root[["spec"]] = try FileValue(encoding: SpecDocument(spec))
        cluster.root[["settings"]] = try FileValue(
            encoding: ClusterConfigDocument(settings, at: .highest))
        for name in ["ci", "default", "shop"] {
            var user = User.unrestricted(name, isEnabled: true)
            user.needsNoPassword = name == "default"
            cluster.add(UserDocument(user))
        }
        var library = LibraryDocument(
            FunctionLibrary(name: "queue", code: [], functions: [.init(name: "pop")]))
        library.code = "one\ntwo\n"
        cluster.add(library)
        cluster.caller = IdentityDocument(
            user: caller, role: "admin", credential: credential, token_name: nil, expires_at: nil)
        return cluster
    }

    private func diff(
        _ text: String, prunes: Bool = false, caller: String = "ci", credential: String = "token"
    ) throws -> FileDiff {
        try FileDiff(
            from: Self.cluster(caller: caller, credential: credential),
            to: ClusterFile(text, at: "c.yaml") { _ in "hunter2" }, prunes: prunes)
    }

    private func lines(_ diff: FileDiff) -> [String] {
        diff.changes.flatMap(\.lines).map { $0.rendered(inColor: false) }
    }

    private func body(_ change: ResourceChange) throws -> String {
        String(decoding: try change.request.body ?? [], as: UTF8.self)
    }

    @Test(arguments: [false, true])
    func `an export has no difference`(prunes: Bool) throws {
        let export = try Self.cluster(caller: "ci", credential: "token").yaml
        #expect(lines(try diff(export, prunes: prunes)) == [])
    }

    @Test func `what the file leaves out stays`() throws {
        #expect(lines(try diff("{settings: {}, users: {shop: {}}, spec: {}}")) == [])
        let diff = try diff(
            "{spec: {modes: {shape: advise}}, settings: {max_lag_ms: 2000, durability: sync}}")
        #expect(
            lines(diff) == [
                "change the settings", "  max_lag_ms: 10000 -> 2000", "change the spec",
                "  modes.shape: auto -> advise",
            ])
        #expect(try body(diff.changes[0]) == #"{"max_lag_ms":2000}"#)
        #expect(try body(diff.changes[1]) == #"{"modes":{"shape":"advise"}}"#)
    }

    @Test func `pruning deletes resources and resets fields, but keeps the caller`() throws {
        let diff = try diff(
            """
            spec: {replicas_per_shard: 1}
            settings: {parameters: {timeout: 5}}
            users: {shop: {rules: ["~*", "&*", "+@all"]}}
            """, prunes: true)
        #expect(
            lines(diff) == [
                "change the settings",
                #"  parameters.maxmemory: "100" -> null"#, "delete the library queue",
                "change the user shop", "  role: admin -> none", "change the spec",
                #"  modes.load: "off" -> advise"#, "  shards: 3 -> null",
            ])
        let warning =
            "the user ci is not in the file, but is kept because you are authenticated as that user"
        #expect(diff.warnings == [warning])
        let deletions = try self.diff("users: {ci: {}}", prunes: true).changes
        #expect(
            deletions.filter { $0.method == "DELETE" }.map(\.path) == [
                ["functions", "queue"], ["users", "shop"], ["spec"],
            ])
        #expect(deletions.first { $0.path == ["users", "ci"] }?.fields.map(\.path) == [["rules"]])
    }

    @Test(arguments: [
        ("ci", "token", "role: operator", true), ("ci", "token", "is_enabled: false", true),
        ("ci", "certificate", "passwords: [{env: A}], rules: []", false),
        ("default", "none", "role: admin, passwords: [{env: A}]", true),
        ("default", "token", "role: admin, passwords: [{env: A}]", false),
        ("default", "none", "role: admin, rules: []", false),
    ])
    func `a change that locks the caller out is blocked`(
        user: String, credential: String, fields: String, isBlocked: Bool
    ) throws {
        let text = "users: {\(user): {\(fields)}}"
        let own = try diff(text, caller: user, credential: credential)
        #expect((own.lockout(by: try #require(own.changes.first)) != nil) == isBlocked)
        #expect(try diff(text, caller: "shop").lockout(by: own.changes[0]) == nil)
    }

    @Test func `a change of default names its role, which a node would take otherwise`() throws {
        let change = try diff("users: {default: {role: admin, rules: []}}").changes[0]
        #expect(try body(change).contains(#""role":"admin""#))
    }

    @Test func `a schedule keeps the fields that the file leaves out, unless it prunes`() throws {
        var cluster = ClusterContents()
        for name in ["night", "old"] {
            cluster.add(
                BackupScheduleDocument(
                    name: name, cron: "0 3 * * *", keep_count: 2, keep_ms: 5, next_at: nil))
        }
        func bodies(_ text: String, prunes: Bool = false) throws -> [String] {
            try FileDiff(from: cluster, to: ClusterFile(text, at: "c.yaml"), prunes: prunes).changes
                .map { try "\($0.method) \($0.request.path) \(body($0))" }
        }
        let text = "backup_schedules: {night: {cron: '@daily'}}"
        let put = #"PUT /v1/backup_schedules/night {"cron":"@daily","#
        #expect(try bodies(cluster.yaml, prunes: true) == [])
        #expect(try bodies(text) == [put + #""keep_count":2,"keep_ms":5}"#])
        #expect(
            try bodies(text, prunes: true) == [
                "DELETE /v1/backup_schedules/old ", put + #""keep_count":7,"keep_ms":0}"#,
            ])
        #expect(throws: CommandError.self) { try bodies("backup_schedules: {new: {keep_ms: 1}}") }
    }

    @Test func `a plan shows neither passwords nor code`() throws {
        let diff = try diff(
            #"{users: {new: {passwords: [{env: A}]}}, functions: {queue: {code: "one\n2\n"}}}"#)
        #expect(
            lines(diff) == [
                "replace the library queue", "  code: first difference at line 2",
                "create the user new", "  needs_password: true",
                "  passwords: set to 1 secret", "    from the variable A",
            ])
        #expect(try body(diff.changes[1]).contains(#""passwords":["hunter2"]"#))
    }

    @Test(arguments: [false, true])
    func `a function may move out of a library that is pruned`(prunes: Bool) throws {
        let blocker = BlockerDocument(code: "name_taken", subject: "function:POP", message: "")
        #expect(try diff("functions: {new: {code: a}}", prunes: prunes).lifts(blocker) == prunes)
    }
}
