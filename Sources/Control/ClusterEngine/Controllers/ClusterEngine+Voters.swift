// The leader passes what it knows of every node to ``VoterPlan``, and carries out the plan's next
// step in Raft. A new leader can plan from the same inputs.

import EmberCluster
import GossipProtocol
import RaftConsensus

extension ClusterEngine {
    mutating func keepVoters(at now: Instant) {
        guard controllers.voters.isPlanDue(at: now) else { return }
        let plan = makePlan(at: now)
        controllers.voters.adopt(plan, nodeCount: state.nodes.count, at: now)
        switch plan.step {
        case .configure(let next):
            // Raft refuses this while the previous change is in progress. The next round tries
            // again.
            _ = try? raft.proposeConfiguration(voters: next.voters, learners: next.learners)
        case .handOver(let heir):
            guard raft.transferTarget == nil else { return }
            if let node = addresses.node(of: heir) { outbox.log(.handingOver(to: node)) }
            try? raft.transferLeadership(to: heir, at: now)
        case nil: break
        }
    }

    private func makePlan(at now: Instant) -> VoterPlan {
        let maintenances = state.maintenanceStates
        let candidates = state.nodes.map { node in
            var candidate = candidate(node, at: now)
            candidate.maintenance = maintenances[node.id]
            candidate.isImpaired = state.impairments[node.id]?.slowsConsensus == true
            candidate.isCutOff = state.isCut(node.id, from: local.id)
            return candidate
        }
        return VoterPlan(
            current: raft.configuration, candidates: candidates,
            leader: local.raftID, wanted: state.settings.voters, settings: settings.voterControl)
    }

    private func candidate(_ node: ClusterNode, at now: Instant) -> VoterPlan.Candidate {
        let id = RaftID(node.raftID)
        var candidate = VoterPlan.Candidate(
            id: id, zone: node.zone, host: node.host, shard: node.shard,
            isReplica: state.role(of: node.id) == .replica, preference: node.voting,
            isLeaving: controllers.voters.isLeaving(node.id))
        if node.id == local.id {
            candidate.isCaughtUp = true
            candidate.isInContact = true
            candidate.aliveFor = settings.voterControl.stabilizationTime
        } else if let report = gossip.report(of: node.id) {
            let duration = report.since.duration(to: now)
            switch report.health {
            case .alive: candidate.aliveFor = duration
            case .suspect: break
            case .dead, .left: candidate.deadFor = duration
            }
            let peer = raft.peerStatus(of: id)
            candidate.isInContact = isInContact(peer, at: now)
            candidate.isCaughtUp = candidate.isInContact && isCaughtUp(peer)
        }
        return candidate
    }

    private func isInContact(_ peer: RaftStatus.Peer?, at now: Instant) -> Bool {
        guard let contact = peer?.lastContact else { return false }
        // In a quiet group only every other heartbeat is answered.
        return contact.duration(to: now) <= settings.raft.electionTimeout
            + settings.raft.heartbeatInterval
    }

    private func isCaughtUp(_ peer: RaftStatus.Peer?) -> Bool {
        guard let peer else { return false }
        let lag = raft.commitIndex.rawValue - min(raft.commitIndex.rawValue, peer.match.rawValue)
        return lag <= settings.voterControl.trailingEntryLimit
    }

    /// Whether the command must wait because it removes a voter. If so, this begins to demote that
    /// voter. The demotion comes first because a removed node stops at once, and a group of two
    /// voters would then lose its quorum.
    mutating func mustYieldVote(_ command: ClusterCommand, at now: Instant) -> Bool {
        if case .requested(let origin, let change) = command {
            return state.refusal(of: origin) == nil && mustYieldVote(change, at: now)
        }
        if case .guarded(let condition, let change) = command {
            return state.refusal(of: condition) == nil && mustYieldVote(change, at: now)
        }
        guard let id = command.removedNode, let node = state.nodes[id],
            raft.configuration.isVoter(RaftID(node.raftID)),
            state.removalBlockers(of: node).isEmpty
        else { return false }
        controllers.voters.expel(id, until: now.advanced(by: settings.callTimeout))
        keepVoters(at: now)
        return true
    }

    // MARK: Status

    var voterStatus: VoterStatus {
        let configuration = raft.configuration
        let alive = configuration.voters.count { id in
            addresses.node(of: id).map { isAlive($0) } ?? false
        }
        let plan = raft.isLeader ? controllers.voters.plan : nil
        return VoterStatus(
            voterTarget: plan?.voterTarget ?? state.voterTarget(),
            voters: configuration.voters, standbys: configuration.learners,
            failureTolerance: alive - (configuration.voters.count / 2 + 1),
            waits: plan?.waits ?? [])
    }
}
