package import EmberCluster

/// How a cluster differs from its spec, the steps that follow, and what blocks the rest.
package struct ClusterPlan: Hashable, Sendable {
    package typealias Goal = ClusterSpec.Goal

    /// One way in which the cluster is not as its spec says now.
    package struct Difference: Hashable, Sendable {
        package let goal: Goal
        /// What differs from the spec: `cluster:<id>`, `shard:<id>`, `node:<id>` or
        /// `slot:<number>`.
        package let subject: String
        /// Describes the difference, such as "shard 1a2b3c4d has 1 of 2 copies".
        package let message: String
        /// Whether the difference is only advice, so that the cluster counts as converged despite
        /// it.
        package internal(set) var isAdvice = false
    }

    package struct Step: Hashable, Sendable {
        package let goal: Goal
        /// The operation to start: a change of members, a handover or a migration. If an earlier
        /// step has yet to create the shard, the shard id here is only a placeholder.
        package let job: Job.Kind
        /// Why the step is needed, such as "node 1a2b3c4d is lost".
        package let reason: String
        /// Whether it can start now. The others wait for earlier steps, for operations under way,
        /// or for a blocker.
        package internal(set) var isReady: Bool
    }

    /// Why the autopilot cannot correct a difference from the spec, or cannot start a planned step.
    package struct Blocker: Hashable, Sendable {
        /// The kind of blocker. The raw value is its name in the REST API.
        package enum Code: String, Hashable, Sendable, CaseIterable {
            /// A node may still come back, a copy is under way, or the load is being watched.
            case waiting
            /// There are too few spares.
            case needsNodes = "needs_nodes"
            /// No spare is in a failure domain that the shard lacks.
            case tooFewDomains = "too_few_domains"
            /// The keys do not fit into the memory or the disk of the nodes that could take them.
            case noRoom = "no_room"
            /// A shard has lost its primary, and no replica has taken over.
            case noPrimary = "no_primary"
            /// No replica may become the primary.
            case noCandidate = "no_candidate"
            /// More than a third of the nodes are down, not counting those of one lost zone.
            case tooManyDown = "too_many_down"
            /// A zone is lost, so no node is removed.
            case zoneDown = "zone_down"
            /// Some slots have no owner, so any node may have the only copy of their keys.
            case slotsUnassigned = "slots_unassigned"
            /// An operator has paused the autopilot, or has cancelled its step.
            case paused
            /// The same step has failed a short while ago.
            case stepFailed = "step_failed"
            /// One slot has more load than a shard should have.
            case hotSlot = "hot_slot"
            /// All shards are nearly full.
            case needsShards = "needs_shards"
            /// The step would stop writes or lose keys.
            case risky
            /// A node has the same impairment as the node that it has replaced, so the next attempt
            /// waits for a back-off.
            case impairmentPersists = "impairment_persists"
            /// The step needs a link between two nodes that is cut.
            case linkCut = "link_cut"
            /// A replica has keys that its primary has lost, and an operator must decide on them.
            case primaryLostKeys = "primary_lost_keys"
        }

        package let code: Code
        package let goal: Goal
        /// What is blocked, in the format of ``Difference/subject``.
        package let subject: String
        /// A clause that says what is missing, such as "needs one more node in zone c".
        package let message: String
        /// The risk of the step; nil unless the code is ``Code/risky``.
        package internal(set) var risk: Risk?
    }

    /// The differences from the spec, ordered by goal, the most important first.
    package internal(set) var differences: [Difference] = []
    /// The steps, in the order in which they are taken.
    package internal(set) var steps: [Step] = []
    package internal(set) var blockers: [Blocker] = []
    /// The losses of keys that the steps would cause, and that the spec accepts.
    package internal(set) var acceptedRisks: [Risk] = []
    /// The goals of the spec whose steps depend on a node being short of memory. A plan that is
    /// made without the nodes' memory reports lacks those steps.
    package internal(set) var goalsShortOfMemory: Set<Goal> = []

    /// Whether the cluster matches its spec in all goals that are not off, apart from advice.
    package var isConverged: Bool { differences.allSatisfy(\.isAdvice) }

    /// The blockers that do not go away by waiting.
    package var lastingBlockers: [Blocker] { blockers.filter { $0.code != .waiting } }
}

/// The memory and load measurements that the planner uses in addition to the cluster state. They
/// come from the nodes, and any may be missing.
package struct PlannerReadings: Sendable {
    /// The memory of each node; empty if the nodes were not asked. If they were asked, no keys are
    /// moved to a node that has not answered.
    package var memory: [NodeID: NodeMemory] = [:]
    /// The memory of the keys of each slot, in bytes.
    package var slotBytes: SlotWeights?
    /// The load of each slot in the spec's measure; nil until it was watched for a whole window.
    package var load: SlotWeights?
    /// The individual load reports of which ``load`` is the median. A shard counts as overloaded
    /// only if it is overloaded in every report.
    package var loadReports: [SlotWeights] = []

    package init() {}
}
