// The CLUSTER commands about primaries and replicas.

import ClusterEngine
import ClusterService
import EmberCluster
import Keyspace
import RESPCodec

extension RESPConnection {
    /// `CLUSTER FAILOVER [FORCE|TAKEOVER]`: this replica becomes the primary. As in Redis, OK means
    /// accepted; `GET /v1/operations` shows what became of it.
    func failOver(_ frame: CommandFrame, into reply: inout ReplyWriter) {
        var mode = FailoverAccount.Mode.graceful
        if frame.count == 3, equalsIgnoringCase(frame[2], "force") {
            mode = .forced
        } else if frame.count == 3, equalsIgnoringCase(frame[2], "takeover") {
            mode = .unsafe
        } else if frame.count != 2 {
            return reply.error("ERR syntax error")
        }
        let view = server.published.view
        guard let node = view.selfNode, view.state.role(of: node.id) == .replica else {
            return reply.error("ERR You should send CLUSTER FAILOVER to a replica")
        }
        let order = FailoverOrder(shard: node.shard, successor: node.id, mode: mode)
        let client = "resp:\(info.address)"
        answerLater(reply: .ok) { service throws(ClusterError) in
            _ = try await service.startFailover(order, createdBy: client, idempotencyKey: nil)
        }
    }

    /// `CLUSTER REPLICATE node-id`: this node becomes a replica. Tools compare the refusals.
    func replicate(_ frame: CommandFrame, into reply: inout ReplyWriter) {
        let view = server.published.view
        guard let primary = nodeID(frame[2], into: &reply) else { return }
        guard view.state.nodes[primary] != nil else { return unknownNode(frame[2], into: &reply) }
        guard primary != view.selfID else { return reply.error("ERR Can't replicate myself") }
        guard view.state.role(of: primary) == .primary else {
            return reply.error("ERR I can only replicate a master, not a replica.")
        }
        if view.state.role(of: view.selfID) == .primary,
            !view.state.slots(servedBy: view.selfID).isEmpty
                || server.keyspace.totalKeyCount() > 0
        {
            return reply.error(
                "ERR To set a master the node must be empty and without assigned slots.")
        }
        answerLater(reply: .ok) { service throws(ClusterError) in
            try await service.replicate(view.selfID, from: primary)
        }
    }
}
