package import EmberCluster
package import Keyspace

/// The replication of a node's shard at one moment, as the node sees it.
package struct ReplicationStatus: Hashable, Sendable {
    package enum Link: String, Hashable, Sendable, CaseIterable {
        /// The connection is being opened, or the replica has not caught up on it yet.
        case connecting
        /// The replica is in a full sync, and serves no keys.
        case synchronizing
        case connected
    }

    /// A replica, as its primary sees it.
    package struct Replica: Hashable, Sendable {
        package let node: NodeID
        package let link: Link
        /// The offset in the replication stream up to which the replica has executed all writes.
        package let offset: UInt64
        /// The number of bytes of the replication stream that the replica lacks.
        package let lagBytes: UInt64
        /// For how long the replica has been behind.
        package let lag: Duration
        /// The time since the primary last heard from the replica.
        package let silence: Duration
        /// How the replica keeps the writes that it acknowledges; nil if it has not said so.
        package let persistence: PersistenceMode?

        package init(
            node: NodeID, link: Link, offset: UInt64, lagBytes: UInt64, lag: Duration,
            silence: Duration, persistence: PersistenceMode? = nil
        ) {
            self.node = node
            self.link = link
            self.offset = offset
            self.persistence = persistence
            self.lagBytes = lagBytes
            self.lag = lag
            self.silence = silence
        }
    }

    /// The primary, as its replica sees it.
    package struct Primary: Hashable, Sendable {
        package let node: NodeID
        package let link: Link
        package let lagBytes: UInt64
        /// The time since the replica was last fully caught up; nil if it never was.
        package let lag: Duration?
        /// The time since the replica last heard from the primary; nil without a link.
        package let silence: Duration?

        package init(
            node: NodeID, link: Link, lagBytes: UInt64, lag: Duration?, silence: Duration?
        ) {
            self.node = node
            self.link = link
            self.lagBytes = lagBytes
            self.lag = lag
            self.silence = silence
        }
    }

    /// A replication link between a primary and a replica that has been closed.
    package struct Ended: Hashable, Sendable {
        package let node: NodeID?
        package let reason: String
        package let age: Duration

        package init(node: NodeID?, reason: String, age: Duration) {
            self.node = node
            self.reason = reason
            self.age = age
        }
    }

    package var shard: ShardID
    /// The present safety of the shard's acknowledged writes; nil on a replica.
    package var guarantee: ShardGuarantee?
    /// How this node keeps the writes that it acknowledges.
    package var persistence = PersistenceMode.off
    /// The id of the current history (the part of the stream that the current primary has written),
    /// as 40 hexadecimal digits. It is nil while the node has no complete copy of the data.
    package var historyID: String?
    /// The replication ID before ``historyID``, and the offset at which its part of the stream
    /// ended.
    package var formerID: String?
    package var formerEnd: UInt64 = 0
    /// `historySince` is the revision at which the primary that writes this node's replication
    /// stream took that role. `origin` is the same for the primary that began this data from an
    /// empty store. Both are 0 while the node has no complete copy.
    package var historySince: Revision = 0
    package var origin: Revision = 0
    /// The end of this node's replication stream, in bytes.
    package var offset: UInt64
    /// A replica that has everything up to this offset needs no full sync.
    package var backlogStart: UInt64 = 0
    package var backlogByteLimit = 0
    package var backlogByteCount = 0
    /// The replicas as this primary sees them; empty on a replica.
    package var replicas: [Replica] = []
    /// The primary as this replica sees it; nil on a primary.
    package var primary: Primary?
    /// The links that have ended recently, oldest first.
    package var ended: [Ended] = []
    package var fullSyncs = 0
    package var failedSyncs = 0
    package var partialSyncs = 0
    /// The time spent on full syncs to replicas that have completed.
    package var fullSyncTime = Duration.zero
    /// Bytes of writes that this node has dropped, because a new primary lacked them.
    package var givenUpBytes: UInt64 = 0
    /// The revision at which this process became the primary with files that may lack acknowledged
    /// writes; nil if it never did.
    package var uncleanSince: Revision?

    package init(shard: ShardID, offset: UInt64) {
        self.shard = shard
        self.offset = offset
    }
}

/// Whether the stores of a shard hold the same keys, values and expiry times.
package struct ReplicaComparison: Hashable, Sendable {
    package struct Replica: Hashable, Sendable {
        package let node: NodeID
        package let keyCount: Int
        package let different: [HashSlot]
        /// Why the comparison with this replica did not finish; nil if it did.
        package let failure: String?

        package init(node: NodeID, keyCount: Int, different: [HashSlot], failure: String?) {
            self.node = node
            self.keyCount = keyCount
            self.different = different
            self.failure = failure
        }
    }

    /// The offset of the replication stream when the last slot was compared.
    package let offset: UInt64
    package let keyCount: Int
    package let replicas: [Replica]

    package init(offset: UInt64, keyCount: Int, replicas: [Replica]) {
        self.offset = offset
        self.keyCount = keyCount
        self.replicas = replicas
    }
}

/// The replication of this node's shard. The runtime implements it.
package protocol ShardReplicas: Sendable {
    /// Nil until the node knows its shard.
    var status: ReplicationStatus? { get }

    /// The position in the replication stream that this node's data has reached. Unlike ``status``,
    /// it is never out of date.
    ///
    /// - Returns: Nil while the node has no whole copy.
    func position() async -> ReplicationPosition?

    /// Waits until `count` replicas have all writes that were executed before the call.
    ///
    /// - Returns: The number of replicas that have the writes. It may be below `count` after the
    ///   deadline.
    func wait(for count: Int, until deadline: Instant) async -> Int

    /// Waits until `count` replicas have flushed all earlier writes to disk. If `here` is true, it
    /// also waits for this node's disk.
    ///
    /// - Returns: Whether this node has flushed the writes, and how many replicas have.
    func waitForFlush(
        here: Bool, on count: Int, until deadline: Instant
    ) async -> (here: Bool, replicas: Int)

    /// Compares the store with those of all replicas that have a whole copy.
    func compare() async -> ReplicaComparison?

    /// Moves keys to the target shard of a `CLUSTER SETSLOT` migration. Returns when the replicas
    /// and the disks of both shards have the change, or after the timeout.
    func transfer(_ transfer: KeyTransfer) async -> KeyTransfer.Outcome

    /// The keys that have changed since `position`, which comes from an earlier result. The call
    /// takes about a millisecond on the caller's thread.
    ///
    /// - Returns: Nil unless this node is a primary that keeps a backlog.
    func changedKeys(after position: String) -> ChangedKeys?
}

extension ShardReplicas {
    package func position() async -> ReplicationPosition? { nil }
    package func transfer(_ transfer: KeyTransfer) async -> KeyTransfer.Outcome { .stopped }
    package func changedKeys(after position: String) -> ChangedKeys? { nil }

    package func waitForFlush(
        here: Bool, on count: Int, until deadline: Instant
    ) async -> (here: Bool, replicas: Int) { (false, 0) }
}

/// For nodes and tests without replication.
package struct NoReplicas: ShardReplicas {
    package init() {}
    package var status: ReplicationStatus? { nil }
    package func wait(for count: Int, until deadline: Instant) async -> Int { 0 }
    package func compare() async -> ReplicaComparison? { nil }
}
