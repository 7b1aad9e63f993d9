package import ClusterEngine
package import EmberCluster
import GossipProtocol

extension ClusterView {
    /// The reasons why a job does not go on. Shards that cannot take part in its moves come first,
    /// because they cause the rest. Then come the obstacles of the job's record.
    package func obstacles(of job: Job) -> [JobObstacle] {
        if case .keyJob(let order) = job.kind, !job.status.isEnded {
            return obstacles(of: order, in: state.remainingSlots(ofKeyJob: job.id))
        }
        guard case .migration(let plan) = job.kind, !job.status.isEnded else {
            return job.obstacles
        }
        let all = obstacles(of: plan) + job.obstacles + cutOvers(before: job.id, plan)
        return Array(all.prefix(JobObstacle.countLimit))
    }

    /// The error of a failed job, or the first obstacle of a running one.
    package func trouble(of job: Job) -> String? {
        if case .failed(let error) = job.status { return "\(error)" }
        return obstacles(of: job).first.map { "\($0.reason)" }
    }

    /// One for each shard that has slots to give or to get, and no primary that does its work.
    func obstacles(of plan: MigrationPlan) -> [JobObstacle] {
        let open = plan.moves.filter { !state.remaining(of: $0).isEmpty }
        return Set(open.flatMap { [$0.source, $0.target] }).sorted()
            .compactMap { state.shards[$0].flatMap { obstacle(in: $0, to: "migration") } }
    }

    /// A key job waits for shards without a working primary or a required replica, and for open
    /// slots.
    func obstacles(of order: KeyJobOrder, in slots: SlotSet) -> [JobObstacle] {
        let shards = state.shards.compactMap { shard -> JobObstacle? in
            let writes = order.changesKeys ? missingReplica(in: shard) : nil
            guard let found = obstacle(in: shard, to: "operation") ?? writes else { return nil }
            return state.slots.slots(of: shard.id).intersection(slots).isEmpty ? nil : found
        }
        let open = state.openSlots.filter { slots.contains($0.slot) }.map { open in
            let blocker = Blocker(
                code: .servesSlots, subject: "shard:\(open.source)",
                message:
                    "slot \(open.slot) is open; the keys are visited when operation \(open.job) "
                    + "has finished its move, or is cancelled")
            return JobObstacle(
                address: state.primary(of: open.slot)?.address.resp ?? "",
                reason: .blocked([blocker]))
        }
        return Array((shards + open).prefix(JobObstacle.countLimit))
    }

    /// Migrations that keep a source of this one busy until their cut-over, which may be far away.
    private func cutOvers(before id: JobID, _ plan: MigrationPlan) -> [JobObstacle] {
        let queue = state.migrationQueue
        guard let position = queue.firstIndex(where: { $0.job == id }) else { return [] }
        return queue[..<position].compactMap { job, other in
            guard !state.options(of: job, other).allowsCutOver,
                let source = other.moves.first.flatMap({ state.shards[$0.source] }),
                plan.moves.contains(where: {
                    $0.source == source.id && !state.remaining(of: $0).isEmpty
                })
            else { return nil }
            return JobObstacle(
                address: state.nodes[source.primary]?.address.resp ?? "",
                reason: .notReady(
                    "migration \(job) goes first and waits for its cut-over; cut it over, pause "
                        + "it, or give this one a higher priority"))
        }
    }

    private func missingReplica(in shard: Shard) -> JobObstacle? {
        guard state.settings.requiresReplicas, !shard.hasOtherInSync else { return nil }
        let blocker = Blocker(
            code: .noCandidate, subject: "shard:\(shard.id)",
            message: "shard \(shard.id.short) has no replica in sync, so it refuses writes")
        return JobObstacle(
            address: state.nodes[shard.primary]?.address.resp ?? "", reason: .blocked([blocker]))
    }

    private func obstacle(in shard: Shard, to work: String) -> JobObstacle? {
        let address = state.address(of: shard.primary) ?? "its primary"
        let message: String
        if !([shard.primary] + shard.replicas).contains(where: { health(of: $0).isPresent }) {
            message =
                "no node of shard \(shard.id.short) is alive; the \(work) goes on when "
                + "\(address) is back, or can be cancelled"
        } else if !health(of: shard.primary).isPresent {
            message =
                "the primary of shard \(shard.id.short) does not answer; the \(work) goes on "
                + "when a replica has taken over, or \(address) is back; see "
                + "GET /v1/shards/\(shard.id)/failover_preview"
        } else if state.outage(of: shard)?.kind == .unserved {
            message =
                "the primary of shard \(shard.id.short) is alive and serves nothing; see "
                + "/readyz?verbose of \(address)"
        } else {
            return nil
        }
        let blocker = Blocker(
            code: .primaryUnreachable, subject: "shard:\(shard.id)", message: message)
        return JobObstacle(address: address, reason: .blocked([blocker]))
    }
}
