// Jobs: ``JobController`` decides the steps, and the engine takes them. The log holds the part of a
// job that every node sees.

import EmberCluster
import GossipProtocol

extension ClusterEngine {
    /// How long an attempt to add a node must have run before its refusals are recorded as blockers
    /// of the job. The delay saves log entries for refusals that pass quickly.
    private static let blockerDelay = Duration.seconds(1)

    mutating func driveJobs(at now: Instant) {
        for id in controllers.jobs.removeEnded(in: state.jobs, at: now) {
            meetings.removeAll(of: id)
        }
        watchMigrations(at: now)
        if calls.hasEngineChange { return }
        for job in state.jobs where !job.status.isEnded {
            // Jobs that each add one node do not depend on each other, and take their steps
            // together. Any other step waits for the outcome of the one before it.
            if calls.hasEngineChange, !job.kind.addsOneNode { continue }
            switch job.kind {
            case .join(let target) where job.phase == .copying:
                watchCopy(job, at: target, now: now)
            case .bootstrap, .join: gatherNodes(for: job, at: now)
            // These have controllers of their own.
            case .failover, .migration, .plan, .maintenance, .archive: continue
            // The leader's service layer drives this job, because it must read the archive.
            case .shardRecovery: continue
            case .membership(let change): watchCopy(job, change, at: now)
            case .keyImport(let request): watchCopy(job, request, at: now)
            case .keyExport(let request): watchCopy(job, request, at: now)
            case .keyJob: watchKeyJob(job, at: now)
            case .quorumRecovery:
                let step: JobStep =
                    haveShardsRecovered ? .end(.succeeded) : .setPhase(.failingOver)
                take(step, for: job, at: now)
            }
            if calls.hasEngineChange, !job.kind.addsOneNode { return }
        }
    }

    private mutating func gatherNodes(for job: Job, at now: Instant) {
        let nodes = controllers.jobs.takeUp(job, own: peerIdentity, at: now)
        let view = JobController.View(
            state: state, refusals: refusals(in: job, at: now),
            lagging: nodes.first { !isServing($0) })
        let steps = controllers.jobs.nextSteps(for: job, in: view, at: now)
        for step in steps { take(step, for: job, at: now) }
    }

    /// Ends a key job (a bulk operation for which the primaries scan their keys) when no slot is
    /// left to scan.
    private mutating func watchKeyJob(_ job: Job, at now: Instant) {
        let isDone = state.remainingSlots(ofKeyJob: job.id).isEmpty
        take(isDone ? .end(.succeeded) : .setPhase(.scanning), for: job, at: now)
    }

    /// Watches the initial sync of a node that has joined as a replica.
    private mutating func watchCopy(_ job: Job, at target: JoinTarget, now: Instant) {
        // The state may list the node under another spelling of the target address. A new leader
        // then does not find it, and must contact the address again to learn its id.
        let met = controllers.jobs.takeUp(job, own: peerIdentity, at: now).first
        guard let node = met ?? state.member(at: target)?.id, let shard = target.replicaOf else {
            return gatherNodes(for: job, at: now)
        }
        watchCopy(job, MemberChange(.add, node, shard: shard), at: now)
    }

    /// Ends the job that adds a replica, once the replica is in sync or can no longer get in sync.
    private mutating func watchCopy(_ job: Job, _ change: MemberChange, at now: Instant) {
        guard let node = state.nodes[change.node], node.shard == change.shard,
            let shard = state.shards[change.shard]
        else {
            let error = ClusterError.notReady(
                "node \(change.node.short) left the shard before it finished syncing as a replica")
            return take(.end(.failed(error)), for: job, at: now)
        }
        if shard.isInSync(anyOf: [node.id]) { return take(.end(.succeeded), for: job, at: now) }
        // If no other member is in sync, the primary is the only source of the data, so it must be
        // up too.
        let needed = [node.id] + (shard.hasOtherInSync ? [] : [shard.primary])
        guard let gone = needed.first(where: { gossip.health(of: $0)?.isPresent == false }),
            let address = state.nodes[gone]?.address.resp
        else { return }
        take(.end(.failed(.unreachable(address: address))), for: job, at: now)
    }

    /// Returns the latest refusal of each of the job's pending attempts to add a node, by the
    /// node's index among the job's targets.
    private func refusals(in job: Job, at now: Instant) -> [Int: ClusterError] {
        var refusals: [Int: ClusterError] = [:]
        let begun = now.advanced(by: settings.joinTimeout - Self.blockerDelay)
        for meeting in meetings where meeting.deadline <= begun {
            guard case .job(job.id, let position) = meeting.origin else { continue }
            refusals[position] = meeting.lastRefusal
        }
        return refusals
    }

    /// Whether the node has completed its join and, if it is a primary, has a lease and the latest
    /// changes. Other nodes request no lease, so their progress is unknown.
    func isServing(_ id: NodeID) -> Bool {
        guard let node = state.nodes[id] else { return true }
        if state.arrivals[id] != nil { return false }
        guard state.shards[node.shard]?.primary == id else { return true }
        guard let report = granter.report(of: node.shard) else { return false }
        return report.isGranted && report.applied >= state.revision
    }

    private mutating func take(_ step: JobStep, for job: Job, at now: Instant) {
        switch step {
        case .addBlocker(let blockers): proposeInternally(.blockJob(job.id, blockers), at: now)
        case .setPhase(let phase):
            if job.phase != phase { proposeInternally(.advanceJob(job.id, phase: phase), at: now) }
        case .meet(let target, let position):
            meet(target, .invite, for: .job(job.id, target: position), at: now)
        case .replicate(let node, let shard):
            proposeInternally(.replicate(node, shard, expecting: nil), at: now)
        case .specify(let entry): proposeInternally(entry, at: now)
        case .assign(let assignments): proposeInternally(.assignSlots(assignments), at: now)
        case .layOutDatabases(let primary):
            proposeInternally(.formation(.layOutDatabases([primary])), at: now)
        case .end(let status):
            proposeInternally(.endJob(job.id, status, at: clock.wallTime(at: now)), at: now)
        }
    }
}
