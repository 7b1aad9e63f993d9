import ClusterService
import EmberCluster
import Synchronization

/// A node with one busy connection, which comes back whenever it is closed. Its previews count six
/// connections that have logged in as `shop` with ``Exchanges/oldPassword``.
final class StubClients: NodeClients {
    private let closings = Atomic<Int>(0)

    var closeCount: Int { closings.load(ordering: .relaxed) }

    func report(for query: ClientQuery) -> ClientReport {
        let key = ClientGroup.Key(host: "10.0.0.9", name: "shop", user: "default")
        var usage = ClientUsage()
        usage.connectionCount = 1
        usage.commandsPerSecond = 2.5
        var report = ClientReport()
        report.connectionCount = 1
        if query.grouping.isEmpty {
            report.connections = [
                ClientConnection(id: 7, address: "10.0.0.9:4000", key: key, usage: usage)
            ]
        } else {
            report.groups = [ClientGroup(key: key, usage: usage)]
        }
        return report
    }

    func close(_ filter: ClientFilter) async -> ClosedClients {
        closings.wrappingAdd(1, ordering: .relaxed)
        return ClosedClients(closedCount: 1)
    }

    func countRevoked(by table: AccessTable) async -> Int? {
        guard let user = table.user(named: "shop") else { return 0 }
        return user.isEnabled && user.passwordHashes.contains(Exchanges.oldPassword) ? 0 : 6
    }

    func countLogins(of user: String, with passwords: [SecretHash]) -> [Int] {
        passwords.map { $0 == Exchanges.oldPassword ? 6 : 0 }
    }
}

extension Exchanges {
    static let clients = [
        Exchange("getClients", 200, .get("/v1/clients?order_by=idle&name=&min_idle_ms=1000")),
        Exchange("getClients", 200, .get("/v1/clients?group_by=host,user&node_id=\(node)")),
        Exchange("getClients", 400, .get("/v1/clients?order_by=connections")),
        Exchange("getClients", 400, .get("/v1/clients?group_by=host,")),
        Exchange("getClients", 404, .get("/v1/clients?node_id=\(unknown)")),
        close(200, #"{"name":"shop"}"#), close(200, #"{"node_id":"\#(node)","id":7}"#),
        close(404, #"{"node_id":"\#(unknown)","id":7}"#),
        // None of these may close every connection.
        close(400, "{}"), close(400, #"{"node_id":"self"}"#), close(400, #"{"name":""}"#),
        close(400, #"{"id":7}"#),
    ]

    private static func close(_ status: Int, _ body: String) -> Exchange {
        Exchange("closeClients", status, .post("/v1/clients/close", body))
    }
}
