package import EmberCluster

/// The address of a server that an import or an export speaks to.
package struct ImportAddress: Hashable, Sendable {
    package let host: String
    package let port: UInt16
    /// Set for nodes of this cluster. For other servers, the job's request decides.
    package let usesTLS: Bool
    /// The host name that a node of a Redis Cluster announces, also if its clients get the IP
    /// address. Its certificate may be for that name. It does not tell two addresses apart.
    package internal(set) var announcedName: String?
    /// Set if the server is this process.
    fileprivate var local: LocalListener?

    /// Where to connect. Behind a NAT, a node may not reach the address that it announces.
    package var socket: (host: String, port: UInt16) {
        guard let local else { return (host, port) }
        return (local.host, usesTLS ? local.tlsPort ?? local.port : local.port)
    }

    package init(host: String, port: UInt16, usesTLS: Bool = false) {
        self.host = host
        self.port = port
        self.usesTLS = usesTLS
    }

    package static func == (one: ImportAddress, other: ImportAddress) -> Bool {
        one.host == other.host && one.port == other.port && one.usesTLS == other.usesTLS
            && one.local == other.local
    }

    package func hash(into hasher: inout Hasher) {
        hasher.combine(host)
        hasher.combine(port)
    }
}

extension ImportAddress: CustomStringConvertible {
    package var description: String { NodeAddress.authority(host, port) }
}

/// Where this process reaches its own RESP ports.
package struct LocalListener: Hashable, Sendable {
    fileprivate let host: String
    fileprivate let port: UInt16
    fileprivate let tlsPort: UInt16?

    /// - Parameter host: The address that the ports are bound to. It may be a wildcard.
    package init(boundTo host: String, port: UInt16, tlsPort: UInt16?) {
        self.host = ["0.0.0.0": "127.0.0.1", "::": "::1"][host] ?? host
        self.port = port
        self.tlsPort = tlsPort
    }
}

/// Which primary serves each slot, in this cluster or in the target of an export.
package struct ImportRoutes: Sendable {
    struct Node: Sendable {
        /// Another id means another server, even at the same address.
        let id: String
        /// For messages.
        let name: String
        let address: ImportAddress
        /// Its replicas that are in sync.
        var replicaCount = 0
    }

    /// The primaries with slots.
    private(set) var nodes: [Node] = []
    /// The position in ``nodes`` for each slot; nil where nobody owns it.
    private(set) var owners = [Int?](repeating: nil, count: HashSlot.count)
    /// The shards of this cluster that have keys to export.
    private(set) var shards: [(id: ShardID, primary: SourceTopology.Primary)] = []
    /// So many databases are copied. Nil if only database 0 is, as in the keyspace `slots`.
    package let databaseCount: Int?
    /// Whether the servers list the keys of a slot. Otherwise there is one server, which is
    /// scanned.
    let listsSlots: Bool

    /// For the login at these nodes; nil if they need none.
    package var credentials: SourceCredentials?

    package var addresses: [ImportAddress] { nodes.map(\.address) }

    /// - Parameter own: This node, and where it reaches itself.
    package init(_ state: ClusterState, own: (id: NodeID, listener: LocalListener)? = nil) {
        databaseCount = state.settings.keyspace == .databases ? state.settings.databaseCount : nil
        listsSlots = databaseCount == nil
        // While a cluster changes to TLS, the node that imports may have no certificates yet.
        let prefersTLS = state.nodes.allSatisfy { $0.tls != nil }
        for shard in state.shards {
            let slots = state.slots.slots(of: shard.id)
            let open = state.openSlots.filter { $0.target == shard.id }.map { SlotRange($0.slot) }
            guard !slots.isEmpty || !open.isEmpty, let node = state.nodes[shard.primary] else {
                continue
            }
            let port = node.address(forTLS: prefersTLS).respPort
            var address = ImportAddress(
                host: node.address.host, port: port, usesTLS: port == node.tls?.resp)
            if node.id == own?.id { address.local = own?.listener }
            shards.append(
                (shard.id, .init(address: address, slots: slots, importing: SlotSet(open))))
            let primary = Node(
                id: "\(node.id)", name: "node \(node.id.short)", address: address,
                replicaCount: shard.inSync.count { $0.node != node.id })
            add(primary, owning: slots)
        }
    }

    /// The routes to the target of an export.
    init(to topology: SourceTopology, databaseCount: Int?, _ credentials: SourceCredentials?) {
        self.databaseCount = databaseCount
        self.credentials = credentials
        listsSlots = topology.isCluster
        for primary in topology.primaries {
            let address = primary.address
            let node = Node(id: "\(address)", name: "the target \(address)", address: address)
            add(node, owning: primary.slots)
        }
    }

    private mutating func add(_ node: Node, owning slots: SlotSet) {
        guard !slots.isEmpty else { return }
        for slot in slots.ranges.flatMap(\.slots) { owners[slot.index] = nodes.count }
        nodes.append(node)
    }
}
