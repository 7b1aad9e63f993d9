// A node may restart at another address. The log must record the new address, but the node cannot
// simply propose it: the node has to find the leader first, and the leader still sends to the old
// address.

import EmberCluster
import GossipProtocol
import RaftConsensus
import WireCodec

extension ClusterEngine {
    /// Proposes the next log entry that updates the cluster's record of this node: its zone, host,
    /// completed join, address, or TLS and Sentinel ports.
    mutating func reportSelf(at now: Instant) {
        guard let node = state.nodes[local.id], state.seal == nil,
            !calls.hasEngineChange
        else { return }
        // Record the zone, host and client address before completing the join, because the node may
        // be assigned to a shard right after that.
        if !node.hasFixedZone, node.zone != settings.zone {
            proposeInternally(.labelNode(local.id, zone: settings.zone), at: now)
        } else if let entry = descriptionEntry(for: node) {
            proposeInternally(entry, at: now)
        } else if let arrival = state.arrivals[node.id], node.raftID == local.raftID.rawValue {
            proposeInternally(.arriveNode(node.id, nonce: arrival.nonce), at: now)
        } else if node.address != local.address, !isTaken(local.address, from: node.id) {
            proposeInternally(.updateNode(local.id, local.address), at: now)
        } else if node.tls != settings.tlsPorts {
            proposeInternally(.announceTLS(local.id, settings.tlsPorts), at: now)
        } else if let entry = sentinelEntry(for: node) {
            proposeInternally(entry, at: now)
        }
    }

    /// The entry that records this node's Sentinel ports; nil if the log has them already, or if
    /// the cluster's keyspace does not use them.
    private func sentinelEntry(for node: ClusterNode) -> ClusterCommand? {
        guard node.sentinelPorts != settings.sentinelPorts, state.settings.keyspace == .databases
        else { return nil }
        var description = NodeDescription()
        description.sentinelPorts = settings.sentinelPorts
        return .describeNode(node.id, description)
    }

    /// The entry that records this node's host label and client address; nil if the log has both.
    private func descriptionEntry(for node: ClusterNode) -> ClusterCommand? {
        var description = NodeDescription()
        if node.hostLabel != settings.hostLabel { description.host = settings.hostLabel }
        if node.clientAddress != settings.clientAddress {
            description.clientAddress = settings.clientAddress
        }
        return description.hasExtraFields ? .describeNode(node.id, description) : nil
    }

    /// Whether another member is alive at the address, so that this one was started with the wrong
    /// address. Two members that exchange their addresses do not hinder each other: neither is
    /// alive at its old one.
    private func isTaken(_ address: NodeAddress, from node: NodeID) -> Bool {
        state.holder(of: address, but: node).map { isTaken(address, by: $0) } ?? false
    }

    private func isTaken(_ address: NodeAddress, by holder: ClusterNode) -> Bool {
        if holder.id == local.id { return local.address == address }
        guard let report = gossip.report(of: holder.id), report.health == .alive else {
            return false
        }
        return report.heardAddress == holder.address
    }

    /// Updates the listed address of a member from gossip. When a member and the leader move at the
    /// same time, they do not find each other, but the gossip about the member's return arrives. A
    /// member whose address another node has taken over must report its new address itself.
    mutating func followRumors(at now: Instant) -> Bool {
        for node in state.nodes where node.id != local.id && node.address != .none {
            guard let report = gossip.report(of: node.id), report.health == .alive,
                let heard = report.heardAddress, heard != node.address,
                report.boot >= addresses.newestBoot(of: RaftID(node.raftID)),
                !isTaken(heard, from: node.id)
            else { continue }
            proposeInternally(.updateNode(node.id, heard), at: now)
            return true
        }
        return false
    }

    /// Takes the address away from a dead member if a live member is listed at the same address.
    /// That happens when a member returns to an address that the other had taken over. The dead
    /// member reports a new address when it returns.
    mutating func separateAddresses(at now: Instant) -> Bool {
        var gone: [NodeAddress: NodeID] = [:]
        for node in state.nodes where node.address != .none && node.id != local.id {
            if gossip.report(of: node.id)?.health == .dead { gone[node.address] = node.id }
        }
        guard !gone.isEmpty else { return false }
        for node in state.nodes where isTaken(node.address, by: node) {
            guard let other = gone[node.address], other != node.id else { continue }
            proposeInternally(.updateNode(other, .none), at: now)
            return true
        }
        return false
    }

    /// Learns the members' addresses from the unapplied entries on disk. A restarted voter must
    /// reach the others before it knows what is committed. Even an uncommitted address is worth
    /// trying, because it is newer than the snapshot.
    mutating func previewLog(_ entries: [RaftEntry<ClusterCommand>]) {
        var preview = state
        preview.apply(entries.filter { $0.index > applied })
        recovery.found(preview, through: raft.lastIndex, applied: applied)
        addresses.learn(preview.nodes, applied: state.nodes, own: local.id)
    }

    func address(of member: RaftID) -> NodeAddress? {
        addresses.address(of: member, in: state.nodes)
    }

    /// Records the address from which a member sends. If the log lists another address, the leader
    /// proposes the new one.
    mutating func followAddress(of peer: PeerIdentity, at now: Instant) {
        guard let node = state.nodes[peer.node] else {
            if addresses.followMemberOnDisk(peer) { clock.wake(at: now) }
            return
        }
        let rumored = gossip.report(of: peer.node)?.boot ?? .none
        guard addresses.follow(peer, listedAs: node, rumored: rumored), raft.isLeader,
            !calls.hasEngineChange
        else { return }
        proposeInternally(.updateNode(peer.node, peer.address), at: now)
    }
}
