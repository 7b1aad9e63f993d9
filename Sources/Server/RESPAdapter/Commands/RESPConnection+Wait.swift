import ClusterEngine
import ClusterService
import EmberCluster
import Keyspace
import RESPCodec

extension RESPConnection {
    /// A client may be gone long before its replicas are there.
    private static var longestWait: Duration { .seconds(3_600) }

    /// `WAIT numreplicas timeout`: how many replicas have what was written before. A timeout of 0
    /// means an hour.
    func wait(_ frame: CommandFrame, into reply: inout ReplyWriter) {
        let view = server.published.view
        guard view.state.role(of: view.selfID) != .replica else {
            return reply.error(
                """
                ERR WAIT cannot be used with replica instances. Please also note that since Redis \
                4.0 if a replica is configured to be writable (which is not the default) writes to \
                replicas are just local and are not propagated.
                """)
        }
        guard let count = integer(frame[1], into: &reply) else { return }
        guard let timeout = parseDecimal(frame[2]), timeout <= Int64.max / 2_000_000 else {
            return reply.error("ERR timeout is not an integer or out of range")
        }
        guard timeout >= 0 else { return reply.error("ERR timeout is negative") }
        // A transaction waits for nobody, and its own writes are not on their way yet.
        guard !state.pointee.isInTransaction else { return reply.integer(0) }
        let service = server.service
        let limit = timeout == 0 ? Self.longestWait : min(.milliseconds(timeout), Self.longestWait)
        // Nobody may be there to hear the answer.
        let deadline = service.now().advanced(by: state.pointee.closesWhenServed ? .zero : limit)
        state.pointee.wait = answerLater { () async throws(ClusterError) -> LateReply in
            .integer(await service.replicas.wait(for: count, until: deadline))
        }
    }
}
