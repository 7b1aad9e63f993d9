// A node answers clients of Redis Sentinel here (see "Databases" in Keyspace/DESIGN.md). It decides
// nothing: every answer follows from one `ClusterView`. The names of fields and flags are those
// that clients read.

import ClusterEngine
import EmberCluster
import GossipProtocol
import RaftConsensus

/// The one shard of the keyspace `databases`, as Sentinel describes a primary and its replicas.
struct SentinelView {
    typealias Fields = [(name: StaticString, value: String)]

    /// Why a node names no primary.
    enum Absence: Error, Equatable {
        /// The cluster is formed, and has many primaries. This lasts.
        case slots
        case notFormed
        case noLeader
        /// The node has not caught up since its start, or the primary has lost its address.
        case unknown

        var reason: String {
            switch self {
            case .slots:
                """
                this cluster is sharded (keyspace 'slots'), so Sentinel has no single primary to \
                report; use a cluster client, or form a cluster with the keyspace 'databases'
                """
            case .notFormed: "this node has not formed or joined a cluster yet"
            case .noLeader: "this node sees no Raft leader, so the primary may have changed"
            case .unknown: "this node does not know the primary's address yet"
            }
        }
    }

    struct Primary {
        let shard: Shard
        let node: ClusterNode
    }

    let name: String
    private let view: ClusterView
    private let isTLS: Bool

    /// - Parameter isTLS: Whether the client speaks TLS. It gets the ports of its own kind.
    init(_ view: ClusterView, name: String, isTLS: Bool) {
        self.view = view.lastKnown
        self.name = name
        self.isTLS = isTLS
    }

    // MARK: The primary

    /// The primary that clients are sent to.
    var primary: Result<Primary, Absence> {
        guard view.membership == .member, view.state.slots.assignedCount > 0 else {
            return .failure(.notFormed)
        }
        guard view.state.settings.keyspace == .databases else { return .failure(.slots) }
        guard !view.condition.isIsolated else { return .failure(.noLeader) }
        guard !view.isStale,
            let shard = view.state.slots.runs.first.flatMap({ view.state.shards[$0.shard] }),
            let node = view.state.nodes[shard.primary], node.address != .none
        else { return .failure(.unknown) }
        return .success(Primary(shard: shard, node: node))
    }

    /// Why clients should ask another node; nil if this one can answer. In the keyspace `slots` no
    /// node knows better, so clients get an error that explains it.
    var refusal: Absence? {
        guard case .failure(let absence) = primary, absence != .slots else { return nil }
        return absence
    }

    var hasLeader: Bool { view.raft.leader != nil }
    private var leaseLength: Duration { view.state.settings.effectiveLease ?? .zero }
    /// The majority of the voters.
    var quorum: Int { view.raft.members.count(where: \.isVoter) / 2 + 1 }

    func address(of node: ClusterNode) -> NodeAddress { node.forClients.address(forTLS: isTLS) }

    /// A suspected primary may well hold its lease, so only one that serves nothing is down.
    func isDown(_ primary: Primary) -> Bool { !view.service(of: primary.shard).isPresent }

    /// The reply to `SENTINEL MASTER`.
    func fields(of primary: Primary) -> Fields {
        let link = view.health(of: primary.node.id).isPresent ? "" : ",disconnected"
        let flags = isDown(primary) ? "s_down,o_down,master\(link)" : "master"
        let port = address(of: primary.node).respPort
        return fields(of: primary.node, name: name, port: port, flags: flags) + [
            ("info-refresh", "0"), ("role-reported", "master"), ("role-reported-time", "0"),
            ("config-epoch", "\(primary.shard.configEpoch)"),
            ("num-slaves", "\(replicaNodes(of: primary).count)"),
            ("num-other-sentinels", "\(otherSentinels.count)"),
            ("quorum", "\(quorum)"),
            ("failover-timeout", "0"), ("parallel-syncs", "\(primary.shard.replicas.count)"),
        ]
    }

    /// The value of `master0` in `INFO`.
    func summary(of primary: Primary) -> String {
        "name=\(name),status=\(isDown(primary) ? "odown" : "ok"),"
            + "address=\(address(of: primary.node).resp),"
            + "slaves=\(replicaNodes(of: primary).count),sentinels=\(otherSentinels.count + 1)"
    }

    // MARK: Replicas

    /// Sentinel names a node by its address, so a dead one is left out if a live one has taken it.
    func replicaNodes(of primary: Primary) -> [ClusterNode] {
        let taken = Set(view.state.nodes.filter(isAlive).map { address(of: $0).resp })
        return primary.shard.replicas.compactMap { view.state.nodes[$0] }.filter {
            $0.address != .none && (isAlive($0) || !taken.contains(address(of: $0).resp))
        }
    }

    func isAlive(_ node: ClusterNode) -> Bool { view.health(of: node.id) == .alive }

    func isReadable(_ replica: ClusterNode, of primary: Primary) -> Bool {
        isAlive(replica) && view.isInSync(replica.id, in: primary.shard)
    }

    /// The reply to `SENTINEL REPLICAS`. Clients read from no replica that has the flag `s_down`.
    func replicas(of primary: Primary) -> [Fields] {
        let source = address(of: primary.node)
        return replicaNodes(of: primary).map { node in
            let health = view.health(of: node.id)
            let own = address(of: node)
            let isUp = isReadable(node, of: primary)
            let flags = isUp ? "slave" : "s_down,slave" + (health.isPresent ? "" : ",disconnected")
            let priority = node.promotion == .mustNot ? 0 : 50 + 50 * node.promotion.rank
            return fields(of: node, name: own.resp, port: own.respPort, flags: flags) + [
                ("info-refresh", "0"), ("role-reported", "slave"), ("role-reported-time", "0"),
                ("master-link-down-time", "0"), ("master-link-status", isUp ? "ok" : "err"),
                ("master-host", source.host), ("master-port", "\(source.respPort)"),
                ("slave-priority", "\(priority)"), ("slave-repl-offset", "0"),
                ("replica-announced", "1"),
            ]
        }
    }

    // MARK: Sentinels

    /// The other members with a Sentinel port of the client's kind. The dead ones count, as they do
    /// in Sentinel: a client that demands some must still find the primary after a failure.
    var otherSentinels: [(node: ClusterNode, port: UInt16)] {
        view.state.nodes.compactMap { node in
            let port = isTLS ? node.sentinelPorts.tls : node.sentinelPorts.plain
            return node.id == view.selfID ? nil : port.map { (node, $0) }
        }
    }

    /// The reply to `SENTINEL SENTINELS`. It has no member that is gone, because something else may
    /// listen at its address.
    var sentinels: [Fields] {
        otherSentinels.compactMap { node, port in
            let health = view.health(of: node.id)
            guard health.isPresent, node.address != .none else { return nil }
            let flags = health == .alive ? "sentinel" : "s_down,sentinel"
            return fields(of: node, name: "\(node.id)", port: port, flags: flags) + [
                ("last-hello-message", "0"), ("voted-leader", "?"), ("voted-leader-epoch", "0"),
            ]
        }
    }

    /// The sentinels that are alive, with this one.
    var usableCount: Int { 1 + otherSentinels.count { isAlive($0.node) } }

    /// The fields that all three kinds begin with. Nodes do not ping each other as Sentinel does,
    /// so those times are 0.
    private func fields(of node: ClusterNode, name: String, port: UInt16, flags: String) -> Fields {
        var fields: Fields = [
            ("name", name), ("ip", address(of: node).host), ("port", "\(port)"),
            ("runid", "\(node.id)"), ("flags", flags), ("link-pending-commands", "0"),
            ("link-refcount", "1"), ("last-ping-sent", "0"), ("last-ok-ping-reply", "0"),
            ("last-ping-reply", "0"),
        ]
        if flags.hasPrefix("s_down") { fields.append(("s-down-time", "0")) }
        if flags.hasPrefix("s_down,o_down") { fields.append(("o-down-time", "0")) }
        return fields + [("down-after-milliseconds", "\(leaseLength.wholeMilliseconds)")]
    }
}
