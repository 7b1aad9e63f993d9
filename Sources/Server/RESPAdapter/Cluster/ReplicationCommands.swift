import ClusterEngine
import ClusterService
import EmberCluster
import Keyspace
import RESPCodec

/// The commands about primaries and replicas.
enum ReplicationCommands {
    /// A client may be gone long before its replicas are there.
    private static let longestWait = Duration.seconds(3_600)

    static func role(_ request: Request, into reply: inout ReplyWriter) {
        ReplicationPicture(request.view, request.server.service.replicas.status)
            .writeRole(into: &reply)
    }

    /// `WAIT numreplicas timeout`: how many replicas have what was written before. A timeout of 0
    /// means an hour.
    static func wait(
        _ request: Request, _ client: Client, into reply: inout ReplyWriter
    ) throws(CommandError) {
        let view = request.view
        guard view.state.role(of: view.selfID) != .replica else {
            throw .line(
                """
                ERR WAIT cannot be used with replica instances. Please also note that since Redis \
                4.0 if a replica is configured to be writable (which is not the default) writes to \
                replicas are just local and are not propagated.
                """)
        }
        let count = try request.integer(at: 1)
        guard let timeout = parseDecimal(request.frame[2]), timeout <= Int64.max / 2_000_000 else {
            throw .line("ERR timeout is not an integer or out of range")
        }
        guard timeout >= 0 else { throw .line("ERR timeout is negative") }
        // A transaction waits for nobody, and its own writes are not on their way yet.
        guard !client.isInExec else { return reply.integer(0) }
        let limit = timeout == 0 ? longestWait : min(.milliseconds(timeout), longestWait)
        let deadline = request.server.service.now().advanced(by: client.isLeaving ? .zero : limit)
        client.block(
            on: PendingReply { .integer(await $0.replicas.wait(for: count, until: deadline)) })
    }

    /// `CLUSTER FAILOVER [FORCE|TAKEOVER]`: this replica becomes the primary. As in Redis, OK means
    /// accepted; `GET /v1/operations` shows what became of it.
    static func failOver(_ request: Request) throws(CommandError) -> PendingReply {
        var mode = FailoverAccount.Mode.graceful
        if request.count == 3, request.has("force", at: 2) {
            mode = .forced
        } else if request.count == 3, request.has("takeover", at: 2) {
            mode = .unsafe
        } else if request.count != 2 {
            throw .syntax
        }
        let (view, author) = (request.view, request.author)
        guard let node = view.selfNode, view.state.role(of: node.id) == .replica else {
            throw .line("ERR You should send CLUSTER FAILOVER to a replica")
        }
        let order = FailoverOrder(shard: node.shard, successor: node.id, mode: mode)
        return .ok { service throws(ClusterError) in
            _ = try await service.startFailover(order, createdBy: author, idempotencyKey: nil)
        }
    }

    /// `CLUSTER REPLICATE node-id`: this node becomes a replica. Tools compare the refusals.
    static func replicate(_ request: Request) throws(CommandError) -> PendingReply {
        let view = request.view
        let primary = try request.member(at: 2, of: view).id
        guard primary != view.selfID else { throw .line("ERR Can't replicate myself") }
        guard view.state.role(of: primary) == .primary else {
            throw .line("ERR I can only replicate a master, not a replica.")
        }
        if view.state.role(of: view.selfID) == .primary,
            !view.state.slots(servedBy: view.selfID).isEmpty
                || request.server.keyspace.totalKeyCount() > 0
        {
            throw .line("ERR To set a master the node must be empty and without assigned slots.")
        }
        return .ok { service throws(ClusterError) in
            try await service.replicate(view.selfID, from: primary)
        }
    }
}
