import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Keyspace
import RESPCodec

/// The commands about primaries and replicas.
enum ReplicationCommands {
    /// A client may be gone long before its replicas are there.
    private static let longestWait = Duration.seconds(3_600)

    static func role(_ request: Request, into reply: inout ReplyWriter) {
        let server = request.server
        ReplicationPicture(
            server.topology.ownShard.value(server.published), server.service.replicas.status,
            as: server.standalone, isTLS: request.sender.isTLS
        ).writeRole(into: &reply)
    }

    /// `WAIT numreplicas timeout`: how many replicas have what was written before. A timeout of 0
    /// means an hour.
    static func wait(
        _ request: Request, _ client: Client, into reply: inout ReplyWriter
    ) throws(CommandError) {
        guard !request.ownFacts.isReplica else {
            throw .line(
                """
                ERR WAIT cannot be used with replica instances. Please also note that since Redis \
                4.0 if a replica is configured to be writable (which is not the default) writes to \
                replicas are just local and are not propagated.
                """)
        }
        let count = try request.integer(at: 1)
        let deadline = try Self.deadline(of: request, client)
        // A transaction waits for nobody, and its own writes are not on their way yet.
        guard !client.isInExec, !client.mayHaveLostWrite else { return reply.integer(0) }
        // Some clients send `WAIT` after each write. With `sync`, the replicas have it by then.
        // Replicas that are behind may lack only a timestamp, which the data thread leaves out.
        let effects = request.server.serving.effects
        if let replicas = effects.replicaOffsets, replicas.count >= count,
            replicas.lowest >= effects.writtenOffset,
            replicas.count == 0 || client.holdsLeaseOfWrite
        {
            return reply.integer(replicas.count)
        }
        client.block(
            on: PendingReply { .copies(await $0.replicas.wait(for: count, until: deadline)) })
    }

    /// `WAITAOF numlocal numreplicas timeout`, as of Redis 7.2: whether this node has flushed the
    /// earlier writes to its disk, and how many replicas have.
    static func waitForFlush(
        _ request: Request, _ client: Client, into reply: inout ReplyWriter
    ) throws(CommandError) {
        let local = try request.integer(at: 1)
        guard local == 0 || local == 1 else {
            throw .line("ERR value is out of range, value must between 0 and 1")
        }
        guard let count = parseDecimal(request.frame[2]), count >= 0 else {
            throw .line("ERR value is out of range, must be positive")
        }
        let deadline = try Self.deadline(of: request, client)
        guard !request.ownFacts.isReplica else {
            throw .line(
                """
                ERR WAITAOF cannot be used with replica instances. Please also note that writes \
                to replicas are just local and are not propagated.
                """)
        }
        guard local == 0 || request.server.persistence != nil else {
            throw .line(
                "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.")
        }
        guard !client.isInExec, !client.mayHaveLostWrite else {
            return reply.raw("*2\r\n:0\r\n:0\r\n")
        }
        if count == 0, let isFlushed = isFlushedAlone(client), isFlushed || local == 0 {
            return reply.raw(isFlushed ? "*2\r\n:1\r\n:0\r\n" : "*2\r\n:0\r\n:0\r\n")
        }
        let pending = PendingReply { service in
            let (here, replicas) = await service.replicas.waitForFlush(
                here: local == 1, on: Int(count), until: deadline)
            return .several([.success(.copies(here ? 1 : 0)), .success(.copies(replicas))])
        }
        client.block(on: pending)
    }

    /// Whether this node's disk has all writes. Nil if only the data thread can answer, because it
    /// has to ask replicas or the disk for a flush.
    private static func isFlushedAlone(_ client: Client) -> Bool? {
        let effects = client.server.serving.effects
        guard effects.replicaOffsets?.count == 0 else { return nil }
        guard client.server.persistence != nil else { return false }
        let flushed = effects.flushedOffset
        guard flushed != EffectProgress.unlimited, client.holdsLeaseOfWrite else { return nil }
        return flushed >= effects.writtenOffset
    }

    /// Reads the last argument as a timeout in milliseconds.
    private static func deadline(
        of request: Request, _ client: Client
    ) throws(CommandError) -> Instant {
        guard let timeout = parseDecimal(request.frame[request.count - 1]),
            timeout <= Int64.max / 2_000_000
        else { throw .line("ERR timeout is not an integer or out of range") }
        guard timeout >= 0 else { throw .line("ERR timeout is negative") }
        let limit = timeout == 0 ? longestWait : min(.milliseconds(timeout), longestWait)
        return request.server.service.now().advanced(by: client.isLeaving ? .zero : limit)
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
        let view = request.view
        let author = request.author
        guard let node = view.selfNode, view.state.role(of: node.id) == .replica else {
            throw .line("ERR You should send CLUSTER FAILOVER to a replica")
        }
        let failoverRequest = FailoverRequest(shard: node.shard, successor: node.id, mode: mode)
        return .ok { service throws(ClusterError) in
            _ = try await service.startFailover(
                failoverRequest, createdBy: author, idempotencyKey: nil)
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
