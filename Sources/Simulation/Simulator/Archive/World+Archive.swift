// The archive's part of processes, and the phases of a run that are about it (see "The archive" in
// KeyArchive/DESIGN.md).

import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import KeyArchive
import Keyspace
import NodeDriver

/// The state of a run with an ``ArchivePlan``.
final class ArchiveRun {
    let plan: ArchivePlan
    let bucket: SimBucket
    let recorder = StreamRecorder()
    /// Of the last process of each node, by the number of the node.
    var archives: [Int: NodeArchive] = [:]
    /// A time at which all ``SavedKeys`` were as they were created, in Unix milliseconds.
    var savedAt: Int64?
    /// Those that a shard has refused, because it has no replica.
    var refusedKeys: Set<[UInt8]> = []
    /// When a client has flushed keys, or a node has lost its key files, in Unix milliseconds.
    var removalTimes: [Int64] = []
    /// The moments that a restore can undo the mistake with.
    var moments: [RestoreMoment] = []
    /// The number of operators whose job the log does not have yet.
    var insistingCount = 0
    var lostShard: LostShard?
    /// The objects that faults have removed or changed, also those that are back.
    var damagedObjects: [ListedObjects.Object] = []

    init(_ plan: ArchivePlan, _ streams: RandomStreams) {
        self.plan = plan
        bucket = SimBucket(random: streams.stream("bucket"))
    }

    /// Whether a fault explains an error that names this object.
    func hasDamaged(_ name: String) -> Bool { damagedObjects.contains { $0.isCalled(name) } }
}

extension World {
    /// In nanoseconds. A shard may wait ten seconds for its members, and a copy much longer.
    private static let archiveLimit: Int64 = 60_000_000_000

    /// The true time in Unix milliseconds.
    var wallMilliseconds: Int64 { SimClock(offset: 0).wallMilliseconds(at: time) }

    /// No wall clock has been wrong by more milliseconds so far.
    var largestWallError: Int64 { nodes.reduce(0) { max($0, $1.clock.largestWallError) } }

    /// The location as it is now, for a checker. Its requests take no time, and never fail.
    ///
    /// - Parameter isRepaired: Whether the objects that faults have damaged are put back in it.
    func copyOfLocation(isRepaired: Bool = false) -> ArchiveLocation? {
        guard let run = storage.archive, !isOver else { return nil }
        let copy = SimBucket(random: SplitMix64(seed: 0))
        copy.objects = run.bucket.objects
        copy.pageSize = .max
        for (name, bytes) in run.bucket.originals where isRepaired { copy.objects[name] = bytes }
        let store = SimObjectStore(world: self, bucket: copy)
        return location(in: store, sizes: run.plan.sizes, knowing: .upcoming)
    }

    private func location(
        in store: SimObjectStore, sizes: ObjectSizes, knowing level: FeatureLevel
    ) -> ArchiveLocation {
        var location = ArchiveLocation(store, codec: PlainCodec(), sizes: sizes)
        location.versions = FormatVersions.archive.known(at: level)
        return location
    }

    // MARK: Processes

    /// Gives a new process its location. The services that are made later have it.
    func openArchive(at node: SimNode, _ process: SimProcess) {
        guard let run = storage.archive else { return }
        let store = SimObjectStore(world: self, bucket: run.bucket, process: node.processID)
        run.archives[node.index] = NodeArchive(
            at: location(in: store, sizes: run.plan.sizes, knowing: node.highestLevel),
            url: "sim://bucket", stream: primaryStream(of: process, on: node),
            settings: run.plan.settings)
        run.recorder.observe(process, of: node)
        spawn(on: node) { api in await api.service.runArchive() }
        guard plan.losesShard else { return }
        spawn(on: node) { api in await ShardRecoveryRunner(api.service).run() }
    }

    // MARK: Before the faults

    /// Writes the ``SavedKeys``, and waits until the window has them.
    func prepareArchive() {
        guard let archive = storage.archive, violation == nil else { return }
        enter("archive")
        propose(.configure(SettingsChange(\.archiveWindow, archive.plan.window)), at: nodes[0])
        changeSavedKeys { $0.creation(isLarge: archive.plan.hasLargeValue && $1 == 1) }
        // Each primary writes a mark meanwhile.
        run(for: 300_000_000)
        let savedAt = wallMilliseconds
        archive.savedAt = savedAt
        awaitWindow(through: savedAt)
        guard archive.plan.hasMistake, violation == nil else { return }
        archive.moments = [.time(reference?.state.archive.summary.window?.upperBound ?? savedAt)]
        addMoments(to: archive)
        checker(RestoreChecker.self)?.noteSavedKeys(in: self)
        changeSavedKeys { kind, _ in kind.mistake }
        checker(RestoreChecker.self)?.noteSavedKeys(in: self)
        // No failure may undo the mistake, so all disks and replicas get it.
        run(for: 2_200_000_000)
    }

    private func changeSavedKeys(by command: (SavedKeys, _ keyIndex: Int) -> [String]) {
        var rest = SavedKeys.allCases.flatMap { kind in
            kind.names(in: plan.keyspace).enumerated().map {
                ($1, plan.keyspace.database(at: $0), command(kind, $0))
            }
        }
        let isDone = run(for: Self.archiveLimit) { [self] in
            // Only a slot that nobody moves can be written without a client.
            guard reference?.state.jobs.allSatisfy(\.isAtRest) == true, isConverged else {
                return false
            }
            for node in nodes {
                guard let process = node.process else { continue }
                refresh(node, process)
                rest.removeAll { name, database, words in
                    guard process.gate.mayServe, process.gate.serves(keySlot(name, in: database))
                    else {
                        return false
                    }
                    let reply = execute(words[0], name, Array(words[1...]), in: database, at: node)
                    if reply.hasPrefix("-NOREPLICAS") { storage.archive?.refusedKeys.insert(name) }
                    return true
                }
                process.keyDisk?.commit()
            }
            storage.archive?.recorder.capture(in: self)
            return rest.isEmpty
        }
        if !isDone { fail(.setupTimedOut, "nobody takes the saved keys: \(differences)") }
    }

    private func addMoments(to archive: ArchiveRun) {
        spawn(on: nodes[0]) { [self] api in
            for _ in 0..<20 where await createPoint(named: "before", through: api) {
                storage.archive?.moments.append(.point("before"))
                break
            }
            let job = await start(.backup(BackupRequest()), through: api, waiting: .seconds(30))
            if let job, job.status == .succeeded {
                storage.archive?.moments.append(.backup(job.id))
            }
        }
        let isDone = run(for: Self.archiveLimit) { archive.moments.count == 3 }
        if !isDone { fail(.archiveStuck, "a healthy cluster has made only \(archive.moments)") }
    }

    private func awaitWindow(through end: Int64) {
        let isDone = run(for: Self.archiveLimit) { [self] in
            guard let state = reference?.state, state.archiveJobs.isEmpty,
                storage.archive?.insistingCount == 0
            else { return false }
            return state.archive.summary.window?.upperBound ?? 0 >= end
                && state.archive.trouble == nil
        }
        guard !isDone, let state = reference?.state else { return }
        let jobs = state.archiveJobs.map { "\($0.id) \($0.job.phase) \($0.job.blockers)" }
        fail(.archiveStuck, "the window does not reach \(end): \(state.archive), jobs \(jobs)")
    }

    // MARK: After the faults

    /// Once all is healed, the window reaches the present, the jobs end, and garbage goes. Then the
    /// continuous archive is turned off, so that the cluster can come to rest.
    func finishArchive() {
        guard let archive = storage.archive, violation == nil else { return }
        enter("archive heals")
        archive.bucket.failureShare = 0
        let healedAt = wallMilliseconds
        configure(\.archivesContinuously, to: true)
        awaitWindow(through: healedAt)
        awaitScrubber(through: healedAt)
        guard let checker = checker(ArchiveChecker.self), violation == nil else { return }
        checker.audit(count: 9, in: self)
        checker.auditRestorable(in: self)
        if !recovery.forces.isEmpty { checker.auditLatest(in: self) }
        executor.drain()

        let former = archive.bucket.objects.names
        configure(\.archiveWindow, to: .seconds(1))
        var garbage = former
        for _ in 0..<40 where !garbage.isEmpty && violation == nil {
            run(for: 500_000_000)
            garbage = checker.garbage(among: former, in: self)
        }
        if let name = garbage.first {
            fail(.archiveStuck, "no manifest lists \(name), and it stays")
        }
        configure(\.archivesContinuously, to: false)
    }

    /// The limit is many times the interval in which the scrubber reads all objects.
    private func awaitScrubber(through end: Int64) {
        let deadline = time + Self.archiveLimit
        while violation == nil,
            let work = checker(DamageChecker.self)?.openWork(toReach: end, in: self)
        {
            guard time < deadline else {
                return fail(.scrubberMisjudges, "long after the faults, \(work)")
            }
            run(for: 500_000_000)
        }
    }

    private func configure<Value: Equatable>(
        _ field: WritableKeyPath<ClusterSettings, Value>, to value: Value
    ) {
        func isSet() -> Bool { reference?.state.settings[keyPath: field] == value }
        for node in members + members where !isSet() && violation == nil {
            propose(.configure(SettingsChange(field, value)), at: node)
            run(for: 5_000_000_000, until: isSet)
        }
        if !isSet() {
            fail(.notConverged, "a setting of the archive is not changed: \(differences)")
        }
    }
}

extension Job {
    /// Whether it has ended, or moves no slots.
    fileprivate var isAtRest: Bool {
        if case .migration = kind { status.isEnded } else { true }
    }
}
