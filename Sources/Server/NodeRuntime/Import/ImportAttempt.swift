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
    private let client: SourceClient
    private let copy: NIOLoopBound<ImportLoop>
    /// When the copy began to follow the source.
    private var followsSince: Instant?
    /// When the cut-over was first tried; nil unless an operator has asked for one.
    private var cutOverSince: Instant?
    /// When the writers of the source were held back; nil while they write.
    private var heldSince: Instant?
    /// The nodes of the source that may hold them back.
    private var held = WritePause()
    /// When the last check of the pause began, in milliseconds since 1970. A success ends the job
    /// at this time, because a silent server can delay the rest of the check by seconds.
    private var pauseCheckedAt: Int64?
    /// Whether this node has asked the log to record the success.
    private var hasProposedSuccess = false
    private var libraries = ImportedLibraries()

    /// The number of keys is written to the log at this interval. Each report is an entry.
    private static let countInterval = Duration.seconds(5)
    /// A node writes keys only for so long after the log has shown that it runs the job. The job
    /// may have ended since, or gone to another node.
    static let leaseTime = Duration.seconds(6)
    private static let renewalInterval = Duration.seconds(1)
    /// After so long, a former process sends no more keys.
    static let fenceTime = leaseTime + lastKeyLimit
    /// Lower: more load on the source. Higher: its failovers and moves are noticed later.
    private static let pollInterval = Duration.seconds(1)
    /// A cut-over waits so long for a source that is failing over.
    private static let blockerLimit = Duration.seconds(10)
    /// Writers of the source wait no longer for the cluster to take their last changes.
    private static let cutOverLimit = Duration.seconds(60)
    /// The source lets them go by itself after this, if it cannot be reached then.
    private static let pauseTime = Duration.seconds(120)
    /// The targets have this long to take the last keys.
    private static let lastKeyLimit = Duration.seconds(3)

    /// - Parameter topology: Nil for a file.
    init(
        of run: ImportRun, from topology: SourceTopology?, _ client: SourceClient,
        on loop: any EventLoop
    ) async throws(ImportError) {
        self.run = run
        self.loop = loop
        self.client = client
        let request = run.request
        let credentials = run.credentials.source
        let window = run.window
        let disk = run.disk
        let routes = run.service.importRoutes(run.service.view.state)
        var file: SourceFile?
        if case .file(let name) = request.source { file = try SourceFile(name, on: disk) }
        let mayEvict = request.upload == nil ? false : await run.targets(on: loop).hasCache()
        let copy = try? await loop.submit {
            [file, buffer = run.upload, security = run.security] in
            let copy: ImportLoop
            if let topology {
                let session = ImportSession(
                    from: topology, credentials, isPartial: request.isPartial,
                    merges: request.merges)
                copy = ImportLoop(session, security, on: loop, showing: window)
            } else if let upload = request.upload, let buffer {
                let session = ImportSession(of: upload, merges: request.merges, mayEvict: mayEvict)
                copy = ImportLoop(session, security, on: loop, showing: window) {
                    ImportFile(buffer, on: loop, report: $0)
                }
            } else {
                guard let file else { preconditionFailure("an import without a source") }
                let session = ImportSession(fileOf: file.byteCount, isPartial: request.isPartial)
                copy = ImportLoop(session, security, on: loop, showing: window) {
                    ImportFile(file, on: loop, report: $0)
                }
            }
            copy.follow(routes)
            // The first lease comes with the first read of the log.
            copy.start(writingUntil: NodeClock.now())
            return NIOLoopBound(copy, eventLoop: loop)
        }.get()
        guard let copy else { preconditionFailure("the thread of the import has ended") }
        self.copy = copy
    }

    /// The source as it was last seen; nil for a file.
    var topology: SourceTopology? { get async { await onLoop { $0.topology } } }

    private func onLoop<Value: Sendable>(
        _ body: @escaping @Sendable (ImportLoop) -> Value
    ) async -> Value {
        await withCheckedContinuation { continuation in
            loop.execute { [copy] in continuation.resume(returning: body(copy.value)) }
        }
    }

    func hasFollowed(for time: Duration) -> Bool {
        followsSince.map { $0.duration(to: NodeClock.now()) >= time } ?? false
    }

    /// - Parameter advice: What the operator should know when the copy follows the source.
    /// - Returns: Why the copy must begin anew; nil when the job has ended.
    mutating func takeOver(_ advice: String?) async throws(ImportError) -> String? {
        let poller = Task { [self] in
            while !Task.isCancelled, let topology = await poll() {
                await run.shareAccess(topology)
                await run.pause(Self.pollInterval)
            }
        }
        var result: Result<String?, ImportError>
        do throws(ImportError) { result = .success(try await watch(advice)) } catch {
            result = .failure(error)
        }
        poller.cancel()
        await onLoop { $0.halt() }
        if hasProposedSuccess, await resolveProposedSuccess() {
            let problem: String?
            do throws(ImportError) { problem = try result.get() } catch { problem = "\(error)" }
            if let problem {
                run.log.error(
                    "the import was recorded as succeeded before this node noticed a problem",
                    metadata: ["reason": "\(problem)"])
            }
            result = .success(nil)
        }
        // This comes first, because nobody takes over a cancelled job if this process dies.
        await resumeWriters()
        await drainCopy()
        // The job may end next, and the log accepts no count after that.
        await run.noteProgress()
        // It uses the thread of the import, which may end next.
        await poller.value
        return try result.get()
    }

    /// Gives the session one round of reports.
    ///
    /// - Returns: The source as it is now; nil for a file.
    @discardableResult
    private func poll() async -> SourceTopology? {
        guard var known = await topology else { return nil }
        let start = NodeClock.now()
        let sentinels = await client.pollSentinels().compactMap { try? $0.get() }
        known.update(sentinels: sentinels)
        let reports = await client.poll(known.addresses).reports
        return await onLoop { copy in
            copy.observe(reports, sentinels: sentinels, since: start)
            return copy.topology
        }
    }

    /// - Returns: Whether the log has answered.
    private func renewLease() async -> Bool {
        let deadline = NodeClock.now().advanced(by: Self.leaseTime)
        guard await run.hasQuorum() else { return false }
        if run.isRunning { loop.execute { [copy] in copy.value.write(until: deadline) } }
        return true
    }

    /// Waits a little for the last keys of a halted copy. A slow target may execute them later,
    /// until a ``TargetFence``.
    private func drainCopy() async {
        let end = NodeClock.now().advanced(by: Self.lastKeyLimit)
        while NodeClock.now() < end, await onLoop({ $0.isWriting }) {
            await run.pause(.milliseconds(10))
        }
        await onLoop { $0.stop() }
    }

    private mutating func watch(_ advice: String?) async throws(ImportError) -> String? {
        var state = run.service.view.state
        var countedAt = NodeClock.now()
        var renewAt = Instant.zero
        while run.isRunning {
            if renewAt <= NodeClock.now(), await renewLease() {
                renewAt = NodeClock.now().advanced(by: Self.renewalInterval)
            }
            await run.pause()
            let latest = run.service.view.state
            if let loss = latest.lossOfKeys(since: state) { return loss }
            if latest.revision != state.revision || latest.shards != state.shards
                || latest.settings.databaseCount != state.settings.databaseCount
            {
                let routes = run.service.importRoutes(latest)
                loop.execute { [copy] in copy.value.follow(routes) }
            }
            state = latest
            let progress = run.window.value.progress
            let end = run.window.value.end
            // The copy may have ended, so its last libraries are read after its end.
            try await writeLibraries()
            switch end {
            case .anew(let reason): return reason
            case .failed(let error): throw error
            case .finished where libraries.isWritten:
                return try await recordSuccess(progress, state)
            case .finished: continue
            case nil: break
            }
            if countedAt.duration(to: NodeClock.now()) >= Self.countInterval,
                await run.noteProgress()
            {
                countedAt = NodeClock.now()
            }
            if progress.phase == .following { await follow(advice) }
            if let heldSince, heldSince.duration(to: NodeClock.now()) > Self.cutOverLimit,
                await onLoop({ $0.goOn() })
            {
                let trouble =
                    progress.trouble ?? "\(progress.waitingKeyCount) keys are not copied yet"
                await giveUpCutOver("timed out after one minute: \(trouble)")
            }
        }
        return nil
    }

    private mutating func writeLibraries() async throws(ImportError) {
        for (command, source) in await onLoop({ $0.takeLibraryCommands() }) {
            libraries.note(command, of: source)
        }
        let service = run.service
        for thing in await libraries.write(with: service) {
            if let error = await onLoop({ $0.leaveOut(thing) }) { throw error }
        }
    }

    // MARK: Cutting over

    /// Waits for the operator, and then cuts over.
    private mutating func follow(_ advice: String?) async {
        followsSince = followsSince ?? NodeClock.now()
        let phase = run.state?.phase
        if phase == ImportRequest.cutOverPhase {
            guard run.isPauseSafe else { return }
            let since = cutOverSince ?? NodeClock.now()
            cutOverSince = since
            guard let reason = await cutOver() else { return }
            await resumeWriters()
            if since.duration(to: NodeClock.now()) > Self.blockerLimit {
                await giveUpCutOver(reason)
            }
        } else if phase != ImportProgress.Phase.following.rawValue, await run.confirm(.following) {
            await run.noteBlocker(advice)
            await run.noteProgress()
        }
    }

    /// - Returns: Why the writers cannot be held back now; nil if they are.
    private mutating func cutOver() async -> String? {
        if let blocker = await onLoop({ $0.cutOverBlocker }) { return blocker }
        await run.noteBlocker(nil)
        let pause = await onLoop {
            WritePause(primaries: $0.sourceAddresses, replicas: $0.topology?.candidates ?? [])
        }
        let paused = pause.addresses
        await run.resumeWriters(of: held.addresses.filter { !paused.contains($0) }, with: client)
        held = pause
        guard run.isRunning else { return "the import has stopped" }
        heldSince = NodeClock.now()
        do throws(ImportError) {
            for group in pause.groups {
                try held.begin(await client.pauseWriters(of: group, for: Self.pauseTime))
            }
        } catch {
            return "\(error)"
        }
        let start = NodeClock.now()
        await poll()
        return await onLoop { $0.finish(paused: paused, since: start) }
    }

    private mutating func resumeWriters() async {
        await run.resumeWriters(of: held.addresses, with: client)
        held = WritePause()
        heldSince = nil
    }

    private mutating func giveUpCutOver(_ reason: String) async {
        run.log.warning("import cutover failed", metadata: ["reason": "\(reason)"])
        await resumeWriters()
        cutOverSince = nil
        var blocker = "the cutover failed: \(reason)"
        if run.maySharePause { blocker += "; \(ClusterEngine.unpauseAdvice)" }
        if await run.confirm(.following) { await run.noteBlocker(blocker) }
    }

    /// The cluster has every key. Writers of the source wait until the log knows that, too.
    ///
    /// - Returns: Why the copy must begin anew, if it must.
    private mutating func recordSuccess(
        _ progress: ImportProgress, _ state: ClusterState
    ) async throws(ImportError) -> String? {
        var deadline = Instant.distantFuture
        if let heldSince {
            deadline = try await prolongPause(by: heldSince.advanced(by: Self.pauseTime * 3 / 4))
        }
        let count = await finalKeyCount(progress)
        // This node has applied all earlier entries when the log has answered.
        while await !run.noteKeys(count), run.hasNoEnd, NodeClock.now() < deadline {
            await run.pause()
        }
        while run.isRunning {
            guard NodeClock.now() < deadline else {
                throw .pauseBroken("timed out waiting for the cluster to record the cutover")
            }
            // The source may have restarted or failed over while this node waited for the log.
            if heldSince != nil { try await prolongPause(by: deadline) }
            guard run.isRunning else { break }
            if let loss = run.service.view.state.lossOfKeys(since: state) { return loss }
            hasProposedSuccess = true
            if await run.tryToEnd(.succeeded, at: pauseCheckedAt) { break }
            await run.pause(.seconds(1))
        }
        let isDone = run.state?.status == .succeeded
        run.log.info("import ended", metadata: ["keys": "\(count)", "succeeded": "\(isDone)"])
        return nil
    }

    /// Waits until a proposed success has been recorded, or can no longer be. Only then may writes
    /// on the source resume.
    ///
    /// - Returns: Whether the job has succeeded.
    private func resolveProposedSuccess() async -> Bool {
        // The log does not take an earlier proposal after a later one of the same node.
        if await run.confirm(heldSince == nil ? .copying : .cuttingOver) { return false }
        await run.end(.cancelled)
        return run.state?.status == .succeeded
    }

    private func finalKeyCount(_ progress: ImportProgress) async -> Int {
        if run.upload != nil { return progress.keyCount }
        let count = run.request.merges ? nil : try? await run.targets(on: loop).keyCount()
        return count ?? progress.copiedKeyCount
    }

    /// Extends the pause to its final length, and checks that the source has been paused all along.
    ///
    /// - Parameter deadline: A time at which the present pause has certainly not expired.
    /// - Returns: By when the log must have the end of the job: halfway through the pause.
    /// - Throws: ``ImportError/pauseBroken(_:)`` if the source may have accepted writes.
    @discardableResult
    private mutating func prolongPause(by deadline: Instant) async throws(ImportError) -> Instant {
        var blocker = "the cutover took too long"
        while run.isRunning {
            guard NodeClock.now() < deadline else { throw .pauseBroken(blocker) }
            // If this node is cut off, another one may have the job and have ended the pause.
            guard await run.hasQuorum(), run.isRunning else {
                blocker = "the cluster had no quorum to record the cutover"
                await run.pause()
                continue
            }
            let start = NodeClock.now()
            do throws(ImportError) {
                try await renewPause()
            } catch {
                if case .interrupted = error { throw error }
                let cause = if case .busy(let text) = error { text } else { "\(error)" }
                blocker = "cannot confirm the write pause on the source (\(cause))"
                await run.noteBlocker(blocker)
                await run.pause(Self.pollInterval)
                continue
            }
            guard NodeClock.now() < deadline else { throw .pauseBroken(blocker) }
            return start.advanced(by: ImportRequest.pauseAfterSuccess / 2)
        }
        return deadline
    }

    /// One attempt of ``prolongPause(by:)``.
    ///
    /// - Throws: ``ImportError/interrupted(_:)`` if the pause had a gap. Other errors may pass.
    private mutating func renewPause() async throws(ImportError) {
        pauseCheckedAt = run.service.wallMilliseconds()
        let results = await client.pauseWriters(
            of: held.addresses, for: ImportRequest.pauseAfterSuccess)
        for case (let address, .failure(let error)) in results {
            run.log.warning(
                "cannot extend the write pause on a server of the source",
                metadata: ["address": "\(address)", "reason": "\(error)"])
        }
        guard var known = await topology else { preconditionFailure("a file was paused") }
        if run.request.sentinels == nil {
            _ = try await client.findPrimaries(in: &known, followsReplica: true)
        } else {
            // Sentinels keep trying to replace a paused primary, which would block `findPrimaries`.
            await client.refresh(&known, including: held.addresses)
        }
        try held.check(results, against: known)
    }
}
