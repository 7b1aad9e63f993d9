import ClusterEngine
import EmberCluster
import Testing

@testable import ClusterService

/// Merges what the nodes say about their clients. Node 1 is asked, and has no clients itself.
@Suite struct ClientUseCaseTests {
    /// - Parameter counts: For each node that answers, its connections by their names.
    private func service(_ counts: [Int: [String: Int]]) -> ClusterService {
        let control = ScriptedControl(ViewDraft(nodes: 4))
        let service = ClusterService(control, memory: [:])
        let all = Dictionary(uniqueKeysWithValues: counts.map { (node($0), $1) })
        control.answerQuestions { node, question in
            guard let counts = all[node] else { return nil }
            guard case .clients(let query) = question else {
                return .success(.closeClients(ClosedClients(closedCount: 2, pendingCount: 1)))
            }
            return .success(.clients(Self.report(of: counts, for: query)))
        }
        return service
    }

    private static func report(of counts: [String: Int], for query: ClientQuery) -> ClientReport {
        var groups: [ClientGroup.Key: ClientUsage] = [:]
        var report = ClientReport()
        for (name, count) in counts {
            report.connectionCount += count
            let key = ClientGroup.Key(host: "", name: name, user: "")
            guard query.keys.isEmpty || query.keys.contains(key) else { continue }
            groups[key, default: ClientUsage()].connectionCount = count
            groups[key]?.commandsPerSecond = Double(count)
        }
        report.groups = query.first(of: groups)
        guard query.grouping.isEmpty else { return report }
        report.connections = report.groups.map {
            ClientConnection(id: 1, address: "h:1", key: $0.key, usage: $0.usage)
        }
        report.groups = []
        return report
    }

    private func largestGroups(_ service: ClusterService, count: Int) async -> [String] {
        let query = ClientQuery(groupedBy: [.name], order: .connections, count: count)
        return await service.clients(query, in: service.view).groups.map {
            "\($0.key.name) \($0.usage.connectionCount)"
        }
    }

    @Test func `the connections of all nodes are sorted, and a silent node is named`() async {
        let service = service([2: ["a": 5, "b": 1], 3: ["c": 9, "d": 2]])
        let query = ClientQuery(order: .commands, count: 2)
        let clients = await service.clients(query, in: service.view)
        #expect(clients.connections.map(\.client.key.name) == ["c", "a"])
        #expect(clients.connections.map(\.node) == [node(3), node(2)])
        #expect(clients.connectionCount == 17)
        #expect(clients.unreported == [node(4)])
        let one = await service.clients(query, of: node(2), in: service.view)
        #expect(one.connectionCount == 6 && one.unreported.isEmpty)
    }

    @Test func `a group that leads on no node can lead in the sum`() async {
        let service = service([2: ["a": 5, "spread": 4], 3: ["b": 6, "spread": 4]])
        #expect(await largestGroups(service, count: 1) == ["spread 8"])
    }

    @Test func `a group is complete although a node has cut it from its list`() async {
        var crowded = ["large": 1]
        for number in 0..<ClientQuery.countLimit { crowded["small \(number)"] = 2 }
        let service = service([2: ["large": 50], 3: crowded])
        #expect(await largestGroups(service, count: 2) == ["large 51", "small 0 2"])
    }

    @Test func `closing adds up the nodes, and the audit has the filter`() async throws {
        let caller = Caller(
            principal: Principal(name: "ann", role: .operator), address: "h:1", action: "POST")
        let service = service([2: [:], 3: [:]]).acting(for: caller)
        var filter = ClientFilter()
        filter.host = "10.0.0.9"
        filter.name = "shop"
        let (sum, unreported) = try await service.closeClients(filter).commit()
        #expect(sum == ClosedClients(closedCount: 4, pendingCount: 2))
        #expect(unreported == [node(4)])
        let details = service.audit.take(.change).map(\.detail)
        #expect(details == ["close_clients count=6 host=10.0.0.9 name=shop"])
    }
}
