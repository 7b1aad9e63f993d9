import ArchiveKit
import EmberCluster
import KeyArchive
import Testing
import WireCodec

@Suite struct RetentionTests {
    private var leader = Leader.withBase()
    private var names: ArchiveNames { leader.catalog.names }

    private mutating func keep(seconds: Int) {
        leader.log.apply(.configure(SettingsChange(\.archiveWindow, .seconds(seconds))))
    }

    @Test mutating func `the window keeps its length, and the catalog stays small`() throws {
        keep(seconds: 10)
        let start = leader.time
        for round in 0..<40 {
            if round % 5 == 0 { leader.backUp() } else { leader.step() }
            if round % 7 == 0 { leader.failOver(0, .continuation, at: leader.runs[0].end) }
            let window = try #require(leader.window.first)
            #expect(window.lowerBound <= max(start, leader.time - 10_000))
            #expect(window.upperBound == leader.time)
            #expect(leader.catalog.base(at: window.lowerBound) != nil)
            #expect(leader.catalog.backups.count <= 3)
            #expect(leader.catalog.streams.allSatisfy { $0.runs.count <= 7 })
        }
    }

    @Test mutating func `a schedule keeps its newest backups, and those of the window`() {
        var schedule = BackupSchedule("s", cron: "@daily", createdAt: 0)
        schedule.keepCount = 2
        leader.log.apply(.archive(.setSchedule(schedule)))
        let first = leader.catalog.backups[0].id
        let asked = leader.backUp(.request)
        let made = (0..<4).map { _ in leader.backUp(.schedule("s")) }
        #expect(leader.catalog.backups.map(\.id) == [first, asked] + made[2...])

        schedule.keepCount = 1
        leader.log.apply(.archive(.setSchedule(schedule)))
        keep(seconds: 2)
        leader.step()
        #expect(leader.catalog.backups.map(\.id) == [asked] + made[2...])
        #expect(leader.catalog.needs(made[2]) && !leader.catalog.needs(asked))
        leader.step()
        #expect(leader.catalog.backups.map(\.id) == [asked, made[3]])
    }

    @Test mutating func `the window shrinks when an operator removes its base`() {
        let first = leader.catalog.backups[0].id
        let second = leader.backUp()
        let start = leader.time
        leader.log.apply(.archive(.request(.deleteBackup(first))))
        leader.step()
        #expect(leader.window == [start...leader.time])
        leader.log.apply(.archive(.request(.deleteBackup(second))))
        leader.step()
        #expect(leader.window == [] && leader.wantsBase)
    }

    @Test mutating func `a restore point goes when the window has left it`() {
        let run = leader.runs[0]
        let cut = StreamCut(at: run.last, offset: run.end, in: run.history)
        let point = RestorePoint("p", createdBy: "test", cuts: [cut])
        leader.log.apply(.archive(.request(.createPoint(point))))
        keep(seconds: 1)
        leader.backUp()
        #expect(leader.catalog.points == [point] && leader.catalog.has(point))
        leader.step()
        #expect(leader.catalog.points == [])
    }

    @Test mutating func `a segment that may still be listed is no garbage`() {
        let former = leader.runs[0]
        let next = names.segment(former.segmentCount, of: former)
        leader.failOver(0, .continuation, at: former.end)
        let first = names.segment(0, of: leader.runs[0])
        leader.step(silent: [0])
        leader.step(silent: [0])
        #expect(!leader.catalog.isGarbage(next) && !leader.catalog.isGarbage(first))
        leader.step()
        #expect(leader.catalog.isGarbage(next) && !leader.catalog.isGarbage(first))
        #expect(!leader.catalog.isGarbage(names.segment(former.segmentCount - 1, of: former)))
        #expect(leader.catalog.isGarbage(names.segment(0, of: former)), "it is before the base")
    }

    @Test mutating func `the parts of a backup are garbage only when its job has failed`() {
        let earlier = leader.catalog
        let id = leader.beginBackup()
        let part = names.backup(id, after: earlier.number).part(1)
        #expect(!earlier.isGarbage(part))
        for _ in 0..<3 { leader.step() }
        let running = leader.catalog
        #expect(!running.isGarbage(part))
        leader.log.apply(.endJob(id, .cancelled, at: 0))
        leader.step()
        #expect(leader.catalog.isGarbage(part) && leader.catalog.hasDropped(since: running))
        #expect(!leader.catalog.isGarbage(earlier.folder(of: earlier.backups[0]).index))
    }

    @Test mutating func `things age at most twice as fast as real time`() throws {
        let now: Int64 = 1_800_000_000_000
        let year: Int64 = 365 * 86_400_000
        #expect(leader.catalog.passTime(.zero, to: now) == now)
        #expect(leader.catalog.passTime(.seconds(1), to: now + year) == now + 2_000)
        // The next leader goes on from there.
        var next = try Catalog(wireBytes: leader.catalog.wireBytes)
        #expect(next.passTime(.seconds(1), to: now + year) == now + 4_000)
        #expect(next.passTime(.seconds(1), to: 5) == 5)
        #expect(next.passTime(.seconds(1), to: now + 5_000) == now + 5_000)
    }

    @Test mutating func `each backup gets its own users and settings`() {
        func store() {
            leader.catalog.states.append(
                ListedState(1, after: leader.catalog.number, revision: 7, at: leader.time))
        }
        store()
        #expect([7, 8].map(leader.catalog.needsState) == [false, true])
        leader.backUp()
        #expect(leader.catalog.needsState(of: 7))
        store()
        #expect(!leader.catalog.needsState(of: 7))
    }

    @Test mutating func `old manifests are garbage, and unknown names never`() {
        leader.catalog.number = 100
        #expect(
            [67, 68, 101].map(names.manifest).map(leader.catalog.isGarbage) == [true, false, false])
        let other = ArchiveNames(of: ClusterID(high: 9, middle: 9, low: 9))
        let unknown = [
            other.manifest(1), names.folder + "notes", names.manifest(1) + "-copy",
            names.folder + "segments/a/b/c/d", names.folder + "backups/0/backup", "",
        ]
        #expect(unknown.filter(leader.catalog.isGarbage) == [])
    }

    @Test func `without a manifest, retention frees by the log what it would have freed`() {
        var leader = Leader.withBase()
        let kept = [leader.backUp(.request), leader.backUp()]
        for _ in 0..<3 { leader.step() }
        leader.log.apply(.configure(SettingsChange(\.archiveWindow, .seconds(1))))
        var expected = leader.catalog
        expected.prune(for: leader.log.state, at: leader.time)
        for _ in 0..<3 {
            guard let expiry = leader.catalog.expiry(for: leader.log.state, at: leader.time) else {
                break
            }
            leader.log.apply(.archive(.request(expiry)))
        }
        #expect(leader.catalog.applyingRemovals(of: leader.log.state) == expected)

        // The objects may be gone, so a longer window must not bring them back.
        leader.log.apply(.configure(SettingsChange(\.archiveWindow, .seconds(3_600))))
        leader.step()
        #expect(leader.catalog.backups.map(\.id) == kept)
        #expect(leader.catalog.window.first?.start == expected.window.first?.start)
    }

    @Test func `without a manifest, the parts of a failed backup are freed`() throws {
        var leader = Leader.withBase()
        let id = leader.beginBackup()
        let part = leader.catalog.names.backup(id, after: leader.catalog.number).part(1)
        for _ in 0..<2 { leader.step() }
        #expect(leader.catalog.expiry(for: leader.log.state, at: leader.time) == nil)
        leader.log.apply(.endJob(id, .cancelled, at: leader.time))
        let expiry = try #require(leader.catalog.expiry(for: leader.log.state, at: leader.time))
        leader.log.apply(.archive(.request(expiry)))
        #expect(leader.catalog.applyingRemovals(of: leader.log.state).isGarbage(part))
    }
}
