// Runs without an operator: all nodes have the same founders, and start while faults occur. After
// the faults there must be one cluster, in which each node has its role (see "Forming by itself" in
// ClusterEngine/DESIGN.md).

import ClusterEngine
import ClusterService
import EmberCluster
import RaftConsensus
import WireCodec

extension World {
    func runFounders() {
        enter("forming")
        for node in nodes { start(node) }
        runSchedule { [self] in cluster = foundedCluster }
        beginHealing()
        stopOneCoordinator()
        for node in nodes { heal(node) }
        releaseRemovedFounders()
        isWorkloadOver = true
        expectFormedCluster()
        expectNoSearch()
        if violation == nil { for checker in checkers { checker.finished(in: self) } }
        close()
    }

    private func expectFormedCluster() {
        let isDone = run(for: 60_000_000_000) { [self] in
            cluster = foundedCluster
            return hasLostQuorum || unformed.isEmpty
        }
        if !isDone, violation == nil {
            fail(.formingTimedOut, "not formed within 60 s: \(unformed)")
        }
        enter(hasLostQuorum ? "without a quorum" : "formed")
        // This is longer than a second founding would take.
        run(for: 8_000_000_000)
    }

    /// The cluster that is more than a blank node.
    private var foundedCluster: ClusterID? {
        nodes.first { node in
            guard let engine = node.process?.engine else { return false }
            return !engine.identity.isFounder || !engine.state.isBlank
        }?.identity?.cluster
    }

    /// Whether most voters have lost their disks. Only an operator can help then.
    private var hasLostQuorum: Bool {
        guard cluster != nil, let process = members.compactMap(\.process).first,
            !members.contains(where: { $0.process?.present.isLeader == true })
        else { return false }
        let present = members.compactMap(\.identity?.raftID)
        let latest = members.compactMap(\.process).max { $0.engine.lastIndex < $1.engine.lastIndex }
        let configuration = (latest ?? process).summary.raftConfiguration
        // A node that has only just joined knows no voters. The coordinator was the only one.
        let voters = configuration.voters.isEmpty ? [RaftID(1)] : configuration.voters
        return [voters, configuration.outgoingVoters].contains { half in
            !half.isEmpty && half.count { present.contains($0) } <= half.count / 2
        }
    }

    /// The differences from the expected end; empty when there are none.
    private var unformed: String {
        guard cluster != nil, let state = reference?.state else { return "there is no cluster" }
        var found = [differences].filter { !$0.isEmpty }
        if !state.slots.isComplete { found.append("slots are not assigned") }
        let isStranded = { (node: ClusterNode) in self.hasLostAllCopies(node.shard, in: state) }
        for node in nodes where node.brokenBy == nil {
            guard let id = node.identity?.node,
                state.tombstones[id] == nil || !memberRequests.removals.contains(id)
            else { continue }
            if state.nodes[id] == nil { found.append("n\(node.index) is no member") }
            if let newcomer = state.formation.newcomers[id],
                !state.predecessors(of: newcomer).contains(where: isStranded)
            {
                found.append("n\(node.index) has no role")
            }
        }
        for listed in state.nodes where !isStranded(listed) && !hasDisk(listed.id) {
            found.append("the lost member \(listed.id.short) is still listed")
        }
        for shard in state.shards where !state.slots.slots(of: shard.id).isEmpty {
            let isFull = shard.replicas.count >= plan.settings.forming.replicasPerShard
            if memberRequests.removals.isEmpty, !isFull {
                found.append("shard \(shard.id) lacks replicas")
            }
        }
        return found.joined(separator: ", ")
    }

    private func hasDisk(_ id: NodeID) -> Bool {
        nodes.contains { $0.identity?.node == id && $0.brokenBy == nil }
    }

    /// Whether the shard has slots, and no node is known to have its keys.
    private func hasLostAllCopies(_ id: ShardID, in state: ClusterState) -> Bool {
        guard let shard = state.shards[id], !state.slots.slots(of: id).isEmpty else { return false }
        // A replica that has restarted is not in sync as the process that it is now.
        return !hasDisk(shard.primary)
            && !shard.inSync.contains { member in
                nodes.compactMap(\.process?.engine.peerIdentity)
                    .contains { $0.node == member.node && $0.boot == member.boot }
            }
    }

    /// Founders have as many zones as a shard has members.
    func zone(of node: SimNode) -> String {
        if let zones = plan.autopilot?.zones { return zones[node.index] }
        let forming = plan.settings.forming
        guard forming.isOn else { return plan.settings.zone }
        return "zone-\(Int(node.address.respPort) % (forming.replicasPerShard + 1))"
    }

    /// The operator gives a node that has moved the addresses to which the founders move.
    func founders(of node: SimNode) -> [JoinTarget] {
        let founders = plan.settings.forming.founders
        guard node.address.respPort >= 7_500 else { return founders }
        return founders.map { JoinTarget(Self.address(port: $0.respPort + 500)) }
    }

    // MARK: Faults

    /// An operator removes a node from a formed cluster, if it serves no slots.
    func removeFromFounded(_ node: SimNode, through contact: SimNode) {
        guard let id = node.identity?.node, let state = contact.process?.engine.state,
            state.formation.isLaidOut, state.nodes[id] != nil
        else { return }
        memberRequests.removals.append(id)
        spawn(on: contact) { api in try? await api.service.removeNode(id) }
    }

    /// From now on these nodes reach the second coordinator at the address of the first.
    func misdirect(_ group: UInt64) {
        guard plan.hasSecondCoordinator else { return }
        let changed = group ^ network.misdirected
        network.misdirected = group
        for node in nodes where changed >> UInt64(node.index) & 1 == 1 {
            // The runtime closes the streams to a name that has another address.
            node.process?.renewStreams(to: nodes[0].address)
        }
    }

    /// When all members have lost their disks, a removed founder blocks a new founding. The
    /// operator empties its data directory, as the message of the other founders asks.
    private func releaseRemovedFounders() {
        // A member that has just started has applied nothing yet.
        guard !memberRequests.removals.isEmpty,
            !run(for: 2_000_000_000, until: { [self] in foundedCluster != nil })
        else { return }
        for node in nodes.prefix(plan.nodeCount) {
            guard let id = node.identity?.node, memberRequests.removals.contains(id) else {
                continue
            }
            end(node, .killed)
            node.replaceDisk()
            start(node)
        }
    }

    /// The operator stops the coordinator that the others have not joined, or have replaced.
    private func stopOneCoordinator() {
        guard plan.hasSecondCoordinator, let second = nodes.last else { return }
        for node in nodes { heal(node) }
        let joined = nodes.dropFirst().dropLast().filter { node in
            node.identity?.cluster == second.identity?.cluster
        }
        let isReplaced = joined.compactMap(\.process?.engine.state).contains { state in
            guard let id = second.identity?.node else { return false }
            return state.tombstones[id] != nil || state.nodes[id]?.address == NodeAddress.none
        }
        let staysSecond = !joined.isEmpty && !isReplaced
        let loser = staysSecond ? nodes[0] : second
        end(loser, .killed)
        loser.brokenBy = "the operator has stopped it"
        misdirect(staysSecond ? .max : 0)
    }
}
