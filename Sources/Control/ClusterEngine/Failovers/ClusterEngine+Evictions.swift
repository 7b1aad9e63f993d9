// With `sync`, a primary that drops its last in-sync replica becomes the only copy. The leader
// allows that only when it knows that the replica is at fault, or after a wait (see "The last
// replica" in ClusterEngine/DESIGN.md). No rule of safety depends on this: it only delays entries.

@_spi(Mutants) import EmberCluster
import GossipProtocol
import RaftConsensus
import WireCodec

extension ClusterEngine {
    /// A second observer covers the first one's death, and its cut links.
    private static let observerLimit = 2

    // MARK: Requests

    /// Whether the command must be refused for now, because it takes the last replicas out of an
    /// in-sync set. If so, this begins a review.
    mutating func mustKeepReplicas(against command: ClusterCommand, at now: Instant) -> Bool {
        guard case .setInSync(let id, let since, let members) = command.action,
            let shard = state.shards[id], shard.primarySince == since
        else { return false }
        guard members.allSatisfy({ $0.node == shard.primary }), wouldWriteAlone(shard) else {
            controllers.evictions[id] = nil
            return false
        }
        if Mutant.lastReplicaEvicted.isPlanted { return false }
        let known = controllers.evictions[id].flatMap {
            $0.isCurrent(for: shard, at: now) ? $0 : nil
        }
        var review = known ?? EvictionReview(of: shard, at: now)
        review.requested(at: now)
        if review.isOverdue(at: now) || review.replicas.allSatisfy({ mayLeave($0, by: review) }) {
            return false
        }
        controllers.evictions[id] = review
        if known == nil { beginRound(of: [review], at: now) }
        return true
    }

    /// Whether the primary would acknowledge writes that no replica has, once its replicas left.
    private func wouldWriteAlone(_ shard: Shard) -> Bool {
        state.settings.durability == .sync && !state.requiresReplica(shard)
            && shard.hasOtherInSync && state.holdsKeys(shard.id)
    }

    private func mayLeave(_ replica: InSyncMember, by review: EvictionReview) -> Bool {
        let node = replica.node
        if hasEnded(replica) || state.nodesUnderMaintenance[node] != nil { return true }
        // A replica on the primary's host would not outlive that host.
        if state.nodes[node]?.host == state.nodes[review.primary]?.host { return true }
        // The replica has reported a fault of its own. A sick primary may be why it is out of sync.
        let cause = state.ownImpairment(of: node)?.cause
        if state.isLeftOutOfSync(node) || cause == .diskFull || cause == .primaryLostKeys {
            return true
        }
        if Mutant.lostReplicaAwaited.isPlanted { return false }
        // A short silence is enough if gossip agrees. Gossip alone is not, because the primary's
        // host may be the accuser.
        let limit = isAlive(node) ? healthLimits.interval / 2 : settings.gossip.probeTimeout
        return review.isMissed(replica: node, for: limit)
    }

    /// Whether this process has crashed, has shut down or was replaced, for sure.
    private func hasEnded(_ member: InSyncMember) -> Bool {
        if member.node == local.id { return member.boot != local.boot }
        guard let report = gossip.report(of: member.node) else { return false }
        return report.boot == member.boot ? report.hasEnded : member.boot.epoch < report.boot.epoch
    }

    // MARK: Observers

    /// Ends the reviews that are outdated, and begins the next round of the others.
    mutating func continueReviews(at now: Instant) {
        let shards = state.shards
        controllers.evictions.removeAll { review in
            shards[review.id].map { review.isCurrent(for: $0, at: now) } != true
        }
        if !controllers.evictions.isEmpty {
            beginRound(of: controllers.evictions.elements, at: now)
        }
    }

    /// A lost zone can begin a review in most shards. So a round's reviews share the ranking of
    /// the nodes, and the ping of each observer.
    private mutating func beginRound(of reviews: [EvictionReview], at now: Instant) {
        let candidates = rankedObservers
        var relays: [NodeAddress] = []
        var sequence: UInt64 = 0
        for var review in reviews {
            let members = review.members.compactMap { state.nodes[$0] }
            let observers = Self.observers(of: members, among: candidates)
            sequence = review.beginRound(through: observers.map(\.id), at: now)
            for observer in observers {
                let relay = observer.id == local.id ? nil : observer.address
                for member in members where member.id != local.id {
                    outbox.send(.streamPing(sequence), to: member.address, through: relay)
                }
                if let relay {
                    if !relays.contains(relay) { relays.append(relay) }
                } else {
                    review.observerAnswered(local.id, sequence: sequence, at: now)
                }
            }
            controllers.evictions[review.id] = review
        }
        for relay in relays { outbox.send(.streamPing(sequence), to: relay, through: nil) }
        clock.wake(by: now.advanced(by: EngineClock.busyInterval))
    }

    /// The nodes that could observe, the best first. The leader and the voters come first, because
    /// their connections are open, and suspects last.
    private var rankedObservers: [ClusterNode] {
        let configuration = raft.configuration
        var ranks: [[ClusterNode]] = [[], [], [], []]
        for node in state.nodes where node.address != .none {
            let health = gossip.health(of: node.id)
            if node.id == local.id {
                ranks[0].append(node)
            } else if health == .alive {
                ranks[configuration.isVoter(RaftID(node.raftID)) ? 1 : 2].append(node)
            } else if health == .suspect {
                ranks[3].append(node)
            }
        }
        return ranks.flatMap { $0 }
    }

    /// The first candidates that share no host with the members, and no zone either if there are
    /// such nodes.
    private static func observers(of members: [ClusterNode], among candidates: [ClusterNode])
        -> [ClusterNode]
    {
        var apart: [ClusterNode] = []
        var inThirdZones: [ClusterNode] = []
        for node in candidates where !members.contains(where: { $0.host == node.host }) {
            if apart.count < observerLimit { apart.append(node) }
            if !members.contains(where: { $0.zone == node.zone }) { inThirdZones.append(node) }
            if inThirdZones.count == observerLimit { break }
        }
        return inThirdZones.isEmpty ? apart : inThirdZones
    }

    /// Passes the answer to a ping on to the reviews. They ignore the pings of others.
    mutating func reviewPingAnswered(
        _ sequence: UInt64, by node: NodeID, through relay: NodeAddress?, at now: Instant
    ) {
        guard !controllers.evictions.isEmpty else { return }
        let shard = state.nodes[node]?.shard
        if let review = shard.flatMap({ controllers.evictions[$0] }), review.members.contains(node)
        {
            let observer =
                relay == nil
                ? local.id : review.observerIDs.first { state.nodes[$0]?.address == relay }
            if let observer {
                controllers.evictions.update(review.id) {
                    $0.memberAnswered(node, through: observer, sequence: sequence, at: now)
                }
            }
        }
        guard relay == nil else { return }
        // An observer shares no host with the members, so this leaves the node's own review alone.
        for review in controllers.evictions where review.isObserved(by: node) {
            controllers.evictions.update(review.id) { [own = local.id] review in
                review.observerAnswered(node, sequence: sequence, at: now)
                // If this node is a member, the answer also shows that the observer reaches it.
                review.memberAnswered(own, through: node, sequence: sequence, at: now)
            }
        }
    }

    // MARK: Failovers

    /// Whether a failover should begin because third hosts miss the primary, although it may still
    /// reach this leader. It is true once for each review.
    mutating func takeMissedPrimary(of shard: Shard, at now: Instant) -> Bool {
        guard let review = controllers.evictions[shard.id], !review.hasTriedFailover,
            review.isCurrent(for: shard, at: now)
        else { return false }
        let successors = readySuccessors(of: shard).filter {
            state.nodes[$0]?.promotion != .mustNot
        }
        guard review.isPrimaryMissed(for: healthLimits.interval, beside: successors) else {
            return false
        }
        controllers.evictions[shard.id]?.hasTriedFailover = true
        return true
    }
}
