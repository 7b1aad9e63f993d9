// The only code that drives replication and migrations on a node (see "One driver" in
// NodeDriver/DESIGN.md). The server and the simulator both run it, each with its own implementation
// of `DataPorts`.
//
// Each event updates a state machine and then calls `step`, which does the resulting I/O: it writes
// to connections and to the disk, proposes Raft entries, answers callers and sets the timer.

import ClusterEngine
import ClusterService
package import DataPath
@_spi(Mutants) package import EmberCluster
package import Keyspace
package import ShardReplication
package import SlotMigration

/// Owns the replication, the migrations and the release of replies of one node.
///
/// Confined to the data thread. The threads of clients use the store and ``EffectProgress``
/// meanwhile, which have their own locks.
package final class DataDriver<Partitions: PartitionAccess, Log: BacklogAccess> {
    private static var migrationTickInterval: Duration { .milliseconds(100) }

    package let member: ShardMember<Partitions, Log>
    package let mover: SlotMover<Partitions, Log>
    let keyMover: KeyMover<Partitions, Log>
    let marks: MarkWriter<Partitions, Log>
    package var replicator: Replicator<Partitions, Log> { member.replicator }
    package var store: ReplicatedStore<Partitions, Log> { member.replicator.store }

    unowned let ports: any DataPorts
    let replies: ReplyRelease
    let chunkByteCount: Int
    var timers = DataTimers()
    /// A reusable buffer for the bytes of one write to a connection.
    var chunk: [UInt8] = []
    /// Connections that have reached their limit of consecutive writes. Nothing more is written to
    /// them until the `step` timer fires, so that the thread also gets time to read.
    var yielding: [DataLink] = []
    var waiters = ReplicaWaiters()
    var comparisons: [(Verification?) -> Void] = []
    /// The leader's requests to pause for a failover that this node has not answered yet.
    var pauses: [PauseRequest] = []
    var resumeCount = 0
    var keyCallers = KeyCallers()
    var keyJobs = KeyJobWork()
    var restores = RestoreWork()
    var postponed = PostponedInputs()
    var isTakingInput = false
    var flush = FlushProgress()
    var flow: (replicas: FlowControl, migration: FlowControl)
    var flowLimits = FlowControl.Limits()
    /// The last replica connection that was taken back from the I/O threads because its buffer was
    /// full. Only `fullLinkNeverFed`, a bug planted to test the simulator, uses it.
    var lastFullLink: LinkID?
    var isRewriteStepDue = false
    /// When a primary with a full disk may ask for a handover; nil while it has room.
    var handoverDue: Instant?

    private var notedEnd: EndedLink?
    private var notedFailure: LinkEnd?
    private(set) var isStepping = false
    var isStepDue = false
    private(set) var isStopped = false

    /// - Parameters:
    ///   - effects: Shared with the I/O threads, which read from it which replies they may send.
    ///   - chunkByteCount: The size of each write to a link. A smaller one costs more system calls,
    ///     and a larger one makes other links wait.
    ///   - ports: Not retained, so the caller must keep them alive as long as the driver.
    package init(
        _ replicator: Replicator<Partitions, Log>, effects: EffectProgress,
        chunkByteCount: Int = 128 << 10, migration: MigrationSettings = MigrationSettings(),
        ports: any DataPorts
    ) {
        let replies = ReplyRelease(effects)
        self.replies = replies
        self.chunkByteCount = chunkByteCount
        self.ports = ports
        let byteLimit = replicator.store.log.withBacklog { $0.byteLimit }
        flow = (FlowControl(backlogByteLimit: byteLimit), FlowControl(backlogByteLimit: byteLimit))
        member = ShardMember(replicator) { replies.apply($0) }
        mover = SlotMover(replicator.store, node: replicator.node, settings: migration)
        let wallClock = { [unowned ports] in ports.wallMilliseconds }
        marks = MarkWriter(replicator.store, wallClock: wallClock)
        keyMover = KeyMover(replicator.store, marks: marks, wallClock: wallClock)
        marks.routing = { [unowned ports] in
            ports.refreshedGate().map { ($0.routing.owned, $0.holdsLease) }
        }
        mover.evictionScope = { [unowned ports] in
            ports.refreshedGate()?.evictionScope(now: ports.wallMilliseconds)
        }
        keyMover.evictionScope = mover.evictionScope
        let log = replicator.store.log
        log.withFeeds { $0.onProgress = { effects.noteSent(through: $0) } }
        // `unowned`, because a weak reference would slow down each retain of the log. It is safe
        // because the feeds end with the driver.
        effects.onUnsent { [unowned log] in log.feedReplicas() }
    }

    // MARK: Inputs

    /// Handles a task that another thread has sent. Tasks after ``stop(at:)`` are dropped.
    package func handle(_ task: DataTask, at now: Instant) {
        switch task {
        case .effectsAppended, .disk, .routingChanged, .archive(.status), .archive(.pauseWrites),
            .archive(.markPoint):
            takeInput(at: now) { carryOut(task, at: now) }
        case .barrier where postponed.inputs.isEmpty: carryOut(task, at: now)
        default: takeInputOnKeys(at: now) { [unowned self] in carryOut(task, at: $0) }
        }
    }

    private func carryOut(_ task: DataTask, at now: Instant) {
        guard !isStopped else {
            if case .archive(let call) = task { call.dismiss() }
            return
        }
        switch task {
        case .archive(let call): carryOut(call, at: now)
        case .archiveStream(let assignment): marks.follow(assignment)
        case .follow(let assignment, let hold): follow(assignment, after: hold, at: now)
        case .migrate(let assignment): migrate(assignment, at: now)
        case .runKeyJobs(let assignment): followKeyJobs(assignment, at: now)
        case .slotsQuiesced(let revision):
            mover.barrierPassed(through: revision, at: now)
            keyMover.barrierPassed(through: revision, at: now)
        case .pause(let request): pause(request, at: now)
        case .resume: resume(at: now)
        case .query(.drain(let slot, let opening), _, let origin):
            queryDrain(of: slot, opening: opening, for: origin, at: now)
        case .query(.preview(let request), let slots, let origin):
            preview(request, of: slots, for: origin, at: now)
        case .query(let question, let slots, let origin):
            return ports.report(.answer(mover.answer(to: question, about: slots), for: origin))
        case .proposalEnded(let command, let isDecided):
            mover.proposalEnded(command, isDecided: isDecided, at: now)
            keyMover.proposalEnded(command, at: now)
            for index in keyJobs.workers.indices { keyJobs.workers[index].proposalEnded(command) }
            member.proposalEnded(command, isDecided: isDecided)
            // The replicas may have changed meanwhile. An undecided proposal is repeated with the
            // next tick.
            if isDecided { updateInSync(at: now) }
        case .barrier(let number): return ports.report(.barrier(number))
        case .effectsAppended, .routingChanged: break
        case .disk(let event): guard handle(event) else { return }
        }
        step(at: now)
    }

    /// Handles all deadlines that are due. An early or extra call does no harm.
    package func timerFired(at now: Instant) {
        guard !isStopped else { return }
        let due = timers.takeDue(at: now)
        takeInput(at: now) { handle(due, at: now) }
    }

    private func handle(_ due: [DataTimers.Name], at now: Instant) {
        if due.contains(.step) {
            yielding.removeAll(keepingCapacity: true)
            if replicator.hasPendingDigest { replicator.continueDigests(at: now) }
        }
        if due.contains(.drain) { replicator.endTaking(at: now) }
        if due.contains(.tick) || due.contains(.retry) || due.contains(.absence) { tick(at: now) }
        if due.contains(.migrationTick), !store.areKeysBusy {
            mover.tick(at: now)
            keyMover.tick(at: now)
        }
        if due.contains(.mark) { resumeKeyMover(at: now) }
        step(at: now)
    }

    /// Stops the driver for an orderly shutdown, and answers all callers. The owner then closes the
    /// connections and flushes the disk.
    package func stop(at now: Instant) {
        step(at: now)
        isStopped = true
        takePostponed(at: now)
        store.log.withFeeds { $0 = ReplicaFeeds() }
        replies.effects.noteSent(through: EffectProgress.unlimited)
        replies.effects.limitWrites(to: .max)
        if ports.disk != nil { store.noteStop() }
        answerWaiters { _ in true }
        answerComparisons(with: nil)
        dismissTransfers()
        dismissRestores(unlessOf: nil)
    }

    private func follow(
        _ assignment: MemberAssignment, after hold: EffectProgress.Hold?, at now: Instant
    ) {
        if let hold { replies.hold = hold }
        // The new assignment may change the in-sync set, which the next tick must then check.
        if replicator.isResting { replicator.excuseReplicas(at: now) }
        // The disk comes first, because the member releases the replies that were held for it.
        followDurability(of: assignment)
        guard member.follow(assignment, at: now) else { return ports.note(.statusChanged) }
        if case .replica = assignment.replication.role {
            answerWaiters { _ in true }
            // This node is now a replica, so end its migrations at once. The task that would end
            // them may arrive only after the node has begun to follow its new primary.
            migrate(nil, at: now)
        }
        ports.note(.statusChanged)
        linksChanged(at: now)
    }

    private func migrate(_ assignment: MigrationAssignment?, at now: Instant) {
        // Offsets under different primaries are not comparable, so reset the flush progress.
        if assignment?.since != mover.assignment?.since { flush = FlushProgress() }
        if assignment != nil { writeMark(at: now) }
        mover.follow(assignment, at: now)
        keyMover.follow(assignment, at: now)
    }

    // MARK: Replication

    /// Heartbeats are needed only while there are links, and an idle node should sleep.
    private var needsTicks: Bool { member.hasPeers }

    /// Whether nothing but the links would need the ticks that a rest leaves out.
    private var mayRest: Bool {
        member.needsNoTicks && waiters.isEmpty && !mover.isBusy && !keyMover.isBusy
            && store.disk?.admission.refusesWrites != true
    }

    func tick(at now: Instant) {
        member.tick(at: now)
        updateInSync(at: now)
        handOverIfFull(at: now)
        replicator.restIfIdle(isAllowed: mayRest, at: now)
        replies.effects.replication(isStalled: member.isStalled(at: now))
        replies.effects.primary(hasLostKeys: replicator.hasPrimaryLostKeys)
        ports.note(.statusChanged)
    }

    /// Updates the in-sync set after links have changed, and sets the timers that reopen a lost
    /// link or give up on it. They fire before the next tick would, because clients may be waiting
    /// for that link.
    func linksChanged(at now: Instant) {
        updateInSync(at: now)
        guard needsTicks else { return }
        let margin = Duration.milliseconds(1)
        timers.cancel(.retry)
        timers.set(.retry, to: now.advanced(by: replicator.settings.retryDelay + margin))
        timers.cancel(.absence)
        timers.set(.absence, to: now.advanced(by: InSyncSettings.sync.absenceLimit + margin))
    }

    /// Proposes a Raft entry that updates the set of in-sync replicas, if that set has changed.
    func updateInSync(at now: Instant) {
        if let command = member.proposal(isMoving: isMoveWaiting, at: now) {
            ports.propose(command)
        }
    }

    /// Adds replicas that have caught up to the in-sync set without waiting for a tick. That takes
    /// two updates: the first makes replies wait for the replica, and the second fixes the offset
    /// that it must reach.
    func admitReplicas(at now: Instant) {
        for _ in 0..<2 where member.hasUnlistedReplicas { updateInSync(at: now) }
    }

    /// Whether somebody waits for acknowledgements. Replicas should send them at once then.
    var areReplicasAwaited: Bool {
        !waiters.isEmpty || member.awaitsReplicas || isMoveWaiting
    }

    private var isMoveWaiting: Bool { mover.awaitedOffset != nil || keyMover.awaitedOffset != nil }

    // MARK: Steps

    /// Does the work that is pending after an event: releases replies, writes to other nodes and to
    /// the disk, answers callers and sets the timer. If one of these writes calls back into the
    /// driver, the loop runs once more instead of recursing.
    ///
    /// - Parameter mayDeferCommit: True after a replica's message. An acknowledgement arrives while
    ///   the next group of writes forms, and must not split it.
    func step(at now: Instant, mayDeferCommit: Bool = false) {
        guard isTakingInput else { return takeInput(at: now) { step(at: now) } }
        isStepDue = true
        guard !isStepping, !isStopped else { return }
        isStepping = true
        writeMark(at: now)
        runKeyJobs(at: now)
        runRestores(at: now)
        var mayDeferCommit = mayDeferCommit
        while isStepDue {
            isStepDue = false
            if store.isSwitchingFlushes { continueFlushSwitch() }
            publishReplicaOffsets()
            member.noteAcknowledged()
            let movesKeys = !store.areKeysBusy && (mover.isBusy || keyMover.isBusy)
            if movesKeys {
                secureArrivals(at: now)
                secureKeys(at: now)
            }
            flushForWaiters()
            reportKeyJobs()
            answerSecured(at: now)
            if movesKeys { writeToMigrations(at: now) }
            let isCommitDeferred = exchange(&mayDeferCommit, with: false) && defersCommit()
            writeToReplicas(at: now, isCommitDeferred: isCommitDeferred)
            limitWriters(at: now)
            // A replica hands its writes to the append-only log before it acknowledges them,
            // because the primary relies on that.
            if !isCommitDeferred { ports.disk?.commit() }
            writeToPrimary(at: now)
            if carryOutActions() { isStepDue = true }
        }
        isStepping = false
        answerCallers(at: now)
        requestRewriteStep()
        noteFailures()
        setTicks(at: now)
        armTimer()
        ports.note(.stepped)
    }

    /// Carries out what replication and migrations have asked for, such as opening a connection.
    /// Returns whether there was anything to do.
    private func carryOutActions() -> Bool {
        let replication = replicator.takeActions()
        let migration = mover.takeActions()
        for action in replication {
            switch action {
            case .connect(let id, let node): ports.connect(DataLink(.replication, id), to: node)
            case .close(let id, let bytes): ports.close(DataLink(.replication, id), farewell: bytes)
            }
        }
        for action in migration { carryOut(action) }
        let keys = keyMover.takeActions()
        for action in keys { carryOut(action) }
        return !replication.isEmpty || !migration.isEmpty || !keys.isEmpty
    }

    private func carryOut(_ action: MoverAction) {
        switch action {
        case .connect(let id, let node): ports.connect(DataLink(.migration, id), to: node)
        case .close(let id, let bytes): ports.close(DataLink(.migration, id), farewell: bytes)
        case .claim(let slots): ports.claim(slots)
        case .propose(let command): ports.propose(command)
        case .fail(let job, let error):
            ports.propose(.endJob(job, .failed(error), at: ports.wallMilliseconds))
        }
    }

    private func noteFailures() {
        if let last = replicator.ended.last, last != notedEnd {
            notedEnd = last
            ports.note(.replicationEnded(last))
        }
        guard mover.lastFailure != notedFailure else { return }
        notedFailure = mover.lastFailure
        if let notedFailure { ports.note(.migrationInterrupted(notedFailure)) }
    }

    private func setTicks(at now: Instant) {
        if replicator.hasPendingDigest, !store.areKeysBusy {
            timers.set(.step, to: now.advanced(by: Self.yieldTime))
        }
        if let end = replicator.drainEnd, !store.areKeysBusy { timers.set(.drain, to: end) }
        if needsTicks {
            let isRestOver = replicator.isResting && !(mayRest && replicator.areLinksIdle)
            timers.set(.tick, to: isRestOver ? now : replicator.nextTick(after: now))
        }
        if marks.isOn, ledHistory != nil { timers.set(.mark, to: marks.deadline(at: now)) }
        guard mover.isBusy || keyMover.isBusy else { return }
        timers.set(.migrationTick, to: now.advanced(by: Self.migrationTickInterval))
    }

    func armTimer() {
        if let deadline = timers.arm() { ports.setTimer(to: deadline) }
    }

    // MARK: Invariants

    /// Crashes the process if the state of replication and migrations is inconsistent. Call it
    /// between two events.
    package func checkInvariants() {
        guard !isStopped else { return }
        member.checkInvariants()
        mover.checkInvariants()
        waiters.checkInvariants()
        checkReplicaOffsets()
        keyMover.checkInvariants()
        precondition(!isStepping, "a step has not ended")
        precondition(!needsTicks || timers.isSet(.tick), "the links have no timer")
        precondition(!mover.isBusy || timers.isSet(.migrationTick), "the migration has no timer")
    }
}
