import ClusterEngine
import ClusterService
import EmberCluster
import HostSystem
import KeyImport
import Logging
import NIOCore
import NIOPosix

/// One import, from its beginning to its end. The log is asked several times a second whether
/// somebody has cancelled the job or wants to cut over.
struct ImportRun: Sendable {
    let job: JobID
    let request: ImportRequest
    var credentials: ImportCredentials
    let service: ClusterService
    let disk: FileDisk
    let security: ImportSecurity
    let window: ImportLoop.Window
    /// Nil unless a client sends the keys.
    let upload: UploadBuffer?
    let log: Logger
    /// Another process has begun the job.
    let isResumed: Bool
    /// The former process may have paused the source's writers for a cutover.
    let inheritsPause: Bool
    let startedAt = NodeClock.now()

    /// Copies that break one after the other, before the job gives up.
    private static let attemptLimit = 5
    /// A source that no longer answers may be restarting.
    private static let timeout = Duration.seconds(600)
    /// Attempts to empty the cluster, at least a second apart.
    private static let emptyingLimit = 60
    private static let cutOverAdvice =
        """
        the import had to restart, which cancelled the requested cutover; request the cutover again
        """
    static let checkInterval = Duration.milliseconds(100)

    func run() async {
        log.info(
            isResumed ? "import resumed" : "import started",
            metadata: ["source": "\(request.source)"])
        await withImportThread { loop in
            var run = self
            do throws(ImportError) {
                let topology = await run.prepare()
                try await run.copy(from: topology, on: loop)
                await fence(on: loop)
                // Otherwise the job has ended before.
                if await end(.cancelled) { log.notice("import cancelled") }
            } catch {
                await fence(on: loop)
                await run.fail(error)
            }
        }
    }

    /// No key arrives after the end of the job.
    private func fence(on loop: any EventLoop) async {
        if hasNoEnd { await targets(on: loop).fence() }
    }

    private func fail(_ error: ImportError) async {
        // A source that cannot be reached is often the reason to cancel.
        if state?.phase == ImportRequest.cancelPhase, await end(.cancelled) { return }
        var error = error
        if isResumed, credentials.source == nil, credentials.sentinels == nil,
            case .refused(let text) = error, text.hasPrefix("NOAUTH")
        {
            let advice = inheritsPause ? "; \(ClusterEngine.unpauseAdvice)" : ""
            error = .interrupted(
                """
                the source's password is no longer available, because all nodes that held it \
                have stopped; start the import again\(advice)
                """)
        }
        log.warning("import failed", metadata: ["reason": "\(error)"])
        await end(.failed(error.clusterError(isOfUpload: upload != nil)))
    }

    /// A process that takes over waits until the former one writes no more. Meanwhile it gets the
    /// password and the nodes of the source from other members.
    ///
    /// - Returns: Nil for a file.
    private mutating func prepare() async -> SourceTopology? {
        var access: ImportAccess?
        let end = NodeClock.now().advanced(by: ImportAttempt.fenceTime)
        while isResumed, hasNoEnd, NodeClock.now() < end {
            if access == nil { access = await service.importAccess(of: job) }
            // A cancelled import still needs the password to end the pause on the source.
            if !isRunning, access != nil || !inheritsPause { break }
            await pause(.milliseconds(500))
        }
        if let password = access?.password {
            credentials.source = SourceCredentials(username: access?.username, password: password)
        }
        if let password = access?.sentinelPassword {
            credentials.sentinels = SourceCredentials(
                username: access?.sentinelUsername, password: password)
        }
        return SourceTopology(of: request, access)
    }

    /// Lets other members go on if this process stops.
    func shareAccess(_ topology: SourceTopology) async {
        let nodes = topology.addresses.prefix(ImportAccess.nodeLimit)
        var access = ImportAccess(
            of: job, username: credentials.source?.username, password: credentials.source?.password,
            nodes: nodes.map { .server(host: $0.host, port: $0.port) }, history: topology.history)
        access.sentinelUsername = credentials.sentinels?.username
        access.sentinelPassword = credentials.sentinels?.password
        await service.share(access)
    }

    func targets(on loop: any EventLoop) -> ImportTargets {
        ImportTargets(loop: loop, security: security) { [service] in
            service.importRoutes(service.view.state)
        }
    }

    /// Copies until one copy is complete or the job has ended.
    private func copy(from seeds: SourceTopology?, on loop: any EventLoop) async throws(ImportError)
    {
        let client = SourceClient(credentials, security, on: loop)
        var topology = seeds
        var failures = 0
        var isFirst = !isResumed
        var silentSince: Instant?
        var logged: ImportError?
        var advice =
            state?.phase == ImportRequest.resumeAfterCutOverPhase ? Self.cutOverAdvice : nil
        if inheritsPause { await resumeWriters(of: seeds?.addresses ?? [], with: client) }
        while isRunning {
            var reason: ImportError
            var isSteady = false
            do throws(ImportError) {
                guard try await begin(&topology, client, isFirst: isFirst, on: loop) else { return }
                isFirst = false
                logged = nil
                var attempt = try await ImportAttempt(of: self, from: topology, client, on: loop)
                guard let breakage = try await attempt.takeOver(advice) else { return }
                topology = await attempt.topology
                reason = .interrupted(breakage)
                isSteady = attempt.hasFollowed(for: Self.timeout)
            } catch {
                guard !isFirst, error.mayPass else { throw error }
                reason = error
            }
            // A source that stays as it is fails again each second.
            if reason != logged {
                log.notice("import restarting", metadata: ["reason": "\(reason)"])
            }
            logged = reason
            if state?.phase == ImportRequest.cutOverPhase { advice = Self.cutOverAdvice }
            await noteBlocker("\(reason)")
            // Keys that the source has removed meanwhile would stay.
            guard !request.merges || upload != nil else {
                throw .interrupted("\(reason); start the import again")
            }
            if window.value.progress.copiedKeyCount > 0 || isSteady {
                failures = isSteady ? 1 : failures + 1
                silentSince = nil
            }
            let since = silentSince ?? NodeClock.now()
            silentSince = since
            guard since.duration(to: NodeClock.now()) < Self.timeout else { throw reason }
            guard failures < Self.attemptLimit else {
                if upload != nil { throw .interrupted("\(reason); start the import again") }
                throw .interrupted(
                    """
                    \(reason); if this keeps happening, raise the source's \
                    client-output-buffer-limit for replicas
                    """)
            }
            window.reset()
            upload?.rewind()
            await pause(.seconds(1))
        }
    }

    /// Finds the primaries of the source, and makes the cluster ready for a copy.
    ///
    /// - Returns: Whether the job goes on.
    private func begin(
        _ topology: inout SourceTopology?, _ client: SourceClient, isFirst: Bool,
        on loop: any EventLoop
    ) async throws(ImportError) -> Bool {
        // The service has checked the keys of the cluster, and an upload removes none.
        guard upload == nil else {
            await fence(on: loop)
            guard await confirm(.copying) else { return false }
            await noteBlocker(nil)
            return true
        }
        if isFirst, !request.merges {
            await fence(on: loop)
            let count = try await targets(on: loop).keyCount()
            guard count == 0 else { throw .notEmpty(count) }
        }
        var primaries: [SourceReport] = []
        if var known = topology {
            defer { topology = known }
            primaries = try await client.findPrimaries(in: &known, followsReplica: !isFirst)
            await shareAccess(known)
        }
        for primary in primaries {
            let missing = try await client.missingPermissions(at: primary, for: databaseCount)
            if let refusal = missing.first { throw refusal }
        }
        guard await confirm(.copying) else { return false }
        if isFirst { return true }
        return try await empty(targets(on: loop), for: primaries)
    }

    /// Removes the keys of the last copy. Waits for targets that are restarting.
    ///
    /// - Returns: Whether the job goes on. If it has ended, clients may write to the cluster.
    /// - Throws: ``ImportError/emptied`` if the cluster has keys that the source has lost.
    private func empty(
        _ targets: ImportTargets, for sources: [SourceReport]
    ) async throws(ImportError) -> Bool {
        var failure = ImportError.emptied
        let age = (service.wallMilliseconds() - (state?.createdAt ?? 0)) / 1_000
        for _ in 0..<Self.emptyingLimit where isRunning {
            do throws(ImportError) {
                let count = try await targets.keyCount()
                if sources.haveLostKeys(of: count, age: age, databaseCount: databaseCount) {
                    throw .emptied
                }
                return try await targets.empty(for: self)
            } catch {
                if error == .emptied { throw error }
                failure = error
                await pause(.seconds(1))
            }
        }
        throw failure
    }

    /// Ends the pause on these servers of the source, unless it may protect a completed import.
    ///
    /// `CLIENT UNPAUSE` ends every pause, whoever began it. While this process was frozen or cut
    /// off, another one may have completed the job or a later import, and writes to the source
    /// would now be lost. So this waits for a quorum to confirm the state of the jobs. If there is
    /// none, the pause expires by itself.
    func resumeWriters(of addresses: [ImportAddress], with client: SourceClient) async {
        let expiry = NodeClock.now().advanced(by: ImportRequest.pauseAfterSuccess)
        var remaining = addresses
        var hasWarned = false
        while !remaining.isEmpty, ownsPause, NodeClock.now() < expiry {
            // This process could also freeze between the check and the command.
            let deadline = NodeClock.now().advanced(by: ImportAttempt.leaseTime)
            do throws(ClusterError) {
                _ = try await service.linearizableView()
                guard ownsPause else { return }
                guard !maySharePause else {
                    return log.warning(
                        "writes on the source stay paused to protect an import that has succeeded",
                        metadata: ["source": "\(request.source)"])
                }
                remaining = await client.resumeWriters(of: remaining, by: deadline, log: log)
                for address in remaining {
                    log.warning(
                        "timed out resuming writes on the source of the import; retrying",
                        metadata: ["address": "\(address)"])
                }
            } catch {
                if !hasWarned {
                    log.warning(
                        "writes on the source of the import stay paused until there is a quorum",
                        metadata: ["source": "\(request.source)", "reason": "\(error)"])
                }
                hasWarned = true
                await pause()
            }
        }
    }

    /// False once the job has succeeded or moved, or a later import from a server has started.
    private var ownsPause: Bool {
        guard let own = state, own.status != .succeeded, !hasMoved else { return false }
        return !service.view.state.jobs.contains {
            $0.id != job && $0.revision > own.revision && $0.importRequest?.source.isServer == true
        }
    }

    /// True if another import succeeded so recently that its pause may still last.
    ///
    /// The sources are not compared, because one Redis can be reached through many addresses.
    var maySharePause: Bool {
        let since = service.wallMilliseconds() - ImportRequest.pauseAfterSuccess.wholeMilliseconds
        return service.view.state.jobs.contains {
            $0.status == .succeeded && $0.importRequest?.source.isServer == true
                && $0.endedAt ?? 0 > since
        }
    }

    /// Whether an import that failed or was cancelled can no longer send `CLIENT UNPAUSE`. Its node
    /// may have checked ``ownsPause`` just before this import started.
    var isPauseSafe: Bool {
        startedAt.duration(to: NodeClock.now()) >= ImportAttempt.fenceTime
            || !service.view.state.jobs.contains {
                $0.id != job && $0.status != .succeeded && $0.importRequest?.source.isServer == true
            }
    }

    /// Nil in the keyspace `slots`.
    private var databaseCount: Int? { service.importRoutes(service.view.state).databaseCount }

    // MARK: The job

    var state: Job? { service.view.state.jobs[job] }
    /// Whether the job goes on. An operator may have cancelled it.
    var isRunning: Bool { hasNoEnd && state?.phase != ImportRequest.cancelPhase }
    /// Whether this process still has to end the job, even if it is being cancelled.
    var hasNoEnd: Bool { state?.status == .running && !hasMoved }
    /// Whether the leader has given the job to another process.
    var hasMoved: Bool {
        guard case .keyImport(let present)? = state?.kind else { return false }
        return present.node != request.node || present.boot != request.boot
    }

    /// Whether a quorum has confirmed that ``state`` is up to date.
    func hasQuorum() async -> Bool { (try? await service.linearizableView()) != nil }

    func pause(_ time: Duration = checkInterval) async { try? await Task.sleep(for: time) }

    /// Repeats this until the log has the end. It may have no leader for a while.
    ///
    /// - Returns: Whether the job has ended like this, and not in another way before.
    @discardableResult
    func end(_ status: Job.Status) async -> Bool {
        while hasNoEnd, await !tryToEnd(status) { await pause(.seconds(1)) }
        return state?.status == status
    }

    /// One attempt of ``end(_:)``. If it times out, the log may still take the entry later.
    ///
    /// - Parameter time: When the job has ended, in milliseconds since 1970; nil for now.
    /// - Returns: Whether the log has answered.
    func tryToEnd(_ status: Job.Status, at time: Int64? = nil) async -> Bool {
        do throws(ClusterError) {
            try await service.endImport(job, status, at: time ?? service.wallMilliseconds())
            return true
        } catch {
            log.warning(
                "cannot record the result of the import in the Raft log; retrying",
                metadata: ["reason": "\(error)"])
            return false
        }
    }

    /// Repeats this until the log has the phase.
    ///
    /// - Returns: Whether the job goes on.
    func confirm(_ phase: ImportProgress.Phase) async -> Bool {
        while isRunning {
            do throws(ClusterError) {
                try await service.note(phase, of: job)
                return isRunning
            } catch {
                await pause(.seconds(1))
            }
        }
        return false
    }

    /// Records the number of key writes so far, so that every node can report it.
    ///
    /// - Returns: Whether the log has answered.
    @discardableResult
    func noteProgress() async -> Bool {
        let count = window.value.progress.keyCount
        guard upload != nil else { return await noteKeys(count) }
        // An upload that restarts counts from zero, but the keys that it has written remain.
        let recorded = ImportStatus.recordedKeyCount(of: job, in: service.view.state)
        return await noteKeys(max(count, recorded))
    }

    /// Replaces the key count in the log, unless the job has ended or moved to another process.
    ///
    /// - Returns: Whether the log has answered.
    func noteKeys(_ count: Int) async -> Bool {
        guard hasNoEnd else { return false }
        return (try? await service.noteKeys(count, of: job)) != nil
    }

    /// - Parameter text: Nil if there is none.
    func noteBlocker(_ text: String?) async {
        let blockers = text.map {
            [JobBlocker(address: "\(request.source)", reason: .notReady($0))]
        }
        guard !hasMoved, state?.blockers != blockers ?? [] else { return }
        try? await service.noteBlockers(blockers ?? [], of: job)
    }
}

extension SourceTopology {
    /// Where to begin. Nil for files.
    ///
    /// - Parameter access: What a former process has shared.
    init?(of request: ImportRequest, _ access: ImportAccess?) {
        guard request.source.isServer else { return nil }
        var seeds: [ImportAddress] = []
        for case .server(let host, let port) in (access?.nodes ?? []) + [request.source] {
            seeds.append(ImportAddress(host: host, port: port))
        }
        if let sentinels = request.sentinels {
            self.init(sentinelCount: sentinels.addresses.count, nodes: seeds)
        } else {
            self.init(seeds: seeds, history: access?.history)
        }
    }
}

/// A thread for the length of the work.
func withImportThread<Value: Sendable>(_ work: (any EventLoop) async -> Value) async -> Value {
    let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    let value = await work(group.next())
    try? await group.shutdownGracefully()
    return value
}
