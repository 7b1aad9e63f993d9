// The life of one import or export, without I/O (see "One copier, in both directions" in
// KeyImport/DESIGN.md).
//
//     inspecting ──▶ starting ──▶ copying ──▶ stopping ──▶ ending ──▶ ended
//        ▲  │                                    │
//        │  └─▶ closingSlots ─┐                  │    the copy must restart
//        └────────────────────┴──────────────────┘
//
// The cutover happens while it is copying; see `CopyControl+Cutover.swift`. An export can also be
// halted until an operator resumes it; see `CopyControl+Halt.swift`.

import DequeModule
package import EmberCluster

/// Decides when an import or an export copies, restarts, cuts over and ends. Its owner gives it the
/// time, the state of the cluster, the events of its connections, and the answers to its calls.
package final class CopyControl {
    enum Stage {
        /// The next inspection is due at that time; nil while one is open.
        case inspecting(at: Instant?)
        /// Waits until no client can write to the slots any more.
        case closingSlots
        /// Waits until the log knows that keys may be written.
        case starting(Inspection)
        case copying
        /// An export writes nothing, and waits for an operator.
        case halted(Halt)
        /// The session has stopped, and its last writes may be answered until that time.
        case stopping(until: Instant, Outcome)
        /// Waits for the fence, and then for the log.
        case ending(Job.Status, isFenced: Bool)
        case ended
    }

    enum Outcome {
        case restart(ImportError)
        case end(Job.Status)
    }

    let id: JobID
    private let kind: Job.Kind
    /// For the foreign side.
    private let credentials: SourceCredentials?
    private let routes: (ClusterState) -> ImportRoutes

    private(set) var state: ClusterState
    /// Of the latest input.
    private(set) var time: ImportTime
    var stage = Stage.inspecting(at: .zero)
    /// The present copy, or the last one.
    private(set) var session: ImportSession?
    private var sessionStart = Instant.zero
    var topology: SourceTopology?
    var restarts = RestartBudget()
    /// Nil unless an operator has asked for one.
    var cutover: Cutover?
    /// Nil for an import.
    var export: ExportControl?
    /// An inspection can outlast its stage, if the export halts meanwhile.
    private var isInspecting = false
    /// What the operator must know when the copy follows the source again.
    var notice: String?
    var actions: [CopyAction] = []

    /// The entries that the log must take, in order.
    var entries = Deque<ClusterCommand>()
    /// When the first of them may be proposed; nil while it is.
    private var commitDueAt: Instant? = .zero
    private var logRead = RepeatedCall()
    /// When the latest read of the log began that a quorum has confirmed.
    private(set) var confirmedAt: Instant?
    var poll = RepeatedCall()
    private var countDueAt = Instant.zero
    private var isWritingLibraries = false
    private var librariesDueAt: Instant?
    /// Whether a pause was sent, and has no answer yet.
    var isPausing = false
    /// Until when the source may be paused by the last round of any cutover.
    var longPauseEnd = Instant.zero

    /// Keys are written only for so long after the log has shown that the job runs. It may have
    /// ended since, and clients or another job may use the target.
    private static let leaseTime = Duration.seconds(6)
    /// The number of keys is written to the log at this interval. Each report is an entry.
    private static let countInterval = Duration.seconds(5)
    static let retryInterval = Duration.seconds(1)

    /// - Parameters:
    ///   - job: An import or an export that the state has.
    ///   - credentials: For the login at the source of an import, or the target of an export.
    ///   - routes: Says how to reach the primaries of this cluster in a state.
    package init(
        of job: Job, _ credentials: SourceCredentials?, in state: ClusterState, at now: ImportTime,
        routes: @escaping (ClusterState) -> ImportRoutes
    ) {
        id = job.id
        kind = job.kind
        self.credentials = credentials
        self.state = state
        time = now
        self.routes = routes
        topology = SourceTopology(of: job.kind)
        if job.exportRequest != nil { export = ExportControl(of: state, at: now.instant) }
    }

    /// Of the present copy, or of the last one.
    package var progress: ImportProgress {
        var progress = session?.progress ?? ImportProgress()
        addExportState(to: &progress)
        return progress
    }

    var job: Job? { state.jobs[id] }
    var record: CopyRecord { state.copyRecord(of: id) }
    /// Nil for an export.
    var importRequest: ImportRequest? {
        if case .keyImport(let request) = kind { request } else { nil }
    }

    // MARK: Inputs

    /// To be called about ten times a second, with the latest state that this node has applied.
    package func tick(in state: ClusterState, at now: ImportTime) -> [CopyAction] {
        step(at: now) {
            follow(state)
            if case .copying = stage, let session { take(session.tick(at: now)) }
            watchCluster()
        }
    }

    /// - Parameter state: From after the call.
    package func take(
        _ answer: CopyAnswer, in state: ClusterState, at now: ImportTime
    ) -> [CopyAction] {
        step(at: now) {
            follow(state)
            take(answer)
        }
    }

    /// Passes an event of a connection to the session.
    package func take(
        at now: ImportTime, _ event: (ImportSession) -> [ImportAction]
    ) -> [CopyAction] {
        step(at: now) { if let session { take(event(session)) } }
    }

    private func step(at now: ImportTime, _ input: () -> Void) -> [CopyAction] {
        if case .ended = stage { return [] }
        time = now
        haltAfterLapse()
        input()
        advance()
        return exchange(&actions, with: [])
    }

    func take(_ sessionActions: [ImportAction]) {
        for action in sessionActions {
            switch action {
            case .end(.anew(let reason)): stop(.restart(.interrupted(reason)))
            case .end(.failed(let error)): stop(.end(failure(error)))
            case .end(.finished): break
            default: actions.append(.link(action))
            }
        }
    }

    private func take(_ answer: CopyAnswer) {
        switch answer {
        case .inspected(let result):
            isInspecting = false
            guard case .inspecting(nil) = stage else { return }
            do throws(ImportError) { try accept(result.get()) } catch { retryInspection(error) }
        case .polled(let reports, let sentinels):
            guard let start = poll.end(at: time.instant), start >= sessionStart, let session else {
                return
            }
            take(session.observe(reports, sentinels: sentinels, since: start, at: time))
        case .paused(let result):
            isPausing = false
            takePause(result)
        case .logRead(let isConfirmed):
            if let start = logRead.end(at: time.instant), isConfirmed { confirmedAt = start }
        case .committed(let hasAnswered):
            if hasAnswered || entries.first?.isProposedOnce == true { _ = entries.popFirst() }
            commitDueAt = hasAnswered ? .zero : time.instant.advanced(by: Self.retryInterval)
        case .librariesWritten(let isComplete, let refused):
            isWritingLibraries = false
            librariesDueAt = isComplete ? nil : time.instant.advanced(by: Self.retryInterval)
            do throws(ImportError) {
                for thing in refused { try session?.leaveOut(thing) }
            } catch {
                stop(.end(failure(error)))
            }
        case .fenced:
            if case .ending(let status, _) = stage { stage = .ending(status, isFenced: true) }
        }
    }

    /// The session learns of new routes only if the keys that it has copied are still there.
    private func follow(_ latest: ClusterState) {
        let former = exchange(&state, with: latest)
        if importRequest == nil, let loss = latest.lossOfSlots(since: former) {
            return stop(.end(failure(.keysLost(loss))))
        }
        if export != nil, latest.slots != former.slots {
            export?.watch.followSlots(in: latest, at: time.instant)
        }
        guard case .copying = stage, let session else { return }
        if importRequest != nil, let loss = latest.lossOfKeys(since: former) {
            return stop(.restart(.interrupted(loss)))
        }
        if latest.revision != former.revision || latest.shards != former.shards
            || latest.settings.databaseCount != former.settings.databaseCount
        {
            session.follow(routes(latest))
        }
        if importRequest == nil, latest.functions.revision != former.functions.revision {
            session.replaceLibraries(with: latest.functions.libraries.map(\.code))
        }
    }

    // MARK: Stages

    private func advance() {
        guard let job, job.status == .running else { return exit() }
        if job.copyPhase == .cancelling { stop(.end(.cancelled)) }
        // An export needs to know of the quorum in every stage.
        if export != nil { readLog() }
        switch stage {
        case .inspecting(let dueAt?) where dueAt <= time.instant && entries.isEmpty:
            guard !state.isClosingSlots(id), !isInspecting else { break }
            stage = .inspecting(at: nil)
            isInspecting = true
            let isFirst = session == nil && export?.wasResumed != true
            actions.append(.call(.inspect(topology, isFirst: isFirst)))
        case .halted(let halt): advance(halt, of: job)
        case .closingSlots where entries.isEmpty:
            guard state.closures[id] != nil else {
                stop(.end(failure(.interrupted("another operation has closed slots meanwhile"))))
                break
            }
            stage = .inspecting(at: time.instant)
        case .starting(let inspection) where entries.isEmpty: beginSession(inspection)
        case .copying: if let session { watch(session) }
        case .stopping(let deadline, let outcome):
            guard session?.isWriting != true || deadline <= time.instant else { break }
            take(session?.close() ?? [])
            finishStop(outcome)
        case .ending(let status, isFenced: true) where entries.isEmpty:
            entries.append(.endJob(id, status, at: time.unixMilliseconds))
        default: break
        }
        if let entry = entries.first, let dueAt = commitDueAt, dueAt <= time.instant {
            commitDueAt = nil
            actions.append(.call(.commit(entry)))
        }
    }

    private func exit() {
        take(session?.close() ?? [])
        stage = .ended
        actions.append(.exit)
    }

    func commit(_ update: CopyUpdate) { entries.append(.updateCopy(id, update)) }

    /// - Parameter blocker: Nil clears the present one. The advice about a long pause outlasts its
    ///   cutover, also through restarts.
    func enter(_ phase: CopyPhase, blocker: String? = nil) {
        let address = importRequest.map { "\($0.source)" } ?? job?.exportRequest?.target ?? ""
        let isPaused = phase != .finishing && time.instant < longPauseEnd
        let text = [blocker, isPaused ? ImportRequest.unpauseAdvice : nil].compactMap { $0 }
            .joined(separator: "; ")
        let reason = text.isEmpty ? nil : JobBlocker(address: address, reason: .notReady(text))
        commit(.advance(to: phase, blocker: reason))
    }

    func failure(_ error: ImportError) -> Job.Status {
        let error = importRequest == nil ? error.ofExport : error
        return .failed(error.clusterError(isOfUpload: importRequest?.upload != nil))
    }

    // MARK: Beginning a copy

    /// Closes an empty cluster only after the source has answered, and counts its keys again then.
    /// So a mistaken request never keeps clients out of a cluster that they use.
    private func accept(_ inspection: Inspection) throws(ImportError) {
        if importRequest?.closesEmptyCluster == true {
            guard record.mayHaveKeys || inspection.keyCount == 0 else {
                throw .notEmpty(inspection.keyCount)
            }
            guard state.closures[id] != nil else {
                enter(.closingSlots)
                stage = .closingSlots
                return
            }
        }
        if case .source(let found, let abilities) = inspection.subject {
            topology = found
            let age = (time.unixMilliseconds - (job?.createdAt ?? 0)) / 1_000
            let hasLostKeys = found.primaryReports?.haveLostKeys(
                of: inspection.keyCount, age: age, databaseCount: routes(state).databaseCount)
            if importRequest?.merges == false, hasLostKeys == true { throw .emptied }
            if abilities != record.abilities { commit(.describeSource(abilities)) }
        }
        if session == nil || export != nil || importRequest?.upload != nil { enter(.copying) }
        stage = .starting(inspection)
    }

    /// Only a copy that has worked before waits for the two sides.
    private func retryInspection(_ error: ImportError) {
        // A retry could succeed after an outage that no feed has watched.
        if export?.wasResumed == true { return halt("it could not resume: \(error.ofExport)") }
        var mayPass = error.mayPass
        if case .notTaken = error { mayPass = true }
        guard session != nil, mayPass, restarts.allowsWaiting(at: time.instant) else {
            return stop(.end(failure(error)))
        }
        report(restart: error)
    }

    private func beginSession(_ inspection: Inspection) {
        let request = importRequest
        let session: ImportSession
        switch inspection.subject {
        case .source(let topology, let abilities):
            session = ImportSession(
                from: topology, credentials, isPartial: request?.isPartial == true,
                merges: request?.merges == true, feed: abilities.feed,
                hasEarlierCopy: request?.merges == false && inspection.keyCount > 0)
            // The source may have deleted libraries since the former copy.
            for number in self.session?.sources.indices ?? 0..<0 {
                session.forgetLibraries(of: number)
            }
        case .file(let byteCount):
            session = ImportSession(fileOf: byteCount, isPartial: request?.isPartial == true)
        case .upload(let mayEvict):
            guard let request, let upload = request.upload else { preconditionFailure("no upload") }
            session = ImportSession(
                of: upload, merges: request.merges, isPartial: request.isPartial, mayEvict: mayEvict
            )
        case .target(let topology, let target):
            session = ImportSession(
                to: topology, target, credentials, keyCount: inspection.keyCount)
            session.replaceLibraries(with: state.functions.libraries.map(\.code))
            if let former = self.session { session.continueFeeds(of: former) }
            export?.lag.restart(at: time.instant)
        }
        session.write(until: .zero)
        session.follow(routes(state))
        self.session = session
        sessionStart = time.instant
        stage = .copying
    }

    // MARK: Copying

    private func readLog() {
        if logRead.begin(at: time.instant) { actions.append(.call(.readLog)) }
    }

    private func watch(_ session: ImportSession) {
        readLog()
        if time.instant < writeDeadline { writeLibraries(of: session) }
        if session.isOfFiles {
            if session.isDrained, areLibrariesWritten, entries.isEmpty {
                succeed(at: time.unixMilliseconds)
            }
        } else {
            followSource(session)
        }
        guard case .copying = stage else { return }
        if let topology = session.topology, poll.begin(at: time.instant) {
            actions.append(.call(.poll(topology)))
        }
        session.write(until: writeDeadline)
        if countDueAt <= time.instant, entries.isEmpty, cutover == nil {
            countDueAt = time.instant.advanced(by: Self.countInterval)
            commitCount(session.progress.keyCount)
        }
    }

    /// Neither keys nor function libraries are written after this time.
    private var writeDeadline: Instant {
        // A cutover that was abandoned may still succeed, until the log has left its phase.
        let mayHaveSucceeded = cutover?.forbidsWrites ?? (job?.copyPhase == .finishing)
        return mayHaveSucceeded ? .zero : confirmedAt?.advanced(by: Self.leaseTime) ?? .zero
    }

    private func followSource(_ session: ImportSession) {
        guard cutover == nil else { return advanceCutover(session) }
        guard entries.isEmpty, session.progress.phase == .following else { return }
        if job?.copyPhase == .copying {
            restarts.noteFollowing(at: time.instant)
            commitCount(session.progress.keyCount)
            enter(.following, blocker: notice.take())
        } else if job?.copyPhase == .cuttingOver {
            beginCutover(session)
        }
    }

    /// Whether the log has all function libraries that the source has reported.
    var areLibrariesWritten: Bool {
        !isWritingLibraries && librariesDueAt == nil
            && session?.libraryChanges.commands.isEmpty != false
    }

    private func writeLibraries(of session: ImportSession) {
        guard !isWritingLibraries, !areLibrariesWritten, librariesDueAt ?? .zero <= time.instant
        else { return }
        isWritingLibraries = true
        actions.append(.call(.writeLibraries(session.takeLibraryCommands())))
    }

    /// An upload that restarts counts from zero, but the keys that it has written remain.
    func commitCount(_ count: Int) {
        let count = importRequest?.upload == nil ? count : max(count, record.keyCount)
        if count != record.keyCount { commit(.count(count)) }
    }

    /// - Parameter endedAt: In milliseconds since 1970.
    func succeed(at endedAt: Int64) {
        guard let session else { return }
        if importRequest?.closesEmptyCluster == true {
            commitCount(session.drainState.keyCount)
        } else if importRequest == nil || importRequest?.upload != nil {
            commit(.count(session.progress.keyCount))
        } else {
            commitCount(session.progress.copiedKeyCount)
        }
        commit(.succeed(at: endedAt))
    }

    /// A success that is being proposed may still be recorded. It was true when it was sent.
    func withdrawSuccess() {
        let proposed = commitDueAt == nil ? entries.popFirst() : nil
        entries.removeAll(where: \.isSuccess)
        if let proposed { entries.prepend(proposed) }
    }
}

extension ClusterCommand {
    /// Whether a second proposal needs a new decision. The drain of a success must still hold, and
    /// a halt names the present revision of its job.
    fileprivate var isProposedOnce: Bool {
        if case .guarded = self { true } else { isSuccess }
    }

    fileprivate var isSuccess: Bool {
        if case .updateJob(_, .copy(.succeed)) = self { true } else { false }
    }
}
