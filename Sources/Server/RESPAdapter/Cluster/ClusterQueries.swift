import ClusterEngine
import EmberCluster
import GossipProtocol
import HostSystem
import RESPCodec

/// The subcommands of `CLUSTER` that only read. They answer at once, from this node's view (see
/// "Any node answers" in ClusterService/DESIGN.md).
enum ClusterQueries {

    static func info(_ request: Request, into reply: inout ReplyWriter) {
        let server = request.server
        server.topology.clusterInfo.value(server.published).withUnsafeBytes { reply.verbatim($0) }
    }

    static func topology(_ kind: TopologyReplies.Kind) -> ServerCommand.Handler {
        .now {
            $0.server.topology.write(
                kind, of: $0.server.published, isTLS: $0.sender.isTLS, into: &$1)
        }
    }

    static func myID(_ request: Request, into reply: inout ReplyWriter) {
        reply.bulk(text: request.ownFacts.id)
    }

    static func myShardID(_ request: Request, into reply: inout ReplyWriter) throws(CommandError) {
        guard let id = request.ownFacts.shardID else {
            let error = ClusterError.notReady("the node is starting, or joining a cluster")
            throw .line(RESPErrorTable.line(for: error))
        }
        reply.bulk(text: id)
    }

    /// Both directions for each peer that was heard and is there. Buffers are not counted;
    /// `create-time` is since when the peer has its present health.
    static func links(_ request: Request, into reply: inout ReplyWriter) {
        let view = request.view.lastKnown
        let peers = view.members.filter { $0.health.isPresent && $0.lastHeardAt != nil }
        let now = NodeClock.now()
        let wall = NodeClock.wallMilliseconds()
        reply.array(peers.count * 2)
        for (peer, direction) in peers.flatMap({ [($0, "to"), ($0, "from")] }) {
            reply.map(6)
            reply.field("direction", direction)
            reply.field("node", "\(peer.id)")
            reply.field("create-time", wall - peer.since.duration(to: now).wholeMilliseconds)
            reply.field("events", "rw")
            reply.field("send-buffer-allocated", 0)
            reply.field("send-buffer-used", 0)
        }
    }

    /// `CLUSTER REPLICAS node-id`
    static func replicas(_ request: Request, into reply: inout ReplyWriter) throws(CommandError) {
        let view = request.view.lastKnown
        let node = try request.member(at: 2, of: view)
        guard let shard = view.state.shards[node.shard], shard.primary == node.id else {
            throw .line("ERR The specified node is not a master")
        }
        let lines = TopologyText(view, isTLS: request.sender.isTLS).replicaLines(of: shard)
        reply.array(lines.count)
        for line in lines { reply.bulk(text: line) }
    }

    /// How many members suspect the node, as far as gossip has reached this one.
    static func countFailureReports(
        _ request: Request, into reply: inout ReplyWriter
    ) throws(CommandError) {
        let view = request.view.lastKnown
        let report = view.members[try request.member(at: 2, of: view).id]
        reply.integer(report?.health == .suspect ? report?.accusers.count ?? 0 : 0)
    }
}

let clusterHelp = [
    "ADDSLOTS slot [slot ...]", "    Assigns unassigned slots to this node's shard.",
    "ADDSLOTSRANGE start end [start end ...]",
    "    Assigns ranges of unassigned slots to this node's shard.",
    "BUMPEPOCH", "    Makes the config epoch of this node the highest.",
    "CANCELSLOTMIGRATIONS", "    Cancels the slot migrations from this node.",
    "COUNT-FAILURE-REPORTS node-id",
    "    Counts the nodes that suspect the given node of having failed.",
    "COUNTKEYSINSLOT slot", "    Counts this node's keys in the slot.",
    "DELSLOTS slot [slot ...]", "    Unassigns slots, whichever shard owns them.",
    "DELSLOTSRANGE start end [start end ...]",
    "    Unassigns ranges of slots, whichever shard owns them.",
    "FAILOVER [FORCE|TAKEOVER]", "    Makes this replica the primary of its shard.",
    "FLUSHSLOTS", "    Unassigns all slots of this node. The slots must be empty.",
    "FORGET node-id", "    Removes a node that serves no slots.",
    "GETKEYSINSLOT slot count", "    Lists this node's keys in the slot.",
    "GETSLOTMIGRATIONS", "    Lists the slot migrations from and to this node.",
    "INFO", "    Shows the state and statistics of the cluster.",
    "KEYSLOT key", "    Computes the hash slot of a key.",
    "LINKS", "    Lists the cluster bus links to peers that respond.",
    "MEET host port [bus-port]", "    Joins this node and the given node into one cluster.",
    "MIGRATESLOTS SLOTSRANGE start end [start end ...] NODE node-id [SLOTSRANGE ...]",
    "    Moves slots of this node to other primaries, with their keys.",
    "MIGRATION (IMPORT start end [start end ...]|STATUS [ID id|ALL]|CANCEL (ID id|ALL))",
    "    Moves slots to this node, with their keys.",
    "MYID", "    Returns the ID of this node.",
    "MYSHARDID", "    Returns the ID of this node's shard.",
    "NODES", "    Lists the nodes of the cluster, one per line.",
    "REPLICAS node-id", "    Lists the replicas of a primary.",
    "REPLICATE node-id", "    Makes this node a replica of a primary.",
    "RESET [SOFT]", "    Drops this node's slots and leaves the cluster.",
    "SAVECONFIG", "    Does nothing, because the topology is always saved to disk.",
    "SET-CONFIG-EPOCH epoch",
    "    Does nothing: epochs are assigned automatically. Fails in a multi-node cluster.",
    "SETSLOT slot (IMPORTING|MIGRATING|NODE node-id|STABLE)",
    "    Starts, completes or rolls back a key-by-key migration of a slot.",
    "SHARDS", "    Lists the shards with their slots and nodes.",
    "SLOT-STATS (SLOTSRANGE start end|ORDERBY metric [LIMIT count] [ASC|DESC])",
    "    Shows statistics, such as the key count, for this node's slots.",
    "SLOTS", "    Lists the slot ranges and the nodes that serve them.",
]
