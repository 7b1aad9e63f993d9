import Foundation
import TestKit
import Testing

/// Nodes with a directory as their location.
private struct ArchivedCluster {
    let clients: [NodeClient]

    /// Runs the body with a new cluster of so many shards, which is gone afterwards.
    static func run<Result>(
        shards: Int, at location: String, key: Character, keyspace: String? = nil,
        _ body: (ArchivedCluster) async throws -> Result
    ) async throws -> Result {
        let keyFile = "\(location).\(key)"
        try String(repeating: key, count: 64).write(
            toFile: keyFile, atomically: false, encoding: .utf8)
        chmod(keyFile, 0o600)
        let options = ["--archive-url", location, "--archive-key-file", keyFile]
        return try await withNodes(shards, options: options) { nodes in
            try await Cluster.bootstrap(nodes.map(\.client), keyspace: keyspace)
            return try await body(
                ArchivedCluster(clients: nodes.map(\.client)))
        }
    }

    func get(_ target: String) async throws -> JSON { try await clients[0].get(target).json }

    func waitForWindow() async throws {
        try await eventually("the archive has a window") {
            try await !get("/v1/archive")["windows"].list.isEmpty
        }
        try await Cluster.wait(clients)
    }

    /// Starts an operation, and returns it when it has ended. A failure is a problem.
    func operate(_ path: String, _ body: String? = nil) async throws -> JSON {
        let reply = try await clients[clients.count - 1].send("POST", path + "?wait=30s", body)
        try await Cluster.wait(clients)
        return try reply.json
    }

    /// The counts of created, replaced and kept keys.
    func restore(_ members: String) async throws -> [Int?] {
        let operation = try await operate("/v1/restores", "{\(members)}")
        try #require(operation["state"].string == "succeeded", "\(operation)")
        return ["keys_created", "keys_replaced", "keys_kept"].map { operation["archive"][$0].int }
    }

    /// The replies to these commands, which go to the first node unless it redirects them.
    @discardableResult
    func send(_ lines: [String]) async throws -> [String] {
        try await IntegrationTests.run(
            ["redis-cli", "-c", "-p", "\(clients[0].port)"], input: lines.joined(separator: "\n")
        ).line.split(separator: "\n").filter { !$0.hasPrefix("->") }.map(String.init)
    }

    /// The output of a command that must succeed.
    @discardableResult
    func emberctl(_ words: String...) async throws -> String {
        let programs = URL(fileURLWithPath: try Environment.node).deletingLastPathComponent()
        let command = [programs.path + "/emberctl"] + words
        let output = try await IntegrationTests.run(
            command, environment: ["EMBER_ENDPOINTS": "127.0.0.1:\(clients[0].httpPort)"])
        try #require(output.ending == .exited(0), "\(output)")
        return output.text + output.errors
    }

    func keyCount() async throws -> Int {
        var count = 0
        for client in clients { count += try #require(Int(await client.redis("DBSIZE"))) }
        return count
    }
}

extension RealProcesses {
    @Suite struct Archives {
        /// `bar` is a key of the first of two shards, and `foo` one of the second.
        private static let reads = [
            "GET bar", "GET foo", "GET user:7", "HGET hash f", "XLEN stream", "STRLEN large",
            "PEXPIRETIME session",
        ]

        /// The replies to ``reads`` when the two keys have these values.
        private static func replies(bar: String, foo: String) -> [String] {
            [bar, foo, "7", "v", "1", "600001", "4000000000000"]
        }

        @Test func `mistakes are undone, and a cluster that is gone comes back`() async throws {
            try await withFolder { folder in
                let location = folder + "/archive"
                try FileManager.default.createDirectory(
                    atPath: location, withIntermediateDirectories: false)
                let (source, backup) = try await ArchivedCluster.run(
                    shards: 2, at: location, key: "a"
                ) { cluster in
                    let backup = try await backUp(cluster)
                    try await undoFlush(in: cluster)
                    let source = try #require(await cluster.get("/v1/archive")["cluster_id"].string)
                    try await lose(location, of: cluster)
                    return (#""cluster_id":"\#(source)""#, backup)
                }
                try FileManager.default.removeItem(atPath: location)
                try FileManager.default.moveItem(atPath: location + ".away", toPath: location)
                try await ArchivedCluster.run(shards: 1, at: location, key: "b") { cluster in
                    let refusal = try await cluster.operate(
                        "/v1/restores", #"{\#(source),"point":"before"}"#)
                    #expect("\(refusal)".contains("/manifests/"), "\(refusal)")
                    #expect("\(refusal)".contains("is encrypted with another key"))
                    #expect(try await cluster.keyCount() == 0)
                }
                try await ArchivedCluster.run(shards: 3, at: location, key: "a") { cluster in
                    try await refuseDamage(to: backup, of: source, at: location, in: cluster)
                    #expect(
                        try await cluster.restore(source + #","point":"before""#) == [106, 0, 0])
                    #expect(try await cluster.send(Self.reads) == Self.replies(bar: "2", foo: "2"))
                }
            }
        }

        @Test func `a flushed database comes back, and grows into shards and back`() async throws {
            try await withFolder { folder in
                let location = folder + "/archive"
                try FileManager.default.createDirectory(
                    atPath: location, withIntermediateDirectories: false)
                try await ArchivedCluster.run(
                    shards: 1, at: location, key: "a", keyspace: "databases"
                ) {
                    plain in
                    try await undoFlushOfDatabase(in: plain)
                    try await restoreDirectory(in: folder, of: plain)
                    try await ArchivedCluster.run(shards: 2, at: location, key: "a") { sharded in
                        try await grow(plain, into: sharded, with: folder)
                    }
                }
            }
        }

        /// Leaves `bar` and `foo` in database 0, and another `foo` in database 3.
        private func undoFlushOfDatabase(in cluster: ArchivedCluster) async throws {
            try await cluster.waitForWindow()
            try await cluster.send(["MSET bar 0 foo 0 gone 0", "SELECT 3", "SET foo 3"])
            try await cluster.send(["SELECT 3", "FLUSHDB", "SELECT 0", "DEL gone"])
            let time = try await eventually("the archive has the flush") { () -> String? in
                try await cluster.get("/v1/audit?action=flush")["records"].list.first?[
                    "occurred_at"
                ]
                .string
            }
            let plan = try await cluster.clients[0].send(
                "POST", "/v1/restores?dry_run", #"{"at":"\#(time)","database":16}"#)
            #expect(plan.text.contains("raise the setting databases to 17"), "\(plan.text)")
            #expect(try await cluster.restore(#""at":"\#(time)","database":3"#) == [1, 0, 0])
            #expect(try await cluster.send(["DBSIZE", "SELECT 3", "GET foo"]) == ["2", "OK", "3"])
        }

        private func restoreDirectory(in folder: String, of cluster: ArchivedCluster) async throws {
            try await cluster.emberctl("backup", "create", folder + "/saved")
            try await cluster.emberctl("backup", "export", folder + "/saved", folder + "/export")
            try await cluster.send(["FLUSHALL"])
            let names = try FileManager.default.contentsOfDirectory(atPath: folder + "/export")
            for name in names where name.hasSuffix(".rdb") {
                try await cluster.emberctl("import", "--file", "\(folder)/export/\(name)", "--yes")
            }
            #expect(try await cluster.send(["SELECT 3", "GET foo"]) == ["OK", "3"])
            try await cluster.send(["SELECT 3", "DEL foo"])
            try await cluster.emberctl("restore", folder + "/saved", "--database", "3", "--yes")
            #expect(
                try await cluster.send(["GET foo", "SELECT 3", "GET foo"]) == ["0", "OK", "3"])
        }

        private func grow(
            _ plain: ArchivedCluster, into sharded: ArchivedCluster, with folder: String
        ) async throws {
            let source = try #require(await plain.get("/v1/archive")["cluster_id"].string)
            try await plain.emberctl("restore-point", "create", "grown", "--yes")
            try await sharded.waitForWindow()
            let refusal = try await sharded.operate(
                "/v1/restores", #"{"cluster_id":"\#(source)","point":"grown"}"#)
            #expect("\(refusal)".contains("--keyspace databases"), "\(refusal)")
            let plan = try await sharded.emberctl(
                "restore", "--from-cluster", source, "--point", "grown", "--database", "0", "--yes")
            #expect(plan.contains("these databases are skipped: 3"), "\(plan)")
            #expect(try await sharded.send(["GET bar", "GET foo"]) == ["0", "0"])
            try await sharded.emberctl(
                "restore", folder + "/saved", "--database", "3", "--on-conflict", "replace", "--yes"
            )
            try await sharded.emberctl("backup", "create", folder + "/sharded")
            try await plain.emberctl("restore", folder + "/sharded", "--database", "7", "--yes")
            #expect(try await plain.send(["SELECT 7", "MGET bar foo"]) == ["OK", "0", "3"])
        }

        /// Writes 106 keys, and returns their verified backup.
        private func backUp(_ cluster: ArchivedCluster) async throws -> JSON {
            try await cluster.send(
                (0..<100).map { "SET user:\($0) \($0)" } + [
                    "SET bar 1", "SET foo 1", "HSET hash f v", "XADD stream * f v",
                    "SETRANGE large 600000 x", "SET session s PXAT 4000000000000",
                ])
            // The first base is a backup, too, and there is one at a time.
            try await cluster.waitForWindow()
            let operation = try await cluster.operate("/v1/backups")
            try #require(operation["state"].string == "succeeded", "\(operation)")
            let id = try #require(operation["id"].string)
            let verification = try await cluster.operate("/v1/backups/\(id)/verify")
            #expect(verification["state"].string == "succeeded", "\(verification)")
            let backups = try await cluster.get("/v1/backups")["backups"].list
            let backup = try #require(backups.first { $0["id"].string == id })
            #expect(backup["key_count"].int == 106 && backup["verified_at"].string != nil)
            return backup
        }

        private func undoFlush(in cluster: ArchivedCluster) async throws {
            try await cluster.send(["INCR bar", "INCR foo"])
            let point = try await cluster.clients[0].send(
                "POST", "/v1/restore_points", #"{"name":"before"}"#)
            try #require(point.status == 201, "\(point.text)")
            // Only the mark of the flush stands between these two commands.
            try await cluster.send(["INCR bar", "FLUSHALL"])
            // This write is later than the first flush, and comes back too.
            try await cluster.send(["SET {foo}late 1"])
            #expect(try await cluster.clients[1].redis("FLUSHALL") == "OK")
            try await cluster.send(["SET foo newer"])
            let records = try await eventually("the audit has both flushes") { () -> [JSON]? in
                let records = try await cluster.get("/v1/audit?action=flush")["records"].list
                return records.count == 2 ? records : nil
            }
            let counts = records.compactMap { $0["detail"].string?.split(separator: "=").last }
            #expect(counts.compactMap { Int($0) }.reduce(0, +) == 107)
            let time = try #require(records.compactMap(\.["occurred_at"].string).min())
            #expect(
                try await cluster.restore(#""at":"\#(time)","on_conflict":"keep""#) == [106, 0, 1])
            #expect(try await cluster.send(["DEL {foo}late"]) == ["1"])
            #expect(try await cluster.send(Self.reads) == Self.replies(bar: "3", foo: "newer"))

            let pattern = #""point":"before","pattern":"f*","on_conflict":"replace""#
            #expect(try await cluster.restore(pattern) == [0, 1, 0])
            #expect(try await cluster.send(Self.reads) == Self.replies(bar: "3", foo: "2"))
            #expect(try await cluster.keyCount() == 106)
        }

        /// Puts a file in the place of the directory.
        private func lose(_ location: String, of cluster: ArchivedCluster) async throws {
            try FileManager.default.moveItem(atPath: location, toPath: location + ".away")
            try "".write(toFile: location, atomically: false, encoding: .utf8)
            try await eventually("the dead location is a finding") {
                #expect(try await cluster.send(["SET bar 4", "SET foo 4"]) == ["OK", "OK"])
                return try await cluster.clients[0].get("/v1/cluster/findings").text
                    .contains("archive_unavailable")
            }
        }

        /// Changes one bit of the backup for the time of a restore.
        private func refuseDamage(
            to backup: JSON, of source: String, at location: String, in cluster: ArchivedCluster
        ) async throws {
            let folder = try URL(filePath: location).appending(
                path: #require(backup["path"].string))
            let names = try FileManager.default.contentsOfDirectory(atPath: folder.path)
            let name = try #require(names.first { $0.hasPrefix("part-") })
            let file = folder.appending(path: name)
            let intact = try Data(contentsOf: file)
            var changed = intact
            changed[changed.count / 4] ^= 1
            try changed.write(to: file, options: .atomic)
            let problem = try await cluster.operate(
                "/v1/restores", #"{\#(source),"backup_id":"\#(backup["id"])"}"#)
            #expect(problem["operation"]["state"].string == "failed", "\(problem)")
            #expect(problem["operation"]["error"]["detail"].string?.contains(name) == true)
            #expect(try await cluster.keyCount() == 0)
            try intact.write(to: file, options: .atomic)
        }
    }
}
