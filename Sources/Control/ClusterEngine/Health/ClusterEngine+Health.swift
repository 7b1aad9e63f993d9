// Each node measures itself, and reports its symptoms to the leader (see "Impaired members" in
// ClusterEngine/DESIGN.md).

@_spi(Mutants) package import EmberCluster
import GossipProtocol
import RaftConsensus
import WireCodec

extension ClusterEngine {
    var healthLimits: HealthLimits { timedSettings.healthLimits }

    /// Says what the writer of the key files is doing.
    package mutating func keyDisk(_ activity: KeyDiskActivity) { disk.keys(activity) }

    /// Says whether this node is a replica whose link to its primary makes no progress.
    package mutating func replication(isStalled: Bool) {
        dataPath.replication(isStalled: isStalled)
    }

    /// Says whether this node is a replica with keys that its primary has lost.
    package mutating func primary(hasLostKeys: Bool) { meter.hasPrimaryLostKeys = hasLostKeys }

    /// Says what the Redis clients of this node experience (see "Health is what clients experience"
    /// in RESPAdapter/DESIGN.md).
    package mutating func clients(have symptoms: ClientProblem.Symptoms) {
        // An interrupted quorum recovery can leave this node unable to serve, while gossip sees it
        // as alive. So report that clients are locked out.
        meter.clientSymptoms = isFenced ? symptoms.union(.lockedOut) : symptoms
    }

    /// Says how much processor time all threads of this process have used since its start.
    package mutating func processor(hasRunFor time: Duration) { meter.processorTime = time }

    /// Samples this node's disk, CPU and replication health. Call this after each batch of inputs.
    mutating func measureHealth(at now: Instant) {
        meter.nextSample = .distantFuture
        guard !isSilent, !local.isAdopting, !local.hasLeft, !dataPath.isLoading else { return }
        let limits = healthLimits
        let sample = HealthMeter.Sample(
            isDiskFull: disk.isFull || disk.isFullForKeys, blockedSince: disk.keysSince,
            pendingSince: disk.pendingSince, keyDisk: disk.activity,
            isReplicationStalled: dataPath.isReplicationStalled || dataPath.stuck == .data)
        meter.take(sample, limits, at: now)
        if meter.wantsMoreSamples(limits, at: now) {
            meter.nextSample = now.advanced(by: EngineClock.busyInterval)
        }
        meter.expectTurn(by: max(nextDeadline, now))
    }

    /// Sends this node's symptoms to the leader, once in each interval. A healthy node sends
    /// nothing, except to withdraw earlier symptoms.
    mutating func reportHealth(at now: Instant) {
        let limits = healthLimits
        let former = meter.report
        let wasOverdue = overdueFsync != nil
        let primarySince = ownShard.flatMap { $0.primary == local.id ? nil : $0.primarySince }
        let cutPeers = watchCutPeers(at: now)
        guard meter.endInterval(following: primarySince ?? 0, limits) else { return }
        meter.note(cutPeers: cutPeers)
        meter.note(holder.delays, limits, at: now)
        if !wasOverdue, let age = overdueFsync { outbox.log(.fsyncOverdue(for: age)) }
        announcePendingImpairments()
        let hasCutLink = state.cutLinks.contains { $0.ends.contains(local.id) }
        var isRecorded =
            state.impairments[local.id] != nil || state.clientProblems[local.id] != nil
        if Mutant.endedLockoutStays.isPlanted { isRecorded = state.impairments[local.id] != nil }
        let isListed = (isRecorded || hasCutLink) && meter.hasFullWindow
        guard isListed || limits.hasSymptom(meter.report) || limits.hasSymptom(former), let leader
        else { return }
        if raft.isLeader { return healthReported(meter.report, by: peerIdentity, at: now) }
        outbox.ask(.health(meter.report), as: 0, to: address(of: leader))
    }

    /// How long this node's fsync has been running, if it is overdue. The node reports this in its
    /// own status, because the Raft log may be on the same stuck disk and unable to record it.
    var overdueFsync: Duration? {
        let age = meter.report.fsyncAge
        let isOverdue = age >= healthLimits.threshold(of: .fsyncOverdue) && !disk.isFull
        return isOverdue ? .milliseconds(age) : nil
    }

    private var ownShard: Shard? { state.nodes[local.id].flatMap { state.shards[$0.shard] } }

    // MARK: Packet loss

    mutating func measureLinks(at now: Instant) {
        guard meter.links.expirePings(healthLimits, at: now), !local.hasLeft else { return }
        let peers = measuredPeers
        // Send no extra pings to a suspected node. Each packet to it must carry the suspicion, so
        // that it can refute it, and only gossip's packets do.
        let suspects = peers.filter { !isAlive($0) }
        for ping in meter.links.beginRound(to: peers, skipping: suspects, healthLimits, at: now) {
            sendBare(.ping(sequence: ping.sequence, target: ping.peer), to: ping.peer, at: now)
        }
    }

    /// The peers whose links this node measures: its replication partners, and then the members
    /// with the next ids. So only a few nodes measure their link to a lossy node, however large the
    /// cluster is.
    private var measuredPeers: [NodeID] {
        let partners = ownShard.map { $0.primary == local.id ? $0.replicas : [$0.primary] } ?? []
        func isPresent(_ node: NodeID) -> Bool { gossip.health(of: node)?.isPresent == true }
        var peers = Array(partners.filter(isPresent).prefix(HealthReport.linkLimit))
        let nodes = state.nodes
        let start = nodes.partitioningIndex { $0.id > local.id }
        for step in nodes.indices {
            if peers.count == HealthReport.linkLimit { break }
            let node = nodes[(start + step) % nodes.count].id
            if node != local.id, !partners.contains(node), isPresent(node) { peers.append(node) }
        }
        return peers
    }

    /// Notes the answer to a ping, and answers an extra ping.
    ///
    /// - Returns: Whether gossip has no use for the packet.
    mutating func takeMeasurement(_ packet: GossipPacket, at now: Instant) -> Bool {
        switch packet.body {
        case .ack(let sequence):
            meter.links.answered(sequence, by: packet.sender)
            return LossMeter.isExtra(sequence) && packet.rumors.isEmpty
        case .ping(let sequence, let target):
            guard LossMeter.isExtra(sequence), target == local.id, isAlive(packet.sender) else {
                return false
            }
            sendBare(.ack(sequence: sequence), to: packet.sender, at: now)
            return true
        case .pingRequest, .nack, .gossip: return false
        }
    }

    /// Sends a gossip packet without rumors. Each rumor is sent only a few times, and the extra
    /// pings would use all of those up on one peer.
    private mutating func sendBare(_ body: GossipPacket.Body, to node: NodeID, at now: Instant) {
        // Send gossip's pending packets first, so that this packet does not overtake them.
        drainGossip(at: now)
        guard let address = state.nodes[node]?.address, address != .none else { return }
        let packet = GossipPacket(
            sender: local.id, boot: local.boot, topologyHint: .none, body: body, rumors: [])
        outbox.add(.datagram(packet, to: address))
    }
}
