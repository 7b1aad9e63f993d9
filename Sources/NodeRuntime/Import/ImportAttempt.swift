import ClusterEngine
import ClusterService
import EmberCluster
import HostSystem
import KeyImport
import Logging
import NIOCore

/// One copy of all keys, and of what changes from then on.
///
/// An ``ImportLoop`` copies on its thread. This value watches it, the log and the operator.
struct ImportAttempt {
    private let run: ImportRun
    private let loop: any EventLoop
    private let sources: [SourceDoor]
    private let copy: NIOLoopBound<ImportLoop>
    /// When the copy began to follow the source.
    private var followsSince: Instant?
    /// When the writers of the source were held back; nil while they write.
    private var heldSince: Instant?

    /// The number of keys is told to the log so often. Each time is an entry.
    private static let countInterval = Duration.seconds(5)
    /// A node that hears nothing from the log for so long writes no more keys: the job may have
    /// ended, and clients may write to the cluster by now.
    private static let contactLimit = Duration.seconds(30)
    /// Writers of the source wait no longer for the cluster to take their last changes.
    private static let cutOverLimit = Duration.seconds(60)
    /// The source lets them go by itself after this, if it cannot be reached then.
    private static let pauseTime = Duration.seconds(120)
    /// The primaries have so long to take the last keys.
    private static let lastKeyLimit = Duration.seconds(3)
    /// Clients need some time to go to the cluster. The log has half of it to take the end.
    private static let pauseAfterImport = Duration.seconds(600)

    init(
        of run: ImportRun, from sources: [SourceDoor], on loop: any EventLoop
    ) async throws(ImportError) {
        self.run = run
        self.loop = loop
        self.sources = sources
        let (order, credentials, window, disk) =
            (run.order, run.credentials, run.window, run.disk)
        let routes = ImportRoutes(run.service.view.state)
        var file: SourceFile?
        if case .file(let name) = order.source { file = try SourceFile(name, on: disk) }
        let copy = try? await loop.submit { [file] in
            let session: ImportSession
            var copy: ImportLoop
            switch file {
            case nil:
                session = ImportSession(
                    from: sources.map(\.address), credentials, isPartial: order.isPartial)
                copy = ImportLoop(session, on: loop, showing: window)
            case let file?:
                session = ImportSession(fileOf: file.byteCount, isPartial: order.isPartial)
                copy = ImportLoop(session, on: loop, showing: window) {
                    ImportFile(file, on: loop, report: $0)
                }
            }
            copy.follow(routes)
            copy.start(writingUntil: NodeClock.now().advanced(by: Self.contactLimit))
            return NIOLoopBound(copy, eventLoop: loop)
        }.get()
        guard let copy else { preconditionFailure("the thread of the import has ended") }
        self.copy = copy
    }

    func hasFollowed(for time: Duration) -> Bool {
        followsSince.map { $0.duration(to: NodeClock.now()) >= time } ?? false
    }

    /// - Parameter advice: What the operator should know when the copy follows the source.
    /// - Returns: Why the copy must begin anew; nil when the job has ended.
    mutating func takeOver(_ advice: String?) async throws(ImportError) -> String? {
        let result: Result<String?, ImportError>
        do throws(ImportError) { result = .success(try await watch(advice)) } catch {
            result = .failure(error)
        }
        await stopCopy()
        if heldSince != nil, run.state?.status != .succeeded {
            await SourceDoor.resumeWriters(of: sources)
        }
        return try result.get()
    }

    /// Returns when no key is on its way to the cluster.
    private func stopCopy() async {
        let end = NodeClock.now().advanced(by: Self.lastKeyLimit)
        try? await loop.submit { [copy] in copy.value.halt() }.get()
        while NodeClock.now() < end,
            (try? await loop.submit({ [copy] in copy.value.isWriting }).get()) == true
        {
            await run.pause(.milliseconds(10))
        }
        try? await loop.submit { [copy] in copy.value.stop() }.get()
    }

    private mutating func watch(_ advice: String?) async throws(ImportError) -> String? {
        var state = run.service.view.state
        var countedAt = NodeClock.now()
        while run.isRunning {
            await run.pause()
            let latest = run.service.view.state
            if let loss = latest.lossOfKeys(since: state) { return loss }
            if latest.revision != state.revision {
                loop.execute { [copy] in copy.value.follow(ImportRoutes(latest)) }
            }
            state = latest
            let (progress, end) = (run.window.value.progress, run.window.value.end)
            switch end {
            case .anew(let reason): return reason
            case .failed(let error): throw error
            case .finished: return await recordSuccess(progress, state)
            case nil: break
            }
            if countedAt.duration(to: NodeClock.now()) >= Self.countInterval,
                await run.noteKeys(progress.keyCount)
            {
                countedAt = NodeClock.now()
                let deadline = countedAt.advanced(by: Self.contactLimit)
                loop.execute { [copy] in copy.value.write(until: deadline) }
            }
            if progress.phase == .following, let reason = await follow(advice) { return reason }
            if let heldSince, heldSince.duration(to: NodeClock.now()) > Self.cutOverLimit,
                (try? await loop.submit({ [copy] in copy.value.goOn() }).get()) == true
            {
                let trouble = progress.trouble ?? "\(progress.waitingKeyCount) keys are missing"
                await giveUpCutOver("not within a minute: \(trouble)")
            }
        }
        return nil
    }

    // MARK: Cutting over

    /// Waits for the operator, and then cuts over.
    ///
    /// - Returns: Why the copy must begin anew, if it must.
    private mutating func follow(_ advice: String?) async -> String? {
        followsSince = followsSince ?? NodeClock.now()
        let phase = run.state?.phase
        if phase == ImportOrder.cutOverPhase { return await cutOver() }
        if phase != ImportProgress.Phase.following.rawValue, await run.confirm(.following) {
            await run.noteObstacle(advice)
        }
        return nil
    }

    private mutating func cutOver() async -> String? {
        await run.noteObstacle(nil)
        heldSince = NodeClock.now()
        do throws(ImportError) {
            for source in sources { try await source.pauseWriters(for: Self.pauseTime) }
            let present = try await run.findSources(besides: sources, on: loop)
            guard Set(present.map(\.address)) == Set(sources.map(\.address)) else {
                return "the source has other primaries now"
            }
            var offsets: [Int64] = []
            for source in sources { offsets.append(try await source.offset()) }
            try? await loop.submit { [copy, offsets] in copy.value.finish(at: offsets) }.get()
        } catch {
            await giveUpCutOver("\(error)")
        }
        return nil
    }

    private mutating func giveUpCutOver(_ reason: String) async {
        run.log.warning("no cut-over", metadata: ["reason": "\(reason)"])
        await SourceDoor.resumeWriters(of: sources)
        heldSince = nil
        if await run.confirm(.following) { await run.noteObstacle("no cut-over: \(reason)") }
    }

    /// The cluster has every key. Writers of the source wait until the log knows that, too.
    ///
    /// - Returns: Why the copy must begin anew, if it must.
    private func recordSuccess(
        _ progress: ImportProgress, _ state: ClusterState
    ) async -> String? {
        var deadline = Instant.distantFuture
        if let heldSince {
            deadline = await prolongPause(since: heldSince)
            guard heldSince.duration(to: NodeClock.now()) < Self.pauseTime else {
                return "the source has let its writers go on too early"
            }
        }
        let doors = ClusterDoors(run: run, loop: loop)
        let count = run.order.merges ? nil : try? await doors.keyCount()
        await run.noteKeys(count ?? progress.copiedKeyCount)
        if let loss = run.service.view.state.lossOfKeys(since: state) { return loss }
        let isDone = await run.end(.succeeded, by: deadline)
        // The log may still take the end. After this entry it does not.
        if run.isRunning, await run.confirm(.cuttingOver) {
            return "the log did not answer in time"
        }
        run.log.info(
            "import ended",
            metadata: [
                "keys": "\(count ?? progress.copiedKeyCount)", "succeeded": "\(isDone)",
            ])
        return nil
    }

    /// - Returns: By when the log must have the end, while the writers of all sources wait.
    private func prolongPause(since heldSince: Instant) async -> Instant {
        let now = NodeClock.now()
        do throws(ImportError) {
            for source in sources { try await source.pauseWriters(for: Self.pauseAfterImport) }
            return now.advanced(by: Self.pauseAfterImport / 2)
        } catch {
            return heldSince.advanced(by: Self.pauseTime * 3 / 4)
        }
    }
}

extension ClusterState {
    /// Why a shard may lack keys that it had taken; nil if none does.
    fileprivate func lossOfKeys(since former: ClusterState) -> String? {
        for shard in former.shards where shards[shard.id]?.primary == shard.primary {
            let boot = former.processes[shard.primary]?.boot
            if let boot, processes[shard.primary]?.boot != boot {
                return "node \(shard.primary.short) has restarted"
            }
        }
        let failover = failovers.last { failover in
            former.failovers[failover.id] == nil && failover.account.mode != .graceful
                && failover.account.lostBytes != 0
        }
        return failover.map {
            "node \($0.formerPrimary.short) has died, and its last keys may be lost"
        }
    }
}
