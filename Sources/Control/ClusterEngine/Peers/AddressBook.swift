import EmberCluster
import RaftConsensus
import WireCodec

/// The addresses of the cluster's members, and the newest process of each that has sent a message.
///
/// The log lists an address for each member. That is not enough: a member may have moved since
/// then, and after a restart the applied state may list nobody. So the book also keeps what members
/// say themselves and what the log on disk says.
struct AddressBook: Sendable {
    private var nodes = OrderedTable<ClusterNode>()
    /// The listed nodes by their ids in the Raft group.
    private var listed: [RaftID: NodeID] = [:]
    /// Addresses of members that the applied state does not list yet.
    private var heardFrom: [RaftID: NodeAddress] = [:]
    /// Current addresses of listed members whose `updateNode` is not committed yet.
    private var movedTo: [RaftID: NodeAddress] = [:]
    /// The newest process of each listed member that has sent a message.
    private var newestBoots: [RaftID: Boot] = [:]
    /// The members that the log on disk names, known before any entry is applied.
    private var membersOnDisk: [NodeID: RaftID] = [:]
    /// Nodes that can be asked before any entry is applied.
    private(set) var acquaintances: [NodeAddress] = []

    // MARK: The log

    /// Updates the book after the nodes or addresses in the applied state have changed.
    ///
    /// - Returns: The nodes that have changed since the last call.
    @discardableResult
    mutating func list(_ nodes: OrderedTable<ClusterNode>) -> [OrderedTable<ClusterNode>.Change] {
        let changes = nodes.changes(since: self.nodes)
        self.nodes = nodes
        let former = changes.compactMap { $0.old.map { RaftID($0.raftID) } }
        for member in former { listed[member] = nil }
        for node in changes.compactMap(\.new) { listed[RaftID(node.raftID)] = node.id }
        for member in former where listed[member] == nil { newestBoots[member] = nil }
        // Other moves stay known, because they may be the only way to reach these members.
        for change in changes {
            guard let old = change.old else { continue }
            if change.new?.address != old.address || change.new?.raftID != old.raftID {
                movedTo[RaftID(old.raftID)] = nil
            }
        }
        return changes
    }

    /// Takes up the members that the log on disk names. Its last entries may not be committed, but
    /// they are newer than the applied state.
    mutating func learn(
        _ found: OrderedTable<ClusterNode>, applied: OrderedTable<ClusterNode>, own: NodeID
    ) {
        for node in found {
            let member = RaftID(node.raftID)
            heardFrom[member] = node.address
            membersOnDisk[node.id] = member
            if node.id == own { continue }
            acquaintances.append(node.address)
            guard let known = applied[node.id], known.raftID == node.raftID else { continue }
            if known.address != node.address { movedTo[member] = node.address }
        }
    }

    // MARK: Messages

    /// Records the address of a Raft member that has sent a message. The table is limited in size,
    /// because a sender can claim any id.
    mutating func heard(_ member: RaftID, at address: NodeAddress) {
        if heardFrom[member] == nil, heardFrom.count >= WireLimit.raftMemberCount {
            heardFrom = [:]
        }
        heardFrom[member] = address
    }

    /// Records the address from which a listed member has sent a message, so that replies go there.
    /// Messages from an older process of the member are ignored.
    ///
    /// - Parameter rumored: The newest process that gossip knows. A message from a new process may
    ///   arrive before gossip knows that process.
    /// - Returns: Whether the log lists another address.
    mutating func follow(
        _ peer: PeerIdentity, listedAs node: ClusterNode, rumored: Boot
    ) -> Bool {
        let member = RaftID(node.raftID)
        guard peer.boot >= max(newestBoots[member] ?? .none, rumored) else { return false }
        newestBoots[member] = peer.boot
        guard node.address != peer.address else {
            // The member is back at its listed address, or the entry for its move was never
            // committed.
            movedTo[member] = nil
            return false
        }
        movedTo[member] = peer.address
        return true
    }

    /// Follows a member that speaks from another address than the log on disk lists, before any
    /// entry is applied. When all members have moved, `CLUSTER MEET` lets them find each other this
    /// way.
    ///
    /// - Returns: Whether the address is new.
    mutating func followMemberOnDisk(_ peer: PeerIdentity) -> Bool {
        guard let member = membersOnDisk[peer.node],
            movedTo[member] ?? heardFrom[member] != peer.address
        else { return false }
        heardFrom[member] = peer.address
        movedTo[member] = peer.address
        acquaintances.append(peer.address)
        return true
    }

    /// Remembers the first peer that contacts a node which knows no members.
    mutating func acquaint(with address: NodeAddress) { acquaintances = [address] }

    // MARK: Queries

    /// The listed node with this id in the Raft group.
    func node(of member: RaftID) -> NodeID? { listed[member] }

    /// Where to send messages for a member; nil when no address is known.
    func address(of member: RaftID, in nodes: OrderedTable<ClusterNode>) -> NodeAddress? {
        if let moved = movedTo[member] { return moved }
        return listed[member].flatMap { nodes[$0]?.address } ?? heardFrom[member]
    }

    /// The member's newest process that has sent a message; ``Boot/none`` if none has.
    func newestBoot(of member: RaftID) -> Boot { newestBoots[member] ?? .none }

    var hasMembersOnDisk: Bool { !membersOnDisk.isEmpty }

    func isOnDisk(_ node: NodeID) -> Bool { membersOnDisk[node] != nil }

    /// The number of members whose address is known from their own messages.
    var heardCount: Int { heardFrom.count }

    /// Stops the process if the book contradicts the state.
    func checkInvariants(against nodes: OrderedTable<ClusterNode>) {
        precondition(listed.count == nodes.count, "\(listed.count) of \(nodes.count) nodes listed")
        precondition(
            heardFrom.count <= max(WireLimit.raftMemberCount, membersOnDisk.count),
            "\(heardFrom.count) addresses are kept")
        for (member, node) in listed {
            precondition(
                nodes[node]?.raftID == member.rawValue, "node \(node) is not member \(member)")
        }
        for member in newestBoots.keys {
            precondition(listed[member] != nil, "member \(member) has a process and is not listed")
        }
    }
}
