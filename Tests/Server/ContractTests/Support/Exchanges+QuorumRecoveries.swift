import EmberCluster

extension Exchanges {
    private static let recoveries = "/v1/quorum_recoveries"

    private static func losing(_ nodes: some Sequence<NodeID>) -> String {
        #"{"lost_node_ids":["# + nodes.map { "\"\($0)\"" }.joined(separator: ",") + "]}"
    }

    static let quorumRecoveries: [Exchange] = {
        let start = "startQuorumRecovery"
        let others = losing(StubCluster.nodeIDs.dropFirst())
        let unknown = losing([NodeID(high: 9, middle: 9, low: 9)])
        let request = QuorumRecoveryRequest(lostNodes: StubCluster.nodeIDs.dropFirst())
        let reads = readsOfJob("QuorumRecovery", recoveries, list: "listQuorumRecoveries") {
            Self.start(.quorumRecovery(request), $0)
        }
        return reads + [
            Exchange(start, 202, .post(recoveries, others)) { $0.follow { $0.holdsJobs = true } },
            Exchange(start, 200, .post(recoveries + "?wait=10s", others)),
            Exchange(start, 200, .post(recoveries + "?dry_run=true", others)),
            Exchange(start, 404, .post(recoveries, unknown)),
            Exchange(start, 422, .post(recoveries, losing(StubCluster.nodeIDs))),
            Exchange(start, 412, .post(recoveries, others, ["If-Match": "\"3\""])),
            Exchange("listQuorumRecoveries", 404, .get(recoveries + "?shard_id=eeee")),
        ]
    }()
}
