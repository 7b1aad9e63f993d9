/// 128 bits that order by time of creation (RFC 9562 UUIDv7), written as a UUID.
public struct JobID: Hashable, Comparable, Sendable {
    /// 48 bits of milliseconds since 1970, the version, and 12 random bits.
    public let high: UInt64
    /// The variant, and 62 random bits.
    public let low: UInt64

    /// Takes any bits; the version and the variant are not checked.
    public init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }

    /// `milliseconds` since 1970; the rest is drawn.
    public init(at milliseconds: Int64, using generator: inout some RandomNumberGenerator) {
        let time = UInt64(clamping: milliseconds) & 0xFFFF_FFFF_FFFF
        high = time << 16 | 0x7000 | generator.next() & 0x0FFF
        low = 0x8000_0000_0000_0000 | generator.next() >> 2
    }

    /// Older ids come first. Ids of the same millisecond are in random order.
    public static func < (left: JobID, right: JobID) -> Bool {
        (left.high, left.low) < (right.high, right.low)
    }
}

extension JobID: LosslessStringConvertible {
    /// Parses the 36-character form; nil for anything else.
    public init?(_ description: String) {
        let groups = description.split(separator: "-", omittingEmptySubsequences: false)
        guard groups.map(\.utf8.count) == [8, 4, 4, 4, 12],
            let high = UInt64(hexadecimal: groups[0..<3].joined()),
            let low = UInt64(hexadecimal: groups[3..<5].joined())
        else { return nil }
        self.init(high: high, low: low)
    }

    /// The 36-character form in lower case (RFC 9562, section 4).
    public var description: String {
        let digits = Array(high.hexadecimal + low.hexadecimal)
        return [digits[0..<8], digits[8..<12], digits[12..<16], digits[16..<20], digits[20..<32]]
            .map { String($0) }.joined(separator: "-")
    }
}

/// A committed, durable, observable long action (DESIGN D9). The envelope is the same for every
/// kind.
public struct Job: Identifiable, Hashable, Sendable {
    /// What a job does, with its parameters.
    public enum Kind: Hashable, Sendable {
        /// Bring these nodes together and spread the slots over them.
        case bootstrap(BootstrapManifest)
        /// Take one node in.
        case join(JoinTarget)
        /// Give a shard another primary.
        case failover(FailoverOrder)
        /// Move slots to other shards, with their keys.
        case migration(MigrationPlan)
        /// Take over the keys of a Redis or Valkey server.
        case keyImport(ImportOrder)
        /// Count, analyze, delete or expire the keys that match a pattern.
        case keyJob(KeyJobOrder)
    }

    /// `running → succeeded | failed | cancelled`. Ended states never change.
    public enum Status: Hashable, Sendable {
        /// Also while the job waits for its turn, or is obstructed.
        case running
        /// ``Job/phase`` is `done`.
        case succeeded
        /// ``Job/phase`` is the step that failed.
        case failed(ClusterError)
        /// An operator has cancelled the job. Its completed steps stay.
        case cancelled

        /// Whether the status is final.
        public var isEnded: Bool { self != .running }
    }

    /// Chosen by the proposer. A second job with the same id is taken for a repetition.
    public let id: JobID
    /// Two requests with one ``idempotencyKey`` must have equal kinds.
    public let kind: Kind
    /// Changed by ``ClusterCommand/endJob(_:_:at:)``.
    public var status: Status
    /// The present step, or the last one.
    public var phase: String
    /// Wall-clock milliseconds since 1970, as the node that proposed the change read them.
    public let createdAt: Int64
    /// Wall-clock milliseconds since 1970; nil while the job runs.
    public var endedAt: Int64?
    /// The client that asked: `rest` or `resp`, with its address.
    public let createdBy: String
    /// The caller's `Idempotency-Key`, committed with the job that it made.
    public let idempotencyKey: String?
    /// The current obstacles; empty when the job can continue or has ended.
    public var obstacles: [JobObstacle]
    /// Revision of the last change to this record.
    public var revision: Revision
    /// Only for the record.
    package var purpose: Purpose?

    /// With the defaults, a new job for ``ClusterCommand/createJob(_:)``.
    public init(
        id: JobID, kind: Kind, status: Status = .running, phase: String = "queued",
        createdAt: Int64, endedAt: Int64? = nil, createdBy: String,
        idempotencyKey: String? = nil, obstacles: [JobObstacle] = [], revision: Revision = 0
    ) {
        self.id = id
        self.kind = kind
        self.status = status
        self.phase = phase
        self.createdAt = createdAt
        self.endedAt = endedAt
        self.createdBy = createdBy
        self.idempotencyKey = idempotencyKey
        self.obstacles = obstacles
        self.revision = revision
    }
}

/// An operator wants another primary for a shard.
public struct FailoverOrder: Hashable, Sendable {
    /// It must have a replica. It has at most one such job at a time.
    public let shard: ShardID
    /// Nil for the member that is best suited.
    public let successor: NodeID?
    /// Whether the primary is asked, and whether data may be lost.
    public let mode: FailoverAccount.Mode
    /// If given, only this primary is replaced. The job is refused, or fails, when the shard has
    /// another one.
    public var expectedPrimary: NodeID?

    /// Creates the order for ``Job/Kind/failover(_:)``. A named successor must be a replica of the
    /// shard.
    public init(shard: ShardID, successor: NodeID? = nil, mode: FailoverAccount.Mode) {
        self.shard = shard
        self.successor = successor
        self.mode = mode
    }

    /// Why the order is not meant for the shard's present primary; nil when it is.
    package func mismatch(with shard: Shard) -> ClusterError? {
        expectedPrimary ?? shard.primary == shard.primary ? nil : .otherPrimary(shard.primary)
    }
}

/// One node that a job waits for, and why.
public struct JobObstacle: Hashable, Sendable {
    /// `host:port` of the RESP listener, as the job names it.
    public let address: String
    /// The error of the last attempt.
    public let reason: ClusterError

    /// Maximum number of obstacles in a job's record. So many are enough to find the cause.
    public static let countLimit = 16

    /// Creates an entry for ``ClusterCommand/obstructJob(_:_:)``.
    public init(address: String, reason: ClusterError) {
        self.address = address
        self.reason = reason
    }
}

/// The nodes that make a cluster, by address.
public struct BootstrapManifest: Hashable, Sendable {
    /// Each becomes the primary of a shard, or a replica.
    public let nodes: [JoinTarget]

    /// How many replicas each primary gets. ``placement(zones:)`` chooses them.
    public let replicasPerShard: Int

    /// The slots for each node, in the order of the nodes; empty for an even split.
    public let layout: [SlotSet]

    /// More nodes than this are better added one by one. 1,000 is the practical size of a Redis
    /// Cluster by its specification.
    public static let nodeLimit = 1_000

    /// `layout` must have one set for each node and no slot twice, or be empty for an even split.
    /// With replicas it must be empty, and the nodes must make whole shards.
    public init(nodes: [JoinTarget], layout: [SlotSet] = [], replicasPerShard: Int = 0) {
        precondition(
            replicasPerShard == 0 || layout.isEmpty && nodes.count % (replicasPerShard + 1) == 0,
            "\(nodes.count) nodes with \(replicasPerShard) replicas for each shard")
        precondition(
            layout.isEmpty || layout.count == nodes.count,
            "a layout of \(layout.count) sets for \(nodes.count) nodes")
        self.nodes = nodes
        self.layout = layout
        self.replicasPerShard = replicasPerShard
    }

    /// How many of the nodes become primaries.
    public var shardCount: Int { nodes.count / (replicasPerShard + 1) }

    /// The slots for the shards, one set for each.
    public var slots: [SlotSet] {
        layout.isEmpty ? Self.evenSplit(over: shardCount).map { SlotSet([$0]) } : layout
    }

    /// Divides all slots into `count` consecutive ranges, whose sizes differ by at most one.
    /// `count` must be in 0...16384.
    public static func evenSplit(over count: Int) -> [SlotRange] {
        precondition(
            count >= 0 && count <= HashSlot.count, "cannot split slots over \(count) nodes")
        return (0..<count).map { position in
            let start = position * HashSlot.count / count
            return SlotRange(indexes: start..<(position + 1) * HashSlot.count / count)
        }
    }
}

/// How to reach a node that is not a member yet.
public struct JoinTarget: Hashable, Sendable {
    /// A name or an IP address, without brackets.
    public let host: String
    /// Where it listens for Redis clients.
    public let respPort: UInt16
    /// Where it listens for other nodes; see ``busPortOffset``.
    public let busPort: UInt16
    /// Whether the node may take over an address at which another member is listed.
    public let takesOverAddress: Bool

    /// By convention the bus listens at `respPort + 10000`.
    public static let busPortOffset = 10_000

    /// Checks nothing. Use ``NodeAddress/host(_:)`` on a host that a user has typed.
    public init(
        host: String, respPort: UInt16, busPort: UInt16, takesOverAddress: Bool = false
    ) {
        self.host = host
        self.respPort = respPort
        self.busPort = busPort
        self.takesOverAddress = takesOverAddress
    }

    /// The same target, with permission to take over an address at which a member is listed.
    package var takingOverAddress: JoinTarget {
        JoinTarget(host: host, respPort: respPort, busPort: busPort, takesOverAddress: true)
    }

    /// Where to send messages. The HTTP port is not known.
    package var address: NodeAddress {
        NodeAddress(host: host, respPort: respPort, httpPort: 0, busPort: busPort)
    }

    /// `host:port` of the RESP listener.
    public var resp: String { "\(host):\(respPort)" }
    /// `host:port` of the bus.
    public var bus: String { "\(host):\(busPort)" }
}

extension Job {
    /// The ``createdBy`` of a client: `rest:10.0.0.9`, or `rest:ann@10.0.0.9` if it has logged in.
    package static func author(port: String, user: String, at address: String) -> String {
        user == User.defaultName ? "\(port):\(address)" : "\(port):\(user)@\(address)"
    }
}
