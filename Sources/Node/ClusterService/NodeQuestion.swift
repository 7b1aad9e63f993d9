// The questions that one node sends to another, for facts that only the other node knows (see
// "Any node answers" in ClusterService/DESIGN.md).

package import ArchiveReplay
package import ClusterEngine
package import EmberCluster
package import KeyImport
package import Keyspace

/// A question to one node. Its answer is the case of ``NodeAnswer`` with the same name.
package enum NodeQuestion: Hashable, Sendable {
    case usage
    case usageHistory
    case latency
    case memory
    /// Asks for the id of the node's current process, which changes with each restart, and for any
    /// reason not to restart it (``PublishedState/restartRisk()``).
    case boot
    /// Samples client commands for the duration of `window`, in all slots or in one database.
    case hotKeys(window: Duration, database: Database? = nil, order: HotKeyOrder = .requests)
    /// Asks for the entries of the node's ``CommandLog`` that match the query.
    case slowCommands(SlowCommandQuery)
    /// The node's Redis connections that match the query.
    case clients(ClientQuery)
    case closeClients(ClientFilter)
    /// Asks how many Redis connections the change would close.
    case revokedClients(AccessChange)
    /// Asks how many connections of the user have logged in with each of these passwords.
    case passwordLogins(user: String, [SecretHash])
    /// Continues a scan as far as the node can.
    case keys(KeyFilter, from: ScanCursor, KeyScan.Budget)
    /// Asks the shard's primary for the end of its replication stream.
    case streamEnd(ShardID)
    /// Asks the node that runs an import or an export for its progress.
    case importStatus(JobID)
    /// Asks the node that runs an export to probe its target. Only that node has the password.
    case exportSurvey(JobID, countsKeys: Bool)
    /// Asks a primary for the revision at which its data set began from an empty store.
    case dataOrigin
    case archive(ArchiveQuestion)
    /// A step in the recovery of a lost quorum.
    case recovery(RecoveryStep)

    /// How long to wait for the answer of another node.
    var timeout: Duration {
        switch self {
        case .usage, .usageHistory, .latency, .memory, .boot, .streamEnd, .recovery: .seconds(1)
        case .hotKeys(let window, _, _): window + .seconds(3)
        case .slowCommands: .seconds(2)
        case .clients, .passwordLogins: .seconds(2)
        case .closeClients, .revokedClients: ClosedClients.waitLimit + .seconds(2)
        case .keys: .seconds(2)
        case .importStatus: .milliseconds(500)
        case .exportSurvey: .seconds(40)
        case .dataOrigin: .seconds(2)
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
    case revokedClients(Int)
    case passwordLogins([Int])
    case keys(KeyPage)
    case streamEnd(ReplicationPosition)
    case importStatus(ImportStatus)
    case exportSurvey(ExportSurvey)
    case dataOrigin(Revision)
    case archive(ArchiveAnswer)
    case recovery(SurvivorReport)
}

/// The keys, the memory and the clients of one node.
package struct NodeUsage: Equatable, Sendable {
    /// A function that reads the memory use and the counts of commands and clients. The server
    /// supplies it, because the service does not know these numbers.
    package typealias Source = @Sendable () -> NodeUsage

    package var memory = NodeMemory(byteCount: 0, limit: NodeMemory.Limit())
    /// Redis commands since the start of the process.
    package var commandCount: UInt64 = 0
    /// Error replies since then, without redirects.
    package var errorCount: UInt64 = 0
    /// A histogram of sampled client latency since the start of the process. The first bucket is
    /// below 1,024 ns, and each further bucket doubles the bound.
    package var latencyCounts: [UInt64] = []
    package var clientCount = 0
    /// The number of keys. On a replica, these are the replicated keys.
    package var keyCount = 0
    /// The replicas of this node's shard; empty unless this node is the primary.
    package var replicas: [LinkedReplica] = []
    /// Nil unless the node is loading its keys. Samples lack it.
    package var loading: LoadProgress?

    package init() {}
}

/// A replica of a shard, as its primary sees it.
package struct LinkedReplica: Equatable, Sendable {
    package let node: NodeID
    /// The replica's progress; nil if it has no link to the primary.
    package var status: ReplicationStatus.Replica?
    /// Why its last link has ended; nil if none has.
    package var lastEnd: String?

    /// - Parameter primary: The primary's status. If it is nil, only ``node`` is set.
    package init(_ node: NodeID, seenBy primary: ReplicationStatus? = nil) {
        self.node = node
        status = primary?.replicas.first { $0.node == node }
        lastEnd = primary?.ended.last { $0.node == node }?.reason
    }
}
