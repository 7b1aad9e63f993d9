import ArchiveKit
import ArchiveReplay
import ClusterEngine
import ClusterService
import EmberCluster
import KeyArchive
import RDBFormat
import Synchronization
import Testing

/// The stream of a node that archives nothing.
private struct SilentStream: PrimaryStream {
    var hasAppendOnlyLog: Bool { true }

    func history() -> History? { nil }
    func status(comparedWith history: History?) -> StreamStatus? { nil }
    func read(_ history: History, from offset: UInt64, byteLimit: Int) -> [UInt8]? { nil }
    func secure(_ history: History) -> Bool { false }
    func pauseWrites(_ token: UInt64, for duration: Duration) -> Bool { false }
    func markPoint(_ token: UInt64) -> StreamCut? { nil }

    func write(_ keys: [ImportedKey], by rules: WriteRules, in history: History) -> WrittenKeys {
        WrittenKeys()
    }
}

/// The leader's chain of manifests (see "The archive" in KeyArchive/DESIGN.md).
@Suite(.timeLimit(.minutes(10))) struct ArchiveLeaderTests {
    private let store = MemoryStore()
    private let control: ScriptedControl
    private let names: ArchiveNames

    /// The log and the location have the first manifest.
    init() async throws {
        let draft = ViewDraft.one
        control = ScriptedControl(draft)
        names = ArchiveNames(of: draft.state.id)
        try await lead(control) { $0.summary.manifest == 1 }
    }

    private var archive: ArchiveState { control.published.view.state.archive }
    private var manifests: [String] { store.names.filter { $0.hasPrefix(names.manifests) } }

    /// Runs the loops of a new process until the log satisfies the condition.
    private func lead(
        _ control: ScriptedControl, until isDone: @escaping @Sendable (ArchiveState) -> Bool
    ) async throws {
        var settings = ArchiveSettings()
        settings.interval = .milliseconds(5)
        settings.baseBackoff = .milliseconds(50)
        let archive = NodeArchive(
            at: store.location(), url: "test", stream: SilentStream(), settings: settings)
        let service = ClusterService(control: control, keys: StubKeys(), archive: archive)
        let loops = Task { await service.runArchive() }
        while !isDone(control.published.view.state.archive), !Task.isCancelled {
            control.advance(by: .milliseconds(1))
            await Task.yield()
        }
        loops.cancel()
        try await ticking({ control.advance(by: .seconds(1)) }, during: { await loops.value })
    }

    /// Gives the leader a reason for another manifest.
    @Sendable private static func addRequest(to draft: inout ViewDraft) {
        draft.apply(.archive(.request(.deletePoint("p"))))
    }

    @Test func `a clone stops at the manifests of the original, until it is reset`() async throws {
        var copy = ViewDraft.one
        control.publish { copy = $0 }
        let clone = ScriptedControl(copy)
        control.publish(Self.addRequest)
        try await lead(control) { $0.summary.manifest == 2 }

        clone.publish(Self.addRequest)
        try await lead(clone) { $0.trouble?.kind == .diverged }
        #expect(manifests == [1, 2].map(names.manifest))
        clone.publish { $0.apply(.archive(.reset)) }
        try await lead(clone) { $0.summary.manifest == 3 && $0.trouble == nil }
        try await lead(control) { $0.trouble?.kind == .diverged }
        #expect(archive.summary.manifest == 2)
    }

    /// The log of this cluster's survivors, who recover the quorum at this index.
    private func survivors(at index: Revision) -> ScriptedControl {
        var copy = ViewDraft.one
        control.publish { copy = $0 }
        copy.state.assumeLostEntries(before: index)
        copy.applied = index
        return ScriptedControl(copy)
    }

    /// Lets the side that a recovery abandons write the manifests 2 and 3.
    private func writeAbandonedManifests() async throws {
        for number: UInt64 in 2...3 {
            control.publish(Self.addRequest)
            try await lead(control) { $0.summary.manifest == number }
        }
    }

    @Test func `a quorum recovery takes the archive from the abandoned side`() async throws {
        let recovered = survivors(at: 1_000)
        try await writeAbandonedManifests()
        try await lead(recovered) { $0.summary.manifest == 4 }
        let log = recovered.published.view.state.archive
        #expect(log.trouble == nil && !log.awaitsTakeover && log.summary.closingManifest == 4)

        control.publish(Self.addRequest)
        try await lead(control) { $0.trouble?.kind == .diverged }
        #expect(manifests == [1, 2, 3, 4].map(names.manifest))
        recovered.publish(Self.addRequest)
        try await lead(recovered) { $0.summary.manifest == 5 }
    }

    @Test func `a takeover whose reply was lost is recorded`() async throws {
        let recovered = survivors(at: 1_000)
        try await writeAbandonedManifests()
        store.fail { $0.kind == .create ? .lostReply : nil }
        try await lead(recovered) { $0.summary.manifest > 1 || $0.trouble?.kind == .diverged }
        #expect(recovered.published.view.state.archive.summary.manifest == 4)
    }

    @Test func `a takeover fails the backup that was running`() async throws {
        let recovered = survivors(at: 1_000)
        try await writeAbandonedManifests()
        let id = JobID(high: 0x7001, low: 1 << 63)
        let kind = Job.Kind.archive(ArchiveRequest(.backup(BackupRequest())))
        let job = Job(id: id, kind: kind, createdAt: 1, createdBy: "test")
        recovered.publish { $0.apply(.createJob(job)) }
        try await lead(recovered) { $0.summary.manifest == 4 }
        let status = try #require(recovered.published.view.state.jobs[id]?.status)
        #expect(status.isEnded && status != .succeeded)
    }

    @Test func `an earlier recovery never takes the archive from a later one`() async throws {
        let earlier = survivors(at: 1_000)
        try await lead(survivors(at: 2_000)) { $0.summary.manifest == 2 }
        try await lead(earlier) { $0.trouble?.kind == .diverged }
        #expect(manifests == [1, 2].map(names.manifest))
    }

    @Test func `a recovery does not take an emptied location`() async throws {
        try store.remove(manifests)
        try await lead(survivors(at: 1_000)) { $0.trouble?.kind == .diverged }
        #expect(manifests.isEmpty)
    }

    @Test func `a recovery does not take an archive that had diverged`() async throws {
        control.publish { $0.apply(.archive(.report(ArchiveTrouble(.diverged, "a clone")))) }
        #expect(!survivors(at: 1_000).published.view.state.archive.awaitsTakeover)
    }

    @Test func `a deposed leader records nothing, and its successor goes on`() async throws {
        let control = control
        let second = names.manifest(2)
        store.fail { call in
            guard call.kind == .create, call.name == second else { return nil }
            control.publish { draft in
                draft.apply(.archive(.claim(writer: 99)))
                draft.raftRole = .follower
            }
            return nil
        }
        control.publish(Self.addRequest)
        try await lead(control) { $0.writers.last == 99 }
        #expect(archive.summary.manifest == 1 && manifests.last == second)

        store.heal()
        let deposed = archive.writers[archive.writers.count - 2]
        control.publish { $0.raftRole = .leader }
        try await lead(control) { $0.summary.manifest == 2 }
        #expect(archive.summary.writer == deposed && archive.pending.isEmpty)
        #expect(archive.trouble == nil)
    }

    @Test func `a manifest whose reply was lost is recorded, and not written twice`() async throws {
        store.fail { $0.kind == .create ? .lostReply : nil }
        control.publish(Self.addRequest)
        try await lead(control) { $0.summary.manifest == 2 }
        #expect(store.calls.count { $0.kind == .create && $0.name == names.manifest(2) } == 1)
    }

    @Test func `a reset keeps the backups whose manifests are lost`() async throws {
        let ids = (1...2).map { JobID(high: 0x7000 + $0, low: 1 << 63) }
        let folders = ids.map { names.backup($0, after: 0) }
        let cluster = control.published.view.state.id
        let index = BackupIndex(ids[0], of: cluster, state: SavedState(bytes: [], wasClosed: false))
        try await store.location().write(index, to: folders[0])
        try store.create(folders[1].index, [1, 2, 3])
        try store.remove(manifests)
        control.publish { $0.apply(.archive(.reset)) }
        try await lead(control) { $0.summary.manifest == 2 }
        let catalog = try #require(await store.location().catalog(of: cluster))
        #expect(
            catalog.backups.map(\.id) == ids && catalog.backups.map(\.isDamaged) == [false, true])
        #expect(!folders.contains { catalog.isGarbage($0.index) })
    }

    @Test func `a verification that finishes during a write ends after the next one`() async throws
    {
        let control = control
        let cluster = control.published.view.state.id
        let backup = JobID(high: 0x7001, low: 1 << 63)
        let index = BackupIndex(backup, of: cluster, state: SavedState(bytes: [], wasClosed: false))
        try await store.location().write(index, to: names.backup(backup, after: 0))
        let request = ArchiveRequest(.verify(ArchiveReading(backup, of: cluster, at: 0)))
        let id = JobID(high: 0x7002, low: 1 << 63)
        let job = Job(id: id, kind: .archive(request), createdAt: 1, createdBy: "test")
        control.publish { draft in
            draft.apply(.createJob(job))
            // The reset makes the leader list the backup in its second manifest.
            draft.apply(.archive(.reset))
        }
        let second = names.manifest(2)
        store.fail { call in
            guard call.kind == .create, call.name == second else { return nil }
            control.publish { $0.apply(.steerArchiveJob(id, .verified(.all, ArchiveCounts()))) }
            return nil
        }
        try await lead(control) { _ in control.published.view.state.jobs[id]?.status != .running }
        #expect(control.published.view.state.jobs[id]?.status == .succeeded)
        let catalog = try #require(await store.location().catalog(of: cluster))
        #expect(catalog.backup(backup)?.verifiedAt != nil)
    }

    @Test func `a dead location is reported, and its return too`() async throws {
        store.fail { _ in .refusal }
        try await lead(control) { $0.trouble?.kind == .unavailable }
        store.heal()
        try await lead(control) { $0.trouble == nil }
    }

    @Test func `a location that is emptied under its leader gets no manifest`() async throws {
        let control = control
        let store = store
        control.publish(Self.addRequest)
        try await lead(control) { archive in
            if archive.summary.manifest == 2, archive.pending.isEmpty {
                try? store.remove(store.names)
                control.publish(Self.addRequest)
            }
            return archive.trouble?.kind == .diverged || archive.summary.manifest > 2
        }
        #expect(archive.summary.manifest == 2 && manifests == [])
    }

    /// Has the leader list a backup without parts, and returns its id and its only object.
    private func addBackup() async throws -> (id: JobID, object: String) {
        let id = JobID(high: 0x7001, low: 1 << 63)
        let folder = names.backup(id, after: 0)
        let cluster = control.published.view.state.id
        let index = BackupIndex(id, of: cluster, state: SavedState(bytes: [], wasClosed: false))
        try await store.location().write(index, to: folder)
        control.publish { $0.apply(.archive(.reset)) }
        try await lead(control) { $0.summary.backupCount == 1 }
        return (id, folder.index)
    }

    @Test func `a lost object is reported, and its return too`() async throws {
        let object = try await addBackup().object
        let bytes = store[object]
        store[object] = nil
        try await lead(control) { $0.summary.damage != nil }
        #expect(archive.summary.damage == "the object \(object) is missing")
        store[object] = bytes
        try await lead(control) { $0.summary.damage == nil }
    }

    @Test func `damage is reported also while no manifest can be written`() async throws {
        let object = try await addBackup().object
        let bytes = store[object]
        store.fail { $0.kind == .create ? .refusal : nil }
        store[object] = nil
        try await lead(control) { $0.summary.damage != nil }
        #expect(archive.isUnavailable)
        // The next leader does not take the damage back before it has looked.
        let rounds = Atomic(0)
        try await lead(control) {
            $0.summary.damage == nil || rounds.add(1, ordering: .relaxed).newValue > 500
        }
        #expect(archive.summary.damage != nil)
        store[object] = bytes
        store.heal()
        try await lead(control) { $0.trouble == nil && $0.summary.damage == nil }
    }

    @Test func `a full location is freed without a manifest`() async throws {
        let (id, object) = try await addBackup()
        store.fail { $0.kind == .create ? .refusal : nil }
        control.publish { $0.apply(.archive(.request(.deleteBackup(id)))) }
        try await lead(control) { [store] in store[object] == nil && $0.summary.backupCount == 0 }
        store.heal()
        try await lead(control) { $0.pending.isEmpty && $0.trouble == nil }
        #expect(archive.summary.damage == nil)
    }

    @Test func `refused deletions are reported until they work`() async throws {
        let (id, object) = try await addBackup()
        store.fail { $0.kind == .remove ? .refusal : nil }
        control.publish { $0.apply(.archive(.request(.deleteBackup(id)))) }
        try await lead(control) { $0.summary.maintenanceError != nil }
        #expect(archive.summary.maintenanceError?.hasPrefix("cannot delete old") == true)
        store.heal()
        try await lead(control) { [store] in
            $0.summary.maintenanceError == nil && store[object] == nil
        }
    }

    @Test func `a sweep that is left over spares an older copy of the archive`() async throws {
        let (id, object) = try await addBackup()
        let copy = store.names
        let isReplaced = Atomic(false)
        // The older copy arrives while a sweep fails, so the next sweep sees it from its start.
        store.fail { [store] call in
            guard call.kind == .remove, call.name == object else { return nil }
            for name in store.names where !copy.contains(name) { store[name] = nil }
            store.heal()
            isReplaced.store(true, ordering: .relaxed)
            return .refusal
        }
        control.publish { $0.apply(.archive(.request(.deleteBackup(id)))) }
        let rounds = Atomic(0)
        try await lead(control) { _ in
            guard isReplaced.load(ordering: .relaxed) else { return false }
            // Each round is a millisecond, so the sweep is due many times.
            return rounds.add(1, ordering: .relaxed).newValue > 2_000
        }
        #expect(store[object] != nil)
    }
}
