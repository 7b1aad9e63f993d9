package import ClusterEngine
package import ClusterService
@_spi(Mutants) package import EmberCluster
import RaftConsensus
import ShardReplication
import SlotMigration
package import WireCodec

/// The receivers of the control thread's decisions: the data thread, and the threads of clients.
package protocol DutyDoors {
    var board: ViewBoard { get }
    /// Nil until the keys of the former process are read.
    var foundKeys: FoundKeys? { get }
    func send(_ task: DataTask)
    /// Sends the task when every I/O thread has polled the board after this call.
    func send(afterThreadsPolled task: DataTask)
    /// Shows the view to the threads of clients.
    func show(_ view: ClusterView)
}

/// The origin of the keys that a process has found on its disk.
package struct FoundKeys: Hashable, Sendable {
    /// Nil if there are no keys, or an old version has written them.
    let cluster: ClusterID?
    let shard: ShardID?
    /// ``Shard/primarySince`` of the last primary that changed them.
    let since: Revision

    package init(in cluster: ClusterID? = nil, of shard: ShardID? = nil, since: Revision = 0) {
        self.cluster = cluster
        self.shard = shard
        self.since = since
    }
}

/// Tells a node's data side and the threads of its clients what the log wants, in a safe order.
///
/// The data side hears of a duty before the threads do. It hears of a pause a second time, when no
/// thread executes commands in the paused slots any more (DESIGN D7).
package struct NodeDuties: Sendable {
    private var member: MemberDuty?
    private var migration: MigrationDuty?
    /// Where ``migration`` is from.
    private var migrationsAt: (cluster: ClusterID, applied: LogIndex)?

    /// The number of the last barrier, and whether the data thread has passed it. Before its first
    /// role it has passed none.
    private var barrier = (number: 0, isPassed: false)
    private var resumeCount = 0

    package init() {}

    // MARK: The lease

    /// A new lease is published only when the data thread has taken its role, or has resumed after
    /// a pause. Before that it would refuse commands, or execute writes that reach neither replicas
    /// nor disk. Clients wait meanwhile.
    package func publishLease(
        until deadline: Instant, orWaitUntil end: Instant, on board: ViewBoard
    ) {
        if Mutant.leaseBeforeRole.isPlanted {
            return board.publishLease(until: deadline, orWaitUntil: end)
        }
        board.publishLease(
            until: barrier.isPassed ? deadline : min(deadline, board.leaseDeadline),
            orWaitUntil: barrier.isPassed ? end : max(deadline, end))
    }

    private mutating func awaitData(through doors: some DutyDoors) {
        barrier = (barrier.number + 1, false)
        doors.send(.barrier(barrier.number))
    }

    /// Takes an answer of the data thread. A turn must follow, which publishes the lease again.
    package mutating func receive(
        _ report: DataReport, for engine: inout ClusterEngine, at now: Instant
    ) {
        switch report {
        case .paused(let id, let stream): engine.settled(id, stream, at: now)
        case .answer(let answer, let origin): engine.inquired(answer, for: origin, at: now)
        case .barrier(let number): if number == barrier.number { barrier.isPassed = true }
        }
    }

    // MARK: Failovers

    /// The data stops when all I/O threads know that commands have to wait. So no client gets a
    /// refusal in the middle of its commands.
    package func pause(
        _ request: SettleRequest, as id: StandstillID, through doors: some DutyDoors
    ) {
        let state = doors.board.view.state
        let slots = state.featureLevel >= .third ? state.slots.slots(of: request.shard) : nil
        let task = DataTask.pause(
            PauseRequest(request, as: id, resumeCount: resumeCount, slots: slots))
        if Mutant.pauseBeforeThreads.isPlanted { return doors.send(task) }
        doors.send(afterThreadsPolled: task)
    }

    package mutating func resume(through doors: some DutyDoors) {
        resumeCount += 1
        doors.send(.resume)
        awaitData(through: doors)
    }

    // MARK: The log

    package mutating func publish(_ view: ClusterView, through doors: some DutyDoors) {
        if mayFollow(view, with: doors.foundKeys), let duty = MemberDuty(view), duty != member {
            follow(duty, through: doors)
        }
        let hasOtherMoves = followMoves(view)
        if hasOtherMoves { doors.send(.migrate(migration)) }
        doors.show(view)
        guard hasOtherMoves, let revision = migration?.barrier else { return }
        doors.send(afterThreadsPolled: .slotsQuiesced(through: revision))
    }

    /// Clients may be served before the data thread has heard of the duty. So their replies are
    /// held from here on, if the duty makes a new promise.
    private mutating func follow(_ duty: MemberDuty, through doors: some DutyDoors) {
        let isOtherRole = duty.replication != member?.replication
        let holds =
            duty.isSynchronousPrimary && (isOtherRole || member?.isSynchronousPrimary != true)
        member = duty
        doors.send(.follow(duty, holds ? doors.board.effects.holdAll() : nil))
        if isOtherRole { awaitData(through: doors) }
    }

    /// After a restart, a node may have read less of the log than its keys are from. The view then
    /// shows an earlier primary or shard, and the node would give up its keys for the keys of that.
    private func mayFollow(_ view: ClusterView, with keys: FoundKeys?) -> Bool {
        if member != nil || Mutant.oldDutyFollowed.isPlanted { return true }
        guard let keys else { return false }
        // Another cluster has another log. An entry that names this process is newer than all keys.
        if keys.cluster != view.state.id || view.condition.knowsPast
            || view.state.processes[view.selfID]?.boot == view.boot
        {
            return true
        }
        return keys.shard == view.selfNode?.shard && keys.since <= view.raft.applied.rawValue
    }

    /// - Returns: Whether the log asks for other moves of slots.
    private mutating func followMoves(_ view: ClusterView) -> Bool {
        // Nothing but entries of the log changes them.
        guard migrationsAt?.cluster != view.state.id || migrationsAt?.applied != view.raft.applied
        else { return false }
        migrationsAt = (view.state.id, view.raft.applied)
        let duty = MigrationDuty(of: view.selfID, view.boot, in: view.state)
        defer { migration = duty }
        return duty != migration
    }
}
