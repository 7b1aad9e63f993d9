package import EmberCluster

extension SpecStepDocument {
    /// The kinds of step that this version knows.
    public enum Action: String, Sendable, CaseIterable {
        case addReplica = "add_replica"
        case releaseReplica = "release_replica"
        case removeNode = "remove_node"
        case handOver = "hand_over"
        case moveSlots = "move_slots"
    }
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

extension PlanRequestDocument {
    package init(_ request: PlanRequest) { self.init(spec_revision: request.specRevision) }
}
