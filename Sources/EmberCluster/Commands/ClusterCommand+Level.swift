extension ClusterCommand {
    /// The lowest feature level of a cluster whose log may have this entry. Members with binaries
    /// that do not know the level cannot read it (DESIGN D14).
    package var level: FeatureLevel {
        if stamp?.time != nil { return max(.seventh, change.level) }
        return switch action {
        case .automate(.report(let outages)) where outages.contains { $0.kind == .memoryFull }:
            .seventh
        case .automate(.pause(let pause)) where pause.id == .autopilot: .seventh
        case .describeNode(_, let new) where new.hasNewFields: .seventh
        case .expireLeases, .automate(.specify), .automate(.resume(.autopilot)): .seventh
        case .createJob(let job) where job.createdBy == Job.autopilot || job.hasStepPurpose:
            .seventh
        case .rejoinNode, .changeArchive, .formation(.layOutDatabases): .seventh
        case .configure(let change): change.level
        case .createJob(let job): job.kind.order.level
        case .updateJob(_, let update): update.content.level
        // These two set the level, so every log must take them before that.
        case .found, .raiseLevel: .oldest
        case .form, .addNode, .updateNode, .removeNode, .assignSlots, .unassignSlots, .releaseSlots,
            .bumpEpoch, .seal, .unseal, .advanceJob, .endJob, .labelNode, .preferVoting,
            .readmitNode, .admitProcess, .admitNode, .withdrawNode, .arriveNode, .obstructJob,
            .replicate, .setInSync, .failOver, .describeNode, .automate, .pauseSlots, .moveSlots,
            .resumeSlots, .openSlot, .closeSlot, .changeAccess, .changeFunctions, .audit,
            .announceTLS, .formation:
            .sixth
        case .once, .guarded, .requested: preconditionFailure("\(name) is no action")
        }
    }
}

extension ClusterState {
    /// Whether the cluster's level lets its log have the entry.
    package func permits(_ command: ClusterCommand) -> Bool { command.level <= featureLevel }

    /// The lowest level of a cluster that can have these jobs, and these records of the planner
    /// and the archive.
    package var contentLevel: FeatureLevel {
        let hasPlannerRecords =
            automation.hasHadSpec || automation.pauses[.autopilot] != nil
            || nodes.contains(where: \.hasNewFields) || tombstones.contains(where: \.mayReturn)
            || archive != ArchiveState()
        return jobs.reduce(hasPlannerRecords ? FeatureLevel.seventh : .sixth) {
            max($0, ClusterCommand.createJob($1).level)
        }
    }

    /// The layout, users, tokens, functions and settings, in a state that the oldest release reads.
    /// A restore takes nothing else from a snapshot.
    package var portable: ClusterState {
        let members = nodes.map { node in
            var node = node
            node.hostLabel = ""
            node.isLeaving = false
            node.sentinelPorts = .closed
            return node
        }
        var state = ClusterState(
            id: id, revision: revision, nodes: members, shards: Array(shards), slots: slots,
            quarantine: [], tombstones: [], jobs: [], seal: nil, generations: generations)
        state.access = access
        state.functions = functions
        state.settings.parameters = settings.parameters
        state.settings.revision = settings.revision
        for setting in ClusterSetting.all where setting.level == .oldest {
            if let value = settings[setting] { state.settings.set(setting, to: value) }
        }
        return state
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
