package import EmberCluster

extension Draw {
    /// Within the ranges, and often at their ends.
    package mutating func spec() -> ClusterSpec {
        var spec = ClusterSpec(
            shardCount: optional { $0.number(in: ClusterSpec.shardCountRange) },
            replicasPerShard: number(in: 0...Shard.replicaLimit))
        spec.failureDomain = anyCase()
        spec.preferredZones = Array(["eu-west-1b", "a", "zône"].prefix(int(0...3)))
        spec.repairWait = .milliseconds(number(in: ClusterSpec.repairWaitRange))
        spec.holdTime = .milliseconds(number(in: ClusterSpec.holdTimeRange))
        spec.measure = anyCase()
        spec.thresholdPercent = number(in: ClusterSpec.thresholdRange)
        spec.loadWindow = .milliseconds(number(in: ClusterSpec.loadWindowRange))
        spec.shapeMode = anyCase()
        spec.primariesMode = anyCase()
        spec.loadMode = anyCase()
        spec.acceptsKeyLoss = bool()
        return spec
    }

    /// The entries that have come with the planner.
    package mutating func plannerCommands() -> [ClusterCommand] {
        var labelled = NodeDescription(zone: optional { $0.zone() })
        labelled.host = zone()
        var marked = NodeDescription(promotion: optional { $0.anyCase() })
        marked.isLeaving = bool()
        let commands: [ClusterCommand] = [
            .automate(.specify(spec())), .automate(.specify(nil)),
            .automate(.noteFailures([node()], stopped: [node()], at: time())),
            .automate(.adaptLease(leaseLength())), .automate(.reportKeys(keyOriginReport())),
            .automate(.reportUncleanRestart(uncleanRestart())),
            .automate(.confirmSwitch(syncSwitch(), primarySince: counter())),
            .automate(.pause(pause(of: .autopilot))), .automate(.resume(.autopilot)),
            .describeNode(node(), labelled), .describeNode(node(), marked),
            .updateJob(jobID(), .maintenance(.grant(inSyncMembers(), at: time()))),
            .updateJob(jobID(), .maintenance(.renew(at: time()))),
        ]
        let manifest = BootstrapManifest(
            nodes: [joinTarget(), joinTarget()], replicasPerShard: int(0...1), writesSpec: true)
        let jobs =
            plannerJobs() + [job(of: .bootstrap(manifest)), job(of: .maintenance(maintenance()))]
        return commands + jobs.map { .createJob($0) }
    }

    private mutating func keyOriginReport() -> KeyOriginReport {
        KeyOriginReport(
            of: shardID(), primarySince: counter(), origin: counter(), hasKeys: bool(), at: time())
    }

    private mutating func uncleanRestart() -> UncleanRestart {
        UncleanRestart(of: shardID(), primarySince: counter(), at: time())
    }

    private mutating func syncSwitch() -> SyncSwitch { SyncSwitch(of: shardID(), at: counter()) }

    mutating func addSpec(to state: inout ClusterState) {
        if bool() {
            state.automation.losses.keptSince = max(1, counter())
            state.automation.losses.uncleanRestarts = OrderedTable([uncleanRestart()])
            if bool() { state.automation.losses.switches = OrderedTable([syncSwitch()]) }
        }
        if bool() {
            let restart = EmptyRestart(id: counter(), shard: shardID(), slots: .all, at: time())
            state.automation.keyOrigins.emptyRestarts = OrderedTable([restart])
            state.automation.keyOrigins.shards = OrderedTable([KeyOrigin(of: shardID(), counter())])
        }
        state.automation.specRevision = max(1, counter())
        state.automation.spec = optional { $0.spec() }
        if bool() { state.automation.pauses[.autopilot] = pause(of: .autopilot) }
        if bool() { state.jobRecords.maintenances = OrderedTable([maintenanceRecord()]) }
        if bool() { state.automation.memory = plannerMemory() }
    }

    private mutating func plannerMemory() -> PlannerMemory {
        let end = PlannerMemory.Ending(of: jobID(), at: time())
        var failure = FailureRecord(of: node())
        failure.revision = counter()
        failure.beganAt = time()
        failure.endedAt = optional { $0.time() }
        failure.earlierLength = .milliseconds(int(0...60_000))
        failure.probation = .seconds(int(300...3_600))
        failure.symptom = FailureRecord.Symptom(anyCase(), in: shardID(), isOfPrimary: bool())
        failure.zone = zone()
        failure.memberCount = int(1...9)
        var handovers = PlannerMemory.Handovers(of: shardID())
        handovers.choice = end
        handovers.setback = PlannerMemory.Setback(end, error: .overloaded, failureCount: 2)
        var memory = PlannerMemory()
        memory.failures = OrderedTable([failure])
        memory.handovers = OrderedTable([handovers])
        memory.moves = [PlannerMemory.Move(anyCase(), end, slots: slots(), sources: [shardID()])]
        memory.migrationSetback = PlannerMemory.Setback(end, error: nil, failureCount: 0)
        memory.slotClosedAt = optional { $0.time() }
        return memory
    }

    private mutating func maintenance() -> MaintenanceRequest {
        let scopes: [MaintenanceRequest.Scope] = [
            .nodes([node(), node()]), .host("h"), .zone("zône"),
        ]
        var request = MaintenanceRequest(scopes[int(0...2)])
        request.owner = bool() ? "" : "ansible"
        request.timeToLive = .milliseconds(number(in: MaintenanceRequest.timeToLiveRange))
        request.endsOnRestart = bool()
        request.tolerance = anyCase()
        request.isOfAdmin = request.owner.isEmpty
        request.processes = inSyncMembers()
        return request
    }

    private mutating func maintenanceRecord() -> MaintenanceRecord {
        var record = MaintenanceRecord(
            id: jobID(), requestRevision: counter(), renewalRevision: counter(), renewedAt: time())
        record.grant = optional {
            MaintenanceRecord.Grant(
                processes: $0.inSyncMembers(), time: $0.time(), revision: $0.counter())
        }
        return record
    }

    mutating func tombstone() -> Tombstone {
        var tombstone = Tombstone(id: node(), revision: counter(), shard: optional { $0.shardID() })
        tombstone.mayReturn = bool()
        return tombstone
    }

    mutating func plannerJobs() -> [Job] {
        let change = MemberChange(anyCase(), node(), shard: shardID(), remaining: inSyncMembers())
        var step = job(of: .migration(MigrationPlan([])))
        step.purpose = .step(anyCase(), reason: text())
        var replica = bool() ? joinTarget() : joinTarget().takingOverAddress
        replica.replicaOf = shardID()
        return [
            job(of: .join(replica)),
            job(of: .quorumRecovery(QuorumRecoveryRequest(lostNodes: list(0...3) { $0.node() }))),
            job(of: .membership(change)), job(of: .plan(PlanRequest(specRevision: counter()))),
            step,
        ]
    }

    private mutating func job(of kind: Job.Kind) -> Job {
        Job(id: jobID(), kind: kind, status: status(), createdAt: time(), createdBy: text())
    }

    private mutating func anyCase<Value: CaseIterable>() -> Value {
        Value.allCases.randomElement(using: &generator)!
    }

    private mutating func number<Number: FixedWidthInteger>(in range: ClosedRange<Number>) -> Number
    {
        let inner = Number.random(in: range, using: &generator)
        return [range.lowerBound, inner, range.upperBound][int(0...2)]
    }
}
