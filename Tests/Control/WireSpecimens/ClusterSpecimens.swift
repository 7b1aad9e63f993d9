package import EmberCluster
import GossipProtocol
import RaftConsensus
import WireCodec

// What the log, snapshots and the bus say of a cluster: every case of every enum.

extension Draw {
    package mutating func clusterID() -> ClusterID { .random(using: &generator) }
    package mutating func slot() -> HashSlot { HashSlot(int(0...16_383))! }

    package mutating func text() -> String {
        let texts = [
            "", "queued", "wörter 日本 \u{1F525}", "line\nend", String(repeating: "t", count: 200),
        ]
        return texts.randomElement(using: &generator)!
    }

    package mutating func time() -> Int64 {
        [0, -1, 1_700_000_000_000, .min, .max].randomElement(using: &generator)!
    }

    /// A few short ranges: the set is rebuilt from each of many damaged copies.
    package mutating func fewSlots() -> SlotSet {
        SlotSet(
            list(0...3) { draw in
                let start = draw.int(0...16_300)
                return SlotRange(start: start, end: start + draw.int(0...60))!
            })
    }

    package mutating func admission() -> NodeAdmission {
        NodeAdmission(id: node(), address: address(), slots: fewSlots(), nonce: generator.next())
    }

    package mutating func level() -> FeatureLevel {
        FeatureLevel(number: int(2...FeatureLevel.numberLimit), release: bool() ? "0.2.0" : "")
    }

    /// Of a joiner whose binary knows this level.
    private mutating func admission(at level: Int) -> NodeAdmission {
        var admission = self.admission()
        admission.level = level
        return admission
    }

    package mutating func assignment() -> SlotAssignment {
        SlotAssignment(
            shard: shardID(), slots: fewSlots(),
            expectedEpoch: optional { ShardEpoch(rawValue: $0.counter()) })
    }

    package mutating func seal() -> ClusterSeal {
        ClusterSeal(target: clusterID(), contact: address(), nonce: generator.next())
    }

    package mutating func joinTarget() -> JoinTarget {
        JoinTarget(host: host(), respPort: port(), busPort: port())
    }
}

// MARK: Errors

extension Draw {
    package mutating func blocker() -> Blocker {
        // The service refuses for the spec before it proposes anything.
        let codes = Blocker.Code.allCases.filter { $0 != .contradictsSpec }
        return Blocker(
            code: codes.randomElement(using: &generator)!, subject: text(), message: text())
    }

    private mutating func outline() -> ClusterOutline {
        ClusterOutline(
            nodeCount: int(0...Int(UInt32.max)),
            members: list(0...ClusterOutline.memberLimit) { $0.address() })
    }

    package mutating func refusals() -> [JoinRefusal] {
        [
            .overlap(fewSlots().ranges), .bothHaveSeveralNodes, .sealed(target: clusterID()),
            .duplicateNode(node()), .full(limit: int(0...Int(UInt32.max))),
            .version(UInt8.random(in: .min ... .max, using: &generator)),
            .memberElsewhere(node(), address: text()), .addressTaken(by: node(), address: text()),
            .removed, .withdrawn, .leaderless, .apart(here: outline(), there: outline()),
            .discardsUsers, .discardsFunctions,
        ]
    }

    package mutating func errors() -> [ClusterError] {
        [
            .invalidArgument(pointer: text(), message: text()), .unknownNode(node()),
            .unknownShard(shardID()), .unknownJob(text()), .slotBusy(slot(), owner: shardID()),
            .slotUnassigned(slot()), .slotQuarantined(slot(), shard: shardID()),
            .blocked(list(0...3) { $0.blocker() }),
            .preconditionFailed(expected: generator.next(), actual: generator.next()),
            .idempotencyKeyReused(text()), .conflictingJob(jobID()),
            .joining(target: clusterID()), .unreachable(address: text()), .noLeader,
            .outcomeUnknown, .overloaded, .notReady(text()), .unsupported(text()),
            .internal(text()), .alreadyFormed(jobID()), .jobEnded(jobID()), .notJoining,
            .otherPrimary(node()),
            .notReached(bus: text(), ReachFailure.allCases.randomElement(using: &generator)!),
            .forbidden(needs: role()), .unknownUser(text()), .tokenExists(text()), .unauthenticated,
            .unknownLibrary(text()), .libraryExists(text()), .functionExists(text()),
        ] + refusals().map { .joinRefused($0) }
    }

    package mutating func error() -> ClusterError { errors().randomElement(using: &generator)! }
}

extension ClusterError {
    /// The place of the case. A new one does not compile here until it has a row, and then fails
    /// the test that counts specimens until it has one of those too.
    package static let caseCount = 32

    package var caseNumber: Int {
        switch self {
        case .invalidArgument: 0
        case .unknownNode: 1
        case .unknownShard: 2
        case .unknownJob: 3
        case .slotBusy: 4
        case .slotUnassigned: 5
        case .slotQuarantined: 6
        case .blocked: 7
        case .preconditionFailed: 8
        case .idempotencyKeyReused: 9
        case .conflictingJob: 10
        case .joinRefused: 11
        case .joining: 12
        case .unreachable: 13
        case .noLeader: 14
        case .outcomeUnknown: 15
        case .overloaded: 16
        case .notReady: 17
        case .unsupported: 18
        case .internal: 19
        case .alreadyFormed: 20
        case .jobEnded: 21
        case .notJoining: 22
        case .notReached: 23
        case .forbidden: 24
        case .unknownUser: 25
        case .tokenExists: 26
        case .unauthenticated: 27
        case .otherPrimary: 28
        case .unknownLibrary: 29
        case .libraryExists: 30
        case .functionExists: 31
        }
    }
}

// MARK: Jobs and commands

extension Draw {
    package mutating func jobID() -> JobID { JobID(at: Int64(counter() >> 20), using: &generator) }

    package mutating func jobKind() -> Job.Kind {
        if int(0...3) == 0 {
            var plan = MigrationPlan(list(0...2) { $0.slotMove() })
            plan.options = migrationOptions()
            plan.drained = list(0...1) { $0.shardID() }
            return .migration(plan)
        }
        if int(0...3) == 0 { return .keyImport(importRequest()) }
        if int(0...5) == 0 { return .keyExport(exportRequest()) }
        if int(0...2) == 0 {
            var request = FailoverRequest(
                shard: shardID(), successor: optional { $0.node() },
                mode: FailoverAccount.Mode.allCases.randomElement(using: &generator)!)
            request.expectedPrimary = optional { $0.node() }
            return .failover(request)
        }
        if int(0...3) == 0 {
            return .bootstrap(
                BootstrapManifest(nodes: [joinTarget(), joinTarget()], replicasPerShard: 1))
        }
        return bool()
            ? .join(bool() ? joinTarget() : joinTarget().takingOverAddress)
            : .bootstrap(BootstrapManifest(nodes: list(0...3) { $0.joinTarget() }))
    }

    package mutating func status() -> Job.Status {
        switch int(0...3) {
        case 0: .running
        case 1: .succeeded
        case 2: .cancelled
        default: .failed(error())
        }
    }

    package mutating func job() -> Job {
        Job(
            id: jobID(), kind: jobKind(), status: status(), phase: Job.Phase(rawValue: text()),
            createdAt: time(),
            endedAt: optional { $0.time() }, createdBy: text(),
            idempotencyKey: optional { $0.text() }, revision: counter())
    }

    package mutating func jobBlocker() -> JobBlocker {
        JobBlocker(address: text(), reason: error())
    }

    package mutating func stamp() -> ProposalStamp {
        ProposalStamp(
            client: ProposalClient(member: counter(), process: counter()),
            sequence: counter(), answeredBelow: counter(), since: counter())
    }

    package mutating func condition() -> Precondition {
        Precondition(
            cluster: clusterID(), subject: bool() ? .topology : .node(node()),
            revisions: list(0...3) { $0.counter() })
    }

    package mutating func commands() -> [ClusterCommand] {
        let changes: [ClusterCommand] =
            changes() + accessChanges() + purposefulJobs() + functionChanges() + plannerCommands()
            + archiveCommands()
        let guarded = ClusterCommand.guarded(
            condition(), changes.randomElement(using: &generator)!)
        return changes + [
            guarded, .once(stamp(), changes.randomElement(using: &generator)!),
            .once(stamp(), guarded), .once(stamp(), .requested(origin(), guarded)),
            .audit(list(0...2) { $0.auditRecord() }),
        ]
    }

    mutating func process() -> NodeProcess {
        NodeProcess(id: node(), boot: boot(), place: BootPlace(rawValue: generator.next()))
    }

    private mutating func changes() -> [ClusterCommand] {
        [
            .updateNode(node(), address()), .removeNode(node()),
            .assignSlots(list(0...3) { $0.assignment() }),
            .unassignSlots(fewSlots(), from: optional { $0.shardID() }),
            .releaseSlots(shardID(), upTo: counter()), .bumpEpoch(shardID()), .seal(seal()),
            .unseal(nonce: generator.next()), .createJob(job()),
            .advanceJob(jobID(), phase: Job.Phase(rawValue: text())),
            .endJob(jobID(), status(), at: time()),
            .labelNode(node(), zone: zone()), .preferVoting(node(), voting()),
            .readmitNode(node(), nonce: generator.next()),
            .admitProcess(process(), after: boot()),
            .admitNode(admission(at: FeatureLevel.numberLimit)),
            .cancelJoin(node(), nonce: generator.next()),
            .arriveNode(node(), nonce: generator.next()),
            .blockJob(jobID(), list(0...2) { $0.jobBlocker() }),
            .found(founder: node(), address: address(), at: level()),
            .found(founder: node(), address: address(), at: .seventh, lease: leaseLength()),
            .raiseLevel(.seventh, seen: counter()),
            .expireLeases(before: counter()),
            .rejoinNode(node(), address(), nonce: generator.next()),
            .raiseLevel(level(), seen: counter()), .admitNode(admission(at: 7)),
            .replicate(
                node(), shardID(), expecting: optional { ShardEpoch(rawValue: $0.counter()) }),
            .setInSync(shardID(), primarySince: counter(), inSyncMembers()),
            .failOver(failover()), .configure(settingsChange()),
            .describeNode(
                node(),
                NodeDescription(
                    promotion: bool() ? .mustNot : nil, zone: optional { $0.zone() })),
            .announceTLS(node(), bool() ? TLSPorts(resp: 6_380, http: 443) : nil),
            .formation(formationStep()),
            .automate(.pause(pause())), .automate(.resume(.failover)),
            .automate(.skip(skippedFailover())), .automate(.acknowledge(counter())),
            .automate(.report(list(0...2) { $0.outage() })),
            .automate(
                .diagnose(
                    [impairment()], clocks: [clockSkew()], links: [cutLink()],
                    clients: [clientProblem()])),
            .pauseSlots(slotPause()), .moveSlots(counter()), .resumeSlots(counter()),
            .steerMigration(
                jobID(),
                MigrationOptionsChange(
                    rateLimit: optional { $0.counter() }, priority: optional { $0.int(0...9) },
                    isPaused: optional { $0.bool() }, cutOver: optional { $0.cutOver() },
                    dueTime: optional { $0.time() })),
            .openSlot(job()),
            .changeClosure(ClosureChange(.confirm(jobID(), revision: counter()))),
            .changeClosure(ClosureChange(.reopen(fewSlots(), seen: counter()))),
        ]
            + keyJobCommands() + copyCommands()
            + [.moved(sourceSince: counter()), .returned(sourceSince: 1), .sourceLost, .targetLost]
            .map { .closeSlot(SlotClosing(slot(), opening: counter(), $0, at: time())) }
    }

    private mutating func outage() -> Outage {
        Outage(
            of: shardID(), primarySince: counter(), bool() ? .unserved : .diskFull,
            noticedAt: time())
    }

    private mutating func closure() -> SlotClosure {
        var closure = SlotClosure(
            SlotSet(slot()), to: bool() ? .all : .writes, by: jobID(), at: counter())
        closure.isInForce = bool()
        return closure
    }

    private mutating func openSlot() -> OpenSlot {
        OpenSlot(
            slot(), opening: counter(), job: jobID(), from: shardID(), to: shardID(),
            isReturning: bool())
    }

    private mutating func slotMove() -> SlotMove {
        SlotMove(fewSlots(), from: shardID(), to: shardID())
    }

    private mutating func cutOver() -> MigrationOptions.CutOver {
        switch int(0...2) {
        case 0: .automatic
        case 1: .manual
        default: .at(time())
        }
    }

    private mutating func migrationOptions() -> MigrationOptions {
        MigrationOptionsChange(
            rateLimit: counter(), priority: int(0...9), isPaused: bool(), cutOver: cutOver()
        ).changed(MigrationOptions())
    }

    private mutating func slotPause() -> SlotPause {
        var pause = SlotPause(
            of: slotMove(), for: jobID(), sourceSince: counter(), targetSince: counter(),
            keyCount: Int(counter() >> 2))
        pause.id = counter()
        return pause
    }

    mutating func pause(of scope: AutomationPause.Scope = .failover) -> AutomationPause {
        AutomationPause(
            scope, reason: text(), createdBy: text(), createdAt: time(), expiresAt: time())
    }

    private mutating func skippedFailover() -> SkippedFailover {
        var skipped = SkippedFailover(
            shard: shardID(), primary: node(), primarySince: counter(),
            reason: SkippedFailover.Reason.allCases.randomElement(using: &generator)!,
            cause: FailoverAccount.Cause.allCases.randomElement(using: &generator)!,
            candidates: list(0...2) { $0.candidate() }, at: time())
        skipped.id = counter()
        skipped.isAcknowledged = bool()
        return skipped
    }

    package mutating func command() -> ClusterCommand {
        commands().randomElement(using: &generator)!
    }

    package mutating func session() -> ProposalTable.Session {
        let first = counter() >> 1
        return ProposalTable.Session(
            id: ProposalClient(member: counter(), process: counter()), answeredBelow: counter(),
            lastUse: counter(),
            records: outcomes().enumerated().map { position, outcome in
                ProposalTable.Record(
                    sequence: first + UInt64(position), index: counter(), outcome: outcome)
            })
    }

    package mutating func outcomes() -> [ApplyOutcome] {
        [.changed, .unchanged, .job(jobID()), .refused(error())]
    }

    /// A node of which an operator may have said something.
    private mutating func describedNode() -> ClusterNode {
        var node = clusterNode()
        node.promotion = PromotionRule.allCases.randomElement(using: &generator)!
        node.hasFixedZone = bool()
        if bool() { node.tls = TLSPorts(resp: 6_380, http: 443) }
        node.hostLabel = zone()
        if bool() { node.clientAddress = ClientAddress(host: "db.example", port: 30_001) }
        node.isLeaving = bool()
        return node
    }

    private mutating func inSyncShard() -> Shard {
        var shard = shard()
        shard.primarySince = counter()
        shard.inSync = inSyncMembers()
        shard.floor = CopyFloor.allCases.randomElement(using: &generator) ?? .one
        return shard
    }

    mutating func inSyncMembers() -> [InSyncMember] {
        list(0...2) { InSyncMember(node: $0.node(), boot: $0.boot()) }.sorted { $0.node < $1.node }
    }

    private mutating func failover() -> Failover {
        var failover = Failover(
            shard: shardID(), primarySince: counter(), successor: process(),
            inSync: inSyncMembers(), account: account())
        failover.estimate = optional { $0.estimate() }
        return failover
    }

    private mutating func estimate() -> FailoverEstimate {
        FailoverEstimate(
            id: counter(), silenceMilliseconds: counter(), lostBytes: optional { $0.counter() },
            keptUntil: optional { $0.time() })
    }

    private mutating func account() -> FailoverAccount {
        FailoverAccount(
            mode: FailoverAccount.Mode.allCases.randomElement(using: &generator)!,
            cause: FailoverAccount.Cause.allCases.randomElement(using: &generator)!,
            fence: FailoverAccount.Fence.allCases.randomElement(using: &generator)!,
            job: optional { $0.jobID() }, candidates: list(0...2) { $0.candidate() },
            beganAt: time(), fencingMilliseconds: counter(), collectingMilliseconds: counter(),
            lostBytes: optional { $0.counter() })
    }

    private mutating func candidate() -> FailoverCandidate {
        FailoverCandidate(
            node: node(),
            position: optional { StreamPosition(history: $0.counter(), offset: $0.counter()) },
            verdict: FailoverCandidate.Verdict.allCases.randomElement(using: &generator)!)
    }

    /// Records as they come, not as a log would leave them: the codec asks for their order alone.
    package mutating func state() -> ClusterState {
        let shards = list(0...2) { $0.inSyncShard() }
        var slots = SlotMap()
        for shard in shards { slots.assign(fewSlots(), to: shard.id) }
        let former = fewSlots().subtracting(SlotSet(slots.runs.map(\.range)))
        let owner = shardID()
        let generations = SlotGenerations(
            owners: slots, former: former.ranges.map { ($0, owner) },
            runs: fewSlots().ranges.map { ($0, max(1, counter())) })
        var state = ClusterState(
            id: clusterID(), revision: counter(), featureLevel: max(level(), .seventh),
            nodes: list(0...2) { $0.describedNode() },
            shards: shards, slots: slots,
            quarantine: list(0...2) { draw in
                SlotQuarantine(
                    shard: draw.shardID(), slots: draw.fewSlots(), revision: draw.counter())
            },
            tombstones: list(0...2) { $0.tombstone() },
            jobs: list(0...2) { draw in
                var job = draw.bool() ? draw.job() : draw.plannerJobs()[draw.int(0...2)]
                job.blockers = draw.list(0...2) { $0.jobBlocker() }
                return job
            }, seal: optional { $0.seal() },
            arrivals: list(0...2) { Arrival(id: $0.node(), nonce: $0.generator.next()) },
            spentJoins: list(0...3) { $0.generator.next() },
            processes: list(0...2) { $0.process() },
            proposals: ProposalTable(
                sessions: OrderedTable(list(0...2) { $0.session() })),
            generations: generations,
            failovers: list(0...2) { draw in
                var record = FailoverRecord(
                    id: draw.counter(), shard: draw.shardID(), formerPrimary: draw.node(),
                    primary: draw.node(), account: draw.account())
                record.isAcknowledged = draw.bool()
                return record
            })
        if bool() { state.settings = settings() }
        if bool() {
            state.automation.pauses = OrderedTable([pause()])
            state.skippedFailovers = OrderedTable(list(0...2) { $0.skippedFailover() })
        }
        if bool() {
            state.pausedSlots = OrderedTable(list(0...2) { $0.slotPause() })
            var record = MigrationRecord(of: jobID(), migrationOptions(), movedKeyCount: int(0...9))
            record.unmovedSlots = state.pausedSlots.first?.move.slots
            state.jobRecords.migrations = OrderedTable([record])
        }
        if bool() { state.failoverEstimates = OrderedTable([estimate()]) }
        if bool() { state.openSlots = OrderedTable([openSlot()]) }
        if bool() { state.closures = OrderedTable([closure()]) }
        if bool() { addAccess(to: &state) }
        if bool() { state.functions = functionTable() }
        if bool() { state.audit.changes = OrderedTable([auditRecord()]) }
        if bool() { state.audit.refusals = OrderedTable([auditRecord()]) }
        if bool() { state.receipts = OrderedTable([receipt()]) }
        if bool() { state.formation = formation() }
        if bool() { state.jobRecords.keyJobs = OrderedTable([keyJobRecord()]) }
        if bool() { state.jobRecords.copies = OrderedTable([copyRecord()]) }
        if bool() { state.outages = OrderedTable([outage()]) }
        if bool() { state.impairments = OrderedTable([impairment()]) }
        if bool() { state.clockSkews = OrderedTable([clockSkew()]) }
        if bool() { state.cutLinks = OrderedTable([cutLink()]) }
        if bool() { state.clientProblems = OrderedTable([clientProblem()]) }
        if bool() {
            state.unknownSections = [UnknownSection(tag: 200, bytes: bytes(0...9))]
        }
        if bool() { addSpec(to: &state) }
        if bool() { addArchive(to: &state) }
        return state
    }
}
