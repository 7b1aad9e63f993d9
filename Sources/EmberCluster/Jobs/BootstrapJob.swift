/// The nodes that make a cluster, by address.
public struct BootstrapManifest: Hashable, Sendable {
    /// The nodes of the new cluster. Each becomes the primary of a shard, a replica or a spare.
    public let nodes: [JoinTarget]

    /// How many replicas each primary gets. ``placement(zones:hosts:)`` chooses them.
    public let replicasPerShard: Int

    /// Whether forming the cluster also sets a default spec with ``replicasPerShard``. It has no
    /// effect if the cluster has ever had a spec.
    public let writesSpec: Bool

    /// Whether the cluster has hash slots or numbered databases. With databases there is only one
    /// shard, and the remaining nodes become spares.
    public let keyspace: KeyspaceKind

    /// The durability of the new cluster. Nil keeps that of the node which takes the request.
    public let durability: ClusterSettings.Durability?

    /// The maximum number of nodes in a manifest. More can be added afterwards. 2,000 is the size
    /// of the largest clusters that Valkey is run with.
    public static let nodeLimit = 2_000

    /// The most nodes in a manifest that release 0.8.0 reads.
    private static let formerNodeLimit = 1_000

    /// The number of replicas per shard for a cluster of this size, unless the operator gives one.
    /// With two, a shard keeps every write on two disks while one of its members is away.
    package static func defaultReplicaCount(nodeCount: Int) -> Int { max(0, min(2, nodeCount - 1)) }

    /// Creates a manifest. The nodes must be enough for one shard. Those that fill no further shard
    /// become spares.
    public init(
        nodes: [JoinTarget], replicasPerShard: Int = 0, writesSpec: Bool = false,
        keyspace: KeyspaceKind = .slots, durability: ClusterSettings.Durability? = nil
    ) {
        precondition(
            nodes.count > replicasPerShard || nodes.isEmpty && keyspace == .slots,
            "\(nodes.count) nodes with \(replicasPerShard) replicas for each shard")
        self.nodes = nodes
        self.replicasPerShard = replicasPerShard
        self.writesSpec = writesSpec
        self.keyspace = keyspace
        self.durability = durability
    }

    /// How many of the nodes become primaries.
    public var shardCount: Int { keyspace == .databases ? 1 : nodes.count / (replicasPerShard + 1) }

    /// How many of the nodes become neither primaries nor replicas.
    package var spareCount: Int { nodes.count - shardCount * (replicasPerShard + 1) }

    /// The entry that gives the new cluster its durability; nil if it has that already.
    package func durabilityEntry(in state: ClusterState) -> ClusterCommand? {
        guard let durability, durability != state.settings.durability else { return nil }
        return .configure(SettingsChange(founding: durability))
    }

    /// The slots for the shards, one set for each.
    public var slots: [SlotSet] {
        Self.evenSplit(over: shardCount).map { SlotSet([$0]) }
    }

    /// Divides all slots into `count` consecutive ranges, whose sizes differ by at most one.
    /// `count` must be in 0...16384.
    public static func evenSplit(over count: Int) -> [SlotRange] {
        precondition(
            count >= 0 && count <= HashSlot.count, "cannot split slots over \(count) nodes")
        return (0..<count).map { position in
            let start = position * HashSlot.count / count
            return SlotRange(indexes: start..<(position + 1) * HashSlot.count / count)
        }
    }
}

/// How to reach a node that is not a member yet.
public struct JoinTarget: Hashable, Sendable {
    /// A name or an IP address, without brackets.
    public let host: String
    /// Where it listens for Redis clients.
    public let respPort: UInt16
    /// Where it listens for other nodes; see ``busPortOffset``.
    public let busPort: UInt16
    /// Whether the node may take over an address at which another member is listed.
    public let takesOverAddress: Bool
    /// For a join: the shard whose replica the node becomes. The job ends when it is in sync.
    public var replicaOf: ShardID?

    /// By convention the bus listens at `respPort + 10000`.
    public static let busPortOffset = 10_000

    /// Creates a target without validating it. Use ``NodeAddress/host(_:)`` on a host that a user
    /// has typed.
    public init(
        host: String, respPort: UInt16, busPort: UInt16, takesOverAddress: Bool = false
    ) {
        self.host = host
        self.respPort = respPort
        self.busPort = busPort
        self.takesOverAddress = takesOverAddress
    }

    /// The same target, with permission to take over an address at which a member is listed.
    package var takingOverAddress: JoinTarget {
        var target = JoinTarget(
            host: host, respPort: respPort, busPort: busPort, takesOverAddress: true)
        target.replicaOf = replicaOf
        return target
    }

    /// Where to send messages. The HTTP port is not known.
    package var address: NodeAddress {
        NodeAddress(host: host, respPort: respPort, httpPort: 0, busPort: busPort)
    }

    /// `host:port` of the RESP listener.
    public var resp: String { "\(host):\(respPort)" }
    /// `host:port` of the bus.
    public var bus: String { "\(host):\(busPort)" }
}

extension BootstrapManifest {
    /// Chooses the members of each shard, so that they share as few zones as possible. Within a
    /// zone, and among nodes without one, they share as few hosts as possible. The primaries are
    /// spread in the same way. Where nothing else decides, the first nodes become the primaries.
    ///
    /// - Parameters:
    ///   - zones: One for each node; empty if it has none.
    ///   - hosts: One for each node. Nil: the hosts of their addresses.
    /// - Returns: For each of ``slots``, the positions in ``nodes`` of the members, primary first.
    ///   The other nodes are spares.
    public func placement(zones: [String], hosts: [String]? = nil) -> [[Int]] {
        let hosts = hosts ?? nodes.map(\.host)
        precondition(zones.count == nodes.count, "\(zones.count) zones, \(nodes.count) nodes")
        precondition(hosts.count == nodes.count, "\(hosts.count) hosts, \(nodes.count) nodes")
        var table = SiteTable()
        let sites = zip(zones, hosts).map { table.site(zone: $0, host: $1) }
        guard keyspace == .slots else { return [onlyShard(among: sites)] }
        var shards = stripes(of: sites, nameCount: table.nameCount)
        // Spread the primaries evenly over zones and hosts now. Otherwise the autopilot would start
        // handovers as soon as the cluster is formed.
        for _ in 0..<shardCount {
            let hasChanged = PrimarySpread.Scope.allCases.contains { scope in
                Self.spread(&shards, over: scope, sites, nameCount: table.nameCount)
            }
            if !hasChanged { break }
        }
        return shards.sorted { $0[0] < $1[0] }
    }

    /// Chooses the members of the only shard: the first node, and then repeatedly the node that
    /// shares the fewest zones and hosts with those already chosen.
    private func onlyShard(among sites: [Site]) -> [Int] {
        guard sites.count > replicasPerShard + 1 else { return Array(sites.indices) }
        var members = [0]
        var others = Array(sites.indices.dropFirst())
        while members.count <= replicasPerShard {
            let chosen = members.map { sites[$0] }
            let overlaps = others.map { sites[$0].overlap(with: chosen) }
            let best = overlaps.indices.min { overlaps[$0] < overlaps[$1] } ?? 0
            members.append(others.remove(at: best))
        }
        return members
    }

    /// The nodes that become primaries or replicas. Each spare is the last node of the most crowded
    /// zone and host, because that node would add the least to a shard's failure domains.
    private func members(among sites: [Site]) -> [Int] {
        var members = Array(sites.indices)
        for _ in 0..<spareCount {
            var inZone: [Int: Int] = [:]
            var onHost: [Int: Int] = [:]
            for site in members.map({ sites[$0] }) {
                inZone[site.zone, default: 0] += 1
                onHost[site.host, default: 0] += 1
            }
            func crowding(_ node: Int) -> (zone: Int, host: Int, index: Int) {
                (inZone[sites[node].zone, default: 0], onHost[sites[node].host, default: 0], node)
            }
            let spare = members.max { crowding($0) < crowding($1) }
            members.removeAll { $0 == spare }
        }
        return members
    }

    /// Distributes the nodes of each zone and host over different shards. Each shard's first
    /// member, its primary, is the one whose zone and host have the fewest primaries so far.
    private func stripes(of sites: [Site], nameCount: Int) -> [[Int]] {
        let order = members(among: sites).sorted {
            (sites[$0].zone, sites[$0].host, $0) < (sites[$1].zone, sites[$1].host, $1)
        }
        var primariesInZone = [Int](repeating: 0, count: nameCount)
        var primariesOnHost = primariesInZone
        // Lower is better. The zone counts first, because its failure takes more nodes down.
        func rank(_ node: Int) -> (zonePrimaries: Int, hostPrimaries: Int, index: Int) {
            (primariesInZone[sites[node].zone], primariesOnHost[sites[node].host], node)
        }
        return (0..<shardCount).map { first in
            let members = stride(from: first, to: order.count, by: shardCount).map { order[$0] }
                .sorted { rank($0) < rank($1) }
            primariesInZone[sites[members[0]].zone] += 1
            primariesOnHost[sites[members[0]].host] += 1
            return members
        }
    }

    /// Swaps primaries with their replicas to spread the primaries evenly over zones or hosts.
    ///
    /// - Returns: Whether a shard has got another primary.
    private static func spread(
        _ shards: inout [[Int]], over scope: PrimarySpread.Scope, _ sites: [Site], nameCount: Int
    ) -> Bool {
        var spread = PrimarySpread(over: scope, nameCount: nameCount)
        for (shard, members) in shards.enumerated() {
            let replicas = members.dropFirst().map { sites[$0] }
            spread.add(shard: shard, primary: sites[members[0]], successors: replicas)
        }
        let handovers = spread.handovers()
        for handover in handovers { shards[handover.shard].swapAt(0, 1 + handover.successor) }
        return !handovers.isEmpty
    }
}

extension BootstrapManifest: JobRequest {
    /// Release 0.8.0 knows no durability in a manifest, and spares only in `databases`.
    package var level: FeatureLevel {
        let hasSpares = keyspace == .slots && spareCount > 0
        return durability != nil || hasSpares || nodes.count > Self.formerNodeLimit
            ? .eighth : .seventh
    }

    /// Only an admin may give up durability, here as in the cluster's settings.
    package var requiredRole: AccessRole { durability == .async ? .admin : .operator }
    package var outlivesCluster: Bool { true }

    package func refusal(in state: ClusterState) -> ClusterError? {
        state.refusal(ofChoosing: keyspace)
    }

    /// A cluster is bootstrapped once.
    package func isExcluded(by other: Job) -> Bool {
        guard case .bootstrap = other.kind else { return false }
        return other.status == .running || other.status == .succeeded
    }
}

extension JoinTarget: JobRequest {
    package var level: FeatureLevel { .seventh }
    package var requiredRole: AccessRole { .operator }
    package var outlivesCluster: Bool { replicaOf == nil }

    package func refusal(in state: ClusterState) -> ClusterError? {
        replicaOf.flatMap { state.shards[$0] == nil ? .unknownShard($0) : nil }
    }

    /// Joins of different nodes may run together. A second request for a running join counts as a
    /// repeat of it.
    package func isExcluded(by other: Job) -> Bool {
        other.status == .running && other.kind == .join(self)
    }
}

extension ClusterState {
    /// Why a join must not make this member a replica of the shard. A join never takes a replica
    /// away from another shard, because it does not check whether that shard can spare the replica.
    package func refusal(ofAttaching node: NodeID, to shard: ShardID) -> ClusterError? {
        guard nodes[node]?.shard != shard, role(of: node) == .replica else { return nil }
        return .unsupported(
            "node \(node.short) is a replica of another shard; move it with PUT "
                + "/v1/nodes/{id}/replication")
    }

    /// The member at the address that a request gives.
    package func member(at target: JoinTarget) -> ClusterNode? {
        nodes.first { $0.listens(at: target.host, port: target.respPort) }
    }
}
