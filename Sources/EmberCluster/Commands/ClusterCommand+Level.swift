extension ClusterCommand {
    /// The feature level (format version) that the cluster needs before this entry may be written
    /// to its log. Members with binaries that do not know the level cannot read it (see "Versions"
    /// in EmberCluster/DESIGN.md).
    package var level: FeatureLevel {
        switch action {
        case .configure(let change): change.level
        case .createJob(let job): job.kind.request.level
        case .updateJob(_, let update): update.content.level
        case .changeArchive(let change): change.level
        case .admitNode(let admission): admission.profile == nil ? .seventh : .eighth
        case .batch(let parts): parts.reduce(.eighth) { max($0, $1.level) }
        case .automate(.reportUncleanRestart), .automate(.confirmSwitch): .eighth
        // These two entries set the level, so a log must accept them before it has that level.
        case .found, .raiseLevel: .oldest
        case .updateNode, .removeNode, .assignSlots, .unassignSlots, .releaseSlots,
            .bumpEpoch, .seal, .unseal, .advanceJob, .endJob, .labelNode, .preferVoting,
            .readmitNode, .admitProcess, .cancelJoin, .arriveNode, .blockJob,
            .replicate, .setInSync, .failOver, .describeNode, .automate, .pauseSlots, .moveSlots,
            .resumeSlots, .openSlot, .closeSlot, .changeAccess, .changeFunctions, .audit,
            .announceTLS, .formation, .expireLeases, .rejoinNode, .changeClosure:
            .seventh
        case .once, .guarded, .requested: preconditionFailure("\(name) is no action")
        }
    }
}

extension ClusterError {
    /// Returns the error for a change that needs a higher feature level than the cluster has.
    package static func needs(_ level: FeatureLevel) -> ClusterError {
        .unsupported(
            """
            this request requires feature level \(level); upgrade all nodes, then raise the level \
            with 'emberctl upgrade finalize' (PUT /v1/cluster/feature_level)
            """)
    }
}
