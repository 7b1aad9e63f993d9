package import EmberCluster

/// The address of a server that an import speaks to.
package struct ImportAddress: Hashable, Sendable {
    package let host: String
    package let port: UInt16
    /// Set for targets. For sources, the import's request decides.
    package let usesTLS: Bool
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

/// Which primary of this cluster serves each slot.
package struct ImportRoutes: Sendable {
    /// The primaries with slots, ascending.
    let nodes: [(id: NodeID, address: ImportAddress)]
    /// For each of ``nodes``, its replicas that are in sync.
    let replicaCounts: [Int]
    /// The position in ``nodes`` for each slot; nil where nobody owns it.
    let owners: [Int?]
    /// Nil in the keyspace `slots`.
    package let databaseCount: Int?

    /// For the login at these nodes; nil in a cluster without a secret, which has no users.
    package var credentials: SourceCredentials?

    package var addresses: [ImportAddress] { nodes.map(\.address) }

    /// - Parameter own: This node, and where it reaches itself.
    package init(_ state: ClusterState, own: (id: NodeID, listener: LocalListener)? = nil) {
        var nodes: [(id: NodeID, address: ImportAddress)] = []
        var replicaCounts: [Int] = []
        var owners = [Int?](repeating: nil, count: HashSlot.count)
        // While a cluster changes to TLS, the node that imports may have no certificates yet.
        let prefersTLS = state.nodes.allSatisfy { $0.tls != nil }
        for shard in state.shards {
            let slots = state.slots.slots(of: shard.id)
            guard !slots.isEmpty, let node = state.nodes[shard.primary] else { continue }
            for slot in slots.ranges.flatMap(\.slots) { owners[slot.index] = nodes.count }
            let port = node.address(forTLS: prefersTLS).respPort
            var address = ImportAddress(
                host: node.address.host, port: port, usesTLS: port == node.tls?.resp)
            if node.id == own?.id { address.local = own?.listener }
            nodes.append((node.id, address))
            replicaCounts.append(shard.inSync.count { $0.node != node.id })
        }
        self.nodes = nodes
        self.replicaCounts = replicaCounts
        self.owners = owners
        databaseCount = state.settings.keyspace == .databases ? state.settings.databaseCount : nil
    }
}
