import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import HostSystem
import Keyspace
import Logging
import Synchronization

/// The common state of the connections of one server. Immutable, or synchronised in its parts.
final class ServerContext: Sendable {
    struct ProcessMemory {
        /// In bytes, as the kernel counts them.
        let resident: Int
        let allocator: AllocatorUsage
        let measuredAt: Instant
    }

    /// Limits the log lines about events that clients can cause many times a second.
    struct Warnings {
        var httpRequests = Recurrence()
        var unconfirmedReplies = Recurrence(every: .seconds(1))
    }

    /// The ports of the listeners; 0 until they listen.
    final class Ports: Sendable {
        let main = Atomic<UInt16>(0)
        /// The same as ``main`` if there is no plain one; 0 without TLS.
        let tls = Atomic<UInt16>(0)
    }

    let settings: RESPServerSettings
    let service: ClusterService
    let published: PublishedState
    /// That of ``published``, one load nearer to the path of a request.
    let serving: ServingState
    let keyspace: NodeKeyspace
    /// Nil when the keys are in memory only.
    let persistence: (any KeyPersistence)?
    let logger: Logger
    let registry = ConnectionRegistry()
    let connectionLimit: ConnectionLimit
    let access: ServerAccess
    let statistics = ServerStatistics()
    let latency: LatencyMonitor
    let pause = ClientPause()
    let keyEvents: KeyEventDispatcher
    let heldMessages: HeldMessages
    let monitors = Monitors()
    let acceptors = Mutex(Acceptors())
    let pushLimits: PushLimits
    let broker: Broker
    let parameters = ClusterParameters()
    let keepAlive = KeepAlive()
    /// Redis' `timeout`: a client that is idle for longer is disconnected. 0 means never.
    let idleSecondsMax = Atomic<Int>(0)
    /// The limit for the replies of the I/O threads. It follows `maxmemory`.
    let replyByteLimit = Atomic<Int>(.max)
    let defragmenter: Defragmenter
    let topology = TopologyReplies()
    let memory: ClientMemory
    private let lastMemory = Mutex<ProcessMemory?>(nil)
    let startedAt = NodeClock.now()
    let warnings = Mutex(Warnings())
    let ports = Ports()

    init(
        _ settings: RESPServerSettings, service: ClusterService, keyspace: NodeKeyspace,
        logger: Logger
    ) {
        self.settings = settings
        self.service = service
        self.keyspace = keyspace
        self.logger = logger
        published = service.published
        serving = service.published.serving
        persistence = service.persistence
        keyEvents = KeyEventDispatcher(service.published.serving)
        heldMessages = HeldMessages(service.published.serving, logger: logger)
        published.commandLog.setThreshold(of: .slow, to: settings.slowLogMicroseconds)
        published.commandLog.setLimit(of: .slow, to: settings.slowLogLimit)
        latency = LatencyMonitor(threshold: Int(settings.latencyThreshold.wholeMilliseconds))
        defragmenter = Defragmenter(keyspace.partitions)
        memory = ClientMemory(settings)
        pushLimits = PushLimits(settings)
        broker = Broker(service.published.serving.messages, limits: pushLimits, logger: logger)
        access = ServerAccess(service)
        connectionLimit = ConnectionLimit(settings)
    }

    var commandLog: CommandLog { published.commandLog }
    var scripts: ScriptRegistry { serving.scripts }
    /// It takes a lock. The path of a request asks the gate of its thread.
    var keyspaceKind: KeyspaceKind { serving.routing.keyspace }
    /// What this node is to its clients now; nil in the keyspace `slots`.
    var standalone: StandaloneRole? { ServingGate(serving, at: NodeClock.now()).standalone }

    /// As `INFO` and `HELLO` name it.
    func mode(for client: ClientInfo) -> String {
        client.sentinel != nil ? "sentinel" : keyspaceKind == .slots ? "cluster" : "standalone"
    }

    /// Where the client subscribes.
    func broker(of client: ClientInfo) -> Broker { client.sentinel?.broker ?? broker }

    /// Sets `maxmemory`, in bytes; nil lifts it. A reply may take as much, and at least 1 MiB.
    func limitMemory(to byteCount: Int?) {
        keyspace.limitMemory(to: byteCount)
        let limit = min(settings.replyByteLimit, max(1 << 20, byteCount ?? .max))
        // A reply begins behind those of its batch.
        replyByteLimit.store(settings.outputPauseBytes + limit, ordering: .relaxed)
    }

    /// The memory of the process. It is measured at most ten times a second, as in Redis.
    func processMemory() -> ProcessMemory {
        let now = NodeClock.now()
        return lastMemory.withLock { last in
            if let last, now < last.measuredAt.advanced(by: .milliseconds(100)) { return last }
            let memory = ProcessMemory(
                resident: ProcessMetrics.residentBytes, allocator: .current, measuredAt: now)
            last = memory
            return memory
        }
    }

    /// The version of Redis whose commands this server has. Clients choose their features by it.
    static let redisVersion = "7.4.0"
}
