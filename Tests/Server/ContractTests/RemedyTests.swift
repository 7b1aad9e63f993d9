import ClusterEngine
import ClusterService
import EmberCluster
import TestKit
import Testing

/// Every change that a finding offers works in the state that has raised the finding.
/// `MonitoringTests` tries the finding that a provocation is made for, and these try all others.
@Suite(.serialized) struct RemedyTests {
    /// Each remedy gets a cluster of its own, because it changes the state.
    private func expectRemediesWork(after provoke: (Provocation) -> Void) async throws {
        var tried = Set<String>()
        var hasMore = true
        while hasMore {
            try await RunningAPI.run { api in
                provoke(Provocation(api.cluster))
                let reply = try await api.send(.get("/v1/cluster/findings"))
                let untried = try #require(reply.json()["findings"]?.array).filter { finding in
                    let methods = (finding["requests"]?.array ?? []).map { $0["method"]?.string }
                    return methods.contains { $0 != "GET" }
                        && !tried.contains(finding["id"]?.string ?? "")
                }
                hasMore = untried.count > 1
                guard let finding = untried.first else { return }
                tried.insert(finding["id"]?.string ?? "")
                try await api.runCommands(of: finding)
            }
        }
    }

    @Test(arguments: Finding.Code.allCases)
    func `the remedies of all findings in a provoked state work`(code: Finding.Code) async throws {
        try await expectRemediesWork { _ = $0.provoke(code) }
    }

    /// The last node is a replica of the second one here, and is not in sync.
    @Test(arguments: [[1], [3], [1, 3]], [false, true])
    func `the remedies for dead members of a shard work`(dead: [Int], hasSpec: Bool) async throws {
        try await expectRemediesWork { provocation in
            let cluster = provocation.cluster
            cluster.apply(
                .replicate(StubCluster.nodeIDs[3], StubCluster.shardIDs[1], expecting: nil))
            if hasSpec { _ = provocation.provoke(.specBlocked) }
            for position in dead { cluster.publish { $0.losing(StubCluster.nodeIDs[position]) } }
        }
    }

    @Test(arguments: Finding.Code.allCases)
    func `a command that accepts a loss is an alternative, and not a step`(code: Finding.Code)
        async throws
    {
        try await RunningAPI.run { api in
            _ = Provocation(api.cluster).provoke(code)
            let reply = try await api.send(.get("/v1/cluster/findings?code=\(code.rawValue)"))
            let finding = try #require(reply.json()["findings"]?[0])
            let commands = finding["commands"]?.strings ?? []
            func acceptsLoss(_ line: String) -> Bool {
                line.contains("-X DELETE") || line.contains("/reset") || code == .archiveDamaged
                    || code == .exportHalted
            }
            let isChoice = commands.count == 1 || commands.contains(where: acceptsLoss)
            #expect(finding["commands_kind"]?.string == (isChoice ? "alternatives" : "steps"))
            // A script that sends the requests in order must not skip a step.
            #expect(isChoice || [0, commands.count].contains(finding["requests"]?.array?.count))
        }
    }

    /// The stub would accept a change without a leader.
    @Test func `without a leader no finding offers a change`() async throws {
        try await RunningAPI.run { api in
            let provocation = Provocation(api.cluster)
            for code in [Finding.Code.failoverPaused, .noLeader] { _ = provocation.provoke(code) }
            let text = try await api.send(.get("/v1/cluster/findings")).text
            #expect(text.contains("failover_paused") && !text.contains("curl -s -X"))
        }
    }
}

extension RunningAPI {
    /// Sends the requests among the commands of a finding, in their order. Each must succeed, so
    /// alternatives are all tried too.
    func runCommands(of finding: JSONValue) async throws {
        let form = /curl -s (?:-X (\w+) )?'http:\/\/[^\/]+([^']+)'(?: --json '([^']+)')?/
        let lines = (finding["commands"]?.strings ?? []).filter { $0.hasPrefix("curl") }
        let requests = finding["requests"]?.array ?? []
        #expect(requests.count == lines.count)
        for (line, request) in zip(lines, requests) {
            let parts = try #require(line.wholeMatch(of: form), "\(line)")
            #expect(request["method"]?.string == String(parts.1 ?? "GET"))
            #expect(request["path"]?.string == String(parts.2))
            #expect(request["body"]?.string == parts.3.map(String.init))
            let filled = line.replacing("HOST:PORT", with: "127.0.0.1:7005")
                .replacing("wait=60s", with: "wait=0s")
            let match = try #require(filled.wholeMatch(of: form), "\(line)")
            let reply = try await send(
                Request(
                    method: String(match.1 ?? "GET"), target: String(match.2),
                    fields: ["Content-Type": "application/json"], body: match.3.map(String.init)))
            let showsFailedCheck = match.2.hasPrefix("/readyz") && reply.status == 503
            #expect(reply.status < 300 || showsFailedCheck, "\(line): \(reply.text)")
            if parts.3?.contains("HOST:PORT") == true { admitNewNode() }
        }
    }

    /// The stub does not carry out a join.
    private func admitNewNode() {
        let id = NodeID(high: 5 << 60, middle: 7, low: 9)
        let address = StubCluster.address(4)
        cluster.apply(.addNode(NodeAdmission(id: id, address: address, slots: SlotSet(), nonce: 5)))
        cluster.publish { $0.reviving(id) }
    }
}
