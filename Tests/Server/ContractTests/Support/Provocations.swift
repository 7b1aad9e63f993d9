import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import TestKit

/// Brings a stub cluster into each state that `/v1/cluster/findings` reports.
struct Provocation {
    let cluster: StubCluster

    private let nodes = StubCluster.nodeIDs
    private let shards = StubCluster.shardIDs
    private var state: ClusterState { cluster.published.view.state }

    /// All nodes are alive, all slots are served, and the last node is a replica of the first.
    init(_ cluster: StubCluster) {
        self.cluster = cluster
        cluster.follow { $0.holdsJobs = true }
        cluster.publish { $0.reviving(StubCluster.nodeIDs[2]).reviving(StubCluster.nodeIDs[3]) }
        cluster.apply(.assignSlots([StubCluster.assignment(2, 16_000, 16_383)]))
        cluster.apply(.replicate(nodes[3], shards[0], expecting: nil))
        setInSync([InSyncMember(node: nodes[3], boot: 2)])
    }

    private func shareClientAddress() {
        var description = NodeDescription()
        description.clientAddress = ClientAddress(host: "public.test", port: 6_379)
        for node in nodes.prefix(2) { cluster.apply(.describeNode(node, description)) }
    }

    /// - Returns: The subject of the finding, and whether its commands end it at once.
    func provoke(_ code: Finding.Code) -> (subject: String, isFixed: Bool) {
        let whole = "cluster:\(state.id)"
        let shard = "shard:\(shards[0])"
        let peer = "node:\(nodes[1])"
        let replica = "node:\(nodes[3])"
        switch code {
        case .noLeader: cluster.publish { $0.with { $0.leader = nil } }
        case .secondLeader:
            changeCondition { $0.secondLeader = StubCluster.nodeIDs[1] }
            return (peer, false)
        case .notFormed:
            changeCondition { $0.notFormed = "founder a.test:6379 is silent" }
            return ("node:\(nodes[0])", false)
        case .slotsUnassigned:
            freeLastSlots()
            return (whole, true)
        case .slotsUnserved, .nodeDown, .lowFailureTolerance:
            return (losePeer(for: code) ?? whole, false)
        case .nodeMissing: return (removeReplica(), true)
        case .domainDown: loseZone()
        case .underMaintenance, .maintenanceExpired:
            stopReplica(isExpired: code == .maintenanceExpired)
            return ("operation:\(Exchanges.job)", false)
        case .writesRefused, .replicaBehind:
            configure(SettingsChange(\.durability, .sync))
            setInSync([])
            return code == .writesRefused ? (shard, true) : (replica, false)
        case .failoverBlocked:
            for _ in 0..<FailoverBlock.countLimit { failOver() }
            return (shard, true)
        case .replicasMissing:
            cluster.apply(.unassignSlots(state.slots.slots(of: shards[2]), from: nil))
            return ("shard:\(shards[1])", false)
        case .mixedTLS: cluster.apply(.announceTLS(nodes[1], TLSPorts(resp: 7_102, http: 8_102)))
        case .clientAddressShared: shareClientAddress()
        case .noPromotableReplica:
            cluster.apply(.describeNode(nodes[3], NodeDescription(promotion: .mustNot)))
            return (shard, true)
        case .replicaInPrimaryZone:
            for node in [nodes[0], nodes[3]] { cluster.apply(.labelNode(node, zone: "a")) }
            return (replica, false)
        case .copiesOnOneHost: return (addHost(), false)
        case .votersConcentrated: concentrateVotes()
        case .specBlocked: cluster.apply(.automate(.specify(ClusterSpec(replicasPerShard: 1))))
        case .stepsAdvised: adviseRelease()
        case .slotsClosed: return (Exchanges.closeSlots(cluster), false)
        case .exportHalted, .exportStalled, .exportFailed: return troubleExport(code)
        case .restoreUnfinished: return (cancelUpload(), false)
        case .archiveDiverged, .archiveUnavailable, .archiveBehind, .archiveDamaged,
            .archiveMaintenanceFailed, .backupFailed, .backupOverdue:
            return (troubleArchive(code) ?? whole, code == .archiveDiverged)
        case .keysFlushed, .slotsEmptied, .shardRestartedEmpty, .writeLoss:
            return (loseKeys(code), true)
        case .dataSetAside: return (setDataAside(), true)
        case .openSlot: return (openSlot(), false)
        case .failoverDisabled, .failoverPaused: return (stopFailovers(), true)
        case .joining: return (seal(), false)
        case .diskNearlyFull, .memoryNearlyFull, .certificateExpiring, .nodeCheckFailed,
            .certificateRejected, .clientsRejected:
            return (failChecks(of: code), false)
        case .leaseTooShort, .leaseAtRisk: reportTiming(code)
        case .leaseRaised: cluster.apply(.automate(.adaptLease(.seconds(5))))
        case .noCredentials: break  // The stub is open from its start.
        case .clockSkew, .nodeImpaired, .nodeSlow, .linkCut: return (diagnose(code), false)
        case .fsyncDisabled: return (disableFsync(), false)
        case .mixedVersions: report(of: 1) { $0.release = "1.2.4" }
        case .reportsMissing: cluster.follow { $0.reports[StubCluster.address(1)] = .some(nil) }
        }
        return (whole, false)
    }

    /// - Returns: The subject of the replica.
    private func disableFsync() -> String {
        configure(SettingsChange(\.durability, .sync))
        report(of: 3) { $0.syncPersistence = .everysec }
        return "node:\(nodes[3])"
    }

    /// - Returns: The subject of the finding, unless that is the cluster.
    private func losePeer(for code: Finding.Code) -> String? {
        cluster.publish { $0.losing(StubCluster.nodeIDs[1]) }
        guard code != .lowFailureTolerance else { return nil }
        return code == .nodeDown ? "node:\(nodes[1])" : "shard:\(shards[1])"
    }

    /// - Returns: The subject of the second node.
    private func failChecks(of code: Finding.Code) -> String {
        switch code {
        case .certificateRejected: fail(["certificate", "certificate_accepted"], for: 0)
        case .clientsRejected: fail(["connections"], for: 0)
        default: fail(["disk_space", "memory", "certificate", "witness"], for: 60_000)
        }
        return "node:\(nodes[1])"
    }

    /// - Returns: The subject of the only shard with a replica, which stays on the first host.
    private func addHost() -> String {
        var description = NodeDescription()
        description.host = "other"
        cluster.apply(.describeNode(nodes[1], description))
        return "shard:\(shards[0])"
    }

    /// Two of the three voters stay on the first host, and the node without a vote has its own.
    private func concentrateVotes() {
        for index in [2, 3] {
            var description = NodeDescription()
            description.host = "host\(index)"
            cluster.apply(.describeNode(nodes[index], description))
        }
    }

    private func loseKeys(_ code: Finding.Code) -> String {
        if code == .shardRestartedEmpty { return restartEmpty() }
        if code == .writeLoss { return loseWrites() }
        return code == .keysFlushed ? Exchanges.flushKeys(cluster) : Exchanges.emptySlots(cluster)
    }

    /// - Returns: The subject of a failover whose loss is unknown.
    private func loseWrites() -> String {
        let position = StreamPosition(history: 1, offset: 9)
        failOver(among: [FailoverCandidate(node: nodes[3], position: position, verdict: .fit)])
        return "operation:\(state.failovers.last?.operationID.description ?? "")"
    }

    /// The first shard has keys, and then a primary whose data begins with its failover.
    private func restartEmpty() -> String {
        func report(hasKeys: Bool) -> Revision {
            let since = state.shards[shards[0]]?.primarySince ?? 0
            let report = KeyOriginReport(
                of: shards[0], primarySince: since, origin: since, hasKeys: hasKeys,
                at: StubCluster.created)
            cluster.apply(.automate(.reportKeys(report)))
            return since
        }
        _ = report(hasKeys: true)
        failOver()
        return "restart:\(report(hasKeys: false))"
    }

    private func setDataAside() -> String {
        cluster.persistence.reportEntry()
        return "node:\(nodes[0])"
    }

    private func diagnose(_ code: Finding.Code) -> String {
        guard code == .linkCut else { return diagnosePrimary() }
        cluster.apply(.automate(.diagnose([], clocks: [], links: [CutLink(nodes[0], nodes[1])])))
        return "cluster:\(state.id)"
    }

    /// - Returns: The subject of the first node, which has a replica to hand over to.
    private func diagnosePrimary() -> String {
        var slow = Impairment(of: nodes[0], .diskSlow, noticedAt: StubCluster.created)
        slow.measured = 80
        let skew = ClockSkew(of: nodes[0], milliseconds: 1_500)
        let problem = ClientProblem(of: nodes[0], .slow)
        cluster.apply(.automate(.diagnose([slow], clocks: [skew], clients: [problem])))
        return "node:\(nodes[0])"
    }

    private func reportTiming(_ code: Finding.Code) {
        guard code == .leaseAtRisk else {
            let failure = NodeReport.Failure(
                check: code.rawValue, message: "it fails", since: StubCluster.created)
            return report(of: 1) {
                $0.failures = [failure]
                $0.leaseLengthMin = .seconds(3)
            }
        }
        let risk = LeaseRisk(lease: .seconds(1), stall: nil, roundTrip: .milliseconds(600))
        report(of: 1) { $0.leaseRisk = risk }
    }

    private func loseZone() {
        for node in [nodes[1], nodes[2]] { cluster.apply(.labelNode(node, zone: "b")) }
        cluster.publish { $0.losing(StubCluster.nodeIDs[1]).losing(StubCluster.nodeIDs[2]) }
    }

    private func changeCondition(_ change: @escaping @Sendable (inout OwnCondition) -> Void) {
        cluster.publish { view in
            var view = view
            change(&view.condition)
            return view
        }
    }

    /// Changes what the member at this position reports.
    func report(
        of position: Int, _ change: (inout NodeReport) -> Void = { _ in }
    ) {
        let address = StubCluster.address(position)
        var report = StubCluster.answer(from: address).report
        change(&report)
        let answer = ReportAnswer(node: nodes[position], report: report, clockOffset: 0...1)
        cluster.follow { $0.reports[address] = answer }
    }

    /// These checks of the second node have failed for so many milliseconds.
    func fail(_ checks: [String], for age: Int64) {
        report(of: 1) { report in
            report.failures = checks.map {
                NodeReport.Failure(check: $0, message: "it fails", since: StubCluster.created - age)
            }
        }
    }

    /// - Returns: The subject of the finding, unless that is the cluster.
    private func troubleArchive(_ code: Finding.Code) -> String? {
        let now = StubCluster.created
        cluster.archive.fill(cluster, until: code == .archiveBehind ? now - 60_001 : now)
        switch code {
        case .archiveDiverged, .archiveUnavailable:
            let trouble = ArchiveTrouble(code == .archiveDiverged ? .diverged : .unavailable, "why")
            cluster.apply(.archive(.report(trouble)))
        case .archiveDamaged, .archiveMaintenanceFailed:
            cluster.archive.follow { $0.isStuck = true }
            var summary = state.archive.summary
            summary.manifest += 1
            summary.damage = code == .archiveDamaged ? "an object is missing" : nil
            summary.maintenanceError = code == .archiveDamaged ? nil : "it cannot delete"
            cluster.apply(.archive(.record(summary, through: 0, by: summary.writer)))
        case .backupFailed:
            Exchanges.start(.archive(ArchiveRequest(.backup(BackupRequest()))), cluster)
            cluster.apply(.endJob(Exchanges.job, .failed(.notReady("it is full")), at: now))
            return "operation:\(Exchanges.job)"
        case .backupOverdue:
            let schedule = BackupSchedule("often", cron: "* * * * *", createdAt: now - 1_000_000)
            cluster.apply(.archive(.setSchedule(schedule)))
            return "schedule:often"
        default: break
        }
        return nil
    }

    private func freeLastSlots() {
        cluster.apply(.unassignSlots(SlotSet([StubCluster.range(16_000, 16_383)]), from: nil))
        cluster.apply(.releaseSlots(shards[2], upTo: state.revision))
    }

    /// - Returns: The subject of the cluster.
    private func stopFailovers() -> String {
        configure(SettingsChange(\.failsOver, false))
        let time = StubCluster.created
        let pause = AutomationPause(
            .failover, reason: "work", createdBy: "me", createdAt: time - 60_000,
            expiresAt: time + 60_000)
        cluster.apply(.automate(.pause(pause)))
        return "cluster:\(state.id)"
    }

    /// The replica is down under a maintenance.
    private func stopReplica(isExpired: Bool) {
        Exchanges.grantMaintenance(cluster)
        cluster.publish { $0.losing(StubCluster.nodeIDs[3]) }
        guard isExpired else { return }
        cluster.apply(.endJob(Exchanges.job, .failed(.notReady("late")), at: StubCluster.created))
    }

    /// The only replica is one too many.
    /// The autopilot removes the replica.
    private func removeReplica() -> String {
        cluster.apply(.automate(.specify(ClusterSpec(replicasPerShard: 0))))
        let others = state.shards[shards[0]]?.inSync.filter { $0.node != nodes[3] } ?? []
        let change = MemberChange(.remove, nodes[3], shard: shards[0], remaining: others)
        let job = Job(
            id: Exchanges.job, kind: .membership(change), createdAt: StubCluster.created,
            createdBy: Job.Creator.autopilot.text)
        cluster.apply(.createJob(job))
        return "node:\(nodes[3])"
    }

    private func adviseRelease() {
        var spec = ClusterSpec(replicasPerShard: 0)
        spec.shapeMode = .advise
        cluster.apply(.automate(.specify(spec)))
    }

    private func configure(_ change: SettingsChange) { cluster.apply(.configure(change)) }

    private func setInSync(_ replicas: [InSyncMember]) {
        guard let shard = state.shards[shards[0]] else { return }
        let members = shard.inSync.filter { $0.node == shard.primary } + replicas
        cluster.apply(.setInSync(shard.id, primarySince: shard.primarySince, members.sorted()))
    }

    private func failOver(among candidates: [FailoverCandidate] = []) {
        guard let shard = state.shards[shards[0]], let next = shard.replicas.first else { return }
        let account = FailoverAccount(
            mode: .forced, cause: .leaseExpired, fence: .expired, candidates: candidates,
            beganAt: StubCluster.created)
        cluster.apply(
            .failOver(
                Failover(
                    shard: shard.id, primarySince: shard.primarySince,
                    successor: NodeProcess(id: next, boot: 2, place: .unknown),
                    inSync: [InSyncMember(node: next, boot: 2)], account: account)))
    }

    /// - Returns: The subject of its operation.
    private func cancelUpload() -> String {
        Exchanges.startUpload(in: cluster)
        cluster.apply(.endJob(Exchanges.job, .cancelled, at: StubCluster.created))
        return "operation:\(Exchanges.job)"
    }

    /// The second node runs the export.
    private func troubleExport(_ code: Finding.Code) -> (subject: String, isFixed: Bool) {
        let id = Exchanges.job
        let request = ExportRequest(toHost: "10.0.0.5", port: 6_379, by: nodes[1], boot: 3)
        let created = StubCluster.created
        cluster.apply(
            .createJob(
                Job(id: id, kind: .keyExport(request), createdAt: created, createdBy: "test")))
        switch code {
        case .exportHalted: cluster.apply(.advanceJob(id, phase: .halted))
        case .exportStalled: fail(["export"], for: 1_000)
        default: cluster.apply(.endJob(id, .failed(.notReady("its node is down")), at: created))
        }
        return ("operation:\(id)", code == .exportFailed)
    }

    /// - Returns: The subject of the slot.
    private func openSlot() -> String {
        let move = SlotMove(SlotSet([StubCluster.range(7, 7)]), from: shards[0], to: shards[1])
        cluster.apply(
            .openSlot(
                Job(
                    id: Exchanges.job, kind: .migration(MigrationPlan([move])),
                    createdAt: StubCluster.created - 3_600_000, createdBy: "resp:test")))
        return "slot:7"
    }

    /// Only a cluster of one joins another.
    private func seal() -> String {
        var alone = ClusterState(id: state.id)
        _ = alone.apply(.form(founder: nodes[0], address: StubCluster.address(0)), at: 1)
        let target = ClusterID(high: 5, middle: 2, low: 3)
        _ = alone.apply(
            .seal(ClusterSeal(target: target, contact: StubCluster.address(8), nonce: 1)), at: 2)
        cluster.publish { [alone] _ in StubCluster.view(alone, applied: 20) }
        return "node:\(nodes[0])"
    }
}
