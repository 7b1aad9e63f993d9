// The log names the one process that acts for each node (see "Shards, epochs, slots" in
// EmberCluster/DESIGN.md and "Leases" in ClusterEngine/DESIGN.md). A new process requests the
// node's lease like any other. The leader then replaces the name in the log, but only when the old
// process has certainly ended or can hold no lease any more.

@_spi(Mutants) package import EmberCluster
import GossipProtocol
import RaftConsensus
import WireCodec

extension ClusterEngine {
    /// The newest known process of a node; nil when none is known.
    ///
    /// The process that the log names is preferred, unless gossip knows one with a higher boot
    /// number. Gossip is less reliable, because it believes any sender and forgets everything at a
    /// restart.
    package func newestBoot(of node: NodeID) -> Boot? {
        let named = (state.processes[node] ?? recovery.processes[node])?.boot
        guard let heard = gossip.report(of: node)?.boot, heard != .none else { return named }
        guard let named else { return heard }
        return heard.epoch > named.epoch ? heard : named
    }

    /// Whether the process that asks for a lease is the one that the log names.
    func isNamed(_ request: LeaseGranter.Request) -> Bool {
        state.processes[request.peer?.node ?? local.id]?.boot == request.key.boot
    }

    /// Handles a lease request from a newly started process. Proposes to register it in the log
    /// once the node's previous process can no longer serve.
    mutating func admitHolder(_ request: LeaseGranter.Request, at now: Instant) {
        let node = request.peer?.node ?? local.id
        let boot = request.key.boot
        let named = state.processes[node]
        let process = NodeProcess(id: node, boot: boot, place: request.lease.place)
        if let named {
            if boot.isOutdated(by: named.boot) {
                if request.peer == nil { superseded(by: named.boot, at: now) }
                return
            }
            // The old process must never serve again: it has ended, or its lease has.
            let hasProof = process.place.provesEnd(ofProcessAt: named.place) || hasEnded(node)
            var shard = state.shards[request.key.shard]
            if Mutant.emptyPrimaryServed.isPlanted { shard = nil }
            if let shard, shard.choosesPrimary {
                return primaryReturned(to: shard, hasProof: hasProof, at: now)
            }
            guard hasProof || granter.latestEnd(of: request.key.shard) < now else { return }
        }
        granter.keepUnnamed(request)
        let command = ClusterCommand.admitProcess(process, after: named?.boot ?? .none)
        if !calls.hasEngineChange(of: command) { proposeInternally(command, at: now) }
    }

    /// Whether the node's registered process is known to have crashed or shut down. It can then no
    /// longer serve, because a process stops serving before it announces its shutdown.
    func hasEnded(_ node: NodeID) -> Bool {
        guard let report = gossip.report(of: node) else { return false }
        return report.hasEnded && report.boot == state.processes[node]?.boot
    }

    /// Whether the sender is known to have died. Its last heartbeats may arrive after the death
    /// notice from its witness, and must not make it seem alive again.
    func hasDied(_ peer: PeerIdentity) -> Bool {
        guard let report = gossip.report(of: peer.node) else { return false }
        return report.hasDied && report.boot == peer.boot
    }

    /// Replaces a process that has ended without waiting for a timeout, whether it was the leader,
    /// a primary or a relay.
    mutating func processEnded(_ node: NodeID, at now: Instant) {
        if let leader = raft.leader, addresses.node(of: leader) == node {
            raft.leaderEnded(at: now)
        }
        if let address = state.nodes[node]?.address { outbox.routes.lost(relay: address, at: now) }
        clock.wake(at: now)
    }

    /// The message that the witness sends when this process dies.
    ///
    /// It is nil while another process may have the same node id, because the members would then
    /// take a running node for dead. It is also nil if this binary is too old for the cluster's
    /// feature level.
    package var deathNotice: DeathNotice? {
        guard clones.search == nil, state.featureLevel <= settings.highestLevel else { return nil }
        let configuration = raft.configuration
        let voters = configuration.members.filter(configuration.isVoter)
            .compactMap(addresses.node(of:)).sorted()
        var receivers = voters.filter { $0 != local.id }.compactMap { state.nodes[$0]?.address }
        receivers.removeAll { $0 == .none }
        for node in state.nodes where node.id != local.id && node.address != .none {
            guard receivers.count < DeathNotice.receiverLimit else { break }
            if !voters.contains(node.id) { receivers.append(node.address) }
        }
        var packet = gossip.deathNotice
        packet.streamEnd = replicatedShard(of: local.id, local.boot).map {
            StreamPosition(history: $0.primarySince, offset: 0)
        }
        return DeathNotice(packet: packet, receivers: receivers)
    }

    /// The shard of which the log names this process as the primary; nil if there is none, or if
    /// the shard has no replicas.
    func replicatedShard(of node: NodeID, _ boot: Boot) -> Shard? {
        guard state.processes[node]?.boot == boot,
            let shard = state.nodes[node].flatMap({ state.shards[$0.shard] }),
            shard.primary == node, !shard.replicas.isEmpty
        else { return nil }
        return shard
    }

    /// Handles the log entry that registers a node's new process, and resumes the lease requests
    /// that have waited for it.
    mutating func processAdmitted(_ process: NodeProcess, at now: Instant) {
        if process.id == local.id, process.boot == local.boot {
            if let leaseKey, leaseKey.primarySince == applied.rawValue {
                holder.named(as: leaseKey)
            }
            participant.expectLease(at: now)
            if !raft.isLeader { renewLeaseSoon(at: now) }
        }
        guard raft.isLeader else { return }
        let node = process.id == local.id ? nil : process.id
        for request in granter.takeUnnamed(of: node) {
            leaseAsked(request.lease, as: request.id, by: request.peer, at: now)
        }
    }
}
