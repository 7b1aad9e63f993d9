// A node that speaks for no cluster refuses every operation that is about one. So a client never
// takes an empty list, or a change of a lone node, for that of its cluster.

import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer

extension ControlHandlers {
    /// The operations under `/v1` that every node answers.
    private static let ofAnyNode: Set<String> = [
        // They show how this node is, and whom it knows.
        "getCluster", "listProblems", "getTopology", "listShards", "listNodes", "getNode",
        "listNodeStatistics", "getNodeHealth", "getNodeVersion", "getNodeMetrics", "listNodeLogs",
        "getRaft", "listRaftMembers", "getRaftMember", "listGossipMembers", "watchEvents",
        "listSetAside", "removeSetAside", "getIdentity",
        // They bring it into a cluster.
        "bootstrapCluster", "restoreCluster", "addNode", "assignSlots", "withdrawJoin",
        "getOperation", "cancelOperation",
    ]

    func requireMembership(for route: inout Router.Definition) {
        guard route.template.hasPrefix("/v1/"), !Self.ofAnyNode.contains(route.operationID) else {
            return
        }
        route.handler = { [handler = route.handler] request throws(Problem) in
            if service.view.membership == .member { return try handler(request) }
            return .later { () async throws(Problem) in
                try await result(of: await service.requireMembership())
                return try await handler(request).response
            }
        }
    }
}
