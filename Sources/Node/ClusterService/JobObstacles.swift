package import ClusterEngine
package import EmberCluster
import GossipProtocol

extension ClusterView {
    /// The reasons why a job does not go on, causes first.
    package func obstacles(of job: Job) -> [JobObstacle] {
        guard !job.status.isEnded, let kind = job.kind.served else { return job.obstacles }
        return kind.obstacles(of: job, in: self)
    }

    /// The error of a failed job, or the first obstacle of a running one.
    package func trouble(of job: Job) -> String? {
        if case .failed(let error) = job.status { return "\(error)" }
        return obstacles(of: job).first.map { "\($0.reason)" }
    }

    /// Nil if the shard has a primary that does its work.
    func obstacle(in shard: Shard, to work: String) -> JobObstacle? {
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
        return JobObstacle(
            address: address,
            reason: .blocked(by: .primaryUnreachable, of: "shard:\(shard.id)", message: message))
    }
}

extension ClusterView {
    /// Work on the keys of these slots waits for shards without a working primary.
    ///
    /// - Parameter writes: Whether it also waits for a replica that writes need.
    func obstacles(
        in slots: SlotSet, writes: Bool = false, waitsForOpenSlots: Bool = true
    ) -> [JobObstacle] {
        let shards = state.shards.compactMap { shard -> JobObstacle? in
            let replica = writes ? missingReplica(in: shard) : nil
            guard let found = obstacle(in: shard, to: "operation") ?? replica else { return nil }
            return state.slots.slots(of: shard.id).intersection(slots).isEmpty ? nil : found
        }
        let open = state.openSlots.filter { waitsForOpenSlots && slots.contains($0.slot) }.map {
            open in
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

    private func missingReplica(in shard: Shard) -> JobObstacle? {
        guard state.settings.requiresReplicas, !shard.hasOtherInSync else { return nil }
        let blocker = Blocker(
            code: .noCandidate, subject: "shard:\(shard.id)",
            message: "shard \(shard.id.short) has no replica in sync, so it refuses writes")
        return JobObstacle(
            address: state.nodes[shard.primary]?.address.resp ?? "", reason: .blocked([blocker]))
    }
}
