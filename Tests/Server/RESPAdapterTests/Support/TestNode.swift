import ClusterEngine
import ClusterService
import EmberCluster
import HostSystem
import Keyspace
import Logging
import RESPAdapter
import Synchronization

/// A control plane whose answers are scripted, over a real published state.
final class ScriptedControlPlane: ControlPlane {
    typealias Script = @Sendable (EngineCall) async throws(ClusterError) -> EngineAnswer

    let published: PublishedState
    private let script: Script
    private let received = Mutex<[EngineCall]>([])

    init(_ view: ClusterView, _ script: @escaping Script) {
        published = PublishedState(view: view)
        published.publishLease(until: .distantFuture)
        self.script = script
    }

    var calls: [EngineCall] { received.withLock { $0 } }

    func call(
        _ call: EngineCall, in cluster: ClusterID?
    ) async throws(ClusterError) -> EngineAnswer {
        // The published view is always the newest.
        if call == .readIndex { return .readable(0) }
        received.withLock { $0.append(call.withoutOrigin) }
        return try await script(call)
    }

    func now() -> Instant { NodeClock.now() }
    func wallMilliseconds() -> Int64 { NodeClock.wallMilliseconds() }

    func randomNumber() -> UInt64 { .random(in: 0 ... .max) }

    /// Every change is applied at once, and every meeting is with the second node.
    static let agreeing: Script = { (call) throws(ClusterError) -> EngineAnswer in
        switch call {
        case .propose: .applied(.changed, revision: 0)
        case .readIndex: .readable(0)
        case .meet: .met(ClusterFixture.second)
        case .setReport, .collectReports: .reports([])
        case .awaitApplied: .lagging([])
        default: throw .unsupported("not scripted")
        }
    }
}

extension EngineCall {
    /// Most tests look at a change, and not at who has asked for it.
    var withoutOrigin: EngineCall {
        if case .propose(.requested(_, let change)) = self { .propose(change) } else { self }
    }
}

struct AbsentReplicas: ShardReplicas {
    var status: ReplicationStatus? { nil }
    func compare() async -> ReplicaComparison? { nil }
    func wait(for count: Int, until deadline: Instant) async -> Int {
        try? await Task.sleep(for: max(.zero, NodeClock.now().duration(to: deadline)))
        return 0
    }
}

/// A RESP server on a free port of loopback, over a view that the test made.
struct TestNode {
    let control: ScriptedControlPlane
    let keyspace: NodeKeyspace
    let server: RESPServer
    let audit: AuditBuffer

    static func start(
        _ fixture: ClusterFixture = .alone(),
        keyspace: NodeKeyspace = NodeKeyspace(LockedPartitions(seed: HashSeed(low: 1, high: 2))),
        replicas: any ShardReplicas = NoReplicas(), keyFiles: any KeyFiles = NoKeyFiles(),
        persistence: (any KeyPersistence)? = nil,
        configure: (inout RESPServerSettings) -> Void = { _ in },
        script: @escaping ScriptedControlPlane.Script = ScriptedControlPlane.agreeing
    ) async throws -> TestNode {
        let control = ScriptedControlPlane(fixture.view, script)
        let service = ClusterService(
            control: control, keys: KeyspaceSlotKeys(keyspace, following: control.published),
            replicas: replicas, keyFiles: keyFiles, persistence: persistence)
        var settings = RESPServerSettings()
        // A slow machine must not change the replies.
        settings.transactionTimeLimit = .seconds(600)
        configure(&settings)
        let server = try await RESPServer.start(
            settings, service: service, keyspace: keyspace, logger: quietLogger)
        return TestNode(control: control, keyspace: keyspace, server: server, audit: service.audit)
    }

    func client(reads: Bool = true) async throws -> RESPClient {
        try await RESPClient.connect(port: server.port, reads: reads)
    }

    /// Keys that clients watch.
    var watchCount: Int {
        (0..<keyspace.layout.partitionCount).reduce(0) { count, index in
            count + keyspace.partitions.withPartition(index) { $0.watchCount }
        }
    }

    func stop() async { await server.stop(draining: .seconds(5)) }

    func publish(_ fixture: ClusterFixture) {
        control.published.publish(fixture.view, at: NodeClock.now())
    }
}

private let quietLogger = Logger(label: "resp") { _ in SwiftLogNoOpLogHandler() }

/// Runs the body with a node, and stops it whatever happens.
func withNode(
    _ fixture: ClusterFixture = .alone(),
    configure: (inout RESPServerSettings) -> Void = { _ in },
    script: @escaping ScriptedControlPlane.Script = ScriptedControlPlane.agreeing,
    _ body: (TestNode, RESPClient) async throws -> Void
) async throws {
    let node = try await TestNode.start(fixture, configure: configure, script: script)
    do {
        let client = try await node.client()
        try await body(node, client)
    } catch {
        await node.stop()
        throw error
    }
    await node.stop()
}
