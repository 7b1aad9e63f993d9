import ClusterEngine
import ClusterService
import EmberCluster
import HostSystem
import RESPAdapter
import Synchronization
import Testing

/// RESP servers whose changes of users and functions go into one state, which all of them publish.
/// Each serves all slots from a store of its own. Other changes succeed, and do nothing.
final class SecuredCluster: Sendable {
    private struct Log {
        var state: ClusterState
        var index: Revision = 100
        var nodes: [TestNode] = []
    }

    static let password = "s3cret-word"

    static var lone: ClusterFixture { .alone() }

    private let fixture: ClusterFixture
    private let log: Mutex<Log>

    private init(_ fixture: ClusterFixture) {
        self.fixture = fixture
        log = Mutex(Log(state: fixture.state))
    }

    var nodes: [TestNode] { log.withLock { $0.nodes } }
    /// The number of changes so far, and 100.
    var index: Revision { log.withLock { $0.index } }

    /// Runs the body with the cluster, and with a client that came while `default` was open.
    static func run(
        nodes count: Int = 1, in fixture: ClusterFixture = lone,
        configure: (inout RESPServerSettings) -> Void = { _ in },
        _ body: (SecuredCluster, RESPClient) async throws -> Void
    ) async throws {
        let cluster = SecuredCluster(fixture)
        var failure: (any Error)?
        do {
            for _ in 0..<count {
                let node = try await TestNode.start(
                    fixture, replicas: AbsentReplicas(), configure: configure
                ) {
                    call throws(ClusterError) in try await cluster.answer(call)
                }
                node.control.published.access.configure(hasClusterSecret: true)
                cluster.log.withLock { $0.nodes.append(node) }
            }
            let admin = try await cluster.nodes[0].client()
            try await admin.expect("PING", is: "+PONG\r\n")
            try await body(cluster, admin)
        } catch {
            failure = error
        }
        for node in cluster.nodes { await node.stop() }
        if let failure { throw failure }
    }

    /// A client of a user that has ``password``.
    func client(of user: String, at node: Int = 0) async throws -> RESPClient {
        let client = try await nodes[node].client()
        try await client.expect("AUTH", user, Self.password, begins: "+OK")
        return client
    }

    private func answer(_ call: EngineCall) async throws(ClusterError) -> EngineAnswer {
        if case .propose(let command) = call {
            if case .changeAccess = command.action { return apply(command) }
            if case .changeFunctions = command.action { return apply(command) }
        }
        return try await ScriptedControlPlane.agreeing(call)
    }

    /// Changes users or tokens without a client.
    @discardableResult
    func apply(_ command: ClusterCommand) -> EngineAnswer {
        log.withLock { log in
            log.index += 1
            let outcome = log.state.apply(command, at: log.index)
            var fixture = self.fixture
            fixture.applied = log.index
            for node in log.nodes {
                node.control.published.publish(fixture.view(of: log.state), at: NodeClock.now())
            }
            return .applied(outcome, revision: log.index)
        }
    }
}

extension RESPClient {
    /// Makes the user anew, with ``SecuredCluster/password`` and these rules.
    func setUser(_ name: String, _ rules: String) async throws {
        let line = "ACL SETUSER \(name) reset on >\(SecuredCluster.password) \(rules)"
        try await expectInline(line, begins: "+OK")
    }
}
