import ArchiveKit
import ArchiveReplay
import EmberCluster
import KeyArchive
import RDBFormat
import Testing

/// The archive of the keyspace `databases`, and restores across keyspaces.
@Suite struct DatabaseTests {
    private let first = SlotSet.all.first(16)

    /// The base has a and b in database 0, and another a in database 3.
    private func makeCluster() async throws -> ArchivedCluster {
        let cluster = ArchivedCluster(.withDatabases)
        cluster.run(in: 0, "MSET a 0 b 0")
        cluster.run(in: 3, "SET a 3")
        try await cluster.backUp()
        return cluster
    }

    private func reader(
        of cluster: ArchivedCluster, at time: Int64? = nil, into target: KeyspaceKind = .databases,
        database: Int? = nil, _ settings: ArchiveReader.Settings = .init()
    ) async throws -> ArchiveReader {
        cluster.tick()
        try await cluster.archive()
        let location = cluster.location
        let catalog = cluster.catalog
        let reading = try #require(await location.reading(at: time ?? cluster.time, in: catalog))
        return try await ArchiveReader(
            reading, in: catalog, at: location, settings, seed: 5, into: target,
            database: database.flatMap { Database($0) })
    }

    /// Each as `database/name`.
    private func names(_ keys: [ImportedKey]) -> [String] {
        keys.map {
            "\($0.database?.description ?? "-")/\(String(decoding: $0.name, as: UTF8.self))"
        }
        .sorted()
    }

    @Test func `a replay keeps databases apart, through both flushes`() async throws {
        let cluster = try await makeCluster()
        cluster.run(in: 0, "RENAME a c", "COPY b d")
        cluster.run(in: 5, "SET e 5")
        let before = cluster.tick()
        cluster.run(in: 0, "FLUSHDB", "SET f 0")
        let between = cluster.tick()
        cluster.run(in: 3, "FLUSHALL", "SET g 3")
        let expected = [
            (before, ["0/b", "0/c", "0/d", "3/a", "5/e"]), (between, ["0/f", "3/a", "5/e"]),
            (cluster.tick(), ["3/g"]),
        ]
        for (time, keys) in expected {
            #expect(try await names(reader(of: cluster, at: time).keys(of: first)) == keys)
        }
        #expect(cluster.catalog.keyspace == .databases)
        let one = try await reader(of: cluster, at: before, database: 0)
        #expect(try await names(one.keys(of: first, matching: "[a-c]")) == ["0/b", "0/c"])
        one.selection = try ExactKeys([Array("d".utf8), Array("[b]".utf8)])
        #expect(try await names(one.keys(of: first)) == ["0/d"])
    }

    @Test func `each primary of a sharded cluster takes its keys of one database`() async throws {
        let cluster = try await makeCluster()
        cluster.run(in: 5, "SET e 5")
        let reader = try await reader(of: cluster, into: .slots)
        #expect(try await names(reader.keys(of: SlotSet(slotA))) == ["-/a"])
        #expect(try await names(reader.keys(of: SlotSet(slotB))) == ["-/b"])
        let used = try await reader.usedDatabases()
        #expect(used.isComplete)
        let warnings = reader.mapping.warnings(about: used.slots)
        #expect(warnings.first?.hasSuffix("skipped: 3, 5") == true)
    }

    @Test func `all shards go into one database`() async throws {
        let cluster = try await ArchivedCluster.withBase("SET a 1", "SET b 1")
        let reader = try await reader(of: cluster, database: 2)
        #expect(try await names(reader.keys(of: first)) == ["2/a", "2/b"])
        #expect(try await reader.keys(of: SlotSet.all.first(2)).isEmpty)
    }

    @Test func `the verification refuses too few databases, and too little memory`() async throws {
        let cluster = try await makeCluster()
        cluster.run(in: 3, "SETRANGE large 400000 x")
        var settings = ArchiveReader.Settings()
        settings.scratchByteLimit = 200_000
        settings.freeByteCount = { 400_000 }
        let tight = try await reader(of: cluster, settings)
        let memory = await #expect(throws: ArchiveError.self) { _ = try await tight.verify(first) }
        #expect(memory?.description.contains("database 3 needs more than") == true)

        settings.freeByteCount = { 10 << 20 }
        let roomy = try await reader(of: cluster, settings)
        let count = await #expect(throws: ArchiveError.self) {
            _ = try await roomy.verify(first, for: RestoreTarget(databaseCount: 3))
        }
        #expect(count?.description.contains("raise the setting databases to 4") == true)
        try await roomy.verify(first, for: RestoreTarget(databaseCount: 4))
        #expect(try await names(roomy.keys(of: first)) == ["0/a", "0/b", "3/a", "3/large"])
    }

    @Test func `a file has SELECTDB, and is converted for another keyspace`() async throws {
        let cluster = try await makeCluster()
        let location = cluster.location
        let catalog = cluster.catalog
        let index = try await location.index(of: catalog.backups[0], in: catalog)
        let generator = RDBGenerator(
            index.parts, of: catalog.folder(of: catalog.backups[0]), in: location, at: 0)
        let file = try await generator.next()
        func convert(_ bytes: [UInt8], by mapping: KeyMapping) throws -> [UInt8] {
            var converted = MappedFile(by: mapping)
            return try bytes.flatMap { try converted.convert([$0]) }
        }
        func keys(in bytes: [UInt8]) throws -> [String] {
            var parser = RDBStream(of: .databases)
            var input = InputBytes(bytes)
            var keys: [ImportedKey] = []
            while case .key(let key) = try #require(try parser.next(from: &input)) {
                keys.append(key)
            }
            return names(keys)
        }
        #expect(try keys(in: file) == ["0/a", "0/b", "3/a"])
        let grown = try convert(
            file, by: .init(from: .databases, to: .slots, database: Database(3)))
        #expect(try keys(in: grown) == ["0/a"])
        let back = try convert(
            grown, by: .init(from: .slots, to: .databases, database: Database(70)))
        #expect(try keys(in: back) == ["70/a"])
    }
}
