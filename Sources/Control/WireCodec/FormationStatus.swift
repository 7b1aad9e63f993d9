package import EmberCluster

// The byte layouts of the messages by which new nodes form a cluster:
//
// FormationStatus  stage u8, u64 digest, varint founders, varint replicas, bool is founder,
//                  bool is closed by file, bool has leader, optional attempt, keyspace u8. Its
//                  message ends with the tagged flag 1 if the durability is async
// Enrollment       0 granted, or 1 and an error

/// A node's progress in forming a cluster without an operator. New nodes exchange it with the
/// founders, the configured nodes that begin the cluster (see "Forming by itself" in
/// ClusterEngine/DESIGN.md).
package struct FormationStatus: Hashable, Sendable {
    package enum Stage: UInt8, Hashable, Sendable, CaseIterable {
        /// The node has not read its own log yet.
        case starting = 0
        /// The node is alone, and has neither slots nor users.
        case blank = 1
        /// The node is still alone and empty, and every founding node has promised to support its
        /// attempt to found the cluster.
        case decided = 2
        /// The node has found a cluster, and is joining it.
        case joining = 3
        /// The node is a member of a cluster that still waits for some founders.
        case gathering = 4
        /// The node is a member of a cluster.
        case formed = 5
        /// The node was removed from its cluster, or reset.
        case removed = 6
        /// The node is alone, and would lose its users or functions if it joined a cluster.
        case hasUsers = 7

        /// Whether the node may found a cluster, or join one by itself.
        package var isBlank: Bool { self == .blank || self == .decided }
        package var isMember: Bool { self == .gathering || self == .formed }
    }

    package var stage: Stage
    /// A hash of the node's list of founders, independent of their order.
    package var digest: UInt64 = 0
    /// The length of the node's list of founders; 0 if it has none.
    package var founderCount = 0
    package var replicasPerShard = 0
    /// Whether the cluster that the node would found has hash slots or numbered databases.
    package var keyspace = KeyspaceKind.slots
    /// The durability of the cluster that the node would found.
    package var durability = ClusterSettings.Durability.sync
    /// Whether the node is in its own list of founders.
    package var isFounder = false
    /// Whether the node has a bootstrap token file, and so lets no anonymous client start a join.
    package var isClosedByFile = false
    /// Whether the node's cluster has a leader, and so can admit a node now.
    package var hasLeader = false
    /// The latest founding attempt that the node has promised to support. The promise is on its
    /// disk.
    package var promise: FoundingAttempt?

    package init(_ stage: Stage) { self.stage = stage }
}

/// A member's answer to a node that wants to join by itself.
package enum Enrollment: Hashable, Sendable {
    /// The log lists the node as a ``Newcomer``, so it may begin the join.
    case granted
    case refused(ClusterError)
}

extension FormationStatus: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.uint8(stage.rawValue)
        writer.uint64(digest)
        writer.varint(UInt64(founderCount))
        writer.varint(UInt64(replicasPerShard))
        writer.bool(isFounder)
        writer.bool(isClosedByFile)
        writer.bool(hasLeader)
        writer.optional(promise)
        writer.uint8(keyspace.rawValue)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let stage: Stage = try reader.choice("stage")
        self.init(stage)
        digest = try reader.uint64("digest")
        founderCount = try reader.number("founders", limit: FormationStep.founderLimit)
        replicasPerShard = try reader.number("replicas", limit: Shard.replicaLimit)
        isFounder = try reader.bool("is founder")
        isClosedByFile = try reader.bool("is closed by file")
        hasLeader = try reader.bool("has leader")
        promise = try reader.optional("promise")
        keyspace = try reader.choice("keyspace")
    }

    /// Writes the fields that stand at the end of the message, where release 0.8.0 skips them.
    func encodeTail(into writer: inout WireWriter) {
        writer.tagged(1, flag: durability == .async)
    }

    /// Returns this status with the fields at the end of its message.
    func withTail(from reader: inout WireReader) throws(WireError) -> FormationStatus {
        var status = self
        if try reader.taggedFlag(1, "is async") { status.durability = .async }
        return status
    }
}

extension Enrollment: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .granted: writer.uint8(0)
        case .refused(let error): writer.kind(1, error)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("enrollment kind") {
        case 0: self = .granted
        case 1: self = .refused(try reader.value())
        case let kind: throw reader.error("enrollment kind", .unknownKind(UInt64(kind)))
        }
    }
}
