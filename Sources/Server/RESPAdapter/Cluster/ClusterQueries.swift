// CLUSTER: what shows the topology is answered at once from the view at hand; what changes it is
// handed to the service layer, and answered when the change is committed and applied here (DESIGN
// D8).

import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import HostSystem
import Keyspace
import RESPCodec

extension RESPConnection {
    /// Executes a subcommand of `CLUSTER`.
    func executeCluster(_ id: CommandID, _ frame: CommandFrame, into reply: inout ReplyWriter) {
        if id == .clusterInfo {
            return server.clusterInfo.text(server.published).withUnsafeBytes { reply.verbatim($0) }
        }
        let view = server.published.view.lastKnown
        switch id.server {
        case .clusterNodes: writeTopology(.nodes, into: &reply)
        case .clusterSlots: writeTopology(.slots, into: &reply)
        case .clusterShards: writeTopology(.shards, into: &reply)
        case .clusterMyID: reply.bulk(text: "\(view.selfID)")
        case .clusterMyShardID: clusterMyShardID(view, into: &reply)
        case .clusterKeySlot: reply.integer(keySlot(frame[2]).index)
        case .clusterLinks: clusterLinks(view, into: &reply)
        case .clusterReplicas, .clusterSlaves: clusterReplicas(view, frame, into: &reply)
        case .clusterCountFailureReports: clusterFailureReports(view, frame, into: &reply)
        case .clusterGetSlotMigrations: writeSlotMigrations(into: &reply)
        case .clusterSlotStats: writeSlotStatistics(frame, into: &reply)
        case .clusterHelp: writeHelp(of: "CLUSTER", clusterHelp, into: &reply)
        default: executeClusterChange(id, frame, into: &reply)
        }
    }

    private func writeTopology(_ kind: TopologyReplies.Kind, into reply: inout ReplyWriter) {
        server.topology.write(kind, of: server.published.view.lastKnown, into: &reply)
    }

    private func clusterMyShardID(_ view: ClusterView, into reply: inout ReplyWriter) {
        if let node = view.selfNode {
            reply.bulk(text: "\(node.shard)")
        } else {
            let error = ClusterError.notReady("the node is starting, or joining a cluster")
            reply.error(text: RESPErrorTable.line(for: error))
        }
    }

    /// Both directions for each peer that was heard and is there. Buffers are not counted;
    /// `create-time` is since when the peer has its present health.
    private func clusterLinks(_ view: ClusterView, into reply: inout ReplyWriter) {
        let peers = view.members.filter { $0.health.isPresent && $0.lastHeardAt != nil }
        let now = NodeClock.now()
        let wall = NodeClock.wallMilliseconds()
        reply.array(peers.count * 2)
        for (peer, direction) in peers.flatMap({ [($0, "to"), ($0, "from")] }) {
            reply.map(6)
            reply.bulk("direction")
            reply.bulk(text: direction)
            reply.bulk("node")
            reply.bulk(text: "\(peer.id)")
            reply.bulk("create-time")
            reply.integer(wall - peer.since.duration(to: now).wholeMilliseconds)
            reply.bulk("events")
            reply.bulk("rw")
            reply.bulk("send-buffer-allocated")
            reply.integer(0)
            reply.bulk("send-buffer-used")
            reply.integer(0)
        }
    }

    private func clusterReplicas(
        _ view: ClusterView, _ frame: CommandFrame, into reply: inout ReplyWriter
    ) {
        guard let id = nodeID(frame[2], into: &reply) else { return }
        guard let node = view.state.nodes[id] else { return unknownNode(frame[2], into: &reply) }
        guard let shard = view.state.shards[node.shard], shard.primary == id else {
            return reply.error("ERR The specified node is not a master")
        }
        let lines = TopologyText(view).replicaLines(of: shard)
        reply.array(lines.count)
        for line in lines { reply.bulk(text: line) }
    }

    /// How many members suspect the node, as far as this one was told.
    private func clusterFailureReports(
        _ view: ClusterView, _ frame: CommandFrame, into reply: inout ReplyWriter
    ) {
        guard let id = nodeID(frame[2], into: &reply) else { return }
        guard view.state.nodes[id] != nil else { return unknownNode(frame[2], into: &reply) }
        let report = view.members[id]
        reply.integer(report?.health == .suspect ? report?.accusers.count ?? 0 : 0)
    }

    // MARK: Arguments

    /// Writes Redis' error and returns nil when the text cannot be the id of any node.
    func nodeID(_ text: UnsafeRawBufferPointer, into reply: inout ReplyWriter) -> NodeID? {
        guard let id = NodeID(hexDigits: text) else {
            unknownNode(text, into: &reply)
            return nil
        }
        return id
    }

    func unknownNode(_ text: UnsafeRawBufferPointer, into reply: inout ReplyWriter) {
        reply.error("ERR Unknown node ", text)
    }
}

private let clusterHelp = [
    "ADDSLOTS slot [slot ...]", "    Gives unowned slots to this node.",
    "ADDSLOTSRANGE start end [start end ...]", "    The same for ranges.",
    "BUMPEPOCH", "    Makes the config epoch of this node the highest.",
    "CANCELSLOTMIGRATIONS", "    Ends the migrations that take slots from this node.",
    "COUNT-FAILURE-REPORTS node-id", "    How many members suspect the node.",
    "COUNTKEYSINSLOT slot", "    How many keys of the slot are on this node.",
    "DELSLOTS slot [slot ...]", "    Takes slots from whoever owns them.",
    "DELSLOTSRANGE start end [start end ...]", "    The same for ranges.",
    "FAILOVER [FORCE|TAKEOVER]", "    Makes this replica the primary of its shard.",
    "FLUSHSLOTS", "    Takes all slots from this node, which must serve no keys.",
    "FORGET node-id", "    Removes a node that serves no slots.",
    "GETKEYSINSLOT slot count", "    Keys of the slot on this node.",
    "GETSLOTMIGRATIONS", "    Migrations from and to this node.",
    "INFO", "    The state of the cluster in figures.",
    "KEYSLOT key", "    The slot of a key.",
    "LINKS", "    The peers that this node hears.",
    "MEET host port [bus-port]", "    Brings the clusters of two nodes together.",
    "MIGRATESLOTS SLOTSRANGE start end [start end ...] NODE node-id [SLOTSRANGE ...]",
    "    Moves slots of this node to other primaries, with their keys.",
    "MIGRATION (IMPORT start end [start end ...]|STATUS [ID id|ALL]|CANCEL (ID id|ALL))",
    "    Moves slots to this node, with their keys.",
    "MYID", "    The id of this node.",
    "MYSHARDID", "    The id of this node's shard.",
    "NODES", "    One line per node.",
    "REPLICAS node-id", "    The replicas of a primary.",
    "REPLICATE node-id", "    Makes this node a replica of a primary.",
    "RESET [SOFT]", "    Drops this node's slots and leaves the cluster.",
    "SAVECONFIG", "    Accepted: what is committed is on disk.",
    "SET-CONFIG-EPOCH epoch", "    Accepted from a node that is alone; the log numbers the epochs.",
    "SETSLOT slot (IMPORTING|MIGRATING|NODE node-id|STABLE)",
    "    Opens a slot for MIGRATE, gives it to a primary, or brings its keys back.",
    "SHARDS", "    Shards with their slots and nodes.",
    "SLOT-STATS (SLOTSRANGE start end|ORDERBY metric [LIMIT count] [ASC|DESC])",
    "    The number of keys of this node's slots.",
    "SLOTS", "    Ranges of slots with their nodes.",
]
