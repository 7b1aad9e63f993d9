import ClusterEngine
import EmberCluster
import Testing

/// A node that speaks for no cluster says so. It gives no empty list, and changes nothing.
@Suite(.serialized) struct MembershipTests {
    /// The stub's node is a cluster of its own, without slots.
    private func isolate(_ cluster: StubCluster, as membership: Membership) {
        var state = ClusterState(id: ClusterID(high: 0xA1, middle: 0, low: 0))
        let address = StubCluster.address(0)
        if membership != .joining {
            _ = state.apply(
                .found(founder: StubCluster.nodeIDs[0], address: address, at: .highest), at: 1)
        }
        var view = StubCluster.view(state)
        view.condition.awaitsCluster = membership == .forming
        view.condition.hasLeft = membership == .removed
        cluster.publish { [view] _ in view }
    }

    @Test(arguments: [(Membership.forming, "--founders"), (.removed, "was removed")])
    func `every operation on the cluster is refused with the reason`(
        membership: Membership, reason: String
    ) async throws {
        let own = [
            "/v1/cluster", "/v1/cluster/findings", "/v1/cluster/bootstrap",
            "/v1/cluster/join", "/v1/topology", "/v1/shards", "/v1/whoami",
        ]
        let ownPrefixes = [
            "/v1/nodes", "/v1/raft", "/v1/gossip", "/v1/events", "/v1/set_aside",
            "/v1/operations/", "/v1/slots/assignments",
        ]
        let requests = Exchanges.all.filter { $0.status < 300 }.map(\.request).filter { request in
            let path = String(request.target.prefix { $0 != "?" })
            return path.hasPrefix("/v1/") && !own.contains(path)
                && !ownPrefixes.contains(where: path.hasPrefix)
        }
        #expect(requests.count > 60)
        try await RunningAPI.run { api in
            isolate(api.cluster, as: membership)
            for request in requests {
                let reply = try await api.send(request)
                #expect(reply.status == 503 && reply.text.contains(reason), "\(request.target)")
            }
            #expect(api.cluster.changeCount == 0)
            for path in ["/v1/cluster", "/v1/topology", "/v1/nodes", "/v1/cluster/findings"] {
                #expect(try await api.send(.get(path)).status == 200, "\(path)")
            }
        }
    }

    @Test func `a removed node says so, and does not advise a bootstrap`() async throws {
        try await RunningAPI.run { api in
            isolate(api.cluster, as: .removed)
            let findings = try await api.send(.get("/v1/cluster/findings")).text
            #expect(findings.contains("was removed from its cluster"))
            #expect(!findings.contains("/v1/cluster/bootstrap"))
        }
    }

    @Test func `a node that has not applied its admission lists nothing`() async throws {
        try await RunningAPI.run { api in
            isolate(api.cluster, as: .joining)
            let reply = try await api.send(.get("/v1/function_libraries"))
            #expect(reply.status == 503 && reply.text.contains("is joining a cluster"))
        }
    }

    /// It may have lost its disk.
    @Test func `a new node does not say that there are no keys`() async throws {
        try await RunningAPI.run { api in
            isolate(api.cluster, as: .member)
            let deletion = #"{"action":"delete","pattern":"k*"}"#
            for request in [
                Request.get("/v1/keys"), .get("/v1/keys/hot"),
                .post("/v1/key_operations", deletion),
                .post("/v1/key_operations?dry_run", deletion),
            ] {
                let reply = try await api.send(request)
                #expect(reply.status == 503 && reply.text.contains("no slot"), "\(request.target)")
            }
        }
    }
}
