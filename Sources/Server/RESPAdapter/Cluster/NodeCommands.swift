import ClusterEngine
import ClusterService
import EmberCluster
import RESPCodec

/// The subcommands of `CLUSTER` that change the members. Each answers when its change is committed
/// and applied on this node (see "Any node answers" in ClusterService/DESIGN.md).
enum NodeCommands {
    /// `CLUSTER MEET host port [bus-port]`. Other than in Redis, OK means that both are in one
    /// cluster.
    static func meet(_ request: Request) throws(CommandError) -> PendingReply {
        guard request.count <= 5 else { throw request.subcommandError }
        guard let port = parseDecimal(request.frame[3]) else {
            throw .quoting("ERR Invalid TCP base port specified: ", Array(request.frame[3]))
        }
        guard let given = request.count == 5 ? parseDecimal(request.frame[4]) : 0 else {
            throw .quoting("ERR Invalid TCP bus port specified: ", Array(request.frame[4]))
        }
        let host = request.text(at: 2)
        let busPort = given == 0 ? nil : Int(given)
        guard (1...65_535).contains(port),
            (try? request.server.service.joinTarget(
                host: host, respPort: Int(port), busPort: busPort ?? 1)) != nil
        else {
            // A common mistake is `host:port` in place of the host.
            let hint = "; host and port are two arguments: CLUSTER MEET 127.0.0.1 7001"
            throw .line(
                "ERR Invalid node address specified: \(host):\(port)"
                    + (host.utf8.contains(UInt8(ascii: ":")) ? hint : ""))
        }
        return .ok { service throws(ClusterError) in
            try await service.meet(host: host, respPort: Int(port), busPort: busPort)
        }
    }

    /// `CLUSTER FORGET node-id`
    static func forget(_ request: Request) throws(CommandError) -> PendingReply {
        let id = try request.nodeID(at: 2)
        guard id != request.view.selfID else {
            throw .line("ERR I tried hard but I can't forget myself...")
        }
        return .ok { service throws(ClusterError) in try await service.forgetNode(id) }
    }

    /// `CLUSTER RESET [SOFT|HARD]`
    static func reset(_ request: Request) throws(CommandError) -> PendingReply {
        guard request.count <= 3 else { throw request.subcommandError }
        if request.count == 3, request.has("hard", at: 2) {
            throw .line(
                """
                ERR CLUSTER RESET HARD is not supported: a node ID never changes; use CLUSTER \
                RESET SOFT, or start a node with an empty data directory
                """)
        }
        guard request.count == 2 || request.has("soft", at: 2) else { throw .syntax }
        return .ok { service throws(ClusterError) in try await service.resetThisNode() }
    }

    /// `CLUSTER SET-CONFIG-EPOCH epoch`
    ///
    /// Redis lets tools number the nodes of a new cluster so that no two epochs are equal. Ours are
    /// log indices and never equal, so the number is only checked.
    static func setConfigEpoch(
        _ request: Request, into reply: inout ReplyWriter
    ) throws(CommandError) {
        let epoch = try request.integer(at: 2)
        guard epoch >= 0 else { throw .line("ERR Invalid config epoch specified: \(epoch)") }
        guard request.view.state.nodes.count <= 1 else {
            throw .line(
                """
                ERR The user can assign a config epoch only when the node does not know any other \
                node.
                """)
        }
        reply.ok()
    }

}
