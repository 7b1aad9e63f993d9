package import ClusterEngine
package import EmberCluster
import GossipProtocol

extension ClusterView {
    /// The reasons why a job makes no progress, with root causes first.
    package func blockers(of job: Job) -> [JobBlocker] {
        job.status.isEnded ? job.blockers : job.kind.served.blockers(of: job, in: self)
    }

    /// The error of a failed job, or the first blocker of a running one.
    package func trouble(of job: Job) -> String? {
        if case .failed(let error) = job.status { return "\(error)" }
        return blockers(of: job).first.map { "\($0.reason)" }
    }

    /// The blocker for a shard that has no working primary; nil if it has one. `work` names the job
    /// in the message.
    func blocker(in shard: Shard, to work: String) -> JobBlocker? {
        let address = state.address(of: shard.primary) ?? "its primary"
        let message: String
        if !([shard.primary] + shard.replicas).contains(where: { health(of: $0).isPresent }) {
            message = """
                all nodes of shard \(shard.id.short) are down; the \(work) resumes when \
                \(address) is back, or when you recover the shard with 'emberctl recover shard \
                \(shard.id.short)'; you can also cancel the \(work)
                """
        } else if !health(of: shard.primary).isPresent {
            message = """
                the primary of shard \(shard.id.short) is not responding; the \(work) resumes \
                when a replica takes over or \(address) is back; see GET \
                /v1/shards/\(shard.id)/failover_preview
                """
        } else if state.outage(of: shard)?.kind == .unserved {
            message = """
                the primary of shard \(shard.id.short) is alive but not serving requests; check \
                /readyz?verbose on \(address)
                """
        } else {
            return nil
        }
        return JobBlocker(
            address: address,
            reason: .blocked(by: .primaryUnreachable, of: "shard:\(shard.id)", message: message))
    }
}

extension ClusterView {
    /// The blockers of a job that works on the keys of these slots: shards without a working
    /// primary, and open slots.
    ///
    /// - Parameter writes: Whether the job writes, so that it also waits if a required replica is
    ///   missing.
    func blockers(
        in slots: SlotSet, writes: Bool = false, waitsForOpenSlots: Bool = true
    ) -> [JobBlocker] {
        let shards = state.shards.compactMap { shard -> JobBlocker? in
            let replica = writes ? missingReplica(in: shard) : nil
            guard let found = blocker(in: shard, to: "operation") ?? replica else { return nil }
            return state.slots.slots(of: shard.id).intersection(slots).isEmpty ? nil : found
        }
        let open = state.openSlots.filter { waitsForOpenSlots && slots.contains($0.slot) }.map {
            open in
            let blocker = Blocker(
                code: .servesSlots, subject: "shard:\(open.source)",
                message: """
                    slot \(open.slot) is being migrated manually (CLUSTER SETSLOT); its keys \
                    will be processed when operation \(open.job) finishes or is cancelled
                    """)
            return JobBlocker(
                address: state.primary(of: open.slot)?.address.resp ?? "",
                reason: .blocked([blocker]))
        }
        return Array((shards + open).prefix(JobBlocker.countLimit))
    }

    private func missingReplica(in shard: Shard) -> JobBlocker? {
        guard state.lacksReplicas(shard) else { return nil }
        let blocker = Blocker(
            code: .noCandidate, subject: "shard:\(shard.id)",
            message: "shard \(shard.id.short) has no replica in sync, so it refuses writes")
        return JobBlocker(
            address: state.nodes[shard.primary]?.address.resp ?? "", reason: .blocked([blocker]))
    }
}
