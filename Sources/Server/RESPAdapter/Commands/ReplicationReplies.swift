// The replies of `ROLE` and `INFO replication`. Tools compare offsets and lag across nodes, so the
// numbers come from the links themselves, and not from the topology alone.

import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import RESPCodec

/// A node's part in its shard, as a view shows it.
final class OwnShard: Sendable {
    fileprivate let id: ShardID?
    fileprivate let durability: ClusterSettings.Durability
    /// The other members of the shard that are in sync.
    fileprivate let inSyncCount: Int
    /// Nil if this node is the primary itself, or none is known.
    fileprivate let primary: ClusterNode?
    /// The same for the keyspace `databases`.
    fileprivate let primaryOfDatabases: ClusterNode?
    fileprivate let nodes: OrderedTable<ClusterNode>

    init(_ view: ClusterView) {
        let state = view.withPreview.state
        let selfID = view.selfID
        let shard = state.nodes[selfID].flatMap { state.shards[$0.shard] }
        func other(_ node: ClusterNode?) -> ClusterNode? {
            node?.id == selfID ? nil : node?.forClients
        }
        id = shard?.id
        durability = state.settings.durability
        inSyncCount = (shard?.activeInSync ?? []).count { $0.node != selfID }
        primary = other(shard.flatMap { state.nodes[$0.primary] })
        primaryOfDatabases = other(state.primary(of: Database.zero.slot))
        nodes = state.nodes
    }
}

/// A node's part in its shard, from the log, and what its links know.
struct ReplicationPicture {
    private let shard: OwnShard
    private let status: ReplicationStatus?
    /// Nil on a primary.
    private let primary: NodeAddress?
    private let replicas: [(address: NodeAddress, link: ReplicationStatus.Replica)]

    /// - Parameters:
    ///   - role: In the keyspace `databases`, clients write to any node that says `master`. So a
    ///     spare or a primary without a lease shows itself as a replica whose link is down.
    ///   - isTLS: Whether the client speaks TLS. It gets the ports of its own kind.
    init(
        _ shard: OwnShard, _ status: ReplicationStatus?, as role: StandaloneRole? = nil, isTLS: Bool
    ) {
        self.shard = shard
        let status = status?.shard == shard.id ? status : nil
        self.status = status
        let other = (role == nil ? shard.primary : shard.primaryOfDatabases)?.address(forTLS: isTLS)
        primary = role?.isPrimary == false ? other ?? Self.unknownPrimary : other
        replicas = (status?.replicas ?? []).compactMap { link in
            shard.nodes[link.node].map { ($0.forClients.address(forTLS: isTLS), link) }
        }
    }

    private static let unknownPrimary = NodeAddress(host: "?", respPort: 0, httpPort: 0, busPort: 0)

    private var offset: UInt64 { status?.offset ?? 0 }

    /// As Redis names the states of a replica's link.
    private var linkState: StaticString {
        switch status?.primary?.link {
        case nil, .connecting: "connect"
        case .synchronizing: "sync"
        case .connected: "connected"
        }
    }

    // MARK: ROLE

    func writeRole(into reply: inout ReplyWriter) {
        guard let primary else {
            reply.array(3)
            reply.bulk("master")
            reply.integer(Int(offset))
            reply.array(replicas.count)
            for replica in replicas {
                reply.array(3)
                reply.bulk(text: replica.address.host)
                reply.bulk(text: "\(replica.address.respPort)")
                reply.bulk(text: "\(replica.link.offset)")
            }
            return
        }
        reply.array(5)
        reply.bulk("slave")
        reply.bulk(text: primary.host)
        reply.integer(Int(primary.respPort))
        reply.bulk(linkState)
        reply.integer(Int(offset))
    }

    // MARK: INFO

    func writeInfo(to info: inout InfoText) {
        if let primary { writeLink(to: primary, &info) } else { writeReplicas(&info) }
        info.field("ember_durability", shard.durability == .sync ? "sync" : "async")
        if let guarantee = status?.guarantee {
            info.field("ember_guarantee", text: guarantee.rawValue)
        }
        info.field("master_failover_state", "no-failover")
        info.field("master_replid", text: status?.historyID ?? Self.noHistory)
        info.field("master_replid2", text: status?.formerID ?? Self.noHistory)
        info.field("master_repl_offset", offset)
        info.field(
            "second_repl_offset", status?.formerID == nil ? -1 : Int64(status?.formerEnd ?? 0))
        info.field("repl_backlog_active", (status?.backlogByteCount ?? 0) > 0 ? 1 : 0)
        info.field("repl_backlog_size", status?.backlogByteLimit ?? 0)
        info.field("repl_backlog_first_byte_offset", status?.backlogStart ?? 0)
        info.field("repl_backlog_histlen", offset - (status?.backlogStart ?? 0))
    }

    private static let noHistory = String(repeating: "0", count: 40)

    private func writeReplicas(_ info: inout InfoText) {
        info.field("role", "master")
        info.field("connected_slaves", replicas.count)
        // Redis counts those that its own rule for writes accepts.
        info.field("min_slaves_good_slaves", shard.inSyncCount)
        for (number, replica) in replicas.enumerated() {
            let address = replica.address
            let state = replica.link.link == .connected ? "online" : "send_bulk"
            info.field(
                "slave", number: number,
                text: "ip=\(address.host),port=\(address.respPort),state=\(state),"
                    + "offset=\(replica.link.offset),"
                    + "lag=\(replica.link.silence.components.seconds)")
        }
    }

    private func writeLink(to primary: NodeAddress, _ info: inout InfoText) {
        let link = status?.primary
        info.field("role", "slave")
        info.field("master_host", text: primary.host)
        info.field("master_port", primary.respPort)
        info.field("master_link_status", link?.link == .connected ? "up" : "down")
        info.field("master_last_io_seconds_ago", link?.silence?.components.seconds ?? -1)
        info.field("master_sync_in_progress", link?.link == .synchronizing ? 1 : 0)
        info.field("slave_read_repl_offset", offset)
        info.field("slave_repl_offset", offset)
        if link?.link != .connected, let lag = link?.lag {
            info.field("master_link_down_since_seconds", lag.components.seconds)
        }
        info.field("slave_priority", 100)
        info.field("slave_read_only", 1)
        info.field("replica_announced", 1)
        info.field("connected_slaves", 0)
    }
}
