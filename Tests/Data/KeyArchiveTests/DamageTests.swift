import ArchiveKit
import EmberCluster
import KeyArchive
import Testing
import WireCodec

/// The catalog, and objects that a job could not read.
@Suite struct DamageTests {
    private var leader = Leader.withBase()

    /// - Parameter object: The verification fails at this one; nil if it succeeds.
    private mutating func verify(_ id: JobID, failingAt object: String?) {
        let reading = ArchiveReading(id, of: leader.catalog.cluster, at: 0)
        let job = leader.log.start(.archive(ArchiveRequest(.verify(reading))))
        if object == nil {
            leader.log.apply(.steerArchiveJob(job, .verified(.all, ArchiveCounts())))
        }
        let failure = object.map { Job.Status.failed(ArchiveError.missing($0).clusterError) }
        leader.log.apply(.endJob(job, failure ?? .succeeded, at: leader.time))
        leader.step()
    }

    private mutating func damage(_ id: JobID) throws {
        let backup = try #require(leader.catalog.backup(id))
        verify(id, failingAt: leader.catalog.folder(of: backup).index)
    }

    @Test mutating func `moments go over the backup before a damaged one`() throws {
        let first = leader.catalog.backups[0]
        let second = leader.backUp()
        let window = leader.window
        try damage(second)
        #expect(leader.catalog.base(at: leader.time)?.id == first.id)
        #expect(leader.window[0].lowerBound == window[0].lowerBound && leader.wantsBase)
        #expect(leader.catalog.summary.lastBackupAt == first.startedAt)
        #expect(try Catalog(wireBytes: leader.catalog.wireBytes) == leader.catalog)

        verify(second, failingAt: nil)
        #expect(leader.catalog.base(at: leader.time)?.id == second)
    }

    @Test mutating func `retention keeps the backup before a damaged one`() throws {
        var schedule = BackupSchedule("s", cron: "@daily", createdAt: 0)
        schedule.keepCount = 2
        leader.log.apply(.archive(.setSchedule(schedule)))
        let made = (0..<2).map { _ in leader.backUp(.schedule("s")) }
        try damage(made[1])
        leader.log.apply(.configure(SettingsChange(\.archiveWindow, .seconds(1))))
        leader.step()
        #expect(leader.catalog.needs(made[0]))
        let third = leader.backUp(.schedule("s"))
        for _ in 0..<3 { leader.step() }
        #expect(leader.catalog.backups.map(\.id) == made + [third])
    }

    @Test mutating func `the window needs the backup after a damaged first one`() throws {
        let made = (0..<2).map { _ in leader.backUp() }
        try damage(leader.catalog.backups[0].id)
        #expect(made.map(leader.catalog.needs) == [true, false])
    }

    @Test mutating func `a backup does not expire because it could not be read`() throws {
        var schedule = BackupSchedule("s", cron: "@daily", createdAt: 0)
        schedule.keepCount = 2
        leader.log.apply(.archive(.setSchedule(schedule)))
        let made = (0..<2).map { _ in leader.backUp(.schedule("s")) }
        try damage(made[0])
        #expect(leader.catalog.backup(made[0]) != nil)
    }

    @Test mutating func `damage brings one new base, and is reported until somebody backs up`() {
        var report = ScrubReport()
        report.backups[leader.catalog.backups[0].id] = ArchiveDamage(
            of: "part", "it is missing")
        leader.catalog.apply(report)
        leader.step()
        #expect(leader.wantsBase)
        leader.backUp()
        #expect(!leader.wantsBase && leader.catalog.summary.damage == "it is missing")
        leader.backUp(.request)
        #expect(leader.catalog.summary.damage == nil)
    }

    @Test mutating func `a backup without some slots is no base, and not the last good one`() throws
    {
        let first = leader.catalog.backups[0]
        let id = leader.beginBackup(.request)
        leader.step()
        let index = BackupIndex(
            id, of: leader.catalog.cluster, state: SavedState(bytes: [], wasClosed: false))
        leader.catalog.add(index, of: try #require(leader.log.state.archiveJob(id)))
        let backup = try #require(Catalog(wireBytes: leader.catalog.wireBytes).backup(id))
        #expect(backup.isPartial && backup.base == nil)
        #expect(leader.catalog.summary.lastBackupAt == first.startedAt)
    }

    @Test func `a backup that was copied from another cluster is refused`() async throws {
        var catalog = leader.catalog
        let location = MemoryStore().location()
        let id = JobID(high: 0x7001, low: 1 << 63)
        let folder = catalog.names.backup(id, after: 1)
        let state = SavedState(bytes: [], wasClosed: false)
        let foreign = BackupIndex(id, of: ClusterID(high: 9, middle: 9, low: 9), state: state)
        try await location.write(foreign, to: folder)

        try await location.relistBackups(in: &catalog)
        let listed = try #require(catalog.backup(id))
        #expect(listed.isDamaged)
        let refusal = ArchiveError.damaged(folder.index, "belongs to a different cluster")
        await #expect(throws: refusal) { try await location.index(of: listed, in: catalog) }
        let own = BackupIndex(id, of: catalog.cluster, state: state)
        await #expect(throws: refusal) { try await location.write(own, to: folder) }
    }

    @Test mutating func `recurring damage brings fewer and fewer backups`() throws {
        for _ in 0..<300 {
            var report = ScrubReport()
            let last = try #require(leader.catalog.backups.last)
            report.backups[last.id] = ArchiveDamage(of: "part", "it needs another key")
            leader.catalog.apply(report)
            leader.step()
            if leader.wantsBase { leader.backUp() }
        }
        #expect((5...10).contains(leader.catalog.backups.count))
    }
}
