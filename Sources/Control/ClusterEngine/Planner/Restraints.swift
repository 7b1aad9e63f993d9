@_spi(Mutants) import EmberCluster

/// The holds and delays that follow from the jobs on record. They cover moves by operators, and
/// steps that were cancelled or have failed.
struct Restraints {
    /// Why a step is not tried again yet.
    struct Delay {
        let code: ClusterPlan.Obstacle.Code
        let message: String
    }

    /// Shards whose primary an operator has chosen.
    private(set) var heldShards: Set<ShardID> = []
    /// Slots that an operator has moved.
    private(set) var heldSlots = SlotSet()
    /// The jobs behind both, in the order of the log.
    private(set) var holds: [OperatorHold] = []
    private(set) var handoverDelays: [ShardID: Delay] = [:]
    private(set) var migrationDelay: Delay?

    /// A step that goes on failing is tried once in so many milliseconds.
    private static let backoffLimit: Int64 = 3_600_000

    init(in view: ClusterView, _ spec: ClusterSpec) {
        // By the shard of a handover; migrations have none.
        var failureCounts: [ShardID?: Int64] = [:]
        for job in view.state.jobs {
            guard let end = job.endedAt else { continue }
            // Clocks differ, so the job may have ended in this node's future.
            let age = view.wallMilliseconds.subtractingReportingOverflow(end).partialValue.magnitude
            let isHeld = age < spec.holdTime.wholeMilliseconds
            if job.isOfClient, isHeld { hold(job, until: end &+ spec.holdTime.wholeMilliseconds) }
            guard job.createdBy == Job.autopilot else { continue }
            let shard: ShardID?
            switch job.kind {
            case .failover(let order): shard = order.shard
            case .migration: shard = nil
            default: continue
            }
            if job.status == .cancelled, isHeld {
                delay(shard, .paused, "an operator has cancelled operation \(job.id)")
            } else if case .failed(let error) = job.status, age < 2 * Self.backoffLimit {
                let count = failureCounts[shard, default: 0]
                failureCounts[shard] = count + 1
                let backoff = spec.repairWait.wholeMilliseconds << min(count, 16)
                guard age < min(backoff, Self.backoffLimit) else { continue }
                delay(shard, .stepFailed, "operation \(job.id) has failed: \(error)")
            }
        }
    }

    private mutating func hold(_ job: Job, until end: Int64) {
        if Mutant.operatorOverruled.isPlanted { return }
        if case .failover(let order) = job.kind, job.status == .succeeded {
            heldShards.insert(order.shard)
            holds.append(OperatorHold(job: job.id, subject: .primary(order.shard), end: end))
        } else if case .migration(let plan) = job.kind {
            heldSlots = heldSlots.union(plan.slots)
            holds.append(OperatorHold(job: job.id, subject: .slots(plan.slots), end: end))
        }
    }

    private mutating func delay(
        _ shard: ShardID?, _ code: ClusterPlan.Obstacle.Code, _ cause: String
    ) {
        let delay = Delay(code: code, message: "\(cause); the step is tried again later")
        if let shard { handoverDelays[shard] = delay } else { migrationDelay = delay }
    }
}
