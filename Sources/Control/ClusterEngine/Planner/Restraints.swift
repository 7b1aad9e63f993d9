@_spi(Mutants) import EmberCluster

/// What the planner must leave alone for now. It does not undo an operator's recent failover or
/// migration, and it waits before it retries a step that was cancelled or has failed.
struct Restraints {
    /// Why a step is not tried again yet.
    struct Delay {
        let code: ClusterPlan.Blocker.Code
        let message: String
    }

    /// Shards whose primary an operator has chosen, with the wall-clock time of that choice.
    private(set) var heldShards: [ShardID: Int64] = [:]
    /// Slots that an operator has moved.
    private(set) var heldSlots = SlotSet()
    /// The operators' failovers and migrations that ``heldShards`` and ``heldSlots`` result from.
    private(set) var holds: [OperatorHold] = []
    /// Whether an operator is choosing a primary, or has just done so.
    private(set) var isOperatorFailingOver = false
    private let spec: ClusterSpec
    private let times: [Int64]

    /// For how long after an operator's failover the planner does not spread primaries. An operator
    /// who has moved one primary is often about to move or stop further nodes.
    private static let operatorQuietTime = Duration.seconds(300)

    init(in view: ClusterView, _ spec: ClusterSpec) {
        self.spec = spec
        times = view.wallTimes
        if Mutant.operatorOverruled.isPlanted { return }
        let memory = view.state.automation.memory
        isOperatorFailingOver = view.state.jobs.contains { job in
            guard job.status == .running, case .failover = job.kind else { return false }
            return job.isOfClient
        }
        for handovers in memory.handovers {
            guard let choice = handovers.choice, isHeld(choice) else { continue }
            heldShards[handovers.id] = choice.time
            if isRecent(choice, within: Self.operatorQuietTime) { isOperatorFailingOver = true }
            hold(.primary(handovers.id), since: choice)
        }
        for move in memory.moves where move.origin == .client && isHeld(move.end) {
            heldSlots = heldSlots.union(move.slots)
            hold(.slots(move.slots), since: move.end)
        }
    }

    /// Why a step that has failed or was cancelled must wait; nil if it may be tried now. The delay
    /// doubles with each failure.
    ///
    /// - Parameter retryCount: The number of failures that are retried without a delay.
    func delay(after setback: PlannerMemory.Setback?, retryCount: Int = 0) -> Delay? {
        guard let setback else { return nil }
        let job = setback.end.job
        let outlook = "the step will be retried later"
        guard let error = setback.error else {
            let message = "an operator has cancelled operation \(job); \(outlook)"
            return isHeld(setback.end) ? Delay(code: .paused, message: message) : nil
        }
        guard setback.failureCount > retryCount else { return nil }
        let backoff = backoff(afterFailures: setback.failureCount - retryCount)
        guard isRecent(setback.end, within: backoff) else { return nil }
        let message = "operation \(job) has failed: \(error); \(outlook)"
        return Delay(code: .stepFailed, message: message)
    }

    /// The exponential backoff after `count` failures. It starts at the spec's repair wait, and
    /// doubles up to a limit.
    func backoff(afterFailures count: Int) -> Duration {
        guard count > 0 else { return .zero }
        let doublings = min(count, PlannerMemory.Setback.countLimit) - 1
        return min(spec.repairWait * (1 << doublings), PlannerMemory.Setback.backoffLimit)
    }

    private func isHeld(_ end: PlannerMemory.Ending) -> Bool {
        isRecent(end, within: spec.holdTime)
    }

    private func isRecent(_ end: PlannerMemory.Ending, within span: Duration) -> Bool {
        times.contains { end.age(at: $0) < span }
    }

    private mutating func hold(_ subject: OperatorHold.Subject, since start: PlannerMemory.Ending) {
        let end = start.time &+ spec.holdTime.wholeMilliseconds
        holds.append(OperatorHold(job: start.job, subject: subject, end: end))
    }
}

extension ClusterView {
    /// The time on this node's wall clock and, if that is wrong, on the clocks of the others.
    ///
    /// Periods such as a node's probation after a failure may have been timestamped by either
    /// clock, so they end only when both clocks say so.
    package var wallTimes: [Int64] {
        guard let skew = state.clockSkews[selfID] else { return [wallMilliseconds] }
        return [wallMilliseconds, wallMilliseconds &- skew.milliseconds]
    }
}
