import EmberCluster

extension Draw {
    /// A random command. The state accepts some of them and refuses others.
    mutating func command(for state: ClusterState) -> ClusterCommand {
        switch state.seal == nil || bool() ? int(0...27) : 17 {
        case 0 where int(0...2) == 0: automationStep(state)
        case 0 where bool():
            .configure(
                SettingsChange(
                    \.durability,
                    ClusterSettings.Durability.allCases.randomElement(
                        using: &generator)!))
        case 0: .found(founder: someNode(state), address: address(int(1...9)), at: .oldest)
        case 1, 2, 3:
            .admitNode(
                NodeAdmission(
                    id: someNode(state), address: address(int(1...9)),
                    slots: bool() ? SlotSet() : slots(), nonce: UInt64(int(0...1))))
        case 4: .updateNode(someNode(state), address(int(1...9)))
        case 5, 6: .removeNode(someNode(state))
        case 7, 8, 9, 10: .assignSlots((0..<int(1...3)).map { _ in assignment(state) })
        case 11, 12, 13: .unassignSlots(slots(), from: bool() ? nil : someShard(state))
        case 14 where bool(), 15:
            .releaseSlots(
                state.quarantine.randomElement(using: &generator)?.shard ?? someShard(state),
                upTo: max(state.revision, 2) - UInt64(int(0...2)))
        case 14: .unseal(nonce: UInt64(int(0...2)))
        case 16: int(0...4) == 0 ? .seal(drawnSeal()) : .bumpEpoch(someShard(state))
        case 17:
            // The seal is lifted soon, because a sealed cluster refuses most commands.
            if let seal = state.seal { unsealing(seal) } else { .seal(drawnSeal()) }
        case 18: .createJob(job())
        case 19: memberStep(state)
        case 20: migrationStep(state)
        case 22, 23, 24: joinStep(state)
        case 25, 26, 27: roleStep(state)
        default: jobStep(state)
        }
    }

    /// A random command of the planner, or one that changes what its guards rely on.
    mutating func plannerCommand(for state: ClusterState) -> ClusterCommand {
        switch int(0...11) {
        case 0: joinStep(state)
        case 1: roleStep(state)
        case 2: jobStep(state)
        case 3: migrationStep(state)
        case 4, 5, 6: specStep(state)
        default: .createJob(job(of: .membership(memberChange(state))))
        }
    }

    /// A random entry of the archive, or a change of owners that it must note.
    mutating func archiveCommand(for state: ClusterState) -> ClusterCommand {
        switch int(0...11) {
        case 0: return .archive(int(0...3) == 0 ? .reset : .claim(writer: UInt64(int(1...3))))
        case 1:
            var summary = ArchiveSummary()
            summary.manifest = state.archive.summary.manifest + UInt64(int(0...1))
            return .archive(.record(summary, through: 0, by: state.archive.writers.last ?? 1))
        case 2: return .archive(.report(bool() ? nil : ArchiveTrouble(.unavailable, "why")))
        case 3:
            let schedule = BackupSchedule("s", cron: one(of: ["@daily", "*"]), createdAt: 0)
            return .archive(bool() ? .setSchedule(schedule) : .deleteSchedule("s"))
        case 4, 5: return .assignSlots([assignment(state)])
        case 6: return .unassignSlots(slots(), from: nil)
        case 7: return .releaseSlots(someShard(state), upTo: state.revision)
        case 8: return roleStep(state)
        case 9 where bool(): return closureStep(state)
        default: return migrationStep(state)
        }
    }

    private mutating func specStep(_ state: ClusterState) -> ClusterCommand {
        switch int(0...5) {
        case 0: return .automate(.specify(nil))
        case 1, 2:
            return .automate(.specify(ClusterSpec(shardCount: int(0...3), replicasPerShard: 1)))
        case 3:
            let revision = state.automation.specRevision + (int(0...3) == 0 ? 1 : 0)
            return .createJob(job(of: .plan(PlanRequest(specRevision: revision))))
        case 4:
            let pause = AutomationPause(
                .autopilot, reason: "r", createdBy: "t", createdAt: 0, expiresAt: 1)
            return .automate(bool() ? .pause(pause) : .resume(.autopilot))
        default:
            var description = NodeDescription()
            description.host = one(of: [nil, "", "h"])
            description.isLeaving = one(of: [nil, false, true])
            return .describeNode(someNode(state), description)
        }
    }

    /// Few remove their node, so that the cluster keeps some.
    private mutating func memberChange(_ state: ClusterState) -> MemberChange {
        let action: MemberChange.Action = one(of: [.add, .add, .add, .release, .release, .remove])
        let member = someNode(state)
        let own = action == .add || int(0...4) == 0 ? nil : state.nodes[member]?.shard
        let shard = own ?? someShard(state)
        let remaining = (state.shards[shard]?.inSync ?? []).filter { _ in int(0...3) > 0 }
        return MemberChange(action, member, shard: shard, remaining: remaining)
    }

    private mutating func job(of kind: Job.Kind) -> Job {
        Job(id: JobID(high: 2, low: generator.next()), kind: kind, createdAt: 0, createdBy: "t")
    }

    private mutating func joinStep(_ state: ClusterState) -> ClusterCommand {
        let id = someNode(state)
        let nonce = state.arrivals[id]?.nonce ?? UInt64(int(0...30))
        switch int(0...3) {
        case 0: return .arriveNode(id, nonce: nonce)
        case 1: return .cancelJoin(id, nonce: nonce)
        default:
            return .admitNode(
                NodeAdmission(
                    id: id, address: address(int(1...9)), slots: bool() ? SlotSet() : slots(),
                    nonce: UInt64(int(0...30))))
        }
    }

    private mutating func roleStep(_ state: ClusterState) -> ClusterCommand {
        guard let shard = state.shards.randomElement(using: &generator), int(0...1) == 0 else {
            return .replicate(
                someNode(state), someShard(state),
                expecting: bool() ? nil : ShardEpoch(rawValue: UInt64(int(1...3))))
        }
        let since = shard.primarySince + (int(0...4) == 0 ? 1 : 0)
        let member = InSyncMember(node: someNode(state), boot: Boot(rawValue: UInt64(int(0...3))))
        if bool() {
            let members = (shard.inSync + [member]).sorted { $0.node < $1.node }
            return .setInSync(shard.id, primarySince: since, members)
        }
        let successor = shard.replicas.randomElement(using: &generator) ?? shard.primary
        let boot = Boot(epoch: UInt64(int(1...4)), nonce: 1)
        return .failOver(
            Failover(
                shard: shard.id, primarySince: since,
                successor: NodeProcess(id: successor, boot: boot, place: .unknown),
                inSync: [InSyncMember(node: successor, boot: boot)],
                account: FailoverAccount(
                    mode: .forced, cause: .leaseExpired, fence: .expired, candidates: [],
                    beganAt: 0)))
    }

    private mutating func automationStep(_ state: ClusterState) -> ClusterCommand {
        switch int(0...5) {
        case 0:
            return .automate(
                .pause(
                    AutomationPause(
                        .failover, reason: "r", createdBy: "t", createdAt: 0,
                        expiresAt: Int64(int(0...2)))))
        case 1:
            guard bool(), let shard = state.shards.first else {
                return .automate(.resume(.failover))
            }
            let report = KeyOriginReport(
                of: shard.id, primarySince: shard.primarySince, origin: Revision(int(0...3)),
                hasKeys: bool(), at: 0)
            return .automate(.reportKeys(report))
        case 2:
            guard bool(), let shard = state.shards[someShard(state)] else {
                return .automate(.acknowledge(state.failovers.last?.id ?? 7))
            }
            let since = shard.primarySince
            if let pending = state.pendingSwitch(of: shard.id) {
                return .automate(.confirmSwitch(pending, primarySince: since))
            }
            let restart = UncleanRestart(of: shard.id, primarySince: since, at: 0)
            return .automate(.reportUncleanRestart(restart))
        case 3:
            return .describeNode(
                someNode(state), NodeDescription(promotion: .mustNot, zone: bool() ? "" : "z"))
        case 4:
            let outages = state.shards.prefix(int(0...1)).map {
                Outage(of: $0.id, primarySince: $0.primarySince, .unserved, noticedAt: 0)
            }
            return .automate(.report(outages))
        default:
            let shard = someShard(state)
            return .automate(
                .skip(
                    SkippedFailover(
                        shard: shard, primary: someNode(state),
                        primarySince: state.shards[shard]?.primarySince ?? 3, reason: .paused,
                        candidates: [], at: 0)))
        }
    }

    private mutating func migrationStep(_ state: ClusterState) -> ClusterCommand {
        let pause = state.pausedSlots.last
        if let pause, bool() { return bool() ? .moveSlots(pause.id) : .resumeSlots(pause.id) }
        if let job = state.jobs.last, int(0...5) == 0 {
            return .steerMigration(job.id, MigrationOptionsChange(isPaused: int(0...2) == 0))
        }
        let source = someShard(state)
        let target = someShard(state)
        let held = state.slots.slots(of: source)
        guard let job = state.jobs.last, job.status == .running,
            case .migration(let plan) = job.kind,
            let move = plan.moves.first
        else {
            let kind = Job.Kind.migration(MigrationPlan([SlotMove(held, from: source, to: target)]))
            return .createJob(
                Job(
                    id: JobID(high: state.revision, low: 1), kind: kind, createdAt: 0,
                    createdBy: "t"))
        }
        return .pauseSlots(
            SlotPause(
                of: SlotMove(state.remaining(of: move), from: move.source, to: move.target),
                for: job.id, sourceSince: state.shards[move.source]?.primarySince ?? 0,
                targetSince: state.shards[move.target]?.primarySince ?? 0, keyCount: int(0...3)))
    }

    private mutating func memberStep(_ state: ClusterState) -> ClusterCommand {
        switch int(0...2) {
        case 0: .labelNode(someNode(state), zone: "zone \(int(0...2))")
        case 1:
            .preferVoting(
                someNode(state), VotingPreference.allCases.randomElement(using: &generator)!)
        default: .readmitNode(someNode(state), nonce: UInt64(int(0...2)))
        }
    }

    /// Seven nodes in all, so that they return.
    private mutating func someNode(_ state: ClusterState) -> NodeID {
        state.nodes.randomElement(using: &generator).flatMap { bool() ? $0.id : nil }
            ?? node(int(1...7))
    }

    private mutating func someShard(_ state: ClusterState) -> ShardID {
        let node = someNode(state)
        return state.nodes[node]?.shard ?? ShardID(ofFirstPrimary: node)
    }

    private mutating func assignment(_ state: ClusterState) -> SlotAssignment {
        SlotAssignment(
            shard: someShard(state), slots: slots(),
            expectedEpoch: int(0...9) == 0 ? ShardEpoch(rawValue: UInt64(int(1...2))) : nil)
    }

    private mutating func unsealing(_ seal: ClusterSeal) -> ClusterCommand {
        .unseal(nonce: bool() ? seal.nonce : seal.nonce + 1)
    }

    private mutating func drawnSeal() -> ClusterSeal {
        ClusterSeal(
            target: ClusterID(high: UInt64(int(1...2)), middle: 0, low: 0), contact: address(1),
            nonce: UInt64(int(0...2)))
    }

    private mutating func job() -> Job {
        let target = JoinTarget(host: "h", respPort: UInt16(int(1...3)), busPort: 1)
        let kind: Job.Kind =
            switch int(0...4) {
            case 0: .keyImport(ImportRequest(from: .file("dump.rdb"), by: node(1), boot: 1))
            case 1, 2: .join(target)
            default: .bootstrap(BootstrapManifest(nodes: [target]))
            }
        return Job(
            id: JobID(high: 1, low: UInt64(int(0...40))), kind: kind, createdAt: 0,
            createdBy: "test", idempotencyKey: bool() ? nil : "key \(int(0...5))")
    }

    private mutating func closureStep(_ state: ClusterState) -> ClusterCommand {
        guard let closure = state.closures.randomElement(using: &generator), int(0...3) > 0 else {
            let upload = ImportUpload(name: "a", byteCount: 1, keyCount: 1, slots: slots())
            var request = ImportRequest(from: .upload(upload), by: someNode(state), boot: 1)
            request.closesSlots = true
            return .createJob(job(of: .keyImport(request)))
        }
        return switch int(0...2) {
        case 0: .changeClosure(ClosureChange(.confirm(closure.id, revision: closure.revision)))
        case 1: .changeClosure(ClosureChange(.reopen(slots(), seen: state.revision)))
        default: .endJob(closure.id, bool() ? .succeeded : .cancelled, at: 1)
        }
    }

    private mutating func jobStep(_ state: ClusterState) -> ClusterCommand {
        let id = state.jobs.randomElement(using: &generator)?.id ?? JobID(high: 1, low: 99)
        return switch int(0...4) {
        case 4: .updateCopy(id, .count(int(0...9)))
        case 0: .advanceJob(id, phase: Job.Phase(rawValue: "phase \(int(0...1))"))
        case 1: .endJob(id, .running, at: 1)
        case 2: .endJob(id, .succeeded, at: 1)
        default: .endJob(id, .failed(.noLeader), at: 1)
        }
    }
}
