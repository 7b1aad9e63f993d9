// What the service of one node asks that of another, because only that node knows it (see
// "Any node answers" in ClusterService/DESIGN.md).

package import ArchiveReplay
package import ClusterEngine
package import EmberCluster
package import Keyspace

/// A question to one node. Its answer is the case of ``NodeAnswer`` with the same name.
package enum NodeQuestion: Hashable, Sendable {
    case usage
    case usageHistory
    case latency
    case memory
    /// The process of the node that runs now, and its ``PublishedState/restartRisk()``.
    case boot
    /// Sample the commands of the clients for so long, in all slots or in one database.
    case hotKeys(window: Duration, database: Database? = nil, order: HotKeyOrder = .requests)
    /// These entries of the node's ``CommandLog``.
    case slowCommands(SlowCommandQuery)
    /// Its Redis connections.
    case clients(ClientQuery)
    case closeClients(ClientFilter)
    /// Go on with a scan as far as the node can.
    case keys(KeyFilter, from: ScanCursor, KeyScan.Budget)
    /// Where the stream of the shard ends, to its primary.
    case streamEnd(ShardID)
    /// How far the import is, to the node that runs it.
    case importStatus(JobID)
    case archive(ArchiveQuestion)
    /// A step in the recovery of a lost quorum.
    case recovery(RecoveryStep)

    /// How long another node may take.
    var timeout: Duration {
        switch self {
        case .usage, .usageHistory, .latency, .memory, .boot, .streamEnd, .recovery: .seconds(1)
        case .hotKeys(let window, _, _): window + .seconds(3)
        case .slowCommands: .seconds(2)
        case .clients: .seconds(2)
        case .closeClients: ClosedClients.waitLimit + .seconds(2)
        case .keys: .seconds(2)
        case .importStatus: .milliseconds(500)
        case .archive(let question): question.timeout
        }
    }
}

/// The answer to a ``NodeQuestion``.
package enum NodeAnswer: Equatable, Sendable {
    case usage(NodeUsage)
    case usageHistory([UsageSample])
    case latency(NodeLatency)
    case memory(NodeMemory)
    case boot(Boot, restartRisk: String? = nil)
    case hotKeys(KeyRates)
    case slowCommands([SlowCommand])
    case clients(ClientReport)
    case closeClients(ClosedClients)
    case keys(KeyPage)
    case streamEnd(ReplicationPosition)
    case importStatus(ImportStatus)
    case archive(ArchiveAnswer)
    case recovery(SurvivorReport)
}

/// The keys, the memory and the clients of one node.
package struct NodeUsage: Equatable, Sendable {
    /// Reads the memory, the commands and the clients, which only the host of the service knows.
    package typealias Source = @Sendable () -> NodeUsage

    package var memory = NodeMemory(byteCount: 0, limit: NodeMemory.Limit())
    /// Redis commands since the start of the process.
    package var commandCount: UInt64 = 0
    /// Error replies since then, without redirects.
    package var errorCount: UInt64 = 0
    /// Samples of the clients' latency since then: below 1,024 ns, and then below each further
    /// power of two.
    package var latencyCounts: [UInt64] = []
    package var clientCount = 0
    /// A replica counts its copies.
    package var keyCount = 0
    /// Empty on a replica.
    package var replicas: [LinkedReplica] = []

    package init() {}
}

/// A replica of a shard, as its primary sees it.
package struct LinkedReplica: Equatable, Sendable {
    package let node: NodeID
    /// Nil without a link.
    package var status: ReplicationStatus.Replica?
    /// Why its last link has ended; nil if none has.
    package var lastEnd: String?

    /// - Parameter primary: Nil leaves the other properties nil.
    package init(_ node: NodeID, seenBy primary: ReplicationStatus? = nil) {
        self.node = node
        status = primary?.replicas.first { $0.node == node }
        lastEnd = primary?.ended.last { $0.node == node }?.reason
    }
}
