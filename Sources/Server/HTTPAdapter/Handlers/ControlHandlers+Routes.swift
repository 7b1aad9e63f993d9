// What operations get by being added to the router: the terms of changes, the way to the node that
// has their answer, and long polls.

import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer

extension ControlHandlers {
    /// Every operation named `list…` is a collection. It takes `since` and `wait`, as prepared
    /// reads do.
    func configure(_ route: inout Router.Definition) {
        route.handler = withTerms(route.method, route.template, route.handler)
        addForwarding(to: &route)
        requireMembership(for: &route)
        guard route.operationID.hasPrefix("list") || route.isPrepared else { return }
        route.handler = polls.polling(route.handler)
        route.deadline = Self.waitDeadline
    }

    /// Adds a read that grows with the cluster, and shows only the content of the view.
    func addPrepared(_ path: String, _ id: String, _ read: @escaping Read, to router: inout Router)
    {
        let prepared = PreparedRead(path, of: service, read)
        router.on(
            .get, path, id, prepared: prepared.plainResponse, choosing: reading(prepared.response))
    }

    // MARK: Who has the answer

    private func addForwarding(to route: inout Router.Definition) {
        switch route.operationID {
        case "getShardReplication": forwarder.add(&route, at: primaryOfShard)
        case "verifyShard": forwarder.add(&route, at: primaryOfShard, within: .seconds(70))
        case "listSlotKeys": forwarder.add(&route, at: primaryOfSlot)
        case "listSlotStatistics": forwarder.add(&route, at: askedNode)
        case "getNodeHealth", "getNodeVersion", "getNodeMetrics", "listNodeLogs":
            forwarder.add(&route, at: nodeInPath)
        case "listRaftMembers", "getRaftMember": forwarder.add(&route, at: leader, isOptional: true)
        case "getCluster", "getRaft", "listGossipMembers", "getSlot", "listSetAside",
            "removeSetAside":
            route.handler = { [handler = route.handler] request throws(Problem) in
                var request = request
                request.queryItems.removeAll { $0.name == "node_id" }
                return try handler(request)
            }
            forwarder.add(&route, at: askedNode)
        default: break
        }
    }

    /// The node in `?node_id=`, or this one.
    private func askedNode(_ request: HTTPRequest) throws(Problem) -> NodeID {
        var own = request
        own.queryItems.removeAll { $0.name != "node_id" }
        let text = try own.query("node_id").text("node_id")
        return try nodeID(ifGiven: text, at: "node_id") ?? service.view.selfID
    }

    private func nodeInPath(_ request: HTTPRequest) throws(Problem) -> NodeID {
        try nodeID(in: request)
    }

    private func leader(_ request: HTTPRequest) throws(Problem) -> NodeID {
        let view = service.view
        return view.leader?.id ?? view.selfID
    }

    private func primaryOfShard(_ request: HTTPRequest) throws(Problem) -> NodeID {
        let id = try shardID(in: request)
        guard let shard = localReading.view.state.shards[id] else {
            throw problem(.unknownShard(id))
        }
        return shard.primary
    }

    private func primaryOfSlot(_ request: HTTPRequest) throws(Problem) -> NodeID {
        let slot = try slot(in: request)
        guard let primary = localReading.view.state.primary(of: slot) else {
            throw problem(.slotUnassigned(slot))
        }
        return primary.id
    }
}
