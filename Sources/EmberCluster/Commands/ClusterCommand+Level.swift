extension ClusterCommand {
    /// The lowest feature level of a cluster whose log may have this entry. Members with binaries
    /// that do not know the level cannot read it (DESIGN D14).
    package var level: FeatureLevel {
        if case .requested = change { return .fourth }
        return switch action {
        case .audit: .fourth
        case .automate(.report(let outages)) where outages.contains { $0.kind == .memoryFull }:
            .seventh
        case .changeFunctions: .sixth
        case .automate(.skip(let skipped)) where skipped.cause == .processEnded: .third
        case .expireLeases: .seventh
        case .configure(let change) where change.leaseLength != nil: .seventh
        case .configure(let change) where !change.parameters.isEmpty: .sixth
        case .replicate, .setInSync, .failOver, .configure, .describeNode, .automate, .pauseSlots,
            .moveSlots, .resumeSlots, .steerMigration, .countKeys:
            .second
        case .openSlot, .closeSlot, .steerImport: .third
        case .steerKeyJob: .sixth
        case .changeAccess: .fourth
        case .createJob(let job): job.purpose == nil ? job.kind.level : .fourth
        case .announceTLS, .formation: .fourth
        case .admitNode(let admission):
            admission.level > FeatureLevel.first.number ? .second : .first
        // These two set the level, so every log must take them before that.
        case .found, .raiseLevel: .first
        case .form, .addNode, .updateNode, .removeNode, .assignSlots, .unassignSlots, .releaseSlots,
            .bumpEpoch, .seal, .unseal, .advanceJob, .endJob, .labelNode, .preferVoting,
            .readmitNode, .admitProcess, .withdrawNode, .arriveNode, .obstructJob:
            .first
        case .once, .guarded, .requested: preconditionFailure("\(name) is no action")
        }
    }
}

extension Job.Kind {
    fileprivate var level: FeatureLevel {
        switch self {
        case .bootstrap(let manifest) where manifest.replicasPerShard > 0: .fourth
        case .bootstrap, .join: .first
        case .failover(let order) where order.expectedPrimary != nil: .fourth
        case .migration(let plan) where !plan.drained.isEmpty: .third
        case .keyImport(let order): order.level
        case .keyJob: .sixth
        case .failover, .migration: .second
        }
    }
}

extension ClusterError {
    /// The cluster is below the level that a change needs.
    package static func needs(_ level: FeatureLevel) -> ClusterError {
        .unsupported(
            "this needs feature level \(level) on all nodes; raise the cluster's with "
                + "PUT /v1/cluster/feature_level")
    }
}
