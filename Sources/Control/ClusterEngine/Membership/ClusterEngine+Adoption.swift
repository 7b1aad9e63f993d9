// A node becomes a member of another cluster, or founds a new one. It keeps only its node id.

package import EmberCluster
import GossipProtocol
import RaftConsensus
import WireCodec

extension ClusterEngine {
    /// The target cluster confirms that this node is a member.
    mutating func joinAccepted(
        _ acceptance: JoinAcceptance, from peer: PeerIdentity, at now: Instant
    ) {
        guard acceptance.node == local.id, acceptance.cluster != local.cluster else {
            return
        }
        // Do not answer until the log is applied. After a restart, the entry that commits this node
        // to the join (the seal) may be in the log but not applied yet.
        guard state.nodes[local.id] != nil,
            state.nodes.count > 1 || raft.leadsWithFullKnowledge
        else { return }
        guard let seal = state.seal, seal.target == acceptance.cluster,
            seal.nonce == acceptance.nonce
        else {
            return outbox.reply(.withdrawn(nonce: acceptance.nonce), as: 0, to: peer)
        }
        adopt(
            NodeIdentity(
                node: local.id, cluster: acceptance.cluster, raftID: acceptance.raftID,
                generation: local.identity.generation + 1, contact: peer.address))
    }

    /// Switches this node to a new identity, which is first written to disk.
    ///
    /// - Parameter boot: The new boot number that identifies this process; nil keeps the present
    ///   one.
    mutating func adopt(_ identity: NodeIdentity, as boot: Boot? = nil) {
        outbox.invalidateView()
        outbox.add(.adopt(local.beginAdoption(of: identity, as: boot)))
    }

    /// Starts over as a member of the new cluster, once the new identity and an empty log are on
    /// disk.
    package mutating func adopted(_ stored: StoredIdentity, at now: Instant) {
        for round in gather.takeRoundsOfMembers() { end(round) }
        endForwards(lateAt: .distantFuture)
        let new = stored.identity
        outbox.log(new.isFounder ? .removed(from: local.cluster) : .joined(new.cluster))
        local.adopted(stored)
        restartMachines(at: now)
        shareMembership(at: now)
        if !new.isFounder {
            follower.expectFirstState()
            want(LogIndex(new.raftID.rawValue), from: new.contact, isUrgent: true, at: now)
        }
        clock.wake(at: now)
        clock.markDirty(at: now)
    }

    /// Resets all state machines, because nothing that they know of the old cluster holds in the
    /// new one.
    private mutating func restartMachines(at now: Instant) {
        stateMachine.restart(in: local.cluster, as: local.id)
        recovery = LogRecovery()
        addresses = AddressBook()
        outbox.routes = PeerRoutes()
        evidence.restartWaits = RestartWaits()
        follower = LogFollower()
        guide = LeaderGuide()
        splitBrain = SplitBrainGuard(isForced: false)
        clones.restart()
        joiner = Joiner()
        founders = FounderPoll(settings.forming, at: local.address)
        holder = LeaseHolder(settings: settings)
        granter = LeaseGranter(settings: settings)
        controllers = LeaderControllers(settings: settings)
        evidence.forgetLog()
        disk.restart()
        meter = HealthMeter()
        raft = RaftCore(
            id: local.raftID, recovered: RecoveredState(snapshot: local.identity.origin),
            settings: settings.raft, at: now, using: &random)
        gossip = GossipCore(
            selfID: local.id, boot: local.boot, address: local.address,
            settings: settings.gossip, counters: gossip.counters, using: &random)
        followLease(at: now)
        endCalls()
    }

    /// Ends the pending requests after this node has changed its cluster. Join attempts continue,
    /// because they may have caused the change. Requests from peers get no answer, because those
    /// peers belong to the old cluster.
    private mutating func endCalls() {
        let error: ClusterError =
            local.identity.isFounder
            ? .notReady("the node has just been removed from its cluster")
            : .joining(target: local.cluster)
        for call in calls.servicedCalls {
            // The caller may have asked for this removal.
            let isDone =
                local.identity.isFounder && call.request.command?.action == .removeNode(local.id)
            let answer = EngineAnswer.applied(.changed, revision: 0)
            deliver(calls.end(call.id, isDone ? .success(answer) : .failure(error)))
        }
        for caller in transfers.servicedCallers { outbox.answer(caller, .failure(error)) }
        calls = CallBook(client: local.proposalClient, settings: settings)
        transfers = LeadershipTransfers(settings: settings)
        meetings.clusterChanged()
    }

    // MARK: Leaving

    /// Another member says that this node was removed from the cluster.
    mutating func removalHeard(at revision: Revision) {
        guard revision > local.raftID.rawValue else { return }
        leaveForGood()
    }

    /// This node was removed. It continues as a cluster of one node without slots.
    mutating func leaveForGood() {
        guard !local.isAdopting else { return }
        adopt(
            .founder(
                local.id, generation: local.identity.generation + 1, using: &random))
    }
}
