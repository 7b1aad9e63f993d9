// The topology in the format of Redis Cluster: what `CLUSTER NODES`, `SLOTS` and `SHARDS` reply
// (https://redis.io/docs/latest/commands/cluster-nodes/ and its neighbours). Tools compare the
// slots of these replies between nodes as text, so ranges are canonical and everything is ordered
// by id or slot.

import ClusterEngine
import EmberCluster
import GossipProtocol
import RESPCodec

/// Renders one view.
struct TopologyText {
    private let view: ClusterView
    /// Whether the client speaks TLS. It is shown the ports of its own kind.
    private let isTLS: Bool

    init(_ view: ClusterView, isTLS: Bool) {
        self.isTLS = isTLS
        self.view = view
    }

    /// The ranges of each shard, ascending.
    private func rangesByShard() -> [ShardID: [SlotRange]] {
        var ranges: [ShardID: [SlotRange]] = [:]
        for run in view.state.slots.runs { ranges[run.shard, default: []].append(run.range) }
        return ranges
    }

    // MARK: NODES

    /// One line per node, each with its line end.
    func nodes() -> String {
        let ranges = rangesByShard()
        var text = view.state.nodes.map { line(of: $0, ranges[$0.shard] ?? []) + "\n" }.joined()
        if view.selfNode == nil {
            // On the way into a cluster: tools rely on a line flagged `myself`.
            text += "\(view.selfID) \(view.selfAddress) myself,master - 0 0 0 connected\n"
        }
        return text
    }

    /// The lines of a primary's replicas, without their line ends.
    func replicaLines(of shard: Shard) -> [String] {
        shard.replicas.compactMap { view.state.nodes[$0] }.map { line(of: $0, []) }
    }

    /// `id ip:port@cport flags primary ping-sent pong-recv config-epoch link-state slot...`
    ///
    /// Health is observed by SWIM, which keeps no pings per peer: both times are 0.
    ///
    /// - Parameter ranges: Of the node's shard. Only a primary shows them.
    private func line(of node: ClusterNode, _ ranges: [SlotRange]) -> String {
        let shard = view.state.shards[node.shard]
        let isPrimary = shard?.primary == node.id
        let health = view.health(of: node.id)
        var fields = [
            "\(node.id)", "\(node.forClients.address(forTLS: isTLS))",
            flags(of: node.id, isPrimary: isPrimary, health),
            isPrimary ? "-" : shard.map { "\($0.primary)" } ?? "-",
            "0", "0", "\(shard?.configEpoch ?? 0)",
            health.isPresent ? "connected" : "disconnected",
        ]
        if isPrimary { fields += ranges.map(\.description) }
        if isPrimary, node.id == view.selfID { fields += openSlots(of: node.shard) }
        return fields.joined(separator: " ")
    }

    /// As in Redis, a primary shows only its own.
    private func openSlots(of shard: ShardID) -> [String] {
        view.state.openSlots.filter { $0.involves(shard) }.compactMap { open in
            let (arrow, other) = open.source == shard ? ("->-", open.target) : ("-<-", open.source)
            return view.state.shards[other].map { "[\(open.slot)\(arrow)\($0.primary)]" }
        }
    }

    private func flags(of node: NodeID, isPrimary: Bool, _ health: MemberHealth) -> String {
        let role = isPrimary ? "master" : "slave"
        let known = node == view.selfID ? "myself,\(role)" : role
        switch health {
        case .alive: return known
        case .suspect: return known + ",fail?"
        case .dead, .left: return known + ",fail"
        }
    }

    // MARK: SLOTS

    /// Per range: start, end, then the primary and the replicas that can be reached.
    func slots(into reply: inout ReplyWriter) {
        // A shard may have thousands of ranges, so its nodes are rendered once.
        var servers: [ShardID: (count: Int, bytes: [UInt8])] = [:]
        var scratch = ReplyWriter(version: reply.version)
        for shard in view.state.shards where view.state.slots.hasSlots(shard.id) {
            let nodes = self.servers(of: shard)
            for node in nodes { slotNode(node.forClients, into: &scratch) }
            servers[shard.id] = (nodes.count, Array(scratch.bytes))
            scratch.removeAll()
        }
        let served = view.state.slots.runs.compactMap { run in
            servers[run.shard].map { (run.range, $0) }
        }
        reply.array(served.count)
        for (range, nodes) in served {
            reply.array(2 + nodes.count)
            reply.integer(range.start.index)
            reply.integer(range.end.index)
            nodes.bytes.withUnsafeBytes { reply.raw($0) }
        }
    }

    /// The primary whatever its health, and the replicas that are there.
    private func servers(of shard: Shard) -> [ClusterNode] {
        let replicas = shard.replicas.filter { view.health(of: $0).isPresent }
        return ([shard.primary] + replicas).compactMap { view.state.nodes[$0] }
    }

    private func slotNode(_ node: ClusterNode, into reply: inout ReplyWriter) {
        reply.array(4)
        reply.bulk(text: node.address.host)
        reply.integer(Int(node.address(forTLS: isTLS).respPort))
        reply.bulk(text: "\(node.id)")
        reply.map(node.zone.isEmpty ? 0 : 1)
        zone(of: node, into: &reply)
    }

    /// As in Valkey 9.1, a node without a zone has no such field.
    private func zone(of node: ClusterNode, into reply: inout ReplyWriter) {
        if !node.zone.isEmpty { reply.field("availability-zone", node.zone) }
    }

    // MARK: SHARDS

    /// Per shard: its slots as a flat list of starts and ends, and its nodes, the primary first.
    func shards(into reply: inout ReplyWriter) {
        let rangesByShard = rangesByShard()
        reply.array(view.state.shards.count)
        for shard in view.state.shards {
            reply.map(2)
            reply.bulk("slots")
            let ranges = rangesByShard[shard.id] ?? []
            reply.array(2 * ranges.count)
            for range in ranges {
                reply.integer(range.start.index)
                reply.integer(range.end.index)
            }
            reply.bulk("nodes")
            let nodes = ([shard.primary] + shard.replicas).compactMap { view.state.nodes[$0] }
            reply.array(nodes.count)
            for node in nodes {
                shardNode(node.forClients, isPrimary: node.id == shard.primary, into: &reply)
            }
        }
    }

    private func shardNode(
        _ node: ClusterNode, isPrimary: Bool, into reply: inout ReplyWriter
    ) {
        let hasPlainPort = node.tls?.resp != node.address.respPort
        reply.map((hasPlainPort && node.tls != nil ? 8 : 7) + (node.zone.isEmpty ? 0 : 1))
        reply.field("id", "\(node.id)")
        if hasPlainPort { reply.field("port", node.address.respPort) }
        if let tls = node.tls { reply.field("tls-port", tls.resp) }
        reply.field("ip", node.address.host)
        reply.field("endpoint", node.address.host)
        reply.field("role", isPrimary ? "master" : "replica")
        reply.field("replication-offset", 0)
        reply.field("health", view.health(of: node.id).isPresent ? "online" : "fail")
        zone(of: node, into: &reply)
    }
}
