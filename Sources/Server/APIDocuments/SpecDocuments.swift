package import EmberCluster

/// The shape that the cluster should have. A reply has all fields. In a request, one that is left
/// out gets its default.
public struct SpecDocument: Codable, Hashable, Sendable {
    /// The number of shards with slots. Null: as many as there are.
    @Nullable public var shards: Int?
    /// The replicas of each shard with slots.
    public var replicas_per_shard: Int
    /// The failure domain that a shard's members should not share: `zone` or `host`.
    public var failure_domain: String?
    /// A shard has its primary in one of these zones if it can. Empty: in any.
    public var preferred_zones: [String]?
    /// How long a node may be down before it is replaced.
    public var repair_wait_ms: Int64?
    /// How long primaries and slots stay where an operator has moved them.
    public var hold_ms: Int64?
    /// When slots move because of their load.
    public var balance: SpecBalanceDocument?
    /// The cluster's response to a difference.
    public var modes: SpecModesDocument?

    /// The body of `PUT /v1/cluster/spec`. Set the other fields afterwards.
    public init(shards: Int? = nil, replicas_per_shard: Int) {
        self.replicas_per_shard = replicas_per_shard
        self.shards = shards
    }
}

/// When slots move because of their load.
public struct SpecBalanceDocument: Codable, Hashable, Sendable {
    /// `cpu` or `memory`.
    public var measure: String?
    /// Slots move when a shard's load is so many percent above the mean.
    public var threshold_percent: Int?
    /// How long the load is watched before a slot moves.
    public var window_ms: Int64?

    /// Nil stands for the default.
    public init(measure: String? = nil, threshold_percent: Int? = nil, window_ms: Int64? = nil) {
        self.measure = measure
        self.threshold_percent = threshold_percent
        self.window_ms = window_ms
    }
}

/// The cluster's response to a difference from its spec: `off`, `advise` or `auto`.
public struct SpecModesDocument: Codable, Hashable, Sendable {
    /// For copies, failure domains and the number of shards.
    public var shape: String?
    /// For the places of the primaries.
    public var primaries: String?
    /// For the balance of the load.
    public var load: String?

    /// Nil stands for the default.
    public init(shape: String? = nil, primaries: String? = nil, load: String? = nil) {
        self.shape = shape
        self.primaries = primaries
        self.load = load
    }
}

/// How the cluster differs from its spec, the steps that follow, and what blocks the rest.
public struct SpecPlanDocument: Codable, Hashable, Sendable {
    /// Whether no difference is left that somebody has to act on. Advice about primaries and load
    /// does not count, nor does a hot slot.
    public var is_in_shape: Bool
    /// By goal, the most important first.
    public var differences: [SpecDifferenceDocument]
    /// In the order in which they are taken.
    public var steps: [SpecStepDocument]
    /// Why a difference has no step, or why steps do not start.
    public var obstacles: [SpecObstacleDocument]
    /// The primaries and slots that stay where an operator has put them.
    public var operator_holds: [SpecHoldDocument]

    package init(
        is_in_shape: Bool, differences: [SpecDifferenceDocument], steps: [SpecStepDocument],
        obstacles: [SpecObstacleDocument], operator_holds: [SpecHoldDocument] = []
    ) {
        self.is_in_shape = is_in_shape
        self.differences = differences
        self.steps = steps
        self.obstacles = obstacles
        self.operator_holds = operator_holds
    }
}

/// A primary or slots that the autopilot leaves for `hold_ms` where an operator has put them.
public struct SpecHoldDocument: Codable, Hashable, Sendable {
    /// The failover or the migration of the operator.
    public var operation_id: String
    /// The shard whose primary stays. Missing if slots stay.
    public var shard_id: String?
    /// Missing unless slots stay.
    public var slot_count: Int?
    /// RFC 3339.
    public var expires_at: String

    package init(operation_id: String, expires_at: String) {
        self.operation_id = operation_id
        self.expires_at = expires_at
    }
}

/// One way in which the cluster is not as its spec says.
public struct SpecDifferenceDocument: Codable, Hashable, Sendable {
    /// `copies`, `failure_domains`, `shards`, `primaries` or `load`.
    public var goal: String
    /// `cluster:`, `shard:`, `node:` or `slot:`, and its id.
    public var subject: String
    /// A clause for people.
    public var message: String

    package init(goal: String, subject: String, message: String) {
        self.goal = goal
        self.subject = subject
        self.message = message
    }
}

/// One step toward the spec. It becomes an operation.
public struct SpecStepDocument: Codable, Hashable, Sendable {
    /// The kinds of step that this version knows.
    public enum Action: String, Sendable, CaseIterable {
        case addReplica = "add_replica"
        case releaseReplica = "release_replica"
        case removeNode = "remove_node"
        case handOver = "hand_over"
        case moveSlots = "move_slots"
    }

    /// As in ``SpecDifferenceDocument/goal``.
    public var goal: String
    /// An ``Action``.
    public var action: String
    /// The node that joins or leaves the shard, or becomes its primary. Missing if slots move.
    public var node_id: String?
    /// If slots move: their target, and missing if they have several.
    public var shard_id: String?
    /// Missing unless slots move.
    public var slot_count: Int?
    /// A clause for people.
    public var reason: String
    /// Whether it can start now. Others wait for earlier steps, for operations or for an obstacle.
    public var is_ready: Bool

    package init(goal: String, action: String, reason: String, is_ready: Bool) {
        self.goal = goal
        self.action = action
        self.reason = reason
        self.is_ready = is_ready
    }
}

/// Why a difference has no step, or why steps do not start.
public struct SpecObstacleDocument: Codable, Hashable, Sendable {
    /// For programs, such as `needs_nodes`. Only `waiting` passes by itself.
    public var code: String
    /// As in ``SpecDifferenceDocument/goal``.
    public var goal: String
    /// As in ``SpecDifferenceDocument/subject``.
    public var subject: String
    /// A clause that says what is missing.
    public var message: String

    package init(code: String, goal: String, subject: String, message: String) {
        self.code = code
        self.goal = goal
        self.subject = subject
        self.message = message
    }
}

/// A step of the autopilot that changes the members of a shard.
public struct MembershipDocument: Codable, Hashable, Sendable {
    /// `add_replica`, `release_replica` or `remove_node`.
    public var action: String
    /// The node that joins or leaves the shard.
    public var node_id: String
    /// A shard id: 40 hexadecimal digits.
    public var shard_id: String
}

/// The spec whose plan an operation applies.
public struct PlanOrderDocument: Codable, Hashable, Sendable {
    /// The revision in the `ETag` of the spec. The operation fails if the spec changes.
    public var spec_revision: UInt64
}

extension SpecDocument {
    package init(_ spec: ClusterSpec) {
        self.init(shards: spec.shardCount, replicas_per_shard: spec.replicasPerShard)
        failure_domain = spec.failureDomain.name
        preferred_zones = spec.preferredZones
        repair_wait_ms = spec.repairWait.wholeMilliseconds
        hold_ms = spec.holdTime.wholeMilliseconds
        balance = SpecBalanceDocument(
            measure: spec.measure.name, threshold_percent: spec.thresholdPercent,
            window_ms: spec.loadWindow.wholeMilliseconds)
        modes = SpecModesDocument(
            shape: spec.shapeMode.name, primaries: spec.primariesMode.name, load: spec.loadMode.name
        )
    }
}

extension SpecStepDocument.Action {
    package init(_ action: MemberChange.Action) {
        switch action {
        case .add: self = .addReplica
        case .release: self = .releaseReplica
        case .remove: self = .removeNode
        }
    }
}

extension MembershipDocument {
    package init(_ change: MemberChange) {
        self.init(
            action: SpecStepDocument.Action(change.action).rawValue,
            node_id: change.node.description, shard_id: change.shard.description)
    }
}

extension PlanOrderDocument {
    package init(_ order: PlanOrder) { self.init(spec_revision: order.specRevision) }
}
