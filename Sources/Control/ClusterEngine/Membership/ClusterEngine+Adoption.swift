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
        guard acceptance.node == identity.node, acceptance.cluster != identity.cluster else {
            return
        }
        // After a restart, the seal may be in the log but not applied yet.
        guard state.nodes[identity.node] != nil,
            state.nodes.count > 1 || raft.leadsWithFullKnowledge
        else { return }
        guard let seal = state.seal, seal.target == acceptance.cluster,
            seal.nonce == acceptance.nonce
        else {
            return emit(.reply(id: 0, .withdrawn(nonce: acceptance.nonce)), to: peer.address)
        }
        adopt(
            NodeIdentity(
                node: identity.node, cluster: acceptance.cluster, raftID: acceptance.raftID,
                generation: identity.generation + 1, contact: peer.address))
    }

    /// - Parameter boot: The new boot of this process; nil keeps the present one.
    mutating func adopt(_ identity: NodeIdentity, as boot: Boot? = nil) {
        isAdopting = true
        isViewStale = true
        let stored = StoredIdentity(identity: identity, boot: boot ?? self.boot, place: place)
        actions.append(.adopt(stored))
    }

    /// The new identity is on disk, with an empty log.
    package mutating func adopted(_ stored: StoredIdentity, at now: Instant) {
        levels.survey?.isEngineChange = false
        endSurvey(at: now)
        endQueries { _ in true }
        levels = LevelWatch(recorded: stored.level)
        let identity = stored.identity
        let former = self.identity.cluster
        if identity.isFounder {
            note(.removed(from: former))
        } else {
            note(.joined(identity.cluster))
        }
        self.identity = identity
        boot = stored.boot
        isAdopting = false
        past = .unknown
        restartMachines(at: now)
        shareMembership(at: now)
        if !identity.isFounder {
            want(
                LogIndex(identity.raftID.rawValue), from: identity.contact, isUrgent: true, at: now)
        }
        nextHousekeeping = now
        markDirty(at: now)
    }

    /// Nothing that the machines know of the old cluster is true in the new one.
    private mutating func restartMachines(at now: Instant) {
        state = ClusterState(id: identity.cluster)
        applied = .zero
        history = LogHistory()
        remembered = nil
        snapshots = SnapshotShelf()
        addresses = AddressBook()
        follower = LogFollower()
        guide = LeaderGuide()
        readmission = nil
        isForced = false
        secondLeaders = []
        poll = LeaderPoll()
        clones.endSearch()
        foundProcesses = OrderedTable()
        isWithoutLeader = true
        joiner = Joiner()
        holder = LeaseHolder(settings: settings)
        granter = LeaseGranter(settings: settings)
        controllers = LeaderControllers(settings: settings)
        streamEnds = [:]
        disk.restart()
        raft = RaftCore(
            id: identity.raftID, recovered: RecoveredState(snapshot: identity.origin),
            settings: settings.raft, at: now, using: &random)
        gossip = GossipCore(
            selfID: identity.node, boot: boot, address: address,
            settings: settings.gossip, counters: gossip.counters, using: &random)
        endCalls()
    }

    /// Answers the calls that only make sense in the old cluster. Meetings go on, because this
    /// change of cluster may be their purpose. A call from a peer gets no answer: the peer is a
    /// member of another cluster now.
    private mutating func endCalls() {
        let error: ClusterError =
            identity.isFounder
            ? .notReady("it has just been removed from its cluster")
            : .joining(target: identity.cluster)
        for call in calls.servicedCalls {
            // The caller may have asked for this removal.
            let isDone =
                identity.isFounder && call.request.command?.action == .removeNode(identity.node)
            let answer = EngineAnswer.applied(.changed, revision: 0)
            deliver(calls.end(call.id, isDone ? .success(answer) : .failure(error)))
        }
        for caller in transfers.servicedCallers { respond(to: caller, .failure(error)) }
        calls = CallBook(client: proposalClient, settings: settings)
        transfers = LeadershipTransfers(settings: settings)
        meetings.clusterChanged()
    }

    // MARK: Leaving

    /// Another member says that this node was removed from the cluster.
    mutating func removalHeard(at revision: Revision) {
        guard revision > identity.raftID.rawValue else { return }
        leaveForGood()
    }

    /// This node was removed. It continues as a cluster of one node without slots.
    mutating func leaveForGood() {
        guard !isAdopting else { return }
        adopt(
            .founder(
                identity.node, generation: identity.generation + 1, using: &random))
    }
}
