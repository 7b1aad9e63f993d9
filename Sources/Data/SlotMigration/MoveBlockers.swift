import EmberCluster

/// Reports why a migration is stuck, by proposing blockers for its job. Each is proposed once.
struct MoveBlockers: Sendable {
    private var reported: Set<JobID> = []
    /// The batch that the target was asked to replicate and persist, and when it was asked.
    private var awaited: (phase: SlotSender.Phase, batch: SlotSet, since: Instant)?

    /// Starts with the blockers that a former primary has reported, as listed in `assignment`.
    init(reportedBefore assignment: MigrationAssignment?) {
        reported = Set((assignment?.moves ?? []).filter(\.isObstructed).map(\.job))
    }

    mutating func report(_ reason: String, of move: MigrationAssignment.Move) -> [MoverAction] {
        guard reported.insert(move.job).inserted else { return [] }
        let blocker = JobBlocker(address: move.address, reason: .notReady(reason))
        return [.propose(.blockJob(move.job, [blocker]))]
    }

    /// Clears the job's blocker, if one was reported.
    mutating func end(of job: JobID) -> [MoverAction] {
        reported.remove(job) == nil ? [] : [.propose(.blockJob(job, []))]
    }

    /// Reports a blocker if the target takes too long to replicate or persist the keys. The link
    /// stays open meanwhile, so no failure would show the problem.
    mutating func watch(
        _ sender: SlotSender?, timeout: Duration, at now: Instant
    ) -> [MoverAction] {
        guard let sender, case .securing = sender.phase else {
            awaited = nil
            return []
        }
        guard let awaited, awaited.phase == sender.phase, awaited.batch == sender.batch else {
            awaited = (sender.phase, sender.batch, now)
            return []
        }
        guard awaited.since.duration(to: now) >= timeout else { return [] }
        return report(
            """
            the migrated keys have reached the target shard; waiting for it to replicate them or \
            write them to disk
            """,
            of: sender.move)
    }
}
