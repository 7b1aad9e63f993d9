import ClusterEngine
import ClusterService
import EmberCluster
import Logging
import NodeRuntime
import RaftConsensus
import TestKit
import Testing

extension EngineSettings {
    /// The defaults, with the timings of `Tests/timeouts.env`.
    static var generous: EngineSettings {
        var settings = EngineSettings()
        settings.raft.electionTimeout = GenerousTimeouts.duration("EMBER_ELECTION_TIMEOUT_MS")
        settings.raft.heartbeatInterval = GenerousTimeouts.duration("EMBER_HEARTBEAT_INTERVAL_MS")
        settings.overrides = [.election, .heartbeat]
        settings.leaseLength = GenerousTimeouts.duration("EMBER_LEASE_MS")
        return settings
    }
}

/// A node in this process: the runtime with real sockets, threads and files, and the service on it.
struct TestNode {
    let runtime: NodeRuntime
    let service: ClusterService
    let address: NodeAddress

    /// - Parameters:
    ///   - respPort: What it announces; nothing listens there.
    ///   - busPort: 0 takes any.
    static func start(
        _ path: String, respPort: UInt16 = 7_001, busPort: Int = 0,
        settings: EngineSettings = .generous, protection: BusProtection? = nil,
        data: any DataSide = EmptyDataSide()
    ) async throws -> TestNode {
        let runtime = try NodeRuntime.open(DataDirectory(path), log: quietLog)
        let address = try await runtime.start(
            listening: NodeListening(
                host: "127.0.0.1", busPort: busPort, announcedHost: "127.0.0.1",
                announcedRESPPort: respPort, announcedHTTPPort: respPort + 1_000),
            settings: settings, protection: protection, data: data)
        return TestNode(
            runtime: runtime, service: ClusterService(control: runtime, keys: NoKeys()),
            address: address)
    }

    var id: NodeID { runtime.nodeID }

    func stop() async { await runtime.stop() }

    /// The first view that shows it, for twenty seconds at most.
    @discardableResult
    func sees(
        _ what: Comment, at location: SourceLocation = #_sourceLocation,
        _ isShown: @escaping @Sendable (ClusterView) -> Bool
    ) async -> ClusterView {
        let deadline = runtime.now().advanced(by: .seconds(20))
        let view = await runtime.published.view(by: deadline, satisfying: isShown)
        let isSeen = isShown(view)
        #expect(isSeen, what, sourceLocation: location)
        return view
    }

    /// Waits until the node has founded its cluster, leads it, and may serve.
    func isReady() async {
        let published = runtime.published
        await sees("it serves") { view in
            // The lease stands beside the view, and is published before it.
            view.selfNode != nil && published.leaseDeadline > .zero
        }
    }

    /// Takes the slots as soon as there is a leader. A restarted node also refuses changes until
    /// it knows that it has applied all committed entries.
    func addSlots(_ slots: SlotSet) async throws {
        await sees("it accepts changes") { $0.leader != nil && $0.remembered == nil }
        try await service.addSlotsHere(slots)
    }

    func meet(_ other: TestNode) async throws -> NodeID {
        try await service.meet(
            host: "127.0.0.1", respPort: Int(other.address.respPort),
            busPort: Int(other.address.busPort))
    }
}

let quietLog = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }

struct NoKeys: SlotKeys {
    func describe(_ key: [UInt8], in database: Database?) -> ValueDescription? { nil }
    func load(of slot: HashSlot) -> SlotLoad { SlotLoad() }
    func keys(in slot: HashSlot, from cursor: UInt64, limit: Int) -> (keys: [[UInt8]], next: UInt64)
    { ([], 0) }
    var totalKeyCount: Int { 0 }
}

func slots(_ start: Int, _ end: Int) -> SlotSet { SlotSet([SlotRange(start: start, end: end)!]) }
