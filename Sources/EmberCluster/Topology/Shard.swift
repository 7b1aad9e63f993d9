/// Counts changes of a shard's primary or membership; slot moves do not raise it.
public struct ShardEpoch: RawRepresentable, Hashable, Comparable, Sendable {
    /// The number of the epoch; 1 for a new shard.
    public let rawValue: UInt64

    /// Takes a number that was read earlier, for example from a client's request.
    public init(rawValue: UInt64) { self.rawValue = rawValue }

    /// The epoch after one more change.
    public var next: ShardEpoch { ShardEpoch(rawValue: rawValue + 1) }

    public static func < (left: ShardEpoch, right: ShardEpoch) -> Bool {
        left.rawValue < right.rawValue
    }
}

/// A primary, its replicas, and (in the ``SlotMap``) the slots they serve.
public struct Shard: Identifiable, Hashable, Sendable {
    /// The shard's id. It stays the same when the primary changes.
    public let id: ShardID
    /// The shard's current epoch. A command can include it, so that it is refused if the members
    /// have changed meanwhile.
    public var epoch: ShardEpoch
    /// The node that takes writes. It is not in ``replicas``.
    public var primary: NodeID
    /// Revision at which the present primary and its process were set (see "Shards, epochs, slots"
    /// in EmberCluster/DESIGN.md). A lease includes it, so that it is only valid for that process.
    public var primarySince: Revision
    /// The shard's replicas, in ascending order.
    public var replicas: [NodeID]
    /// The members whose data is complete, ascending. It always contains the primary.
    public var inSync: [InSyncMember]
    /// How many copies a write needs, if the settings leave that to each shard.
    public var floor = CopyFloor.one
    /// Redis' `configEpoch`: the revision at which the primary was set, or a later one by `CLUSTER
    /// BUMPEPOCH`.
    public var configEpoch: Revision
    /// Revision of the last change to this record, or of an assignment of its slots. It does not
    /// move when only ``primarySince``, ``inSync`` or ``floor`` changes, because clients do not see
    /// them, nor when slots migrate.
    public var revision: Revision

    /// Creates a record as it is, for example from a snapshot. A nil `primarySince` stands for
    /// `configEpoch`.
    public init(
        id: ShardID, epoch: ShardEpoch = ShardEpoch(rawValue: 1), primary: NodeID,
        primarySince: Revision? = nil, replicas: [NodeID] = [], inSync: [InSyncMember] = [],
        configEpoch: Revision = 0, revision: Revision = 0
    ) {
        self.id = id
        self.epoch = epoch
        self.primary = primary
        self.primarySince = primarySince ?? configEpoch
        self.replicas = replicas
        self.inSync = inSync
        self.configEpoch = configEpoch
        self.revision = revision
    }

    /// Records that a new process is the shard's primary from this log index on.
    mutating func setPrimary(boot: Boot, at index: Revision) {
        primarySince = index
        inSync.removeAll { $0.node == primary }
        inSync.append(InSyncMember(node: primary, boot: boot))
        inSync.sort { $0.node < $1.node }
    }
}

/// A node whose data of its shard is complete, and the process that had it.
public struct InSyncMember: Hashable, Comparable, Sendable {
    /// The primary, or a replica.
    public let node: NodeID
    /// The process that has the data; ``Boot/none`` until the log names a process for the node.
    public let boot: Boot

    /// Creates the entry for one process of a node. After a restart, the node is not in sync until
    /// its new process is listed.
    public init(node: NodeID, boot: Boot) {
        self.node = node
        self.boot = boot
    }

    /// Orders by node, then by boot: the order of ``Shard/inSync``.
    public static func < (left: InSyncMember, right: InSyncMember) -> Bool {
        (left.node, left.boot) < (right.node, right.boot)
    }
}

extension ShardID {
    /// The id of the shard that the entry at `index` has made. No other shard of the cluster ever
    /// has it, because it contains the index. The other digits only make ids easy to distinguish.
    public init(madeAt index: Revision, in cluster: ClusterID) {
        var mixer = SplitMix64(seed: cluster.high ^ index)
        self.init(high: mixer.next(), middle: index, low: cluster.low)
    }

    /// Derives a shard id from the id of its first primary, for hand-built states. Real joins do
    /// not use it, because a node that rejoins would get the id of its former shard, which may
    /// still exist.
    public init(ofFirstPrimary node: NodeID) {
        self.init(high: ~node.high, middle: node.middle, low: node.low)
    }
}

extension [ShardID] {
    /// The first few shards for a message, such as `shards a, b, c and 2 more`.
    package var names: String {
        (count == 1 ? "shard " : "shards ") + prefix(3).map(\.short).joined(separator: ", ")
            + (count > 3 ? " and \(count - 3) more" : "")
    }
}
