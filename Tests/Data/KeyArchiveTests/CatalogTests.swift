import ArchiveKit
import EmberCluster
import KeyArchive
import Testing

/// The window claims only the times that the archive has.
@Suite struct CatalogTests {
    private var leader = Leader.withBase()

    @Test mutating func `the window begins when the streams have passed the base`() {
        leader = Leader()
        #expect(leader.wantsBase)
        let id = leader.beginBackup()
        leader.step()
        #expect(!leader.wantsBase)
        leader.finishBackup(id)
        leader.step(silent: [1])
        #expect(leader.window == [] && !leader.wantsBase)
        leader.step()
        #expect(leader.window == [leader.time...leader.time])
        #expect(leader.log.state.archive.summary.window == leader.window.last)
    }

    @Test mutating func `a silent shard holds the window back only if it has slots`() {
        leader.step(silent: [2])
        let end = leader.time
        leader.step(silent: [1])
        #expect(leader.window.last?.upperBound == end)
        leader.step(idle: [0, 1, 2])
        #expect(leader.window.last?.upperBound == leader.time)
    }

    @Test mutating func `time alone is no news, once the window has passed the last write`() {
        leader.step(silent: [1, 2])
        for isNews in [true, false] {
            let last = leader.catalog
            leader.step(idle: [0, 1, 2])
            #expect(leader.catalog.hasNews(since: last) == isNews)
        }
    }

    @Test mutating func `the reports of a deposed primary are not listed`() {
        let end = leader.time
        leader.log.replacePrimary(of: 0)
        leader.step()
        #expect(leader.window.last?.upperBound == end)
    }

    @Test mutating func `a run that does not follow the last one is not listed`() {
        let position = leader.catalog.summary.positions[leader.log.shards[0]]
        leader.runs[0] = StreamRun(99, in: leader.runs[0].history, after: 1, basis: 98)
        leader.step()
        #expect(leader.catalog.summary.positions[leader.log.shards[0]] == position)
    }

    @Test(arguments: [(200, true), (199, false)] as [(UInt64, Bool)])
    mutating func `a fork before the base is a gap`(fork: UInt64, goesOn: Bool) {
        let window = leader.window
        leader.failOver(0, .continuation, at: fork)
        leader.step()
        #expect(leader.window == (goesOn ? [window[0].lowerBound...leader.time] : window))
        #expect(leader.wantsBase != goesOn)
    }

    @Test mutating func `a backup whose last writes a failover has lost is no base`() {
        let id = leader.beginBackup(.request)
        leader.step()
        leader.finishBackup(id)
        leader.failOver(0, .continuation, at: leader.runs[0].knownEnd - 1)
        leader.step()
        #expect(leader.catalog.backup(id) != nil && leader.catalog.backup(id)?.base == nil)
        #expect(leader.window.last?.upperBound == leader.time)
    }

    @Test mutating func `a backup that began before a gap does not end that gap`() {
        let window = leader.window
        let id = leader.beginBackup()
        leader.step(silent: [0])
        leader.failOver(0, .gap, at: 5_000)
        leader.step()
        leader.finishBackup(id)
        leader.step()
        #expect(leader.window == window && leader.wantsBase)
        leader.backUp()
        #expect(leader.window == window + [leader.time...leader.time])
    }

    @Test(arguments: [false, true])
    mutating func `a gap of a spare counts only while slots move`(isMoving: Bool) {
        if isMoving { _ = leader.log.beginMove(of: SlotSet(keySlot("b")), from: 0, to: 2) }
        leader.failOver(2, .gap, at: 5_000)
        leader.step()
        #expect((leader.window.last?.upperBound == leader.time) != isMoving)
    }

    @Test(arguments: [0, 2])
    mutating func `an empty restart needs no base, and skips the times of its slots`(shard: Int) {
        leader.failOver(shard, .empty, at: 0)
        leader.step()
        #expect(leader.window.count == (shard == 0 ? 2 : 1) && !leader.wantsBase)
        #expect(leader.window.last?.upperBound == leader.time)
    }

    @Test mutating func `a drained shard is awaited until its stream shows the move`() {
        let all = leader.log.state.slots.slots(of: leader.log.shards[1])
        leader.log.commitMove(leader.log.beginMove(of: all, from: 1, to: 2))
        let end = leader.time
        leader.step(silent: [1])
        #expect(leader.window.last?.upperBound == end)
        var early = leader
        leader.step()
        leader.step(silent: [1])
        #expect(leader.window.count == 1 && leader.window[0].upperBound == leader.time)

        early.log.apply(.removeNode(early.log.state.shards[early.log.shards[1]]!.primary))
        early.step(silent: [1])
        #expect(early.window.map(\.upperBound) == [end, early.time])
    }

    @Test mutating func `a drained shard that dies leaves a gap, and the window goes on`() {
        let all = leader.log.state.slots.slots(of: leader.log.shards[1])
        leader.log.commitMove(leader.log.beginMove(of: all, from: 1, to: 2))
        let end = leader.time
        while leader.time < end + 7_000 { leader.step(silent: [1]) }
        #expect(leader.window.map(\.upperBound) == [end], "it still reports its run")
        leader.runs[1].segmentCount = 0
        leader.step(silent: [1])
        #expect(leader.window.map(\.upperBound) == [end, leader.time])
    }

    @Test(arguments: [false, true])
    mutating func `the unarchived time of a lost shard becomes a gap`(isRemovedFirst: Bool) throws {
        let lost = try #require(leader.log.state.shards[leader.log.shards[1]])
        let slots = leader.log.state.slots.slots(of: lost.id)
        let window = leader.window
        leader.runs[1].segmentCount = 0
        for _ in 0..<20 { leader.step(silent: [1]) }
        leader.log.apply(.unassignSlots(slots, from: lost.id))
        leader.log.apply(.releaseSlots(lost.id, upTo: .max))
        if isRemovedFirst { leader.log.apply(.removeNode(lost.primary)) }
        for _ in 0..<10 { leader.step(silent: [1]) }
        #expect(leader.window == window)

        leader.log.apply(.assignSlots([SlotAssignment(shard: leader.log.shards[0], slots: slots)]))
        leader.step(silent: [1])
        #expect(leader.window == window + [leader.time...leader.time])
    }

    /// The shard is lost after the backup that should end a gap. Either its clock was an hour
    /// ahead, or the archive has not passed its part of that backup.
    @Test(arguments: [false, true], [false, true])
    mutating func `a lost shard does not hold the next window up`(wasAhead: Bool, isRemoved: Bool)
        throws
    {
        let lost = leader.log.shards[1]
        let slots = leader.log.state.slots.slots(of: lost)
        leader.failOver(1, .gap, at: 5_000)
        leader.step()
        let id = leader.beginBackup()
        leader.step()
        leader.finishBackup(id)
        if wasAhead {
            leader.runs[1].knownEnd += 100
            leader.runs[1].knownTime += 3_600_000
        }
        leader.step(silent: [1])
        leader.runs[1].segmentCount = 0
        leader.log.apply(.unassignSlots(slots, from: lost))
        leader.log.apply(.releaseSlots(lost, upTo: .max))
        if isRemoved {
            leader.log.apply(.removeNode(try #require(leader.log.state.shards[lost]).primary))
        }
        leader.log.apply(.assignSlots([SlotAssignment(shard: leader.log.shards[0], slots: slots)]))
        for _ in 0..<7 { leader.step(silent: [1]) }
        #expect(leader.wantsBase)
        let base = leader.beginBackup()
        leader.step(silent: [1])
        leader.finishBackup(base)
        leader.step(silent: [1])
        #expect(leader.window.last == leader.time...leader.time)
    }

    @Test mutating func `unassigning the slots of a living shard leaves no gap`() {
        let shard = leader.log.shards[1]
        leader.log.apply(.unassignSlots(leader.log.state.slots.slots(of: shard), from: shard))
        leader.step()
        #expect(leader.window.map(\.upperBound) == [leader.time])
    }

    @Test mutating func `the window ends while the continuous archive is off`() {
        let window = leader.window
        for isOn in [false, true] {
            leader.log.apply(.configure(SettingsChange(\.archivesContinuously, isOn)))
            leader.step()
            #expect(leader.window == window && leader.catalog.summary.positions.isEmpty)
        }
    }

    @Test mutating func `an adopted chain keeps its window, and goes on after a new base`() {
        let window = leader.window
        leader.log.apply(.archive(.reset))
        leader.log.apply(.archive(.claim(writer: TopologyLog.writer)))
        leader.catalog.adopt(after: 50, at: leader.time)
        leader.step()
        #expect(leader.catalog.number == 51 && leader.catalog.summary.positions.isEmpty)
        leader.runs = (0..<3).map { leader.newRun(of: $0, .gap, at: 9_000) }
        leader.step()
        #expect(leader.window == window && leader.wantsBase)
        leader.backUp()
        #expect(leader.window == window + [leader.time...leader.time])
    }

    @Test mutating func `a base is replaced after its interval`() {
        leader.time += 86_000_000
        #expect(!leader.wantsBase)
        leader.time += 400_000
        #expect(leader.wantsBase)
    }

    @Test mutating func `a restore point has the users that were listed while it was created`() {
        let run = leader.runs[0]
        let cut = StreamCut(at: run.last, offset: run.end, in: run.history)
        let point = RestorePoint("p", createdBy: "test", cuts: [cut])
        leader.catalog.states = [
            ListedState(1, after: 1, revision: 3, at: 0),
            ListedState(2, after: 2, revision: 4, at: point.time + 5),
        ]
        leader.log.apply(.archive(.request(.createPoint(point))))
        leader.backUp()
        #expect(leader.catalog.state(at: point.time)?.revision == 4)
    }

    @Test mutating func `the last manifest has the whole catalog`() async throws {
        leader.log.open(keySlot("b"), from: 0, to: 2)
        let point = RestorePoint("p", createdBy: "test", cuts: [])
        leader.log.apply(.archive(.request(.createPoint(point))))
        leader.catalog.states.append(ListedState(1, after: 2, revision: 3, at: 4))
        leader.runs[0].flushes = [leader.time]
        _ = leader.beginBackup(.schedule("s"))
        let location = MemoryStore(pageSize: 2).location()
        #expect(try await location.catalog(of: leader.catalog.cluster) == nil)
        for _ in 0..<5 {
            leader.step()
            try await location.write(leader.catalog)
        }
        #expect(try await location.catalog(of: leader.catalog.cluster) == leader.catalog)
        #expect(try await location.clusters() == [leader.catalog.cluster])
    }

    @Test mutating func `a manifest with numbers that would overflow is damaged`() async throws {
        leader.catalog.time = .min
        let catalog = leader.catalog
        let location = MemoryStore().location()
        try await location.write(catalog)
        let error = await #expect(throws: ArchiveError.self) {
            try await location.catalog(of: catalog.cluster)
        }
        #expect(error?.description.contains(catalog.names.manifest(catalog.number)) == true)
    }
}
